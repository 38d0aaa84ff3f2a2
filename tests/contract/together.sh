#!/bin/sh
# Have rpcrt-contract tell servers that are one store from servers that are not.
#   sh tests/contract/together.sh PROGRAMS
# shellcheck disable=SC2086 # addresses are words
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../runner/evidence.sh"

PATH=$(cd "$1" && pwd):$PATH
here=$(cd "$(dirname "$0")" && pwd)
dir=$(mktemp -d)
# shellcheck source=services/run/show.sh
. "$here/../../services/run/show.sh"
addresses= # of what daemon_start has started last

finish() {
    last=$?
    keep_evidence "$last" "$dir"
    for name in stores a b replica primary m1 m2 m3; do
        daemon_stop "$name" KILL
    done
    [ "$last" -eq 0 ] || head -c 6000 "$dir/out" "$dir/err" >&2
    rm -rf "$dir"
    exit "${crashed:-$last}"
}
trap finish EXIT
trap 'exit 1' HUP INT TERM
cd "$dir"

# judge WANTED-EXIT-CODE ARGUMENT...
judge() {
    wanted=$1
    shift
    code=0
    rpcrt-contract kv "$@" >out 2>err || code=$?
    expect "$wanted" "$code"
}

# The last line has the numbers: ends 'N kept, N broken, N left out'
ends() {
    expect "$1" "$(sed -n '$s/.*: //p' out)"
}

# store NAME FLAG...: a kvd at ipc://NAME
store() {
    daemon_name=$1
    shift
    daemon_start 1 kvd --no-auth --listen "ipc://$daemon_name" "$@"
}

# stores WAY: the three of stores.py
stores() {
    daemon_stop stores KILL
    daemon_name=stores daemon_start 3 /usr/bin/python3 "$here/stores.py" "$1"
}

# found WAY RULE TEXT: the rule finds the mistake, and explains it
found() {
    stores "$1"
    judge 1 $addresses --level together --rule "$2"
    grep -q "^ *came .*$3" out
}

# Servers that know only the basic calls, in JSON. A read-only replica breaks one rule.
stores right
judge 0 $addresses --level together --junit report.xml
ends '12 kept, 0 broken, 0 left out'
expect 12 "$(grep -c '<testcase' report.xml)"
stores read-only
judge 1 $addresses --level together --timeout 5s
ends '11 kept, 1 broken, 0 left out'
grep -q "^ *came  *$(echo "$addresses" | tail -n 1) keeps refusing Put" out

# Each of the other rules finds a mistake that students make.
found late 'what_is_written*' 'arrived a moment later'
found cached 'what_is_written*' 'a=1 at .*cache'
found cached 'listings_show_each_put*' 'at .*cache'
found undeleted 'listings_show_each_change*' 'c=old at '
found undeleted 'what_is_deleted*' 'a=1 at '
found own-keys 'what_is_stored*' 'under the same key'
found own-count 'a_key_has*' 'count alike'
found piecemeal 'no_server_shows*' 'one by one'
found unlocked 'reads_never*' 'on its way'
found broadcast 'writes_at*' 'same order'
found broadcast 'a_counter*' 'a step is lost'
grep -q '^ *read  *kv/v1/kv.proto,' out

# Two stores that have never heard of each other. Nothing stays in either.
store a --engine memory
store b --engine memory
judge 1 ipc://a ipc://b --level together --rule 'every*' --rule 'what_is_written*' --rule 'writes_at*'
ends '1 kept, 2 broken, 0 left out'
grep -q '^ *came  *nothing at ipc://b.*is it ever sent there' out
expect '' "$(for at in a b; do kvctl --address "ipc://$at" range --prefix ''; done)"

# As a list they are one server to a channel.
judge 0 ipc://a,ipc://absent --level 1
grep -q 'warning: ipc://a,ipc://absent is a list.*--level together$' err
judge 0 ipc://a --level 1
[ ! -s err ]

# Nothing passes because a server was not asked.
judge 2 ipc://a,ipc://b --level together
judge 2 ipc://a ipc://a --level together
judge 2 ipc://a ipc://b --level basic
judge 78 ipc://a ipc://absent --level together
grep -q ipc://absent err

# An asynchronous replica of ours refuses what it can't be sure of.
store primary --data primary.data --role primary --ack async --replica ipc://replica
store replica --data replica.data --role replica --of ipc://primary
judge 1 ipc://primary ipc://replica --level together --timeout 5s
ends '0 kept, 1 broken, 11 left out'

# A Raft cluster is one store.
for member in m1 m2 m3; do
    store "$member" --engine raft --data "$member.data" --map-size 32M --log-size 16M \
        --election-ms 5000 --peer-listen "ipc://$dir/$member.peer"
done
{
    kvctl --address ipc://m1 cluster found
    kvctl --address ipc://m1 cluster add ipc://m2
    kvctl --address ipc://m1 cluster add ipc://m3
} >out 2>err
judge 0 ipc://m1 ipc://m2 ipc://m3 --level together --timeout 30s
ends '12 kept, 0 broken, 0 left out'

# With several addresses, level 4 and all have these rules, too.
for level in 4 all; do
    judge 0 ipc://m1 ipc://m2 --list --level "$level"
    grep -q ^reads_never_go_back out
    judge 0 --list --level "$level"
    expect 0 "$(grep -c ^reads_never_go_back out || true)"
done

# The rules for a replica and a cache run only when they are asked for, with all that they need.
judge 0 ipc://a ipc://b --list --level all
expect 0 "$(cut -f 2 out | grep -c 'replica\|cache' || true)"
judge 2 ipc://a ipc://b --level replica
judge 2 ipc://a --level replica --start true
judge 2 ipc://a --level cache --start true
judge 1 ipc://absent --level cache --start true --store-target ipc://a
grep -q 'store-target ipc://a: expected connect://HOST:PORT' err
