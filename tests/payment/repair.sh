#!/bin/sh
# Repair the cards that a released paymentd issued with too much money.
# tests/released/af71b57d/write_excess.sh has each card's history.
#   sh tests/payment/repair.sh PROGRAMS
set -eu

PATH=$(cd "$1" && pwd):$PATH
top=$(cd "$(dirname "$0")/../.." && pwd)
# shellcheck source=tests/payment/bank.sh
. "$top/tests/payment/bank.sh"

# exits CODE COMMAND...: run it with its output in the files `out` and `err`.
exits() {
    expected=$1
    shift
    code=0
    "$@" >out 2>err || code=$?
    [ "$code" -eq "$expected" ] || fail "$*: exit code $code, not $expected: $(cat err)"
}

repair_and_check() {
    payctl repair && payctl books
}

# has CARD AMOUNT
has() {
    [ "$(posted "$1")" = "$2" ] || fail "$1 has $(posted "$1"), not $2"
}

# declines CARD AMOUNT: check the actor's state, which decides, while has() checks the record.
declines() {
    exits 73 hold "$1" "$2"
    grep -q INSUFFICIENT_FUNDS err || fail "$1: $(cat err)"
}

balanced() {
    exits 0 payctl books
    [ ! -s err ] || fail "books: $(cat err)"
}

# Check that each damaged card is listed with its excess and the operator, and no other card.
all_listed() {
    exits 0 payctl repair
    awk -F '\t' '$6 == "boss" && $7 ~ /UTC$/ { sub(/ EUR/, "", $3) } { print $2, $3 }' out |
        sort | diff excess -
}

all_repaired() {
    balanced
    all_listed
    for card in healthy unspent to_capture to_void busy; do
        has $card 100.00
    done
    has healthy_used 70.00
    has partly -50.00
    has wholly "-$(sed -n 's/^0044 //p' excess)"
    has refunded 60.00
}

repair_page() {
    rpcctl ipc://pay --token-file boss.token --timeout 60s call RepairCards "$@"
}

# restart MODEL KVD_FLAG...
restart() {
    model=$1
    shift
    paymentd_stop TERM
    kvd_stop
    kvd_start "$@"
    paymentd_start "$model"
}

# Pay and refund with a card until the file `enough` exists.
keep_paying() {
    until [ -e enough ]; do
        spend "$1" 1.00
        settle refund "$1"
        touch "$1.paying"
    done
}

tar xJf "$top/tests/released/af71b57d/excess.tar.xz"
kvd_start --data first --restore snapshot
paymentd_start actors

echo "books names the damaged cards, and no others"
exits 1 payctl books
sed -n 's/.* ending in \([0-9]*\) .* excess of \(.*\) EUR$/\1 \2/p' err | sort | diff excess -
grep -qx 'payctl: books: the card ending in 0028 (c/[0-9a-f]*) has an excess of [0-9.]* EUR' err ||
    fail "books says: $(cat err)"

echo "only an operator can repair; until then, books prints what it did"
exits 71 shop repair
exits 80 env -u PAYCTL_TOKEN_FILE payctl repair
exits 67 repair_page page_token=nonsense
exits 1 payctl books
diff books.txt out
exits 1 payctl --json books
diff books.json out

echo "a repair balances the books, and leaves payments alone"
{ shop list && shop balance; } >merchant
exits 0 repair_and_check
all_repaired
{ shop list && shop balance; } | diff merchant -
[ "$(grep -c 'operator boss repaired' paymentd.log)" -eq "$(wc -l <excess)" ] ||
    fail "the log hasn't one line for each repair"
declines unspent 100.01

echo "after a restart, a second repair changes nothing"
payctl --json repair >repairs
restart actors --data first
payctl --json repair | diff repairs -
all_repaired

echo "no capture, void or refund brings the excess back"
declines partly 0.01
declines wholly 0.01
declines to_void 0.01
settle capture to_capture
has to_capture -150.00
settle capture healthy_used
has healthy_used 50.00
settle void to_void
for card in partly wholly to_capture refunded; do
    settle refund $card
done
for card in healthy unspent partly wholly to_capture to_void refunded; do
    declines $card 100.01
    spend $card 100.00
    has $card 0.00
done
balanced
all_listed

echo "a repair that stops halfway, at a full store and a crash, damages nothing"
restart actors --data second --restore snapshot
repair_page page_size=2 >reply
token=$(sed -n 's/.*"nextPageToken": *"\([^"]*\)".*/\1/p' reply)
repair_page page_size=2 "page_token=$token" >>reply
exits 1 payctl books
mv out halfway
cat reply err | grep -o 'c/[0-9a-f]\{32\}' | sort | uniq -u >named
[ "$(wc -l <named)" -eq "$(wc -l <excess)" ] || fail "each card must be either repaired or named"
kvctl quota default --max 1 >/dev/null
exits 68 payctl repair --timeout 500ms
exits 1 payctl books
diff halfway out
paymentd_stop KILL
kvctl quota default --max 0 >/dev/null
paymentd_start actors
exits 0 payctl repair --timeout 60s
all_repaired

echo "repairs run beside payments and each other"
restart actors --data third --restore snapshot
payers=
for card in busy unspent healthy; do
    keep_paying $card &
    payers="$payers $!"
    await test -e $card.paying
done
repairers=
for _ in 1 2 3; do
    payctl repair --timeout 60s >/dev/null &
    repairers="$repairers $!"
done
for pid in $repairers; do
    wait "$pid"
done
touch enough
for pid in $payers; do
    wait "$pid"
done
all_repaired

echo "a repair whose commit is repeated removes the excess once"
restart actors --data fourth --restore snapshot
kvctl quota default --max 1 >/dev/null
payctl repair --timeout 60s >/dev/null &
repairer=$!
exits 68 payctl repair --timeout 500ms
kvctl quota default --max 0 >/dev/null
wait "$repairer"
all_repaired

echo "a card with other damage is left alone, and named"
restart actors --data fifth --restore snapshot
exits 1 payctl books
account=$(sed -n 's/.* ending in 0028 (\(.*\)).*/\1/p' err)
# Give its external account a credit of one cent (field 5), for which the card has no debit.
{ printf '\050\001' && kvctl get "account/x/$account"; } >record
kvctl put "account/x/$account" @record >/dev/null
exits 1 payctl repair --timeout 60s
[ "$(grep -o 'c/[0-9a-f]\{32\}' err)" = "$account" ] || fail "repair says: $(cat err)"

echo "with --model calls, there is nothing to repair"
restart calls --data calls
issue healthy
spend healthy 30.00
payctl books >before
exits 71 shop repair
exits 0 repair_and_check
diff before out
paymentd_stop TERM
