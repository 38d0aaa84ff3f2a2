/*
 * The pause that the tools and the services take from a failure's RetryInfo.
 */
#include "actor/txn.h"
#include "core/busy.h"
#include "lib/cli.h"
#include "support/probe.h"

static uint64_t delay_ms;

static enum rpcrt_code
defer(void *, struct rpcrt_ctx *ctx)
{
    return rpcrt_ctx_refuse_retry_after(ctx, RPCRT_RESOURCE_EXHAUSTED, delay_ms,
                                        "later");
}

static void
add_defer(struct rpcrt_server *server)
{
    static const struct rpcrt_server_interceptor defers = {.begin = defer};

    cr_assert_eq(rpcrt_server_add_interceptor(server, &defers), RPCRT_OK);
}

Test(pauses, follow_a_retry_info_unless_the_server_is_merely_full,
     .timeout = 60)
{
    static const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    /* A RetryInfo, and the pause after it with a backoff of 20 ms. */
    static const uint64_t cases[][2] = {
        {0, 20}, {300, 300}, {RPCRT__BUSY_MS, 20}, {86400000, 60000}};

    bed_before_listening = add_defer;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        delay_ms = cases[i][0];
        BED(bed, "inproc", NULL, NULL);
        CALL(call, bed.channel);
        expect_code(call, RPCRT_RESOURCE_EXHAUSTED,
                    probe_echo(call, &request, NULL));
        cr_expect_eq(cli_failure_pause_ms(call, 20), cases[i][1], "%zu", i);
        cr_expect_eq(rpcrt__txn_pause_ms(call, 20), cases[i][1], "%zu", i);
    }
}
