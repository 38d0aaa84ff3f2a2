#!/bin/sh
# The public headers and generated code define and call no symbol that a program may own. Such a
# symbol would clash with the program's, or bind to its variable, its stub or its --wrap. To call a
# POSIX function from a header, add it to rpcrt/test/libc.h, or move the call into the library.
#   sh tests/styles/bound_names.sh PREFIX
set -eu

prefix=$(cd "$1" && pwd)
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
export LC_ALL=C

# Each name that comes from this schema has "mine" in it.
cat >mine.proto <<'END'
syntax = "proto3";
package mine;
import "google/protobuf/timestamp.proto";
import "rpcrt/v1/options.proto";
enum Kind { KIND_UNSET = 0; KIND_SOME = 1; }
message Item {
  optional string text = 1;
  optional double weight = 2;
  map<string, Item> children = 3;
  repeated Kind kinds = 4;
  oneof choice { bytes data = 5; google.protobuf.Timestamp time = 6; }
}
service Store {
  rpc Get(Item) returns (Item) { option idempotency_level = IDEMPOTENT; }
  rpc Watch(Item) returns (stream Item);
  rpc Upload(stream Item) returns (Item);
  rpc Chat(stream Item) returns (stream Item);
}
service Keeper {
  option (rpcrt.v1.actor) = { state: "Item" };
  rpc Keep(Item) returns (Item);
}
END
protoc -I. -I"$prefix/include" --plugin="$prefix/bin/protoc-gen-rpcrt" --rpcrt_opt=actors --rpcrt_out=. mine.proto
printf '#include "%s"\n' "$prefix"/include/rpcrt/*.h mine.*.h >headers.c
printf '#include "%s"\n' "$prefix"/include/rpcrt/*.hpp >headers_in_cpp.cc

# Keep the inline functions that nothing calls. A generated source file is no part of a program's
# file, so only its global symbols count.
flags="-I. $(PKG_CONFIG_PATH="$prefix/lib/pkgconfig" pkg-config --cflags rpcrt) -fno-builtin -fkeep-inline-functions"
# shellcheck disable=SC2086 # several words
gcc $flags -std=gnu11 -c headers.c mine.*.c
# shellcheck disable=SC2086
g++ $flags -c headers_in_cpp.cc
{
    nm -j headers.o
    nm -gj mine.*.o
    nm -uj headers_in_cpp.o
} | grep -vF . >bound # a name with a dot is local to a function

# A macro has no symbol until it is used, so look for the C library's functions in its text.
nm -Dj --defined-only "$(gcc -print-file-name=libc.so.6)" | sed 's/@.*//' | sort -u >libc
# shellcheck disable=SC2086
gcc $flags -E -dM headers.c | sed -n 's/^#define RPCRT_[^ ]* //p' | grep -oE '\w+\(' | tr -d '(' | sort -u |
    comm -12 - libc >>bound

# ISO C owns the functions that its headers declare in strict mode, and names such as __x and _X.
printf '#include <%s.h>\n' ctype inttypes locale math setjmp signal stdio stdlib string threads time wchar >iso.c
gcc -std=c11 -fsyntax-only -aux-info declared iso.c
sed -n 's/^[^(]*[ *]\([a-z][a-z0-9_]*\) (.*/\1/p' declared | sort -u >iso

sort -u bound | comm -23 - iso |
    grep -vE '^(rpcrt_|_[_A-Z]|std(in|out|err)$|protobuf_c_|google_+protobuf_|cri?_|criterion_|pthread_|dlsym$)|mine' \
        >foreign || true
if [ -s foreign ]; then
    echo "The headers or generated code bind names that a program may own:"
    cat foreign
    exit 1
fi
for name in rpcrt__test_survives 'mine_store_get__abi.*' snprintf; do
    grep -qx "$name" bound || { echo "the list of symbols lacks $name"; exit 1; }
done
echo "none of $(sort -u bound | wc -l) symbols may be a program's"
