#!/bin/sh
# Play the cases of Connect's conformance tests to a server, or have a client play them,
# which are started as their runner does it.
#   sh tests/interop/conformance.sh PROGRAM [ARGUMENT...]
#   sh tests/interop/conformance.sh reference     one that others wrote: it passes
#   sh tests/interop/conformance.sh client PROGRAM [ARGUMENT...]
# The cases are this project's own. They cover all protocols, with and without gzip, TLS and client
# certificates. The programs are conformance-server and conformance-client, which Connect's runner
# can start too. The client makes 1,600 calls over gRPC and Connect, with both HTTP versions and
# both formats, to a connect-node server and to one that gives wrong replies.
set -eu
clients=$(cd "$(dirname "$0")" && pwd)/clients
BUILD=$(cd "${BUILD:-build}" && pwd)
export BUILD
sh "$clients/setup.sh" node
certs=$(mktemp -d)
trap 'rm -rf "$certs"' EXIT
trap 'exit 130' HUP INT TERM

# self_signed NAME USE: as the runner makes them.
self_signed() {
    openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj "/CN=conformance $1" \
        -addext basicConstraints=critical,CA:FALSE \
        -addext keyUsage=critical,digitalSignature,keyEncipherment \
        -addext "extendedKeyUsage=$2" -addext subjectAltName=IP:127.0.0.1,DNS:localhost \
        -keyout "$certs/$1.key" -out "$certs/$1.pem" 2>/dev/null
}
self_signed server serverAuth
self_signed client clientAuth

play() {
    node --no-deprecation --preserve-symlinks --preserve-symlinks-main "$@"
}
reference=$BUILD/interop/node/reference-conformance.js
case $1 in
client)
    shift
    play "$BUILD/interop/node/conformance-client.js" "$certs" "$reference" "$@"
    exit
    ;;
reference)
    set -- node --no-deprecation --preserve-symlinks --preserve-symlinks-main "$reference"
    ;;
esac
play "$BUILD/interop/node/conformance.js" "$certs" "$@"
