/*
 * once_any_token trusts a certificate to name the caller, so it changes nothing without one.
 */
#include "flaky.h"
#include "support/probe.h"

static enum rpcrt_code
call_as(struct rpcrt_channel *channel, const char *authorization)
{
    const struct rpcrt_method once = flaky_method(FLAKY_ONCE, NULL);
    uint64_t count;

    CALL(call, channel);
    cr_assert_eq(
        rpcrt_call_set_metadata_text(call, RPCRT_IDEMPOTENCY_KEY, "order 1"),
        RPCRT_OK);
    cr_assert_eq(
        rpcrt_call_set_metadata_text(call, "authorization", authorization),
        RPCRT_OK);
    return flaky_call(call, &once, &count);
}

Test(any_token, gives_no_stranger_a_reply_without_certificates, .timeout = 60)
{
    const struct rpcrt_server_options options = {.once_any_token = true};
    static struct flaky flaky;

    flaky_init(&flaky);
    SERVER_OF(server, flaky_serve(&flaky, "inproc://any", NULL, &options));
    CHANNEL(channel, "inproc://any", NULL);
    cr_expect_eq(call_as(channel, "Bearer ann"), RPCRT_OK);
    cr_expect_eq(call_as(channel, "Bearer bob"), RPCRT_FAILED_PRECONDITION);
    cr_expect_eq(flaky.n_executed, 1);
}
