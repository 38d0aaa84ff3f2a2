#!/bin/sh
# Creates P-256 certificates for development and tests:
#
#   sh services/run/certs.sh DIR
#
#   DIR/ca.pem ca.key          the certificate authority (CA)
#   DIR/server.pem server.key  for localhost, 127.0.0.1, ::1 and the services
#   DIR/client.pem client.key  common name "dev-client"
#   DIR/member.pem member.key  for a cluster member, as server and client
#   DIR/payment/               paymentd's own CA (ca.pem, ca.key), its server.pem, and
#                              its clients: shop.pem for petstored, operator.pem for payctl
#   DIR/kv/                    a kvd cluster's own CA (ca.pem), and member.pem with
#                              member.key, with which members authenticate each other
#   DIR/test/                  special cases for tests, mostly invalid; see below
#
# Does nothing if this version of the script has filled DIR, and server.pem is valid for
# another week. Only the owner can read the keys, except for test/open.key.
# Not for production: the CA's key is stored next to the certificates that it signs.
set -eu

say() {
    printf 'certs: %s\n' "$*" >&2
}

[ $# -eq 1 ] || { say "usage: certs.sh DIR"; exit 2; }
command -v openssl >/dev/null || { say "openssl is not installed"; exit 1; }
umask 077
mkdir -p "$1"
out=$(cd "$1" && pwd)
sum=$(sha256sum <"$0")

up_to_date() {
    [ "$(cat "$out/stamp" 2>/dev/null)" = "$sum" ] &&
        openssl x509 -checkend 604800 -noout -in "$out/server.pem" >/dev/null 2>&1
}

# Take a lock, because several programs may ask for the same folder at once.
exec 9>"$out/.lock"
flock 9
if up_to_date; then
    exit 0
fi

new=$out/.new
rm -rf "$new"
mkdir -p "$new/test" "$new/payment" "$new/kv" "$new/db"
trap 'rm -rf "$new"' EXIT
cd "$new"

run() {
    if ! "$@" 2>"$new/log" 9>&-; then
        cat "$new/log" >&2
        say "failed: $*"
        exit 1
    fi
}

# Print midnight of the day that is $1 days from now, in the format that `openssl ca` expects.
day() {
    date -u -d "@$(($(date +%s) + $1 * 86400))" +%Y%m%d000000Z
}
yesterday=$(day -1)
next_year=$(day 365)

# Use this configuration instead of the machine's own.
cat >db/config <<CONFIG
[req]
distinguished_name = any
[ca]
default_ca = own
[own]
database = $new/db/index.txt
new_certs_dir = $new/db
default_md = sha256
policy = any
rand_serial = yes
unique_subject = no
[any]
commonName = supplied
organizationName = optional
organizationalUnitName = optional
[list]
authorityKeyIdentifier = keyid
CONFIG
export OPENSSL_CONF="$new/db/config"

# key FILE: create the private key FILE.key.
key() {
    run openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 \
        -out "$1.key"
}
ed25519_key() {
    run openssl genpkey -algorithm ED25519 -out "$1.key"
}

# authority FILE NAME [KEY]: create a self-signed CA. The function KEY creates its key.
authority() {
    "${3:-key}" "$1"
    run openssl req -new -x509 -key "$1.key" -subj "/CN=$2" -days 365 -sha256 \
        -addext basicConstraints=critical,CA:TRUE \
        -addext keyUsage=critical,keyCertSign,cRLSign -out "$1.pem"
}

# sign BY FILE NAME EXTENSIONS [FROM [UNTIL]]: have the CA called BY issue a certificate
# for FILE.key. EXTENSIONS are separated by ";".
sign() {
    : >db/index.txt
    printf '%s\n' "basicConstraints=critical,CA:FALSE;$4" | tr ';' '\n' \
        >db/extensions
    run openssl req -new -key "$2.key" -subj "/CN=$3" -out db/request
    run openssl ca -batch -notext -extfile db/extensions \
        -cert "$1.pem" -keyfile "$1.key" -startdate "${5:-$yesterday}" \
        -enddate "${6:-$next_year}" -in db/request -out "$2.pem"
}

server='extendedKeyUsage=serverAuth'
client='extendedKeyUsage=clientAuth'
both='extendedKeyUsage=serverAuth,clientAuth'
local='subjectAltName=DNS:localhost,IP:127.0.0.1,IP:::1'
services='DNS:kvd,DNS:paymentd,DNS:petstored'

authority ca 'rpcrt development'
key server
sign ca server kvd "$server;$local,$services"
key client
sign ca client dev-client "$client"
key member
sign ca member kvd "$both;$local,$services"

# paymentd accepts only clients whose certificates its own CA has signed.
authority payment/ca 'rpcrt development, payment'
key payment/server
sign payment/ca payment/server paymentd "$server;$local,DNS:paymentd"
key payment/shop
sign payment/ca payment/shop petstored "$client"
key payment/operator
sign payment/ca payment/operator payctl "$client"

# Members of a cluster call each other, so each is server and client.
authority kv/ca 'rpcrt development, cluster'
key kv/member
sign kv/ca kv/member kvd \
    "extendedKeyUsage=serverAuth,clientAuth;$local,DNS:kvd"

# An untrusted CA, and certificates that it has signed.
authority test/other-ca 'somebody else'
key test/other-server
sign test/other-ca test/other-server kvd "$server;$local"
key test/other-client
sign test/other-ca test/other-client intruder "$client"
key test/other-member
sign test/other-ca test/other-member kvd "$both;$local"

# Certificates that have expired, or aren't valid yet.
key test/expired-server
sign ca test/expired-server kvd "$server;$local" 20200101000000Z 20210101000000Z
key test/expired-client
sign ca test/expired-client dev-client "$client" 20200101000000Z 20210101000000Z
key test/expired-member
sign ca test/expired-member kvd "$both;$local" 20200101000000Z 20210101000000Z
key test/future-server
sign ca test/future-server kvd "$server;$local" 20480101000000Z 20490101000000Z
key test/future-client
sign ca test/future-client dev-client "$client" 20480101000000Z 20490101000000Z

# Certificates for another host, without IP addresses, without any alternative name, and
# with an IP address written as a DNS name.
key test/elsewhere-server
sign ca test/elsewhere-server elsewhere.example \
    "$server;subjectAltName=DNS:elsewhere.example,IP:192.0.2.7"
key test/dns-server
sign ca test/dns-server kvd "$server;subjectAltName=DNS:localhost"
key test/cn-server
sign ca test/cn-server localhost "$server"
key test/textual-server
sign ca test/textual-server 127.0.0.1 "$server;subjectAltName=DNS:127.0.0.1"

# A name that could forge a line in a log.
key test/newline-client
sign ca test/newline-client "dev
client" "$client"

# Certificates signed by an intermediate CA. Each file contains the chain.
key test/middle
sign ca test/middle 'rpcrt middle' 'keyUsage=critical,keyCertSign'
sed 's/CA:FALSE/CA:TRUE/' db/extensions >db/extensions.ca
run openssl ca -batch -notext -extfile db/extensions.ca \
    -cert ca.pem -keyfile ca.key -startdate "$yesterday" -enddate "$next_year" \
    -in db/request -out test/middle.pem
key test/chain-server
sign test/middle test/chain-server kvd "$server;$local"
cat test/middle.pem >>test/chain-server.pem
key test/chain-client
sign test/middle test/chain-client dev-client "$client"
cat test/middle.pem >>test/chain-client.pem

# A renewed certificate, with a new key for the same names.
key test/renewed
sign ca test/renewed kvd "$both;$local,$services"

# A device's certificate, and revocation lists for it and the intermediate CA: a current
# list, an expired list, and a forged list signed with another key under the CA's name.
key test/device
sign ca test/device 'device-7/O=Fleet/OU=north/OU=meters' \
    "$client;subjectAltName=critical,URI:spiffe://fleet.example/device/7,\
DNS:d7.fleet.example,DNS:d7,IP:192.0.2.7,IP:2001:db8::7,email:d7@fleet.example"
authority db/impostor 'rpcrt development'
as() {
    by=$1
    shift
    run openssl ca -cert "$by.pem" -keyfile "$by.key" "$@"
}
as ca -gencrl -crldays 365 -out test/crl-empty.pem
as ca -revoke test/device.pem
as ca -revoke test/middle.pem
as ca -gencrl -crldays 365 -crlexts list -out test/crl.pem
as ca -gencrl -crl_lastupdate 20200101000000Z -crl_nextupdate 20210101000000Z \
    -out test/crl-expired.pem
as db/impostor -gencrl -crldays 365 -out test/crl-forged.pem

# Ed25519 certificates, which mbedTLS can't read.
authority test/ed25519-ca 'rpcrt development, Ed25519' ed25519_key
ed25519_key test/ed25519-server
sign test/ed25519-ca test/ed25519-server kvd "$server;$local"
ed25519_key test/ed25519-client
sign test/ed25519-ca test/ed25519-client dev-client "$client"
cat test/ed25519-ca.pem ca.pem >test/mixed-ca.pem

# RSA certificates: one with a normal key, and one with a key that is too short.
run openssl genpkey -algorithm RSA -pkeyopt rsa_keygen_bits:2048 \
    -out test/rsa-server.key
sign ca test/rsa-server kvd "$server;$local"
run openssl genpkey -algorithm RSA -pkeyopt rsa_keygen_bits:1024 \
    -out test/weak-server.key
sign ca test/weak-server kvd "$server;$local"

# Unusable files: encrypted, in the wrong format, corrupt or world-readable.
run openssl pkey -in server.key -aes-256-cbc -passout pass:secret \
    -out test/encrypted.key
run openssl ec -in server.key -aes-256-cbc -passout pass:secret \
    -out test/encrypted-old.key
run openssl x509 -in server.pem -outform DER -out test/server.der
printf 'hello\n' >test/text.pem
: >test/empty.pem
{
    cat ca.pem
    printf '%s\n' '-----BEGIN CERTIFICATE-----' 'AAAA' \
        '-----END CERTIFICATE-----'
} >test/broken.pem
cp server.pem test/cert.key
cp server.key test/open.key
chmod 644 test/open.key

rm -rf db log
find . -name '*.pem' -exec chmod 644 {} +
rm -rf "$out/test" "$out/payment" "$out/kv" "$out"/*.pem "$out"/*.key
mv test payment kv ./*.pem ./*.key "$out"
printf '%s\n' "$sum" >"$out/stamp"
