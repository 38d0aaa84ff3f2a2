#!/bin/sh
# Run the commands of services/setup.md. A customer buys before the backup. Then the shop's folder
# is lost, and the restored shop must know the order, the card and the staff.
#   sh tests/pages/shop.sh PREFIX
# PREFIX is where `make install` put rpcrt.
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../runner/evidence.sh"

PATH=$(cd "$1" && pwd)/bin:$PATH
top=$(cd "$(dirname "$0")/../.." && pwd)
dir=$(mktemp -d)
# An address of this run's own, where the page's ports are free.
host=127.$(($$ / 250 % 120 + 100)).$(($$ % 250)).9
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
export XDG_STATE_HOME="$dir/state" KVD_RESTORE_WAIT_MS=0

fail() {
    echo "shop: $*" >&2
    tail -n 5 "$dir/said" ./*.log >&2 2>/dev/null || true
    exit 1
}

# Run a command. If it starts a server, wait until that listens.
run() {
    rm -f "$dir/said"
    eval "$1" >"$dir/said" 2>&1 || fail "this fails: $1"
    case $1 in *'&') servers="$! $servers" ;; *) return ;; esac
    until grep -q 'listening on' "$dir/said"; do
        kill -0 $! 2>/dev/null || fail "this doesn't start: $1"
        sleep 0.05
    done
}

# Run the commands that match a pattern, each after its heading and a tab.
run_matching() {
    grep -E "$1" "$dir/commands" | cut -f 2 >"$dir/chosen"
    [ -s "$dir/chosen" ] || fail "the page has no command for $1"
    while read -r command <&3; do
        run "$command"
    done 3<"$dir/chosen"
}

expect() { # TEXT COMMAND
    run "$2"
    grep -qF "$1" "$dir/said" || fail "$2 doesn't print $1"
}

buy() { # PET TOTAL
    run "$ann cart add $1"
    run "$ann checkout --card 4111111111111111 --expiry 12/40 --total $2"
}

sed "s/127\.0\.0\.1/$host/g" "$top/services/setup.md" | awk '
    /^## / { heading = substr($0, 4) }
    /^```/ { inside = $0 == "```sh"; next }
    inside && sub(/\\$/, "") { held = held $0; next }
    inside { print heading "\t" held $0; held = "" }' >commands
sh "$top/tests/runner/near.sh" commands
! cut -f 1 commands | grep -vE '^(Certificates|Tokens|Start|Add|Backup|Restore)' || fail 'these sections are not run'

run_matching '^(Certificates|Tokens|Start|Add)'
ann='petctl --session-file ../ann.session'
run "echo password-of-ann | $ann register ann"
run "echo password-of-ann | $ann login ann"
buy cat-olive 30.00
run_matching '^Backup'

for pid in $servers; do
    kill "$pid"
    wait "$pid" || fail "a server exited with $?"
done
servers=
cd "$dir"
rm -r shop state

run_matching '^Restore'
run_matching '^Start.*[[:blank:]](paymentd|petstored) '
run_matching '^Add.*petctl login'
expect 30.00 "$ann orders"
run 'petctl add --id dog-rex --species dog --name Rex --price 25.00'
buy dog-rex 25.00
expect 45.00 'payctl balance 4111111111111111'
echo "shop: all $(wc -l <"$dir/commands") commands of the page work"
