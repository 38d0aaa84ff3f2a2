#!/bin/sh
# The libraries and programs are compiled and linked with the flags of rpcrt/docs/packaging.md, and a
# packager's own choice of _FORTIFY_SOURCE wins.
#   sh tests/packaging/hardened.sh OUTPUT       OUTPUT: build/release
set -eu
unset MAKEFLAGS MFLAGS MAKELEVEL CFLAGS CPPFLAGS
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT

fail() {
    echo "FAIL  hardened: $*"
    exit 1
}

for file in "$1/lib/librpcrt.so" "$1/lib/librpcrt-http.so" "$1/bin/kvd" "$1/bin/rpcctl"; do
    readelf -Wnd --dyn-syms "$file" >"$dir/elf"
    for mark in 'Build ID' BIND_NOW __stack_chk_fail __snprintf_chk; do
        grep -q "$mark" "$dir/elf" || fail "$file has no $mark"
    done
    # RPATH would override LD_LIBRARY_PATH.
    ! grep -q '(RPATH)' "$dir/elf" || fail "$file has an RPATH"
done

# compiled_with FLAG SETTING...: succeed if make would compile a file of the library with FLAG.
compiled_with() {
    flag=$1
    shift
    make -n V=1 BUILD="$dir/build" "$@" "$dir/build/release/obj/rpcrt/core/version.o" >"$dir/commands"
    grep -e '-c -o .*/version\.o' "$dir/commands" >"$dir/command" || fail "make $* compiles nothing"
    grep -qwe "$flag" "$dir/command"
}

for flag in -D_FORTIFY_SOURCE=3 -fstack-clash-protection -fstrict-flex-arrays=3; do
    compiled_with $flag || fail "the library lacks $flag"
done
compiled_with -fzero-init-padding-bits=unions CC=gcc || fail "GCC doesn't clear whole unions"
for setting in CPPFLAGS=-D_FORTIFY_SOURCE=2 CFLAGS=-O0 CFLAGS=-fsanitize=address; do
    ! compiled_with -D_FORTIFY_SOURCE=3 $setting || fail "$setting gets _FORTIFY_SOURCE=3"
done
echo 'hardened: the libraries and programs have their flags'
