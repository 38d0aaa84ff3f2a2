# A store and a payment server in a temporary folder, for scripts.
# Source this with the programs in PATH; it changes to that folder.

script=$(realpath "$0")
# shellcheck source=tests/runner/evidence.sh
. "${script%/tests/*}/tests/runner/evidence.sh"
dir=$(mktemp -d)
cd "$dir" || exit 1
umask 077
export KVCTL_ADDRESS=ipc://kv PAYCTL_ADDRESS=ipc://pay PAYCTL_TOKEN_FILE=boss.token
kvd_pid=
paymentd_pid=

finish() {
    last=$?
    keep_evidence "$last" "$dir"
    [ "$last" -eq 0 ] || tail -n 5 ./*.log >&2 || true
    for pid in $paymentd_pid $kvd_pid; do
        kill -KILL "$pid" 2>/dev/null || true
        wait "$pid" 2>/dev/null || [ $? -eq 137 ] || { last=1 && echo "failed: server $pid crashed" >&2; }
    done
    wait
    rm -rf "$dir"
    exit "$last"
}
trap finish EXIT
trap 'exit 130' INT TERM

fail() {
    echo "failed: $*" >&2
    exit 1
}

# await COMMAND...: repeat it until it succeeds.
await() {
    give_up=$(($(date +%s) + 60))
    until "$@" >/dev/null 2>&1; do
        [ "$(date +%s)" -lt "$give_up" ] || fail "still waiting for: $*"
        sleep 0.05
    done
}

# kvd_start FLAG...
kvd_start() {
    kvd --no-auth --map-size 32M --restore-wait-ms 0 --listen ipc://kv "$@" >>kvd.log 2>&1 &
    kvd_pid=$!
    await kvctl status
}

# paymentd_start MODEL
paymentd_start() {
    paymentd --model "$1" --insecure-plaintext --kv ipc://kv --tokens tokens --secrets secrets \
        --hold-for-ms 600000 --peer-lease-ms 2000 --listen ipc://pay >>paymentd.log 2>&1 &
    paymentd_pid=$!
    await shop balance
}

# paymentd_stop SIGNAL
paymentd_stop() {
    kill "-$1" "$paymentd_pid"
    wait "$paymentd_pid" 2>/dev/null || [ "$? $1" = '137 KILL' ]
    paymentd_pid=
}

kvd_stop() {
    kill "$kvd_pid"
    wait "$kvd_pid"
    kvd_pid=
}

shop() {
    payctl --token-file shop.token --timeout 60s "$@"
}

# issue CARD: issue the card in the file CARD.card, with 100.00.
issue() {
    payctl --timeout 60s issue "@$1.card" --expiry 12/99 --balance 100.00 --currency EUR \
        --key "issue-$1" >/dev/null
}

# hold CARD AMOUNT: authorize it, and save the payment's id in CARD.payment.
hold() {
    shop authorize "@$1.card" --expiry 12/99 --amount "$2" --currency EUR >"$1.reply" &&
        awk '$1 == "payment" { print $2 }' "$1.reply" >"$1.payment"
}

# settle capture|void|refund CARD [FLAG...]: apply the command to the card's latest payment.
settle() {
    verb=$1
    payment=$(cat "$2.payment")
    shift 2
    shop "$verb" "$payment" "$@" >/dev/null
}

# spend CARD AMOUNT
spend() {
    hold "$1" "$2"
    settle capture "$1"
}

# posted CARD: print its balance, without the currency.
posted() {
    payctl balance "@$1.card" | cut -d ' ' -f 1
}

for owner in operator:boss merchant:shop; do
    payctl token new "${owner%:*}" "${owner#*:}" >created
    head -n 1 created >"${owner#*:}.token"
    tail -n 1 created >>tokens
done
