#!/bin/sh
# Compile the schema that the clients read, and with "node" install those for
# Node, each only where it is missing. All of it goes to $BUILD/interop. With "schemas"
# also what judges a server by what it tells of itself, to $BUILD/interop/schemas. With "protobuf"
# also protobuf's conformance runner, to $BUILD/interop/protobuf. With "google" also Google's
# client, to $BUILD/interop/google. With "rest" only a generator of REST clients, to
# $BUILD/interop/rest. With "chat" only OpenAI's SDK and a browser's driver, to $BUILD/interop/chat.
#   sh tests/interop/clients/setup.sh [node|schemas|protobuf|google|rest|chat]
# Exit code 77: there is no Node.js, or no registry to install from. CI has both, so there it is 2.
set -eu
cd "$(dirname "$0")/../../.."
out=${BUILD:-build}/interop
here=$PWD/tests/interop/clients

fail() {
    echo "interop: $*" >&2
    exit 2
}
skip() {
    [ -z "${CI:-}" ] || fail "$*"
    echo "interop: skipped: $*" >&2
    exit 77
}
command -v curl >/dev/null || fail 'no curl'
/usr/bin/python3 -c 'import grpc, google.protobuf' || fail 'no python3-grpcio'

mkdir -p "$out"
exec 9>"$out/.lock"
flock 9
protoc -I tests/idl -I idl -I "${PROTO:-/usr/include}" --include_imports \
    --descriptor_set_out="$out/schema.new" \
    grpc/testing/test.proto interop/extra.proto support/conformance.proto
mv "$out/schema.new" "$out/schema.binpb"
[ -n "${1-}" ] || exit 0

if ! command -v node >/dev/null || [ "$(node -p 'parseInt(process.versions.node)')" -lt 26 ]; then
    skip 'no Node.js 26 or later'
fi

# install SOURCES FOLDER LINK: the packages that sources name, into a folder. Node looks for them
# beside a program and above it: the link there makes that true for sources that stay where
# they are.
install() {
    mkdir -p "$2"
    ln -sfn "$1" "$2/$3"
    if ! cmp -s "$1/package-lock.json" "$2/node_modules/.installed"; then
        cp "$1/package.json" "$1/package-lock.json" "$2"
        (cd "$2" && npm ci --ignore-scripts --no-audit --no-fund >&2 9>&-) ||
            skip "npm can't install what $1/package.json names"
        cp "$1/package-lock.json" "$2/node_modules/.installed"
    fi
}
[ "$1" = rest ] || [ "$1" = chat ] || install "$here/node" "$out" node
if [ "$1" != node ]; then
    install "$PWD/tests/interop/$1" "$out/$1" tests
fi
