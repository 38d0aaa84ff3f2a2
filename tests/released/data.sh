#!/bin/sh
# What released versions stored opens, whole: keys, history, orders and money.
#   sh tests/released/data.sh PROGRAMS [FILE...]
# PROGRAMS is the folder of the programs. FILE is COMMIT/LEVEL.tar.xz beside this
# script, which write.sh made; without, it opens all. Stops at what fails and says
# what it is; ends with 0 if nothing does.
# local.tar.xz has a pet shop's data on one kvd, and raft.tar.xz on a cluster of three. Both have
# the tools' output at the time.
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../runner/evidence.sh"

# Members of a cluster keep their ports: in a network of its own they are free.
if [ -z "${RELEASED_NET:-}" ]; then
    for flags in -n -rn; do
        if unshare "$flags" ip link set lo up 2>/dev/null; then
            RELEASED_NET=own exec unshare "$flags" sh "$0" "$@"
        fi
    done
else
    ip link set lo up
fi

PATH=$(cd "$1" && pwd):$PATH
here=$(cd "$(dirname "$0")/.." && pwd)
scripts=$here/../services/run
shift
if [ $# -eq 0 ]; then
    # shellcheck disable=SC2046 # several words
    set -- $(cd "$here/released" && ls ./*/local.tar.xz ./*/raft.tar.xz)
fi
dir=$(mktemp -d)
three_daemons=
what=certificates
# shellcheck source=services/run/show.sh
. "$scripts/show.sh"

finish() {
    last=$?
    keep_evidence "$last" "$dir"
    if [ "$last" -ne 0 ]; then
        echo "data: failed: $what; the last lines of the logs:" >&2
        tail -q -n 3 "$dir"/now/*.log >&2 || true
    fi
    for name in $three_daemons; do
        daemon_stop "$name" KILL
    done
    rm -rf "$dir"
    exit "${crashed:-$last}"
}
trap finish EXIT
trap 'exit 130' INT TERM

# Whether somebody has a port of the cluster that lies here.
ports_taken() {
    sed -n 's/.*--peer-listen .*:\([0-9]*\) .*/\1/p' kvd-?.sh |
        xargs printf ':%04X [0-9A-F]*:0000 0A\n' | grep -q -f - /proc/net/tcp
}

# found NAME COMMAND...: it prints what it did when the data was written.
found() {
    what="$data: $1"
    expected=found/$1
    shift
    "$@" >now
    cmp -s "$expected" now || {
        diff "$expected" now | cut -c 1-160 | head -n 10
        exit 1
    }
}

# there NAME COMMAND...: it prints each line that clients had been told, and maybe
# others.
there() {
    what="$data: $1, but not there"
    told=found/$1
    shift
    "$@" >now
    sort now | comm -23 "$told" - >lost
    [ ! -s lost ] || {
        head -n 10 lost
        exit 1
    }
}

# All keys, as they were when found/ was written; to older data nobody wrote after that.
range_then() {
    kvctl "$@" range ${latest:+--revision "$latest"}
}

open_store() {
    what="$data: the store opens"
    store_start
    export KVCTL_ADDRESS="$kv" KVCTL_TOKEN_FILE=kv-shop.token \
        KVCTL_TLS_CA=certs/ca.pem KVCTL_TLS_CERT=certs/client.pem \
        KVCTL_TLS_KEY=certs/client.key
    found shop range_then --timeout 20s
    found before kvctl range --revision "$(cat found/revision)"
    found payment range_then --token-file kv-payment.token
    found stored kvctl load "$(cat stored.key)"
    if [ -e found/quotas ]; then
        found quotas sh -c 'kvctl --token-file kv-keeper.token quota | cut -f 1,3'
    fi
    if [ -e found/acknowledged ]; then
        there acknowledged sh -c 'kvctl range --prefix writer/ | cut -f 1,2'
    fi
}

open_shop() {
    what="$data: payment and shop start on it"
    start_two
    export PETCTL_SESSION_FILE=session
    if [ -e found/bought ]; then
        open_killed_shop
    else
        found books payctl books
    fi
    what="$data: a customer logs in"
    petctl login ann --password-file ann.password >/dev/null
    if [ -e found/bought ]; then
        there bought sh -c 'petctl orders | grep PAID | cut -f 1'
        what="$data: staff log in"
        petctl login sam --password-file sam.password >/dev/null
        there bought sh -c "petctl orders --customer '*' | cut -f 1"
    else
        found orders sh -c 'petctl orders | grep PAID'
    fi
}

# A purchase was under way.
open_killed_shop() {
    what="$data: all accounts together are zero"
    payctl books | grep -q 'sum 0.00'
    found photo petctl picture cat-miso
    what="$data: a session of then, which is for a year"
    [ -z "$(find session -mtime -360)" ] || petctl cart >/dev/null
}

open_snapshot() {
    what="$data: a snapshot is restored"
    tls_kvd kvd --data new --restore snapshot --restore-wait-ms 0
    export KVCTL_ADDRESS="$kv"
    found shop kvctl range
    daemon_stop kvd TERM
}

shop_flags='--rescue-after-ms 1000 --hash-memory 64K'
certs=${BUILD:-$here/../build}/certs
sh "$scripts/certs.sh" "$certs"
certs=$(cd "$certs" && pwd)
for data in "$@"; do
    LEVEL=$(basename "$data" .tar.xz)
    # shellcheck source=services/run/store.sh
    . "$scripts/store.sh"
    # shellcheck source=services/run/three.sh
    . "$scripts/three.sh"
    rm -rf "$dir/now"
    mkdir "$dir/now"
    cd "$dir/now"
    # BusyBox's tar can't unpack sparse files.
    /usr/bin/python3 -W ignore -m tarfile -e "$here/released/$data"
    cp -r "$certs" certs
    MODEL=$(cat model 2>/dev/null || echo calls)
    latest=$(cat found/latest 2>/dev/null || true)
    if [ "$LEVEL" = raft ] && ports_taken; then
        echo "$data: skipped: its ports are taken, and there is no unshare -n"
        continue
    fi
    if [ "$LEVEL" = raft ]; then # the scripts that start members name a folder
        sed -i "s|$(sed -n "s/^cd '\([^']*\)'.*/\1/p" kvd-1.sh)|$PWD|g" kvd-?.sh
    fi
    open_store
    open_shop
    stop_three >/dev/null
    [ ! -e snapshot ] || open_snapshot
done
