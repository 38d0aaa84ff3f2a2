# A makefile exports all its variables, in either way. Its own rules read the documented ones, and
# its commands get none of the internal ones.
proto a.proto 'package a; message M {}'
program main.c 'a__m__descriptor.n_fields == 0' a.client.h
write .env PORT=8080
mkdir tmp
export TMPDIR="$PWD/tmp"
for line in export .EXPORT_ALL_VARIABLES:; do
    makefile Makefile 'include .env' $line 'PROGRAMS := main' 'PROTOS := a.proto' 'CLIENT_LIBRARY := a' 'LIBRARY_VERSION := 1'
    cat >>Makefile <<'END'
NAMES := PORT PROTOC PKG_CONFIG IMPORT_DIRS RPCRT_OPTIONS RPCRT_PACKAGES RPCRT_PLUGIN RPCRT_RPATH PREFIX LIBDIR INCLUDEDIR
check: main
	$(foreach n,$(NAMES),test -n '$($(n))' && test '$($(n))' = "$$$(n)" &&) ./main
	test -x $(RPCRT_PLUGIN) && ! env | grep '^_rpcrt'
END
    quietly make check install PREFIX="$PWD/to"
    make -q
    rm main
done
make clean
absent gen tmp/*
