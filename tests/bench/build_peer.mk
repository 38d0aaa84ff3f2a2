# Builds a peer's generated code for build_loop.py, as rpcrt.mk builds ours: protoc runs once for each
# file, and protoc and the compiler record what they have read.
#
# GENERATE  protoc, with the flags that write a file's messages to gen/
# COMPILE   the compiler, with its flags
# SOURCE    the ending of a generated source
# GRPC      the flags that write root.grpc.pb.cc, if any. Only root.proto has a service.

SOURCES := $(patsubst %.proto,gen/%.$(SOURCE),$(wildcard *.proto))
SERVICE := $(if $(GRPC),gen/root.grpc.pb.cc)
OBJECTS := $(addsuffix .o,$(SOURCES) $(SERVICE))

libshared.a: $(OBJECTS)
	rm -f $@ && $(AR) rcs $@ $^
$(OBJECTS): %.o: % | $(SOURCES)
	$(COMPILE) -Igen -MMD -c -o $@ $<
$(SOURCES): gen/%.$(SOURCE): %.proto
	mkdir -p gen && $(GENERATE) $(if $(filter root,$*),$(GRPC)) --dependency_out=$@.inputs.d $<
$(SERVICE): gen/root.$(SOURCE)

-include $(wildcard gen/*.d)
