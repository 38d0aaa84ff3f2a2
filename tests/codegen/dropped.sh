#!/bin/sh
# Each compiler warns of a dropped status, whoever returns it, and accepts a cast to void.
#   sh tests/codegen/dropped.sh OUTPUT       OUTPUT: build/release, with the plugin
set -eu
output=$(realpath "$1")
top=$(cd "$(dirname "$0")/../.." && pwd)
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"

cat >bank.proto <<'END'
syntax = "proto3";
message Pay { int64 amount = 1; }
service Bank { rpc Charge(Pay) returns (Pay); rpc Feed(stream Pay) returns (Pay); }
END
protoc --plugin=protoc-gen-rpcrt="$output/bin/protoc-gen-rpcrt" --rpcrt_out=. bank.proto

cat >use.c <<'END'
#include "bank.client.h"
#include "bank.server.h"
#include <rpcrt/details.h>
#include <rpcrt/rpcrt.h>
enum rpcrt_code check_access(struct rpcrt_ctx *ctx);
extern enum rpcrt_code (*hook)(struct rpcrt_ctx *ctx);
void use(struct rpcrt_ctx *ctx, struct rpcrt_call *call, const Pay *pay) {
    rpcrt_ctx_fail(ctx, RPCRT_INVALID_ARGUMENT, "no"); /* warns */
    rpcrt_ctx_refuse(ctx, RPCRT_ABORTED, "bank", "NO", "no"); /* warns */
    check_access(ctx); /* warns */
    hook(ctx); /* warns */
    bank_charge(call, pay, &pay); /* warns */
    bank_feed_receive(ctx, &pay); /* warns */
    bank_feed_send(call, pay); /* warns */
    (void)rpcrt_ctx_fail(ctx, RPCRT_OK, "taken back");
    (void)bank_charge(call, pay, &pay);
    bank_feed_close_send(call);
}
END
expected=$(grep -n warns use.c | cut -d : -f 1 | xargs)

status=0
for compiler in 'gcc -std=c11' 'gcc -std=c23' 'clang-22 -std=c11' 'clang-22 -std=c23' \
    'g++ -std=c++11 -x c++' 'clang++-22 -std=c++11 -x c++'; do
    $compiler -Wpedantic -I. -I"$top/rpcrt/include" -c use.c 2>out || { cat out && exit 1; }
    found=$(sed -n 's/^\([^ :]*\):\([0-9]*\):[0-9]*: warning: .*/\1:\2/p' out | sed 's/^use\.c://' | sort -nu | xargs)
    [ "$found" = "$expected" ] || { status=1 && echo "dropped: $compiler warns at '$found', not at '$expected'"; }
done
exit $status
