#!/bin/sh
# What scripts read of the programs stays: the members of their JSON, with types, and
# exit codes.
#   sh tests/released/output.sh PROGRAMS [--list SESSION]
# PROGRAMS is the folder of the programs. Each COMMIT/output beside this script is a
# session with a pet shop, and what it brought: it is had again with today's programs.
# --list prints SESSION, such a file or its lines with "$ " alone, with what it brings
# today. Ends with 0 if nothing is gone.
# The names of metrics must stay too.
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../runner/evidence.sh"

PATH=$(cd "$1" && pwd):$PATH
here=$(cd "$(dirname "$0")" && pwd)
scripts=$here/../../services/run
# shellcheck source=services/run/show.sh
. "$scripts/show.sh"
if [ "${2:-}" = --list ]; then
    sessions=$(realpath "$3")
else
    sessions=$(ls "$here"/*/output)
fi
dir=$(mktemp -d)
cd "$dir"
umask 077
finish() {
    last=$?
    keep_evidence "$last" "$dir"
    [ "$last" -eq "${failed:-0}" ] || tail -q -n 3 session.d/*.log ./*.log >&2 2>/dev/null || true
    for name in ./*.pid; do
        [ ! -e "$name" ] || daemon_stop "$(basename "$name" .pid)" KILL
    done
    rm -rf "$dir"
    exit "${crashed:-$last}"
}
trap finish EXIT
trap 'exit 130' INT TERM

# What a session finds: a shop, its store in memory, a cluster of one member, and a primary
# with its replica, each on a socket file and by HTTP. Passwords are quickly checked.
open() {
    for who in shop payment 'keeper --operator'; do
        # shellcheck disable=SC2086 # several words
        kvctl token new $who >made
        sed 1q made >"kv-${who%% *}.token"
        sed 1d made >>kvd.tokens
    done
    for who in operator merchant; do
        payctl token new "$who" "$who" >made
        sed 1q made >"$who.token"
        sed 1d made >>paymentd.tokens
    done
    payctl secret new first >paymentd.secrets
    echo 'sam keeper-of-the-keys' >staff
    start kvd --engine memory --tokens kvd.tokens --delete-stored
    start member kvd --engine raft --data member --tokens kvd.tokens \
        --peer-listen tcp://127.0.0.1:0 --peer-token-file kv-keeper.token
    start primary kvd --role primary --ack async --data primary --tokens kvd.tokens \
        --peer-token-file kv-keeper.token --replica ipc://replica.sock
    start replica kvd --role replica --of ipc://primary.sock --data replica --tokens kvd.tokens \
        --peer-token-file kv-keeper.token
    start paymentd --tokens paymentd.tokens --secrets paymentd.secrets --insecure-plaintext \
        --kv ipc://kvd.sock --kv-token-file kv-payment.token
    start petstored --staff staff --hash-memory 64K \
        --kv ipc://kvd.sock --kv-token-file kv-shop.token \
        --payment ipc://paymentd.sock --payment-token-file merchant.token
    export KVCTL_ADDRESS=ipc://kvd.sock KVCTL_TOKEN_FILE=kv-keeper.token \
        PAYCTL_ADDRESS=ipc://paymentd.sock PAYCTL_TOKEN_FILE=operator.token \
        PETCTL_ADDRESS=ipc://petstored.sock PETCTL_SESSION_FILE=session \
        RPCCTL_ADDRESS=ipc://petstored.sock
}
start() { # [NAME] DAEMON FLAG...
    daemon_name=$1
    case $2 in --*) ;; *) shift ;; esac
    daemon_start 3 "$@" --listen "ipc://$daemon_name.sock" --listen http://127.0.0.1:0 \
        --admin-listen "unix:$daemon_name.admin"
}

# For sessions: a member of the JSON that came last, a page of a daemon, and its end.
last() {
    sed -n "s/.*\"$1\":\"*\([^\",}]*\).*/\1/p" "$n.out" | tail -n 1
}
page() {
    curl -s --noproxy '*' --unix-socket "$1.admin" "http://localhost$2"
}
stop() {
    daemon_stop "$1" TERM
    return "$code"
}

failed=0
for session in $sessions; do
    mkdir session.d
    cd session.d
    open
    n=0
    sed -n 's/^\$ //p' "$session" >commands
    while read -r command <&3; do
        code=0
        eval "$command" >"$((n + 1)).out" 2>"$((n + 1)).err" </dev/null 3<&- || code=$?
        n=$((n + 1))
        echo "$code" >"$n.code"
    done 3<commands
    python3 "$here/output.py" "$session" ${2:+"$2"} || failed=1
    cd ..
done
[ "$failed" -eq 0 ]
