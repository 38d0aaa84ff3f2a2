# A library links earlier versions of its schema from gen/. No build and no `make clean` removes them.
# The project has generated this one by itself.
proto v0/s.proto 'package p; message M {}'
mkdir gen
protoc --rpcrt_out=gen v0/s.proto
proto v1/s.proto 'package p; message M { int32 x = 1; }'
makefile Makefile 'CLIENT_LIBRARY := s' 'LIBRARY_SOURCES := gen/v0/s.pb-c.c' 'PROTOS := v1/s.proto' 'RPCRT_OPTIONS := abi_version=1'
quietly make
make clean
quietly make

# rpcrt.mk has generated this one. With checksums, the next version has other symbols.
sed -i 's/abi_version=1/abi_checksum/; s|^LIBRARY_SOURCES.*|& gen/v1/s.pb-c.c|; s|v1/s.proto|v2/s.proto|' Makefile
proto v2/s.proto 'package p; message M { int32 y = 2; int32 x = 1; }'
make
make clean
make
[ "$(nm -D libs.so | grep -c p__m__descriptor)" -eq 3 ]

# Each version has its own abi_version, and the first has only just left PROTOS.
mkdir second
cp -R v1 v2 second
cd second || exit
makefile Makefile 'CLIENT_LIBRARY := s' 'PROTOS := v1/s.proto' 'RPCRT_OPTIONS := abi_version=1'
make
makefile Makefile 'CLIENT_LIBRARY := s' 'PROTOS := v2/s.proto' 'RPCRT_OPTIONS := abi_version=2' 'LIBRARY_SOURCES := gen/v1/s.pb-c.c'
make
[ "$(nm -D libs.so | grep -c p__m__descriptor)" -eq 2 ]

# With the same version, the old header would link with the new code. So that is a rename.
renames() {
    rm -rf gen
    proto a.proto "$2 package p; message M { int32 x = 1; }"
    # shellcheck disable=SC2016 # make expands it
    makefile Makefile 'CLIENT_LIBRARY := s' 'PROTOS := $(wildcard ?.proto)' "RPCRT_OPTIONS := $1" 'LIBRARY_SOURCES := $(wildcard gen/a.pb-c.c)'
    make
    mv a.proto b.proto
    make
    absent gen/a.pb-c.h
    rm b.proto
}
renames abi_version=01 ''
renames '' 'import "rpcrt/v1/options.proto"; option (rpcrt.v1.abi_version) = 0x10 ;
    option (rpcrt.v1.abi_version_for) = 9; message Hello { optional uint32 abi_version = 1; }'
