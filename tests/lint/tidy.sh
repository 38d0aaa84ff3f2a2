#!/bin/sh
# Run clang-tidy on some files; for xargs.
#   sh tests/lint/tidy.sh FLAG... -- FILE...
# The static analyzer takes most of the time. With DEPTH=some it reads only rpcrt/, and follows fewer
# paths. The other checks always read every file.
# TIDY_CACHE is a folder that remembers the inputs that have passed, so they aren't checked twice.
set -u
failed=0
flags=
while [ "$1" != -- ]; do
    flags="$flags $1"
    shift
done
shift
[ "${DEPTH:-}" != some ] || flags="$flags -Xclang -analyzer-config -Xclang max-nodes=50000"

# Print a hash of all that decides the result: the tool, its settings, the file and its headers.
hash_inputs() {
    # shellcheck disable=SC2086 # flags are words
    rule=$(clang-14 -M -MT '' $flags $own "$file" 2>/dev/null) || return
    folder=./$file
    while [ "$folder" != . ]; do
        folder=${folder%/*}
        [ ! -e "$folder/.clang-tidy" ] || rule="$rule $folder/.clang-tidy"
    done
    # shellcheck disable=SC2046 # so are the files
    sums=$(sha256sum "$0" $(printf '%s' "$rule" | tr -d '\\:')) || return
    echo "$tool $checks $flags $own $sums" | sha256sum | cut -d ' ' -f 1
}
tool=$(stat -Lc '%s %Y' "$(command -v clang-tidy-14)")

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
    key=
    [ ! -w "${TIDY_CACHE:-}" ] || key=$(hash_inputs)
    if [ -n "$key" ] && [ -e "$TIDY_CACHE/$key.passed" ]; then
        echo "  TIDY  $file (cached)"
        continue
    fi
    echo "  TIDY  $file"
    # shellcheck disable=SC2086 # flags are words
    if ! out=$(clang-tidy-14 --quiet --checks="$checks" "$file" -- $flags $own 2>&1); then
        printf '%s\n' "$out" | grep -E ' (error|warning): ' ||
            printf '%s\n' "$out"
        failed=1
    elif [ -n "$key" ]; then
        touch "$TIDY_CACHE/$key.passed"
    fi
done
exit "$failed"
