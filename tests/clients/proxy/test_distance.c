/*
 * A server that is far away: what can travel together does.
 */
#include "support/dial.h"
#include "support/stream.h"

#include <pthread.h>
#include <stdlib.h>

#define ROUND_TRIP_US 50000u
/* Other work of the machine may hold up some tries, and a round trip too many
 * holds up all. */
#define TRIES 20u

static void
open_at(struct bed *bed, const char *http, const char *faults)
{
    cr_assert_eq(setenv("BED_FAULTS", faults, 1), 0);
    if (http != NULL) {
        cr_assert_eq(setenv("BED_HTTP", http, 1), 0);
    }
    bed_open(bed, "tcp", NULL, NULL);
}

static void
open_far(struct bed *bed, const char *http)
{
    open_at(bed, http, "latency-ms=25");
}

#define FAR_BED(...) OPEN_AS(bed, open_far, bed_close, __VA_ARGS__)

/* -- calls ----------------------------------------------------------------- */

#define CALLS 20u

/* How long that many calls take that are started at once; each is handled by a
 * thread of its own. */
static uint64_t
burst_us(struct rpcrt_call *calls[CALLS])
{
    Probe__V1__WaitRequest request = PROBE__V1__WAIT_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    atomic_uint n_done = 0;
    uint64_t began_us = now_us();

    for (unsigned i = 0; i < CALLS; i++) {
        probe_wait_start(calls[i], &request, bed_done, &n_done);
    }
    bed_await(&n_done, CALLS);
    began_us = now_us() - began_us;
    for (unsigned i = 0; i < CALLS; i++) {
        expect_ok(calls[i], probe_wait_take(calls[i], &reply));
    }
    return began_us;
}

static void
expect_one_round_trip(const char *http)
{
    struct rpcrt_call *calls[CALLS];
    uint64_t least_us = UINT64_MAX;

    FAR_BED(bed, http);
    for (unsigned i = 0; i < CALLS; i++) {
        calls[i] = bed_call(bed.channel, BED_TIMEOUT_MS);
    }
    bed_echo(calls[0], 1);
    for (unsigned i = 0; i < TRIES && least_us >= 2 * ROUND_TRIP_US; i++) {
        uint64_t us = burst_us(calls);

        least_us = us < least_us ? us : least_us;
        bed_sleep_ms(2 * ROUND_TRIP_US / 1000);
    }
    cr_assert_lt(least_us, 2 * ROUND_TRIP_US, "20 calls take %u us",
                 (unsigned)least_us);
    for (unsigned i = 0; i < CALLS; i++) {
        rpcrt_call_free(calls[i]);
    }
}

Test(distance, calls_share_a_round_trip, .timeout = 60)
{
    expect_one_round_trip(NULL);
}

Test(distance, calls_by_grpc_share_a_round_trip, .timeout = 60)
{
    expect_one_round_trip("grpc");
}

typedef enum rpcrt_code call_fn(struct rpcrt_call *call,
                                const Probe__V1__EchoRequest *request,
                                const Probe__V1__EchoReply **ret_reply);

/* The first call of a connection, without TCP's handshake: the proxy is near. */
static void
expect_round_trips(const struct bed *bed, call_fn *ask, unsigned n)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    uint64_t least_us = UINT64_MAX;

    for (unsigned i = 0; i < TRIES && least_us >= (n + 1) * ROUND_TRIP_US;
         i++) {
        uint64_t us = now_us();

        DIAL(call, bed->address, NULL, 0);
        expect_ok(call, ask(call, &request, &reply));
        us = now_us() - us;
        least_us = us < least_us ? us : least_us;
    }
    cr_assert_lt(least_us, (n + 1) * ROUND_TRIP_US,
                 "%u us, and not %u round trips", (unsigned)least_us, n);
}

Test(distance, first_calls_take_few_round_trips, .timeout = 60)
{
    FAR_BED(bed, NULL);
    expect_round_trips(&bed, probe_echo, 2);
    expect_round_trips(&bed, probe_look, 1);
}

/* As much as the server may say at once of a stream, three times. */
#define REPLY_SIZE (3u << 20)
/* A busy machine needs a while for so many bytes. */
#define FARTHER_US 200000u

/* The first one may show how large they are. */
static void
expect_large_reply(const char *http)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    uint64_t least_us = UINT64_MAX;
    struct rpcrt_call *call;
    struct bed bed;

    open_at(&bed, http, "latency-ms=100");
    call = bed_call(bed.channel, 0);
    request.reply_size = REPLY_SIZE;
    for (unsigned i = 0; i < TRIES && least_us >= 2 * FARTHER_US; i++) {
        uint64_t us = now_us();

        expect_ok(call, probe_echo(call, &request, &reply));
        us = now_us() - us;
        cr_assert_eq(reply->payload.len, REPLY_SIZE);
        least_us = us < least_us ? us : least_us;
    }
    cr_assert_lt(least_us, 2 * FARTHER_US, "a large reply takes %u us",
                 (unsigned)least_us);
    rpcrt_call_free(call);
    bed_close(&bed);
}

Test(distance, large_replies_take_one_round_trip, .timeout = 60)
{
    expect_large_reply(NULL);
}

Test(distance, large_replies_by_grpc_take_one_round_trip, .timeout = 60)
{
    expect_large_reply("grpc");
}

/* -- streams --------------------------------------------------------------- */

#define SIZE (64u << 10)
/* With windows that don't grow a stream takes a round trip for each MiB, or
 * more. */
#define MESSAGES 600u
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define STREAM_US UINT64_MAX /* the processor is the limit, not the window */
#else
#define STREAM_US (MESSAGES / 16 * ROUND_TRIP_US * 2 / 3)
#endif

static uint64_t
pour_us(struct rpcrt_call *call)
{
    uint64_t began_us = now_us();
    struct script script;

    script_init(&script, MESSAGES, SIZE, 0);
    probe_pour_open(call, &script.message);
    expect_messages(call, probe_pour_next, &script, 0, MESSAGES);
    expect_ok(call, probe_pour_finish(call));
    return now_us() - began_us;
}

static uint64_t
sum_us(struct rpcrt_call *call)
{
    uint64_t began_us = now_us();
    const Probe__V1__SumReply *reply = NULL;

    probe_sum_open(call);
    send_messages(call, probe_sum_send, 0, MESSAGES, SIZE, 0);
    expect_ok(call, probe_sum_finish(call, &reply));
    cr_assert_eq(reply->count, MESSAGES);
    cr_assert_eq(reply->n_wrong, 0);
    return now_us() - began_us;
}

/* Both on one connection. */
static void
expect_wide_streams(const char *http)
{
    uint64_t (*const streams[])(struct rpcrt_call *) = {pour_us, sum_us};

    FAR_BED(bed, http);
    CALL_OF(call, bed_call(bed.channel, 0));
    for (unsigned i = 0; i < 2 * 2; i++) {
        uint64_t least_us = UINT64_MAX;

        for (unsigned n = 0; n < TRIES && least_us >= STREAM_US; n++) {
            uint64_t us = streams[i % 2](call);

            least_us = us < least_us ? us : least_us;
        }
        cr_assert_lt(least_us, STREAM_US, "stream %u takes %u us", i,
                     (unsigned)least_us);
    }
}

Test(distance, streams_get_wider_windows, .timeout = 120)
{
    expect_wide_streams(NULL);
}

Test(distance, streams_by_grpc_get_wider_windows, .timeout = 120)
{
    expect_wide_streams("grpc");
}

#define TURNS 10u

/* A crowded server's clients look distant too, and extra messages add load. */
Test(distance, a_reply_in_a_stream_takes_one_message, .timeout = 60)
{
    struct rpcrt_server_stats before;
    struct rpcrt_server_stats after;
    struct script script;

    FAR_BED(bed, NULL);
    CALL(call, bed.channel);
    script_init(&script, 0, 64, 0);
    probe_chat_open(call);
    for (uint64_t i = 0; i < 2 + TURNS; i++) {
        if (i == 2) { /* by now the spare credits have arrived */
            rpcrt_server_get_stats(bed.server, &before);
        }
        send_messages(call, probe_chat_send, i, i + 1, 64, 0);
        expect_messages(call, probe_chat_next, &script, i, i + 1);
    }
    rpcrt_server_get_stats(bed.server, &after);
    cr_assert_eq(after.messages_sent - before.messages_sent, TURNS);
    cr_assert_eq(after.messages_empty - before.messages_empty, 0);
    probe_chat_close_send(call);
    expect_no_more(call, probe_chat_next);
    expect_ok(call, probe_chat_finish(call));
}

/* -- streams that nobody reads --------------------------------------------- */

#define STREAMS 30u
/* So many messages are read, and make the windows wide; the rest is not. */
#define READ 60u

struct sender {
    struct rpcrt_call *call;
    atomic_ullong *n_sent;
    pthread_t thread;
};

static void *
send_all(void *arg)
{
    struct sender *sender = arg;

    for (uint64_t i = 0; i < 1000; i++) {
        Probe__V1__Step step = step_of(i, SIZE);

        step.stand = i == READ;
        if (!probe_sum_send(sender->call, &step)) {
            break;
        }
        atomic_fetch_add(sender->n_sent, 1);
    }
    return NULL;
}

static void
expect_room_beside(const char *http)
{
    struct sender senders[STREAMS];
    atomic_ullong n_sent = 0;
    const Probe__V1__SumReply *reply;

    FAR_BED(bed, http);
    CALL(call, bed.channel);
    bed_echo(call, 1);
    for (unsigned i = 0; i < STREAMS; i++) {
        senders[i].call = bed_call(bed.channel, 0);
        senders[i].n_sent = &n_sent;
        probe_sum_open(senders[i].call);
        cr_assert_eq(
            pthread_create(&senders[i].thread, NULL, send_all, &senders[i]), 0);
        if (i == 0) { /* alone it gets as wide a window as there is */
            bed_await(&bed.probe.n_standing, 1);
        }
    }
    bed_await(&bed.probe.n_standing, STREAMS);
    (void)await_standstill(&n_sent);
    bed_echo(call, 1u << 20);
    for (unsigned i = 0; i < STREAMS; i++) {
        rpcrt_call_cancel(senders[i].call);
        (void)pthread_join(senders[i].thread, NULL);
        expect_code(senders[i].call, RPCRT_CANCELLED,
                    probe_sum_finish(senders[i].call, &reply));
        rpcrt_call_free(senders[i].call);
    }
}

Test(distance, streams_by_grpc_leave_room_for_a_call, .timeout = 120)
{
    expect_room_beside("grpc");
}

Test(distance, streams_leave_room_for_a_call, .timeout = 120)
{
    expect_room_beside(NULL);
}
