#!/bin/sh
# Have Buf read idl/: it finds what would break programs that were generated from a released
# version, in any language, and runs our plugin as protoc does. It also calls a server through
# reflection.
#   sh tests/interop/buf.sh PROGRAMS
# The folder PROGRAMS has the plugin and interop-server.
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../runner/evidence.sh"
cd "$(dirname "$0")/../.."
PATH=$(cd "$1" && pwd):$PATH
BUILD=$(cd "${BUILD:-build}" && pwd)
export BUILD
sh tests/interop/clients/setup.sh node
buf=$BUILD/interop/node_modules/.bin/buf
dir=$(mktemp -d)
work=$dir
# shellcheck source=tests/interop/start.sh
. tests/interop/start.sh
trap 'keep_evidence $? "$dir"; stop; rm -rf "$dir"' EXIT
# It keeps what it has read, and would ask a registry for what it lacks.
export HOME="$dir" BUF_CACHE_DIR="$dir/cache"
passed=0
failed=0
# judge WHAT COMMAND...: silence is good.
judge() {
    what=$1
    shift
    if "$@" >"$dir/said" 2>&1; then
        passed=$((passed + 1))
    else
        failed=$((failed + 1))
        sed "s|^|failure: $what: |" "$dir/said"
    fi
}

mkdir -p "$dir/tree/protobuf-c" "$dir/protoc"
cp -R idl/. "$dir/tree"
cp "${PROTO:-/usr/include}/protobuf-c/protobuf-c.proto" "$dir/tree/protobuf-c"
cd "$dir/tree"
files=$(find . -name '*.proto' | sed 's|^\./||' | sort)
# shellcheck disable=SC2086 # words
protoc --rpcrt_out=../protoc --include_imports --include_source_info -o ../today.binpb $files
echo '{"version": "v2", "breaking": {"use": ["FILE"]}}' >buf.yaml
# As in codegen/README.md.
sed -n '/^version: v2$/,/ out: /p' "$OLDPWD/codegen/README.md" >buf.gen.yaml
judge 'buf generate' "$buf" generate
judge 'buf generate' diff -r ../protoc gen
for released in "$OLDPWD"/tests/released/*/idl.binpb.gz; do
    judge "since $(basename "${released%/*}")" "$buf" breaking ../today.binpb --against "$released"
done

# The .proto of this service declares options.
start interop-server --labels . http://127.0.0.1:0
unset http_proxy all_proxy HTTP_PROXY ALL_PROXY
judge 'buf curl' "$buf" curl --protocol grpc --http2-prior-knowledge -o reply.json \
    -d '{"mark": {"text": "new"}}' "${address##* }/admin.labels.Labels/Print"
judge 'buf curl' grep '"text": *"new"' reply.json
# The editions files: Buf gives the same code as the descriptor set that the other tests use.
top=$OLDPWD
mkdir editions ../set
cp "$top"/tests/codegen/editions/*.proto editions
rm -r editions/delimited.proto gen
sh "$top/tests/codegen/editions/generate.sh" protoc-gen-rpcrt ../set '' editions/*.proto
judge editions "$buf" generate --path editions
judge editions diff -r ../set gen
# So it does for edition 2026, whose options need no code after a plain import either.
rm -r editions/* gen ../set/*
cp -R "$top/tests/codegen/editions/2026" editions
SET=2026.binpb sh "$top/tests/codegen/editions/generate.sh" protoc-gen-rpcrt ../set '' editions/2026/*.proto
for import in 'import option' 'import'; do
    sed -i "s/^import option/$import/" editions/2026/named.proto
    judge "2026, $import" "$buf" generate --path editions
    # That edit changes the checksums.
    [ "$import" != import ] || sed -Ei 's/(__abi|, )[0-9]{10}//' ../set/editions/2026/* gen/editions/2026/*
    judge "2026, $import" diff -r ../set gen
done
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]
