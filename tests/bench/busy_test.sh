#!/bin/sh
# Check busy.sh with recorded counters. A stand-in for sleep replaces them with the later ones.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
printf '#!/bin/sh\nmv later stat\n' >./sleep
chmod +x sleep

# expect LATER_COUNTERS OUTPUT. The first counters are those of two cores after a long build.
expect() {
    printf 'cpu  %s\ncpu0 0\ncpu1 0\nintr 0\n' '9000 0 1000 100 0 0 0 0 0 0' >stat
    printf 'cpu  %s\ncpu0 0\ncpu1 0\nintr 0\n' "$1" >later
    output=$(PATH=$dir:$PATH sh "$here/busy.sh" stat)
    [ "$output" = "$2" ] || { echo "busy_test: for $1, expected '$2', got '$output'" >&2; exit 1; }
}

expect '9004 0 1002 194 100 0 0 0 0 0' ''
expect '9000 0 1000 100 0 0 0 0 0 0' ''
expect '9050 40 1010 200 0 0 0 0 0 0' 'bench: other programs are using 1.0 of 2 cores, so the figures will mean little'
