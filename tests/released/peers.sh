#!/bin/sh
# Compile NAME_peer.c against today's library and a released one, and let NAME.py test
# the two programs together.
#   sh tests/released/peers.sh OUTPUT NAME
# OUTPUT is build/release, with the libraries.
# build.sh builds the last release, which has the reference lists, from git.
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../runner/evidence.sh"

output=$1
name=$2
top=$(cd "$(dirname "$0")/../.." && pwd)
commit=$(basename "$(dirname "$top"/tests/released/*/interface)")
old=${BUILD:-build}/released/$commit
if ! git -C "$top" cat-file -e "$commit^{commit}" 2>/dev/null; then
    echo "$name: skipped: this clone does not have commit $commit"
    exit 77
fi
dir=$(mktemp -d)
finish() {
    last=$?
    keep_evidence "$last" "$dir"
    rm -rf "$dir"
    exit "$last"
}
trap finish EXIT
trap 'exit 130' INT TERM

sh "$top/tests/released/build.sh" "$commit" lib/librpcrt.a lib/librpcrt-http.a lib/librpcrt-admin.a \
    lib/librpcrt-wkt.a
sh "$top/tests/released/compile_peer.sh" "$name" "$top" "$output" "$output" -o "$dir/TODAY"
sh "$top/tests/released/compile_peer.sh" "$name" "$old" "$old/build/release" "$output" -o "$dir/RELEASED"
/usr/bin/python3 -B "$top/tests/released/$name.py" "$dir/TODAY" "$dir/RELEASED" "$commit"
