#!/bin/sh
# Judge the payment services that payment.py, payment_wrong.py and payment_hasty.py are,
# and have a shop sell a pet by the first.
#   sh tests/examples/payment.sh PROGRAMS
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
    for name in shop store hasty wrong right; do
        daemon_stop "$name" TERM
    done
    rm -rf "$dir"
    exit "${crashed:-$last}"
}
trap finish EXIT
trap 'exit 1' HUP INT TERM
cd "$dir"
umask 077
for name in shop other operator; do
    echo "$name" >"$name.token"
done

serve() {
    daemon_name=$1 daemon_start 1 env PYTHONDONTWRITEBYTECODE=1 /usr/bin/python3 "$here/$2" 0
}

# Basic rules against what was started last: judge [FLAG...]
judge() {
    rpcrt-contract payment "$addresses" --level basic "$@" --token-file shop.token \
        --other-token-file other.token --operator-token-file operator.token >report 2>&1
}

serve wrong payment_wrong.py
if judge; then
    echo 'payment.sh: nothing was found wrong with payment_wrong.py' >&2
    exit 1
fi
cat >expected <<'END'
a_number_is_issued_once
a_payment_ends_once
a_refused_call_moves_no_money
a_repeat_moves_no_money
another_month_than_the_cards_is_wrong
capturing_a_part_lets_the_rest_go
many_at_once_take_no_more_than_there_is
more_than_is_there_is_not_authorized
void_lets_go_what_is_held
END
sed -n 's/^BROKEN *//p' report | sort | diff expected - || {
    echo 'payment.sh: other rules are broken than the faults of payment_wrong.py explain' >&2
    cat report >&2
    exit 1
}

# Points are given for the rules that are kept: 3 of 4, 4 of 10, and 5 of 7.
judge --level 3 --junit report.xml || true
expect '37 of 60 points: no level is complete; level 1 has 1 broken, 0 not tried' "$(tail -n 1 report)"
expect 'level 0 points 37 points-max 60 points-1 15 points-2 8 points-3 14' \
    "$(grep -o 'property name="[lp][^/]*' report.xml | cut -d '"' -f 2,4 | tr '"' ' ' | xargs)"

serve hasty payment_hasty.py
judge --rule 'many_at_once*' || true
expect 'many_at_once_take_no_more_than_there_is' "$(sed -n 's/^BROKEN *//p' report)"

serve right payment.py
judge || {
    cat report >&2
    exit 1
}

payment=$addresses
export PETCTL_SESSION_FILE="$dir/session" PAYCTL_ADDRESS="$payment"
export PAYCTL_TOKEN_FILE=operator.token
echo 'sam keeper-of-the-keys' >staff
daemon_name=store daemon_start 1 kvd --engine memory --no-auth --listen "ipc://$dir/store"
daemon_name=shop daemon_start 1 petstored --listen "ipc://$dir/shop" --kv "$addresses" \
    --model "${MODEL:-calls}" \
    --payment "$payment" --payment-token-file shop.token --staff staff \
    --hash-memory 64K --hash-passes 1
export PETCTL_ADDRESS="$addresses"
echo keeper-of-the-keys | petctl login sam
petctl add --id cat-miso --species cat --name Miso --price 250.00
echo correct-horse-battery >password
petctl register ann --password-file password
petctl login ann --password-file password
payctl issue 5555555555554444 --expiry 12/30 --balance 300.00 --currency EUR
petctl cart add cat-miso
petctl checkout --card 5555555555554444 --expiry 12/30
expect '50.00 EUR' "$(payctl balance 5555555555554444 | cut -f 3)"

# A shop that the judge kills and starts again has all that it told.
rpcrt-contract petstore "ipc://$dir/own" --rule 'what_was_answered*' --staff-file staff \
    --payment-target "$payment" --operator-token-file operator.token --start "exec petstored \
    --listen 'ipc://$dir/own' --kv 'ipc://$dir/store' --model ${MODEL:-calls} --payment $payment \
    --payment-token-file shop.token --staff staff --hash-memory 64K --hash-passes 1" >report 2>&1 || {
    cat report >&2
    exit 1
}
