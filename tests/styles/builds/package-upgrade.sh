# After an upgrade of rpcrt, make and CMake generate and compile again, although the new files are older
# than the build. A package removes the old version's files, but an archive only overwrites them.
installed=$CMAKE_PREFIX_PATH
# unpack VERSION: put a copy of the installation into usr/, which claims to be that version.
unpack() {
    mkdir -p usr/bin usr/share usr/lib/cmake/rpcrt
    cp -R "$installed/include" usr
    cp -R "$installed/share/rpcrt" usr/share
    cp -Rf "$installed"/lib/librpcrt.so* "$installed/lib/librpcrt-wkt.a" "$installed/lib/pkgconfig" usr/lib
    for file in "$installed"/lib/cmake/rpcrt/*; do
        sed "s/\"$version\"/\"$1\"/" "$file" >"usr/lib/cmake/rpcrt/$(basename "$file" | sed "s/$version/$1/")"
    done
    sed -i "s|^prefix=.*|prefix=$PWD/usr|; s/^Version: .*/Version: $1/; s/= $version/= $1/g" usr/lib/pkgconfig/*.pc
    sed -i "s/\(RPCRT_VERSION_TEXT\) \".*\"/\1 \"$1\"/" usr/include/rpcrt/api.h
    write usr/bin/protoc-gen-rpcrt '#!/bin/sh' "echo $1 >'$PWD/generated'" "exec '$installed/bin/protoc-gen-rpcrt'"
    chmod +x usr/bin/protoc-gen-rpcrt
    find usr -exec touch -h -d '2020-01-01 00:00:00' {} +
}

# builds VERSION: each build runs that version's plugin, and compiles a source without generated headers.
builds() {
    for folder in . ninja makefiles; do
        rm -f generated
        if [ $folder = . ]; then quietly make; else quietly cmake --build $folder; fi
        [ "$(cat generated) $($folder/main)" = "$1 $1" ]
    done
}

version=$(pkg-config --modversion rpcrt)
export PKG_CONFIG_PATH="$PWD/usr/lib/pkgconfig" CMAKE_PREFIX_PATH="$PWD/usr" PATH="$PWD/usr/bin:$PATH"
proto a.proto 'message M {}'
write main.c '#include <rpcrt/api.h>' '#include <stdio.h>' 'int main(void) { return puts(RPCRT_VERSION_TEXT) < 0; }'
makefile Makefile 'PROGRAMS := main' 'PROTOS := a.proto' 'RPCRT_PACKAGES := rpcrt'
cmakelists . 'add_executable(main main.c)' 'rpcrt_generate(TARGET main PROTOS a.proto)'
unpack 8.0.0
cmake -GNinja -B ninja
cmake -B makefiles
builds 8.0.0

rm -r usr
unpack 8.0.1
builds 8.0.1
unpack 8.0.2
builds 8.0.2

rm generated
make -q
says 'no work to do' cmake --build ninja
cmake --build makefiles
absent generated
