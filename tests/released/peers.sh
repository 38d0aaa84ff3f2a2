#!/bin/sh
# Compile NAME_peer.c against today's library and a released one, and let NAME.py test
# the two programs together.
#   sh tests/released/peers.sh OUTPUT NAME COMMIT
# OUTPUT is build/release, with the libraries.
# build.sh builds that release from git.
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../runner/evidence.sh"

output=$1
name=$2
commit=$3
top=$(cd "$(dirname "$0")/../.." && pwd)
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

# Build the peer: compile NAME SOURCES OUTPUT
compile() {
    # shellcheck disable=SC2046 # several words
    "${CC:-gcc}" -std=c11 -D_DEFAULT_SOURCE -D"$1" -I"$2/rpcrt/include" -I"$3/../gen" -o "$dir/$1" \
        "$top/tests/released/${name}_peer.c" \
        "$3/lib/librpcrt-http.a" "$3/lib/librpcrt-admin.a" "$3/lib/librpcrt.a" "$3/lib/librpcrt-wkt.a" \
        $(sh "$top/tests/support/libraries.sh" "$output")
}

sh "$top/tests/released/build.sh" "$commit" lib/librpcrt.a lib/librpcrt-http.a lib/librpcrt-admin.a \
    lib/librpcrt-wkt.a
compile TODAY "$top" "$output"
compile RELEASED "$old" "$old/build/release"
/usr/bin/python3 -B "$top/tests/released/$name.py" "$dir/TODAY" "$dir/RELEASED" "$commit"
