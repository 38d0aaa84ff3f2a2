#!/bin/sh
# Install conda-forge's newest GNU make and CMake, and print a folder that has only these two. Exit
# with 77 if that fails.
set -eu
newest=$(cd "${BUILD:-build}" && pwd)/interop/build-tools
[ -x "$newest/bin/cmake" ] || micromamba create -y -q -p "$newest" -c conda-forge 'make>=4.4' 'cmake>=4.4' >&2 || {
    rm -rf "$newest"
    echo "skipped: micromamba can't install make and CMake" >&2
    exit 77
}
mkdir -p "$newest/only"
ln -sf ../bin/make ../bin/cmake "$newest/only"
ln -sf make "$newest/only/gmake"
echo "$newest/only"
