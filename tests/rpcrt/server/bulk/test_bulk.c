/*
 * Large messages at a connection's limit on bytes. tests/rpcrt/guarantees has the
 * default limit on every route.
 */
#include "rpcrt/server/bulk/depot.h"

#include "support/stream.h"

/* Each crowd has several times the limit under way. */
#define LIMIT (4u << 20)
#define SIZE (192u << 10)
#define SMALL                                                                  \
    .options = {.session_bytes_max = LIMIT, .message_size_max = 280u << 10}
#define MANY .n_peers = DEPOT_PEERS_MAX, .size = SIZE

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

/* -- what fits -------------------------------------------------------------- */

/* Together they have 63 of the 64 MiB, and no handler returns before the last begins. */
NATIVE_AND_GRPC(requests_that_fit_never_wait)
{
    DEPOT(depot, scheme, .options.workers_max = 24);
    struct crowd crowd = {depot.channel, STORE_TOGETHER, .n_peers = 18,
                          .size = 7u << 19};

    crowd_start(&crowd);
    bed_await(&depot.n_held, crowd.n_peers);
    depot.goes_on = true;
    cr_assert_eq(crowd_finish(&crowd), 0);
    cr_assert_eq(depot_stats(&depot).room_waits, 0);
}

NATIVE_AND_GRPC(large_replies_hold_up_no_later_call)
{
    DEPOT(depot, scheme, .options.workers_max = 2 * DEPOT_PEERS_MAX,
          .goes_on = true);
    struct crowd small = {depot.channel, FETCH_TOGETHER,
                          .n_peers = DEPOT_PEERS_MAX, .size = 100};

    cr_assert_eq(RUN_CROWD(depot.channel, FETCH_TOGETHER, .n_peers = 16,
                           .size = 3u << 20),
                 0);
    depot.goes_on = false;
    crowd_start(&small);
    bed_await(&depot.n_held, 16 + small.n_peers);
    depot.goes_on = true;
    cr_assert_eq(crowd_finish(&small), 0);
    cr_assert_eq(depot_stats(&depot).room_waits, 0);
}

EACH_PROTOCOL(requests_that_wait_count_as_queued)
{
    DEPOT(depot, scheme, .options.workers_max = 2 * DEPOT_PEERS_MAX,
          .options.session_bytes_max = LIMIT,
          .options.message_size_max = 280u << 10);
    struct crowd crowd = {depot.channel, STORE_TOGETHER, MANY};

    crowd_start(&crowd);
    AWAIT(depot_stats(&depot).room_waits > 0 &&
          depot_stats(&depot).calls_queued > 0);
    depot.goes_on = true;
    cr_assert_eq(crowd_finish(&crowd), 0);
    AWAIT(depot_stats(&depot).calls_queued == 0);
}
