# Builds the theatre. Actors need the plugin's option `actors`, and the library rpcrt-actor.
GEN := $(patsubst %,gen/theatre.%.c,pb-c rpc client server actor)

rpcrt     = $(or $(shell pkg-config --variable=$(1) rpcrt),$(error rpcrt was not found: set PKG_CONFIG_PATH))
CPPFLAGS += -Igen $(shell pkg-config --cflags rpcrt-actor)
LDLIBS   += $(shell pkg-config --libs rpcrt-actor rpcrt-admin) -Wl,-rpath,$(call rpcrt,libdir)

theatre: theatre.o $(GEN:.c=.o)
theatre.o: $(GEN)
$(GEN) &: idl/theatre.proto
	mkdir -p gen
	protoc -Iidl -I$(call rpcrt,protodir) --plugin=$(call rpcrt,plugin) --rpcrt_opt=actors --rpcrt_out=gen $<
