#!/bin/sh
# Select rows of tests/suites.txt, and print one of their columns.
#   sh tests/setup/suites.sh packages|programs|commands
# "commands" prints the lines that run.py reads. This is awk because it runs before any package is
# installed. The environment selects the rows:
#   ONLY     names, or patterns with * and ?
#   WHEN     without ONLY: words of the column "when"; the default is "test"
#   ALL      if set, no suite waits for its commit
#   TEST     if set, only criterion's programs
#   VARIANT  for tsan, only the fuzzers that have threads
set -eu
cd "$(dirname "$0")/../.."

commit=$(git rev-parse --short=7 HEAD 2>/dev/null || echo 0)
fuzzers=$(basename -s .c tests/fuzz/fuzz_*.c | sed 's/^fuzz_//')
[ "${VARIANT:-}" != tsan ] || fuzzers='client server'
# The folders that rules.mk makes criterion programs of.
folders=$(dirname tests/*/*.c tests/*/*/*.c | sort -u |
    grep -vE '^tests/(support|fuzz|bench|setup|examples|lessons)(/|$)' |
    sed 's|^tests/contract/|contract-|; s|.*/||')

FUZZERS=$fuzzers FOLDERS=$folders awk -v column="$1" -v turn=$((0x$commit % 2)) '
    function fail(text) {
        print "tests/suites.txt: " text >"/dev/stderr"
        failed = 2
    }
    function is_due(when,    i) {
        for (i in whens)
            if (when ~ "(^|,)" whens[i] "(/" (ENVIRON["ALL"] != "" ? "[a-z0-9]*" : turn) ")?(,|$)")
                return 1
    }
    function is_named(name,    i, pattern, found) {
        for (i in patterns) {
            pattern = patterns[i]
            gsub(/\?/, ".", pattern)
            gsub(/\*/, ".*", pattern)
            if (name ~ "^" pattern "$")
                found = matched[i] = 1
        }
        return found
    }
    function print_new(list,    words, n, i) {
        n = split(list, words, ",")
        for (i = 1; i <= n; i++)
            if (words[i] != "-" && !printed[words[i]]++)
                print words[i]
    }
    function suite(name, when, programs, packages, command,    is_criterion) {
        if (known[name]++)
            fail("line " FNR ": there is a suite " name " already")
        names = names " " name
        is_criterion = command ~ /^([A-Z_]+=[^ ]* )*\$O\/tests\//
        if (!(n_patterns ? is_named(name) : is_due(when)) || (ENVIRON["TEST"] != "" && !is_criterion))
            return
        n_selected++
        if (match(command, /\$O\/(tests|bin)\/[a-z0-9_-]+/))
            programs = programs "," substr(command, RSTART + 3, RLENGTH - 3)
        if (column == "commands")
            print name, is_criterion ? "criterion" : "script", when ~ /retry/ ? "retry" : "once", command
        else
            print_new(column == "programs" ? programs : "lib," packages)
    }
    BEGIN {
        n_patterns = split(ENVIRON["ONLY"], patterns)
        split(ENVIRON["WHEN"] != "" ? ENVIRON["WHEN"] : "test", whens)
    }
    /^#/ || !NF { next }
    NF < 5 || $2 !~ /^(-|((test|check|asan|tsan)(\/(0|1|all))?(,|$))+(retry)?)$/ {
        fail("line " FNR ": expected name, when, programs, packages and command")
        next
    }
    {
        command = $0
        sub(/^[^ ]+ +[^ ]+ +[^ ]+ +[^ ]+ +/, "", command)
        n = $1 == "fuzz-*" ? split(ENVIRON["FUZZERS"], fuzzers) : 0
        for (f = 1; f <= n; f++) {
            each = command
            gsub(/\*/, fuzzers[f], each)
            suite("fuzz-" fuzzers[f], $2, $3, $4, each)
        }
        if (!n)
            suite($1, $2, $3, $4, command)
    }
    END {
        for (n = split(ENVIRON["FOLDERS"], folders); n > 0; n--)
            if (!(folders[n] in known))
                fail("add a row for the test program " folders[n])
        for (p in patterns)
            if (!matched[p])
                fail("no suite is called " patterns[p] "; there are:" names)
        if (!n_selected && !failed)
            fail("TEST= selects tests of a criterion program, and this suite is a script")
        exit failed
    }' "${SUITES:-tests/suites.txt}"
