# The codec programs once more, with the types of real schemas from Debian's packages.

.PHONY: real-bench

REALD     := $(SHAPESD)/real
REALPROTO := $(SHAPESRC)/real/shapes.proto
REALSRC   := $(REALPROTO) $(REALD)/onnx.proto
REALPATH  := -I$(SHAPESRC)/real -I$(REALD) -I/usr/share/grpc-proto -I/usr/include/pg_query \
             $(addprefix -I/usr/share/gocode/src/github.com/,prometheus/client_model googleapis/gnostic)
# The file, its imports, and theirs.
REALSTEMS := shapes $(patsubst "%.proto";,%,$(filter "%.proto";,$(file <$(REALPROTO)))) \
             grpc/gcp/transport_security_common grpc/testing/payloads \
             $(addprefix google/protobuf/,duration source_context wrappers)

# ONNX asks for C++'s lite runtime, which has no JSON, and whose files no other file may import.
$(REALD)/onnx.proto: /usr/include/onnx/onnx.proto
	$(Q)mkdir -p $(@D) && sed /LITE_RUNTIME/d $< >$@

REALGEN := $(foreach e,pb-c rpc,$(REALSTEMS:%=$(REALD)/%.$(e).c))
$(REALGEN) $(REALD)/shapes.binpb &: $(REALSRC) $(PLUGIN)
	$(call say,GEN,$<)
	$(Q)$(PROTOC) $(REALPATH) -I$(PROTO) --plugin=protoc-gen-rpcrt=$(PLUGIN) --rpcrt_out=abi_checksum=false:$(REALD) \
	    --include_imports -o $(REALD)/shapes.binpb $(REALSTEMS:=.proto)
REALOBJ := $(REALGEN:$(REALD)/%.c=$(O)/obj/real/%.o)
# They are not in ALLOBJ, which must build without these packages.
-include $(wildcard $(REALOBJ:.o=.d))
$(REALOBJ): private PREPROCESS := -I$(REALD) $(PREPROCESS)
$(REALOBJ): $(O)/obj/real/%.o: $(REALD)/%.c $(O)/flags
	$(call COMPILE,-w)
$(REALD)/codec_rpcrt: $(REALOBJ) $(CODEC_RPCRT)
	$(PROGRAM)

# libprotobuf has the code of its own types.
REALCXX := $(patsubst %,$(PEERD)/real/%.pb.cc,$(filter-out google/%,$(REALSTEMS)))
$(PEERD)/real/%: private PEER_FLAGS := -isystem $(PEERD)/real $(PEER_FLAGS)
$(REALCXX) &: $(REALSRC) $(PEERD)/root
	$(call say,GEN,$(PEERD)/real)
	$(Q)mkdir -p $(PEERD)/real
	$(Q)$(PEER_PROTOC) $(REALPATH) --cpp_out=$(PEERD)/real $(REALCXX:$(PEERD)/real/%.pb.cc=%.proto)
$(PEERD)/real/codec_cpp.o: $(addprefix $(SHAPESRC)/,codec_cpp.cc codec.h files.h) $(REALCXX)
	$(call PEER_COMPILE,-Wall -Wextra -DOTHER_SCHEMA)
$(PEERD)/real/codec_cpp: $(PEERD)/real/codec_cpp.o $(REALCXX:.cc=.o) $(CODEC_MAIN)
	$(call PEER_PROGRAM,$(PEER_LIBS))

REALUPB := $(call upb_sources,$(PEERD)/real,$(REALSTEMS))
$(REALUPB) &: $(REALSRC) $(PEERD)/root
	$(call UPB_GENERATE,$(PEERD)/real,$(REALSTEMS),$(REALPATH))
$(PEERD)/real/codec_upb: $(SHAPESRC)/codec_upb.c $(REALUPB) $(CODEC_MAIN)
	$(UPB_PROGRAM)

REAL_CODECS := $(REALD)/codec_rpcrt $(PEERD)/real/codec_cpp $(if $(PEERS),$(PEERD)/real/codec_upb)
real-bench: $(REAL_CODECS) $(REALD)/shapes.binpb
	$(MEASURE)$(SHAPES_PYTHON)/seeded.py $(REALD) $(REAL_CODECS)
