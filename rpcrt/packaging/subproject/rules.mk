# The targets behind rpcrt/CMakeLists.txt and rpcrt/meson.build; run.sh calls them.
#
# They fill the folder SUBPROJECT with what a project compiles and links with. Unlike an
# installation, they copy only files that have changed, so the project rebuilds no more than it must.
ifdef SUBPROJECT
.PHONY: subproject subproject-configure

SUB_STEMS     := $(notdir $(RUNTIME_A:.a=))
SUB_LIBRARIES := $(notdir $(WKT) $(KEEP_HTTP)) \
                 $(if $(WITH_SHARED),$(SUB_STEMS:=.so) $(SUB_STEMS:=.so.$(MAJOR)),$(SUB_STEMS:=.a))
SUB_HEADERS   := $(foreach e,pb-c rpc,$(WKTSTEMS:$(GEN)/%=include/%.$(e).h)) include/rpcrt/v1/options.proto
SUB_LINK_DIRS := $(patsubst -L%,%,$(call unique,$(filter -L%,$(LIBS) $(HTTP_LIBS))))

# A project's programs run from its build folder without LD_LIBRARY_PATH. The loader doesn't use a
# program's run path for the dependencies of its libraries, so each library gets a run path too.
ifndef CROSS
$(foreach s,$(SUB_STEMS),$(eval LIBS_$(s) += $$(SUB_LINK_DIRS:%=-Wl,-rpath,%)))
endif

# Unpack the sources of nng and llhttp now, so that a wrong source is reported while configuring.
subproject-configure: $(NNGLIB:%=$(NNGTREE)/.origin) $(if $(WITH_HTTP),$(filter $(LLHTTPGET),$(LLHTTPSRC)))
	@printf '%s\n' 'version=$(VERSION)' 'major=$(MAJOR)' \
	    'libraries=$(strip $(SUB_LIBRARIES))' 'headers=$(SUB_HEADERS)' \
	    'include_dirs=$(patsubst -I%,%,$(filter-out -I/usr/include,$(filter -I%,$(PKG_protobuf))))' \
	    'link_dirs=$(SUB_LINK_DIRS)' \
	    'tls_libs=$(filter -l%,$(CORE_LIBS))' 'http_libs=$(filter -l%,$(HTTP_LIBS))'

subproject: $(addprefix $(SUBPROJECT)/,protoc-gen-rpcrt rpcrt-built.h $(SUB_LIBRARIES) $(SUB_HEADERS))
	@:

# `install` replaces the file, so a program that has the old library mapped keeps running.
SUB_COPY = $(Q)mkdir -p $(@D) && install -m $(1) $< $@
$(SUBPROJECT)/protoc-gen-rpcrt: $(PLUGIN)
	$(call SUB_COPY,755)
$(addprefix $(SUBPROJECT)/,$(filter %.a,$(SUB_LIBRARIES))): $(SUBPROJECT)/%: $(O)/lib/%
	$(call SUB_COPY,644)
$(SUB_STEMS:%=$(SUBPROJECT)/%.so.$(MAJOR)): $(SUBPROJECT)/%.$(MAJOR): $(O)/lib/%.$(VERSION)
	$(call SUB_COPY,644)
$(SUB_STEMS:%=$(SUBPROJECT)/%.so): %: %.$(MAJOR)
	$(Q)ln -sf $(<F) $@
$(SUBPROJECT)/include/google/%: $(GEN)/google/%
	$(call SUB_COPY,644)
$(SUBPROJECT)/include/rpcrt/%: idl/rpcrt/%
	$(call SUB_COPY,644)
# Meson compiles a project's files only after its generated headers exist, so this empty header
# makes them wait for rpcrt's build.
$(SUBPROJECT)/rpcrt-built.h:
	$(Q): >$@
endif
