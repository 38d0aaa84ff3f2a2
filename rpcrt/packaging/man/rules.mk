# The manual pages, generated from header comments, --help and the Markdown pages.

MAN      := $(BUILD)/man
# Cross-compiled programs get no page, because we can't run their --help.
MANUALS  := $(if $(CROSS),,$(if $(WITH_DOCS),$(filter-out rund,$(notdir $(PROGRAMS)))))
MANUALS  := $(foreach p,$(MANUALS),$(MAN)/$(if $(filter $(SERVICES:%=%d),$(p)),man8/$(p).8,man1/$(p).1))
MANTOOLS := $(wildcard clients/rpc*.md)
MANMAKER := $(wildcard rpcrt/packaging/man/*.py)
MANTEXTS := $(addsuffix /README.md,clients codegen services) $(wildcard services/*/README.md) \
            services/kv/operations.md
MANTEXTS += $(patsubst %,services/%.md,operating kv/choosing kv/setup kv/troubleshooting)
FIND_LIBRARIES := $(if $(LIBRARY_DIRS),LD_LIBRARY_PATH=$(subst : ,:,$(LIBRARY_DIRS:=:) )$${LD_LIBRARY_PATH:-/dev/null})
define PAGE
$(call say,MAN,$@)
$(Q)mkdir -p $(@D)
$(Q)$(FIND_LIBRARIES) $(PYTHON) -B rpcrt/packaging/man/pages.py program $@ $(VERSION) $<
endef
$(MAN)/man1/%.1: $(O)/bin/% $(MANMAKER) $(MANTEXTS) $(MANTOOLS)
	$(PAGE)
$(MAN)/man8/%.8: $(O)/bin/% $(MANMAKER) $(MANTEXTS)
	$(PAGE)
# One page for each header, a link for each name in it, rpcrt(7), and the build systems' pages.
INDEXES  := $(MAN)/man7/rpcrt.7 $(MAN)/man3/rpcrt_call.3
LIBPAGES := $(if $(WITH_DOCS),$(INDEXES))
$(INDEXES) &: rpcrt/include/rpcrt $(wildcard rpcrt/include/rpcrt/*.* rpcrt/include/rpcrt/*/*) \
        $(wildcard rpcrt/examples/reference/*) README.md rpcrt/docs/README.md rpcrt/docs/lifetimes.md \
        rpcrt/packaging/make/rpcrt.mk rpcrt/packaging/cmake/rpcrtFunctions.cmake $(MANMAKER)
	$(call say,MAN,$(MAN)/man3)
	$(Q)rm -rf $(MAN)/man3 $(MAN)/man7
	$(Q)$(PYTHON) -B rpcrt/packaging/man/pages.py library $(MAN) $(VERSION)
