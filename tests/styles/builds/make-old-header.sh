# A renamed file's old header stays in gen/, and in an installation. A source that includes it fails to link.
proto a.proto 'message M { int32 x = 1; }'
program main.c 'sizeof(M) > 0' a.client.h
# shellcheck disable=SC2016 # make expands it
makefile Makefile 'PROTOS := $(wildcard *.proto)' 'CLIENT_LIBRARY := api' 'LIBRARY_VERSION := 1'
quietly make main install PREFIX="$PWD/to"
rm a.proto
proto b.proto 'message M { int32 y = 2; int32 x = 1; }'
fails 'undefined.*rpcrt_schema_a__abi' make main
grep 'a.proto has left the build' said
quietly make install PREFIX="$PWD/to"
# shellcheck disable=SC2046 # a list of flags
fails 'undefined.*rpcrt_schema_a__abi' cc main.c $(PKG_CONFIG_PATH=$PKG_CONFIG_PATH:to/lib/pkgconfig pkg-config --cflags --libs api)
make clean
fails 'a.client.h: No such file\|a.client.h. file not found' make main
