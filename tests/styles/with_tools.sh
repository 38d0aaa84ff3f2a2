#!/bin/sh
# Run a command as on a system with other basic tools: with all of BusyBox's, as on Alpine, or with
# another awk.
#   sh tests/styles/with_tools.sh busybox|mawk|gawk COMMAND...
set -eu
tools=$(mktemp -d)
trap 'rm -rf "$tools"' EXIT
trap 'exit 1' HUP INT TERM
program=$(command -v "$1") || { echo "with_tools: there is no $1" >&2 && exit 2; }
names='awk'
# Alpine takes these from binutils, or lacks them.
[ "$1" != busybox ] || names=$(busybox --list | grep -vx 'ar\|strings\|dpkg.*')
for name in $names; do
    ln -s "$program" "$tools/$name"
done
shift
PATH=$tools:$PATH "$@"
