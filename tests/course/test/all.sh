#!/bin/sh
# Play a term, as tests/course/README.md describes it.
#   sh tests/course/test/all.sh BUILT [samples|class|simulator|handout|marks|market|php|languages|arm64]...
# BUILT has the programs of `make handout-programs`. The default is class to market.
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../../runner/evidence.sh"

top=$(cd "$(dirname "$0")/../../.." && pwd)
here=$top/tests/course/test
built=$(cd "$1" && pwd)
shift
[ $# -gt 0 ] || set -- class simulator handout marks market
PATH=$top/tests/runner/python:$PATH
dir=$(mktemp -d)
started=
trap 'keep_evidence $? "$dir"
    kill $started 2>/dev/null || true; wait; rm -rf --one-file-system "$dir"' EXIT
trap 'exit 130' HUP INT TERM
cd "$dir"

fail() {
    echo "FAIL  course: $*"
    tail -n 40 "$dir/out"
    exit 1
}

# typed CODE TARGET WORD...: make ends with that code. Everything is built already.
typed() {
    wanted=$1 code=0
    shift
    make -s -C "$top" O="$built" SUBMAKE=@: "$@" >out 2>&1 </dev/null || code=$?
    [ "$code" -eq "$wanted" ] || fail "make $* ends with $code"
}

# mark CODE PLAN GROUPS
mark() {
    typed "$1" mark PLAN="$dir/$2" GROUPS="$dir/$3"
}

# has FILE REGEXP...
has() {
    file=$1
    shift
    for text in "$@"; do
        grep -qE -e "$text" "$file" || fail "$file lacks '$text': $(head -c 3000 "$file")"
    done
}

# await FILE REGEXP PROCESS
await() {
    tries=0
    until grep -qsE "$2" "$1"; do
        tries=$((tries + 1))
        if [ "$tries" -gt 1500 ] || ! kill -0 "$3"; then
            fail "$1 never says '$2': $(cat "$1")"
        fi
        sleep 0.2
    done
}

# Ask bwrap itself, so that a fault of ours is no reason to skip.
has_sandbox() {
    as_user=
    [ "$(id -u)" -ne 0 ] || as_user='setpriv --reuid=65534 --regid=65534 --clear-groups'
    $as_user bwrap --unshare-all --unshare-user --ro-bind / / --proc /proc true 2>out
}

# as_on PAGE FILE: the page shows each line of the file.
as_on() {
    [ -s "$2" ] || fail "$2 is empty"
    ! grep -vxFf "$top/tests/course/$1" "$2" || fail "$1 doesn't show these lines"
}

: >out
sh "$top/tests/course/sample.sh" groups groups
for part in "$@"; do
    # shellcheck disable=SC1090 # they are checked on their own
    . "$here/$part.sh"
done
