#!/bin/sh
# Simulate clusters, and see that the simulation would notice wrong members.
#   sh tests/kv/sim.sh RAFTSIM SEEDS
set -eu
jobs=$(nproc)
"$1" --jobs "$jobs" "$2"
echo 'with sick members:'
"$1" --jobs "$jobs" --days --sick $(($2 / 4))
for what in reads sync vote sessions; do
    echo "members that are wrong on purpose: $what"
    "$1" --jobs "$jobs" --break "$what" 10000 | grep '^seed'
done
