#!/bin/sh
# Run suites while HTTP loops keep passing their connections on: see support/restless.c.
# The wide tier runs them whole.
#   sh tests/contract/restless.sh FOLDER     (the folder has the test programs)
set -u
export RESTLESS=1
failed=0
# The first test needs two channels on one loop. over_http.sh leaves out the others too.
skip='a_deadline_holds_beside_a_slow_completion|is_told_of_calls_without_memory|takes_no_memory_for_a_call'
if [ -n "${WIDE-}" ]; then
    sh "$(dirname "$0")/over_http.sh" "$1/contract-rpc" || failed=1
    # Each thread's malloc arena keeps its peak, so with several, the tests of memory
    # would count a moving connection once for each loop.
    MALLOC_ARENA_MAX=1 "$1/http" --filter "*/!($skip)" || failed=1
    "$1/bulk" --filter "*/!($skip)" || failed=1
else
    BED_HTTP=grpc MATRIX=all "$1/contract-rpc" \
        --filter "@(async|queue|stream_end|stream_threads|wait)/!($skip)_tcp" || failed=1
    "$1/http" --filter "@(goaway|http_connect|http_polling)/!($skip)" || failed=1
fi
"$1/random-calls" || failed=1
exit "$failed"
