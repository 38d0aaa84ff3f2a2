#!/bin/sh
# A primary and its replica are upgraded from a released version and downgraded again, one server
# at a time, while clients write. Each mixture of versions takes writes and a promotion, and both
# servers have every acknowledged change in the end.
#   sh tests/released/pair.sh PROGRAMS OLD_PROGRAMS
# members.sh runs this for each release that it builds.
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../runner/evidence.sh"

now=$(cd "$1" && pwd)
old=$(cd "$2" && pwd)
dir=$(mktemp -d)
cd "$dir"
PATH=$now:$PATH
unset KVCTL_ADDRESS KVCTL_TOKEN_FILE # members.sh sets these for its cluster
a=ipc://$dir/a.sock b=ipc://$dir/b.sock

finish() {
    last=$?
    keep_evidence "$last" "$dir"
    : >stop
    for server in a b; do
        [ ! -e $server.pid ] || kill -KILL "$(cat $server.pid)" 2>/dev/null || true
        [ "$last" -eq 0 ] || tail -n 8 $server.log >&2
    done
    wait
    rm -rf "$dir"
    exit "$last"
}
trap finish EXIT
trap 'exit 130' INT TERM

# Repeat a command until it succeeds, for up to a minute.
await() {
    until_s=$(($(date +%s) + 60))
    until "$@" >problem 2>&1; do
        if [ "$(date +%s)" -gt "$until_s" ]; then
            echo "pair: gave up on $*: $(cat problem)" >&2
            exit 1
        fi
        sleep 0.05
    done
}

# Stop a server if it runs, and start it from a folder of programs: start a|b FOLDER
start() {
    name=$1 programs=$2
    if [ -e "$name.pid" ]; then
        kill "$(cat "$name.pid")"
        wait "$(cat "$name.pid")"
    fi
    case $name in
    a) set -- --role primary --ack semi-sync --replica "$b" ;;
    b) set -- --role replica --of "$a" ;;
    esac
    "$programs/kvd" --data "$name" --no-auth --listen "ipc://$dir/$name.sock" "$@" >>"$name.log" 2>&1 &
    echo $! >"$name.pid"
}

writer() {
    i=0
    while [ ! -e stop ]; do
        i=$((i + 1))
        if kvctl --address "$a,$b" --timeout 2s put "$1/$i" "$i" >/dev/null 2>&1; then
            printf '%s/%s\t%s\n' "$1" "$i" "$i" >>acknowledged
        fi
    done
}

has_written() {
    [ "$(wc -l <acknowledged)" -ge "$1" ]
}

# Wait until writes go on, which takes both servers.
write_on() {
    await has_written $(($(wc -l <acknowledged) + 10))
    echo "pair: writes go on with $1"
}

has_all() {
    kvctl --address "$1" range --max-age 1h | cut -f 1,2 | sort >kept
    ! sort acknowledged | comm -23 - kept | grep .
}

: >acknowledged
start a "$old"
start b "$old"
writer one &
writers=$!
writer two &
writers="$writers $!"
write_on 'two old servers'
start b "$now"
write_on 'an old primary and a new replica'
await kvctl --address "$b" promote
write_on 'both versions, after a promotion'
start a "$now"
write_on 'two new servers'
start b "$now"
start a "$now"
write_on 'two new servers, after a restart'
start a "$old"
write_on 'one server downgraded'
await kvctl --address "$a" promote
write_on 'one server downgraded, after a promotion'
start b "$old"
write_on 'both servers downgraded'
start a "$now"
start b "$now"
write_on 'both servers upgraded again'
: >stop
# shellcheck disable=SC2086 # several words
wait $writers
await has_all "$a"
await has_all "$b"
echo "pair: both servers have all $(wc -l <acknowledged) acknowledged changes"
