# For teachers, see README.md here. tests.mk has the lines for `make help`.

.PHONY: handout handout-programs mark market

# Pass GROUPS in the environment, so that it may contain any character. bash reserves that name.
mark market: export COURSE_GROUPS = $(value GROUPS)

handout-programs: with-core $(RAFTSIM) $(ACTORSIM) $(LESSONBIN)
handout:
	$(Q)sh .ci/install build course
	$(SUBMAKE) handout-programs
	$(Q)sh tests/course/handout.sh $(O) "$${TO:-$(BUILD)}" "$$PLAN"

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
