# A library with a file set builds no target just because a path, a flag or a condition among its
# libraries has that target's name.
# shellcheck disable=SC2016 # CMake expands the variables
proto shop.proto 'package shop; message Item {}'
write own.h '/* The library has a header of its own. */'
write empty.c 'typedef int nothing;'
write broken.c '#error "This library is for another system"'
write deploy/libz.a '!<arch>'
write ports/CMakeLists.txt 'add_library(mac STATIC ../broken.c)' 'add_library(ports::mac ALIAS mac)'
write CMakeLists.txt 'cmake_minimum_required(VERSION 4.4)' 'project(p C)' 'find_package(rpcrt REQUIRED)' \
    'add_custom_target(deploy COMMAND touch deployed)' \
    'add_custom_target(coverage COMMAND touch covered)' \
    'add_library(z STATIC EXCLUDE_FROM_ALL broken.c)' \
    'add_library(windows STATIC EXCLUDE_FROM_ALL broken.c)' \
    'add_subdirectory(ports EXCLUDE_FROM_ALL)' 'find_package(Threads)' \
    'add_library(needed STATIC EXCLUDE_FROM_ALL empty.c)' \
    'add_custom_target(first COMMAND touch first.done)' 'add_dependencies(needed first)' \
    'add_library(shop STATIC)' 'rpcrt_generate(TARGET shop PROTOS shop.proto)' \
    'target_sources(shop PUBLIC FILE_SET HEADERS FILES own.h)' \
    'target_link_libraries(shop PRIVATE ${CMAKE_SOURCE_DIR}/deploy/libz.a -L${CMAKE_SOURCE_DIR}/z)' \
    'target_link_libraries(shop PRIVATE $<BUILD_INTERFACE:needed> $<$<BOOL:${APPLE}>:ports::mac> Threads::Threads)' \
    'target_link_libraries(shop PRIVATE $<$<CONFIG:coverage>:gcov> $<$<PLATFORM_ID:Windows>:windows>)'
quietly cmake -GNinja -B build
ninja -C build rpcrt/shop/shop.pb-c.h
present build/first.done
ninja -C build
absent build/deployed build/covered
