#!/bin/sh
# Do what `make run` says, as its user on a terminal: type each line of its tips, in that
# order, and see that it does what the words beside it say. Then end it by Ctrl-C, and start
# it again at the same port, on a desktop.
#   LEVEL=local sh tests/pages/played.sh PROGRAMS
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../runner/evidence.sh"

here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=tests/runner/terminal.sh
. "$here/../runner/terminal.sh"
run=$here/../../services/run
mkdir "$dir/empty" "$dir/bin"
browser=
trap 'keep_evidence $? "$dir" ${shop-}
    kill $terminal $browser 2>/dev/null || true; exec 3>&-; wait; rm -rf "$dir"' EXIT

# All is built already.
make_run="env -u MAKEFLAGS -u MAKELEVEL make -C '$here/../..' run O='$(cd "$1/.." && pwd)' SUBMAKE=@:"

# On a desktop, with that BROWSER.
open_shop() {
    terminal_open "env -u CI DISPLAY=:0 PATH='$dir/bin:$PATH' BROWSER='$1' $make_run PORT=$port"
    await 'the shop does not open' grep -q '/tips.$' "$dir/text"
    grep -q "^  http://127.0.0.1:$port/shop/.\$" "$dir/text" || fail "the shop is not at port $port"
}

# By Ctrl-C.
close_shop() {
    leaves_nothing printf '\003' >&3
    sh "$run/ports.sh" "$port" || fail 'its ports stay taken'
}

# Ports that can't be had are refused at once, and so is a folder without programs.
refused() {
    text=$1
    shift
    ! timeout 30 "$@" >"$dir/got" 2>&1 || fail "'$*' goes on"
    grep -q "$text" "$dir/got" || fail "'$*' should say $text, not $(tail -n 1 "$dir/got")"
}
refused 'there is no rund' sh "$run/play.sh" "$dir/empty"
refused 'PORT=http: expected a number' sh "$run/ports.sh" http

# A browser that stays open.
cat >"$dir/bin/xdg-open" <<SCRIPT
#!/bin/sh
echo "\$\$ \$1" >"$dir/opened"
exec sleep 600
SCRIPT
chmod +x "$dir/bin/xdg-open"

port=0
until sh "$run/ports.sh" "$port" 2>/dev/null; do
    port=$((10000 + $(od -An -N2 -tu2 /dev/urandom) % 20000))
done
open_shop none
for taken in "$port" "$((port - 1))"; do
    refused "PORT=$taken: port [0-9]* is taken" sh -c "$make_run PORT=$taken"
done
grep -q "^  http://127.0.0.1:$port/rpc.\$" "$dir/text" || fail "the explorer's address is missing"
shop=$(sed -n 's|^  \(.*\)/tips.$|\1|p' "$dir/text")

# Print what a command's output must contain. Most of these commands fail on purpose.
wanted() {
    case $1 in
    *poor.card*) echo INSUFFICIENT_FUNDS ;;
    *wrong.card*) echo ORDER_CANCELLED ;;
    *' --timeout 2s list') echo deadline ;;
    'rpcctl trace'*) echo 'kvd Txn' ;;
    esac
}

sed -n 's/^  //p' "$shop/tips" >"$dir/lines"
grep -q '^rpcctl trace' "$dir/lines" || fail 'no tip mentions rpcctl trace'
while read -r line <&4; do
    code=0
    text=$(wanted "$line")
    case $line in
    'petctl register'* | 'petctl login ann') line="$line --password-file $shop/ann.password" ;;
    *'watch'*) continue ;; # until Ctrl-C
    http*) line="curl -sSf '$line'" ;;
    esac
    case $line in
    .* | *' &') eval "$line" ;;
    *)
        # What was just killed or started is away for a moment.
        for _ in 1 2 3 4 5; do
            code=0
            eval "$line" >"$dir/got" 2>&1 || code=$?
            if [ "$code" -eq 0 ] || [ -n "$text" ]; then
                break
            fi
            sleep 1
        done
        ;;
    esac
    if [ -n "$text" ]; then
        grep -q "$text" "$dir/got" || fail "'$line' should say $text, not $(cat "$dir/got")"
    elif [ "$code" -ne 0 ]; then
        fail "'$line' ended with $code: $(cat "$dir/got")"
    fi
done 4<"$dir/lines"
! grep ' crashed with signal ' "$shop/rund.log" || fail 'a server has crashed'
close_shop

[ ! -e "$dir/opened" ] || fail 'a browser opens with BROWSER=none'
open_shop ''
await 'no browser opens' test -s "$dir/opened"
read -r browser address <"$dir/opened"
panel=$(sed -n 's|^  \(http://.*#.*\).$|\1|p' "$dir/text")
! grep -qaF "${panel#*#}" "$dir/opened" || fail "the browser's command line has the secret"
grep -qF "url=$panel\"" "$address" || fail "$address doesn't redirect to the control panel"
[ "$(stat -c %a "$address")" = 600 ] || fail "other users can read $address"
shop=$(sed -n 's|^  \(.*\)/tips.$|\1|p' "$dir/text")
kill -ABRT "$(cat "$shop/paymentd.pid")"
await 'rund does not log a crash' grep -qx 'rund: paymentd crashed with signal 6' "$shop/rund.log"
close_shop
kill "$browser" || fail 'the browser has ended with the shop'
echo "played: $(wc -l <"$dir/lines") lines do what they say"
