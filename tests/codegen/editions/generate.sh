#!/bin/sh
# Run the plugin on files of editions.binpb, as a protoc that knows editions would.
#   sh tests/codegen/editions/generate.sh PLUGIN FOLDER PARAMETERS editions/FILE.proto...
# SET may name another descriptor set in this folder.
# Debian's protoc only converts the set to a request, and writes the files of the response.
set -eu
plugin=$1
folder=$2
parameters=$3
shift 3
# Not in /tmp, where running a program may be forbidden.
dir=$(mktemp -d "$folder/replay.XXXXXX")
trap 'rm -rf "$dir"' EXIT

cat >"$dir/raw.proto" <<'END'
syntax = "proto3";
message FileDescriptorSet { repeated bytes file = 1; }
message CodeGeneratorRequest { repeated string wanted = 1; string parameter = 2; repeated bytes file = 15; }
END
raw() {
    "${PROTOC:-protoc}" -I"$dir" "$@" raw.proto
}
{
    printf 'wanted: "%s"\n' "$@"
    printf 'parameter: "%s"\n' "$parameters"
    raw --decode=FileDescriptorSet <"$(dirname "$0")/${SET:-editions.binpb}"
} | raw --encode=CodeGeneratorRequest | "$plugin" >"$dir/response"
printf '#!/bin/sh\ncat >/dev/null\ncat "%s"\n' "$dir/response" >"$dir/replay"
chmod +x "$dir/replay"
raw --plugin=protoc-gen-replay="$dir/replay" --replay_out="$folder"
