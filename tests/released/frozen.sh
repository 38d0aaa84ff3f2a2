#!/bin/sh
# Requests can grow. In a copy of idl/, this edits the store's files
# twice, and builds librpcrt-kv with the Makefile. Code that was compiled for any of the three
# versions then calls and serves the others.
#   [UNDER="valgrind -q --error-exitcode=1"] sh tests/released/frozen.sh BUILD
# BUILD has the release build.
# The oldest client and server are compiled against clients/ in 629f7b7b/programs.tar.xz.
set -eu

build=$(cd "$1" && pwd)
top=$(cd "$(dirname "$0")/../.." && pwd)
plugin=$build/host/protoc-gen-rpcrt
dir=$(mktemp -d)
what=
trap '[ $? -eq 0 ] || echo "frozen: failed: $what" >&2; rm -rf "$dir"' EXIT
cd "$dir"
cc="${CC:-gcc} -std=c11 -Wall -Wextra -Wpedantic -Werror -DPROTOBUF_C__NO_DEPRECATED -fno-pie -no-pie"

step() {
    what=$1
    echo "frozen: $what"
}

step 'abi_version renames every symbol, with gcc and clang'
mkdir names
cp "$top"/tests/released/names/zoo.proto names
{
    cat "$top"/tests/released/names/pen.proto
    # The C library has timer_create(), so this stub gets an underscore.
    echo 'import "rpcrt/v1/options.proto"; service Timer { rpc Create(Pen) returns (Pen); }'
} >names/pen.proto
echo 'option (rpcrt.v1.abi_version) = 7;' | tee -a names/zoo.proto >>names/pen.proto
protoc -Inames -I"$top/idl" -I"${PROTO:-/usr/include}" --plugin="$plugin" --rpcrt_out=names \
    --rpcrt_opt=actors,prefix=zoo.Timer:timer zoo.proto pen.proto
for compiler in gcc clang; do
    for file in zoo pen; do
        cat names/$file.*.c | $compiler -std=c11 -Wall -Wextra -Werror -Inames \
            -I"$top/rpcrt/include" -c -x c -o $file.o -
    done
    nm -gj --defined-only zoo.o pen.o >symbols
    grep -qx timer_create___abi7 symbols
    ! grep -v '__abi7$' symbols || exit 1
done

# One side of a conversation. It is compiled once for each version, with NAME defined.
cat >side.c <<'C'
#include <kv/v1/kv.client.h>
#include <kv/v1/kv.server.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define JOIN(a, b) a##b
#define EXPORT(name, ending) JOIN(name, ending)
#define CHECK(what)                                                            \
    ((what) ? (void)0 : (printf("line %d: %s\n", __LINE__, #what), exit(1)))

/* Put a message just before an unreadable page, so that an overrun crashes. */
static void *
at_edge(size_t size)
{
    size_t page = (size_t)sysconf(_SC_PAGESIZE);
    char *pages = mmap(NULL, 2 * page, PROT_READ | PROT_WRITE,
                       MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

    CHECK(pages != MAP_FAILED && mprotect(pages + page, page, PROT_NONE) == 0);
    return pages + page - size;
}

/* Reply with the lease, the comparison's version, and the lengths of the added fields. */
static enum rpcrt_code
txn(void *self, struct rpcrt_ctx *ctx, const Kv__V1__TxnRequest *request,
    Kv__V1__TxnReply *reply)
{
    const Kv__V1__PutRequest *put = request->then[0]->put;

    (void)self, (void)ctx;
    reply->header = at_edge(sizeof *reply->header);
    kv__v1__header__init(reply->header);
    reply->header->revision = put->lease + request->compares[0]->version;
#ifdef GROWN
    reply->header->epoch = strlen(request->added) + strlen(put->added) +
                           strlen(request->compares[0]->added);
    reply->header->added = "header";
#endif
    return RPCRT_OK;
}

void
EXPORT(NAME, _serve)(struct rpcrt_server *server)
{
    static const struct kv_service service = {.txn = txn};

    CHECK(kv_serve(server, &service, NULL) == RPCRT_OK);
}

/* Make a call with nested and repeated messages, and print the reply. */
void
EXPORT(NAME, _call)(struct rpcrt_call *call)
{
    Kv__V1__TxnRequest *request = at_edge(sizeof *request), *copy;
    Kv__V1__Compare *compare = at_edge(sizeof *compare);
    Kv__V1__Operation *operation = at_edge(sizeof *operation);
    Kv__V1__PutRequest *put = at_edge(sizeof *put);
    const Kv__V1__TxnReply *reply;
    uint8_t bytes[100];

    /* The macros refer to descriptors from the program: copy relocations. */
    *request = (Kv__V1__TxnRequest)KV__V1__TXN_REQUEST__INIT;
    *put = (Kv__V1__PutRequest)KV__V1__PUT_REQUEST__INIT;
    kv__v1__compare__init(compare);
    kv__v1__operation__init(operation);
    put->lease = 40;
    compare->target_case = KV__V1__COMPARE__TARGET_VERSION;
    compare->version = 2;
    operation->kind_case = KV__V1__OPERATION__KIND_PUT;
    operation->put = put;
    request->n_compares = request->n_then = 1;
    request->compares = &compare;
    request->then = &operation;
#ifdef GROWN
    request->added = "a";
    put->added = "bb";
    compare->added = "cccc";
#endif
    copy = kv__v1__txn_request__unpack(
        NULL, kv__v1__txn_request__pack(request, bytes), bytes);
    CHECK(copy != NULL && copy->compares[0]->version == 2);
    kv__v1__txn_request__free_unpacked(copy, NULL);
    CHECK(kv_rpc.methods[KV_METHOD_TXN].request == request->base.descriptor);

    CHECK(kv_txn(call, request, &reply) == RPCRT_OK);
    printf("%d %d", (int)reply->header->revision, (int)reply->header->epoch);
#ifdef GROWN
    printf(" '%s'", reply->header->added);
#endif
}
C

cat >main.c <<'C'
#include <rpcrt/rpcrt.h>
#include <stdio.h>

void SERVE(struct rpcrt_server *server);
void CALL(struct rpcrt_call *call);

int
main(void)
{
    struct rpcrt_server *server;
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;

    if (rpcrt_server_new(NULL, &server) != RPCRT_OK) {
        return 1;
    }
    SERVE(server);
    if (rpcrt_server_listen(server, "inproc://kv", NULL) != RPCRT_OK ||
        rpcrt_channel_new("inproc://kv", NULL, &channel) != RPCRT_OK ||
        rpcrt_call_new(channel, 60000, &call) != RPCRT_OK) {
        return 1;
    }
    CALL(call);
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    rpcrt_server_free(server);
    return 0;
}
C

# Compile a side and its server code: side NAME GENERATED FLAG...
side() {
    name=$1
    generated=$2
    shift 2
    $cc -D_DEFAULT_SOURCE -DNAME="$name" -I"$generated" "$@" -c -o "$name.side.o" side.c
    $cc -I"$generated" "$@" -c -o "$name.server.o" "$generated/kv/v1/kv.server.c"
}

# Link the client of one side and the server of another: link CLIENT SERVER LIBRARY...
link() {
    objects=$(printf '%s\n' "$1.side.o" "$1.server.o" "$2.side.o" "$2.server.o" | sort -u)
    names="-DCALL=$1_call -DSERVE=$2_serve"
    shift 2
    # shellcheck disable=SC2086 # several words
    $cc $names -I"$top/rpcrt/include" -o program main.c $objects "$@" \
        -L"$build/release/lib" -lrpcrt -lrpcrt-wkt -lprotobuf-c
}

# Run the program with the grown library: expect OUTPUT
expect() {
    # shellcheck disable=SC2086 # several words
    said=$(LD_LIBRARY_PATH=$lib:$build/release/lib ${UNDER:-} ./program)
    [ "$said" = "$1" ] || { echo "expected $1, got $said" && exit 1; }
}

# Run make in the copy. The plugin and librpcrt come from the release build.
make_in_copy() {
    MAKEFLAGS='' make -C tree -s -j"$(nproc)" Q=@ say= CFLAGS='-O0 -g0' WERROR=1 \
        -o build/host/protoc-gen-rpcrt -o build/release/lib/librpcrt.so \
        -o build/release/lib/librpcrt-wkt.a "$@"
}

mkdir -p tree/clients tree/build/host tree/build/release/lib released
lib=$dir/tree/build/release/lib
cp -R "$top/idl" tree
cp -R "$top/clients/frozen" "$top/clients/rules.mk" tree/clients
ln -s "$top/Makefile" "$top/codegen" "$top/rpcrt" "$top/services" "$top/tests" tree
ln -s "$plugin" tree/build/host
ln -s "$build"/release/lib/librpcrt.so "$build"/release/lib/librpcrt-wkt.a "$lib"
# Two files save time, and still have an import between them.
find tree/idl/kv tree/clients/frozen -name '*.proto' ! -name kv.proto ! -name lease.proto -delete
proto=tree/idl/kv/v1/kv.proto

step 'a program of 629f7b7b is linked before the change'
tar xJf "$top/tests/released/629f7b7b/programs.tar.xz" -C released
side old released/clients -Ireleased/include
link old old -L"$build/release/lib" -lrpcrt-kv
readelf -rW program | grep -q 'COPY.*kv__v1__txn_request__descriptor'

step 'requests, nested messages and a reply get a field'
sed -i -E 's/^message (TxnRequest|PutRequest|Compare|Header) \{/&\n  string added = 100;/' $proto
make_in_copy build/gen/kv/v1/kv.server.c
side new tree/build/gen -I"$top/rpcrt/include" -DGROWN

step 'in the next release, a message gets another field and the service a method'
install -D $proto "tree/clients/frozen/kv/$(sed -n 's/.*_proto__abi//p' tree/build/gen/kv/v1/kv.rpc.h)/kv/v1/kv.proto"
sed -i 's/^message PutRequest {/&\n  bytes more = 101;/
    s/^service Kv {/&\n  rpc Other(PutRequest) returns (PutReply);/' $proto
make_in_copy build/release/lib/librpcrt-kv.so build/release/lib/librpcrt-kv.a
side newest tree/build/gen -I"$top/rpcrt/include" -DGROWN

step 'the old program runs with the grown library'
expect '42 0'

step 'old objects are linked with the grown library, shared and static'
for library in "$lib/librpcrt-kv.so" "$lib/librpcrt-kv.a"; do
    link old old "$library"
    expect '42 0'
done

step 'new code uses the field, and shares a process with older code'
link newest new "$lib/librpcrt-kv.so"
expect "42 7 'header'"
link new old "$lib/librpcrt-kv.so"
expect "42 0 ''"
link old newest "$lib/librpcrt-kv.a"
expect '42 0'
