#!/bin/sh
# Make editions.binpb from the .proto files in this folder. Debian's protoc can't read editions,
# so the tests use this descriptor set. Run this after you edit a file; it needs protoc 32 or later.
#   PROTOC=PATH sh tests/codegen/editions/update.sh
set -eu
cd "$(dirname "$0")/.."
"${PROTOC:-protoc}" -I. -I../../idl --include_source_info -o editions/editions.binpb editions/*.proto
