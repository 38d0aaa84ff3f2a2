#!/bin/sh
# Upgrades a running shop from the last release, in both models: kvd, petstored, then paymentd.
# Customers buy and cancel meanwhile, and a purchase and a refund are under way whenever the shop or
# the payment service is killed. Then orders, pets and money must agree with the customers' receipts.
#   sh tests/released/shop.sh PROGRAMS
# PROGRAMS is the folder of today's programs. build.sh builds the release's from git.
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../runner/evidence.sh"

now=$(cd "$1" && pwd)
here=$(cd "$(dirname "$0")" && pwd)
scripts=$here/../../services/run
commit=$(basename "$(dirname "$here"/*/interface)")
if ! git -C "$here" cat-file -e "$commit^{commit}" 2>/dev/null; then
    echo "shop: skipped: this clone does not have commit $commit"
    exit 77
fi
sh "$here/build.sh" "$commit" bin/kvd bin/paymentd bin/petstored bin/petctl
old=$(cd "${BUILD:-build}/released/$commit/build/release/bin" && pwd)
PATH=$now:$PATH
# shellcheck source=services/run/show.sh
. "$scripts/show.sh"
LEVEL=local
# shellcheck source=services/run/store.sh
. "$scripts/store.sh"
# shellcheck source=services/run/three.sh
. "$scripts/three.sh"

dir=$(mktemp -d)
made_certs=$dir/certs
finish() {
    last=$?
    keep_evidence "$last" "$dir"
    : >"$dir/stop"
    [ "$last" -eq 0 ] || tail -n 5 ./*.log >&2
    for name in $three_daemons; do
        daemon_stop "$name" KILL
    done
    wait
    rm -rf "$dir"
    exit "${crashed:-$last}"
}
trap finish EXIT
trap 'exit 130' INT TERM

# Repeat a command until it succeeds, for up to two minutes.
await() {
    until_s=$(($(date +%s) + 120))
    until "$@" 2>>tools.log; do
        [ ! -e "$dir/stop" ] || exit 1
        if [ "$(date +%s)" -gt "$until_s" ]; then
            echo "shop: $MODEL: gave up on $*" >&2
            exit 1
        fi
        sleep 0.1
    done
}

# Start a daemon from a folder of programs. Socket files keep their addresses: start NAME FOLDER
start() {
    daemon_name=$1
    case $1 in
    kvd) set -- "$2/$1" --data kv --tokens kvd.tokens ;;
    paymentd)
        set -- "$2/$1" --model "$MODEL" --kv ipc://kvd.sock --kv-token-file kv-payment.token \
            --tokens paymentd.tokens --secrets paymentd.secrets --insecure-plaintext --peer-lease-ms 3000
        ;;
    petstored)
        set -- "$2/$1" --model "$MODEL" --kv ipc://kvd.sock --kv-token-file kv-shop.token \
            --payment ipc://paymentd.sock --payment-token-file merchant.token --staff staff \
            --hash-memory 64K --rescue-after-ms 3000
        ;;
    esac
    daemon_start 1 "$@" --listen "ipc://$daemon_name.sock"
}

# Run petctl. The customer bob has today's, and all other users the release's: as USER ARGUMENT...
as() {
    user=$1 tools=$old
    shift
    [ "$user" != bob ] || tools=$now
    "$tools/petctl" --address ipc://petstored.sock --session-file "$user.session" "$@"
}

# Put a new pet into a customer's cart: choose USER PET
choose() {
    await as sam add --id "$2" --species cat --name "$2" --price 1.00 >/dev/null
    await as "$1" cart add "$2" >/dev/null
}

# Pay with the pet's id as the key, and print the order's id and state: checkout USER PET
checkout() {
    as "$1" checkout --card @ann.card --expiry 12/30 --key "$2" >"$2.receipt" 2>&1 || return
    sed -n 's/^ *order[[:space:]]*//p' "$2.receipt"
}

# Check out, and note the order in USER.paid. A killed shop may cancel the order instead.
settle() {
    if order=$(checkout "$@"); then
        echo "$order $2" >>"$1.paid"
    else
        cat "$2.receipt" >&2
        grep -q 'nothing was charged' "$2.receipt"
    fi
}

# Cancel the customer's latest paid order, and move it to USER.refunded.
refund() {
    latest=$(tail -n 1 "$1.paid")
    await as "$1" cancel "${latest% *}" >/dev/null
    echo "$latest" >>"$1.refunded"
    sed -i '$d' "$1.paid"
}

# Buy pets, and give every second one back, until the file "closed" exists.
customer() {
    i=0
    until [ -e closed ] || [ -e "$dir/stop" ]; do
        i=$((i + 1))
        choose "$1" "$1-$i"
        await settle "$1" "$1-$i"
        [ $((i % 2)) -eq 1 ] || ! has_lines "$1.paid" 2 || refund "$1"
        sleep 0.1
    done
}

has_lines() { [ "$(wc -l <"$1")" -ge "$2" ]; }

# Wait for two more refunds of each customer, so that a whole purchase lies between them.
go_on() {
    for who in ann bob; do
        await has_lines $who.refunded $(($(wc -l <$who.refunded) + 2))
    done
    echo "shop: $MODEL: customers buy and cancel with $1"
}

is_refunding() { as eve orders | grep -qw REFUNDING; }
has_orders() { [ "$(as fay orders | wc -l)" -ge "$1" ]; }

# Kill a daemon while a purchase and a refund wait for a frozen paymentd, and start today's:
# replace NAME COUNT, where COUNT numbers the replacements.
replace() {
    n=0
    until [ -s eve.paid ]; do
        n=$((n + 1))
        choose eve "for-$1-$n"
        await settle eve "for-$1-$n"
    done
    choose fay "at-$1"
    kill -STOP "$(cat paymentd.pid)"
    refund eve &
    waiting=$!
    await is_refunding
    await settle fay "at-$1" &
    waiting="$waiting $!"
    await has_orders "$2"
    if [ "$1" = petstored ]; then
        # Let the money move, so that the new shop finds a charge whose reply was lost.
        kill -STOP "$(cat petstored.pid)"
        kill -CONT "$(cat paymentd.pid)"
        await payctl books >/dev/null
    fi
    daemon_stop "$1" KILL
    start "$1" "$now"
    # The release's staff sessions have no digest of the password, so they end.
    [ "$1" != petstored ] || await as sam login sam --password-file sam.password >/dev/null
    for job in $waiting; do
        wait "$job"
    done
    go_on "today's $1"
}

# Succeed once no order is under way.
is_settled() {
    as sam orders --customer '*' >all || return
    ! grep -vwE 'PAID|REFUNDED|CANCELLED' all >&2
}

# same WHAT TEXT TEXT
same() {
    [ "$(echo "$2" | sort)" != "$(echo "$3" | sort)" ] || return 0
    printf 'shop: %s: %s: expected\n%s\nbut got\n%s\n' "$MODEL" "$@" >&2
    exit 1
}

check() {
    # Today's petctl repeats a key of the release's, with the total that the release has saved.
    cp ann.session bob.session
    cp ann.session.totals bob.session.totals
    await as bob cart >/dev/null
    read -r order pet <ann.paid
    same 'a repeated purchase' "$order" "$(checkout bob "$pet")"
    await is_settled
    same 'paid orders' "$(cut -d ' ' -f 1 ./*.paid)" "$(grep -w PAID all | cut -f 1)"
    same 'lost refunds' '' "$(cut -d ' ' -f 1 ./*.refunded | grep -vxF "$(grep -w REFUNDED all | cut -f 1)")"
    same 'sold pets' "$(cut -d ' ' -f 2 ./*.paid)" \
        "$(as bob list --all --unavailable | grep -vw AVAILABLE | cut -f 1)"
    n_paid=$(cat ./*.paid | wc -l)
    same 'the card' "$((50000 - n_paid)).00 EUR" "$(payctl balance @ann.card | cut -f 3)"
    payctl books >/dev/null
    echo "shop: $MODEL: all $n_paid paid and $(cat ./*.refunded | wc -l) refunded orders are right"
}

export PAYCTL_ADDRESS=ipc://paymentd.sock PAYCTL_TOKEN_FILE=operator.token
for MODEL in calls actors; do
    mkdir "$dir/$MODEL"
    cd "$dir/$MODEL"
    three_files
    for program in kvd paymentd petstored; do
        start $program "$old"
    done
    await payctl issue @ann.card --expiry 12/30 --balance 50000.00 --currency EUR --key card >/dev/null
    await as sam login sam --password-file sam.password >/dev/null
    for who in ann bob eve fay; do
        as $who register $who --password-file ann.password --timeout 1m >/dev/null
        await as $who login $who --password-file ann.password >/dev/null
        touch $who.paid $who.refunded
    done
    customer ann &
    ann=$!
    customer bob &
    bob=$!
    go_on 'the last release'
    daemon_stop kvd TERM
    start kvd "$now"
    go_on "today's kvd"
    replace petstored 1
    replace paymentd 2
    : >closed
    wait "$ann"
    wait "$bob"
    check
    stop_three >/dev/null
done
