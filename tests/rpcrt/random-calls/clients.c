#include "rpcrt/random-calls/clients.h"

#include "support/probe.h"

#include <pthread.h>

static enum rpcrt_code
count_begin(void *arg, struct rpcrt_call *call, const char *method)
{
    (void)arg;
    (void)call;
    (void)method;
    ADD(history.n_intercepted, 1);
    return RPCRT_OK;
}

static void
count_end(void *arg, struct rpcrt_call *call, const char *method)
{
    (void)arg;
    (void)call;
    (void)method;
    ADD(history.n_intercepted, -1);
}

struct rpcrt_channel *
client_new_channel(const struct client *client)
{
    static const struct rpcrt_client_interceptor counter = {
        .begin = count_begin, .end = count_end};
    struct rpcrt_channel *channel;

    REQUIRE_OK(rpcrt_channel_new(client->target, &setup.channel, &channel));
    if (setup.intercepts) {
        REQUIRE_OK(rpcrt_channel_add_interceptor(channel, &counter));
    }
    if (setup.gzip_requests) {
        REQUIRE_OK(rpcrt_http_compress_requests(channel));
    }
    return channel;
}

/* Check that a small call of each kind succeeds. Allow several tries, because a connection can
 * age or be replaced at any moment. */
static void
probe(struct rpcrt_channel *channel)
{
    enum kind end = setup.transport.http1 ? DUPLEX : N_KINDS;
    struct slot slot = {0};

    for (enum kind kind = PLAIN; kind < end; kind++) {
        for (unsigned n_tries = 0;; bed_sleep_ms(20 * n_tries)) {
            unsigned id = plan_probe_id(kind, n_tries++);

            slot_prepare(&slot, channel, id);
            client_call_blocking(&slot);
            if (history.calls[id].code == RPCRT_OK) {
                break;
            }
            if (n_tries == PROBE_TRIES_MAX) {
                history_fail(id, "after the load, a small call still fails: %s",
                             history.calls[id].message);
            }
        }
    }
    slot_free_call(&slot);
}

static uint64_t
count_calls(struct rpcrt_channel *channel)
{
    struct rpcrt_endpoint_stats endpoints[SERVERS_MAX] = {0};
    struct rpcrt_channel_stats stats;
    uint64_t n_calls;

    (void)rpcrt_channel_get_stats(channel, &stats, endpoints, SERVERS_MAX);
    n_calls = stats.calls_waiting;
    for (unsigned i = 0; i < SERVERS_MAX; i++) {
        n_calls += endpoints[i].calls_in_flight;
    }
    return n_calls;
}

struct rpcrt_channel *
clients_run(const char *target)
{
    static void *(*const styles[])(void *) = {
        client_run_blocking, client_run_callbacks, client_run_queue,
        client_run_queue};
    struct client common = {.target = target};
    struct client clients[CLIENTS_MAX];
    pthread_t threads[CLIENTS_MAX];

    common.channel = client_new_channel(&common);
    for (unsigned i = 0; i < setup.n_clients; i++) {
        struct client *client = &clients[i];
        unsigned style;

        *client = common;
        client->random = plan_random(FOR_CLIENT, i);
        style = draw(&client->random, sizeof styles / sizeof *styles);
        REQUIRE(pthread_create(&threads[i], NULL, styles[style], client) == 0);
    }
    if (setup.reloads) {
        (void)client_run_reloads(&common);
    }
    for (unsigned i = 0; i < setup.n_clients; i++) {
        (void)pthread_join(threads[i], NULL);
    }
    probe(common.channel);
    for (unsigned ms = 0; count_calls(common.channel) > 0; ms++) {
        REQUIRE(ms < BED_TIMEOUT_MS);
        bed_sleep_ms(1);
    }
    return common.channel;
}
