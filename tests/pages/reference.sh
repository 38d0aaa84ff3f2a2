#!/bin/sh
# Compile and link the example of each header's manual page, as man shows it, with the libraries that
# the page names.
#   sh tests/pages/reference.sh PREFIX
set -eu

prefix=$(cd "$1" && pwd)
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
export PKG_CONFIG_PATH="$prefix/lib/pkgconfig"
flags="-Wall -Wextra -Werror -fPIC $(pkg-config --cflags rpcrt)"

protoc -I"$prefix/share/doc/rpcrt/examples/reference/idl" -I"$prefix/include" \
    --plugin="$prefix/bin/protoc-gen-rpcrt" --rpcrt_opt=actors --rpcrt_out=. notes.proto
# shellcheck disable=SC2086 # flags are words
cc $flags -c notes.*.c
ar qcs libnotes.a notes.*.o

for header in "$prefix"/include/rpcrt/*.h*; do
    case ${header##*/} in
    rpcrt.h) continue ;; # rpcrt(7) shows the server of README.md, which readme.sh runs
    rpcrt.hpp) source=hpp.cpp compiler='c++ -std=c++17' ;;
    *) source=$(basename "$header" .h).c compiler='cc -std=c23' ;;
    esac
    groff -man -Tascii -P-cbou "$prefix/share/man/man3/rpcrt_${source%.*}.3" >page
    sed -n '/^EXAMPLES/,/^DECLARATIONS/s/^ \{9\}//p' page >"$source"
    grep -q '#include' "$source" || {
        echo "reference: the page of ${header##*/} has no example" >&2
        exit 1
    }
    packages=$(sed -n 's/.*pkg-config --cflags --libs \(.*\))/\1/p' page)
    # The examples have no main(), so link each as a library without undefined symbols.
    # shellcheck disable=SC2046,SC2086 # flags are words
    $compiler $flags -shared -Wl,-z,defs -o example.so "$source" libnotes.a $(pkg-config --libs $packages)
done
echo 'reference: the example of each header compiles and links'
