#!/bin/sh
# Run clang-tidy on some files; for xargs.
#   sh tests/lint/tidy.sh FLAG... -- FILE...
# The static analyzer takes most of the time. With DEPTH=some it reads only rpcrt/, and follows fewer
# paths. The other checks always read every file.
set -u
failed=0
flags=
while [ "$1" != -- ]; do
    flags="$flags $1"
    shift
done
shift
[ "${DEPTH:-}" != some ] || flags="$flags -Xclang -analyzer-config -Xclang max-nodes=50000"
for file in "$@"; do
    case ${DEPTH:-}:$file in
    some:rpcrt/*) checks= ;;
    some:*) checks='-clang-analyzer-*' ;;
    *) checks= ;;
    esac
    # Users compile these files with the code of a page's schema, and assign literals to its fields.
    case $file in
    rpcrt/examples/reference/*) own="-isystem $SHOWN/docs -Wno-missing-prototypes" ;;
    rpcrt/examples/*) own="-isystem $SHOWN/docs -Wno-write-strings" ;;
    tests/setup/greet.c) own="-isystem $SHOWN/readme -Wno-write-strings" ;;
    tests/torture/*) own=-Wno-write-strings ;;
    *) own= ;;
    esac
    echo "  TIDY  $file"
    # shellcheck disable=SC2086 # flags are words
    if ! out=$(clang-tidy-14 --quiet --checks="$checks" "$file" -- $flags $own 2>&1); then
        printf '%s\n' "$out" | grep -E ' (error|warning): ' ||
            printf '%s\n' "$out"
        failed=1
    fi
done
exit "$failed"
