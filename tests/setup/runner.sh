#!/bin/sh
# Test suites.sh and run.py with made-up suites: a failure must never pass for a success.
#   sh tests/setup/runner.sh
# shellcheck disable=SC2016 # the suites' shell expands these
set -eu
cd "$(dirname "$0")/../.."
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
unset CI ONLY WHEN ALL TEST TEST_JOBS COSTS
export SUITES="$dir/suites.txt" O="$dir"

fail() {
    cat "$dir/out"
    echo "FAIL  $*"
    exit 1
}

# expect CODE PATTERN VARIABLE=VALUE...: a run exits with this code, and prints such a line.
expect() {
    wanted=$1 pattern=$2 code=0
    shift 2
    env "$@" sh -c 'sh tests/setup/suites.sh commands >"$O/rows" &&
        /usr/bin/python3 -B tests/setup/run.py <"$O/rows"' >"$dir/out" 2>&1 || code=$?
    [ "$code" -eq "$wanted" ] || fail "$*: exit code $code"
    grep -qE -e "$pattern" "$dir/out" || fail "$*: no line is like '$pattern'"
}

mkdir "$dir/tests"
printf '#!/bin/sh\necho "$SAY"\n' >"$dir/tests/fake"
chmod +x "$dir/tests/fake"
cat tests/suites.txt - >"$SUITES" <<'END'
x-good     -            kvd  curl  true
x-bad      -            -    -     echo 'FAIL  the reason'; seq 9; false
x-skipped  -            -    -     echo left out: no mirror; exit 77
x-internal -            -    -     echo kvctl: INTERNAL; exit 77
x-leaks    -            -    -     echo 'ERROR: LeakSanitizer: detected memory leaks'
x-stuck    -            -    -     echo waiting; (trap '' TERM; exec sleep 600) & echo $! >$O/pid; wait
x-slow     -            -    -     for i in $(seq 60); do echo $i; sleep 0.1; done
x-unsteady check,retry  -    -     ! mkdir $O/tried
x-fake     -            -    -     $O/tests/fake
END

expect 0 '^1 passed, 0 failed$' ONLY=x-good
expect 1 '^failure: x-bad: FAIL  the reason$' ONLY='x-good x-b*'
expect 0 '^skipped: x-skipped: left out: no mirror$' ONLY=x-skipped
expect 1 '^failure: x-internal: kvctl: INTERNAL$' ONLY='x-good x-internal'
expect 1 '^failure: x-leaks: ' ONLY=x-leaks
expect 1 'criterion printed no summary' ONLY=x-fake SAY=
expect 1 '^3 passed, 2 failed$' ONLY=x-fake SAY='[====] Synthesis: Tested: 5 | Passing: 3 |'
expect 1 'no test matches TEST=none' ONLY=x-fake TEST=none SAY='Synthesis: Tested: 0 | Passing: 0'
expect 2 'no suite is called x-typo; there are: .* x-good' ONLY='x-good x-typo'

# Only silence stops a suite, however long it runs.
expect 0 '^1 passed' ONLY=x-slow TEST_TIMEOUT=4
expect 1 '^failure: x-stuck: .*without output; the last line was: waiting$' ONLY=x-stuck TEST_TIMEOUT=4
tries=0
while grep -qs 'State:.*sleeping' "/proc/$(cat "$dir/pid")/status"; do
    [ "$((tries += 1))" -lt 600 ] || fail 'a process of the stopped suite is left'
    sleep 0.1
done

# Only CI gives a second try, and says so.
expect 1 '^0 passed, 1 failed$' ONLY=x-unsteady
rmdir "$dir/tried"
expect 0 '^unsteady: x-unsteady: ' ONLY=x-unsteady CI=true

# A suite asks for its own packages and programs alone.
[ "$(ONLY=x-good sh tests/setup/suites.sh packages | xargs)" = 'lib curl' ] || fail 'other packages'
[ "$(ONLY='x-good x-fake' sh tests/setup/suites.sh programs | xargs)" = 'kvd tests/fake' ] ||
    fail 'other programs'
! sh tests/setup/suites.sh packages | grep -E 'browser|shells' || fail 'make test needs these packages'
# shellcheck disable=SC2046 # several words
for group in $(ONLY='*' sh tests/setup/suites.sh packages); do
    grep '^#:' .ci/packages | tr ' ' '\n' | grep -qxF "$group" || fail ".ci/packages has no group $group"
done

# No test program is forgotten, and no misspelt row drops out.
sed -i '/^credits /d' "$SUITES"
expect 2 'add a row for the test program credits' ONLY=x-good
echo 'credits tset - - true' >>"$SUITES"
expect 2 'line [0-9]+: expected' ONLY=x-good
