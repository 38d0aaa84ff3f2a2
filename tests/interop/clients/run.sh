#!/bin/sh
# Judge the server at an address, by clients that others wrote. One line a check,
# then "N passed, N failed".
#   sh tests/interop/clients/run.sh [--ca FILE] [--no-node] http[s]://HOST:PORT [WORD...]
# --no-node is for curl and python3-grpcio alone. Words choose checks by what their
# lines say: "grpc -json", "connect-node 1.1".
# The clients are connect-node, grpc-js, `buf curl`, curl, and python3-grpcio, which has the core of
# gRPC's C++ client. They test calls, metadata, status codes, compression, streams, deadlines and
# cancellation, over HTTP/1.1 and HTTP/2; bidirectional streams only over HTTP/2.
# The server must implement grpc.testing.TestService, as tests/support/interop/service.c does, and
# interop.Extra (tests/idl/interop/extra.proto), but not UnimplementedCall or UnimplementedService.
# prove.sh shows that third-party servers pass.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
out=${BUILD:-build}
case $out in /*) ;; *) out=$(cd "$here/../../.." && pwd)/$out ;; esac
out=$out/interop
node=node
while :; do
    case ${1-} in
    --ca)
        ca=$(realpath "$2")
        # One name for each of the clients' libraries.
        export NODE_EXTRA_CA_CERTS="$ca" GRPC_DEFAULT_SSL_ROOTS_FILE_PATH="$ca" \
            SSL_CERT_FILE="$ca" CURL_CA_BUNDLE="$ca"
        shift 2
        ;;
    --no-node)
        node=
        shift
        ;;
    http://*:* | https://*:*) break ;;
    *)
        echo 'usage: run.sh [--ca FILE] [--no-node] http[s]://HOST:PORT [WORD...]' >&2
        exit 2
        ;;
    esac
done
sh "$here/setup.sh" $node
# Some clients would ask a proxy for what is on this machine.
unset http_proxy https_proxy grpc_proxy all_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY

log=$(mktemp)
trap 'rm -f "$log"' EXIT
{
    /usr/bin/python3 -B "$here/python/main.py" "$out/schema.binpb" "$@" || true
    if [ -n "$node" ]; then
        node --no-deprecation --preserve-symlinks --preserve-symlinks-main \
            "$out/node/main.js" "$@" || true
    fi
} | tee "$log" | grep -v '^[0-9]* passed, [0-9]* failed$' || true
# A program that ended early has no such line.
programs=1
[ -z "$node" ] || programs=2
awk -v programs="$programs" '
    /^[0-9]+ passed, [0-9]+ failed$/ { passed += $1; failed += $3; programs-- }
    END {
        failed += programs
        print passed + 0 " passed, " failed " failed"
        exit failed > 0 || passed == 0
    }' "$log"
