/*
 * Two patterns for tests: compare the state before and after a call, and fake a
 * dependency that hangs. See rpcrt/docs/testing.md.
 */
#include "hello.client.h"
#include "hello.server.h"
#include <rpcrt/test.h>
#include <stdatomic.h>

static atomic_int n_guests;

static enum rpcrt_code
admit(void *, struct rpcrt_ctx *ctx, const Hello__GreetRequest *request,
      Hello__GreetReply *)
{
    if (request->name[0] == '\0') {
        return rpcrt_ctx_fail(ctx, RPCRT_INVALID_ARGUMENT, "who are you?");
    }
    n_guests++;
    return RPCRT_OK;
}

static enum rpcrt_code
greet(void *, struct rpcrt_ctx *ctx, const Hello__GreetRequest *,
      Hello__GreetReply *reply)
{
    reply->text =
        rpcrt_ctx_format(ctx, "Hello to all %d!", atomic_load(&n_guests));
    return reply->text != nullptr ? RPCRT_OK : rpcrt_ctx_no_memory(ctx);
}

Test(guests, a_refusal_changes_nothing)
{
    static const struct hello_service door = {.admit = admit, .greet = greet};
    struct rpcrt_call *call = RPCRT_TEST_SERVE(hello_serve, &door, nullptr);
    Hello__GreetRequest nobody = HELLO__GREET_REQUEST__INIT;
    const Hello__GreetReply *before, *after;
    struct rpcrt_call *first = rpcrt_test_call();

    RPCRT_ASSERT_OK(first, hello_greet(first, &nobody, &before));
    RPCRT_ASSERT_CODE(call, hello_admit(call, &nobody, nullptr),
                      RPCRT_INVALID_ARGUMENT);
    RPCRT_ASSERT_OK(call, hello_greet(call, &nobody, &after));
    RPCRT_ASSERT_EQUAL(after, before);
}

static enum rpcrt_code
hang(void *, struct rpcrt_ctx *ctx, const Hello__GreetRequest *,
     Hello__GreetReply *)
{
    enum rpcrt_code code;

    do {
        code = rpcrt_ctx_wait_ms(ctx, nullptr, nullptr, &(int){1000});
    } while (code == RPCRT_OK);
    return code;
}

/* The client under test. */
static bool
is_anybody_home(struct rpcrt_call *call)
{
    Hello__GreetRequest request = HELLO__GREET_REQUEST__INIT;

    rpcrt_call_set_timeout(call, 100);
    return hello_greet(call, &request, nullptr) == RPCRT_OK;
}

Test(client, gives_up_in_time, .timeout = 30)
{
    static const struct hello_service fake = {.greet = hang};
    struct rpcrt_call *call = RPCRT_TEST_SERVE(hello_serve, &fake, nullptr);

    cr_assert_not(is_anybody_home(call));
    cr_assert_eq(rpcrt_call_code(call), RPCRT_DEADLINE_EXCEEDED);
}
