#!/bin/sh
# Compile NAME_peer.c against the static libraries of a tree.
#   sh tests/released/compile_peer.sh NAME TREE OUTPUT TODAY FLAG...
# OUTPUT is the tree's build/release, and TODAY is today's, which names the system's libraries.
set -eu
here=$(dirname "$0")
name=$1 tree=$2 output=$3 today=$4
shift 4
# shellcheck disable=SC2046 # several words
exec "${CC:-gcc}" -std=c11 -D_DEFAULT_SOURCE -I"$tree/rpcrt/include" -I"$output/../gen" "$@" \
    "$here/${name}_peer.c" "$output/lib/librpcrt-http.a" "$output/lib/librpcrt-admin.a" \
    "$output/lib/librpcrt.a" "$output/lib/librpcrt-wkt.a" $(sh "$here/../support/libraries.sh" "$today")
