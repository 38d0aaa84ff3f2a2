/*
 * Test a handler behind mutual TLS, without certificates. See rpcrt/docs/testing.md.
 */
#include "hello.client.h"
#include "hello.server.h"
#include <rpcrt/test.h>

static enum rpcrt_code
greet(void *, struct rpcrt_ctx *ctx, const Hello__GreetRequest *,
      Hello__GreetReply *reply)
{
    const char *name = rpcrt_ctx_peer_name(ctx);

    if (name == nullptr) {
        return rpcrt_ctx_fail(ctx, RPCRT_UNAUTHENTICATED, "no certificate");
    }
    reply->text = rpcrt_ctx_format(ctx, "Welcome, %s!", name);
    return reply->text != nullptr ? RPCRT_OK : rpcrt_ctx_no_memory(ctx);
}

Test(tenants, are_kept_apart)
{
    static const struct hello_service service = {.greet = greet};
    struct rpcrt_call *nobody =
        RPCRT_TEST_SERVE(hello_serve, &service, nullptr);
    Hello__GreetRequest request = HELLO__GREET_REQUEST__INIT;
    const Hello__GreetReply *reply;
    struct rpcrt_call *shop = rpcrt_test_call_as("shop");
    struct rpcrt_call *billing = rpcrt_test_call_as("billing");

    RPCRT_ASSERT_OK(billing, hello_greet(billing, &request, &reply));
    RPCRT_ASSERT_JSON(reply, {"text": "Welcome, billing!"});
    RPCRT_ASSERT_OK(shop, hello_greet(shop, &request, &reply));
    RPCRT_ASSERT_JSON(reply, {"text": "Welcome, shop!"});
    RPCRT_ASSERT_CODE(nobody, hello_greet(nobody, &request, &reply),
                      RPCRT_UNAUTHENTICATED);
}
