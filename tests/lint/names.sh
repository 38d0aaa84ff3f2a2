#!/bin/sh
# Check that the source files and functions which the pages about the code name in
# backticks exist. A file is looked for from the top of the tree, or anywhere in the
# page's part of it; a function() must be defined or called in some source file.
#   sh tests/lint/names.sh
set -euf
cd "$(dirname "$0")/../.."

# PAGE:PART
pages='rpcrt/README.md:rpcrt rpcrt/docs/internals.md:rpcrt services/kv/README.md:services/kv
    services/petstore/README.md:services/petstore'

bad=0
complain() {
    echo "names: $*" >&2
    bad=1
}

# quoted PAGE REGEX: the texts in backticks that match
quoted() {
    grep -oE "\`$2\`" "$1" | tr -d '`' | sort -u
}

# has_file NAME: whether a path in $files is or ends with NAME, which may have a *
has_file() {
    for file in $files; do
        # shellcheck disable=SC2254 # a pattern
        case $file in */$1) return 0 ;; esac
    done
    [ -n "$(find "$(dirname "$1")" -maxdepth 1 -path "$1" 2>/dev/null)" ]
}

for entry in $pages; do
    page=${entry%:*}
    part=${entry#*:}
    files=$(find "$part" -type f)
    for name in $(quoted "$page" '[a-z][a-z0-9_/*-]*\.(c|h|proto|js|html|py|sh)'); do
        [ "$name" != taskq.c ] || continue # one of nng's
        has_file "$name" || complain "$page: there is no file $name"
    done
    for name in $(quoted "$page" '[A-Za-z_][A-Za-z0-9_]*\(\)' | tr -d '()'); do
        grep -rqE --exclude='*.md' "\<$name\(" rpcrt clients codegen services ||
            complain "$page: there is no function $name()"
    done
done

# Each name in the tables of tests/README.md is a folder, a fixture, a suite or a group of tests.
groups=$(grep -rhoE '^[A-Za-z_]*(Test|TEST|EACH_)[A-Za-z_]*\([a-z_0-9]+,' tests --include='*.c' | sed 's/.*(//; s/,//' | sort -u)
for name in $(grep '^|' tests/README.md | quoted /dev/stdin '[a-z][a-z0-9_/*.-]*'); do
    [ -e "tests/$name" ] || [ -e "$name" ] || [ -n "$(find tests -name "${name##*/}" -type f)" ] ||
        grep -q "^${name%\*}" tests/suites.txt || echo "$groups" | grep -qx "$name" ||
        case $name in kvd | paymentd | petstored) ;; *) complain "tests/README.md: there is no $name" ;; esac
done
[ "$bad" -eq 0 ]
