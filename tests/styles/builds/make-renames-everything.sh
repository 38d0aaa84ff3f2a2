# `make clean` removes all old code, although the .proto, the options, the library and the makefile have changed.
proto a.proto 'message M {}'
makefile Makefile 'CLIENT_LIBRARY := a' 'PROTOS := a.proto' 'RPCRT_OPTIONS := openapi'
make
makefile Makefile 'CLIENT_LIBRARY := a' 'PROTOS := a.proto'
make
present gen/a.openapi.json
mv a.proto b.proto
rm Makefile
makefile GNUmakefile 'CLIENT_LIBRARY := b' 'PROTOS := b.proto'
quietly make
make -q
make clean
absent gen
