# The tutorial's Makefile up to version 0.3.1, which users have copied. tests/packaging/installed.sh
# builds with it. Never edit it.
PROGRAMS := server client
TESTS    := contract
SHARED   := service.c
PROTOS   := $(wildcard *.proto */*.proto)

rpcrt     = $(or $(shell pkg-config --variable=$(1) rpcrt),$(error rpcrt was not found: set PKG_CONFIG_PATH))
RPATH    := -Wl,-rpath,$(call rpcrt,libdir)
code      = $(foreach part,pb-c rpc client server,$(1:%.proto=gen/%.$(part).$(2)))
OBJECTS  := $(patsubst %.c,%.o,$(wildcard *.c) $(SHARED)) $(call code,$(PROTOS),o)
PROTOC    = mkdir -p gen && protoc -I. -I$(call rpcrt,protodir) -I$(call rpcrt,googleapisdir) \
    --plugin=$(call rpcrt,plugin) --rpcrt_opt=comments --rpcrt_out=gen --dependency_out=gen/$<.d $<
CPPFLAGS += -MMD -MP -Igen $(shell pkg-config --cflags rpcrt)
LDLIBS   += $(shell pkg-config --libs rpcrt-admin rpcrt-http) $(RPATH)

all: $(PROGRAMS)
test: $(TESTS)
	for program in $^; do ./$$program || exit; done
$(TESTS): LDLIBS += -lcriterion
$(basename $(wildcard *.c)): %: %.o libshared.a
libshared.a: $(SHARED:.c=.o) $(call code,$(PROTOS),o)
	rm -f $@ && $(AR) qcs $@ $^
$(OBJECTS): | $(call code,$(PROTOS),h)
$(foreach p,$(PROTOS),$(eval $(call code,$p,c) $(call code,$p,h) &: $p ; $$(PROTOC)))
# A former import may be gone.
%.proto: ;
.PHONY: all test
-include $(wildcard $(OBJECTS:.o=.d) $(PROTOS:%=gen/%.d))
