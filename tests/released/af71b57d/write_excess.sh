#!/bin/sh
# Write excess.tar.xz beside this script: a snapshot with cards that were issued while the store was
# full, which gave them a multiple of their 100.00, and with healthy cards.
#   sh tests/released/af71b57d/write_excess.sh PROGRAMS
# PROGRAMS is build/release/bin of af71b57d. The authorizations in the snapshot stay usable in any
# year, because paymentd keeps overdue ones for ten minutes after it starts.
set -eu

PATH=$(cd "$1" && pwd):$PATH
here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=tests/payment/bank.sh
. "$here/../../payment/bank.sh"

# damage CARD NUMBER: issue a card with too much, and add "LAST4 EXCESS" to the file `excess`.
damage() {
    echo "$2" >"$1.card"
    kvctl quota default --max 1 >/dev/null
    issue "$1" &
    sleep 0.5
    kvctl quota default --max 0 >/dev/null
    wait $!
    euros=$(posted "$1" | cut -d . -f 1)
    [ "$euros" -ge 300 ] || fail "$1 got only $euros EUR"
    echo "$(cut -c 13- "$1.card") $((euros - 100)).00" >>excess
}

payctl secret new one >secrets
kvd_start --data data
paymentd_start actors

echo 4000000000000002 >healthy.card
echo 4000000000000010 >healthy_used.card
issue healthy
issue healthy_used
spend healthy_used 30.00
hold healthy_used 20.00

damage unspent 4000000000000028
damage partly 4000000000000036
damage wholly 4000000000000044
damage to_capture 4000000000000051
damage to_void 4000000000000069
damage refunded 4000000000000077
damage busy 4000000000000085
spend partly 150.00
spend wholly "$(posted wholly)"
hold to_capture 250.00
hold to_void 250.00
spend refunded 200.00
settle refund refunded --amount 160.00

payctl books >books.txt || [ $? -eq 1 ]
payctl --json books >books.json || [ $? -eq 1 ]
paymentd_stop TERM
kvctl snapshot snapshot
tar cJf "$here/excess.tar.xz" --owner 0 --group 0 snapshot secrets excess books.* ./*.card ./*.payment
