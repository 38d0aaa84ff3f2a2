#!/bin/sh
# A shop with actors calls a peer at a plain network address only if it has a flag for that.
# It runs in a network namespace that has only loopback, where 0.0.0.0 stands for another machine.
#   sh tests/access/peers.sh BIN
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../runner/evidence.sh"

if [ "${PEERS_INSIDE:-}" != 1 ]; then
    if ! unshare -rn ip link set lo up 2>/dev/null; then
        echo 'peers: skipped: no network namespace'
        exit 77
    fi
    PEERS_INSIDE=1 exec unshare -rn sh "$0" "$1"
fi
ip link set lo up

PATH=$(cd "$1" && pwd):$PATH
dir=$(mktemp -d)
servers=
finish() {
    code=$?
    keep_evidence "$code" "$dir"
    # shellcheck disable=SC2086 # several words
    [ -z "$servers" ] || kill -KILL $servers 2>/dev/null || true
    rm -rf "$dir"
    exit "$code"
}
trap finish EXIT
cd "$dir"
umask 077
echo 'sam password-of-sam' >staff
export PETCTL_SESSION_FILE=session

fail() {
    echo "peers: $*" >&2
    tail -n 5 ./*.log >&2
    exit 1
}

start() { # NAME COMMAND...
    name=$1
    shift
    "$@" --listen "ipc://$name" >"$name.log" 2>&1 &
    servers="$servers $!"
    until grep -qs 'listening on ipc' "$name.log"; do
        kill -0 $! 2>/dev/null || fail "$name doesn't start"
        sleep 0.05
    done
}

shop() { # NAME FLAG...
    name=$1
    shift
    start "$name" petstored --model actors --kv ipc://kv --payment ipc://nobody --staff staff --hash-memory 8K "$@"
}

# Each pet is an actor. Of 30, the first shop has some.
n_pets=0
add_pets() { # SHOP TIMEOUT
    for _ in $(seq 30); do
        n_pets=$((n_pets + 1))
        petctl --address "ipc://$1" --timeout "$2" add --id "cat-$n_pets" --species cat --name Cat --price 1 \
            >petctl.log 2>&1 || return 1
    done
}

start kv kvd --engine memory --no-auth
shop first --peer-listen tcp://0.0.0.0:7100 --insecure-plaintext
for flag in insecure-plaintext payment-insecure-plaintext; do
    shop "$flag" "--$flag"
    echo password-of-sam | petctl --address "ipc://$flag" login sam >petctl.log 2>&1 || fail 'no login'
    add_pets "$flag" 60s || fail "--$flag doesn't permit the peer"
    kill $!
    wait $! || fail "the shop with --$flag exited with $?"
    servers=${servers% *}
done

shop lenient --strict=false
echo password-of-sam | petctl --address ipc://lenient login sam >petctl.log 2>&1 || fail 'no login'
end=$(($(date +%s) + 180))
until grep -q 'plain text would leave this machine' lenient.log; do
    ! add_pets lenient 5s || fail '--strict=false permits the peer'
    [ "$(date +%s)" -lt "$end" ] || fail "the log doesn't say why the calls fail"
done
echo 'peers: all well'
