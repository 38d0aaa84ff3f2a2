#!/bin/sh
# Check what lets a reader find their way in the C sources: no function has more than 60 lines,
# and each file of the product begins with a comment, or has a header that does.
#   sh tests/lint/shape.sh [TREE]
set -u
cd "${1:-.}" || exit 2

sources() {
    find "$@" -name golden -prune -o -name '*.[ch]' -print | sort
}

# By `make format`, the braces of a function have lines of their own, in the first column.
# shellcheck disable=SC2016 # programs for awk
found=$(
    sources rpcrt codegen services clients tests | xargs awk '
        $0 == "{" { start = FNR }
        $0 == "}" && start > 0 {
            if (FNR - start + 1 > 60) {
                print FILENAME ":" start ": a function of " FNR - start + 1 " lines; split it"
            }
            start = 0
        }'
    sources rpcrt codegen services clients | xargs awk '
        FNR == 1 { told[FILENAME] = /^\/\*/ }
        END {
            for (file in told) {
                header = substr(file, 1, length(file) - 1) "h"
                if (!told[file] && !(header in told && told[header])) {
                    print file ":1: no comment says what this file is for"
                }
            }
        }' | sort
)
[ -z "$found" ] || {
    echo "$found"
    exit 1
}
