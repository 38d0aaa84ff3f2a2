# Builds the daemon with either loop. Only motd_libuv needs libuv.
PROGRAMS := motd_poll motd_libuv
GEN      := $(addprefix gen/,motd.pb-c.c motd.rpc.c motd.server.c etcd.pb-c.c etcd.rpc.c etcd.client.c)

rpcrt     = $(or $(shell pkg-config --variable=$(1) rpcrt),$(error rpcrt was not found: set PKG_CONFIG_PATH))
CPPFLAGS += -Igen $(shell pkg-config --cflags rpcrt)
LDLIBS   += $(shell pkg-config --libs rpcrt-admin rpcrt-http) -Wl,-rpath,$(call rpcrt,libdir)

all: $(PROGRAMS)
motd_libuv: LDLIBS += -luv
$(PROGRAMS): %: %.o motd.o $(GEN:.c=.o)
$(PROGRAMS:=.o) motd.o: motd.h $(GEN)
$(GEN) &: $(wildcard idl/*.proto)
	mkdir -p gen
	protoc -Iidl -I$(call rpcrt,protodir) --plugin=$(call rpcrt,plugin) --rpcrt_out=gen $^
.PHONY: all
