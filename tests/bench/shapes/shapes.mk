# The benchmarks with real messages; see tests/bench/messages.md.
# PEERS: a folder with conda-forge's protobuf and gRPC, which then take the place of Debian's.

.PHONY: codec-bench

SHAPESD  := $(BENCHD)/shapes
SHAPESRC := tests/bench/shapes
shapeobj  = $(1:%=$(O)/obj/$(SHAPESRC)/%.o)
# The scripts have their own defaults for the rounds and their length.
SHAPES_PYTHON = $(foreach v,BENCH_ROUNDS BENCH_SECONDS,$(if $(filter file,$(origin $(v))),,$(v)='$($(v))')) \
                /usr/bin/python3 -B $(SHAPESRC)

# -- rpcrt's programs ---------------------------------------------------------------

# The code has a folder of its own, because $(GEN) has protoc-c's code for descriptor.proto.
SHAPEGEN := $(foreach e,$(GENEXT),$(SHAPESD)/c/shapes.$(e).c) \
            $(foreach e,pb-c rpc,$(SHAPESD)/c/google/protobuf/descriptor.$(e).c)
SHAPEOBJ := $(SHAPEGEN:$(SHAPESD)/c/%.c=$(O)/obj/shapes/%.o)
SHAPETYPES := $(filter-out %.client.o %.server.o,$(SHAPEOBJ))
SHAPEUSERS := $(call shapeobj,codec_rpcrt)
ALLOBJ   += $(SHAPEOBJ) $(SHAPEUSERS) $(call shapeobj,codec files)

$(SHAPEGEN) &: $(SHAPESRC)/shapes.proto $(PLUGIN)
	$(call say,GEN,$<)
	$(Q)mkdir -p $(SHAPESD)/c
	$(Q)$(PROTOC) -I$(SHAPESRC) -I$(PROTO) --plugin=protoc-gen-rpcrt=$(PLUGIN) \
	    --rpcrt_out=$(SHAPESD)/c shapes.proto google/protobuf/descriptor.proto
$(SHAPEOBJ) $(SHAPEUSERS): private PREPROCESS := -isystem $(SHAPESD)/c $(PREPROCESS) -Irpcrt -Itests
$(SHAPEUSERS): $(SHAPEGEN)
$(SHAPEOBJ): $(O)/obj/shapes/%.o: $(SHAPESD)/c/%.c $(O)/flags
	$(call COMPILE,-w)

# The inputs' types, and also the content of the row "descriptor".
$(SHAPESD)/shapes.binpb: $(SHAPESRC)/shapes.proto
	$(call say,GEN,$<)
	$(Q)mkdir -p $(@D)
	$(Q)$(PROTOC) -I$(SHAPESRC) -I$(PROTO) --include_imports --include_source_info -o $@ shapes.proto

CODEC_MAIN := $(call shapeobj,codec files)
$(SHAPESD)/codec_rpcrt: $(call shapeobj,codec_rpcrt) $(CODEC_MAIN) $(SHAPETYPES) $(RPCRT) $(NNGLIB) $(O)/link
	$(PROGRAM)

# -- the peers' programs ------------------------------------------------------------

# Debian's and conda-forge's programs have a folder each, so that neither rebuilds the other.
ifeq ($(PEERS),)
PEERD      := $(SHAPESD)/debian
PEER_PROTOC = $(PROTOC) -I$(PROTO)
PEER_LIBS  := -lprotobuf
else
PEERD      := $(SHAPESD)/peers
PEER_ROOT  := $(abspath $(PEERS))
PEER_PROTOC = PATH='$(PEER_ROOT)/bin' protoc -I$(PEER_ROOT)/include
PEER_FLAGS := -isystem $(PEER_ROOT)/include
PEER_LINK  := -L$(PEER_ROOT)/lib -Wl,-rpath,$(PEER_ROOT)/lib
# pkg-config needs minutes to list Abseil's libraries.
PEER_LIBS   = -lprotobuf -lutf8_validity $(wildcard $(PEER_ROOT)/lib/libabsl_*.so)
endif
PEER_FLAGS += -O2 -DNDEBUG -Itests -isystem $(PEERD)

$(PEERD)/root: $(call if_changed,$(PEERD)/root,$(or $(PEER_ROOT),Debian))
	$(if $(PEERS),@test -x '$(PEER_ROOT)/bin/protoc-gen-upb' || { echo "bench: PEERS=$(PEERS) has no \
	bin/protoc-gen-upb; tests/bench/messages.md says how to make that folder" >&2; exit 2; })
	$(call WRITE,$(or $(PEER_ROOT),Debian))
$(PEERD)/shapes.pb.cc: $(SHAPESRC)/shapes.proto $(PEERD)/root
	$(call say,GEN,$@)
	$(Q)$(PEER_PROTOC) -I$(SHAPESRC) --cpp_out=$(@D) shapes.proto
define PEER_COMPILE
$(call say,CXX,$@)
$(Q)$(CXX) -std=c++17 $(PEER_FLAGS) $(1) -c -o $@ $<
endef
define PEER_PROGRAM
$(call say,LINK,$@)
$(Q)$(CXX) -o $@ $(filter %.o,$^) -pthread -Wl,--as-needed $(PEER_LINK) $(1)
endef
$(PEERD)/%.pb.o: $(PEERD)/%.pb.cc
	$(call PEER_COMPILE,-w)
$(PEERD)/%.o: $(SHAPESRC)/%.cc $(PEERD)/shapes.pb.cc
	$(call PEER_COMPILE,-Wall -Wextra)
$(PEERD)/codec_cpp.o: $(SHAPESRC)/codec.h $(SHAPESRC)/files.h
$(PEERD)/codec_cpp: $(PEERD)/codec_cpp.o $(PEERD)/shapes.pb.o $(CODEC_MAIN)
	$(call PEER_PROGRAM,$(PEER_LIBS))

UPBGEN := $(foreach s,shapes google/protobuf/descriptor,$(foreach e,upb_minitable upbdefs,$(PEERD)/upb/$(s).$(e).c))
$(UPBGEN) &: $(SHAPESRC)/shapes.proto $(PEERD)/root
	$(call say,GEN,$(PEERD)/upb)
	$(Q)mkdir -p $(PEERD)/upb
	$(Q)$(PEER_PROTOC) -I$(SHAPESRC) $(foreach g,upb upb_minitable upbdefs,--$(g)_out=$(PEERD)/upb) \
	    shapes.proto google/protobuf/descriptor.proto
$(PEERD)/codec_upb: $(SHAPESRC)/codec_upb.c $(UPBGEN) $(CODEC_MAIN)
	$(call say,CC,$@)
	$(Q)$(CC) -isystem $(PEERD)/upb $(PEER_FLAGS) -Wall -Wextra -o $@ $^ $(PEER_LINK) -lupb -lutf8_range -lm \
	    -DUPB_RELEASE="\"$$($(PEER_ROOT)/bin/protoc --version | cut -d' ' -f2)\""

# -- running ------------------------------------------------------------------------

CODECS := $(SHAPESD)/codec_rpcrt $(PEERD)/codec_cpp $(if $(PEERS),$(PEERD)/codec_upb)
codec-bench: $(CODECS) $(SHAPESD)/shapes.binpb $(if $(BENCH),,crowd-bench)
	$(Q)$(SHAPES_PYTHON)/codec.py $(SHAPESD) $(CODECS)
