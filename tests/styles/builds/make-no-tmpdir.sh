# A project with a long list of files builds even if TMPDIR is gone, as it may be in a chroot.
for i in $(seq 100); do
    proto "p$i.proto" "package p$i; message M {}"
done
# shellcheck disable=SC2016 # make expands it
makefile Makefile 'PROTOS = $(wildcard *.proto)'
TMPDIR=$PWD/gone make gen/p1.pb-c.h
absent tmp.*
