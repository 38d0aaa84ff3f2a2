# rpcrt 0.3.17 kept one list of inputs for all makefiles. Code in that list goes if its .proto is
# gone. Other code may be another makefile's, so it gets a warning.
for name in a b c; do
    proto idl/$name.proto "package $name; message M {}"
done
makefile Makefile 'IMPORT_DIRS := idl' 'PROTOS := a.proto b.proto c.proto'
make
rm gen/.rpcrt/inputs*
write gen/.rpcrt/inputs 'a.proto: b.proto: c.proto: idl/a.proto idl/b.proto idl/c.proto'
mv idl/a.proto idl/a2.proto
makefile Makefile 'IMPORT_DIRS := idl' 'PROTOS := a2.proto c.proto'
says 'b.proto is not a part of this build' make
absent gen/a.*.[ch]
present gen/b.pb-c.h
quietly make -q
