#!/bin/sh
# Call REST routes with Google's Node.js client for Secret Manager, on loopback.
#   sh tests/interop/google/run.sh PROGRAMS
# It checks requests, replies, errors, and a stream that fails midway. The client gets a dummy
# credential, and contacts nothing else.
set -eu
PATH=$(cd "$1" && pwd):$PATH
here=$(cd "$(dirname "$0")" && pwd)
BUILD=$(cd "${BUILD:-$here/../../../build}" && pwd)
export BUILD
sh "$here/../clients/setup.sh" google
out=$BUILD/interop/google
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 130' HUP INT TERM
cd "$dir"
unset http_proxy https_proxy HTTP_PROXY HTTPS_PROXY GOOGLE_CLOUD_UNIVERSE_DOMAIN

# compile FILE SET: rpcrt's google/api comes before Google's here, to prove that it is enough for a
# real API.
compile() {
    protoc -I"$here" -I"$here/../../../rpcrt/googleapis" -I"${PROTO:-/usr/include}" \
        -I"$out/node_modules/@google-cloud/secret-manager/build/protos" \
        -I"$out/node_modules/google-gax/build/protos" --include_imports -o "$2" \
        --rpcrt_opt=routes,openapi --rpcrt_out=. "$1"
}
compile google/cloud/secretmanager/v1/service.proto secrets.binpb
compile ticker.proto ticker.binpb
node --preserve-symlinks --preserve-symlinks-main "$out/tests/main.js"
