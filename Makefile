# rpcrt: RPC for plain C. `make help` lists the targets.
# All output goes to $(BUILD); VARIANT=release|asan|tsan|fuzz chooses how.

BUILD    ?= build
VARIANT  ?= release
PREFIX   ?= /usr/local
LIBDIR   ?= $(PREFIX)/lib
NNG      ?= source
TLS      ?= yes
PROTOC   ?= protoc
PROTO    ?= /usr/include
CFLAGS   ?=
LDFLAGS  ?=
ifeq ($(origin CC),default)
CC       := gcc
endif
# For another machine: CC=arm-linux-gnueabihf-gcc HOSTCC=gcc. The plugin that make runs is
# built by HOSTCC; what handles objects comes with CC.
HOSTCC   ?= $(CC)
OBJCOPY  ?= $(shell $(CC) -print-prog-name=objcopy)
ifeq ($(origin AR),default)
AR        = $(shell $(CC) -print-prog-name=ar)
endif

.DEFAULT_GOAL := all
.DELETE_ON_ERROR:
.SECONDARY:
.SUFFIXES:
.PHONY: FORCE all install install-lib deb uninstall demo demo-kv run pictures cluster certs format layers clean help

# `make` and `make install` are what newcomers type first: install the packages that are
# missing, before anything below looks for them, and use all cores.
JOBS := $(shell nproc 2>/dev/null || echo 1)
PACKAGES ?= install
FIRST    := all install install-lib
PLACES    = DESTDIR='$(DESTDIR)' PREFIX='$(PREFIX)' LIBDIR='$(LIBDIR)' SYSTEMD_UNITS='$(SYSTEMD_UNITS)' \
           TYPED='$(subst ','\'',$(strip $(filter install%,$(MAKECMDGOALS)) $(MAKEOVERRIDES)))'
ifneq ($(filter $(FIRST),$(or $(MAKECMDGOALS),all)),)
# Whoever may not install learns it before minutes of building.
ifneq ($(if $(findstring n,$(firstword -$(MAKEFLAGS))),,$(filter install install-lib,$(MAKECMDGOALS))),)
$(shell $(PLACES) sh rpcrt/install.sh --look >&2)
ifneq ($(.SHELLSTATUS),0)
$(error nothing was built or installed)
endif
endif
ifeq ($(PACKAGES)$(findstring n,$(firstword -$(MAKEFLAGS))),install)
$(shell BUILD='$(BUILD)' sh .ci/install $(if $(filter all install,$(or $(MAKECMDGOALS),all)),build,lib) >&2)
ifneq ($(.SHELLSTATUS),0)
$(error packages are missing, see above. If you have what they bring from elsewhere: make PACKAGES=own)
endif
endif
ifeq ($(MAKELEVEL)$(filter-out $(FIRST),$(MAKECMDGOALS)),0)
MAKEFLAGS += -j$(JOBS)
endif
endif

O    := $(BUILD)/$(VARIANT)
GEN  := $(BUILD)/gen

SAN_release := -O2 -ffunction-sections -fdata-sections
PACKED := -fno-align-functions -fno-align-loops -fno-align-jumps -fno-align-labels
# What sanitizers report are lines.
SAN_asan    := -O1 -g1 -fsanitize=address,undefined -fno-sanitize-recover=all \
               -fno-omit-frame-pointer
SAN_tsan    := -O1 -g1 -fsanitize=thread -fno-omit-frame-pointer
SAN_fuzz    := $(SAN_asan) -fsanitize=fuzzer-no-link
SAN         := $(or $(SAN_$(VARIANT)),$(error no VARIANT '$(VARIANT)'))

WARN := -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wundef -Wvla -Wformat=2 \
        -Wcast-qual -Wcast-align -Wwrite-strings -Wstrict-prototypes \
        -Wmissing-prototypes -Wold-style-definition -Wnull-dereference
ifeq ($(WERROR),1)
WARN += -Werror
endif
CPPFLAGS += -D_POSIX_C_SOURCE=200809L -D_DEFAULT_SOURCE -Irpcrt/include -isystem $(GEN)
# What the compiler tells: how long a long is, and llhttp if that is installed.
ASKED    := __SIZEOF_LONG__\n\#if __has_include(<llhttp.h>)\nllhttp\n\#endif\n
TOLD     := $(shell printf '$(ASKED)' | $(CC) $(CPPFLAGS) $(CFLAGS) -E -P -x c - 2>/dev/null)
# Large files, and times after 2038, where a long has 32 bits.
ifeq ($(firstword $(TOLD)),4)
CPPFLAGS += -D_FILE_OFFSET_BITS=64 -D_TIME_BITS=64
endif
BASE     := -std=c11 -g -fPIC -pthread -fvisibility=hidden -fno-common \
            -fstack-protector-strong
DEFS_release := -Wl,-z,defs
LINK     := -pthread -Wl,-z,relro,-z,now -Wl,--as-needed $(DEFS_$(VARIANT))
CMD       = $(CC) $(CPPFLAGS) $(BASE) $(SAN) $(WARN) $(CFLAGS)

# nng is built from source, with our transport; or it is the distribution's library.
ifeq ($(NNG),system)
ifeq ($(MAKELEVEL),0)
$(warning NNG=system: slower, and programs can hang or end when a connection does; without it nng is built from source, with rpcrt's transport)
endif
NNGSYS   := -lnng
NNGFLAGS := -DRPCRT__NNG_STOCK
else
NNGLIB   := $(O)/nng/lib/libnng.a
NNGFLAGS := -isystem $(O)/nng/include
endif
# For programs that use nothing but ipc:// and the like: TLS=no is half the size.
TLS_LIBS := $(if $(filter-out no,$(TLS)),-lmbedtls -lmbedx509 -lmbedcrypto)
LIBS     := $(NNGSYS) -lprotobuf-c $(TLS_LIBS)
# Node's parser of HTTP/1.1 is a library, or sources that become part of ours: on Debian 12 those
# of node-llhttp, which is unpacked below $(BUILD) if it is not installed.
GOTLLHTTP := $(patsubst %,$(BUILD)/llhttp/usr/share/llhttp/%.c,api http llhttp)
LLHTTPSRC := $(or $(wildcard /usr/share/llhttp/*.c),$(if $(filter llhttp,$(TOLD)),,$(GOTLLHTTP)))
LLSHARE   := $(if $(filter $(GOTLLHTTP),$(LLHTTPSRC)),$(BUILD)/llhttp)/usr/share
LIBS_http      := -lnghttp2 $(if $(LLHTTPSRC),,-lllhttp) -lssl -lcrypto -lz -lprotobuf-c
LIBS_kvd       := -llmdb -lsodium -lz $(LIBS_http)
LIBS_paymentd  := -lsodium $(LIBS_http)
LIBS_petstored := -lsodium -lutf8proc $(LIBS_http)
LIBS_rund      := -lsodium $(LIBS_http)
LIBS_kvctl     := -lsodium $(LIBS_http)
LIBS_payctl    := -lsodium $(LIBS_http)
LIBS_petctl    := -ljansson $(LIBS_http)
LIBS_rpcctl    := $(LIBS_http)
LIBS_rpcproxy  := $(LIBS_http)
LIBS_rpcrt-contract := $(LIBS_http)

Q   := $(if $(V),,@)
say  = $(if $(V),,@printf '%s  %-5s %s\n' '$(step)' '$(1)' '$(2:$(BUILD)/%=%)')
# A terminal is told how far it is. The first line has those to come counted, by a dry run.
ifneq ($(if $(CI)$(COUNTING),,$(MAKE_TERMOUT)),)
ifeq ($(shell test -t 2 && echo terminal),terminal)
step = $(eval STEPS += x)$(if $(TOTAL),,$(eval TOTAL := $(count)))[$(words $(STEPS))/$(TOTAL)]
endif
endif
count = $(shell MAKEFLAGS='$(subst ','\'',$(filter-out -j% --jobserver%,$(MAKEFLAGS)))' \
          $(MAKE) -n COUNTING=1 $(MAKECMDGOALS) 2>/dev/null | grep -c "^printf '%s  %-5s")

# -- sources --------------------------------------------------------------------

SERVICES := $(patsubst services/%/main.c,%,$(wildcard services/*/main.c))
CLIENTS  := $(filter-out rpcrt,$(notdir $(wildcard idl/*)))
obj       = $(patsubst %.c,$(O)/obj/%.o,$(sort $(1)))
RPCRT    := $(call obj,$(filter-out rpcrt/text/build.c rpcrt/text/flags.c rpcrt/text/near.c \
              rpcrt/admin/% rpcrt/actor/% rpcrt/transport/http/% \
              rpcrt/transport/nng/$(if $(TLS_LIBS),no_tls.c,tls_%) rpcrt/transport/nng/$(if $(NNGLIB),stock.c,own/%),\
              $(wildcard rpcrt/*/*.c rpcrt/*/*/*.c rpcrt/*/*/*/*.c)))
HTTP     := $(call obj,$(wildcard rpcrt/transport/http/*.c rpcrt/transport/http/*/*.c)) \
            $(O)/obj/gen/explorer/files.o
LLHTTP   := $(LLHTTPSRC:$(LLSHARE)/%.c=$(O)/obj/%.o)
# What tells others of a .proto, by the plugin and by the HTTP port.
DESCRIBE := $(patsubst %,core/%,real utf8) $(patsubst %,wire/%,fields json_buffer json_write openapi \
              schema schema_markdown schema_text schema_type)
# Of librpcrt the library has copies.
HTTPOWN  := $(patsubst %,$(O)/obj/rpcrt/%.o,core/ascii core/clock core/error core/idmap core/member core/sized \
              transport/descriptor transport/pem wire/json_scan wire/maps wire/pack wire/tools $(DESCRIBE))
HTTPOWN  += $(patsubst %,$(O)/obj/rpcrt/transport/%.o,dial names)
ADMIN    := $(call obj,$(wildcard rpcrt/admin/*.c))
ADMINOWN := $(patsubst %,$(O)/obj/rpcrt/wire/%.o,descriptor fields)
ACTOR    := $(call obj,$(wildcard rpcrt/actor/*.c))
ACTOROWN := $(patsubst %,$(O)/obj/rpcrt/%.o,core/alloc core/arena core/blocks core/clock core/error core/executor \
              core/hash core/heap core/member core/sized core/thread core/timer core/utf8 core/wait wire/fields \
              wire/maps wire/pack)
CODEGEN  := $(call obj,$(wildcard codegen/*.c))
# Of the runtime, but in each program by itself: how files of people are read, and of the
# services how the store is changed.
TEXT     := $(call obj,$(wildcard rpcrt/text/*.c))
COMMON   := $(TEXT) $(O)/obj/rpcrt/actor/txn.o $(call obj,$(wildcard services/common/*.c))
SERVE    := $(filter-out $(COMMON),$(call obj,$(wildcard services/*/*.c services/*/*/*.c services/*/*/*/*.c)))
# A tool is a folder with a file of its name, which has main().
TOOLS    := $(notdir $(foreach d,$(wildcard clients/*),$(basename $(wildcard $(d)/$(notdir $(d)).c))))
toolobj   = $(call obj,$(wildcard clients/$(1)/*.c))
TOOLOBJ  := $(foreach t,$(TOOLS),$(call toolobj,$(t)))
CLI      := $(TEXT) $(call obj,$(wildcard clients/lib/*.c))
# What judges servers, and its rules, which the tests try too.
JUDGE    := $(call obj,$(wildcard clients/contract/*.c clients/contract/*/*.c))
PROGRAMS := $(SERVICES:%=$(O)/bin/%d) $(TOOLS:%=$(O)/bin/%) $(O)/bin/rpcrt-contract \
            $(O)/bin/protoc-gen-rpcrt

include codegen/rules.mk
genobj    = $(foreach s,$(1),$(2:%=$(s:$(GEN)/%=$(O)/obj/gen/%).%.o))

# -- objects: made again when the command line changes; archives with the list ----

# Whether warnings are errors changes no object.
STAMP_flags   = $(filter-out -Werror,$(CMD)) $(PACKED) $(SELDOM) $(INNERMOST)
# Only what speaks to nng knows which one it is.
STAMP_nng-kind = $(NNG)
# A command has 128 KiB, wherever the output goes.
STAMP_sources = $(patsubst $(O)/obj/%,%,$(sort $(ALLOBJ)))
$(O)/flags $(O)/sources $(O)/nng-kind: $(O)/%: $(if $(COUNTING),,FORCE)
	@mkdir -p $(@D)
	@stamp='$(subst ','\'',$(STAMP_$*))'; \
	    echo "$$stamp" | cmp -s - $@ || echo "$$stamp" >$@
define COMPILE
$(call say,CC,$@)
$(Q)mkdir -p $(@D)
$(Q)$(CMD) $(1) -MD -MP -c -o $@ $<
endef
$(O)/obj/%.o: %.c $(O)/flags
	$(COMPILE)
# Archives are made of these as they are: with -flto other compilers could not link them, and
# names would not become weak.
CODE := $(if $(findstring -flto,$(CFLAGS)),-fno-lto)
$(O)/obj/gen/%.o: $(GEN)/%.c $(O)/flags
	$(call COMPILE,$(CODE))
$(O)/obj/gen/%.pb-c.o: $(GEN)/%.pb-c.c $(O)/flags
	$(call COMPILE,-w -fvisibility=default $(CODE))

$(O)/obj/llhttp/%.o: $(LLSHARE)/llhttp/%.c $(O)/flags
	$(call COMPILE,-w -I$(LLSHARE)/include/llhttp)
$(GOTLLHTTP) &: rpcrt/transport/http/llhttp.sh
	$(call say,GET,$(BUILD)/llhttp)
	$(Q)sh $< $(BUILD)/llhttp
$(HTTP): | $(filter $(GOTLLHTTP),$(LLHTTPSRC))

# What a folder may include besides the public headers and generated code. These are
# private: else what an object needs, $(O)/flags too, would get the same.
$(O)/obj/rpcrt/%.o $(O)/obj/codegen/%.o: private CPPFLAGS += -Irpcrt
$(O)/obj/rpcrt/transport/http/%.o: private CPPFLAGS += -isystem $(LLSHARE)/include/llhttp
$(O)/obj/rpcrt/transport/nng/%.o: private CPPFLAGS += $(NNGFLAGS)
# Much code that seldom runs, or waits for threads.
SELDOM := $(filter $(patsubst %,$(O)/obj/rpcrt/%.o, \
            client/certificates client/channel client/balance client/service_config% \
            client/connection_life client/endpoint \
            client/hedge client/intercept client/misuse client/resolve client/retry% \
            client/sized client/target client/transport \
            core/executor_manual core/metadata core/print core/real \
            core/heap core/thread core/timer core/trace text/decode text/lines text/logfmt \
            interceptors/auth interceptors/logging interceptors/metrics_print \
            interceptors/tracer \
            server/certificate server/codec server/crowd server/ctx server/ctx_wait server/details \
            server/listen server/overload server/owner server/port server/repeat \
            server/run server/server server/services server/session_life \
            server/places server/session_time server/sized \
            transport/descriptor transport/dial transport/names transport/pem \
            transport/handshakes transport/threads \
            wire/copy wire/descriptor wire/details% wire/equal wire/fields wire/guard wire/json_% \
            wire/maps wire/packable_why wire/types% \
            $(patsubst %,transport/nng/%,address error listen no_tls tls_conn tls_crl tls_end \
            tls_identity tls_text tls_verify own/begin own/endpoint own/socket)),$(RPCRT))
$(SELDOM): private SAN += $(if $(filter release,$(VARIANT)),-Os)
# What is not filled up to the next 16 bytes is a fiftieth of the library.
$(filter-out $(SELDOM),$(RPCRT)): private SAN += $(if $(filter release,$(VARIANT)),$(PACKED))
# Calls no code of others, and waits for nothing: only debuggers unwind it, and they have
# tables of their own.
INNERMOST := $(filter $(patsubst %,$(O)/obj/rpcrt/%.o,wire/% text/% interceptors/histogram interceptors/metrics \
            $(patsubst %,client/%,certificates service_config% connection_write target) \
            server/certificate server/details \
            $(patsubst %,transport/%,descriptor dial names pem threads) \
            $(patsubst %,transport/nng/%,address error msg tls_% own/socket own/framer) \
            $(patsubst %,core/%,arena ascii blocks clock error hash idmap member metadata now print real \
            sized slots stack stack_size status trace utf8 version)),$(RPCRT))
$(INNERMOST): private SAN += $(if $(filter release,$(VARIANT)),-fno-asynchronous-unwind-tables)
$(O)/obj/services/%.o:            private CPPFLAGS += -Iservices -Irpcrt
$(O)/obj/clients/%.o:             private CPPFLAGS += -Iclients -Irpcrt
$(O)/obj/tests/%.o:               private CPPFLAGS += -Irpcrt -I. -Iservices -Iclients \
                                    -Icodegen -Itests -isystem $(O)/nng/include

$(filter $(O)/obj/rpcrt/transport/nng/%,$(RPCRT)): $(O)/nng-kind | $(NNGLIB)
# The library and rpcctl need few of the generated headers; all else may have any.
LIBSTEMS := $(ADMINSTEMS) $(NODESTEMS) $(HTTPSTEMS) $(KNOWNSTEMS) $(GEN)/kv/v1/kv $(GEN)/kv/v1/lease
FEWGENH  := $(HTTP) $(ADMIN) $(ACTOR) $(CLI) $(call toolobj,rpcctl) $(call genobj,$(LIBSTEMS),$(GENEXT))
$(FEWGENH): | $(foreach s,$(LIBSTEMS),$(GENEXT:%=$(s).%.h))
$(filter-out $(FEWGENH),$(SERVE) $(COMMON) $(TOOLOBJ) $(JUDGE) \
  $(call genobj,$(STEMS),$(GENEXT)) $(call genobj,$(ACTORSTEMS),$(GENEXT) actor)): | $(GENH)
$(call toolobj,rpcctl): | $(DESCH)
# What is counted is known when the first line is told. The plugin's objects must not wait
# for these: make 4.3 with -j then turns in a circle for some targets, as librpcrt.a.
$(NNGLIB): | $(O)/flags $(O)/sources $(O)/nng-kind
$(CODEGEN): | $(DESCH)

$(O)/nng/lib/libnng.a: $(wildcard rpcrt/transport/nng/*.sh)
	$(call say,NNG,$@)
	$(Q)sh rpcrt/transport/nng/build.sh $(BUILD) $(VARIANT) $(CC)
	@touch $@

# -- libraries --------------------------------------------------------------------

VERSION := $(shell sed -n 's/.*RPCRT_VERSION_TEXT "\(.*\)"/\1/p' rpcrt/include/rpcrt/api.h)
MAJOR   := $(firstword $(subst ., ,$(VERSION)))
LIB     := $(O)/lib/librpcrt
WKT     := $(LIB)-wkt.a

define ARCHIVE
$(call say,AR,$@)
$(Q)mkdir -p $(@D) && rm -f $@ && $(AR) qcs $@ $(filter %.o,$^)
endef
# Addresses in tables take little room in the file (glibc 2.36).
RELR_release := -Wl,-z,pack-relative-relocs
# Names carry the number of the soname, so that two of them can be in one process.
define SHARED
$(call say,LINK,$@)
$(Q)mkdir -p $(@D)
$(Q)echo 'RPCRT_$(MAJOR) { global: *; };' | \
    $(CC) -shared $(SAN) $(LINK) $(RELR_$(VARIANT)) -Wl,-soname,$(@F:$(VERSION)=$(MAJOR)) \
    -Wl,--version-script=/dev/stdin $(LDFLAGS) -o $@ $(filter %.o,$^) $(1)
$(Q)ln -sf $(@F) $(@:$(VERSION)=$(MAJOR)) && ln -sf $(@F) $(@:.$(VERSION)=)
endef
# One object with nng inside: its only global symbols are the public ones, and
# what none of them reaches is left out.
GC_release := -Wl,--gc-sections,--gc-keep-exported
# Groups of sections (32-bit x86 has them) are dissolved, else two of these objects would
# share one; and objects of -flto become code here.
PARTIAL  := -nostdlib -r -Wl,--force-group-allocation \
            $(if $(filter -flto%,$(CFLAGS)),-flinker-output=nolto-rel)
$(O)/obj/librpcrt.o: $(RPCRT) $(NNGLIB) $(O)/sources
	$(call say,LINK,$@)
	$(Q)$(CC) $(PARTIAL) $(GC_$(VARIANT)) -o $@.tmp $(filter %.o %.a,$^)
	$(Q)$(OBJCOPY) --localize-hidden $@.tmp $@ && rm $@.tmp
$(LIB).a: $(O)/obj/librpcrt.o
	$(ARCHIVE)
# It looks for librpcrt-http where it is itself, when a channel needs it.
BESIDE := -Wl,-rpath,'$$ORIGIN'
$(LIB).so.$(VERSION): $(O)/obj/librpcrt.o
	$(call SHARED,$(LIBS) $(BESIDE))

# A client library a service, all of it generated.
stems     = $(filter $(GEN)/$(1)/%,$(IDLSTEMS))
records   = $(filter-out $(IDLSTEMS),$(filter $(GEN)/$(1)/%,$(STEMS)))
define CLIENT
$(LIB)-$(1).a: $(call genobj,$(call stems,$(1)),pb-c rpc client)
	$$(ARCHIVE)
$(LIB)-$(1).so.$(VERSION): $(call genobj,$(call stems,$(1)),pb-c rpc client) | $(LIB).so.$(VERSION) $(WKT)
	$$(call SHARED,-L$(O)/lib -lrpcrt -lrpcrt-wkt -lprotobuf-c)
endef
$(foreach c,$(CLIENTS),$(eval $(call CLIENT,$(c))))

# protobuf's own types, for who imports them. An archive alone, so that nobody needs
# it to run; its names are weak, so that programs may bring their own.
$(WKT): $(call genobj,$(KNOWNSTEMS),pb-c rpc) $(O)/sources
	$(ARCHIVE)
	$(Q)$(OBJCOPY) --weaken $@

# Health and reflection. What is generated for it stays inside, so that programs
# can have their own.
$(O)/obj/librpcrt-admin.o: $(ADMIN) $(ADMINOWN) $(call genobj,$(ADMINSTEMS),$(GENEXT)) $(O)/sources
	$(call say,LINK,$@)
	$(Q)$(CC) $(PARTIAL) -o $@.tmp $(filter %.o,$^)
	$(Q)$(OBJCOPY) --wildcard --keep-global-symbol='rpcrt_health_*' \
	    --keep-global-symbol='rpcrt_reflection_*' $@.tmp $@ && rm $@.tmp
$(LIB)-admin.a: $(O)/obj/librpcrt-admin.o
	$(ARCHIVE)
$(LIB)-admin.so.$(VERSION): $(O)/obj/librpcrt-admin.o | $(LIB).so.$(VERSION)
	$(call SHARED,-L$(O)/lib -lrpcrt -lprotobuf-c)

# Actors, which are clients of the key-value store and servers for each other.
$(O)/obj/librpcrt-actor.o: $(ACTOR) $(ACTOROWN) $(call genobj,$(NODESTEMS),$(GENEXT)) \
  $(call genobj,$(GEN)/kv/v1/kv $(GEN)/kv/v1/lease,pb-c rpc client) $(O)/sources
	$(call say,LINK,$@)
	$(Q)$(CC) $(PARTIAL) -o $@.tmp $(filter %.o,$^)
	$(Q)$(OBJCOPY) --wildcard --keep-global-symbol='rpcrt_actor*' $@.tmp $@ && rm $@.tmp
$(LIB)-actor.a: $(O)/obj/librpcrt-actor.o
	$(ARCHIVE)
$(LIB)-actor.so.$(VERSION): $(O)/obj/librpcrt-actor.o | $(LIB).so.$(VERSION)
	$(call SHARED,-L$(O)/lib -lrpcrt -lprotobuf-c)

# The page at /rpc is inside the HTTP library.
EXPLORER := rpcrt/transport/http/server/explorer
$(GEN)/explorer/files.c: $(EXPLORER).sh $(EXPLORER) $(foreach e,html css js,$(wildcard $(EXPLORER)/*.$(e)))
	$(call say,GEN,$@)
	$(Q)mkdir -p $(@D) && sh $< $(sort $(filter $(EXPLORER)/%,$^)) >$@
$(O)/obj/gen/explorer/files.o: private CPPFLAGS += -Irpcrt

# HTTP, which needs what librpcrt does not: librpcrt's door is one function.
$(O)/obj/librpcrt-http.o: $(HTTP) $(LLHTTP) $(HTTPOWN) $(call genobj,$(HTTPSTEMS) $(GEN)/google/protobuf/struct,pb-c rpc) \
  $(O)/sources
	$(call say,LINK,$@)
	$(Q)$(CC) $(PARTIAL) -o $@.tmp $(filter %.o,$^)
	$(Q)$(OBJCOPY) --wildcard --keep-global-symbol='rpcrt_http_*' \
	    --keep-global-symbol='rpcrt_otlp_*' $@.tmp $@ && rm $@.tmp
$(LIB)-http.a: $(O)/obj/librpcrt-http.o
	$(ARCHIVE)
$(LIB)-http.so.$(VERSION): $(O)/obj/librpcrt-http.o | $(LIB).so.$(VERSION)
	$(call SHARED,-L$(O)/lib -lrpcrt $(LIBS_http))
ALIBS   := $(CLIENTS:%=$(LIB)-%.a) $(LIB)-admin.a $(LIB)-actor.a $(LIB)-http.a $(LIB).a $(WKT)
SOLIBS  := $(patsubst %.a,%.so.$(VERSION),$(filter-out $(WKT),$(ALIBS)))

# -- programs ---------------------------------------------------------------------

define PROGRAM
$(call say,LINK,$@)
$(Q)mkdir -p $(@D)
$(Q)$(CC) $(SAN) $(LINK) $(LDFLAGS) -o $@ $(filter %.o,$^) \
    -Wl,--start-group $(filter %.a,$^) -Wl,--end-group $(LIBS_$(@F)) $(LIBS) $(1)
endef
# Daemons have their pages for browsers inside, the first one first.
PAGES_petstore := $(foreach e,html css js svg,$(wildcard clients/web/*.$(e)))
PAGES_run := $(foreach e,html css js,$(wildcard clients/web/run/*.$(e))) \
              $(addprefix clients/web/,connect.js page.js pets.js style.css icon.svg)
# Of the cluster: a member serves them, and the launcher, who can break it.
PAGES_kv  := $(foreach e,html css js,$(wildcard clients/web/cluster/*.$(e))) \
              $(addprefix clients/web/,connect.js page.js pets.js style.css icon.svg run/launcher.js)
# Pets are drawn from these; the first one has what all of them share.
PAGES_pets := clients/web/pets/all.svg \
              $(filter-out %/all.svg,$(wildcard clients/web/pets/*.svg))
PAGED    := petstore run kv pets
PAGESOBJ := $(PAGED:%=$(O)/obj/gen/%/pages.o)
define PAGES
$(GEN)/$(1)/pages.c: services/common/web.sh $(patsubst %/,%,$(sort $(dir $(PAGES_$(1))))) $(PAGES_$(1))
	$$(call say,GEN,$$@)
	$$(Q)mkdir -p $$(@D) && sh services/common/web.sh $(1)_pages $(PAGES_$(1)) >$$@
$(O)/obj/gen/$(1)/pages.o: private CPPFLAGS += -Iservices
$(O)/bin/$(1)d $(O)/with-core/$(1)d: $(O)/obj/gen/$(1)/pages.o
endef
$(foreach s,$(PAGED),$(eval $(call PAGES,$(s))))
$(GEN)/petstore/pages.c: services/common/web_join.sh
$(O)/bin/rund: $(O)/obj/gen/kv/pages.o
$(O)/bin/petstored: $(O)/obj/gen/pets/pages.o

# A daemon takes of common/ what it uses.
$(O)/obj/common.a: $(COMMON) $(call genobj,$(call records,common),pb-c) $(O)/sources
	$(ARCHIVE)
# What its actors need, and those that its actors ask.
actors    = $(filter $(GEN)/$(1)/%,$(ACTORSTEMS)) $(ASKED_$(1))
ASKED_petstore := $(patsubst %,$(GEN)/payment/v1/%,charge payment)
define DAEMON
$(O)/bin/$(1)d $(O)/with-core/$(1)d: $(filter $(O)/obj/services/$(1)/%,$(SERVE)) \
  $(call genobj,$(call stems,$(1)),server) $(call genobj,$(call records,$(1)),pb-c rpc client) \
  $(call genobj,$(call actors,$(1)),actor) \
  $(O)/obj/common.a $(ALIBS)
	$$(PROGRAM)
endef
$(foreach s,$(SERVICES),$(eval $(call DAEMON,$(s))))
# The launcher breaks the links between the others.
$(O)/obj/services/run/%.o: private CPPFLAGS += -Iclients
$(O)/bin/rund: $(filter-out %/rpcproxy.o %/control.o,$(call toolobj,rpcproxy))
# rpcctl prints the scripts that complete command lines.
COMPLETE  := $(patsubst %,$(GEN)/rpcctl/completion.%.inc,bash zsh fish)
GENH      += $(COMPLETE)
$(call toolobj,rpcctl): | $(COMPLETE)
$(COMPLETE): $(GEN)/rpcctl/%.inc: clients/lib/%
	$(call say,GEN,$@)
	$(Q)mkdir -p $(@D)
	$(Q)sed 's/[\\"]/\\&/g; s/.*/"&",/' $< >$@
# It comes with the library, and needs nothing else.
LIBS_of_rpcctl := $(LIB)-admin.a $(LIB)-http.a $(LIB).a $(WKT)
define TOOL
$(O)/bin/$(1): $(call toolobj,$(1)) $(CLI) $(or $(LIBS_of_$(1)),$(ALIBS))
	$$(PROGRAM)
endef
$(foreach t,$(TOOLS),$(eval $(call TOOL,$(t))))
$(O)/bin/rpcproxy: $(call genobj,$(GEN)/proxy/v1/proxy,server)
$(O)/bin/rpcrt-contract: $(JUDGE) $(CLI) $(ALIBS)
	$(PROGRAM)
$(O)/bin/rpcctl: $(call genobj,$(ADMINSTEMS),pb-c) $(call genobj,$(firstword $(DESC)),pb-c)
$(O)/bin/protoc-gen-rpcrt: $(CODEGEN) $(DESCRIBE:%=$(O)/obj/rpcrt/%.o) $(call genobj,$(DESC),pb-c)
	$(PROGRAM)

# -- manual pages: what comments, --help and README.md say ---------------------------

MAN      := $(BUILD)/man
# Programs for another machine can't be asked here what --help says.
MANUALS  := $(if $(filter $(CC),$(HOSTCC)),$(filter-out rund,$(notdir $(PROGRAMS))))
MANUALS  := $(foreach p,$(MANUALS),$(MAN)/$(if $(filter $(SERVICES:%=%d),$(p)),man8/$(p).8,man1/$(p).1))
MANTOOLS := $(wildcard clients/rpc*.md services/*/*ctl.md)
MANMAKER := $(wildcard rpcrt/man/*.py)
MANTEXTS := $(addsuffix /README.md,clients codegen services services/payment services/petstore) \
            services/kv/operations.md
MANTEXTS += $(patsubst %,services/%.md,configuration monitoring kv/choosing kv/setup kv/backup \
              kv/troubleshooting kv/kvctl)
define PAGE
$(call say,MAN,$@)
$(Q)mkdir -p $(@D)
$(Q)/usr/bin/python3 -B rpcrt/man/pages.py program $@ $(VERSION) $<
endef
$(MAN)/man1/%.1: $(O)/bin/% $(MANMAKER) $(MANTEXTS) $(MANTOOLS)
	$(PAGE)
$(MAN)/man8/%.8: $(O)/bin/% $(MANMAKER) $(MANTEXTS)
	$(PAGE)
# A page a header and a name in it, and rpcrt(7).
LIBPAGES := $(MAN)/library
$(LIBPAGES): $(wildcard rpcrt/include/rpcrt/*.h) README.md $(MANMAKER)
	$(call say,MAN,$@)
	$(Q)rm -rf $(MAN)/man3 $(MAN)/man7
	$(Q)/usr/bin/python3 -B rpcrt/man/pages.py library $(MAN) $(VERSION)
	@touch $@

# -- targets ----------------------------------------------------------------------

# Before a make in a make: counting starts none.
RUN   := $(if $(COUNTING),,+)
AGAIN  = $(RUN)$(Q)$(MAKE) --no-print-directory $(if $(filter -j%,$(MAKEFLAGS)),,-j$(JOBS))

all: $(ALIBS) $(SOLIBS) $(PROGRAMS) $(MANUALS) $(LIBPAGES) ##install build everything, install nothing

include tests/lessons/lessons.mk tests/tests.mk tests/bench/bench.mk

INSTALLER := O='$(O)' GEN='$(GEN)' MAN='$(MAN)' VERSION='$(VERSION)' KNOWN='$(KNOWN)' \
           $(PLACES) TLS_LIBS='$(strip $(NNGSYS) $(TLS_LIBS))' HTTP_LIBS='$(filter-out -lprotobuf-c,$(LIBS_http))'
NOTICES   := $(NNGLIB:%=nng=$(BUILD)/nng-src/tree/LICENSE.txt) \
           $(if $(LLHTTPSRC),llhttp=$(LLSHARE)/doc/node-llhttp/copyright)
# All but the launcher, which starts what is here.
WHOLE     := PROGRAMS='$(filter-out rund,$(notdir $(PROGRAMS)))' \
           CLIENTS='$(filter-out run,$(CLIENTS))' \
           NOTICES='$(NOTICES)'
install: all ##install install the library, services, tools and manual pages
	$(Q)$(INSTALLER) $(WHOLE) sh rpcrt/install.sh
RUNTIME   := $(foreach l,$(LIB)-admin $(LIB)-actor $(LIB)-http $(LIB),$(l).a $(l).so.$(VERSION)) $(WKT)
LIBTOOLS  := protoc-gen-rpcrt rpcctl
install-lib: $(RUNTIME) $(LIBTOOLS:%=$(O)/bin/%) $(filter $(LIBTOOLS:%=$(MAN)/man1/%.1),$(MANUALS)) $(LIBPAGES) ##install install the library, its protoc plugin and rpcctl alone
	$(Q)$(INSTALLER) NOTICES='$(NOTICES)' PROGRAMS='$(LIBTOOLS)' CLIENTS= sh rpcrt/install.sh
deb: ##install build Debian packages of everything, in build/deb/
	$(Q)sh .ci/install build deb
	$(AGAIN) VARIANT=release all
	$(Q)sh .ci/debian/build.sh '$(BUILD)' '$(VERSION)'
uninstall: ##install remove what `make install` installed
	$(Q)$(INSTALLER) $(WHOLE) sh rpcrt/install.sh --undo
LEVEL ?= local
MODEL ?= calls
# What keeps servers open ends with make, even if that is killed.
BOUND    := setpriv --pdeathsig TERM
WITHETCD = $(if $(filter etcd,$(LEVEL)),$(Q)sh .ci/install etcd)
# To try the services, the distribution's nng will do where the source of ours can't be had.
NONNG     = $(BUILD)/nng-src/none
ALLANYHOW = $(AGAIN) all || { test -e '$(NONNG)' && sh .ci/install stock-nng && \
              $(MAKE) --no-print-directory -j$(JOBS) NNG=system all; }
TELLNNG   = $(Q)! test -e '$(NONNG)' || echo "This is with the distribution's nng, which is slower and \
can do less: rpcrt/docs/internals.md. With its source at hand, make NNG_SOURCE=DIRECTORY is for ours."
demo: ##try sell pets in your terminal while servers are killed
	$(WITHETCD)
	$(ALLANYHOW)
	$(Q)exec $(BOUND) env LEVEL='$(LEVEL)' MODEL='$(MODEL)' sh services/run/demo.sh $(O)/bin
	$(TELLNNG)
demo-kv: ##try show the key-value store in your terminal
	$(AGAIN) all
	$(Q)exec $(BOUND) sh services/run/demo_kv.sh $(O)/bin
run: ##try open a pet shop in your browser; Ctrl-C closes it
	$(PORT:%=$(Q)sh services/run/ports.sh '%')
	$(WITHETCD)
	$(ALLANYHOW)
	$(if $(CORE),$(AGAIN) with-core)
	$(TELLNNG)
	$(Q)exec $(BOUND) env LEVEL='$(if $(filter file,$(origin LEVEL)),raft,$(LEVEL))' MODEL='$(MODEL)' \
	    sh services/run/play.sh $(O)/$(if $(CORE),with-core,bin)
pictures: ##develop take the pictures for README.md
	$(Q)sh .ci/install build test
	$(AGAIN) VARIANT=release all
	$(Q)BUILD='$(BUILD)' sh tests/clients/web/journeys.sh $(BUILD)/release/bin pictures
cluster: ##try keep a replicated key-value store open until Ctrl-C
	$(AGAIN) all
	$(Q)exec $(BOUND) sh services/run/cluster.sh $(O)/bin $(BUILD)/cluster
certs: ##develop make development certificates in build/certs/
	$(Q)sh services/run/certs.sh $(BUILD)/certs
clean: ##install remove build/
	$(Q)! cmp -s $(BUILD)/lesson-raft.c $(LESSONRAFT) || rm $(LESSONRAFT)
	$(Q)rm -rf $(BUILD)
# The first word behind ## is the group. A line has up to 80 columns, and the first three groups
# fit on a terminal; what a target can be told, such as LEVEL=, is on the pages.
HELP_try     := Try it (options: services/README.md)
HELP_install := Install, to /usr/local or PREFIX=DIRECTORY (rpcrt/docs/building.md)
HELP_test    := Test (tests/README.md)
HELP_develop := For developers of rpcrt
HELPED       := Makefile $(addprefix tests/,lessons/lessons.mk tests.mk bench/bench.mk)
help: ##try show this list; ALL=1 adds the targets for developers
	@$(foreach g,try install test $(if $(ALL),develop),echo '$(HELP_$(g))'; \
	    sed -n 's/^\([a-z-]*\):.*##$(g) /\1 /p' $(HELPED) | \
	    while read -r name text; do printf '  make %-14s %s\n' "$$name" "$$text"; done; )

ALLOBJ  += $(RPCRT) $(HTTP) $(LLHTTP) $(ADMIN) $(ACTOR) $(CODEGEN) $(COMMON) $(SERVE) $(TOOLOBJ) $(CLI) $(JUDGE) $(TESTOBJ) \
           $(call genobj,$(STEMS),$(GENEXT)) $(call genobj,$(ACTORSTEMS),$(GENEXT) actor) $(PAGESOBJ)
-include $(wildcard $(ALLOBJ:.o=.d))
