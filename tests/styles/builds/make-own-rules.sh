# A makefile without rpcrt.mk builds outside its source folder, as C99 and in parallel.
proto src/echo.proto 'package echo; message M { string text = 1; } service Echo { rpc Say(M) returns (M); }'
program src/main.c 'echo__m__descriptor.n_fields == 1' echo.client.h echo.server.h
cat >src/Makefile <<'END'
VPATH = $(dir $(firstword $(MAKEFILE_LIST)))
CFLAGS += -std=c99 -MMD
CPPFLAGS += -I. $(shell pkg-config --cflags rpcrt)
LDLIBS += $(shell pkg-config --libs rpcrt)
OBJS = main.o $(foreach part,pb-c rpc client server,echo.$(part).o)

main: $(OBJS)
$(OBJS): | echo.pb-c.c
%.pb-c.c %.rpc.c %.client.c %.server.c: %.proto
	protoc -I$(<D) --rpcrt_out=. $<
.SECONDARY:
-include *.d
END
mkdir obj
quietly make -j2 -C obj -f ../src/Makefile
obj/main
