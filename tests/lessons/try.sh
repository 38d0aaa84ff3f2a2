#!/bin/sh
# Give lessons without a person, and expect each claim to be true.
#   sh tests/lessons/try.sh BUILT [N...]
# BUILT is as for lesson.sh. Without numbers all lessons are given.
set -u
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../runner/evidence.sh"
lessons=$(dirname "$0")
built=$1
shift
if [ $# -eq 0 ]; then
    # shellcheck disable=SC2046 # numbers are words
    set -- $(cat "$lessons"/[0-9]*/README.md | sed -n 's/^# \([0-9]*\)\. .*/\1/p')
fi

log=$(mktemp)
trap 'rm -f "$log"' EXIT
trap 'exit 130' HUP INT TERM
false=0
for n in "$@"; do
    began=$(date +%s)
    if timeout 180 sh "$lessons/lesson.sh" "$built" "$n" >"$log" 2>&1 </dev/null; then
        echo "lesson $n: the claim is true ($(($(date +%s) - began)) s)"
    else
        echo "lesson $n: exit code $?"
        cat "$log"
        false=1
    fi
done
exit "$false"
