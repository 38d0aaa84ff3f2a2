#!/bin/sh
# Keep today's version of each file in idl/, so that later client libraries still have its code.
#   [SINCE=COMMIT] sh clients/frozen/freeze.sh [--check | --remind | NAME]
# A file's symbols end in its ABI version N, and its copy is in clients/frozen/NAME/N. The file
# `imports` there names the folders of the copies that it imports. A copy that is neither today's
# nor released is deleted, and listed in `dropped` if it was committed.
#
# --check fails if a copy is missing, and --remind only says so. Both read the generated headers.
# A file without (rpcrt.v1.abi_checksum) gets that option once it has changed, or if NAME is its
# folder. Its released text comes from git; without git, give NAME before the edit.
set -eu
cd "$(dirname "$0")/../.."
build=${BUILD:-build}
option='option (rpcrt.v1.abi_checksum) = true;'
has_option='^[^/]*abi_checksum *) *= *true'
# Options have no library, and librpcrt-run is never installed.
files=$(cd idl && printf '%s\n' */*/*.proto | grep -vE '^(rpcrt|run)/')
numbered=$(for file in $files; do grep -q "$has_option" "idl/$file" || echo "$file"; done)

fail() {
    echo "freeze: $*" >&2
    exit 1
}

# is_in WORD LINES
is_in() {
    echo "$2" | grep -qxF "$1"
}

# run_make PATTERN WORD...: make a target for each word.
run_make() {
    # shellcheck disable=SC2046,SC2059 # a pattern, and several words
    ${MAKE:-make} -s "-j$(nproc)" --no-print-directory VARIANT=release $(printf "$@")
}

# -- files with a checksum ---------------------------------------------------------

# folder_of FILE: print NAME/N. FILE is relative to idl/.
folder_of() {
    version=$(sed -n 's/^#pragma .*_proto__abi//p' "$build/gen/${1%.proto}.rpc.h")
    echo "${1%%/*}/${version:-0}"
}

# imports_of FILE: print the files of idl/ that it imports, also indirectly.
imports_of() {
    tr ' ' '\n' <"$build/gen/${1%.proto}.inputs" | sed -n 's|.*:idl/||p' | grep -vx -e 'rpcrt/.*' -e "$1" || :
}

unfrozen() {
    for file in $files; do
        is_in "$file" "$numbered" || [ ! -e "$build/gen/${file%.proto}.rpc.h" ] ||
            [ -e "clients/frozen/$(folder_of "$file")/$file" ] || echo "$file"
    done
}

copy_unfrozen() {
    for file in $(unfrozen); do
        folder=clients/frozen/$(folder_of "$file")
        imports=$(for import in $(imports_of "$file"); do folder_of "$import"; done)
        install -D -m 644 "idl/$file" "$folder/$file"
        # A numbered folder also has older versions of other files, so it must come last.
        [ -z "$imports" ] || echo "$imports" | sort -u | sort -t / -k 2 -rn >"$folder/imports"
        echo "freeze: commit $folder"
    done
}

drop_unreleased() {
    current=$(for file in $files; do folder_of "$file"; done)
    for folder in clients/frozen/*/??????????; do
        if [ -d "$folder" ] && ! is_in "${folder#*/*/}" "$current" && [ -z "$(git ls-tree "$release" "$folder")" ]; then
            [ -z "$(git rev-list -1 --all -- "$folder")" ] || echo "${folder#*/*/}" >>clients/frozen/dropped
            rm -r "$folder"
            echo "freeze: dropped $folder, which $(git log -1 --format='the last release, %h,' "$release") doesn't have"
        fi
    done
}

# -- files with a version that was counted by hand ---------------------------------

# shapes_hold [--all]
shapes_hold() {
    # shellcheck disable=SC2046 # several words
    run_make "$build/release/lib/librpcrt-%s.so " $(echo "$files" | cut -d / -f 1 | uniq) || exit
    sh tests/released/shapes.sh "$build/release" "$@"
}

# keep_numbered ROOT FILE: copy it into the folder of its library's version, unless git has that
# copy. The file's own version may be lower.
keep_numbered() {
    version=$(sed -n 's/^option .*abi_version) *= *\([0-9]*\).*/\1/p' "$1/${2%%/*}"/*/*.proto | sort -n | tail -n 1)
    copy=clients/frozen/${2%%/*}/${version:-0}/$2
    if [ -z "$release" ] || [ -z "$(git ls-files "$copy")" ]; then
        install -D -m 644 "$1/$2" "$copy"
        has_copied=yes
        echo "freeze: commit $copy"
    fi
}

# convert PREFIX: give the option to the files whose names begin like that.
convert() {
    for file in $(echo "$numbered" | grep "^$1"); do
        [ -n "$release" ] || keep_numbered idl "$file"
        grep -qF '"rpcrt/v1/options.proto"' "idl/$file" || printf '\nimport "rpcrt/v1/options.proto";' >>"idl/$file"
        printf '\n%s\n' "$option" >>"idl/$file"
        numbered=$(echo "$numbered" | grep -vxF "$file" || :)
        echo "freeze: idl/$file now has: $option"
    done
}

# Succeed if a file without the option is new or has changed, or a copy will import it.
numbered_need_copies() {
    shapes_hold --all >/dev/null || return 0
    for file in $(unfrozen); do imports_of "$file"; done | grep -qxF "$numbered"
}

# Copy the released files that have got the option since.
keep_released() {
    converted=$(git grep -L "$has_option" "$release" -- idl | sed 's|^[^/]*/||' | grep -xF "$files" |
        grep -vxF "$numbered" || :)
    [ -n "$converted" ] || return 0
    dir=$(mktemp -d)
    trap 'rm -rf "$dir"' EXIT
    git archive "$release:idl" | tar -xC "$dir"
    for file in $converted; do
        keep_numbered "$dir" "$file"
    done
    [ -z "${has_copied:-}" ] || shapes_hold ||
        fail "the files of $release lack these symbols. Name the last release with SINCE=COMMIT"
}

# -- main --------------------------------------------------------------------------

case ${1:-} in
--check | --remind)
    missing=$(unfrozen | sed 's|^|idl/|' | xargs)
    [ -z "$missing" ] || echo "freeze: run 'make freeze' before you release $missing" >&2
    [ -z "$numbered" ] || echo "freeze: edits of $(echo "$numbered" | sed 's|^|idl/|' | xargs) break compiled" \
        "programs until 'make freeze'; add: $option" >&2
    [ -z "$missing" ] || [ "$1" = --remind ]
    exit
    ;;
?*) echo "$files" | grep -q "^$1/" || fail "idl/$1 has no client library" ;;
esac

release=$(sh tests/released/last.sh)
sh tests/released/kept.sh
/usr/bin/python3 -B tests/released/idl.py
if [ $# -gt 0 ]; then
    convert "$1/"
elif [ -n "$numbered" ] && numbered_need_copies; then
    [ -n "$release" ] || shapes_hold || fail "without git, the released files are unknown." \
        "Undo the edit, run 'sh clients/frozen/freeze.sh NAME' for its folder, and edit again"
    convert ''
fi
[ -z "$release" ] || keep_released
# shellcheck disable=SC2046 # several words
run_make "$build/gen/%s.rpc.h " $(echo "$files" | sed 's/\.proto$//')
copy_unfrozen
[ -z "$release" ] || drop_unreleased
