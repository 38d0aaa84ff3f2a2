# An unrelated rule names descriptor.proto, so that file gets no code. The failing build says why,
# and its advice works.
descriptor_user
makefile Makefile 'PROGRAMS := main' 'PROTOS := d.proto'
printf 'schema.binpb: d.proto\n\tprotoc -o $@ d.proto google/protobuf/descriptor.proto\n' >>Makefile
fails '^rpcrt.mk: .*descriptor.proto.* PROTOS' make
vendor_descriptor
fails '^rpcrt.mk: .*descriptor.proto.* PROTOS' make CPPFLAGS=-Ivendor
grep 'undefined' said
quietly make PROTOS='d.proto google/protobuf/descriptor.proto'
./main
