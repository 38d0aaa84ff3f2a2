#!/bin/sh
# Exchange rich messages between this machine's mirror and another's, with each as the server.
#   sh tests/platforms/exchange.sh MIRROR ROUNDS SCHEMES COMMAND...
# COMMAND starts the other mirror. SCHEMES is a list such as "tcp grpc"; for tls+tcp, the current
# folder must have the certificates that mirror.c names.
set -eu
here=$1 rounds=$2 schemes=$3
shift 3

work=$(mktemp -d)
server=
trap '[ -z "$server" ] || kill "$server" || :; rm -rf "$work"' EXIT
mkfifo "$work/address"

# Start a server for $scheme, and set $address for its clients: serve COMMAND...
serve() {
    case $scheme in grpc | connect) listen=http ;; *) listen=$scheme ;; esac
    timeout --foreground -k 5 600 "$@" serve "$listen://127.0.0.1:0" >"$work/address" &
    server=$!
    read -r address <"$work/address"
    address=$scheme://${address#*://}
}

# Run the client, and then stop the server: ask ROLE COMMAND...
ask() {
    role=$1
    shift
    printf '%s as the %s: ' "$scheme" "$role"
    timeout --foreground -k 5 600 "$@" ask "$address" "$rounds"
    kill "$server"
    # 143 is SIGTERM, which may come before the server has a handler for it.
    wait "$server" || [ $? -eq 143 ]
    server=
}

for scheme in $schemes; do
    serve "$@"
    ask server "$here"
    serve "$here"
    ask client "$@"
done
