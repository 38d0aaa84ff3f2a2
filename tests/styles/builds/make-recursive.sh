# A top makefile builds a library in one folder, and then a C++ program in another, which links it.
# shellcheck disable=SC2016 # make expands the variables
proto idl/shop/v1/shop.proto 'package shop.v1; message M { int32 n = 1; } service Shop { rpc Get(M) returns (M); }'
makefile lib/Makefile 'IMPORT_DIRS = ../idl' 'PROTOS = $(wildcard ../idl/shop/*/*.proto)' 'CLIENT_LIBRARY = shop'
program app/main.cpp 'shop__v1__m__descriptor.n_fields == 1' shop/v1/shop.client.h rpcrt/rpcrt.hpp
makefile app/Makefile 'PROGRAMS = main' 'RPCRT_PACKAGES = rpcrt' 'CPPFLAGS += -I../lib/gen' 'CXXFLAGS += -std=c++17'
echo 'main: ../lib/libshop.a' >>app/Makefile
printf 'all clean:\n\t$(MAKE) -C lib $@\n\t$(MAKE) -C app $@\n' >Makefile
quietly make -j2
app/main
quietly make clean
absent lib/gen lib/libshop.* app/gen app/main
