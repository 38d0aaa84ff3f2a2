# shellcheck shell=sh
# Sourced by the checks that run actors. Starts its store in a temporary folder, and goes there.
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../runner/evidence.sh"

top=$(cd "$(dirname "$0")/../.." && pwd)
export KVCTL_ADDRESS=ipc://kv

dir=$(mktemp -d)
cd "$dir" || exit
kvd --engine memory --no-auth --listen ipc://kv >address 2>kvd.log &
kvd=$!
trap 'keep_evidence $? "$dir"; kill "$kvd"; wait; rm -rf "$dir"' EXIT
trap 'exit 130' INT TERM
until [ -s address ]; do
    kill -0 "$kvd"
    sleep 0.02
done

fail() {
    printf '%s: %s\n' "$(basename "$0" .sh)" "$*" >&2
    exit 1
}

proto() { protoc -I"$top/tests/idl" -I"$top/idl" -I/usr/include "$@" actors/box.proto; }
hex() { od -An -v -tx1 | tr -d ' \n'; }

# compile_box PROGRAM PREFIX [SCRIPT]: compile box with an installation, after sed has run
# SCRIPT on its .proto.
compile_box() {
    mkdir -p actors
    sed "${3:-}" "$top/tests/idl/actors/box.proto" >actors/box.proto
    protoc -I. -I"$top/idl" -I/usr/include --plugin="$2/bin/protoc-gen-rpcrt" \
        --rpcrt_opt=actors --rpcrt_out=. actors/box.proto
    "${CC:-gcc}" -I. -I"$2/include" -o "$1" "$top/tests/support/box/main.c" actors/*.c \
        -L"$2/lib" -Wl,-rpath,"$2/lib" -lrpcrt-actor -lrpcrt -lprotobuf-c
    rm -r actors
}
