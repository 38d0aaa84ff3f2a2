#!/bin/sh
# The way that a program is linked decides its TLS engine, unless it chooses one.
#   sh tests/packaging/engines.sh OUTPUT
# OUTPUT is build/release, with the libraries.
# shellcheck disable=SC2086 # $static and $others have several words
set -eu
top=$(cd "$(dirname "$0")/../.." && pwd)
lib=$(cd "$1/lib" && pwd)
others=$(sh "$top/tests/support/libraries.sh" "$1")
static="-Wl,--gc-sections,-S $lib/librpcrt-http.a $lib/librpcrt.a $others"
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
export LD_LIBRARY_PATH="$lib:$dir"
failed=0

link() {
    how=$*
    "${CC:-gcc}" -o program -L"$lib" "$@"
}

# expect ENGINES STEP...: the last program that was linked prints these engines.
expect() {
    wanted=$1
    shift
    got=$(./program "$@" | xargs)
    if [ "$got" != "$wanted" ]; then
        echo "linked with $how, the steps '$*' give '$got' instead of '$wanted'"
        failed=1
    fi
}

umask 077
openssl req -x509 -newkey ed25519 -nodes -subj /CN=own -keyout own.key -out own.pem 2>openssl.log
"${CC:-gcc}" -I"$top/rpcrt/include" -fPIC -c -o plain.o "$top/tests/packaging/engines.c"
"${CC:-gcc}" -I"$top/rpcrt/include" -DWITH_HTTP -c -o http.o "$top/tests/packaging/engines.c"

for libraries in '-Wl,--as-needed -lrpcrt-http -lrpcrt' "$static"; do
    link http.o $libraries
    expect 'openssl mbedtls openssl' listen mbedtls listen openssl listen
    # Without the other flags of the package rpcrt-http, the linker leaves out a library that isn't called.
    link plain.o $libraries
    expect 'mbedtls mbedtls mbedtls' listen load listen mbedtls listen
    expect mbedtls load listen
done

link plain.o -Wl,--as-needed,-u,rpcrt_http_keep -lrpcrt-http-keep -lrpcrt-http -lrpcrt
expect 'openssl mbedtls' listen mbedtls listen

link plain.o -Wl,--no-as-needed -lrpcrt -lrpcrt-http
expect openssl listen

# A module with a private librpcrt doesn't take the engine of its host's.
"${CC:-gcc}" -shared -o module.so plain.o -Wl,--exclude-libs,ALL $static
link -Wl,--no-as-needed module.so -lrpcrt-http -lrpcrt
expect mbedtls listen
exit "$failed"
