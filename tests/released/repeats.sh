#!/bin/sh
# Checks that actors recognise a repeated call after a change of its types, or of rpcrt's version.
#   sh tests/released/repeats.sh PROGRAMS INSTALLED [PREFIX]
# PROGRAMS is the folder with kvd, kvctl and box, and INSTALLED is today's installation. With
# PREFIX, one of af71b57d, that library runs the calls, and the script prints the stored outcomes as
# af71b57d/outcomes has them.
set -eu
PATH=$(cd "$1" && pwd):$PATH
installed=$(cd "$2" && pwd)
prefix=${3:+$(cd "$3" && pwd)}
# shellcheck source=tests/released/box.sh
. "$(dirname "$0")/box.sh"
saved=$top/tests/released/af71b57d/outcomes
outcomes=boxes/once/test.box.Box/one

all='name: "a" amount: -5 size: 4000000000 steps: [-1, 2] open: true lid { turns: -3 } sticker { front: "b" }'
locked='lid { turns: 3 code: "1234" }'

# call PROGRAM TEXT IDEMPOTENCY-KEY: fill the box in a new process.
call() {
    printf %s "$2" | proto --encode=test.box.Contents >request
    "$1" one Fill "$3" <request >reply 2>error
}

accepts() { call "$@" || fail "$1 rejects '$2': $(cat error)"; }

rejects() {
    ! call "$@" || fail "$1 takes '$2' for a repeat"
    grep -q 'INVALID_ARGUMENT.*another request' error || fail "$(cat error)"
}

# Empty the store. The hashes are keyed with the system's secret, so that is fixed.
reset() {
    kvctl del --all >/dev/null
    kvctl put boxes/secret 0123456789abcdef0123456789abcdef >/dev/null
}

first_calls() {
    reset
    accepts "$1" "$all" all
    accepts "$1" "$locked" locked
}

# Check that a program recognises first_calls(), and runs neither them nor others with their keys.
check_repeats() {
    before=$(kvctl range --prefix boxes/actor/)
    accepts "$1" "$all" all
    # A sensitive field is in no hash.
    accepts "$1" 'lid { turns: 3 code: "5678" }' locked
    rejects "$1" 'lid { turns: 4 code: "1234" }' locked
    for edit in s/-5/5/ s/-3/-4/; do
        rejects "$1" "$(printf %s "$all" | sed $edit)" all
    done
    [ "$(kvctl range --prefix boxes/actor/)" = "$before" ] || fail "$1 has run a repeat"
}

# Print the packed outcome on stdin, without the field that af71b57d doesn't know.
released_fields() {
    protoc -I"$top/rpcrt/actor" -I"$top/idl" -I/usr/include --decode=rpcrt.actor.v1.Outcome \
        actor/node.proto | grep -v portable_request
}

if [ -n "$prefix" ]; then
    compile_box old "$prefix"
    first_calls ./old
    for key in all locked; do
        echo "$key $(kvctl get $outcomes/$key | base64 -w 0)"
    done
    exit
fi

echo "repeats: are recognised with narrower and with wider types"
compile_box wide "$installed" 's/int32 /int64 /; s/bool /uint64 /; s/Label sticker/bytes sticker/'
first_calls ./wide
check_repeats box
first_calls box
check_repeats ./wide

echo "repeats: today's outcomes have the hashes of af71b57d"
while read -r key value; do
    [ "$(kvctl get "$outcomes/$key" | released_fields)" = "$(echo "$value" | base64 -d | released_fields)" ] ||
        fail "the outcome '$key' isn't stored as af71b57d stored it"
done <"$saved"

echo "repeats: of af71b57d's calls are recognised"
reset
while read -r key value; do
    echo "$value" | base64 -d | kvctl put "$outcomes/$key" - >/dev/null
done <"$saved"
check_repeats box
