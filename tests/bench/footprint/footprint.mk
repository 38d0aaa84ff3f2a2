# The footprint benchmark. Its programs are $(FOOTD)/LINKING/SUBJECT_ROLE; see footprint.py.

FOOTD     := $(BENCHD)/footprint
FOOTSRC   := tests/bench/footprint
FOOTO     := $(O)/obj/$(FOOTSRC)
# $(call footprograms,LINKINGS,SUBJECTS)
footprograms = $(foreach l,$(1),$(foreach s,$(2),$(FOOTD)/$(l)/$(s)_server $(FOOTD)/$(l)/$(s)_client))
FOOT_RPCRT := $(call footprograms,shared archive static,native grpc)
# conda-forge has no static gRPC.
FOOT_PEER := $(call footprograms,shared $(if $(PEERS),,static),peer)

footprint-bench: $(FOOT_RPCRT) $(FOOT_PEER) $(if $(BENCH),,messages-bench)
	$(if $(PEERS),$(Q)rm -f $(call footprograms,static,peer))
	$(MEASURE)PYTHONPATH=tests/bench /usr/bin/python3 -B $(FOOTSRC)/footprint.py $(BENCHD) \
	    $(if $(filter file,$(origin BENCH_SECONDS)),60,$(BENCH_SECONDS))

# $(call FOOT_PROGRAM,LINKER,LIBRARIES). Show the linker's output only if it fails, because glibc
# warns every static program about getaddrinfo() and dlopen().
define FOOT_PROGRAM
$(call say,LINK,$@)
$(Q)mkdir -p $(@D)
$(Q)$(1) -s -Wl,--gc-sections $(if $(filter %/static,$(@D)),-static) -o $@ $(filter %.o,$^) $(2) \
    2>$@.log || { cat $@.log >&2; exit 1; }
endef

# -- rpcrt's programs ---------------------------------------------------------------

FOOTOBJ := $(foreach r,server client,$(FOOTO)/$(r).o $(FOOTO)/grpc_$(r).o)
ALLOBJ  += $(FOOTOBJ)
$(FOOTOBJ): | $(GENH)
$(filter $(FOOTO)/grpc_%,$(FOOTOBJ)): $(FOOTO)/grpc_%.o: $(FOOTSRC)/%.c $(O)/flags
	$(call COMPILE,-DFOOTPRINT_GRPC)

$(foreach r,server client,$(foreach l,shared archive static, \
  $(eval $(FOOTD)/$(l)/native_$(r): $(FOOTO)/$(r).o) $(eval $(FOOTD)/$(l)/grpc_$(r): $(FOOTO)/grpc_$(r).o)))
$(FOOT_RPCRT): $(call genobj,$(GEN)/bench/handlers,$(GENEXT)) $(O)/link
# --as-needed drops librpcrt-http and its libraries from the native programs.
$(filter $(FOOTD)/shared/%,$(FOOT_RPCRT)): $(LIB)-http.so $(LIB).so
	$(call FOOT_PROGRAM,$(LINKCMD),$(filter %.so,$^) $(PROTOBUF_LIBS) -Wl$(comma)-rpath$(comma)$(abspath $(O)/lib))
$(filter-out $(FOOTD)/shared/%,$(FOOT_RPCRT)): $(LIB)-http.a $(LIB).a
	$(call FOOT_PROGRAM,$(LINKCMD),$(filter %.a,$^) $(HTTP_LIBS) $(LIBS))

# -- gRPC's programs ----------------------------------------------------------------

$(patsubst %,$(PEERD)/bench/footprint/%.o,server client): $(PEERD)/bench/footprint/%.o: $(FOOTSRC)/%.cc \
  $(PEERD)/bench/handlers.pb.cc
	$(Q)mkdir -p $(@D)
	$(call PEER_COMPILE,-Wall -Wextra)

FOOT_GRPC := -lgrpc++ -lgrpc -lgpr $(GRPC_LIBS) $(PEER_LIBS)
# pkg-config needs minutes to list these.
FOOT_GRPC_STATIC = -Wl,--start-group $(FOOT_GRPC) -lupb -laddress_sorting -lre2 -lcares -lssl -lcrypto -lz \
                   $(wildcard $(dir $(shell $(CXX) -print-file-name=libabsl_base.a))libabsl_*.a) -Wl,--end-group
$(FOOT_PEER): $(call grpc_stubs,handlers) $(BENCHD)/peer
$(FOOTD)/shared/peer_%: $(PEERD)/bench/footprint/%.o
	$(call FOOT_PROGRAM,$(CXX),-pthread -Wl$(comma)--as-needed $(PEER_LINK) $(FOOT_GRPC))
$(FOOTD)/static/peer_%: $(PEERD)/bench/footprint/%.o
	$(call FOOT_PROGRAM,$(CXX),-pthread $(FOOT_GRPC_STATIC))
