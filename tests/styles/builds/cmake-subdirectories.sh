# A C++ project has a folder for each target, an alias, hidden symbols and a space in its path.
# shellcheck disable=SC2016 # CMake expands the variables
proto 'my shop/idl/money.proto' 'package shop; message Money { int64 cents = 1; }'
proto 'my shop/idl/shop.proto' 'package shop; import "money.proto"; service Shop { rpc Pay(Money) returns (Money); }'
program 'my shop/app/main.cpp' 'shop__money__descriptor.n_fields == 1' shop.client.h rpcrt/rpcrt.hpp
cmakelists 'my shop' 'enable_language(CXX)' 'set(CMAKE_C_STANDARD 11)' 'set(CMAKE_C_EXTENSIONS OFF)' \
    'set(CMAKE_CXX_STANDARD 17)' 'set(CMAKE_C_VISIBILITY_PRESET hidden)' 'add_subdirectory(idl)' 'add_subdirectory(app)'
write 'my shop/idl/CMakeLists.txt' 'add_library(shop_idl OBJECT)' 'add_library(shop::idl ALIAS shop_idl)' \
    'rpcrt_generate(TARGET shop_idl PROTOS shop.proto FOLLOW_IMPORTS INSTALL_HEADERS include/shop)'
write 'my shop/app/CMakeLists.txt' 'add_executable(main main.cpp)' 'target_link_libraries(main PRIVATE shop::idl)'
quietly ship 'my shop' 'my build'
'my build/app/main'
present to/include/shop/money.rpc.h
