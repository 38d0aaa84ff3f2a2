#!/bin/sh
# Build the tests of names.c as testing.md says, and run them on each transport.
#   sh tests/packaging/names.sh PREFIX
set -eu

top=$(cd "$(dirname "$0")/../.." && pwd)
# shellcheck source=tests/packaging/users_test.sh
. "$top/tests/packaging/users_test.sh"
build_test names.c lent.proto '-O2 -g -Wall -Wextra -Werror -fvisibility=hidden'
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=certified \
    -addext subjectAltName=IP:127.0.0.1 -keyout own.key -out own.pem 2>openssl.log

# expect TESTS CODE TEXT: the tests end with this code, and print the text.
expect() {
    code=0
    ./names --filter "$1" >log 2>&1 || code=$?
    [ "$code" = "$2" ] && grep -qF "$3" log && return
    cat log
    echo "$1 ended with $code; expected $2, and '$3'"
    exit 1
}

for transport in inproc tcp grpc connect; do
    export RPCRT_TEST_TRANSPORT=$transport
    expect 'right/*' 0 "Passing: $(grep -c '^Test(right,' names.c) "
    grep '^key: ' log >>keys
    echo "ok    $transport"
done
[ "$(sort -u keys | wc -l)" = 4 ] || { echo "two processes had the same key"; exit 1; }
expect wrong/certificate_without_a_listener 1 'Let it listen on tls+tcp://127.0.0.1:0 first'
expect wrong/empty_name 1 'the name is empty'
expect wrong/name_for_another_server 1 'takes names only from certificates'
