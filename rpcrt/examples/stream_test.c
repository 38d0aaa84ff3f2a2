/*
 * Contract tests for a stream, in C that is also C++. See
 * rpcrt/docs/testing.md.
 */
#include "hello.client.h"
#include "hello.server.h"
#include <rpcrt/test.h>

static enum rpcrt_code
cheer(void *, struct rpcrt_ctx *ctx, const Hello__GreetRequest *request)
{
    Hello__GreetReply reply = HELLO__GREET_REPLY__INIT;
    enum rpcrt_code code = RPCRT_OK;

    for (int i = 1; i <= 2 && code == RPCRT_OK; i++) {
        reply.text = rpcrt_ctx_format(ctx, "Cheer %d%s!", i, request->name);
        code = reply.text != nullptr ? hello_cheer_reply(ctx, &reply)
                                     : rpcrt_ctx_no_memory(ctx);
    }
    return code;
}

static struct hello_service service;

static void
set_up(void)
{
    service.cheer = cheer;
}

Test(cheers, come_in_order, .init = set_up)
{
    struct rpcrt_call *call = RPCRT_TEST_SERVE(hello_serve, &service, nullptr);
    Hello__GreetRequest request = HELLO__GREET_REQUEST__INIT;
    const Hello__GreetReply *reply;

    rpcrt_call_set_timeout(call, 10000); /* in case the stream falls silent */
    hello_cheer_open(call, &request);
    RPCRT_ASSERT_NEXT(call, hello_cheer_next(call, &reply));
    RPCRT_ASSERT_JSON(reply, {"text": "Cheer 1!"});
    RPCRT_ASSERT_NEXT(call, hello_cheer_next(call, &reply));
    RPCRT_ASSERT_JSON(reply, {"text": "Cheer 2!"});
    RPCRT_ASSERT_END(call, RPCRT_OK);
}
