#!/bin/sh
# Build the installed Autotools example outside its source folder, edit its schema, and check its tarball.
#   sh tests/packaging/autotools.sh PREFIX
set -eu
prefix=$(cd "$1" && pwd)
work=$(mktemp -d)
trap 'chmod -R u+w "$work"; rm -rf "$work"' EXIT
trap 'exit 1' HUP INT TERM
unset MAKEFLAGS MFLAGS MAKELEVEL DESTDIR PROTOC
export PKG_CONFIG_PATH="$prefix/lib/pkgconfig" LD_LIBRARY_PATH="$prefix/lib" LC_ALL=C

# step COMMAND...: show the output, which is in $work/log, only if the command fails.
step() {
    echo "autotools: $*"
    "$@" >"$work/log" 2>&1 || { tail -n 40 "$work/log" && exit 1; }
}

# runs_protoc TIMES COMMAND...
runs_protoc() {
    times=$1
    shift
    step "$@"
    [ "$(grep -c -e --rpcrt_out "$work/log")" = "$times" ] ||
        { cat "$work/log" && echo "autotools: protoc should run $times times" && exit 1; }
}

cp -R "$prefix/share/doc/rpcrt/examples/autotools" "$work/source"
mkdir "$work/build"
cd "$work/build"
step autoreconf -i ../source
step ../source/configure CFLAGS='-O0 -Wall -Wextra -Werror'
runs_protoc 1 make -j4 check
runs_protoc 0 make
echo 'message Added { int32 n = 1; }' >>../source/idl/echo.proto
runs_protoc 1 make -j4
step grep -q echo__added__descriptor .libs/libecho.so
rm ../source/echo.client.h
runs_protoc 1 make
# Makefile.am sets PROTOC=false for this.
runs_protoc 0 make distcheck DISTCHECK_CONFIGURE_FLAGS=CFLAGS=-O0
grep '^PASS: echo_test' "$work/log"
