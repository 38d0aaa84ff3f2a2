#!/bin/sh
# Check the comparisons of rpcrt/test.h against draw.py's, under AddressSanitizer. WIDE=1 draws more.
#   sh tests/packaging/oracle/run.sh PREFIX [SEED]
set -eu

top=$(cd "$(dirname "$0")/../../.." && pwd)
# shellcheck source=tests/packaging/users_test.sh
. "$top/tests/packaging/users_test.sh"
build_test oracle/compare.c tree.proto '-g -fsanitize=address'
protoc --python_out=. support/tree.proto
/usr/bin/python3 -B "$top/tests/packaging/oracle/draw.py" "${2:-1}" "${WIDE:+3}3000"
