# A program waits for the generated headers of a library that has a file set (CMP0154). protoc still
# waits for the library's own dependencies, and for the libraries that it links, which may link it too.
# shellcheck disable=SC2016 # CMake expands the variables
proto shop/shop.proto 'package shop; import "money.proto"; import "tax.proto"; message Item { Money m = 1; Tax t = 2; }'
proto money.txt 'package shop; message Money {}'
proto tax.txt 'package shop; message Tax {}'
write shop/own.h '/* The library has a header of its own. */'
write empty.c 'typedef int nothing;'
program main.c 'shop__item__descriptor.n_fields == 2' shop.client.h own.h
write CMakeLists.txt 'cmake_minimum_required(VERSION 4.4)' 'project(p C)' 'find_package(rpcrt REQUIRED)' \
    'add_subdirectory(shop)' \
    'add_custom_command(OUTPUT tax.proto COMMAND cp ${CMAKE_SOURCE_DIR}/tax.txt tax.proto)' \
    'add_library(tax STATIC)' 'rpcrt_generate(TARGET tax PROTOS ${CMAKE_BINARY_DIR}/tax.proto IMPORT_DIRS ${CMAKE_BINARY_DIR})' \
    'add_library(money STATIC)' 'add_dependencies(money fetch)' \
    'rpcrt_generate(TARGET money PROTOS ${CMAKE_BINARY_DIR}/money.proto IMPORT_DIRS ${CMAKE_BINARY_DIR})' \
    'add_custom_target(fetch COMMAND cp -p ${CMAKE_SOURCE_DIR}/money.txt money.proto BYPRODUCTS money.proto)' \
    'add_library(back STATIC empty.c)' 'target_link_libraries(back PRIVATE shop)' \
    'add_custom_target(first COMMAND touch first.done)' \
    'add_executable(main main.c)' 'target_link_libraries(main shop)'
write shop/CMakeLists.txt 'add_library(shop STATIC)' \
    'rpcrt_generate(TARGET shop PROTOS shop.proto IMPORT_DIRS . ${CMAKE_BINARY_DIR} INSTALL_HEADERS include)' \
    'target_sources(shop PUBLIC FILE_SET HEADERS FILES own.h)' 'add_dependencies(shop first)' \
    'target_link_libraries(shop PUBLIC $<BUILD_INTERFACE:tax> $<BUILD_INTERFACE:money> PRIVATE $<BUILD_INTERFACE:back>)' \
    'install(TARGETS shop EXPORT shop FILE_SET HEADERS)' 'install(EXPORT shop DESTINATION lib/cmake/shop)'
# Ask for one file in each build, so that the result depends on no race.
quietly cmake -GNinja -B header
ninja -C header shop/rpcrt/shop/shop.pb-c.h
present header/first.done
quietly cmake -GNinja -B object
ninja -C object CMakeFiles/main.dir/main.c.o
quietly ship . object
object/main
present to/include/own.h to/include/shop.client.h
