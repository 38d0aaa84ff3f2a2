#!/bin/sh
# Build the benchmark's programs of a commit, in a tree of its own, and print their folder.
#   sh tests/bench/against.sh BUILD COMMIT
# BUILD/against/COMMIT keeps tree and programs for the next time.
set -eu
cd "$(dirname "$0")/../.."
build=$1
commit=$(git rev-parse --verify --quiet "$2^{commit}") || {
    echo "bench: AGAINST=$2: there is no such commit" >&2
    exit 2
}
tree=$build/against/$(git rev-parse --short "$commit")
programs='build/bench/rpcrt build/bench/stream_rpcrt'
shapes=tests/bench/shapes/shapes.proto

# The file "built" is a copy of the types that the programs were built with.
if ! cmp -s "$shapes" "$tree/built"; then
    echo "bench: building $2, which can take minutes" >&2
    mkdir -p "$tree/build/nng-src"
    git archive "$commit" | tar -x -C "$tree"
    # Both builds must know the same messages.
    if [ -e "$tree/$shapes" ]; then
        cp "$shapes" "$tree/$shapes"
        programs="$programs build/bench/shapes/codec_rpcrt build/bench/shapes/calls_rpcrt"
    fi
    # bulk_peer.c needs the well-known types, which came with their header.
    if [ -e "$tree/rpcrt/include/rpcrt/well_known.h" ]; then
        for library in '' -http -admin -wkt; do
            programs="$programs build/release/lib/librpcrt$library.a"
        done
    fi
    # nng's source is there already.
    [ ! -e "$build/nng-src/download" ] || cp -R "$build/nng-src/download" "$tree/build/nng-src/"
    # What the make that runs this was told is not for that commit.
    # shellcheck disable=SC2086 # several programs
    env -u MAKEFLAGS -u MAKELEVEL -u BUILD -u VARIANT make -C "$tree" -j"$(nproc)" \
        PACKAGES=own $programs >"$tree/log" 2>&1 || {
        tail -n 20 "$tree/log" >&2
        echo "bench: $2 does not build (all of it: $tree/log)" >&2
        exit 1
    }
    cp "$shapes" "$tree/built"
fi
if [ -e "$tree/build/release/lib/librpcrt-wkt.a" ]; then
    sh tests/released/compile_peer.sh bulk "$tree" "$tree/build/release" "$build/release" \
        -O2 -o "$tree/build/bench/bulk" >&2
fi
echo "$tree/build/bench"
