#!/bin/sh
# `make run CORE=…`, on a terminal: a shop sells on members in Python, JavaScript and C while each
# is killed as the leader, and while a program crashes, hangs or is slow.
#   sh tests/lessons/programs.sh BUILT
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../runner/evidence.sh"

here=$(cd "$(dirname "$0")" && pwd)
built=$(cd "$1" && pwd)
# shellcheck source=tests/runner/terminal.sh
. "$here/../runner/terminal.sh"
trap 'keep_evidence $? "$dir"
    kill $terminal 2>/dev/null || true; exec 3>&-; wait; rm -rf "$dir"' EXIT
make_run="env -u MAKEFLAGS -u MAKELEVEL PATH='$here/../runner/python:$PATH' make -C '$here/../..' run O='$built' SUBMAKE=@:"

# refused TEXT COMMAND
refused() {
    ! timeout 120 sh -c "$2" >"$dir/got" 2>&1 </dev/null || fail "'$2' goes on"
    grep -q "$1" "$dir/got" || fail "'$2' should say $1, not $(tail -n 3 "$dir/got")"
}
refused 'this kvd has no core of that name' "'$built/bin/kvd' --engine raft --no-auth --data '$dir/data' \
    --listen 'ipc://$dir/a' --peer-listen 'ipc://$dir/b' --core 'exec:touch $dir/started'"
[ ! -e "$dir/started" ] || fail 'the kvd that is installed starts programs'
refused 'only LEVEL=raft' "$make_run LEVEL=local CORE=lesson"
refused 'exit code 127: does it exist' "$make_run CORE=exec:./none.py"

# The solution in Python, which misbehaves while there is a file of that name.
sed "s|^        event = json.loads(line)|&; misbehave()|
/^def main/i\\
def misbehave():\\
    import os, time\\
    assert not os.path.exists('$dir/crashes')\\
    time.sleep(600 if os.path.exists('$dir/hangs') else 0.1 if os.path.exists('$dir/dawdles') else 0)" \
    "$here/../examples/raft.py" >"$dir/mine.py"
second=tests/examples/raft.py
! node -e '[].toSorted()' 2>/dev/null || second=tests/examples/raft.mjs
terminal_open "$make_run CORE='exec:python3 $dir/mine.py,exec:$second,raft'"
await 'the shop does not open' grep -q '/tips.$' "$dir/text"
shop=$(sed -n 's|^  \(.*\)/tips.$|\1|p' "$dir/text")
# shellcheck disable=SC1091 # it has just been written
. "$shop/environment"
cd "$shop"
petctl register ann --password-file ann.password >/dev/null
petctl login ann --password-file ann.password >/dev/null

cluster() {
    kvctl --token-file kv-keeper.token cluster "$@"
}
leads() {
    cluster transfer "ipc://kvd-$1.socket" >/dev/null
    cluster status | grep "kvd-$1.socket" | grep -q leader
}
is_back() {
    kvctl --address "ipc://$shop/kv-$1.sock" --timeout 2s get pet/cat-olive >/dev/null
}
start_again() {
    await "kvd-$1 does not end" sh -c "! kill -0 $(cat "kvd-$1.pid")"
    echo "start kvd-$1" >launcher
    await "kvd-$1 does not come back" is_back "$1"
}
n_sold=0
is_sold() {
    [ "$(petctl orders | grep -c PAID)" -eq "$n_sold" ] && return
    petctl cart add "$pet" >/dev/null || true
    petctl checkout --card @ann.card --expiry 12/30 >/dev/null || true
    false
}
pets=$(petctl list --species cat | grep -o '^cat-[a-z-]*')
sell() {
    n_sold=$((n_sold + 1))
    pet=$(echo "$pets" | sed -n "${n_sold}p")
    await "$pet is not sold $1" is_sold
}

for member in 1 2 3; do
    await "kvd-$member does not take the lead" leads "$member"
    kill -KILL "$(cat "kvd-$member.pid")"
    sell "after kvd-$member was killed"
    start_again "$member"
done
for case in 'crashes:has ended with exit code 1' 'hangs:has not answered' 'dawdles:is too slow'; do
    await 'kvd-1 does not take the lead' leads 1
    : >"$dir/${case%:*}"
    await "nothing says that it ${case%:*}" grep -q "kvd-1 has stopped: .*your program ${case#*:}" "$dir/text"
    sell "while a program ${case%:*}"
    rm "$dir/${case%:*}"
    kill "$(cat kvd-1.pid)"
    start_again 1
done
payctl books >"$dir/got" || fail "the books are wrong: $(cat "$dir/got")"
cd /
leaves_nothing printf '\003' >&3
await 'a program stays behind' sh -c "! grep -qsa '$dir/[m]ine.py' /proc/[0-9]*/cmdline"
echo "programs: $n_sold pets were sold"
