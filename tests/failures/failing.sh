#!/bin/sh
# Fail on purpose, for check.py.
#   sh tests/failures/failing.sh PROGRAMS exit|crash|report
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../runner/evidence.sh"
# shellcheck source=services/run/show.sh
. "$(dirname "$0")/../../services/run/show.sh"

PATH=$(cd "$1" && pwd):$PATH
dir=$(mktemp -d)
finish() {
    last=$?
    keep_evidence "$last" "$dir"
    daemon_stop kvd KILL
    rm -rf "$dir"
    exit "${crashed:-$last}"
}
trap finish EXIT
cd "$dir"

daemon_start 1 kvd --engine memory --no-auth --listen ipc://kv
kvctl --address ipc://kv --timeout 60s get key || true
case $2 in
exit) exit 1 ;;
crash)
    kill -ABRT "$pid"
    while [ -e "/proc/$pid/exe" ]; do sleep 0.02; done
    ;;
report) echo 'a.c:1:1: runtime error: on purpose' >>kvd.log ;;
esac
