#!/bin/sh
# Make the changes that the pages propose, in a copy, and expect each claim to be false.
#   sh tests/lessons/changes.sh BUILT [N...]
# BUILT is as for lesson.sh. Not here: lesson 3 and the C of lesson 16, which rebuild half of the
# project, and 17 and 21, where students write a program.
set -u
lessons=$(cd "$(dirname "$0")" && pwd)
built=$(cd "$1" && pwd)
shift
wanted=" $* "
copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
trap 'exit 130' HUP INT TERM
unset MAKEFLAGS MFLAGS MAKELEVEL
failed=0

# change N FILE SED-SCRIPT
change() {
    case $wanted in '  ' | *" $1 "*) ;; *) return ;; esac
    rm -rf "${copy:?}"/*
    cp -R "$lessons" "$copy/pages"
    mkdir "$copy/lessons"
    ln -s "$built/bin" "$copy/bin"
    ln -s "$built"/lessons/* "$copy/lessons"
    sed -i "$3" "$copy/pages/$2"
    if cmp -s "$lessons/$2" "$copy/pages/$2"; then
        echo "lesson $1: $2 is not as the page says"
        failed=1
        return
    fi
    case $2 in
    *.c)
        program=$copy/lessons/$(basename "$2" .c)
        rm "$program"
        make -s -C "$lessons/../.." changed-lesson SOURCE="$copy/pages/$2" \
            PROGRAM_TO="$program" >"$copy/log" 2>&1 || cat "$copy/log"
        ;;
    esac
    timeout 180 sh "$copy/pages/lesson.sh" "$copy" "$1" >"$copy/log" 2>&1 </dev/null
    code=$?
    if [ "$code" -eq 1 ]; then
        echo "lesson $1: the claim is false when $2 is changed"
    else
        echo "lesson $1: exit code $code when $2 is changed"
        cat "$copy/log"
        failed=1
    fi
}

change 1 01-call/shop.c 's/.*rpcrt_call_message(.*/code = RPCRT_OK;/'
change 2 02-http/bank.py 's/return 200, {"cents"/return 200, {"cent"/'
wait='need(rpcrt_call_wait(calls\[i\], -1));'
change 4 04-futures/futures.c "/$wait/d; s/.*bank_balance_start.*/& $wait/"
change 5 05-actors/savers.c 's/"holidays"/i % 2 ? "holidays" : "car"/'
change 6 06-reliable/payments.c 's/bank_pay_once(/bank_pay(/'
change 7 07-latency/visitor.c \
    's/.*window_prices(/need_answer(call, window_names(call, \&nothing, \&pets));&/'
change 8 08-bandwidth/monitor.c 's/stream_window = 100000/&00/'
change 9 09-secure/README.md 's/^bank tls+/bank /; s/^rpcctl tls+/rpcctl /'
change 10 10-topology/visitors.c 's/\(waitForReady[^ ]*\) true/\1 false/'
change 11 11-administrators/sleeper.c 's/(address, 300)/(address, 3600000)/'
change 12 12-cost/errands.c 's/QUESTIONS = 1000/QUESTIONS = 10/'
change 13 13-alike/balances.c \
    's/call_balance("ipc:\/\/far-bank.socket")/raw_balance("far-raw.socket")/'
# shellcheck disable=SC2016 # as it is in the script
change 14 14-copies/lose.sh 's/--ack "$1"/--ack async/'
change 15 15-agreement/README.md 's/^witnesses 3/witnesses 4/'
change 16 16-raft/README.md '/^raftsim/s/--core lesson/--core raft/'
change 18 18-clocks/branch.c "/Lamport's rule/d"
change 19 19-two-phase/seller.c '/give the money back/d'
change 20 20-comeback/replicas.c '/->epoch == replica->epoch/d'
exit "$failed"
