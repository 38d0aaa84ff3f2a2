# For teachers, see README.md here. tests.mk has the lines for `make help`.

.PHONY: handout handout-programs mark market

# Pass GROUPS in the environment, so that it may contain any character. bash reserves that name.
mark market: export COURSE_GROUPS = $(value GROUPS)

handout-programs: with-core $(RAFTSIM) $(ACTORSIM) $(LESSONBIN)
# Only the command line's ARCH counts, because other tools put one in the environment.
HANDOUT_ARCH = $(if $(filter command,$(origin ARCH)),$(filter-out $(shell dpkg --print-architecture),$(ARCH)))
handout:
	$(Q)test -z '$(filter-out arm64,$(HANDOUT_ARCH))' || \
	    { echo 'handout: ARCH=$(ARCH): expected arm64, or this machine'"'"'s architecture' >&2; exit 2; }
	$(Q)sh .ci/install build course $(HANDOUT_ARCH:%=aarch64)
	$(SUBMAKE) handout-programs
	+$(Q)sh tests/course/$(if $(HANDOUT_ARCH),foreign.sh $(BUILD),handout.sh $(O)) "$${TO:-$(BUILD)}" "$$PLAN"

mark:
	$(Q)test -n "$$PLAN" && test -n "$$COURSE_GROUPS" || \
	    { echo 'mark: make mark PLAN=FILE GROUPS=FOLDER; see tests/course/marking.md' >&2; exit 2; }
	$(Q)sh .ci/install build course
	$(SUBMAKE) $(addprefix $(O)/bin/,rpcrt-contract raftsim actorsim kvd paymentd)
	$(Q)exec $(DIE_WITH_MAKE) /usr/bin/python3 -B tests/course/mark.py $(O)/bin "$$PLAN" "$$COURSE_GROUPS"

market:
	$(Q)test -n "$$COURSE_GROUPS" || \
	    { echo 'market: make market GROUPS=FILE; see tests/course/README.md' >&2; exit 2; }
	$(Q)sh .ci/install lib
	$(Q)exec $(DIE_WITH_MAKE) /usr/bin/python3 -B tests/course/market.py "$$COURSE_GROUPS" \
	    $(LISTEN:%=--listen %) $(ROUNDS:%=--rounds %) $(PAUSE:%=--pause %)
