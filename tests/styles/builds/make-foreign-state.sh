# After an upgrade of rpcrt, `sudo make install` may be the first to write a file in gen/.rpcrt. The
# user's next build can't write into that file, so it must replace it. Hard links show that it does.
proto a.proto 'package a; message M {}'
# shellcheck disable=SC2016 # make expands it
makefile Makefile 'PROTOS = $(wildcard *.proto)' 'CLIENT_LIBRARY = a' 'LIBRARY_VERSION = 1.0'
make
mkdir roots
ln gen/.rpcrt/inputs* gen/.rpcrt/liba.* roots
cksum roots/* >before
proto b.proto 'package b; message M {}'
quietly make
cksum roots/* | cmp - before
