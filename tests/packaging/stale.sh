#!/bin/sh
# A user's AddressSanitizer and valgrind see each mistake of stale.c with the installed library, which
# is built without them, and see none in right code.
#   sh tests/packaging/stale.sh PREFIX
set -eu

top=$(cd "$(dirname "$0")/../.." && pwd)
prefix=$(cd "$1" && pwd)
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
export PKG_CONFIG_PATH="$prefix/lib/pkgconfig" LD_LIBRARY_PATH="$prefix/lib"
export ASAN_OPTIONS=exitcode=4:symbolize=0

protoc -I"$top/tests/idl" -I"$prefix/include" --plugin="$prefix/bin/protoc-gen-rpcrt" --rpcrt_out=. support/lent.proto
# shellcheck disable=SC2046 # flags are words
{
    cc -I. $(pkg-config --cflags rpcrt) -c support/*.c
    cc -I. -o plain "$top/tests/packaging/stale.c" ./*.o $(pkg-config --cflags --libs rpcrt) -pthread
    cc -I. -o sanitized -fsanitize=address "$top/tests/packaging/stale.c" ./*.o \
        $(pkg-config --cflags --libs rpcrt) -pthread
}

failed=0
# expect CODE COMMAND...: 0 is silence, 3 a report of the library's, and 4 one of the checker's.
expect() {
    expected=$1
    shift
    code=0
    "$@" >log 2>&1 || code=$?
    [ "$code" = "$expected" ] || {
        echo "stale: $* ended with $code, not $expected"
        head -n 20 log
        failed=1
    }
}

# shellcheck disable=SC2317 # expect runs it
under_valgrind() {
    valgrind -q --error-exitcode=4 --exit-on-first-error=yes ./plain "$@"
}

for size in 10 100000; do
    for checker in ./sanitized under_valgrind; do
        [ "$checker $size" != 'under_valgrind 100000' ] || [ -n "${WIDE-}" ] || continue
        echo "stale: $checker, $size bytes"
        expect 0 "$checker" none "$size"
        for mistake in reset-builder old-message handlers-message old-reply kept-request overrun; do
            expect 4 "$checker" "$mistake" "$size"
        done
    done
    # AddressSanitizer can't see the library's short copies, so the library asks it.
    for mistake in old-reply-sent old-message-sent; do
        expect 3 ./sanitized "$mistake" "$size"
    done
done
expect 4 under_valgrind old-reply-sent 10
expect 3 ./sanitized second-finish 10
expect 3 under_valgrind second-finish 10
exit "$failed"
