#!/bin/sh
# Compare the spans that the daemons send with --trace-to against those of OpenTelemetry's own
# exporter for Node.js.
#   sh tests/interop/otlp.sh PROGRAMS
# That exporter sends the spans of kvd and petstored again, and the requests must be equal, field
# for field.
set -eu
PATH=$(cd "$1" && pwd):$PATH
here=$(cd "$(dirname "$0")" && pwd)
BUILD=$(cd "${BUILD:-build}" && pwd)
export BUILD
sh "$here/clients/setup.sh" node
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 130' HUP INT TERM
cd "$dir"
# The caller's own settings for OpenTelemetry would change what its exporter sends.
env -i PATH="$PATH" node --preserve-symlinks --preserve-symlinks-main "$BUILD/interop/node/otlp.js"
