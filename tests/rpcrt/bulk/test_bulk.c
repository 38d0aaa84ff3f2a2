/*
 * Large messages at a connection's limit on bytes. tests/rpcrt/guarantees has the
 * default limit on every route.
 */
#include "rpcrt/bulk/depot.h"

#include "rpcproxy/proxy.h"
#include "support/stream.h"

/* Each crowd has several times the limit under way. */
#define LIMIT (4u << 20)
#define SIZE (192u << 10)
#define SMALL                                                                  \
    .options = {.session_bytes_max = LIMIT, .message_size_max = 280u << 10}
#define MANY .n_peers = DEPOT_PEERS_MAX, .size = SIZE

#define TEST_ON(name, suffix, scheme)                                          \
    Test(bulk, name##_##suffix, .timeout = 240)                                \
    {                                                                          \
        name(scheme);                                                          \
    }
#define NATIVE_AND_GRPC(name)                                                  \
    static void name(const char *scheme);                                      \
    TEST_ON(name, native, "tcp")                                               \
    TEST_ON(name, grpc, "grpc") static void name(const char *scheme)
#define EACH_PROTOCOL(name)                                                    \
    static void name(const char *scheme);                                      \
    TEST_ON(name, json, "connect+h2") NATIVE_AND_GRPC(name)

static void
expect_no_failure(const struct depot *depot, enum job job)
{
    unsigned n_failed = RUN_CROWD(depot->channel, job, MANY, .n_messages = 3);

    cr_assert_eq(n_failed, 0, "%u calls of job %d failed", n_failed, job);
}

EACH_PROTOCOL(streams_wait)
{
    DEPOT(depot, scheme, SMALL);

    expect_no_failure(&depot, DOWNLOAD);
    expect_no_failure(&depot, UPLOAD);
}

EACH_PROTOCOL(requests_wait)
{
    DEPOT(depot, scheme, SMALL);

    expect_no_failure(&depot, STORE);
}

NATIVE_AND_GRPC(handlers_may_write_before_they_read)
{
    DEPOT(depot, scheme, SMALL);

    expect_no_failure(&depot, WRITE_FIRST);
}

NATIVE_AND_GRPC(callbacks_wait)
{
    DEPOT(depot, scheme, .options.workers_max = 2,
          .options.session_bytes_max = LIMIT,
          .options.message_size_max = 280u << 10);

    expect_no_failure(&depot, DOWNLOAD_BY_EVENTS);
    expect_no_failure(&depot, UPLOAD_BY_EVENTS);
    expect_no_failure(&depot, FETCH);
}

NATIVE_AND_GRPC(event_loops_wait)
{
    DEPOT(depot, scheme, SMALL, .has_event_loop = true);

    expect_no_failure(&depot, DOWNLOAD_BY_EVENTS);
    expect_no_failure(&depot, UPLOAD_BY_EVENTS);
    expect_no_failure(&depot, STORE);
    expect_no_failure(&depot, FETCH);
}

static void
compressed_requests_wait(const char *scheme)
{
    DEPOT(depot, scheme, SMALL, .has_gzip = true);

    expect_no_failure(&depot, STORE);
    cr_assert_eq(RUN_CROWD(depot.channel, UPLOAD, MANY, .n_messages = 1), 0);
}
TEST_ON(compressed_requests_wait, grpc, "grpc")
TEST_ON(compressed_requests_wait, connect, "connect+proto+h2")

/* Decompressed messages also count against HTTP's held_bytes_max. */
Test(bulk, compressed_streams_wait_at_the_default_limits, .timeout = 240,
     .disabled = BED_LOAD(10) < 10)
{
    DEPOT(depot, "grpc", .has_gzip = true);

    cr_assert_eq(RUN_CROWD(depot.channel, UPLOAD, .n_peers = 32,
                           .size = 3u << 20, .n_messages = 2),
                 0);
}

/* The slow readers could go on for an hour. */
NATIVE_AND_GRPC(a_trickle_holds_nobody_up_for_long)
{
    DEPOT(depot, scheme, SMALL);
    struct crowd slow = {depot.channel, DOWNLOAD,          .n_peers = 24,
                         .size = SIZE,  .n_messages = 999, .pause_ms = 3000};

    crowd_start(&slow);
    bed_await(&slow.n_read, slow.n_peers);
    cr_assert_eq(RUN_CROWD(depot.channel, STORE, .n_peers = 8, .size = 100), 0);
    cr_assert_eq(RUN_CROWD(depot.channel, DOWNLOAD, .n_peers = 1, .size = SIZE,
                           .n_messages = 30),
                 0);
    slow.is_leaving = true;
    (void)crowd_finish(&slow);
}

/* A wait behind the long poll would take 10 s. */
EACH_PROTOCOL(a_request_above_the_limit_does_not_wait)
{
    DEPOT(depot, scheme, .options.session_bytes_max = SIZE / 2);
    struct crowd poll = {depot.channel, FETCH_TOGETHER, .n_peers = 1,
                         .size = 100};
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;

    crowd_start(&poll);
    bed_await(&depot.n_held, 1);
    request.payload = (ProtobufCBinaryData){SIZE, probe_pattern(0)};
    CALL_OF(call, bed_call(depot.channel, 9000));
    cr_expect_eq(probe_meet(call, &request, &reply), RPCRT_RESOURCE_EXHAUSTED);
    depot.goes_on = true;
    cr_assert_eq(crowd_finish(&poll), 0);
}

/* -- replies that are ready at the same time -------------------------------- */

#define CONNECTIONS_MAX 2u

/* Let every worker finish a reply of 4 MB while the link is down, for one connection
 * after the other. Returns how many calls of each have failed. */
static void
finish_replies(struct depot *depot, unsigned n_connections,
               unsigned ret_failed[])
{
    static struct crowd crowds[CONNECTIONS_MAX];
    unsigned n_workers = depot->options.workers_max;
    struct proxy_options options = {.listen = "tcp://127.0.0.1:0",
                                    .target =
                                        rpcrt_server_address(depot->server, 0)};
    struct proxy *proxies[CONNECTIONS_MAX];
    struct rpcrt_server_stats stats;
    struct proxy_error error;
    struct proxy_plan down = {.faults[PROXY_DOWN].blackhole = true};

    for (unsigned i = 0; i < n_connections; i++) {
        cr_assert_eq(proxy_start(&options, &error, &proxies[i]), RPCRT_OK);
        crowds[i] = (struct crowd){depot_dial(depot, proxy_address(proxies[i])),
                                   FETCH_TOGETHER, n_workers, .size = 4000000};
        depot->goes_on = false;
        crowd_start(&crowds[i]);
        bed_await(&depot->n_held, (i + 1) * n_workers);
        cr_assert_eq(proxy_set_plan(proxies[i], &down, &error), RPCRT_OK);
        depot->goes_on = true;
        do {
            bed_sleep_ms(1);
            rpcrt_server_get_stats(depot->server, &stats);
        } while (stats.workers_busy > 0);
    }
    for (unsigned i = 0; i < n_connections; i++) {
        cr_assert_eq(proxy_set_plan(proxies[i], &options.plan, &error),
                     RPCRT_OK);
        ret_failed[i] = crowd_finish(&crowds[i]);
        rpcrt_channel_free(crowds[i].channel);
        proxy_stop(proxies[i]);
    }
}

Test(bulk, an_explicit_limit_is_exact, .timeout = 240)
{
    DEPOT(depot, "tcp",
          .options = {.workers_max = 24,
                      .session_bytes_max = RPCRT_DEFAULT_SESSION_BYTES_MAX});
    unsigned n_failed;

    finish_replies(&depot, 1, &n_failed);
    /* The limit has room for 16, and the socket buffers for 4 at most. */
    cr_assert(n_failed >= 4 && n_failed <= 8, "%u failed", n_failed);
}

Test(bulk, all_connections_share_one_overdraft, .timeout = 240,
     .disabled = BED_LOAD(10) < 10)
{
    DEPOT(depot, "tcp", .options.workers_max = 40);
    unsigned n_failed[CONNECTIONS_MAX];

    finish_replies(&depot, 2, n_failed);
    cr_assert_eq(n_failed[0], 0);
    cr_assert_gt(n_failed[1], 0);
}
