#!/bin/sh
# Have rpcrt-contract tell stores that survive the loss of a server from stores that don't.
#   sh tests/contract/faults.sh PROGRAMS [all]
# With "all", also try a larger cluster, and the rules and mistakes that take long.
# shellcheck disable=SC2016,SC2086 # the tool sets $SERVER; $servers are words
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../runner/evidence.sh"

PATH=$(cd "$1" && pwd):$PATH
all=${2-}
solutions=$(cd "$(dirname "$0")/../course/solutions" && pwd)
dir=$(mktemp -d)
# shellcheck source=services/run/show.sh
. "$solutions/../../../services/run/show.sh"
export PYTHONPATH="$solutions" PYTHONDONTWRITEBYTECODE=1

members_stop() {
    for name in m1 m2 m3 m4 m5; do
        daemon_stop "$name" KILL
    done
}

finish() {
    last=$?
    keep_evidence "$last" "$dir"
    members_stop
    [ "$last" -eq 0 ] || head -c 6000 "$dir/out" >&2
    rm -rf "$dir"
    exit "${crashed:-$last}"
}
trap finish EXIT
trap 'exit 1' HUP INT TERM
cd "$dir"

# judge WANTED-EXIT-CODE ARGUMENT...
judge() {
    wanted=$1 code=0
    shift
    printf 'rpcrt-contract kv %s\n' "$*"
    rpcrt-contract kv "$@" >out 2>&1 || code=$?
    [ "$code" -eq "$wanted" ] || { echo "faults.sh: exit code $code, not $wanted" && exit 1; }
}

says() {
    grep -qE -e "$1" out || { echo "faults.sh: the report lacks '$1'" && exit 1; }
}

# Choose three free ports below the range of outgoing connections, which could otherwise take
# the port of a killed server.
ports=$(/usr/bin/python3 -c '
import contextlib, random, socket
held = []
while len(held) < 3:
    with contextlib.suppress(OSError):
        held.append(socket.create_server(("127.0.0.1", random.randrange(10000, 30000))))
print(*(each.getsockname()[1] for each in held))')
# shellcheck disable=SC2046
servers=$(printf 'connect://127.0.0.1:%s ' $ports)

# cluster N KEPT FLAG...: found a kvd cluster of N members, and stop it. The tool starts it again, and
# it keeps KEPT rules.
cluster() {
    mkdir "$1"
    member='exec kvd --no-auth --engine raft --map-size 32M --log-size 16M --data $at$SERVER.data \
        --listen ipc://$at$SERVER --peer-listen ipc://$at$SERVER.peer'
    export at="$dir/$1/"
    for n in $(seq "$1"); do
        daemon_name=m$n daemon_start 1 env SERVER="$n" sh -c "$member"
    done
    kvctl --address "ipc://${at}1" cluster found >out
    for n in $(seq 2 "$1"); do
        kvctl --address "ipc://${at}1" cluster add "ipc://$at$n" >out
    done
    members_stop
    members=$(seq -f "ipc://$at%g" "$1") kept=$2
    shift 2
    judge 0 $members --level elections --timeout 30s --start "$member" "$@"
    says ": $kept kept, 0 broken, "
}
if [ -n "$all" ]; then
    cluster 3 16
    cluster 5 14
else
    cluster 3 6 --rule 'the_others*' --rule '*it_missed' --rule 'one_txn*' --rule '*all_servers*'
fi

# Servers 2 and 3 forward everything to server 1, which has a disk. They are one store, but keep
# none of these rules. The timeout is short, since each rule waits in vain.
cat >forwards <<END
set -- $ports
[ "\$SERVER" != 1 ] || exec /usr/bin/python3 "$solutions/member.py" 1 "\$1"
target=\$1
shift \$((SERVER - 1))
exec rpcproxy --listen "tcp://127.0.0.1:\$1" --target "tcp://127.0.0.1:\$target"
END
judge 0 $servers --level together --rule 'what_is_deleted*' \
    --start 'for n in 1 2 3; do SERVER=$n sh forwards & done; wait'
set -- --rule 'the_others*' --rule '*it_missed'
[ -z "$all" ] || set -- "$@" --rule 'changes_survive_a*' --rule 'one_txn*'
judge 1 $servers --level faults --timeout 1s --start 'exec sh forwards' "$@"
says ": 0 kept, $(($# / 2 + 2)) broken, 0 left out\$"
! grep -q 'violates safety' out || { echo 'faults.sh: errors count as unsafe' && exit 1; }
says '^ *then +server 1 is killed$'
says '^ *came +only errors at server 2.*one particular server'

# A cluster fails the rule at which it gets stuck, and gets a fresh start for the next. One cluster
# answers nothing. The other still reads, but no Txn succeeds.
cat >stuck.py <<'END'
import sys, threading
import kv, web
how, number, *ports = sys.argv[1:]
stuck = threading.Event()

def method(name):
    def handle(request, headers):
        if number == "1":
            return kv.METHODS[name](request, headers)
        if stuck.is_set() and how == "silent":
            threading.Event().wait()
        if stuck.is_set() and name == "Txn":
            return {}
        try:
            return web.call(f"http://127.0.0.1:{ports[0]}", "kv.v1.Kv/" + name, request)
        except web.Refusal:
            if name == "Put":
                stuck.set()
            raise
    return handle

web.serve(int(ports[int(number) - 1]), "kv.v1.Kv", {name: method(name) for name in kv.METHODS})
END
for how in silent ${all:+reading}; do
    judge 1 $servers --level faults --timeout 2s --rule '*is_killed' --rule 'a_txn_runs_once*' \
        --start "exec /usr/bin/python3 stuck.py $how \$SERVER $ports"
    says '^BROKEN +the_others_go_on'
    says '^ok +a_txn_runs_once'
done

# found RULE TEXT SED-SCRIPT: the rule finds this mistake in the course's solution, and explains it.
found() {
    sed "$3" "$solutions/member.py" >wrong.py
    ! cmp -s wrong.py "$solutions/member.py" || { echo "faults.sh: member.py lacks '$3'" && exit 1; }
    rm -f member-*.json
    judge 1 $servers --level faults --rule "$1" --start "exec /usr/bin/python3 wrong.py \$SERVER $ports"
    says "^ *came .*$2"
}
own_copy='s/^        call, seen = .*/&\n        if method is kv.METHODS["Range"]:\
            with proposer:\n                return run(saved["state"], method, request, headers)[1]/'
found 'a_restarted*' 'before it has caught up' "$own_copy"
found 'a_resumed*' "can't tell that it was paused" "$own_copy"
found 'changes_survive*' 'on the disks of a majority' 's/ if FILE.exists() else/ if False else/'
found 'one_txn*' 'has succeeded, too' 's/in PORTS:$/in PORTS[NUMBER - 1:NUMBER]:/; s/^MAJORITY = .*/MAJORITY = 1/'
if [ -n "$all" ]; then
    found '*is_killed' 'wait for all' 's/^MAJORITY = .*/MAJORITY = len(PORTS)/'
    found '*is_paused' 'wait for all' 's/args=\[port\]).start()/args=[port]).run()/; s/timeout=5/timeout=60/'
    rm -f member-*.json
    judge 0 $servers --level elections --start "exec /usr/bin/python3 $solutions/member.py \$SERVER $ports"
fi

# The report has each server's output during the broken rule, and the path of all of it.
sed 's/^        call, seen = .*/&; print("at", NUMBER, "\\33[2J"); method is kv.METHODS["Put"] and request["typo"]/' \
    "$solutions/member.py" >wrong.py
TMPDIR=$dir judge 1 $servers --level faults --timeout 1s --rule '*is_killed' \
    --start "echo early; exec /usr/bin/python3 wrong.py \$SERVER $ports"
says "^ +KeyError: 'typo'\$"
says '^ +at 1 \?\[2J$'
! grep -q early out || { echo 'faults.sh: the report has output from before the rule' && exit 1; }
grep -q early "$(sed -n 's/.* by server 3; its whole log is //p' out)"

# One process with all three ports: killing "server 1" must not leave its port open.
judge 1 $servers --level faults --rule '*is_killed' --start \
    '[ $SERVER = 3 ] || exec sleep 600; for n in 1 2 3; do SERVER=$n sh forwards & done; wait'
says 'still answers after the command for server 1 was killed'

# Mistakes in the command line are named, and no other level has these rules.
judge 2 ipc://a ipc://b --level faults --start true
says 'three or more addresses'
judge 2 ipc://a ipc://b ipc://c --level faults
says 'needs --start COMMAND'
judge 78 ipc://a ipc://b ipc://c --level faults --start 'exit 3'
says 'server 1 has ended with exit code 3'
for level in together 5 all; do
    judge 0 ipc://a ipc://b ipc://c --list --level "$level"
    ! grep -q is_killed out || { echo "faults.sh: level $level kills servers" && exit 1; }
done
judge 0 ipc://a ipc://b ipc://c --list --level faults
! grep -q '	outage	' out || { echo 'faults.sh: level faults kills a majority' && exit 1; }
judge 0 ipc://a ipc://b ipc://c --list --level outage
[ "$(grep -c . out)" -eq 14 ] || { echo 'faults.sh: level outage has other rules' && exit 1; }
