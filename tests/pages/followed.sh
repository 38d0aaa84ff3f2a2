#!/bin/sh
# Watch `make demo-kv` on a terminal: it goes on by itself, at once with Enter, and leaves
# nothing behind if the terminal is closed.
#   sh tests/pages/followed.sh PROGRAMS
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../runner/evidence.sh"

here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=tests/runner/terminal.sh
. "$here/../runner/terminal.sh"
trap 'keep_evidence $? "$dir"; kill $terminal 2>/dev/null || true; exec 3>&-; rm -rf "$dir"' EXIT
demo="sh '$here/../../services/run/demo_kv.sh' '$1'"

terminal_open "PACE=0.5 $demo"
wait "$terminal" || fail 'it does not run to its end by itself'
[ "$(grep -c "^$(printf '\033')\[1m== " "$dir/text")" -ge 8 ] || fail 'its headings are not bold'
grep -q 'All went as it should' "$dir/text" || fail 'it does not say how it went'

terminal_open "PACE=600 $demo"
await 'it does not wait' grep -q 'PACE=0: no pauses' "$dir/text"
echo >&3
await 'it does not go on with Enter' grep -qz 'kvd: listening.*PACE=0: no pauses' "$dir/text"
leaves_nothing kill -KILL "$terminal"
echo 'followed: all went as it should'
