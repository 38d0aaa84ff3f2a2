# A wildcard in SHARED also finds gen/, so a renamed file's code stays. The build warns of it, and
# programs get the current code.
# shellcheck disable=SC2016 # make expands the variables
proto a.proto 'message M { int32 x = 1; }'
write src/util.c 'int util;'
makefile Makefile 'PROTOS := $(wildcard *.proto)' 'SHARED := $(wildcard */*.c)'
quietly make
rm a.proto
proto b.proto 'message M { int32 y = 2; int32 x = 1; }'
program main.c 'm__descriptor.sizeof_message == sizeof(M) && m__descriptor.n_fields == 2' b.pb-c.h
says 'a.proto has left the build, but SHARED' make main
./main
quietly make main
./main
