#!/bin/sh
# Install conda-forge's newest protoc, and print its folder. Exit with 77 if that fails.
set -eu
newest=$(cd "${BUILD:-build}" && pwd)/interop/protoc
mkdir -p "${newest%/*}"
exec 9>"$newest.lock"
flock 9
[ -x "$newest/bin/protoc" ] || micromamba create -y -q -p "$newest" -c conda-forge libprotobuf >&2 || {
    rm -rf "$newest"
    echo "skipped: micromamba can't install protoc" >&2
    exit 77
}
echo "$newest/bin"
