#!/bin/sh
# Build projects in other people's styles against an installed rpcrt, with strict warnings.
#   sh tests/styles/builds.sh PREFIX [CASE...]
# To add a case, write builds/CASE.sh, and say in its first comment what it proves. It runs with
# `sh -eux` in an empty folder, after build_helpers.sh. Its output is shown only if it fails.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
prefix=$(cd "$1" && pwd)
shift
[ $# -gt 0 ] || for file in "$here"/builds/*.sh; do
    set -- "$@" "$(basename "$file" .sh)"
done
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 1' HUP INT TERM

unset MAKEFLAGS MFLAGS MAKELEVEL DESTDIR PREFIX LIBDIR INCLUDEDIR CPPFLAGS LDFLAGS LDLIBS
export PATH="$prefix/bin:$PATH" PKG_CONFIG_PATH="$prefix/lib/pkgconfig" CMAKE_PREFIX_PATH="$prefix" \
    LD_LIBRARY_PATH="$prefix/lib" LC_ALL=C
export CXXFLAGS='-Wall -Wextra -Wpedantic -Wshadow -Wundef -Wformat=2 -Werror'
export CFLAGS="$CXXFLAGS -Wstrict-prototypes -Wmissing-prototypes"

failed=
for name; do
    mkdir "$work/$name"
    if (cd "$work/$name" && sh -euc '. "$1"; set -x; . "$2"' sh "$here/build_helpers.sh" "$here/builds/$name.sh") \
        >"$work/log" 2>&1 </dev/null; then
        echo "builds: $name"
    else
        tail -n 40 "$work/log"
        echo "builds: $name has failed"
        failed="$failed $name"
    fi
done
[ -z "$failed" ] || { echo "builds: failed:$failed" && exit 1; }
