#!/bin/sh
# Run the contract's rule about crashes, which needs a paymentd that it can kill.
#   sh tests/payment/crash.sh PROGRAMS
set -eu

PATH=$(cd "$1" && pwd):$PATH
# shellcheck source=tests/payment/bank.sh
. "$(dirname "$0")/bank.sh"

payctl secret new first >secrets
for model in calls actors; do
    kvd_start --engine memory
    rpcrt-contract payment ipc://pay --rule what_was_answered_is_there_after_a_crash --timeout 60s \
        --token-file shop.token --operator-token-file boss.token \
        --start "exec paymentd --model $model --insecure-plaintext --kv ipc://kv --tokens tokens \
            --secrets secrets --peer-lease-ms 2000 --listen ipc://pay" | tee out
    grep -q ': 1 kept, 0 broken' out || fail "--model $model doesn't keep the rule"
    kvd_stop
done
