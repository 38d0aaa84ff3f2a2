#!/bin/sh
# Run the contract suites of the services once more over HTTP: by gRPC, and by Connect with
# JSON. The store has streams both ways, which need HTTP/2.
#   sh tests/contract/services_over_http.sh TESTS
set -u
export MATRIX=once
failed=0
for suite in kv payment petstore; do
    CONTRACT_BY=grpc "$1/contract-$suite" || failed=1
done
CONTRACT_BY=connect+h2 "$1/contract-kv" || failed=1
for suite in payment petstore; do
    CONTRACT_BY=connect "$1/contract-$suite" || failed=1
done
exit "$failed"
