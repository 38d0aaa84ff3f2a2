#!/bin/sh
# A library without TLS: it needs no mbedTLS, serves and calls by ipc://, and refuses
# addresses with TLS by a text that names the reason. The same for HTTPS=no, OpenSSL and grpc://.
#   sh tests/packaging/without_tls.sh BUILD
# BUILD has the release build. The programs go to BUILD/no-tls.
set -eu
cd "$(dirname "$0")/../.."

out=$1/no-tls
program=$out/tests/small/call
# Start from the release build's objects: TLS=no changes which of them are linked, not their flags.
# The paths in their .d files have to follow.
rm -rf "$out"
mkdir -p "$out/obj/gen"
cp -a "$1"/release/flags "$1"/release/nng* "$1"/release/llhttp-kind "$out"
cp -a "$1/release/obj/rpcrt" "$out/obj"
[ ! -d "$1/release/obj/llhttp" ] || cp -a "$1/release/obj/llhttp" "$out/obj"
for name in explorer google http; do
    cp -a "$1/release/obj/gen/$name" "$out/obj/gen"
done
find "$out/obj" -name '*.d' -exec sed -i "s|$1/release/|$out/|g" {} +
make PACKAGES=own BUILD="$1" O="$out" VARIANT=release TLS=no "$program"

folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
[ "$("$program" "ipc://$folder/socket")" = hello ]
if ldd "$program" | grep mbed; then
    echo 'without-tls: it needs mbedTLS' >&2
    exit 1
fi
if "$program" tls+tcp://127.0.0.1:0 2>"$folder/why" || ! grep 'TLS=no' "$folder/why"; then
    echo 'without-tls: an address with TLS is not refused as it should be' >&2
    cat "$folder/why"
    exit 1
fi
echo 'without-tls: calls by ipc://, and says what it has not'

program=$out/tests/small/without-openssl
make PACKAGES=own BUILD="$1" O="$out" VARIANT=release HTTPS=no "$program"
if ldd "$program" | grep -E 'lib(ssl|crypto)'; then
    echo 'without-tls: with HTTPS=no, it needs OpenSSL' >&2
    exit 1
fi
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=ca \
    -keyout "$folder/ca.key" -out "$folder/ca.pem" 2>/dev/null
"$program" "$folder" "$folder/ca.pem"
echo 'without-tls: with HTTPS=no, gRPC and Connect work, and errors name the setting'
