#!/bin/sh
# The plugin declares no new name for an unchanged .proto, and drops none. A program may already use
# any new name for something of its own, and would no longer compile or link.
#   sh tests/released/names.sh PLUGIN [--list]
# The files in names/ have every kind of declaration. COMMIT/names lists what that commit's plugin
# declared for them; --list prints today's list.
set -eu

plugin=$(realpath "$1")
top=$(cd "$(dirname "$0")/../.." && pwd)
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"

compile() {
    ${CC:-gcc} -std=c11 -I"$top/rpcrt/include" -I. "$@"
}

# Print the names in `words` that a program can't define after including HEADER: taken HEADER
taken() {
    {
        echo "#include \"$1\""
        awk '{
            printf "#ifdef %s\n#line 1 \"taken:%s\"\n#error\n#else\n", $1, $1
            printf "#line 1 \"taken:%s\"\nstatic union %s { char c; } %s;\n#endif\n", $1, $1, $1
        }' words
    } >program.c
    compile -fsyntax-only -w -fno-diagnostics-show-caret program.c 2>&1 |
        sed -n 's/^taken:\([^:]*\):.*error.*/\1/p' | sort -u
}

# Generate the code of some files, and list the candidates in `words`: generate OPTIONS FILE...
generate() {
    options=$1
    shift
    rm -f ./*.[ch]
    protoc -I"$top/tests/released/names" -I"$top/idl" -I"${PROTO:-/usr/include}" \
        --plugin=protoc-gen-rpcrt="$plugin" --rpcrt_opt="$options" --rpcrt_out=. "$@"
    # The candidates are the identifiers in the headers. Keywords don't count, nor do the names that
    # rpcrt's headers, the C library and the installed version of protoc-gen-c declare. Nor do
    # macros that begin with RPCRT__, which is reserved for rpcrt.
    cat ./*.h | compile -w -fpreprocessed -dD -E -P -x c - | sed 's/"[^"]*"//g' |
        grep -o '\<[A-Za-z_][A-Za-z0-9_]*' | grep -v '^RPCRT__' | sort -u >words
    cat ./*.h | grep '^#include <' | sort -u >libraries.inc
    printf '#include "%s"\n' ./*.pb-c.h | cat - libraries.inc >theirs.inc
    taken theirs.inc >theirs
}

# Print what the plugin declares with these options: list LABEL OPTIONS
list() {
    generate "$2" zoo.proto pen.proto
    printf '#include "%s"\n' ./*.h >all.inc
    {
        taken all.inc | comm -23 - theirs
        cat libraries.inc
        # A symbol clashes in the linker even if no header declares it.
        for file in zoo pen; do
            cat "$file".[!p]*.c | compile -c -x c -o "$file.o" -
        done
        nm -gj --defined-only zoo.o pen.o
    } | sort -u | sed "s/^/$1 /"
}

# Print what ticket.proto's own headers declare after some macros: list_ticket LABEL MACRO...
list_ticket() {
    label=$1
    shift
    {
        for macro; do echo "#define $macro"; done
        printf '#include "%s"\n' ticket.*.h
    } >ticket.inc
    taken ticket.inc | comm -23 - theirs | grep -v '^RPCRT_NO_' | sed "s/^/$label /"
}

export LC_ALL=C
list plain comments >plain.txt
list actors actors >actors.txt
# Version 0.3.15 added two kinds of names. A program that defines both macros gets neither.
generate comments ticket.proto zoo.proto pen.proto
list_ticket optout RPCRT_NO_DEPRECATED_ACCESSORS RPCRT_NO_IMPORTED_HELPERS >optout.txt
list_ticket ticket >ticket.txt
# `actors` repeats all of `plain`, and `ticket` all of `optout`, so keep only what they add.
{
    cat plain.txt
    sed 's/^plain/actors/' plain.txt | comm -13 - actors.txt
    cat optout.txt
    sed 's/^optout/ticket/' optout.txt | comm -13 - ticket.txt
} >today
if [ "${2:-}" = --list ]; then
    cat today
    exit 0
fi

failed=0
for kept in "$top"/tests/released/*/names; do
    diff "$kept" today >changes && continue
    echo "Sources written for $(basename "$(dirname "$kept")") may no longer build:"
    sed -n 's/^> [a-z]* /  new: /p; s/^< [a-z]* /  gone: /p' changes
    echo 'Declare new names only if a new plugin option or .proto option asks for them.'
    failed=1
done
exit "$failed"
