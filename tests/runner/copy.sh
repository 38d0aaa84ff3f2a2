#!/bin/sh
# Copy the project and its release build, without the test programs, for a suite that edits them.
#   sh tests/runner/copy.sh FOLDER
set -eu
cd "$(dirname "$0")/../.."
built=${BUILD:-build}

cp -a Makefile README.md .ci .clang-* .gitignore clients codegen idl rpcrt services tests "$1"
mkdir "$1/build"
cp -a "$built/gen" "$built/host" "$built/man" "$built/nng-src" "$1/build"
for optional in llhttp lesson-raft.c; do
    [ ! -e "$built/$optional" ] || cp -a "$built/$optional" "$1/build"
done
# The pax format keeps exact times, so make finds the copy up to date.
tar -c -C "$built" --format=pax --exclude=release/tests release | tar -x -C "$1/build"
