# The flags lead to a header of descriptor.proto, but to no usable code, so the build generates it.
# shellcheck disable=SC2016 # make expands the variables
descriptor_user

# The header and the library are the build's own, from its last run.
makefile Makefile 'CLIENT_LIBRARY := api' 'PROTOS := d.proto' 'CPPFLAGS += -I$(CURDIR)/gen'
echo 'demo: LDLIBS += -L. -lapi' >>Makefile
quietly make
quietly make
present gen/google/protobuf/descriptor.pb-c.h

# The library hides its copy.
write hide.map '{ global: d__*; local: *; };'
make LDFLAGS=-Wl,--version-script=hide.map
mkdir app
cd app || exit
descriptor_user
makefile Makefile 'PROGRAMS := main' 'PROTOS := d.proto' 'CPPFLAGS += -I../gen' 'LDLIBS += -L.. -lapi -Wl,-rpath,..'
quietly make
./main

# The copy has only the files that protoc-c writes.
rm ../gen/google/protobuf/descriptor.rpc.h
quietly make LDLIBS=../libapi.a
./main
