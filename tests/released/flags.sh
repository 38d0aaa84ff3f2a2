#!/bin/sh
# What people type stays: commands, flags and what they take, variables of the
# environment, parameters of the plugin, and faults of the proxy, as --help has them.
#   sh tests/released/flags.sh PROGRAMS [--list]
# PROGRAMS is the folder of the programs. Today's list is compared with each
# COMMIT/flags beside this script; --list prints it, to be kept as such a file.
# Ends with 0 if nothing is gone.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
cd "$1"

# The flags that a help text explains, each with its value and its variable; in that of
# a program also other words: flags PROGRAM [COMMAND]
flags() {
    "./$1" ${2:+"$2"} --help | awk -v who="$*" '
        function tell() {
            if (flag != "")
                print who, flag
            flag = ""
        }
        /^$/ { tell() }
        /^  -/ || (who !~ / / && /^  [a-z][a-z_-]*((=[^ ]*)?  |=[^ ]*$)/) {
            tell()
            flag = substr($0, 3)
            sub(/  .*/, "", flag)
            sub(/ /, "=", flag)
        }
        /\([A-Z]+_[A-Z_]+\)$/ { flag = flag " " substr($NF, 2, length($NF) - 2) }
        END { tell() }'
}

list() {
    for program in *ctl *d rpcproxy rpcrt-contract protoc-gen-rpcrt; do
        case $program in rund | torture-*) continue ;; esac # never installed
        flags "$program"
        for command in $("./$program" --help |
            sed -n '/^Commands:/,/^$/s/^  \([a-z]*\) .*/\1/p'); do
            echo "$program $command"
            flags "$program" "$command"
        done
    done | LC_ALL=C sort -u
}
if [ "${2:-}" = --list ]; then
    list
    exit 0
fi

today=$(mktemp)
trap 'rm -f "$today"' EXIT
list >"$today"
failed=0
for list in "$here"/*/flags; do
    # A flag may take more words than before: "read|all".
    awk -v commit="$(basename "$(dirname "$list")")" '
        function amiss(text) {
            print commit ": " text
            failed = 1
        }
        {
            variable = $NF ~ /^[A-Z]+_[A-Z_]+$/ ? $NF : ""
            flag = variable == "" ? $0 : substr($0, 1, length($0) - length(variable) - 1)
            value = flag ~ /=/ ? substr(flag, index(flag, "=") + 1) : "no value"
            sub(/=.*/, "", flag)
        }
        FNR == NR {
            values[flag] = value
            variables[flag] = variable
            next
        }
        !(flag in values) { amiss(flag " is gone"); next }
        variable != "" && variable != variables[flag] { amiss(variable " is gone, for " flag) }
        {
            n = split(value, words, "|")
            for (i = 1; i <= n; i++)
                if (!index("|" values[flag] "|", "|" words[i] "|"))
                    amiss(flag " took " words[i] ", takes " values[flag])
        }
        END { exit failed }' "$today" "$list" || failed=1
done
exit "$failed"
