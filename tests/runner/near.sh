#!/bin/sh
# Refuse commands that would reach another machine, before any of them is run.
#   sh tests/runner/near.sh FILE
set -eu

# Addresses with a host, and those without a scheme.
far=$(sed 's/ #.*//' "$1" | grep -oE '[a-z+]+://[^/:, ]+|(^|[^0-9./])[0-9]+(\.[0-9]+){3}' |
    grep -vE '^(ipc|inproc|abstract)://|(://|^|[^0-9.])(127\.|0\.0\.0\.0$)|://(localhost$|\[::1\]|\$)' || true)
if [ -n "$far" ]; then
    printf 'near: these commands reach other machines:\n%s\n' "$far" >&2
    exit 1
fi
