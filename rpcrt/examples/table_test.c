/*
 * A table of cases, each with its expected reply. See rpcrt/docs/testing.md.
 */
#include "hello.client.h"
#include "hello.server.h"
#include <rpcrt/test.h>

static enum rpcrt_code
greet(void *, struct rpcrt_ctx *ctx, const Hello__GreetRequest *request,
      Hello__GreetReply *reply)
{
    reply->text = rpcrt_ctx_format(
        ctx, "Hello, %s!", request->name[0] != '\0' ? request->name : "you");
    return reply->text != nullptr ? RPCRT_OK : rpcrt_ctx_no_memory(ctx);
}

Test(greetings, fit_each_name)
{
    static const struct hello_service service = {.greet = greet};
    struct rpcrt_call *call = RPCRT_TEST_SERVE(hello_serve, &service, nullptr);
    Hello__GreetRequest request = HELLO__GREET_REQUEST__INIT;
    const Hello__GreetReply *reply;

    static char *const rows[][2] = {
        {"Ada", "{\"text\": \"Hello, Ada!\"}"},
        {"", "{\"text\": \"Hello, you!\"}"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        rpcrt_test_note("name '%s'", rows[i][0]);
        request.name = rows[i][0];
        RPCRT_ASSERT_OK(call, hello_greet(call, &request, &reply));
        RPCRT_EXPECT_JSON_TEXT(reply, rows[i][1]);
    }
}
