#!/bin/sh
# Rename the symbols that objcopy's flags would make local: NAME becomes LIBRARY.NAME, which no C
# program can define. MIPS has other relocations for local symbols than for global ones, so a symbol
# must stay what it was compiled as.
#   sh rpcrt/packaging/mips/hide.sh OBJCOPY_FLAG... LIBRARY.o
# The environment names NM and OBJCOPY, which may have arguments.
# shellcheck disable=SC2086
set -eu
for object; do :; done
library=$(basename "$object" .o)
trap 'rm -f "$object.local" "$object.names"' EXIT

$OBJCOPY "$@" "$object.local"
before=$($NM -gP --defined-only "$object")
after=$($NM -gP --defined-only "$object.local")
printf '%s\n' "$before" "$after" | cut -d' ' -f1 | LC_ALL=C sort | LC_ALL=C uniq -u |
    sed "s/.*/& $library.&/" >"$object.names"
$OBJCOPY --redefine-syms="$object.names" "$object"
