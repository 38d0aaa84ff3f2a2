#!/bin/sh
# Run one criterion test under gdb, and stop at its first line. `make debug` calls this with the
# variables that suites get.
#   ONLY=SUITE TEST=GROUP/NAME sh tests/runner/debug.sh
set -eu

fail() {
    echo "debug: $*" >&2
    exit 2
}

row=$(sh "$(dirname "$0")/suites.sh" commands)
[ "$(echo "$row" | wc -l)" -eq 1 ] || fail "ONLY=$ONLY matches several suites"
# A row is: name, variant, kind, mode, the suite's own variables, and its program.
for word in $row; do
    case $word in
    "\$O"/tests/*) program=$O${word#"\$O"} && break ;;
    *=*) export "${word?}" ;;
    esac
done

# The list has a line "GROUP: N tests" above the lines of the group's tests.
tests=$("$program" --list --color=never |
    awk '/^[^ ]*: [0-9]+ tests?$/ { group = substr($1, 1, length($1) - 1); next } NF > 1 { print group "/" $2 }' |
    while read -r name; do
        # shellcheck disable=SC2254 # TEST is a pattern
        case $name in $TEST) echo "$name" ;; esac
    done)
[ -n "$tests" ] || fail "no test matches TEST=$TEST; \`$program --list\` shows them"
[ "$(echo "$tests" | wc -l)" -eq 1 ] || fail "TEST=$TEST matches several tests; choose one:
$tests"

# Follow criterion into the test's process, but not the test into the programs that it starts.
# TEST_DEBUG lifts the test's time limit. LeakSanitizer doesn't work under a debugger.
export TEST_DEBUG=1 ASAN_OPTIONS="${ASAN_OPTIONS:+$ASAN_OPTIONS:}detect_leaks=0"
exec gdb -q -iex 'set debuginfod enabled off' -ex 'set print thread-events off' \
    -ex 'handle SIGSTOP SIGCONT SIGPIPE nostop noprint' \
    -ex 'set follow-fork-mode child' -ex "tbreak ${tests%/*}_${tests#*/}_impl" -ex run \
    -ex 'set follow-fork-mode parent' --args "$program" --jobs 1 --filter "$tests"
