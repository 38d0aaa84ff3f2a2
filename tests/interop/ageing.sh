#!/bin/sh
# Have our client call servers of gRPC that end connections, and lose no call: one lets none
# grow old, under steady calls; one takes few pings, beside a silent call.
#   sh tests/interop/ageing.sh RPCCTL
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../runner/evidence.sh"
here=$(cd "$(dirname "$0")" && pwd)
clients=$here/clients
BUILD=$(cd "${BUILD:-build}" && pwd)
export BUILD
sh "$clients/setup.sh"
# shellcheck source=tests/interop/start.sh
. "$here/start.sh"
work=$(mktemp -d)
strict=
finish() {
    last=$?
    keep_evidence "$last" "$work"
    stop
    server=$strict
    stop
    rm -rf "$work"
    exit "$last"
}
trap finish EXIT
trap 'exit 130' HUP INT TERM
export RPCCTL_DESCRIPTORS="$BUILD/interop/schema.binpb"

# It permits a ping in five minutes, and cuts the connection at the third that is too many.
# rpcctl wants a sign of life every few seconds.
grpcio grpc.http2.max_ping_strikes=1
strict=$server
"$1" "grpc://${address#*://}" --timeout 30s call interop.Extra/Wait waitMs=13000 \
    >"$work/silent" 2>&1 &
silent=$!

grpcio grpc.max_connection_age_ms=200 grpc.max_connection_age_grace_ms=20000
"$1" "grpc://${address#*://}" load grpc.testing.TestService/UnaryCall responseSize=1000 \
    --rate 300 --duration 5s >"$work/load" || {
    cat "$work/load" >&2
    exit 1
}
stop
connections=$(sed -n 's/ connections$//p' "$work/address")
echo "$(grep ' calls in ' "$work/load"), on $connections connections"
[ "$connections" -ge 5 ]

wait "$silent" || {
    cat "$work/silent" >&2
    exit 1
}
echo 'a silent call has ended well'
