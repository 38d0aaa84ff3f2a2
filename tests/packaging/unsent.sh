#!/bin/sh
# Build the tests of unsent.c as testing.md says, and check which fields fail each one.
#   sh tests/packaging/unsent.sh PREFIX
set -eu

top=$(cd "$(dirname "$0")/../.." && pwd)
# shellcheck source=tests/packaging/users_test.sh
. "$top/tests/packaging/users_test.sh"
build_test unsent.c unsent.proto '-O2 -g -Wall -Wextra -Werror -fvisibility=hidden'

# expect TESTS FIELDS [COMMAND...]: one test fails and names exactly these fields, or all pass if there are none.
expect() {
    tests=$1 wanted=$2 n_failing=$((${#2} > 0)) code=0
    shift 2
    "$@" ./unsent --filter "$tests" >log 2>&1 || code=$?
    [ "$code" = "$n_failing" ] && grep -q "Tested: [1-9].* Failing: $n_failing | Crashing: 0" log &&
        [ "$(sed -n "s/.* \/test.unsent.Forms\/[EC].*: the value of \(.*\) in test.unsent.Form isn't sent.*/\1/p" log |
            sort | paste -sd ,)" = "$wanted" ] && return
    cat log
    echo "$* $tests ended with $code; expected $n_failing, and the fields '$wanted'"
    exit 1
}

for transport in inproc tcp grpc connect; do
    export RPCRT_TEST_TRANSPORT=$transport
    expect lost/each_type_once 'cash or card,count,data,name,weight'
    expect lost/in_a_copy count
    expect lost/in_reused_memory name
    expect lost/at_any_depth count,inner,name
    expect lost/after_another_value count
    if [ $transport = connect ]; then # its streams need HTTP/2
        expect '@(lost/in_a_reply|right/!(*stream*))' count
    else
        expect '@(lost/in_a_reply|right/*)' count
        expect lost/in_streams count,weight
    fi
    echo "ok    $transport"
done
unset RPCRT_TEST_TRANSPORT
expect lost/small_number_of_64_bits total
expect lost/large_number_of_64_bits total
for name in with_stderr_redirected in_fini at_exit in_a_child; do
    expect lost/$name count
done
expect '*' '' env RPCRT_TEST_LENIENT=1
expect right/handler_hides_what_it_received '' valgrind -q --error-exitcode=1 --trace-children=yes
