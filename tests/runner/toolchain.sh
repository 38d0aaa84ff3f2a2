#!/bin/sh
# Give a tree of tree.sh the tools that build rpcrt, as rpcrt/docs/install.md describes, and print the
# compiler's name. That is apt's gcc if it is GCC 16 or later, or else clang-22. CMake is conda-forge's.
#   sh tests/runner/toolchain.sh FOLDER
# Needs root. Without micromamba, exit with 77, but fail in CI, where nobody would notice a skipped suite.
set -eu

tree=$(cd "$1" && pwd)
log=$tree/var/log/toolchain.log

inside() {
    chroot "$tree" /usr/bin/env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive "$@"
}
quietly() {
    "$@" >"$log" 2>&1 || {
        tail -n 20 "$log" >&2
        exit 1
    }
}

if [ ! -L "$tree/usr/local/bin/cmake" ]; then
    command -v micromamba >/dev/null || {
        echo 'toolchain: skipped: there is no micromamba to install CMake with' >&2
        [ "${CI:-}" != true ] || exit 1
        exit 77
    }
    echo 'toolchain: installing CMake' >&2
    rm -rf "$tree/opt/cmake"
    quietly micromamba create -y -q -p "$tree/opt/cmake" --relocate-prefix /opt/cmake \
        --override-channels -c conda-forge cmake=4.4
    ln -s /opt/cmake/bin/ctest /opt/cmake/bin/cpack /opt/cmake/bin/cmake "$tree/usr/local/bin"
fi

if [ ! -s "$tree/etc/compiler" ]; then
    quietly inside apt-get -q update
    version=$(inside apt-cache policy gcc | sed -n 's/^ *Candidate: [0-9]*:\([0-9]*\).*/\1/p')
    compiler=gcc
    [ "$version" -ge 16 ] || compiler=clang-22
    echo "toolchain: installing $compiler" >&2
    quietly inside apt-get -q -y install --no-install-recommends "$compiler"
    echo "$compiler" >"$tree/etc/compiler"
fi
cat "$tree/etc/compiler"
