#!/bin/sh
# Parallel TLS handshakes and calls succeed, with an RSA key at both ends. This matters for an
# mbedTLS without MBEDTLS_THREADING_C, such as conda-forge's; Debian's has its own locks.
#   sh tests/packaging/handshakes.sh PREFIX
#   sh tests/packaging/handshakes.sh PROGRAM
# PREFIX has an installation of rpcrt; the script compiles handshakes.c with it, and honours CC,
# CFLAGS, LDFLAGS and PKG_CONFIG_PATH. PROGRAM is handshakes.c, compiled with tests/bench/echo.proto.
# Needs openssl and a C compiler; with PREFIX also protoc and pkg-config.
set -eu
tests=$(cd "$(dirname "$0")/.." && pwd)
program=$(realpath "$1")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

if [ -d "$program" ]; then
    prefix=$program
    program=$work/handshakes
    export PKG_CONFIG_PATH="$prefix/lib/pkgconfig${PKG_CONFIG_PATH:+:$PKG_CONFIG_PATH}"
    PATH=$prefix/bin:$PATH protoc -I"$tests" -I"$prefix/include" --rpcrt_out=. bench/echo.proto
    # shellcheck disable=SC2046,SC2086 # several words each
    ${CC:-cc} ${CFLAGS:-} -I. -pthread -o "$program" "$tests/packaging/handshakes.c" bench/*.c \
        ${LDFLAGS:-} -Wl,-rpath,"$prefix/lib" $(pkg-config --cflags --libs --static rpcrt)
fi

# certificate NAME OPTION...: write NAME.pem and NAME.key.
certificate() {
    name=$1
    shift
    openssl req -config /dev/null -x509 -newkey rsa:2048 -nodes -days 1 -subj "/CN=$name" \
        -keyout "$name.key" -out "$name.pem" "$@" 2>log || { cat log >&2 && exit 1; }
}
umask 077
certificate ca -addext basicConstraints=CA:true
certificate peer -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:127.0.0.1 \
    -CA ca.pem -CAkey ca.key
${CC:-cc} -shared -fPIC -o overlap.so "$tests/packaging/overlap.c" -ldl
LD_PRELOAD=$work/overlap.so "$program" ca.pem peer.pem peer.key
