#!/bin/sh
# Exchange rich messages between this machine's mirror and another's, with each as the server.
#   sh tests/platforms/exchange.sh MIRROR ROUNDS SCHEMES COMMAND...
# COMMAND starts the other mirror. SCHEMES is a list such as "tcp grpc"; for tls+tcp, the current
# folder must have the certificates that mirror.c names.
set -eu
here=$1 rounds=$2 schemes=$3
shift 3

work=$(mktemp -d)
trap 'exec 3>&-; wait; rm -rf "$work"' EXIT
mkfifo "$work/input" "$work/address"

# Start a server for $scheme, and set $address for its clients. It ends when we close fd 3.
#   serve COMMAND...
serve() {
    case $scheme in grpc | connect) listen=http ;; *) listen=$scheme ;; esac
    timeout --foreground -k 5 600 "$@" serve "$listen://127.0.0.1:0" <"$work/input" >"$work/address" &
    server=$!
    exec 3>"$work/input"
    read -r address <"$work/address"
    address=$scheme://${address#*://}
}

# Run the client, and then stop the server: ask ROLE COMMAND...
ask() {
    role=$1
    shift
    printf '%s as the %s: ' "$scheme" "$role"
    timeout --foreground -k 5 600 "$@" ask "$address" "$rounds"
    exec 3>&-
    wait "$server"
}

for scheme in $schemes; do
    serve "$@"
    ask server "$here"
    serve "$here"
    ask client "$@"
done
