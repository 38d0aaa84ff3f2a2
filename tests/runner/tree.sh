#!/bin/sh
# Make a Debian 12 with little in it, for chroot; packages come from where this
# machine's apt gets them. Needs root and mmdebstrap.
#   sh tests/runner/tree.sh FOLDER PACKAGE,PACKAGE... [SUITE]
# SUITE is another release, which the same mirrors have. A tree that is there already stays
# as it is.
set -eu

tree=$1
packages=$2
suite=${3:-bookworm}

sources=$(sh "$(dirname "$0")/sources.sh" "$suite")
# The same mirror needs the same settings: its proxy, and whether its lists may be old.
settings=$(apt-config dump | grep -iE '^Acquire::([a-z]*::Proxy|Check-Valid-Until)' || true)
if [ ! -e "$tree/etc/debian_version" ]; then
    echo "tree: making a tree of $suite"
    rm -rf --one-file-system "$tree" "$tree.begun"
    # What a crash of this machine would leave half written is made again.
    echo "$sources" | mmdebstrap --variant=minbase --include="$packages" \
        --dpkgopt=force-unsafe-io ${settings:+"--aptopt=$settings"} "$suite" "$tree.begun" - \
        >"$tree.log" 2>&1 || {
        tail -n 20 "$tree.log" >&2
        exit 1
    }
    mv "$tree.begun" "$tree"
    rm -f "$tree.log"
fi
echo "$sources" >"$tree/etc/apt/sources.list"
echo "$settings" >"$tree/etc/apt/apt.conf.d/90mirror"
cp -L /etc/resolv.conf /etc/hosts "$tree/etc/"
