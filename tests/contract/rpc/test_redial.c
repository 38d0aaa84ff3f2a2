/*
 * Only calls make a channel connect. nng's own redial would be abandoned in the
 * middle of its handshake, and that can stop nng 1.5's listener for good.
 */
#include "support/probe.h"

#include "rpcproxy/proxy.h"

#define N_ROUNDS 40u

struct counted {
    struct probe probe;
    struct rpcrt_server *server;
    struct proxy *proxy; /* counts the connections */
};

static void
counted_open(struct counted *counted)
{
    struct proxy_options options = {.listen = "tcp://127.0.0.1:0"};
    struct proxy_error error;

    *counted = (struct counted){.server = NULL};
    counted->server = bed_serve(&counted->probe, options.listen, NULL, NULL);
    options.target = rpcrt_server_address(counted->server, 0);
    cr_assert_eq(proxy_start(&options, &error, &counted->proxy), RPCRT_OK, "%s",
                 error.text);
}

static void
counted_close(struct counted *counted)
{
    proxy_stop(counted->proxy);
    rpcrt_server_free(counted->server);
}

static void
expect_one_connection_per_round(const struct counted *counted)
{
    struct proxy_stats stats;

    proxy_get_stats(counted->proxy, &stats);
    cr_assert_eq(stats.connections, N_ROUNDS, "%u connections",
                 (unsigned)stats.connections);
}

static void
make_call(struct rpcrt_channel *channel)
{
    CALL(call, channel);
    bed_echo(call, 1);
}

static void
await_disconnect(struct rpcrt_channel *channel)
{
    struct rpcrt_channel_stats stats;
    struct rpcrt_endpoint_stats endpoint;

    for (unsigned ms = 0;; ms++) {
        cr_assert_eq(rpcrt_channel_get_stats(channel, &stats, &endpoint, 1), 1);
        if (endpoint.state != RPCRT_ENDPOINT_READY) {
            return;
        }
        cr_assert_lt(ms, BED_TIMEOUT_MS, "the channel stays connected");
        bed_sleep_ms(1);
    }
}

Test(redial, never_follows_the_end_of_a_channel, .timeout = 120)
{
    OPEN(counted, counted);

    for (unsigned i = 0; i < N_ROUNDS; i++) {
        struct rpcrt_channel *channel =
            bed_channel(proxy_address(counted.proxy), NULL);

        make_call(channel);
        rpcrt_channel_free(channel);
    }
    expect_one_connection_per_round(&counted);
}

Test(redial, never_follows_a_lost_connection, .timeout = 120)
{
    OPEN(counted, counted);

    for (unsigned i = 0; i < N_ROUNDS; i++) {
        struct rpcrt_channel *channel =
            bed_channel(proxy_address(counted.proxy), NULL);

        make_call(channel);
        (void)proxy_reset(counted.proxy, true);
        await_disconnect(channel);
        rpcrt_channel_free(channel);
    }
    expect_one_connection_per_round(&counted);
}
