# The programs of `make torture`; see README.md.

HELLO      := $(GEN)/torture/hello
HELLOH     := $(GENEXT:%=$(HELLO).%.h)
HELLOOBJ   := $(call genobj,$(HELLO),$(GENEXT))
TORTUREOBJ := $(call obj,$(wildcard tests/torture/*.c))
ALLOBJ     += $(HELLOOBJ) $(TORTUREOBJ)
$(HELLOH) $(HELLOH:.h=.c):
$(HELLOOBJ) $(TORTUREOBJ) all-headers: | $(HELLOH)
$(TORTUREOBJ): private WARN += -Wno-write-strings
# Keep the allocations and the stack frames of planted.c.
$(O)/obj/tests/torture/planted.o: private SAN += -O0

# Link the shared libraries, as users do. The client loads librpcrt-http on demand.
TORTUREBIN := $(TORTUREOBJ:$(O)/obj/tests/torture/%.o=$(O)/bin/torture-%)
$(TORTUREBIN): $(O)/bin/torture-%: $(O)/obj/tests/torture/%.o $(HELLOOBJ) $(SOLINKS)
	$(call PROGRAM,-L$(O)/lib -lrpcrt-admin -lrpcrt-http -lrpcrt)

# The wrappers need the C library's plain names, which _FORTIFY_SOURCE would redirect.
FAULTLIB   := $(O)/tests/preload/fault.so
$(FAULTLIB): $(wildcard $(PRELOAD)fault/*) $(O)/flags
	$(call say,LINK,$@)
	$(Q)mkdir -p $(@D)
	$(Q)$(CC) -U_FORTIFY_SOURCE $(BASE) -O2 -fno-builtin $(WARN) -Itests -shared -Wl,-z,now \
	    -o $@ $(filter %.c,$^)

SET_torture := $(PROGRAMS) $(TORTUREBIN) $(FAULTLIB) $(DISKLIB)

.PHONY: torture torture-programs
torture-programs: $(SET_torture)
	@:
torture: ##develop fail each allocation and system call in turn
	$(Q)sh .ci/install build
	$(SUBMAKE) VARIANT=release torture-programs
	$(Q)exec $(DIE_WITH_MAKE) /usr/bin/python3 -B tests/torture/main.py $(BUILD)/release --jobs $(JOBS) \
	    $(if $(ALL),--all) $(ONLY:%='%') $(AT:%=--at '%') $(FAULT:%=--fault '%') $(CALLS:%=--calls %)
