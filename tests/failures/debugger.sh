#!/bin/sh
# Check `make debug` as tests/README.md describes it: gdb stops in the test, and stays with it when
# it has started a server.
#   sh tests/failures/debugger.sh
set -eu
cd "$(dirname "$0")/../.."
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
out=$dir/out
export SUITES="$dir/suites.txt"
# shellcheck disable=SC2016 # the runner expands $O
echo 'example - kvd,kvctl unit $O/tests/failures' | cat tests/suites.txt - >"$SUITES"
unset KVD KVCTL TEST_EVIDENCE

fail() {
    cat "$out"
    echo "FAIL  $*"
    exit 1
}

if ! gdb -q -batch -ex run true 2>&1 | grep -q 'exited normally'; then
    echo 'skipped: gdb may not trace a process here'
    exit 77
fi

printf '%s\n' 'break kvctl' continue backtrace delete continue |
    make debug ONLY=example TEST='failing/assert*' >"$out" 2>&1 || fail 'make debug failed'
grep -q 'breakpoint 1, failing_assertion_impl' "$out" || fail 'gdb did not stop at the start of the test'
grep -q 'hit Breakpoint 2.*kvctl (' "$out" || fail 'gdb did not stop after the start of kvd'

make debug ONLY=example TEST='failing/late*' >"$out" 2>&1 </dev/null && fail 'several tests ran'
grep -qx 'failing/late_frozen' "$out" || fail 'the matching tests are not listed'
