#!/bin/sh
# Make editions.binpb from the .proto files in this folder. Debian's protoc can't read editions,
# so the tests use this descriptor set. Run this after you edit a file; it needs protoc 32 or later.
# With BUF, it makes 2026.binpb from 2026/ too, which needs Buf 1.76 or later.
#   PROTOC=PATH [BUF=PATH] sh tests/codegen/editions/update.sh
set -eu
cd "$(dirname "$0")/.."
"${PROTOC:-protoc}" -I. -I../../idl --include_source_info -o editions/editions.binpb editions/*.proto
# The files of edition 2026 have their own set, which buf builds.
[ -z "${BUF:-}" ] || "$BUF" build --path editions/2026 --exclude-imports --as-file-descriptor-set -o editions/2026.binpb
