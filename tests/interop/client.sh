#!/bin/sh
# Have our client call servers that others wrote: gRPC's own for Python, and with "node"
# connect-node, by gRPC and by Connect.
#   sh tests/interop/client.sh PROGRAM [node]
# PROGRAM is the suite interop. Neither server has HalfDuplexCall.
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../runner/evidence.sh"
here=$(cd "$(dirname "$0")" && pwd)
clients=$here/clients
BUILD=$(cd "${BUILD:-build}" && pwd)
export BUILD
sh "$clients/setup.sh" "${2-}"
# shellcheck source=tests/interop/start.sh
. "$here/start.sh"
work=$(mktemp -d)
trap 'keep_evidence $? "$work"; stop; rm -rf "$work"' EXIT
trap 'exit 130' HUP INT TERM
# One test at a time: they share the server, where a call would wait behind another's thousand.
export MATRIX=all CRITERION_JOBS=1
if [ "${2-}" = node ]; then
    # Each answer has headers that only HTTP knows. For Connect, the server is below a path.
    export INTEROP_PATH=/api
    connect_node odd
    host=${address#*://}$INTEROP_PATH
    INTEROP_TARGET=connect+proto+h2://$host "$1" --filter 'interop/!(half_duplex)_tcp'
    # HTTP/1.1 has no streams both ways.
    INTEROP_TARGET=connect://$host "$1" \
        --filter 'interop/@(empty_unary|large_unary|*_streaming|*_soak|concurrent*)_tcp'
    stop
    unset INTEROP_PATH
    connect_node odd
else
    grpcio
fi
INTEROP_TARGET=grpc://${address#*://} "$1" --filter 'interop/!(half_duplex)_tcp'
