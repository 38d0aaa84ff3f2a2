#!/bin/sh
# Build the tests of unsent.c as testing.md says, and check which fields each one warns of.
#   sh tests/packaging/unsent.sh PREFIX
set -eu

top=$(cd "$(dirname "$0")/../.." && pwd)
# shellcheck source=tests/packaging/users_test.sh
. "$top/tests/packaging/users_test.sh"
build_test unsent.c unsent.proto '-O2 -g -Wall -Wextra -Werror -fvisibility=hidden'

# expect TESTS FIELDS [COMMAND...]: the tests pass, and warn of exactly these fields.
expect() {
    tests=$1 wanted=$2
    shift 2
    "$@" ./unsent --filter "$tests" >log 2>&1 && ! grep -q 'Passing: 0' log &&
        [ "$(sed -n "s/^rpcrt: \/test.unsent.Forms\/.*: the value of \(.*\) in test.unsent.Form isn't sent.*/\1/p" log |
            sort | paste -sd ,)" = "$wanted" ] && return
    cat log
    echo "$* $tests must pass, and warn of '$wanted'"
    exit 1
}

for transport in inproc tcp grpc connect; do
    export RPCRT_TEST_TRANSPORT=$transport
    expect warns/of_each_type_once 'cash or card,count,data,name,weight'
    expect warns/of_a_reply count
    expect warns/at_any_depth count,inner,name
    [ $transport = connect ] || expect warns/in_streams count,weight # it needs HTTP/2
    expect warns/after_a_clear_of_another_value count
    expect 'quiet/*' ''
    echo "ok    $transport"
done
unset RPCRT_TEST_TRANSPORT
expect warns/of_a_small_number_of_64_bits total
expect warns/of_a_large_number_of_64_bits total
expect 'warns/*' '' env RPCRT_TEST_LENIENT=1
expect quiet/after_a_clear '' valgrind -q --error-exitcode=1 --trace-children=yes
