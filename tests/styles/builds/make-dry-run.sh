# The commands that `make -n` prints build the project, even if its lists are long. Here the list of
# objects has more than 100 words. `make -n` itself writes nothing.
for i in $(seq 25); do
    proto "p$i.proto" "package p$i; message M {}"
done
program main.c 'p25__m__descriptor.n_fields == 0' p25.client.h
# shellcheck disable=SC2016 # make expands it
makefile Makefile 'PROGRAMS = main' 'PROTOS = $(wildcard *.proto)'
make -n >build.sh
absent gen
sh -e build.sh
./main
make -q
