# shellcheck shell=sh disable=SC2154
# For all.sh: a market blames the right groups, and a group finds another's wrong money.
# With PICTURES=FOLDER, it also takes the picture for the pages.

get() {
    curl -s --noproxy '*' "$@"
}

echo 'red 127.0.0.1:1' >list
typed 2 market GROUPS="$dir/list"
has out 'list:1: expected NAME'

: >list
mkfifo keys
make -s -C "$top" market GROUPS="$dir/list" <keys >out 2>&1 &
market=$!
exec 3>keys
started="$started $market"
await out 'Press Enter for round 1' $market
address=$(sed -n 's/^market: listening on //p' out)
sh "$top/tests/course/sample.sh" serve list "$address" >served 2>&1 3>&- &
started="$started $!"
await served 'are running' $!

for round in 1 2 3 4 5; do
    echo >&3
    await out "^Round $round of 6" $market
    [ "$round" -eq 4 ] || continue
    # Replies are lost, so red's shop holds the price twice. Green looks as the students' page says.
    get "$address" >page
    has page 'still to be found: 1' 'Round 3: blue.*Found by the auditor'
    ! grep -q 'Round 4: red' page || fail 'the page gives the wrong money away'
    get "$address/receipts" | grep '^4.red' >receipt
    read -r _ _ _ service card _ <receipt
    echo operator >operator.token
    "$built/bin/payctl" --address "connect:${service#*:}" --insecure-plaintext \
        --token-file operator.token balance "$card" >got
    has got '150\.00'
    ! get -f -d "group=red&card=$card" "$address/found" || fail 'a group finds its own fault'
    get -d "group=green&card=$card" "$address/found" >got
    has got 'you have found it'
    get "$address" >page
    has page "Round 4: red.*Found by green"
    [ -z "${PICTURES-}" ] || chromium-headless-shell --no-sandbox --disable-gpu --hide-scrollbars \
        --disable-background-networking --user-data-dir="$dir/browser" --window-size=1024,576 \
        --screenshot="$PICTURES/market.png" "$address" >/dev/null 2>&1
done
get -d "group=green&card=$(get "$address/receipts" | grep '^1.blue' | cut -f 5)" "$address/found" >got
has got 'false alarm'
printf '\n\n' >&3
wait "$market" || fail 'the market has failed'
exec 3>&-
sed -n '/^group /,/^$/p' out >table
as_on README.md table
has out "^Round 4: green's service: Capture: accepted, but" "^Round 4: red's shop sold for 0.00"
has list.csv '^blue,5,4,4,0,6,6,0'
has list.html 'The market is closed'
has list-semicolons.csv '^blue;5;4;4;0;6;6;0'

# Names have accents and blanks. All shops are paid through red's service, which rejects unknown tokens.
strict=$(sed -n 's/^red //p' list)
printf '\357\273\277' >"l'été"
printf '%s %s\r\n' 'Zoé & Léa' "$strict # a comment" 'groupe  #3' "$strict" >>"l'été"
make -s -C "$top" market GROUPS="$dir/l'été" ROUNDS=1 <keys >out 2>&1 &
market=$!
exec 3>keys
started="$started $market"
echo >&3
await out '^Round 1 of 1' $market
address=$(sed -n 's/^market: listening on //p' out)

# void TOKEN KEY: all calls have one idempotency key, which each shop may use once. Without a
# 100 Continue, curl runs out of time.
void() {
    get -m 60 --expect100-timeout 120 -H 'expect: 100-continue' -H "authorization: Bearer $1" \
        -d "{\"idempotencyKey\": \"1\", \"authorizeKey\": \"$2\"}" "$address/payment.v1.Payment/Void" >got ||
        fail "the market doesn't answer the token $1"
}
for token in 'Zoé & Léa' "$(printf 'Zo\351 & L\351a')" "$(printf 'Zoe\314\201 & L\303\251a')" \
    'Zo%C3%A9%20%26%20L%C3%A9a' zoe-lea; do
    void "$token" first
    has got '"merchant": "shop"' '"authorizeKey": "first"'
done
void 'groupe #3' second
has got '"authorizeKey": "second"'
void 'groupe #3' third
has got IDEMPOTENCY_KEY_REUSED
void zoe first
has got 'the token is the name of your group'
echo >&3
wait "$market" || fail 'the market has failed'
exec 3>&-
has "l'été-semicolons.csv" '^Zoé & Léa;' '^groupe #3;'
printf 'Zo\351 %s\n' "$strict" >list
typed 2 market GROUPS="$dir/list"
has out "list:1: the name isn't UTF-8"
echo 'course: the market was held'
