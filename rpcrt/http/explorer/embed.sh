#!/bin/sh
# Write the explorer's files as C, for explorer.h, to standard output.
#   sh rpcrt/http/explorer/embed.sh FILE...
set -eu

echo '#include "http/explorer/files.h"'
n=0
for file in "$@"; do
    echo "static const uint8_t file_${n}[] = {"
    gzip -9nc "$file" | od -An -v -tu1 | sed 's/  *\([0-9][0-9]*\)/\1,/g'
    echo '};'
    n=$((n + 1))
done
echo 'const struct http_explorer_file http_explorer_files[] = {'
n=0
for file in "$@"; do
    case $file in
    *.js) type=javascript ;;
    *) type=${file##*.} ;;
    esac
    echo "    {\"${file##*/}\", \"text/$type; charset=utf-8\", file_$n, sizeof file_$n},"
    n=$((n + 1))
done
echo '    {0}};'
