#!/bin/sh
# A program that names rpcrt-http uses OpenSSL at tls+tcp://, although it never calls that library:
# with each build system, shared and static, whatever the linker's defaults.
#   sh tests/packaging/engines_named.sh PREFIX [cmake] [meson]
# shellcheck disable=SC2046 # pkg-config prints several words
set -eu
here=$(cd "$(dirname "$0")" && pwd)
prefix=$(cd "$1" && pwd)
shift
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
export PKG_CONFIG_PATH="$prefix/lib/pkgconfig" LD_LIBRARY_PATH="$prefix/lib"
unset MAKEFLAGS MFLAGS MAKELEVEL
failed=0

quietly() {
    "$@" >log 2>&1 || {
        cat log
        exit 1
    }
}

# expect ENGINE PROGRAM HOW
expect() {
    got=$("$2" listen)
    echo "$3: $got"
    [ "$got" = "$1" ] || {
        echo "... instead of $1"
        failed=1
    }
}

# expect_needed yes|no FILE: whether the loader brings librpcrt-http with that file.
expect_needed() {
    got=no
    if readelf -d "$2" | grep -q 'NEEDED.*librpcrt-http'; then
        got=yes
    fi
    [ "$got" = "$1" ] || {
        echo "$2 needs librpcrt-http: $got instead of $1"
        failed=1
    }
}

with_pkg_config() {
    cc -c engines.c $(pkg-config --cflags rpcrt-http)
    for linker in bfd gold lld; do
        command -v "ld.$linker" >/dev/null || continue
        cc -o program engines.o -fuse-ld=$linker -Wl,--as-needed,--gc-sections $(pkg-config --libs rpcrt-http)
        expect openssl ./program "pkg-config, $linker"
    done
    cc -o program engines.o -Wl,--gc-sections,-S \
        $(pkg-config --static --libs rpcrt-http | sed 's/-l\(rpcrt[a-z-]*\)/-l:lib\1.a/g')
    expect_needed no program
    expect openssl ./program 'pkg-config, static'
    cc -o program engines.o -Wl,--no-as-needed $(pkg-config --libs rpcrt-admin)
    expect mbedtls ./program 'pkg-config, without rpcrt-http'
}

with_make() {
    cat >Makefile <<'END'
PROTOS := m.proto
PROGRAMS := engines
CLIENT_LIBRARY := client
include $(shell pkg-config --variable=makefile rpcrt)
END
    quietly make LDFLAGS=-Wl,--as-needed
    expect openssl ./engines rpcrt.mk
    expect_needed no libclient.so
    # A library gets rpcrt-http only if it calls it, even if that is named.
    quietly make LDFLAGS=-Wl,--no-as-needed RPCRT_PACKAGES=rpcrt-http
    expect_needed no libclient.so
    quietly make LDFLAGS=-Wl,-S RPCRT_STATIC=yes RPCRT_PACKAGES=rpcrt-http
    expect openssl ./engines 'rpcrt.mk, static'
    if nm libclient.so | grep rpcrt_http_tls_engine | grep -v ' w '; then
        echo 'libclient.so has a copy of librpcrt-http'
        failed=1
    fi
    quietly make LDFLAGS=-Wl,--no-as-needed LIBRARY_VERSION=1 RPCRT_PACKAGES=rpcrt-http libclient.so
    expect_needed no libclient.so
    printf '%s\n' '#include <rpcrt/http.h>' 'int enable(void) { return rpcrt_http_enable_clients(); }' >caller.c
    quietly make LIBRARY_VERSION=1 RPCRT_PACKAGES=rpcrt-http LIBRARY_SOURCES=caller.c libclient.so
    expect_needed yes libclient.so
}

with_cmake() {
    cat >CMakeLists.txt <<'END'
cmake_minimum_required(VERSION 4.4)
project(engines C)
add_link_options(-Wl,--as-needed,-S)
find_package(rpcrt REQUIRED)
add_executable(direct engines.c)
target_link_libraries(direct rpcrt::rpcrt rpcrt::http)
add_library(inner STATIC engines.c)
target_link_libraries(inner PRIVATE rpcrt::http)
add_executable(indirect empty.c)
target_link_libraries(indirect inner)
add_library(client SHARED)
rpcrt_generate(TARGET client PROTOS m.proto)
find_package(PkgConfig REQUIRED)
pkg_check_modules(http REQUIRED IMPORTED_TARGET rpcrt-http)
add_executable(checked engines.c)
target_link_libraries(checked PkgConfig::http)
END
    echo 'int unused;' >empty.c
    for static in OFF ON; do
        quietly cmake -B cmake -DCMAKE_PREFIX_PATH="$prefix" -Drpcrt_USE_STATIC_LIBS=$static
        quietly cmake --build cmake
        expect openssl cmake/direct "CMake, static $static"
        expect openssl cmake/indirect "CMake, static $static, through a library"
        expect_needed no cmake/libclient.so
    done
    expect openssl cmake/checked 'pkg_check_modules()'
}

with_meson() {
    cat >meson.build <<'END'
project('engines', 'c')
executable('shared', 'engines.c', dependencies: dependency('rpcrt-http'))
executable('static', 'engines.c', dependencies: dependency('rpcrt-http', static: true))
END
    quietly meson setup meson
    quietly meson compile -C meson
    expect openssl meson/shared Meson
    expect_needed no meson/static
    expect openssl meson/static 'Meson, static'
}

umask 077
quietly openssl req -x509 -newkey ed25519 -nodes -subj /CN=own -keyout own.key -out own.pem
cp "$here/engines.c" .
echo 'syntax = "proto3"; package m; message M {} service S { rpc Get(M) returns (M); }' >m.proto
with_pkg_config
with_make
for system; do
    case $system in
    cmake) with_cmake ;;
    meson) with_meson ;;
    esac
done
exit "$failed"
