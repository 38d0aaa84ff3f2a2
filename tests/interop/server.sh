#!/bin/sh
# Start the server that clients of others call, and judge it or keep it open.
#   sh tests/interop/server.sh PROGRAM open     until Ctrl-C, and say what to try
#   sh tests/interop/server.sh PROGRAM all      all checks, with and without TLS
#   sh tests/interop/server.sh PROGRAM script   those by curl and python3-grpcio
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../runner/evidence.sh"
here=$(cd "$(dirname "$0")" && pwd)
BUILD=$(cd "${BUILD:-build}" && pwd)
export BUILD
program=$(realpath "$1")
# shellcheck source=services/run/show.sh
. "$here/../../services/run/show.sh"
dir=$(mktemp -d)
finish() {
    last=$?
    keep_evidence "$last" "$dir"
    cd "$dir"
    daemon_stop interop-server TERM
    [ ! -s interop-server.log ] || cat interop-server.log >&2
    cd /
    rm -rf "$dir"
    exit "${crashed:-$last}"
}
trap finish EXIT
trap 'exit 130' HUP INT TERM

sh "$here/../../services/run/certs.sh" "$BUILD/certs"
ca=$BUILD/certs/ca.pem
cd "$dir"
daemon_name=interop-server
daemon_start 2 "$program" "$BUILD/certs" http://127.0.0.1:0 https://127.0.0.1:0
plain=$(echo "$addresses" | grep ^http:)
secret=$(echo "$addresses" | grep ^https:)

passed=0
failed=0
# judge ARGUMENT...: of clients/run.sh.
judge() {
    sh "$here/clients/run.sh" "$@" >"$dir/log" || [ -s "$dir/log" ] || exit 2
    sed '$d' "$dir/log"
    sum=$(sed -n '$s/^\([0-9]*\) passed, \([0-9]*\) failed$/\1 \2/p' "$dir/log")
    passed=$((passed + ${sum%% *}))
    failed=$((failed + ${sum##* }))
}

case $2 in
open)
    trap 'exit 0' HUP INT TERM
    cat <<TEXT
A server for clients of any kind is open until Ctrl-C:
  $plain
  $secret
    signed by $ca

  curl -d '{"responseSize": 3}' -H 'content-type: application/json' \\
      $plain/grpc.testing.TestService/UnaryCall
TEXT
    wait "$pid"
    ;;
all)
    judge "$plain"
    judge --ca "$ca" "$secret"
    ;;
script)
    judge --no-node "$plain"
    judge --no-node --ca "$ca" "$secret"
    ;;
esac
if [ "$2" != open ]; then
    echo "$passed passed, $failed failed"
    [ "$failed" -eq 0 ]
fi
