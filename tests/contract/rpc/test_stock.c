/*
 * The distribution's nng reports closed connections on one thread, and that thread
 * can hang for good. A server must still get rid of the clients that have left.
 */
#include "support/probe.h"

#include "rpcproxy/proxy.h"

#include <stdlib.h>

static atomic_uint n_begun;
static atomic_uint n_blocked;
static atomic_bool is_released;

static void
block(void *ctx)
{
    n_blocked++;
    while (!is_released) {
        bed_sleep_ms(1);
    }
    rpcrt_ctx_finish(ctx, RPCRT_CANCELLED);
}

static enum rpcrt_code
block_at_cancel(void *, struct rpcrt_ctx *ctx, const Probe__V1__EchoRequest *,
                Probe__V1__EchoReply *)
{
    rpcrt_ctx_on_cancel(ctx, block, ctx);
    n_begun++;
    return RPCRT_LATER;
}

/* Hold up nng's thread in the cancel callback of a call that loses its connection. */
static void
hold_up_nng(struct rpcrt_server *server)
{
    static const struct probe_service service = {.hang = block_at_cancel};
    static const Probe__V1__EchoRequest empty = PROBE__V1__ECHO_REQUEST__INIT;
    struct proxy_options options = {.listen = "tcp://127.0.0.1:0"};
    struct proxy_error error;
    struct proxy *proxy;

    cr_assert_eq(probe_serve(server, &service, nullptr), RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(server, options.listen, nullptr),
                 RPCRT_OK);
    options.target = rpcrt_server_address(server, 0);
    cr_assert_eq(proxy_start(&options, &error, &proxy), RPCRT_OK, "%s",
                 error.text);
    CHANNEL(channel, proxy_address(proxy), nullptr);
    CALL_OF(call, bed_call(channel, RPCRT_NO_DEADLINE));
    probe_hang_start(call, &empty, nullptr, nullptr);
    bed_await(&n_begun, 1);
    proxy_stop(proxy);
    bed_await(&n_blocked, 1);
}

/* The keepalive fails after 10 s. A drain waits for the same count. */
static void
await_no_sessions(struct rpcrt_server *server)
{
    struct rpcrt_server_stats stats = {};

    for (unsigned ms = 0;; ms += 10) {
        rpcrt_server_get_stats(server, &stats);
        if (stats.sessions == 0) {
            return;
        }
        cr_assert_lt(ms, 2 * BED_TIMEOUT_MS, "the session stays");
        bed_sleep_ms(10);
    }
}

Test(stock, a_session_ends_although_nng_reports_nothing, .timeout = 120)
{
    const struct rpcrt_server_options options = {.keepalive_ms = 100};
    struct probe probe = {};

    if (getenv("BED_STOCK_NNG") == nullptr) {
        cr_skip_test("needs the distribution's nng");
    }
    SERVER(holder, &options);
    hold_up_nng(holder);
    SERVER_OF(server,
              bed_serve(&probe, "tcp://127.0.0.1:0", nullptr, &options));
    {
        CHANNEL(channel, rpcrt_server_address(server, 0), nullptr);
        CALL(call, channel);
        bed_echo(call, 1);
    }
    await_no_sessions(server);
    is_released = true;
}
