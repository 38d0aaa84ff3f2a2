#!/bin/sh
# List, describe and call a Node.js server with rpcctl, through @grpc/reflection.
#   sh tests/interop/reflection.sh PROGRAMS
# The server is grpc-js. Its schema, clients/node/garden/garden.proto, is in the style of Google's
# APIs, with field masks and long-running operations.
set -eu
programs=$(cd "$1" && pwd)
here=$(cd "$(dirname "$0")" && pwd)
BUILD=$(cd "${BUILD:-build}" && pwd)
export BUILD
sh "$here/clients/setup.sh" node
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 130' HUP INT TERM
cd "$dir"
node --preserve-symlinks --preserve-symlinks-main "$BUILD/interop/node/reflection.js" \
    "$programs/rpcctl"
