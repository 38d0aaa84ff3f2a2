#!/bin/sh
# Have rpcrt-contract judge servers that are not there, say nothing, lie, forget or
# are for something else.
#   sh tests/contract/judge.sh PROGRAMS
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
    for name in absent silent crashing lying wordy far3 far10 far80 counting slow other strict; do
        daemon_stop "$name" TERM
    done
    [ "$last" -eq 0 ] || head -c 3000 "$dir/out" "$dir/err" >&2
    rm -rf "$dir"
    exit "${crashed:-$last}"
}
trap finish EXIT
trap 'exit 1' HUP INT TERM
cd "$dir"

# judge KIND WANTED-EXIT-CODE FLAG...: such a server, by the basic rules of payments
judge() {
    daemon_name=$1 daemon_start 1 /usr/bin/python3 "$here/liar.py" "$1"
    wanted=$2
    shift 2
    code=0
    rpcrt-contract payment "$addresses" --level basic "$@" >out 2>err || code=$?
    expect "$wanted" "$code"
}

# Said once, not for each rule.
judge absent 78 --junit report.xml
expect '0 1' "$(wc -l <out) $(wc -l <err)"
grep -q '<error message=' report.xml
judge silent 68 --timeout 200ms
expect '0 1' "$(wc -l <out) $(wc -l <err)"

# A server that falls over the first question is told what that was.
judge crashing 78
grep -q 'without an answer.*. The call was GetBalance {}, an empty request' err

# What it sends is shown, and controls nothing. The texts are cut off.
judge lying 1 --junit report.xml
tail -n 1 out | grep -q ': 0 kept, 20 broken, 1 left out$'
grep -qF '\x1b[2J' out
expect 0 "$(LC_ALL=C grep -c '[[:cntrl:]]' out || true)"
[ "$(wc -c <out)" -lt 200000 ]
/usr/bin/python3 - <<'END'
import xml.etree.ElementTree

suite = xml.etree.ElementTree.parse("report.xml").getroot()
cases = suite.findall("testcase")
assert len(cases) == 21 and suite.get("failures") == "20", suite.attrib
assert all("expected" in failure.text for failure in suite.iter("failure"))
assert {failure.get("type") for failure in suite.iter("failure")} == {"unsafe", None}
assert "</failure>]]>&" in suite.find("testcase/failure").text
END

# A wrong reply is unsafe, and a refusal is not.
unsafe() {
    rpcrt-contract --json payment "$addresses" --rule "$1" | sed -n 's/.*"unsafe": *\([a-z]*\).*/\1/p'
}
expect 'true false' "$(unsafe a_number_is_issued_once) $(unsafe a_payment_is_captured_once_whoever_else_asks)"

# The error that a server of JSON has to write.
rpcrt-contract payment "$addresses" --rule a_number_is_issued_once >out || true
grep -qF 'in JSON   {"code":"already_exists","message":"...","details":[{"type":"google.rpc.ErrorInfo",' out
value=$(sed -n 's/^ *in JSON .*"value":"\([^"]*\)".*/\1/p' out)
expect 'CARD_EXISTS payment.v1' "$(printf %s "$value" | base64 -d | tr -c '[:alnum:]_.' ' ' | xargs)"
grep -q '^ *read  *payment/v1/payment.proto,' out

# A loop that such a server would keep going ends, and with what is wrong.
rpcrt-contract kv "$addresses" --rule 'a_shared_counter*' >out || true
grep -q 'others made fewer steps$' out

# Sessions are kept whole, however long. A report says who has asked.
echo 'sam keeper' >staff
daemon_name=wordy daemon_start 1 /usr/bin/python3 "$here/liar.py" wordy
code=0
rpcrt-contract petstore "$addresses" --staff-file staff --rule 'sessions_are_many*' \
    --rule 'an_unknown_user*' >out || code=$?
expect '1 ok sessions_are_many_and_end_one_by_one' "$code $(grep ^ok out | xargs)"
grep -q '^ *asked  *without a token: Login {' out

# A server that fails at the first question is named with that, and what it has printed.
code=0
rpcrt-contract payment "ipc://$dir/nobody" --start 'echo no money today; exit 5' >out 2>err || code=$?
expect '78 0' "$code $(wc -l <out)"
grep -q 'exit code 5$' err
grep -qx 'no money today' err
# A signal's number is not an exit code.
# shellcheck disable=SC2016 # the server's shell expands it
rpcrt-contract payment "ipc://$dir/nobody" --start 'kill -KILL $$' >out 2>err || :
grep -q 'was ended by signal 9$' err

# A store that the judge starts, kills and starts again has all that it acknowledged, or
# not; and it ends with the judge.
forgets() {
    code=0
    rpcrt-contract kv "ipc://$dir/own" --rule 'what_was_answered*' --start \
        "echo \$\$ >>own.pids; kvd --no-auth --listen 'ipc://$dir/own' $1; true" >out 2>err || code=$?
    expect 2 "$(wc -l <own.pids)"
    while read -r pid; do
        expect gone "$(kill -0 "$pid" 2>/dev/null || echo gone)"
    done <own.pids
    rm own.pids
}
forgets '--engine lmdb --data kept'
expect 0 "$code"
forgets '--engine memory'
expect 1 "$code"
# Keys and values that are text are shown as that.
grep -q "\"value\":'2'" out

# Level 3 is basic and level 5 is all, and each level adds rules.
rules() {
    rpcrt-contract "$1" --list --level "$2" | cut -f 1
}
for service in kv payment; do
    expect "$(rules "$service" basic)" "$(rules "$service" 3)"
    expect "$(rules "$service" all)" "$(rules "$service" 5)"
done
expect '5 14 18 19' "$(for n in 1 2 3 4; do rules kv "$n" | wc -l; done | xargs)"
expect '4 14 21 27' "$(for n in 1 2 3 4; do rules payment "$n" | wc -l; done | xargs)"
# The levels listing and stored share no rule with another.
while read -r service level n; do
    rules "$service" "$level" >own.rules
    expect "$n 0" "$(wc -l <own.rules) $(rules "$service" all | grep -cxFf own.rules || true)"
done <<END
petstore listing 4
payment stored 5
END
rpcrt-contract payment "ipc://$dir/nobody" --level stored 2>&1 | grep -q 'stored needs one address, --store-target'
# The list names each rule's method.
expect Payment/Refund "$(rpcrt-contract payment --list | grep ^money_comes_back | cut -f 4)"
rpcrt-contract --json kv --list | grep -q '"stored_values_can_be_loaded".*"method":"Kv/'
for wrong in 'kv 0' 'kv 6' 'kv 12' 'payment together' 'payment cache' 'petstore 1' 'kv stored' 'payment listing'; do
    code=0
    rpcrt-contract "${wrong% *}" --list --level "${wrong#* }" >out 2>err || code=$?
    expect '2 1' "$code $(grep -c -e '--level: expected' err)"
done

# A store that survives a crash has level 4.
rpcrt-contract kv "ipc://$dir/own" --level 4 --junit report.xml \
    --start "exec kvd --no-auth --listen 'ipc://$dir/own' --data kept" >out 2>err
expect '80 of 80 points: level 4 of 5 is complete' "$(tail -n 1 out)"
grep -qF '<property name="points" value="80"/>' report.xml

# A server of something else is told as that.
daemon_name=other daemon_start 2 kvd --engine memory --no-auth --listen "ipc://$dir/other" \
    --listen http://127.0.0.1:0
web=$(echo "$addresses" | sed -n 's|^http|connect|p')
for address in "ipc://$dir/other" "$web"; do
    code=0
    rpcrt-contract payment "$address" >out 2>err || code=$?
    expect '76 0' "$code $(wc -l <out)"
    expect "rpcrt-contract: payment: $address: the server does not offer payment.v1.Payment" \
        "$(cat err)"
done

# Without a crash, the points of level 4 are missing.
rpcrt-contract kv "ipc://$dir/other" --level 4 >out 2>err
expect '60 of 80 points: level 3 of 5 is complete; level 4 has 0 broken, 1 not tried' "$(tail -n 1 out)"

# A right store is right from far away, too: many writes under one stream, and short leases.
far() {
    daemon_name=far$1 daemon_start 1 rpcproxy --listen "ipc://$dir/far$1" \
        --target "ipc://$dir/other" --both "latency-ms=$1"
    rpcrt-contract kv "ipc://$dir/far$1" --timeout 1s --rule "$2" >out || {
        cat out >&2
        exit 1
    }
}
far 3 'watch_misses*'
far 80 'keys_go*'

# A race is repeated, because a missing lock can go unnoticed once. Its rounds end after two seconds.
# race SERVICE ADDRESS FLAG...: the rules are kept. Set $seconds to their duration.
race() {
    began=$(date +%s)
    rpcrt-contract "$@" >out 2>err
    seconds=$(($(date +%s) - began))
}
revision() {
    kvctl --address "ipc://$dir/other" --json put mark 1 | sed -n 's/.*"revision": *"\{0,1\}\([0-9]*\).*/\1/p'
}
before=$(revision)
race kv "ipc://$dir/other" --rule 'a_shared_counter*'
[ $(($(revision) - before)) -gt 800 ] || [ "$seconds" -ge 2 ]
sed 's/^    def Authorize(.*/&\n        print("Authorize", file=sys.stderr, flush=True)/' "$here/../examples/payment.py" >counting.py
daemon_name=counting daemon_start 1 /usr/bin/python3 counting.py
(umask 077 && echo operator >operator.token && echo red >red.token)
race payment "$addresses" --operator-token-file operator.token --token-file red.token --rule 'many_at_once*'
[ "$(grep -c Authorize counting.log)" -ge 512 ] || [ "$seconds" -ge 2 ]
# A short timeout gives a rule one second, which its rounds together may exceed. A busy machine gets three tries.
sed 's/^        body = self.rfile.*/&\n        time.sleep(0.02)/' "$here/../examples/payment.py" >slow.py
daemon_name=slow daemon_start 1 /usr/bin/python3 slow.py
for _ in 1 2 3; do
    race payment "$addresses" --operator-token-file operator.token --token-file red.token --timeout 160ms \
        --rule 'many_at_once*' --rule 'a_capture_and_a_void*' || true
    grep -q 'an end of the rule' out || break
done
[ "$(grep -c 'an end of the rule' out)" -eq 0 ]
# A slow store gets fewer rounds, so that it stays within the rule's time limit.
daemon_name=far10 daemon_start 1 rpcproxy --listen "ipc://$dir/far10" --target "ipc://$dir/other" --both latency-ms=10
before=$(revision)
race kv "ipc://$dir/far10" --rule 'a_shared_counter*'
[ $(($(revision) - before)) -lt 400 ]

# Without a token nothing can be said of a server that wants one.
kvctl token new shop 2>/dev/null | tail -n 1 >tokens
daemon_name=strict daemon_start 1 kvd --engine memory --tokens tokens --listen "ipc://$dir/strict"
code=0
rpcrt-contract kv "$addresses" --start true 2>err || code=$?
expect 1 "$code"
grep -q 'another server is there already' err
code=0
rpcrt-contract kv "$addresses" >out 2>err || code=$?
expect '1 0' "$code $(grep -c '^BROKEN' out || true)"
grep -q 'no rule could be tried' err

# A run that lacks a token for most rules passes only if its rules were chosen.
payctl token new merchant red >made 2>/dev/null
(umask 077 && head -n 1 made >red.token && tail -n 1 made >pay.tokens && payctl secret new first >secrets 2>/dev/null)
daemon_name=pay daemon_start 1 paymentd --kv "ipc://$dir/other" --tokens pay.tokens --secrets secrets \
    --insecure-plaintext --listen "ipc://$dir/pay"
code=0
rpcrt-contract payment "ipc://$dir/pay" --token-file red.token >out 2>err || code=$?
expect '1 0' "$code $(grep -c '^BROKEN' out || true)"
grep -q 'rules lacked a token.* --level all$' err
rpcrt-contract payment "ipc://$dir/pay" --token-file red.token --level all >out 2>err
