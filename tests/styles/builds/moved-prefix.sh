# A vendor installs rpcrt and a library under one prefix, with make and with foreign.md's recipes for
# CMake and Meson. Each library loads after that folder has moved, also through dlopen().
unset LD_LIBRARY_PATH
recipe() { sed -n "/^$2/,/^\`\`\`/p" "$(find "$CMAKE_PREFIX_PATH/share/doc/rpcrt" -name "$1")" | sed '$d'; }
for_cmake=$(recipe foreign.md 'add_library(hello)')
for_meson="$(recipe building.md 'rpcrt = dependency' | sed '/^hello = /,$d')
$(recipe foreign.md 'hello = generate')"
mkdir -p old/share
cp -R "$CMAKE_PREFIX_PATH/lib" "$CMAKE_PREFIX_PATH/include" old
cp -R "$CMAKE_PREFIX_PATH/share/rpcrt" old/share
ln -s "$CMAKE_PREFIX_PATH/bin" old/bin
sed -i "s|$CMAKE_PREFIX_PATH|$PWD/old|g" old/lib/pkgconfig/*.pc
export PKG_CONFIG_PATH="$PWD/old/lib/pkgconfig" CMAKE_PREFIX_PATH="$PWD/old"

mkdir source
cd source || exit
proto hello.proto 'package hello; message M {} service S { rpc Get(M) returns (M); }'
proto money.proto ''
makefile Makefile 'PROTOS := hello.proto' 'CLIENT_LIBRARY := make' 'LIBRARY_VERSION := 1'
quietly make install PREFIX="$CMAKE_PREFIX_PATH"
write helloConfig.cmake ''
cmakelists . "$for_cmake" 'set_target_properties(hello PROPERTIES OUTPUT_NAME cmake)'
cmake -GNinja -B c -DBUILD_SHARED_LIBS=ON -DCMAKE_INSTALL_PREFIX="$CMAKE_PREFIX_PATH"
ninja -C c install
write meson.build "project('p', 'c')" "$for_meson"
meson setup m --prefix "$CMAKE_PREFIX_PATH" --libdir lib
ninja -C m install
cd ..

write open.c '#include <dlfcn.h>' 'int main(int argc, char **argv) { return !dlopen(argv[argc - 1], RTLD_NOW); }'
cc -o open open.c -ldl
# Until the move, they also load from a folder of their own.
mkdir apart
for name in make cmake hello; do
    cp old/lib/lib$name.so apart
    ./open apart/lib$name.so
done
mv old new
for name in make cmake hello; do
    ldd new/lib/lib$name.so | grep 'librpcrt.so.* => .*new/lib/'
    ./open new/lib/lib$name.so
done
