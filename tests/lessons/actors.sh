#!/bin/sh
# Test actorsim as students meet it in lesson 21: the solution passes, each planted mistake is found
# in its own step and not before, a failure replays, and a program that misbehaves is told why.
#   sh tests/lessons/actors.sh PROGRAMS
# shellcheck disable=SC2016 # scripts for other shells
set -eu
PATH=$(cd "$1" && pwd):$(cd "$(dirname "$0")/../runner/python" && pwd):$PATH
top=$(cd "$(dirname "$0")/../.." && pwd)
solution=$top/tests/examples/actors.py
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 130' HUP INT TERM
cd "$dir"
failed=0

fail() {
    echo "actors.sh: $*"
    tail -n 40 out
    failed=1
}

# says CODE REGEXP ARGUMENT...: expect actorsim to exit with CODE, and to print a matching line.
says() {
    wanted=$1 text=$2
    shift 2
    code=0
    echo "actorsim $*"
    actorsim "$@" >out 2>&1 || code=$?
    if [ "$code" -ne "$wanted" ] || ! grep -qE -e "$text" out; then
        fail "actorsim $* exits with $code, and should say '$text'"
    fi
}

# plant NAME SED-SCRIPT: write NAME.py, the solution with a mistake.
plant() {
    sed "$2" "$solution" >"$1.py"
    chmod +x "$1.py"
    if cmp -s "$1.py" "$solution"; then
        echo "actors.sh: tests/examples/actors.py has nothing like '$2'"
        exit 1
    fi
}

# found STEP FAULT NAME SED-SCRIPT: expect a day of STEP to be the first of $scripts that fails.
scripts=1-27 # without the long outages, which take most of the time
found() {
    plant "$3" "$4"
    says 1 "^FAULT $2" --step "$1" --scripts "$scripts" --run "$3.py" 0
    grep -m 1 ^wrong out | grep -q "(step $1, " || fail "$3.py isn't first found in step $1"
    case $2 in *never*) unsafe=0 ;; *) unsafe=1 ;; esac
    [ "$(grep -m 1 -A 1 ^wrong out | grep -c 'violates safety')" -eq "$unsafe" ] ||
        fail "the verdict on the safety of $3.py is wrong"
}

# replays ARGUMENT...: expect the day that the last run has named to end in the same fault.
replays() {
    grep '^FAULT' out >fault || true
    says 1 ' hears \{"event"' "$@" --trace "$(sed -n 's/^again: make actors SEED=\([^ ]*\).*/\1/p' out)"
    grep -qxFf fault out || fail "the replay doesn't say: $(cat fault)"
}

says 0 '^nothing was wrong on 30 days' --run "$solution" 30
for step in deliver reorder lose; do
    says 0 '^nothing was wrong on this day' --step "$step" --run "$solution" --trace 1
done
says 0 'CRASHES after it saves and before it sends Reserve' --step crash --run "$solution" --trace bad-24.2
says 1 '^deliver: 0 of 4 scripted days passed' --step deliver --run "$top/tests/lessons/21-own-actors/actors.py"

found deliver 'an order is refused without a reason' lazy 's/None, \["Reserve"\]/"Refused", []/'
found deliver 'an order gives up' quits 's/None, \["Reserve"\]/"Cancelled", []/'
found deliver 'an account has too much money' gift 's/None, \["Charge"\]/"Sold", ["Sell"]/'
found deliver 'an account is overdrawn' credit 's/ if turn.message\["amount"\] <= .*//'
found deliver 'an order is refused without a reason' cent 's/<= state\["balance"\]/< state["balance"]/'
found deliver 'an order never finishes' keeps 's/"Refused", \["Release"\]/"Refused", []/'
grep -q 'more rows' out || fail 'the story shows every retry'
found deliver 'a pet is sold twice' resells 's/state\["sold"\] = True/state["holder"] = None/'
found deliver 'an account has too much money' key 's/key = turn.state, turn.sender/key = turn.state, "key"/'
found deliver 'the shop never comes to rest' ticks 's/RETRY_MS if .* else 0/2000/'

found reorder 'a pet is sold twice' shares 's/if state.get("holder") in .*/if not state.get("sold"):/'
found reorder 'an order is refused without a reason' hasty 's/elif state.get("sold"):/else:/'
found reorder 'an order is refused without a reason' timeout \
    's/if turn.event != "receive":/if state.get("pending") == ["Charge"] and turn.event == "time":\
        turn.event = "receive"; advance(turn, "Refused", ["Release", "Refund"])\
    el&/'
found reorder 'money is taken without a sale' twice 's/if key not in paid:/if paid.get(key) != 0:/'
found reorder 'a Cancel is ignored' deaf 's/turn.type == "Cancel" and/False and/'
found reorder 'an order changes its mind' fickle 's/ and not state.get("outcome"):/:/'
found reorder 'an order never finishes' overtaken 's/ and sender not in released:/:/'
found reorder 'money is taken without a sale' unrefunded 's/\["Release", "Refund"\]/["Release"]/'
found reorder 'money is taken without a sale' erases 's/paid\[key\] = 0 .*/paid.pop(key, 0)/'
found reorder 'a pet is sold twice' frees 's/if state.get("holder") == sender:/if True:/'

# once REQUEST: print a sed script that keeps the timer from resending REQUEST.
once() {
    echo "s/for request in .*:/&\\
        if request == '$1' and turn.event == 'time':\\
            continue/
s/RETRY_MS if state.get(.pending.)/RETRY_MS if set(state.get('pending', [])) - {'$1'}/"
}
found lose 'an order never finishes' charge-once "$(once Charge)"
found lose 'an order never finishes' sell-once "$(once Sell)"
found lose 'money is taken without a sale' refund-once "$(once Refund)"
found lose 'an order never finishes' mute \
    's/if turn.type == "Charge":/if turn.type == "Charge" and key not in paid:/'
found lose 'an order never finishes' tires \
    's/if turn.event != "receive":/if turn.event == "time" and state.get("tries", 0) > 20:\
        pass\
    el&\
        state["tries"] = state.get("tries", 0) + 1\
        turn.save()/'
found lose 'an account has too much money' refunds-twice \
    's/paid\[key\] = 0 .*/paid.setdefault(key, 0)/'
found lose 'money is taken without a sale' reconsiders \
    's/if key not in paid:/if not paid.get(key) and key not in state.get("void", []):/
s/paid\[key\] = 0 .*/paid[key] = 0; state["void"] = [*state.get("void", []), key]/'

# early KEY: print a sed script with which an actor that has KEY in its state replies, then saves.
early() {
    echo "s/^    turn.send(turn.sender, kind.*/&; \"$1\" in turn.state and turn.actions.reverse()/"
}
found crash 'an account has too much money' account-early "$(early balance)"
found crash 'a pet is sold twice' pet-early "$(early price)"
found crash 'an order changes its mind' order-early '/# before anything is sent/{h;d}
/^    flush(turn)/{x;/./{x;G;x;s/.*//};x}'
found crash 'an order never finishes' sleeps 's/if turn.event != "receive":/if turn.event == "time":/'
found crash 'an order never finishes' untold 's/ and turn.event != "time":/ and turn.event == "receive":/'
found crash 'an order never finishes' no-timer 's/turn.timer(RETRY_MS.*/turn.event == "restart" or &/'
found crash 'money is taken without a sale' two-saves 's/state\["balance"\] -= amount/&; turn.save()/'

# after MS KIND CODE: print a sed script with which each turn of such an actor begins with CODE, from
# MS after its first turn.
after() {
    echo "s/^        turn = Turn(event)/&; state = turn.state\\
        if event['kind'] == '$2' and event['now'] - state.setdefault('since', event['now']) > $1:\\
            $3/"
}
# timeouts STEP MS: expect a timeout to fail, whatever it does while two want one pet.
timeouts() {
    found "$1" 'a pet is sold twice' "expires-$2" \
        "$(after "$2" pet 'state.get("sold") or state.update(holder=None, since=event["now"])')"
    for way in 'Refused:is refused without' 'Cancelled:gives up'; do
        found "$1" "an order ${way#*:}" "${way%:*}-$2" "$(after "$2" order \
            "state['outcome'] or advance(turn, '${way%:*}', ['Release', 'Refund']) or turn.send('customer', state['outcome'])")"
    done
    found "$1" 'an order never finishes' "stops-$2" "$(after "$2" order 'state["pending"] = []')"
}
# drops MS REQUEST: print a sed script with which an order gives up a compensation.
drops() {
    after "$1" order "state['pending'] = [each for each in state['pending'] if each != '$2']"
}
minute=60000 week=604800000
scripts=28-28
timeouts lose 5000
timeouts lose $minute
scripts=29-29
found lose 'an order never finishes' drops-release "$(drops $minute Release)"
scripts=30-30
found lose 'money is taken without a sale' drops-refund "$(drops $minute Refund)"
scripts=31-31
timeouts crash $((5 * minute))
scripts=32-32
timeouts crash $week
grep -q '10 days later, .* is still down' out || fail "the story doesn't show the jump"
replays --run stops-$week.py
scripts=33-34
found crash 'an order never finishes' drops-release-late "$(drops $week Release)"
found crash 'money is taken without a sale' drops-refund-late "$(drops $week Refund)"
scripts=39-39
found crash 'money is taken without a sale' forgets-refusals \
    "$(after $week account 'state["paid"] = {key: n for key, n in state["paid"].items() if n}')"

# unsaved CONDITION: print a sed script with which only such a reply is sent before the save.
unsaved() {
    echo "s/^    turn.send(turn.sender, kind.*/&; $1 and turn.actions.reverse()/"
}
scripts=35-38
found crash 'money is taken without a sale' declined-early "$(unsaved 'kind == "Declined"')"
replays --run declined-early.py
found crash 'an order never finishes' waiter-early \
    "$(unsaved 'kind == "ReleaseDone" and turn.state.get("holder")')"

# A long fault must suit any pace of retries: the fastest timer, bursts, a further retry on each
# Busy, and a backoff that skips timers.
plant eager 's/^RETRY_MS = .*/RETRY_MS = 50/'
says 0 '^nothing was wrong' --scripts 28-28 --run eager.py 0
plant bursts 's/^RETRY_MS = .*/RETRY_MS = 50/; s/\(for request in .*\):/\1 * 20:/'
says 0 '^nothing was wrong' --run bursts.py --trace bad-28.1
plant pesters 's/# Otherwise stay silent.*/else: reply(turn, "Busy")/
s/^    elif REPLIES.get/    elif turn.type == "Busy" and "Reserve" in state["pending"]:\
        turn.send(state["pet"], "Reserve")\
&/'
says 0 '^nothing was wrong' --run pesters.py --trace bad-28.3
plant patient 's/^    turn.state.update(outcome=outcome,/& ticks=0,/
s/RETRY_MS if/min(2000, RETRY_MS << state["ticks"]) if/
s/^    for request in .*:/    if turn.event == "time":\
        state["ticks"] += 1; turn.save()\
&\
        if turn.event == "time" and state["ticks"] \& (state["ticks"] - 1):\
            continue/'
says 0 '^nothing was wrong' --scripts 28-34 --run patient.py 0

# State in a variable would survive every crash.
plant memory 's/self.state: Json = .*/self.state: Json = KEPT.setdefault(event["actor"], event["state"])/
s/^RETRY_MS = .*/&; KEPT: Json = {}/'
says 1 '^FAULT one line got two different answers' --step deliver --run memory.py
plant dice 's/^RETRY_MS = .*/import os; RETRY_MS = 100 + os.getpid() % 1000/'
says 1 '^FAULT one line got two different answers' --step deliver --run dice.py

# The page shows a real story, and its command replays the day.
says 1 '^again' --step deliver --run resells.py
replays --step deliver --run resells.py
cp erases.py mine.py
says 1 '^again' --step reorder --run ./mine.py
sed -n '/^```text/,/^```$/{/^```/d;p}' "$top/tests/lessons/21-own-actors/README.md" >shown
! grep -vxFf out shown || fail "the lesson shows lines that actorsim doesn't print"
# No scripted day has a third pet with a cancelled order, so only a random day finds this one.
plant rare 's/\["Release", "Refund"\] if/["Refund"] if state.get("pet") == "pet-kiwi" else &/'
says 1 '^wrong: random day' --step reorder --run rare.py 200
replays --step reorder --run rare.py
plant rarer 's/\["Release", "Refund"\] if/["Release"] if state.get("pet") == "pet-kiwi" else &/'
says 1 '^wrong: random day' --step reorder --run rarer.py 200
grep -q 'violates safety' out || fail "a random day's wrong balance isn't called unsafe"

# answers REGEXP LINE: expect a complaint about a program that gives this answer to every line.
answers() {
    printf '%s\n' "$2" >answer
    printf '%s\n' 'read -r answer <answer; while read -r _; do printf "%s\n" "$answer"; done' >it.sh
    says 1 "$1" --step deliver --run 'sh it.sh' --trace bad-1.1
}
answers 'printed "\?\[2Jhello", which is no JSON' "$(printf '\033[2Jhello')"
answers 'expected no field but "do"' '{"send":[]}'
answers '"do" is 1: expected a list' '{"do":1}'
answers 'expected an object with one field' '{"do":[{"save":{},"timer":50}]}'
answers '"save" is true: expected the whole state' '{"do":[{"save":true}]}'
answers '"timer" is 49: expected 50 to 2000' '{"do":[{"timer":49}]}'
answers '"to" is "rex": expected the name of an actor' '{"do":[{"send":{"to":"rex","type":"A"}}]}'
answers '"type" is missing' '{"do":[{"send":{"to":"pet-rex"}}]}'
answers 'expected Sold, Refused or Cancelled' '{"do":[{"send":{"to":"customer","type":"OK"}}]}'
answers 'only an order has a customer' \
    '{"do":[{"send":{"to":"pet-rex","type":"A"}},{"send":{"to":"customer","type":"Sold"}}]}'
answers '"balance" is missing' '{"do":[{"send":{"to":"account-ann","type":"A"}},{"save":{}}]}'
answers 'a flood of messages' "{\"do\":[$(yes '{"send":{"to":"pet-rex","type":"A"}}' | head -n 64 | paste -sd ,)]}"
answers 'longer than 16 KiB' "$(printf '{%20000s}' '')"
answers 'an order never finishes' "$(printf '\357\273\277{"do":null}\r')" # as Windows writes lines
says 1 'exit code 127: does it exist' --run ./none
says 2 "'losse': expected deliver, reorder, lose or crash" --step losse --run ./none
says 2 "no day 'bad-99.1'" --trace bad-99.1 --run ./none
says 2 "'1-99': expected a range" --scripts 1-99 --run ./none
says 2 'name your program' --run ''
exit "$failed"
