#!/bin/sh
# Run each test of reports.c, and check it against the comment above it:
#   red: TEXT       it fails, and prints the text
#   green: TEXT     it passes, and prints the text once
#   green, silent   it passes, and prints only its summary
# WIDE=1 adds gRPC, and the suite `late`, which sleeps for 40 s.
#   sh tests/packaging/reports.sh PREFIX
set -eu

top=$(cd "$(dirname "$0")/../.." && pwd)
# shellcheck source=tests/packaging/users_test.sh
. "$top/tests/packaging/users_test.sh"
build_test reports.c lent.proto '-O1 -g -Wall -Wextra -Werror'

# is_right CODE CLAIM: the file `log` bears the claim out.
is_right() {
    case $2 in
    red:*) [ "$1" = 1 ] && grep -qF "${2#red: }" log ;;
    green:*) [ "$1" = 0 ] && [ "$(grep -cF "${2#green: }" log)" = 1 ] ;;
    *) [ "$1" = 0 ] && grep -q 'Passing: 1 ' log && [ "$(wc -l <log)" = 1 ] ;;
    esac
}

sed -nE '/^\/\* (red|green)/{N; s#^/\* (.*) \*/\n[A-Za-z]+\((\([^)]*\), |[^,]*\*[^,]*, )?(\w+), (\w+).*#\3/\4 \1#p;}' \
    reports.c >claims
[ "$(wc -l <claims)" = "$(grep -cE '^(Test|ParameterizedTest|Theory)\(' reports.c)" ]
failed=0
for transport in inproc ${WIDE:+grpc}; do
    while read -r name claim; do
        [ "$name" != late/exits ] || [ "$transport" = grpc ] || continue
        code=0
        RPCRT_TEST_TRANSPORT=$transport timeout 300 ./reports --filter "$name" >log 2>&1 </dev/null || code=$?
        if is_right "$code" "$claim"; then
            echo "ok    $name on $transport"
            [ -z "${VERBOSE-}" ] || cat log
        else
            cat log
            echo "FAIL  $name on $transport ended with $code; expected $claim"
            failed=1
        fi
    done <claims
done
exit "$failed"
