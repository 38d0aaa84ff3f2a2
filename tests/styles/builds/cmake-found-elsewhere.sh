# rpcrt_generate() works wherever the targets are visible, although find_package() ran in a function.
proto a.proto 'import "rpcrt/v1/options.proto"; import "google/api/annotations.proto"; message M {}'
program main.c 'm__descriptor.n_fields == 0' a.pb-c.h
write CMakeLists.txt 'cmake_minimum_required(VERSION 4.4)' 'project(p C)' \
    'function(find_dependencies)' 'find_package(rpcrt REQUIRED)' 'endfunction()' 'find_dependencies()' \
    'add_executable(main main.c)' 'rpcrt_generate(TARGET main PROTOS a.proto)'
quietly cmake -GNinja -B build
cmake --build build
build/main

# A second installation, which has no plugin, doesn't replace the first one's. The project's variable does.
mkdir -p other/lib
cp -RL "$CMAKE_PREFIX_PATH/lib/cmake" other/lib
cmakelists . 'function(find_other)' 'include(other/lib/cmake/rpcrt/rpcrtConfig.cmake)' 'endfunction()' 'find_other()' \
    'unset(rpcrt_PLUGIN)' 'add_executable(main main.c)' 'rpcrt_generate(TARGET main PROTOS a.proto)'
cmake --build build
sed -i 's|unset(rpcrt_PLUGIN)|set(rpcrt_PLUGIN /missing)|' CMakeLists.txt
fails /missing cmake --build build

# An alias can't have properties.
write CMakeLists.txt 'cmake_minimum_required(VERSION 4.4)' 'project(p C)' 'add_library(own INTERFACE)' \
    'add_library(rpcrt::rpcrt ALIAS own)' 'find_package(rpcrt REQUIRED)'
cmake -B build
