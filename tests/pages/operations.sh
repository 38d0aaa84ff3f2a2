#!/bin/sh
# Run the commands of the manual of kvd (services/kv/), one page after the other. Its
# machines 10.0.0.N are addresses of this one, and /etc and the like are in a folder. A
# server that is started takes the place of the one at its address; for systemctl the
# command line of the unit runs, with what /etc/default gives it.
#   sh tests/pages/operations.sh PREFIX
# PREFIX is where `make install` put rpcrt.
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../runner/evidence.sh"

prefix=$(cd "$1" && pwd)
top=$(cd "$(dirname "$0")/../.." && pwd)
PATH=$prefix/bin:$PATH
dir=$(mktemp -d)
# Nobody else in 127.0.0.0/8 has the ports of the page there.
net=127.$(($$ / 250 % 120 + 100)).$(($$ % 250))
finish() {
    code=$?
    keep_evidence "$code" "$dir"
    for file in "$dir"/pids/*; do
        [ ! -e "$file" ] || kill -KILL "$(cat "$file")" 2>/dev/null || true
    done
    rm -rf "$dir"
    exit "$code"
}
trap finish EXIT
mkdir -p "$dir/pids" "$dir/etc/default" "$dir/run/kvd" "$dir/var/lib/kvd" "$dir/var/backups/kvd"
cd "$dir"
export KVD_RESTORE_WAIT_MS=0

fail() {
    echo "operations: $*" >&2
    tail -n 5 said log.* >&2 2>/dev/null || true
    exit 1
}

# What is on the page, for here.
placed() {
    sed "s|10\.0\.0\.|$net.|g; s|/etc/|$dir/etc/|g; s|/var/|$dir/var/|g; s|/run/|$dir/run/|g; s| -[go] kvd||" "$1"
}

# The last one at this address ends, and another one begins.
serve() { # ADDRESS COMMAND
    name=$(echo "$1" | tr -c 'a-z0-9\n' _)
    if [ -e "pids/$name" ]; then
        kill "$(cat "pids/$name")"
        wait "$(cat "pids/$name")" || fail "the server at $1 did not end well"
    fi
    : >"out.$name"
    sh -c "exec $2" >"out.$name" 2>"log.$name" &
    echo $! >"pids/$name"
    tries=0
    until grep -q 'listening on' "out.$name"; do
        tries=$((tries + 1))
        if [ "$tries" -ge 400 ] || ! kill -0 $! 2>/dev/null; then
            fail "this does not come up: $2"
        fi
        sleep 0.05
    done
}

# As systemd does it.
unit_start() {
    placed "$top/services/systemd/default/kvd" >"$dir/etc/default/kvd"
    {
        echo "unset $(env | sed -n 's/^\(KVD_[A-Z_]*\)=.*/\1/p' | tr '\n' ' ')"
        echo 'set -a'
        placed "$top/services/systemd/kvd.service" | sed -n 's/^Environment=//p' | tr ' ' '\n'
        placed "$top/services/systemd/kvd.service" | sed -n 's/^EnvironmentFile=-/. /p'
        placed "$top/services/systemd/kvd.service" | sed -n 's|^ExecStart=/usr/bin/|exec |p'
    } >unit
    serve "tls+tcp://$net.1:7001" "sh $dir/unit"
    # It is one of its own, and so can be looked after.
    kvctl --address "tls+tcp://$net.1:7001" cluster found >said 2>&1 || fail 'the unit can found no cluster'
}

# Commands of the pages, each in a line; those of cron without time and user. A page uses
# the files and servers of the pages before it.
for page in choosing setup operations troubleshooting; do
    cat "$top/services/kv/$page.md"
done >manual
placed manual | awk '
    /^```(sh|cron)$/ { inside = 1; next }
    /^```/ { inside = 0 }
    inside && /\\$/ { sub(/ *\\$/, ""); held = held $0; next }
    inside && /\|$/ { held = held $0; next }
    inside { sub(/^5 3 \* \* \* kvd /, ""); print held $0; held = "" }' >commands
sh "$top/tests/runner/near.sh" commands
n=0
while read -r command <&3; do
    n=$((n + 1))
    case $command in
    kvd*--engine\ etcd*)
        # One of its members will do.
        etcd --data-dir etcd --cert-file server.pem --key-file server.key \
            --listen-client-urls "https://$net.1:2379" \
            --advertise-client-urls "https://$net.1:2379" --listen-peer-urls "http://$net.1:2380" \
            --initial-cluster "default=http://$net.1:2380" \
            --initial-advertise-peer-urls "http://$net.1:2380" >log.etcd 2>&1 &
        echo $! >pids/etcd
        serve "tls+tcp://$net.4:7001" "$command"
        kvctl --address "tls+tcp://$net.4:7001" --tls-name "$net.1" put color blue >said 2>&1 || fail 'the store in etcd takes nothing'
        kill "$(cat pids/etcd)"
        ;;
    kvd\ *)
        serve "$(echo "$command" | sed 's/.*--listen \([^ ]*\).*/\1/')" "$command"
        ;;
    systemctl\ *) unit_start ;;
    *) eval "$command" >said 2>&1 || fail "this fails: $command" ;;
    esac
done 3<commands
[ "$n" -gt 25 ] || fail "there are only $n commands on the pages"
kvctl put color blue >said 2>&1 || fail 'the cluster takes nothing'
[ "$(find var/backups/kvd -name '*.snapshot' | wc -l)" -eq 1 ] || fail 'cron has made no snapshot'
echo "operations: all $n commands of the pages work"
