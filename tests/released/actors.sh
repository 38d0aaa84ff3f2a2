#!/bin/sh
# Checks that today's actors and the last release's share a system, as during an upgrade.
#   sh tests/released/actors.sh PROGRAMS
# PROGRAMS is the folder with kvd, kvctl and fleet. build.sh builds the release from git.
set -eu
PATH=$(cd "$1" && pwd):$PATH
here=$(cd "$(dirname "$0")" && pwd)
commit=$(basename "$(dirname "$here"/*/interface)")
if ! git -C "$here" cat-file -e "$commit^{commit}" 2>/dev/null; then
    echo "actors: skipped: this clone does not have commit $commit"
    exit 77
fi
sh "$here/build.sh" "$commit" lib/librpcrt.a lib/librpcrt-actor.a bin/protoc-gen-rpcrt
old=$(cd "${BUILD:-build}/released/$commit" && pwd)
# shellcheck source=tests/released/box.sh
. "$here/box.sh"
n=500
export FLEET_LEASE_MS=3000

protoc -I"$top/tests/idl" -I"$old/idl" -I/usr/include --rpcrt_opt=actors --rpcrt_out=. \
    --plugin="$old/build/release/bin/protoc-gen-rpcrt" actors/fleet.proto
"${CC:-gcc}" -I. -I"$old/rpcrt/include" -o old "$top/tests/support/fleet/main.c" actors/*.c \
    "$old/build/release/lib/librpcrt-actor.a" "$old/build/release/lib/librpcrt.a" \
    -lprotobuf-c -lmbedtls -lmbedx509 -lmbedcrypto -pthread

# start PROGRAM NAME: set $host to a process that listens at ipc://NAME.
start() {
    setpriv --pdeathsig KILL "$1" serve "ipc://$2" ipc://kv >"$2.address" 2>"$2.log" &
    host=$!
    until [ -s "$2.address" ]; do
        kill -0 "$host" || fail "$2 doesn't start: $(cat "$2.log")"
        sleep 0.02
    done
}

# eventually COMMAND...: repeat it while shards move.
eventually() {
    tries=0
    until "$@"; do
        tries=$((tries + 1))
        [ "$tries" -lt 600 ] || fail "never true: $*"
        sleep 0.1
    done
}

hosts() { kvctl range --prefix fleet/shard/ | grep -q "ipc://$1"; }
sum_is() { [ "$(fleet "$1" "ipc://$2" 0 $n 2>>client.log)" = "$3" ]; }
is_delivered() { [ -z "$(kvctl range --prefix fleet/message/)" ]; }

# arm NAME SECONDS: give each meter a timer, which writes to the next meter.
arm() {
    eventually env FLEET_KEY="arm-$1-$2" FLEET_RELAY=1 FLEET_AT_MS=$((($(date +%s) + $2) * 1000)) \
        fleet Arm "ipc://$1" 0 $n >/dev/null 2>>client.log
}

# rung NAME TIMES: check that each meter has counted so often.
rung() {
    eventually is_delivered
    eventually sum_is Get "$1" $(($2 * n))
}

# Each version recognises the other's outcomes, and delivers the other's messages.
start ./old first
first=$host
export FLEET_KEY=reading
eventually sum_is Add first $n
start fleet second
eventually hosts second
eventually sum_is Add second $n
unset FLEET_KEY
arm second 0
rung first 2

# Each takes over the other's timers: after a crash, and after a stop.
arm first 2
kill -KILL "$first"
rung second 3
arm second 2
kill "$host"
wait "$host"
start ./old third
rung third 4
kill "$host"
wait "$host"
[ -z "$(kvctl range --prefix fleet/aside/)" ] || fail "messages were put aside"
