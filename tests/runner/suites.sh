#!/bin/sh
# Select rows of tests/suites.txt, and print one of their columns.
#   sh tests/runner/suites.sh packages|programs|commands
# "commands" prints the lines that run.py reads. This is awk because it runs before any package is
# installed. The environment selects the rows:
#   ONLY     names, or patterns with * and ?
#   WHEN     without ONLY: words of the column "when"; the default is "test"
#   ALL      if set, also the rows marked "more"
#   TEST     if set, only criterion's programs
#   WITHOUT  GROUP:PACKAGE,... for missing packages; the suites that need such a group are skipped
#   VARIANT  the build that make has at hand. "programs" are those of this build; "commands" begin
#            with a job that builds each other variant in WHEN. If WHEN has "check", a job builds
#            this one too, so that the linters needn't wait for it
set -eu
cd "$(dirname "$0")/../.."

# Without awk, name the default groups, so that the build's check can list all that is missing.
if [ "$1" = packages ] && ! command -v awk >/dev/null; then
    echo lib
    grep -E '^[^# ]+ +test[, ]' tests/suites.txt | tr -s ' ' | cut -d ' ' -f 4 | tr , '\n' | grep -vx -e - | sort -u
    exit
fi

fuzzers=$(printf '%s\n' tests/fuzz/fuzz_*.c | sed 's|.*/fuzz_||; s/\.c$//')
# The folders that rules.mk makes criterion programs of.
folders=$(printf '%s\n' tests/*/*.c tests/*/*/*.c tests/rpcrt/*/*/*.c | sed 's|/[^/]*$||' | sort -u |
    grep -vE '^tests/(support|fuzz|bench|course|lessons|packaging|pages|platforms|released|styles)(/|$)' |
    sed 's|^tests/contract/|contract-|; s|.*/||')

FUZZERS=$fuzzers FOLDERS=$folders awk -v column="$1" -v built="${VARIANT:-release}" '
    function fail(text) {
        print "tests/suites.txt: " text >"/dev/stderr"
        failed = 2
    }
    function has(when, word) {
        return index("," when ",", "," word ",")
    }
    function joined(list) {
        gsub(/,/, " ", list)
        return substr(list, 2)
    }
    function variant_of(word) {
        return word ~ /san$/ ? substr(word, length(word) - 3) : built
    }
    # Of the fuzzers, only two have threads.
    function is_due(name, when, variant,    i) {
        if (variant == "tsan" && name ~ /^fuzz-/ && name !~ /^fuzz-(client|server)$/)
            return 0
        if (n_patterns)
            return is_named(name)
        for (i in whens)
            if (has(when, whens[i]) && variant_of(whens[i]) == variant)
                return !has(when, "more") || ENVIRON["ALL"] != ""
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
    # Return the missing packages of a list of groups.
    function lacking(groups,    n, entries, i, parts, list) {
        n = split(ENVIRON["WITHOUT"], entries, ",")
        for (i = 1; i <= n; i++)
            if (split(entries[i], parts, ":") == 2 && has(groups, parts[1]))
                list = list " " parts[2]
        return list
    }
    function suite(name, when, programs, packages, command,    kind, mode, v) {
        if (known[name]++)
            fail("line " FNR ": there is a suite " name " already")
        names = names " " name
        kind = command ~ /^([A-Z_]+=[^ ]* )*\$O\/tests\// ? "criterion" : "script"
        mode = match(when, /retry|background|first/) ? substr(when, RSTART, RLENGTH) : "once"
        if (match(command, /\$O\/(tests|bin)\/[a-z0-9_-]+/))
            programs = programs "," substr(command, RSTART + 3, RLENGTH - 3)
        if (lacking(packages) != "") {
            programs = "-"
            command = "echo skipped: it needs" lacking(packages) "; exit 77"
        }
        for (v = 1; v <= n_variants; v++) {
            if (!is_due(name, when, variants[v]) || (ENVIRON["TEST"] != "" && kind != "criterion"))
                continue
            n_selected++
            commands[v] = commands[v] name " " variants[v] " " kind " " mode " " command "\n"
            if (column == "packages")
                print_new("lib," packages)
            if (column == "programs" && v == 1)
                print_new(programs)
        }
    }
    function print_commands(    v) {
        for (v = has(whens_of[built], "check") ? 1 : 2; v <= n_variants; v++)
            print "build", variants[v], "script background make -j$(nproc) WHEN=\"" \
                joined(whens_of[variants[v]]) "\" test-programs"
        for (v = 1; v <= n_variants; v++)
            printf "%s", commands[v]
    }
    BEGIN {
        n_patterns = split(ENVIRON["ONLY"], patterns)
        n_whens = n_patterns ? 0 : split(ENVIRON["WHEN"] != "" ? ENVIRON["WHEN"] : "test", whens)
        variants[n_variants = 1] = built
        for (w = 1; w <= n_whens; w++) {
            if (whens[w] !~ /^(test|check|wide|(wide-)?[at]san)$/)
                fail("WHEN=" whens[w] ": expected test, check, wide, asan, tsan, wide-asan or wide-tsan")
            else if (variant_of(whens[w]) != built && !(variant_of(whens[w]) in whens_of))
                variants[++n_variants] = variant_of(whens[w])
            whens_of[variant_of(whens[w])] = whens_of[variant_of(whens[w])] "," whens[w]
        }
    }
    /^#/ || !NF { next }
    NF < 5 || $2 !~ /^(-|((test|check|wide|(wide-)?[at]san)(,|$))+(retry|background|first|more)?)$/ {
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
            if (!matched[p] && !failed)
                fail("no suite is called " patterns[p] "; there are:" names)
        if (!n_selected && !failed)
            fail("TEST= selects tests of a criterion program, and this suite is a script")
        if (column == "commands" && !failed)
            print_commands()
        exit failed
    }' "${SUITES:-tests/suites.txt}"
