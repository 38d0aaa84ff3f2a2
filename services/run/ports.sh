#!/bin/sh
# Check that PORT, for the shop, and the next port, for its control panel, are valid and
# free:
#   sh services/run/ports.sh PORT [COUNT]
# COUNT replaces the 2.
set -eu

case $1 in
'' | 0* | *[!0-9]* | ??????*) right=false ;;
*) right=true ;;
esac
if ! $right || [ "$1" -lt 1024 ] || [ "$1" -gt 65534 ]; then
    echo "PORT=$1: expected a number from 1024 to 65534" >&2
    exit 2
fi
for port in $(seq "$1" $(($1 + ${2:-2} - 1))); do
    # The state 0A means that a socket is listening.
    if cat /proc/net/tcp /proc/net/tcp6 2>/dev/null |
        grep -q ":$(printf %04X "$port") [0-9A-F]*:0000 0A "; then
        echo "PORT=$1: port $port is taken" >&2
        exit 2
    fi
done
