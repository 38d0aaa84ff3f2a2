#!/bin/sh
# Build and run the tests of verdicts.c as testing.md says, without our runner's settings. The exit
# code, the summary and the XML report must agree. WIDE=1 adds valgrind and the slow cases.
#   sh tests/packaging/verdicts.sh PREFIX
set -eu

top=$(cd "$(dirname "$0")/../.." && pwd)
prefix=$(cd "$1" && pwd)
dir=$(mktemp -d)
trap 'wait; rm -rf "$dir"' EXIT
cd "$dir"
export PKG_CONFIG_PATH="$prefix/lib/pkgconfig" PATH="$prefix/bin:$PATH"
# shellcheck disable=SC2046 # several words
unset MAKEFLAGS MAKELEVEL $(env | grep -oE '^((CRITERION|RPCRT_TEST)_[A-Z_]*|[A-Z]*SAN_OPTIONS)')

install -D -m 644 "$top/tests/idl/support/lent.proto" support/lent.proto
cp "$top"/tests/packaging/verdicts*.c .
cat >Makefile <<'END'
TESTS  := verdicts
PROTOS := support/lent.proto
verdicts: verdicts_bare.o
include $(shell pkg-config --variable=makefile rpcrt)
END
make -s verdicts CFLAGS='-O1 -Wall -Wextra -Werror' && mv verdicts plain
rm verdicts_bare.o
make -s verdicts CFLAGS='-g -fsanitize=address,undefined' && mv verdicts sanitized

# expect green|red GROUPS PATTERN COMMAND...: all tests of these groups end that way, and the output
# has the pattern.
expect() {
    groups=$2 pattern=$3 log=$(mktemp log.XXXXXX) code=0
    n=$(cat verdicts*.c | grep -cE "^(Test|TheoryDataPoints)\(($groups),")
    if [ "$1" = green ]; then wanted=0 status=PASSED; else wanted=1 status='FAILED|ERRORED'; fi
    shift 3
    timeout 300 "$@" --jobs 4 --filter "@($groups)/*" --xml="$log.xml" >"$log" 2>&1 || code=$?
    if [ "$code" = "$wanted" ] && grep -q "$pattern" "$log" &&
        grep -q "Passing: $((n - n * wanted)) | Failing: $((n * wanted)) " "$log" &&
        grep -q "<testsuites .* failures=\"$((n * wanted))\"" "$log.xml" &&
        [ "$(grep -cE "status=\"($status)\"" "$log.xml")" = "$n" ]; then
        echo "ok    $groups: $*"
    else
        cat "$log"
        echo "FAIL  $groups: $*: ended with $code; expected $wanted, $n times $status, and '$pattern'" | tee -a failures
    fi
}

expect red wrong 'only slow, .*RPCRT_TEST_LENIENT' ./plain &
expect red timed '' ./plain &
expect green 'right|stale' '' ./plain
expect red subtle 'size is 5, expected 3' ./plain
expect green right '' env ASAN_OPTIONS=detect_stack_use_after_return=1 ./sanitized
expect red 'memory|undefined|theory' LeakSanitizer ./sanitized
expect red stale heap-use-after-free ./sanitized
expect green undefined 'signed integer overflow' env UBSAN_OPTIONS=halt_on_error=0 ./sanitized
expect green subtle '' env RPCRT_TEST_LENIENT=1 ./plain
expect green 'memory|undefined' '' env RPCRT_TEST_LENIENT=1 ./sanitized
./plain --filter wrong/assert_in_handler 2>&1 | grep -q 'Failing: 1 | Crashing: 0' ||
    echo 'FAIL  an assertion in a handler crashes' | tee -a failures
for setting in RPCRT_TEST_LENIENT=yes DIES_EARLY=1; do
    ! env "$setting" ./plain --filter 'right/*' 2>/dev/null || echo "FAIL  $setting passes" | tee -a failures
done
if [ -n "${WIDE-}" ]; then
    set -- valgrind -q --error-exitcode=1 --leak-check=full --trace-children=yes \
        --suppressions="$prefix/share/rpcrt/valgrind.supp" ./plain
    expect red 'memory|stale' 'definitely lost' "$@"
    expect green undefined '' "$@"
    expect green slow '' ./plain &
    expect green slower '' env RPCRT_TEST_LENIENT=1 ./plain &
    expect red stuck "doesn't finish" ./plain
fi
wait
[ ! -e failures ]
