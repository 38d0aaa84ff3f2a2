#!/bin/sh
# Compile each public header, and generated ones, alone: as C11 under the
# project's warnings, unless it is for C++ (.hpp), and as C++17.
#   sh tests/lint/headers.sh GENERATED 'CC FLAGS' [HEADER...]
# Without headers: the public ones and the store's, on all cores. WIDE=1 takes every generated one.
set -u
generated=$1
compile=$2
failed=0
shift 2
if [ $# -eq 0 ]; then
    {
        ls rpcrt/include/rpcrt/*.h rpcrt/include/rpcrt/*.hpp
        if [ -n "${WIDE-}" ]; then folder=$generated; else folder=$generated/kv; fi
        find "$folder" -name '*.h' ! -path '*/google/*'
    } | xargs -P"$(nproc)" -n8 sh "$0" "$generated" "$compile"
    exit
fi
for header in "$@"; do
    case $header in
    rpcrt/*) name=rpcrt/${header##*/} ;;
    *) name=${header#"$generated"/} ;;
    esac
    case $name in
    *.hpp) ;;
    *)
        printf '#include <%s>\nextern int unused;\n' "$name" |
            $compile -std=c11 -Werror -fsyntax-only -x c - || failed=1
        ;;
    esac
    printf '#include <%s>\nextern int unused;\n' "$name" |
        g++ -std=c++17 -Wall -Wextra -Werror -Irpcrt/include -I"$generated" \
            -fsyntax-only -x c++ - || failed=1
done
exit "$failed"
