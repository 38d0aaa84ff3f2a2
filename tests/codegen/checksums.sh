#!/bin/sh
# Debian's protoc, conda-forge's newest one and Buf give a file the same checksum.
#   sh tests/codegen/checksums.sh PLUGIN
set -eu
plugin=$(realpath "$1")
cd "$(dirname "$0")/../.."
BUILD=$(cd "${BUILD:-build}" && pwd)
export BUILD
newest=$(sh tests/codegen/newest_protoc.sh)
sh tests/interop/clients/setup.sh node
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
mkdir -p "$dir/protobuf-c"
cp -R idl/. rpcrt/googleapis/google "$dir"
cp "${PROTO:-/usr/include}/protobuf-c/protobuf-c.proto" "$dir/protobuf-c"
# These have defaults, maps, and options that are split or out of order.
mkdir -p "$dir/other/v1"
for file in tests/idl/support/sample.proto tests/idl/support/sample2.proto tests/rpcrt/http/routes/shop.proto; do
    { cat $file && grep -q rpcrt/v1/options $file || echo 'import "rpcrt/v1/options.proto";'; } >"$dir/other/v1/${file##*/}"
done
cd "$dir"
echo 'service Split { rpc Get(Inner) returns (Inner) { option (rpcrt.v1.retry).max_backoff_ms = 900;
    option idempotency_level = IDEMPOTENT; option (rpcrt.v1.retry).max_attempts = 2; } }' >>other/v1/sample.proto

mkdir debian newest
protoc --plugin="$plugin" --rpcrt_out=debian ./*/v1/*.proto
"$newest/protoc" --plugin="$plugin" --rpcrt_out=newest ./*/v1/*.proto
HOME=$dir "$BUILD/interop/node_modules/.bin/buf" generate --exclude-path google --exclude-path protobuf-c \
    --template "{\"version\": \"v2\", \"plugins\": [{\"local\": \"$plugin\", \"out\": \"buf\"}]}"
for compiler in debian newest buf; do
    grep -ho '[a-z0-9_]*_proto__abi[0-9]\{10\}' $compiler/*/v1/*.rpc.h >$compiler.txt
    diff debian.txt $compiler.txt
done
echo "checksums: $(protoc --version), $("$newest/protoc" --version) and Buf agree on $(wc -l <debian.txt) files"
