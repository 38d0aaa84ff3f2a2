# `make clean all` builds without the old code that a wildcard has found in gen/ before the clean.
# shellcheck disable=SC2016 # make expands the variables
proto a.proto 'message M {}'
write gen/own.c 'int own = 1;'
write own.h 'extern int own;'
program main.c 'own' own.h
makefile Makefile 'PROGRAMS := main' 'PROTOS := $(wildcard *.proto)' 'SHARED := $(wildcard $(CURDIR)/*/*.c)'
quietly make
mv a.proto b.proto
quietly make clean all
./main
absent gen/a.pb-c.c

# So does a library, after a build that has reported the old file.
makefile Makefile 'CLIENT_LIBRARY := api' 'PROTOS := $(wildcard *.proto)' 'LIBRARY_SOURCES := $(wildcard gen/*.c)'
quietly make
rm b.proto
proto c.proto 'message N {}'
says 'has left the build' make
quietly make -j2 clean all
says ' own$' nm libapi.so
absent gen/b.pb-c.c
