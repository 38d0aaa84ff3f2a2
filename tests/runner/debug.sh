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
    *=*) eval "export $word" ;;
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

# The test waits for gdb (support/debugger.c), and has no time limit. LeakSanitizer doesn't work
# under a debugger.
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
TEST_DEBUG=$dir ASAN_OPTIONS="${ASAN_OPTIONS:+$ASAN_OPTIONS:}detect_leaks=0" \
    "$program" --jobs 1 --filter "$tests" &
runner=$!
until [ -s "$dir/pid" ]; do
    kill -0 "$runner" 2>/dev/null || fail "$tests did not start"
    sleep 0.1
done
# Leave Ctrl-C to gdb. After `quit`, the test runs on to its end, and stops its servers.
trap : INT
code=0
gdb -q -iex 'set debuginfod enabled off' -iex 'set print thread-events off' -iex 'set confirm off' \
    -p "$(cat "$dir/pid")" -ex 'handle SIGPIPE nostop noprint' \
    -ex "tbreak ${tests%/*}_${tests#*/}_impl" -ex "shell touch '$dir/go'" -ex continue || code=$?
touch "$dir/go"
wait "$runner" || true
exit "$code"
