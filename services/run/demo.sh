#!/bin/sh
# Demonstrate a pet shop of three processes: a customer buys a pet with a card, other
# purchases are rejected, and all processes are killed in the middle of a purchase.
#   LEVEL=local sh services/run/demo.sh PROGRAMS
# PROGRAMS is the folder of the programs, and LEVEL is one of the store's setups in
# store.sh. The demo uses free ports of 127.0.0.1 and a temporary folder, which it deletes
# afterwards. It exits with 0 if every step gave the expected result.
set -eu

PATH=$(cd "$1" && pwd):$PATH
scripts=$(cd "$(dirname "$0")" && pwd)
catalogue=$(cd "$scripts/../.." && pwd)/clients/catalogue.json
dir=$(mktemp -d)
# shellcheck source=services/run/show.sh
. "$scripts/show.sh"
# shellcheck source=services/run/store.sh
. "$scripts/store.sh"
# shellcheck source=services/run/three.sh
. "$scripts/three.sh"

say_logs() {
    for name in $three_daemons; do
        printf '\ndemo: failed; the log of %s:\n' "$name" >&2
        tail -n 12 "$dir/$name.log" >&2
    done
}
finish() {
    last=$?
    trap '' HUP INT TERM
    on_failure "$last" "$dir"
    for name in $three_daemons; do
        daemon_stop "$name" KILL
    done
    case $last in
    0 | 130) ;;
    *) say_logs || true ;; # the terminal may be gone
    esac
    rm -rf "$dir"
    exit "${crashed:-$last}"
}
trap finish EXIT
trap 'exit 130' HUP INT TERM
cd "$dir"

# Print the value of the first JSON string member called $1 on standard input.
member() {
    grep -o "\"$1\":\"[^\"]*\"" | head -n 1 | cut -d '"' -f 4
}

# Make petctl use the session of the user $1.
become() {
    export PETCTL_SESSION_FILE="$dir/$1.session"
}

status_of() {
    petctl --json show "$1" | member status
}

# Print a time in milliseconds. Some versions of date ignore the 3 of %3N, and others have no %N.
milliseconds() {
    case $(date +%N) in
    [0-9]????????) date +%s%N | sed 's/......$//' ;;
    *) awk '{ printf "%.0f\n", $1 * 1000 }' /proc/uptime ;;
    esac
}

heading 'Secrets: certificates, tokens, and the keys that card numbers go by'
note 'made once; each process gets only those that it needs'
three_files
say_command payctl token new merchant petshop
sed -n '/^merchant/p' paymentd.tokens
note 'the server keeps a hash; the token itself is in merchant.token'

heading 'The servers: a key-value store, a payment server, a pet shop'
start_three
for name in $three_daemons; do
    cat "$name.out"
done
note 'paymentd takes only callers with a certificate of its own authority'
show_refused 14 payctl --tls-cert certs/client.pem --tls-key certs/client.key \
    books

heading 'Staff: a catalogue of pets'
become sam
show petctl login sam --password-file sam.password
say_command petctl import catalogue.json
petctl import "$catalogue"
say_command petctl import catalogue.json
petctl import "$catalogue" 2>/dev/null
note 'the same again adds nothing'
n_pets=$(petctl list --all | wc -l)

heading 'The bank: one card with plenty, one with next to nothing'
show payctl issue @ann.card --expiry 12/30 --balance 5000.00 --currency EUR
show payctl issue @poor.card --expiry 12/30 --balance 5.00 --currency EUR

heading 'A customer: register, log in, look around, fill the cart'
become ann
show petctl register ann --password-file ann.password
show petctl login ann --password-file ann.password
show petctl list --species cat --max 300.00 --sort name
show petctl show cat-olive
show petctl cart add cat-olive tortoise-sprint

heading 'Another customer wants the same cat'
become bob
petctl register bob --password-file bob.password
petctl login bob --password-file bob.password
show petctl cart add cat-olive
note 'a cart reserves nothing'

heading 'Paying: a wrong number, a card with too little, the right one'
become ann
show_refused 10 petctl checkout --card @wrong.card --expiry 12/30
note 'an order without a card keeps no pets'
petctl cart add cat-olive tortoise-sprint
show_refused 9 petctl checkout --card @poor.card --expiry 12/30
order=$(petctl --json orders --limit 1 | member id)
started=$(milliseconds)
show petctl checkout --card @ann.card --expiry 12/30 --order "$order"
takes_ms=$(($(milliseconds) - started))
expect SOLD "$(status_of cat-olive)"

heading 'The other customer is too late'
become bob
show_refused 9 petctl checkout --card @ann.card --expiry 12/30
expect '' "$(petctl --json orders)"
note 'no order, no charge'

heading 'One call id leads through the logs of all three'
call=$(sed -n 's/.*call_id="\([^"]*\)" method="[^"]*Checkout".*code=OK.*/\1/p' \
    petstored.log | tail -n 1)
note "every line of call ${call}"
for name in $three_daemons; do
    grep -F "call_id=\"$call" "$name.log" | sed 's/.*program=\([a-z]*\).*method="\([^"]*\)".*\(code=[A-Z]*\) us=\([0-9]*\).*/  \1 \2 \3 \4 us/'
done | awk '{ printf "  %-10s %-36s %s %7s us\n", $1, $2, $3, $4 }'

# -- crashes --------------------------------------------------------------------

# Kill everything at a random moment of a purchase: crash ROUND PET
crash() {
    become ann
    petctl cart add "$2" >/dev/null
    set -- "$1" "$2" checkout --card @ann.card --expiry 12/30 \
        --key "purchase-$1"
    note "round $1: the purchase of $2 begins"
    (shift 2 && say_command petctl --timeout 1s "$@")
    pids=$(for name in $three_daemons; do cat "$name.pid"; done)
    after_ms=$(od -An -N2 -tu2 /dev/urandom)
    after_ms=$((takes_ms / 3 + after_ms % (takes_ms / 2 + 1)))
    after_s=$((after_ms / 1000)).$(printf '%03d' "$((after_ms % 1000))")
    (shift 2 && exec petctl --timeout 1s "$@") >client.out 2>&1 &
    client=$!
    sleep "$after_s"
    # shellcheck disable=SC2086 # several words
    kill -KILL $pids
    # shellcheck disable=SC2086 # several words
    say_command kill -KILL $pids
    for name in $three_daemons; do
        daemon_stop "$name" KILL
    done
    answer='had the receipt already'
    { wait "$client" || answer='got no answer'; } 2>/dev/null
    note "after $after_ms ms all are dead; the customer $answer"
    start_three
    settle "$2"
    note "started again, the shop goes on by itself: the order is \
${state:-not there}, the pet $status"
    note 'the customer asks again, with the same key'
    tries=0
    until (shift 2 && petctl "$@") >client.out 2>&1 || ! grep -q 'no answer yet' client.out; do
        tries=$((tries + 1))
        [ "$tries" -lt 6 ] || expect 'an answer' "$(cat client.out)"
        note 'no answer yet: once more'
    done
    grep -E '^petctl|TOTAL|PAID' client.out || true
    settle "$2"
    petctl cart remove "$2" >/dev/null
    echo
}

# Wait until the order of a pet, if there is one, and the pet agree: settle PET
settle() {
    tries=0
    while :; do
        state=$(petctl --json orders | grep -F "\"$1\"" | member state)
        status=$(status_of "$1")
        case $state-$status in
        PAID-SOLD | CANCELLED-AVAILABLE | -AVAILABLE) return ;;
        esac
        tries=$((tries + 1))
        if [ "$tries" -gt 100 ]; then
            expect 'an order and a pet that agree' "$state-$status"
        fi
        sleep 0.1
    done
}

heading 'kill -KILL: all three, in the middle of a purchase'
crash 1 dog-moose
crash 2 parrot-admiral
crash 3 rabbit-hazel

# Kill the store's primary for good, and promote a replica: lose_primary PET
lose_primary() {
    export KVCTL_TOKEN_FILE="$dir/kv-keeper.token" KVCTL_ADDRESS="$two"
    show kvctl members
    primary=$(kvctl members | grep PRIMARY | cut -f 1)
    for name in $store_daemons; do
        if grep -qF "$primary" "$name.out"; then
            say_command kill -KILL "$(cat "$name.pid")"
            daemon_stop "$name" KILL
        fi
    done
    if [ "$primary" = "$two" ]; then
        KVCTL_ADDRESS=$three
    fi
    note 'an operator lets the most advanced of the others take over'
    show kvctl promote
    become ann
    show petctl cart add "$1"
    show petctl checkout --card @ann.card --expiry 12/30
    expect SOLD "$(status_of "$1")"
    show kvctl members
}

if [ "$LEVEL" = replica ]; then
    heading 'The primary of the store is lost for good'
    lose_primary tortoise-pebble
fi

# Print the daemon name of the cluster's leader.
leader() {
    led=$(kvctl cluster status | grep -w leader | cut -f 2)
    grep -lF "${led:-nobody}" kvd-?.sh | cut -d . -f 1
}

# Sell pets, and kill a server halfway: sell_without NAME 'WHAT IT IS' PET...
sell_without() {
    killed=$1
    what=$2
    shift 2
    middle=$(($# / 2))
    for pet in "$@"; do
        petctl cart add "$pet" >/dev/null
        if [ "$middle" -eq 0 ]; then
            note "$what"
            say_command kill -KILL "$(cat "$killed.pid")"
            daemon_stop "$killed" KILL
        fi
        middle=$((middle - 1))
        started=$(milliseconds)
        say_command petctl checkout --card @ann.card --expiry 12/30
        petctl checkout --card @ann.card --expiry 12/30 >/dev/null
        note "$pet is sold, after $(($(milliseconds) - started)) ms"
        expect SOLD "$(status_of "$pet")"
    done
    note 'another member leads; the old one comes back and follows'
}

# Kill the cluster's leader while a customer buys pets one by one: lose_leader PET...
lose_leader() {
    export KVCTL_TOKEN_FILE="$dir/kv-keeper.token" KVCTL_ADDRESS="$kv"
    become ann
    show kvctl cluster status
    leading=$(leader)
    sell_without "$leading" 'the leader' "$@"
    daemon_name=$leading
    daemon_start 1 sh "$leading.sh"
    daemon_name=
    show kvctl cluster status
}

if [ "$LEVEL" = raft ]; then
    heading 'The leader of the cluster is killed while the shop sells'
    lose_leader tortoise-pebble cat-pixel goldfish-comet dog-luna
fi

# Kill etcd's leader while a customer buys pets one by one: lose_etcd PET...
lose_etcd() {
    become ann
    leading=etcd-$(etcd_leader)
    sell_without "$leading" "$leading, which leads" "$@"
    etcd_start "${leading#etcd-}"
}

if [ "$LEVEL" = etcd ]; then
    heading 'The leader of etcd is killed while the shop sells'
    lose_etcd tortoise-pebble cat-pixel goldfish-comet dog-luna
fi

heading 'The books: do money, orders and pets agree?'
show petctl orders
show payctl books
n_paid=$(petctl --json orders | grep -c '"state":"PAID"' || true)
paid=$(petctl --json orders | grep '"state":"PAID"' |
    sed 's/.*"total":{"minor":\([0-9]*\).*/\1/' |
    awk '{ sum += $1 } END { print sum + 0 }')
pets=$(petctl --json orders | grep '"state":"PAID"' | grep -o '"pet_id"' | wc -l)
sold=$(petctl --json list --all --unavailable | grep -c '"status":"SOLD"' || true)
reserved=$(petctl --json list --all --unavailable |
    grep -c '"status":"RESERVED"' || true)
earned=$(payctl --json books | grep '"kind":"MERCHANT"' |
    sed 's/.*"posted":{"minor":\([0-9]*\).*/\1/' |
    awk '{ sum += $1 } END { print sum + 0 }')
captured=$(payctl --json list --merchant petshop | grep -c '"state":"CAPTURED"')
held=$(payctl --json books | sed -n 's/.*"sum":.*"held":\(-*[0-9]*\).*/\1/p')
printf '\n'
row() {
    printf '  %-34s %10s   %-34s %10s\n' "$@"
}
row 'orders that are paid' "$n_paid" 'payments that are captured' "$captured"
row 'cents of these orders' "$paid" 'cents that the shop has' "$earned"
row 'pets of these orders' "$pets" 'pets that are sold' "$sold"
row 'pets still reserved' "$reserved" 'cents still held on cards' "$held"
expect "$n_paid" "$captured"
expect "$paid" "$earned"
expect "$pets" "$sold"
expect '0 0' "$reserved $held"
expect "$n_pets" "$(petctl list --all --unavailable | wc -l)"

heading 'SIGTERM: finish what runs, then end'
stop_three
printf '\nAll went as it should. To buy a pet yourself, in a browser: make run\n'
