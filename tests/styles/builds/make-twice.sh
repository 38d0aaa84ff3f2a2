# A second `make` has nothing to do. GNU make 4.4 deletes an object that only pattern rules name.
proto a.proto 'package a; message M {}'
program main.c 'a__m__descriptor.n_fields == 0' a.client.h
cp main.c unlisted.c
makefile Makefile 'PROGRAMS := main' 'CLIENT_LIBRARY := a' 'LIBRARY_VERSION := 1' 'PROTOS := a.proto'
quietly make all unlisted
present main.o unlisted.o
make -q all unlisted
