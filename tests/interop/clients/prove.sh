#!/bin/sh
# Prove the checks right: run them against servers that others wrote, which pass
# them all.
#   sh tests/interop/clients/prove.sh
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../../runner/evidence.sh"
here=$(cd "$(dirname "$0")" && pwd)
sh "$here/setup.sh" node
clients=$here
BUILD=$(cd "${BUILD:-$here/../../../build}" && pwd)
export BUILD
# shellcheck source=tests/interop/start.sh
. "$here/../start.sh"
work=$(mktemp -d)
trap 'keep_evidence $? "$work"; stop; rm -rf "$work"' EXIT
trap 'exit 130' INT TERM
failed=0

# judge NAME [--ca FILE] [WORD...]
judge() {
    printf '%-24s ' "$1"
    shift
    if [ "${1-}" = --ca ]; then
        set -- "$1" "$2" "$address"
    else
        set -- "$address" "$@"
    fi
    sh "$here/run.sh" "$@" >"$work/log" || failed=1
    stop
    tail -n 1 "$work/log"
    grep '^FAIL' "$work/log" || true
}

connect_node
judge connect-node
sh "$here/../../../services/run/certs.sh" "$BUILD/certs"
connect_node "$BUILD/certs/server.key" "$BUILD/certs/server.pem"
judge 'connect-node, TLS' --ca "$BUILD/certs/ca.pem"
# It speaks gRPC only, and takes every message for a binary one.
grpcio
judge grpcio grpc -json
printf '%-24s ' conformance
sh "$here/../conformance.sh" reference >"$work/log" || failed=1
tail -n 1 "$work/log"
grep '^FAIL' "$work/log" || true
exit "$failed"
