/*
 * Room that a handler has on its stack.
 */
#include "support/probe.h"
#include "support/sample.pb-c.h"

#include <rpcrt/alloc.h>
#include <string.h>

typedef Sample__V1__Everything Everything;

static const struct rpcrt_method method = {
    .path = "/test.Stack/Use",
    .request = &sample__v1__everything__descriptor,
    .reply = &sample__v1__everything__descriptor};

static const struct rpcrt_service service = {
    .name = "test.Stack", .methods = &method, .n_methods = 1};

/* Write to so many bytes of the stack, the end of it last. */
__attribute__((noinline)) static int
use(int n_kib)
{
    volatile char block[1024];

    block[0] = (char)n_kib;
    return n_kib == 0 ? 0 : use(n_kib - 1) + (block[0] == (char)n_kib);
}

static enum rpcrt_code
use_stack(const void *table, void *self, struct rpcrt_ctx *ctx,
          const ProtobufCMessage *request, ProtobufCMessage *reply)
{
    int n_kib = ((const Everything *)(const void *)request)->i32;

    (void)table;
    (void)self;
    (void)ctx;
    ((Everything *)(void *)reply)->i32 = use(n_kib);
    return RPCRT_OK;
}

static void
add(struct rpcrt_server *server)
{
    static rpcrt_glue_fn *const glue[] = {use_stack};

    cr_assert_eq(rpcrt_server_add(server, &service, glue, NULL, NULL),
                 RPCRT_OK);
}

static void
expect_room(int n_kib)
{
    Everything request = SAMPLE__V1__EVERYTHING__INIT;
    const ProtobufCMessage *reply;

    bed_before_listening = add;
    BED(bed, "inproc", NULL, NULL);
    CALL(call, bed.channel);
    request.i32 = n_kib;
    cr_assert_eq(rpcrt_call_unary(call, &method, &request.base, &reply),
                 RPCRT_OK, "%s", rpcrt_call_message(call));
    cr_expect_eq(((const Everything *)(const void *)reply)->i32, n_kib);
}

Test(stack, has_room_for_four_mebibytes_of_a_handler, .timeout = 30)
{
    if (rpcrt_stack_size() < (size_t)8 << 20) {
        cr_skip_test("threads have less here: ulimit -s, or a 32-bit machine");
    }
    expect_room(4096);
}

Test(stack, is_as_large_as_the_program_wants, .timeout = 30)
{
    rpcrt_set_stack_size((size_t)64 << 20);
    expect_room(40960);
    rpcrt_set_stack_size(1);
    cr_expect_eq(rpcrt_stack_size(), (size_t)128 << 10);
    rpcrt_set_stack_size(0);
    cr_expect_geq(rpcrt_stack_size(), (size_t)1 << 20);
}
