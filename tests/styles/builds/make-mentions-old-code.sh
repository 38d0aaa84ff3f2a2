# Rules still mention a renamed file's code. It goes all the same, so that no source can use its headers.
# With CODE_SIZE, that code doesn't have the message's name.
proto a.proto 'package my_shop.v1; option optimize_for = CODE_SIZE; message M { int32 x = 1; }'
proto gone.proto 'message Gone {}'
program main.c 'my_shop__v1__m__descriptor.n_fields == 1' a.client.h
# shellcheck disable=SC2016 # make expands it
makefile Makefile 'PROGRAMS := main' 'PROTOS := $(wildcard *.proto)' 'RPCRT_OPTIONS := openapi'
echo 'gen/a.pb-c.o: CFLAGS += -w
docs: ; cp gen/a.openapi.json gen/gone.openapi.json site/' >>Makefile
quietly make
rm a.proto gone.proto
proto b.proto 'package my_shop.v1; message M { int32 y = 2; int32 x = 1; }'
fails 'a.client.h: No such file\|a.client.h. file not found' make
absent gen/a.*.[ch] gen/gone.*.[ch]
