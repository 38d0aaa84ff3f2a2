#!/bin/sh
# Check that the lists in .ci/debian cover each installed file. `make deb` fails on any other file,
# but takes too long for the gate.
#   sh tests/packaging/packaged.sh PREFIX
set -eu
lists=$(cd "$(dirname "$0")/../../.ci/debian" && pwd)
prefix=$(cd "$1" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

# Copy the names only, and put the libraries where Debian has them.
cp -a --attributes-only "$prefix" usr
mv usr/lib multiarch
mkdir usr/lib
mv multiarch usr/lib

grep -h '^usr/' "$lists"/*.install "$lists/not-installed" | while read -r pattern; do
    # shellcheck disable=SC2086 # the shell expands the pattern, as dh_install does
    rm -rf ./$pattern
done
if find usr ! -type d | sed 's|$|: is in no list of .ci/debian|' | grep . >&2; then
    exit 1
fi
