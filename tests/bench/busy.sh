#!/bin/sh
# Warn if other programs use the processors, which falsifies every benchmark.
#   sh tests/bench/busy.sh [STAT]      STAT replaces /proc/stat, for busy_test.sh
# This watches one second. The load average would still count the build that has just ended.
set -eu
stat=${1:-/proc/stat}
{ cat "$stat"; sleep 1; cat "$stat"; } | awk '
    # The columns are user, nice, system, idle, iowait, irq, softirq and steal.
    $1 == "cpu" { busy = $2 + $3 + $4 + $7 + $8 + $9 - busy; idle = $5 + $6 - idle; cores = 0 }
    $1 ~ /^cpu[0-9]/ { cores++ }
    END {
        used = busy > 0 ? cores * busy / (busy + idle) : 0
        if (used > 0.5)
            printf "bench: other programs are using %.1f of %d cores, so the figures will mean little\n", used, cores
    }'
