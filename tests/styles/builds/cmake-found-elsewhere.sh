# rpcrt_generate() works wherever the targets are visible, although find_package() ran in a function.
proto a.proto 'import "rpcrt/v1/options.proto"; import "google/api/annotations.proto"; message M {}'
program main.c 'm__descriptor.n_fields == 0' a.pb-c.h
write CMakeLists.txt 'cmake_minimum_required(VERSION 3.16)' 'project(p C)' \
    'function(find_dependencies)' 'find_package(rpcrt REQUIRED)' 'endfunction()' 'find_dependencies()' \
    'add_executable(main main.c)' 'rpcrt_generate(TARGET main PROTOS a.proto)'
quietly cmake -GNinja -B build
cmake --build build
build/main
