#!/bin/sh
# Run the commands of rpcrt/docs/evolution.md, which need Buf and grpcurl.
#   sh tests/interop/evolution.sh PREFIX
set -eu
cd "$(dirname "$0")/../.."
BUILD=$(cd "${BUILD:-build}" && pwd)
export BUILD
sh tests/interop/clients/setup.sh node
# shellcheck source=tests/interop/find_grpcurl.sh
. tests/interop/find_grpcurl.sh
find_grpcurl || exit 77
unset http_proxy https_proxy grpc_proxy all_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY
BUF_CACHE_DIR=$BUILD/interop/buf-cache PATH=$BUILD/interop/node_modules/.bin:$PATH \
    sh tests/setup/readme.sh "$1" rpcrt/docs/evolution.md
