#!/bin/sh
# Run the contract of calls and streams over tls+tcp:// with OpenSSL at both ends, and its large
# messages with mbedTLS at one end.
#   sh tests/contract/over_openssl.sh PROGRAM
set -u
export MATRIX=all
failed=0
BED_OPENSSL=both "$1" --filter '@(call|stream|stream_end)/*_tls' || failed=1
for end in server client; do
    BED_OPENSSL=$end "$1" --filter '*/carries_messages_*_tls' || failed=1
done
exit "$failed"
