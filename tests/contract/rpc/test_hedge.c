/*
 * Attempts that race, and those that go to another server.
 */
#include "flaky.h"
#include "support/faulty_alloc.h"

#include <sched.h>
#include <stdio.h>

static const struct rpcrt_retry_policy hedged = {
    .attempts_max = 3, .hedging_ms = 30, .codes = 1u << RPCRT_UNAVAILABLE};
static const struct rpcrt_retry_policy fast = {
    .attempts_max = 5, .hedging_ms = 1, .codes = 1u << RPCRT_UNAVAILABLE};

/* -- two servers ----------------------------------------------------------- */

/* A second server, and a channel to both that gives a call to the one with the
 * fewest calls. */
#define BUSY 2u
struct pair {
    struct rpcrt_method plain; /* of the calls that keep servers busy */
    struct attempt_ground first;
    struct flaky second;
    struct rpcrt_server *server;
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;
    struct rpcrt_call *busy[BUSY];
    atomic_uint n_done;
};

/* Make calls until both servers are connected, and have had as many. */
static void
pair_await(struct pair *pair)
{
    struct rpcrt_method plain = flaky_method(FLAKY_PLAIN, NULL);
    atomic_uint *first = &pair->first.flaky.n_executed;
    atomic_uint *second = &pair->second.n_executed;
    uint64_t count;

    while (atomic_load(first) == 0 || atomic_load(second) == 0) {
        expect_ok(pair->call, flaky_call(pair->call, &plain, &count));
    }
    atomic_store(first, 0);
    atomic_store(second, 0);
}

/* Give the second server calls that stay there. So the first one has the fewest
 * from now on, and gets each call that does not avoid it. */
static void
pair_tilt(struct pair *pair)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    struct flaky *first = &pair->first.flaky;
    struct rpcrt_call *others[BUSY];
    unsigned n_first = 0;
    unsigned n_second = 0;

    for (unsigned i = 0; i < BUSY; i++) {
        first->lines[i].hang = true;
        pair->second.lines[i].hang = true;
    }
    pair->plain = flaky_method(FLAKY_PLAIN, NULL);
    while (n_first + n_second < 2 * BUSY) {
        struct rpcrt_call *call = bed_call(pair->channel, BED_TIMEOUT_MS);

        rpcrt_call_start(call, &pair->plain, &request.base, bed_done,
                         &pair->n_done);
        while (atomic_load(&first->n_running) == n_first &&
               atomic_load(&pair->second.n_running) == n_second) {
            (void)sched_yield();
        }
        if (atomic_load(&first->n_running) > n_first) {
            others[n_first++] = call;
        } else {
            pair->busy[n_second++] = call;
        }
    }
    for (unsigned i = 0; i < BUSY; i++) {
        rpcrt_call_free(others[i]);
    }
    bed_await(&first->n_cancelled, BUSY);
}

static void
pair_open(struct pair *pair)
{
    const struct rpcrt_channel_options options = {.balancing =
                                                      RPCRT_LEAST_IN_FLIGHT};
    char list[2 * RPCRT_ADDRESS_SIZE];

    attempt_ground_open(&pair->first, NULL);
    flaky_init(&pair->second);
    atomic_init(&pair->n_done, 0);
    pair->server = flaky_serve(&pair->second, "tcp://127.0.0.1:0", NULL, NULL);
    (void)snprintf(list, sizeof list, "%s,%s",
                   rpcrt_server_address(pair->first.server, 0),
                   rpcrt_server_address(pair->server, 0));
    pair->channel = bed_channel(list, &options);
    pair->call = bed_call(pair->channel, BED_TIMEOUT_MS);
    pair_await(pair);
    pair_tilt(pair);
}

static void
pair_close(struct pair *pair)
{
    for (unsigned i = 0; i < BUSY; i++) {
        rpcrt_call_free(pair->busy[i]);
    }
    rpcrt_call_free(pair->call);
    rpcrt_channel_free(pair->channel);
    rpcrt_server_free(pair->server);
    attempt_ground_close(&pair->first);
}

#define PAIR(...) OPEN(pair, __VA_ARGS__)

static void *
drain(void *server)
{
    (void)rpcrt_server_drain(server, 5000);
    return NULL;
}

/* A method that must not run twice, while a server shuts down. It may refuse
 * calls before it has told the client that it does. */
Test(hedge, is_not_needed_where_another_server_takes_over, .timeout = 30)
{
    struct rpcrt_method plain = flaky_method(FLAKY_PLAIN, NULL);
    pthread_t thread;
    uint64_t count;

    PAIR(pair);
    for (unsigned i = 0; i < 300; i++) {
        if (i == 100) {
            atomic_store(&pair.first.flaky.leaving, true);
        } else if (i == 200) {
            atomic_store(&pair.first.flaky.leaving, false);
            cr_assert_eq(
                pthread_create(&thread, NULL, drain, pair.first.server), 0);
        }
        expect_ok(pair.call, flaky_call(pair.call, &plain, &count));
    }
    (void)pthread_join(thread, NULL);
    cr_assert_eq(atomic_load(&pair.first.flaky.n_executed) +
                     atomic_load(&pair.second.n_executed),
                 300 + 2 * BUSY);
}

Test(hedge, goes_to_another_server, .timeout = 30)
{
    static const struct rpcrt_retry_policy twice = {
        .attempts_max = 2, .hedging_ms = 30, .codes = 1u << RPCRT_UNAVAILABLE};
    struct rpcrt_method read = flaky_method(FLAKY_READ, &twice);
    uint64_t count;

    PAIR(pair);
    for (unsigned i = 0; i < FLAKY_LINES_MAX; i++) {
        pair.first.flaky.lines[i].hang = true;
    }
    for (unsigned i = 0; i < 4; i++) {
        expect_ok(pair.call, flaky_call(pair.call, &read, &count));
        cr_assert_str_eq(rpcrt_call_peer(pair.call),
                         rpcrt_server_address(pair.server, 0));
    }
    cr_assert_eq(atomic_load(&pair.first.flaky.n_executed), BUSY + 4);
    cr_assert_eq(atomic_load(&pair.second.n_executed), BUSY + 4);
}

/* -- races ----------------------------------------------------------------- */

Test(hedge, is_cancelled_with_all_attempts, .timeout = 30)
{
    struct rpcrt_method read = flaky_method(FLAKY_READ, &hedged);
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    atomic_uint n_done = 0;

    ATTEMPT_GROUND(ground, NULL);
    for (unsigned i = 0; i < 3; i++) {
        ground.flaky.lines[i].hang = true;
    }
    rpcrt_call_start(ground.call, &read, &request.base, bed_done, &n_done);
    bed_await(&ground.flaky.n_running, 3);
    rpcrt_call_cancel(ground.call);
    bed_await(&n_done, 1);
    cr_assert_eq(rpcrt_call_code(ground.call), RPCRT_CANCELLED);
    bed_await(&ground.flaky.n_cancelled, 3);
}

Test(hedge, is_freed_and_its_channel_too_while_attempts_run, .timeout = 60)
{
    struct rpcrt_method read = flaky_method(FLAKY_READ, &fast);
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    atomic_uint n_done = 0;

    for (unsigned i = 0; i < 10; i++) {
        struct attempt_ground ground;

        attempt_ground_open(&ground, NULL);
        for (unsigned line = 0; line < FLAKY_LINES_MAX; line++) {
            ground.flaky.lines[line].hang = true;
        }
        rpcrt_call_start(ground.call, &read, &request.base, bed_done, &n_done);
        while (atomic_load(&ground.flaky.n_running) < i % 5 + 1) {
            (void)sched_yield();
        }
        if (i % 2 == 0) {
            rpcrt_channel_free(ground.channel);
            rpcrt_call_free(ground.call);
        } else {
            rpcrt_call_free(ground.call);
            rpcrt_channel_free(ground.channel);
        }
        cr_assert_eq(atomic_load(&n_done), i + 1);
        rpcrt_server_free(ground.server);
    }
}

static const char kept;

static enum rpcrt_code
keep(void *arg, struct rpcrt_call *call, const char *method)
{
    unsigned *slot = rpcrt_call_slot(call, &kept, sizeof *slot);

    (void)arg;
    (void)method;
    cr_assert_not_null(slot);
    *slot = 42;
    return RPCRT_OK;
}

/* The reply has come with an attempt of its own, and stands in that one's memory. */
Test(hedge, leaves_with_the_call_what_interceptors_keep, .timeout = 30)
{
    static const struct rpcrt_client_interceptor keeper = {.begin = keep};
    struct rpcrt_method read = flaky_method(FLAKY_READ, &hedged);
    struct attempt_ground ground;
    struct rpcrt_call *other;
    const unsigned *slot;
    uint64_t count;

    faulty_alloc_install();
    attempt_ground_open(&ground, NULL);
    cr_assert_eq(rpcrt_channel_add_interceptor(ground.channel, &keeper),
                 RPCRT_OK);
    ground.flaky.lines[0].hang = true;
    expect_ok(ground.call, flaky_call(ground.call, &read, &count));
    /* The winning attempt is freed behind the end of the call. */
    other = bed_call(ground.channel, BED_TIMEOUT_MS);
    for (unsigned i = 0; i < 20; i++) {
        expect_ok(other, flaky_call(other, &read, &count));
    }
    rpcrt_call_free(other);
    slot = rpcrt_call_slot(ground.call, &kept, 0);
    cr_assert_not_null(slot);
    cr_assert_eq(*slot, 42u);
    attempt_ground_close(&ground);
    faulty_alloc_remove();
}

/* Many calls whose attempts race: each ends once, with a reply of its own. */
Test(hedge, has_one_winner_however_they_race, .timeout = 60)
{
    struct rpcrt_method read = flaky_method(FLAKY_READ, &fast);
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    atomic_uint n_done = 0;
    unsigned n_started = 0;

    ATTEMPT_GROUND(ground, NULL);
    CALL_ARRAY(calls, 32);
    for (unsigned i = 0; i < 32; i++) {
        calls[i] = bed_call(ground.channel, BED_TIMEOUT_MS);
    }
    for (unsigned round = 0; round < 20; round++) {
        for (unsigned i = 0; i < 32; i++) {
            rpcrt_call_start(calls[i], &read, &request.base, bed_done, &n_done);
            n_started++;
        }
        bed_await(&n_done, n_started);
        for (unsigned i = 0; i < 32; i++) {
            const ProtobufCMessage *reply = NULL;

            expect_ok(calls[i], rpcrt_call_take(calls[i], &reply));
            cr_assert_gt(
                ((const Probe__V1__CountReply *)(const void *)reply)->count, 0);
        }
    }
}
