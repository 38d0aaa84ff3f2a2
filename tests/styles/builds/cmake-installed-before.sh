# A library's earlier installation is in the header folder of a target that it links. Its imports still get code.
# shellcheck disable=SC2016 # CMake expands the variables
proto money.proto 'message Money {}'
proto shop.proto 'import "money.proto"; message Item { Money price = 1; }'
program main.c 'item__descriptor.fields->descriptor == &money__descriptor' shop.client.h
mkdir -p to/include
cmakelists . 'add_library(other INTERFACE IMPORTED)' \
    'set_property(TARGET other PROPERTY INTERFACE_INCLUDE_DIRECTORIES ${CMAKE_SOURCE_DIR}/to/include)' \
    'add_library(shop STATIC)' 'target_link_libraries(shop other)' \
    'rpcrt_generate(TARGET shop PROTOS shop.proto FOLLOW_IMPORTS INSTALL_HEADERS include)' \
    'add_executable(main main.c)' 'target_link_libraries(main shop)'
quietly ship . first
quietly ship . second
second/main
