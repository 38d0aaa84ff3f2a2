#!/bin/sh
# The part of booted.sh that runs in the container. /srv has the packages.
set -eu
cd /srv
[ "$(systemd-detect-virt --container)" = systemd-nspawn ]

export DEBIAN_FRONTEND=noninteractive
export KVCTL_ADDRESS=ipc:///run/kvd/socket KVCTL_TOKEN_FILE=operator.token
export PETCTL_ADDRESS=connect://127.0.0.1:7080

fail() {
    echo "booted: $*"
    exit 1
}

# expect PROPERTY VALUE UNIT...
expect() {
    property=$1 value=$2
    shift 2
    for unit; do
        [ "$(systemctl show -P "$property" "$unit")" = "$value" ] || fail "$unit: $property isn't $value"
    done
}

# With the same version, dpkg runs the same scripts as for an upgrade.
install_packages() {
    apt-get -q -y install --no-install-recommends --reinstall ./*.deb
}

serves() {
    [ "$(kvctl --timeout 60s get colour)" = blue ] || fail 'the store has lost its key'
    petctl --timeout 60s list
}

# token FILE TOKENS COMMAND...
token() {
    file=$1 tokens=$2
    shift 2
    "$@" >new
    head -n 1 new >"$file"
    tail -n 1 new >>"$tokens"
}

# give DAEMON FILE NAME
give() {
    install -D -m 0400 -o "$1" "$2" "/etc/rpcrt/$1/$3"
}

# -- a first installation -------------------------------------------------------

install_packages
expect UnitFileState disabled kvd paymentd petstored kvd.socket petstored.socket
expect ActiveState inactive kvd paymentd petstored kvd.socket petstored.socket

umask 077
token operator.token kvd.tokens kvctl token new ops --operator
token payment.token kvd.tokens kvctl token new payment
token shop.token kvd.tokens kvctl token new shop
token merchant.token pay.tokens payctl token new merchant shop
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=ca -keyout ca.key -out ca.pem
openssl req -x509 -CA ca.pem -CAkey ca.key -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
    -subj /CN=server -addext subjectAltName=IP:127.0.0.1 -addext extendedKeyUsage=serverAuth,clientAuth \
    -addext basicConstraints=critical,CA:FALSE -keyout server.key -out server.pem
give kvd kvd.tokens tokens
give paymentd payment.token kv-token
give paymentd pay.tokens tokens
for file in ca.pem server.pem server.key; do
    give paymentd "$file" "$file"
done
give petstored shop.token kv-token
give petstored merchant.token payment-token
give petstored ca.pem payment-ca.pem
give petstored server.pem payment-client.pem
give petstored server.key payment-client.key

echo KVD_MISSPELT=1 >/etc/default/kvd
! systemctl start kvd || fail 'kvd starts with an unknown variable'
systemctl stop kvd
journalctl --sync
journalctl -p warning -u kvd | grep KVD_MISSPELT || fail 'a usage error has no priority'
rm /etc/default/kvd

systemctl enable --now kvd
! systemctl start paymentd || fail 'paymentd starts without secrets'
systemctl stop paymentd
journalctl --sync
journalctl -p warning -u paymentd | grep 'secrets: no secret' || fail "the log doesn't name the missing secrets"
payctl secret new first >/etc/rpcrt/paymentd/secrets
systemctl enable --now paymentd petstored
kvctl --timeout 60s put colour blue
serves

# -- reload ---------------------------------------------------------------------

for file in kvd/tokens paymentd/server.key petstored/payment-token; do
    daemon=${file%/*}
    pid=$(systemctl show -P MainPID "$daemon")
    mv "/etc/rpcrt/$file" away
    ! systemctl reload "$daemon" || fail "a reload succeeds without $file"
    mv away "/etc/rpcrt/$file"
    systemctl reload "$daemon"
    expect MainPID "$pid" "$daemon"
done

# -- an upgrade with socket activation ------------------------------------------

echo KVD_LISTEN=fd://kvd >/etc/default/kvd
echo PETSTORED_LISTEN=http+fd://shop >/etc/default/petstored
systemctl stop kvd petstored
systemctl enable --now kvd.socket petstored.socket
serves

systemctl show -P InvocationID kvd.socket petstored.socket >sockets
systemctl show -P InvocationID kvd paymentd petstored | grep . >services
install_packages
systemctl show -P InvocationID kvd.socket petstored.socket | cmp - sockets || fail 'an upgrade closes a socket'
expect ActiveState active kvd paymentd petstored kvd.socket petstored.socket
expect UnitFileState enabled kvd paymentd petstored kvd.socket petstored.socket
! systemctl show -P InvocationID kvd paymentd petstored | grep -Ff services || fail 'an old daemon still runs'
serves

# -- removal --------------------------------------------------------------------

apt-get -q -y remove kvd paymentd petstored >removal 2>&1
! grep 'can still be activated' removal || fail 'a client can start a daemon that is being removed'
expect ActiveState inactive kvd paymentd petstored kvd.socket petstored.socket
install_packages
# apt may set up a service before the store. Its first start then fails, and systemd repeats it.
for daemon in paymentd petstored; do
    for _ in $(seq 600); do
        [ "$(systemctl show -P ActiveState "$daemon")" = activating ] || break
        sleep 0.2
    done
done
expect ActiveState active kvd paymentd petstored kvd.socket petstored.socket
serves

apt-get -q -y purge kvd paymentd petstored
! find /etc/systemd/system -xtype l | grep . || fail 'a purged unit stays enabled'
[ -s /var/lib/kvd/data.mdb ] || fail 'a purge deletes the store'
touch passed
