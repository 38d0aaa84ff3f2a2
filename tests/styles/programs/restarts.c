/* Tests of a client with a channel of its own, and of what it prints. */
#include "calc.h"

#include <criterion/redirect.h>

Test(client, resumes_after_a_restart, .timeout = 120)
{
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;

    (void)serve();
    RPCRT_ASSERT_OK(NULL, rpcrt_channel_new(rpcrt_channel_address(rpcrt_test_channel(NULL)), NULL, &channel));
    RPCRT_ASSERT_OK(NULL, rpcrt_call_new(channel, 30000, &call));
    rpcrt_call_set_wait_for_ready(call, true);
    cr_assert_eq(add(call, 1, 2), 3);
    rpcrt_test_end();
    (void)serve();
    for (int attempt = 0;; attempt++) { /* the first may still find the old connection */
        Calc__Pair pair = CALC__PAIR__INIT;

        if (calc_plus(call, &pair, NULL) == RPCRT_OK) break;
        cr_assert(attempt < 3 && rpcrt_call_code(call) == RPCRT_UNAVAILABLE, "%s", rpcrt_call_message(call));
    }
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
}

/* The check closes the pipe. Then both the library and the header have a warning. */
Test(client, goes_on_after_its_stderr_was_checked, .init = cr_redirect_stderr, .timeout = 120)
{
    const struct rpcrt_channel_options unsupported = {
        .service_config = "{\"loadBalancingConfig\": [{\"ring_hash\": {}}, {\"round_robin\": {}}]}"};
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;

    fputs("usage\n", stderr);
    cr_assert_stderr_eq_str("usage\n");
    call = serve();
    RPCRT_ASSERT_OK(NULL, rpcrt_channel_new("inproc://unused", &unsupported, &channel));
    rpcrt_channel_free(channel);
    cr_assert_eq(add(call, 1, 2), 3);
    RPCRT_ASSERT_SURVIVES(call, &calc_rpc);
}
