#!/bin/sh
# Try `make demo` and `make test` in a bare Debian 12 that has nothing but git, make
# and ca-certificates. Needs root, mmdebstrap, git, and some 4 GB of space.
#   sh tests/packaging/bare.sh [FOLDER [TARGET...]]
# FOLDER is used for the tree, and kept; without it a temporary one is used and
# removed. What is tried is the commit that is checked out. Packages come from
# where this machine's apt gets them.
set -eu

if [ "$(id -u)" -ne 0 ]; then
    echo 'bare: needs root, for mmdebstrap and chroot' >&2
    exit 1
fi
# Mounts in a name space of our own go with it, whatever happens. Processes of
# the tree do too.
if [ "${BARE_INSIDE:-}" != 1 ]; then
    BARE_INSIDE=1 exec unshare --mount --pid --fork --kill-child \
        sh "$0" "$@"
fi

if [ $# -gt 0 ]; then
    tree=$1
    shift
    mkdir -p "$tree"
    tree=$(cd "$tree" && pwd)
else
    tree=$(mktemp -d)
    trap 'umount -R "$tree/proc" "$tree/dev" 2>/dev/null || true
        rm -rf --one-file-system "$tree"' EXIT
fi
if [ $# -eq 0 ]; then
    set -- demo test
fi

sh "$(dirname "$0")/../runner/tree.sh" "$tree" ca-certificates,git,make

mount -t proc proc "$tree/proc"
mount --rbind /dev "$tree/dev"

rm -rf "$tree/srv/project"
git clone -q --depth 1 "file://$(git rev-parse --show-toplevel)" "$tree/srv/project"

for target in "$@"; do
    echo "bare: make $target"
    started=$(date +%s)
    chroot "$tree" /usr/bin/env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin \
        HOME=/root LANG=C.UTF-8 sh -c "cd /srv/project && make $target"
    echo "bare: make $target took $(($(date +%s) - started)) s"
done
echo 'bare: all well'
