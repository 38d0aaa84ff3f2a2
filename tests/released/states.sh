#!/bin/sh
# Checks that an actor's state keeps fields of any number, and that af71b57d's states open.
#   sh tests/released/states.sh PROGRAMS [PREFIX]
# PROGRAMS is the folder with kvd, kvctl and box. With PREFIX, an installation of af71b57d, that
# library writes its states, and the script prints them as af71b57d/states has them: key, whether it
# has a lease, value.
# Those states come with and without fields from 15001 on.
set -eu
PATH=$(cd "$1" && pwd):$PATH
prefix=${2:+$(cd "$2" && pwd)}
# shellcheck source=tests/released/box.sh
. "$(dirname "$0")/box.sh"
saved=$top/tests/released/af71b57d/states
keys=boxes/actor/test.box.Box
box=box

# -- helpers ------------------------------------------------------------------------

stored() { kvctl get "$keys/$1" | base64 -w 0; }
stored_hex() { kvctl get "$keys/$1" | hex; }

# call KEY METHOD [TEXT]: call a box in a new process, as a newer client.
call() {
    : >request
    [ $# -eq 2 ] || printf %s "$3" | proto --encode=test.box.Newer >request
    "$box" "$1" "$2" <request >reply
}

# has KEY TEXT: check the state of a box.
has() {
    call "$1" Get
    got=$(proto --decode=test.box.Newer <reply | tr -s ' \n' ' ')
    [ "${got% }" = "$2" ] || fail "$1 has '${got% }', not '$2'"
}

# -- the states ---------------------------------------------------------------------

plain='name: "a" low: "b" edge: "c"'
high='name: "a" note: "b" last: "c"'
unknown='name: "a" remarks: "hello"'
# These are valid as a stamp, and as a waiter with the key "x".
lookalike='serial: 7 remarks: "\032\021\n\014test.box.Box\022\001x"'
newest='next: "3" note: "3" label { front: "3" } radius: 3'

write_states() {
    for key in watched lookalike adopted; do
        call "$key-watcher" Watch "name: '$key'"
    done
    call plain Set "$plain"
    call watched Set "$plain"
    call high Set "$high"
    call unknown Set "$unknown"
    call lookalike Set "$lookalike"
    # In a later process, af71b57d moves what it has cut off behind the waiters.
    call moved Set 'low: "a" note: "b"'
    call moved Set 'name: "c"'
    call adopted Set 'remarks: "\n\001a"'
    call adopted Set 'name: "b"'
    for key in rewritten buried; do
        call $key Set 'next: "1" note: "1" tags: ["a", "b"] label { back: "1" } width: 1'
        call $key Set 'next: "2" note: "2" tags: "c" width: 2'
        call $key Set "$newest"
    done
    call buried Set 'name: "a"'
    call ended Set "$high"
    call ended Close
}

list_states() {
    for key in plain watched high unknown lookalike moved adopted rewritten buried ended; do
        lease=-
        ! kvctl --json get "$keys/$key" | grep -q '"lease": *"[1-9]' || lease=lease
        echo "$key $lease $(stored $key)"
    done
}

load_states() {
    while read -r key lease value; do
        set --
        [ "$lease" = - ] || set -- --lease "$(kvctl lease grant 60m)"
        echo "$value" | base64 -d | kvctl put "$@" "$keys/$key" - >/dev/null
    done <"$saved"
}

# -- checks -------------------------------------------------------------------------

check_fields() {
    has plain "$plain"
    has watched "$plain"
    has high "$high"
    has unknown "$unknown"
    has lookalike "$lookalike"
    has ended ''
}

check_recovered_fields() {
    has moved 'name: "c" low: "a" note: "b"'
    has adopted 'name: "b" remarks: "\n\001a"'
    all='next: "3" note: "3" tags: "a" tags: "b" tags: "c" label { front: "3" } radius: 3'
    has rewritten "$all"
    has buried "name: \"a\" $all"
}

# Return 0 if a box has been told of another's end. No box runs meanwhile, so the message
# may still be in the store: its receiver's key is field 2 of an Address.
is_notified() {
    for message in $(kvctl range --prefix boxes/message/ --json | grep -o 'boxes/message/[^"]*'); do
        ! kvctl get "$message" | hex | grep -q "12$(printf %02x ${#1})$(printf %s "$1" | hex)" || return 0
    done
    kvctl get "$keys/$1" 2>/dev/null | grep -aq notified
}

check_waiters() {
    for key in watched lookalike adopted; do
        call $key Close
        is_notified $key-watcher || fail "$key has lost its watcher"
    done
    ! is_notified x || fail "a client's field was taken for a waiter"
}

check_bytes() {
    no_stamp='s/c9a907.\{16\}/STAMP/'
    for key in plain watched; do
        [ "$(stored_hex $key | sed "$no_stamp")" = \
            "$(sed -n "s/^$key - //p" "$saved" | base64 -d | hex | sed "$no_stamp")" ] ||
            fail "$key isn't stored as af71b57d stored it: $(stored_hex $key)"
    done
    [ "$(stored_hex unknown | sed "$no_stamp")" = 000a0c0a0161d2a9070568656c6c6fSTAMP ] ||
        fail "the framed form has changed: $(stored_hex unknown)"
}

if [ -n "$prefix" ]; then
    compile_box old "$prefix"
    box=./old
    write_states
    list_states
    exit
fi

echo "states: today's keep every field"
write_states
check_fields
has rewritten "$newest"
check_bytes
check_waiters

echo "states: af71b57d's open"
kvctl del --prefix boxes/ </dev/null >/dev/null
load_states
check_fields
check_recovered_fields
check_recovered_fields # again, because a turn may have stored them in today's form
check_waiters
