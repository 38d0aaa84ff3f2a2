# A renamed .proto leaves no old header, even if the library or the makefile gets another name too.
proto a.proto 'message M {}'
makefile Makefile 'CLIENT_LIBRARY := a' 'PROTOS := a.proto' 'RPCRT_OPTIONS := openapi'
make
present gen/a.openapi.json
mv a.proto b.proto
makefile Makefile 'CLIENT_LIBRARY := b' 'PROTOS := b.proto'
quietly make
absent gen/a.*.[ch] gen/a.openapi.json
mv b.proto c.proto
rm Makefile
makefile GNUmakefile 'CLIENT_LIBRARY := b' 'PROTOS := c.proto'
quietly make
absent gen/b.*.[ch]
make -q

# The library's former name protects no code.
sleep 1 # BusyBox's find compares whole seconds
makefile GNUmakefile 'CLIENT_LIBRARY := shop' 'PROTOS := c.proto'
quietly make
proto d.proto 'message M {}'
makefile GNUmakefile 'CLIENT_LIBRARY := shop' 'PROTOS := d.proto'
quietly make
absent gen/c.*.[ch]
make clean
absent gen
