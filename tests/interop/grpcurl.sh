#!/bin/sh
# Call our server as people do by hand who know gRPC: with grpcurl, which is made with gRPC for
# Go, and asks the server what it offers. conda-forge has it, where there is micromamba.
#   sh tests/interop/grpcurl.sh PROGRAM
# PROGRAM is interop-server.
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../runner/evidence.sh"
here=$(cd "$(dirname "$0")" && pwd)
BUILD=$(cd "${BUILD:-build}" && pwd)
program=$(realpath "$1")
# shellcheck source=tests/interop/find_grpcurl.sh
. "$here/find_grpcurl.sh"
find_grpcurl || exit 0
# shellcheck source=services/run/show.sh
. "$here/../../services/run/show.sh"
dir=$(mktemp -d)
finish() {
    last=$?
    keep_evidence "$last" "$dir"
    cd "$dir"
    daemon_stop interop-server TERM
    [ ! -s interop-server.log ] || cat interop-server.log >&2
    cd /
    rm -rf "$dir"
    exit "${crashed:-$last}"
}
trap finish EXIT
trap 'exit 130' HUP INT TERM
sh "$here/../../services/run/certs.sh" "$BUILD/certs"
cd "$dir"
daemon_name=interop-server
daemon_start 2 "$program" --labels "$BUILD/certs" http://127.0.0.1:0 https://127.0.0.1:0
# Nothing is asked of a proxy.
unset http_proxy https_proxy grpc_proxy all_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY

passed=0
failed=0
# expect CODE PATTERN ARGUMENT...: what grpcurl ends with, and an extended regular expression for
# what it says in one line, without blanks at its ends.
expect() {
    code=$1
    pattern=$2
    shift 2
    last=0
    timeout 30 grpcurl "$@" >said 2>&1 </dev/null || last=$?
    if [ "$last" -eq "$code" ] && tr -s '\n\t ' ' ' <said | grep -qE -e "$pattern"; then
        passed=$((passed + 1))
    else
        failed=$((failed + 1))
        printf 'failure: grpcurl %s: ended with %s, not %s, or lacks: %s\n' "$*" "$last" "$code" "$pattern"
        cat said
    fi
}
service=grpc.testing.TestService
for address in $addresses; do
    case $address in
    https:*) how="-cacert $BUILD/certs/ca.pem" ;;
    *) how=-plaintext ;;
    esac
    server=${address#*://}
    # shellcheck disable=SC2086 # words
    {
        expect 0 "$service interop\.Extra" $how "$server" list
        expect 0 'Waits as long as asked.* rpc Wait \( \.interop\.WaitRequest \)' \
            $how "$server" describe interop.Extra.Wait
        # The .proto of this service declares options.
        expect 0 'width = 1 \[.*labels\.unit\) = "mm"' $how "$server" describe admin.labels.Label
        expect 0 '"text": "new"' $how -d '{"mark": {"text": "new"}}' "$server" admin.labels.Labels/Print
        expect 0 '"body": "AAAA"' $how -d '{"responseSize": 3}' "$server" $service/UnaryCall
        expect 0 'body: "\\000\\000"' $how -format text -d 'response_size: 2' "$server" $service/UnaryCall
        expect 0 '"AA==" .*"AAA=" .*"AAAA"' $how \
            -d '{"responseParameters": [{"size": 1}, {"size": 2}, {"size": 3}]}' \
            "$server" $service/StreamingOutputCall
        expect 0 '"AA==" .*"AAA="' $how \
            -d '{"responseParameters": {"size": 1}} {"responseParameters": {"size": 2}}' \
            "$server" $service/FullDuplexCall
        expect 0 '"aggregatedPayloadSize": 3' $how \
            -d '{"payload": {"body": "AAA="}} {"payload": {"body": "AA=="}}' \
            "$server" $service/StreamingInputCall
        expect 0 'x-grpc-test-echo-initial: here .*x-grpc-test-echo-trailing-bin: YWI' $how -v \
            -H 'x-grpc-test-echo-initial: here' -H 'x-grpc-test-echo-trailing-bin: YWI=' \
            -d '{}' "$server" $service/UnaryCall
        # A code of gRPC's is the exit code, with 64 added.
        expect 71 'Code: PermissionDenied Message: not you Details: .*grpc\.testing\.EchoStatus.*"code": 7' \
            $how -d '{"code": 7, "message": "not you",
                "details": {"type": "grpc.testing.EchoStatus", "value": "CAc="}}' \
            "$server" interop.Extra/Fail
        expect 68 'DeadlineExceeded' $how -max-time 0.2 -d '{"waitMs": 60000}' "$server" interop.Extra/Wait
        expect 76 'Unimplemented' $how -d '{}' "$server" $service/UnimplementedCall
    }
done
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
