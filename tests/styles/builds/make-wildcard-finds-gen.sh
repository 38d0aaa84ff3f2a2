# A wildcard in SHARED also finds gen/. A renamed file's code goes all the same, in a build or in
# `make clean`, because its headers would be used with the new descriptors.
# shellcheck disable=SC2016 # make expands the variables
proto a.proto 'message M { int32 x = 1; }'
write src/util.c 'int util;'
makefile Makefile 'PROTOS := $(wildcard *.proto)' 'SHARED := $(wildcard */*.c)'
quietly make
rm a.proto
proto b.proto 'message M { int32 y = 2; int32 x = 1; }'
program main.c 'm__descriptor.sizeof_message == sizeof(M) && m__descriptor.n_fields == 2' b.pb-c.h
quietly make main
./main
absent gen/a.*.[ch]
mv b.proto c.proto
make clean
absent gen

# The code stays while nothing replaces it. Here another file gets its service later.
proto c.proto 'package c; message M {}'
proto s.proto 'package c; import "c.proto"; service S { rpc Get(M) returns (M); }'
quietly make
rm s.proto
says 's.proto has left the build, but SHARED' make
cp -R gen kept
echo 'service S { rpc Put(M) returns (M); }' >>c.proto
sed -i 's|\*/\*\.c|src/*.c $(CURDIR)/gen/*.c|' Makefile
quietly make
absent gen/s.*.[ch]

# rpcrt 0.3.19 saved no checksums. Code that none of its lists names may be the project's own.
cp kept/s.*.[ch] gen
rm gen/.rpcrt/*.sums
mv c.proto d.proto
says 'gen/s.* stay.*Remove them if they are old' make clean
present gen/s.pb-c.h
absent gen/c.*.[ch]
