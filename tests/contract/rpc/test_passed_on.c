/*
 * What a call passes on besides its message: its parent's call id, and the advice to try
 * later.
 */
#include "flaky.h"
#include "support/probe.h"

#include "core/busy.h"
#include <rpcrt/details.h>
#include <stdio.h>

static char backend_id[64];

static enum rpcrt_code
forward(void *channel, struct rpcrt_ctx *ctx,
        const Probe__V1__EchoRequest *request, Probe__V1__EchoReply *reply)
{
    const Probe__V1__DescribeReply *described;

    (void)reply;
    CALL(call, channel);
    rpcrt_call_set_parent(call, ctx);
    expect_ok(call, probe_describe(call, request, &described));
    (void)snprintf(backend_id, sizeof backend_id, "%s", described->call_id);
    return RPCRT_OK;
}

Test(passed_on, is_the_call_id_of_a_parent, .timeout = 60)
{
    static const struct probe_service service = {.echo = forward};
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;

    BED(backend, "inproc", NULL, NULL);
    SERVER(server, NULL);
    cr_assert_eq(probe_serve(server, &service, backend.channel), RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(server, "inproc://front", NULL), RPCRT_OK);
    CHANNEL(channel, "inproc://front", NULL);
    CALL(call, channel);
    cr_assert_eq(rpcrt_call_set_metadata_text(call, "call-id", "order-7"),
                 RPCRT_OK);
    expect_ok(call, probe_echo(call, &request, NULL));
    cr_expect_str_eq(backend_id, "order-7");
}

Test(passed_on, is_the_advice_of_a_full_cache_of_keys, .timeout = 60)
{
    const struct rpcrt_server_options options = {.once_count_max = 1};
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const struct rpcrt_method once = flaky_method(FLAKY_ONCE, NULL);
    static struct flaky flaky;
    atomic_uint n_done = 0;
    uint64_t delay_ms = 0;
    uint64_t count;

    flaky_init(&flaky);
    atomic_store(&flaky.hold, true);
    SERVER_OF(server, flaky_serve(&flaky, "inproc://full", NULL, &options));
    CHANNEL(channel, "inproc://full", NULL);
    CALL(first, channel);
    CALL(second, channel);
    rpcrt_call_start(first, &once, &request.base, bed_done, &n_done);
    bed_await(&flaky.n_running, 1);
    expect_code(second, RPCRT_RESOURCE_EXHAUSTED,
                flaky_call(second, &once, &count));
    cr_expect(rpcrt_call_retry_info(second, &delay_ms));
    cr_expect_eq(delay_ms, RPCRT__BUSY_MS);
    atomic_store(&flaky.hold, false);
    bed_await(&n_done, 1);
}
