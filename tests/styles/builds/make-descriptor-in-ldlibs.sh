# A library links the project's own code for descriptor.proto through LDLIBS, and gets no second
# copy, which would change its soname. A header alone is no such code.
# shellcheck disable=SC2016 # make expands the variables
descriptor_user
vendor_descriptor
# shellcheck disable=SC2046,SC2086 # these are lists of flags
cc $CFLAGS -shared -fPIC -Ivendor -o vendor/libvendor.so vendor/google/protobuf/*.c $(pkg-config --cflags --libs rpcrt)
makefile Makefile 'CLIENT_LIBRARY := api' 'LIBRARY_VERSION := 1' 'PROTOS := d.proto' \
    'VENDOR := vendor' 'CPPFLAGS += -I$(VENDOR)' 'LDLIBS += -L$(VENDOR) -lvendor -lm'
quietly make
absent gen/google
soname=$(readlink libapi.so)

# The flags may follow the include.
makefile Makefile 'CLIENT_LIBRARY := api' 'LIBRARY_VERSION := 1' 'PROTOS := d.proto'
printf '%s\n' 'CPPFLAGS += -isystem vendor' 'LDLIBS += vendor/libvendor.so' >>Makefile
quietly make
[ "$(readlink libapi.so)" = "$soname" ]

makefile Makefile 'PROTOS := d.proto' 'CPPFLAGS += -Ivendor' 'LDLIBS += -lm'
quietly make main
./main
