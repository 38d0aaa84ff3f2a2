/*
 * An upload's small messages wait for a reply that the server owes, and for
 * nothing else. The test's own thread plays the server.
 */
#include "native/client/connection.h"
#include "client/calls/stream.h"
#include "rpcrt/native/protocol/peer.h"

#include <sys/socket.h>

#define SIZE 100u
#define HOUR_NS (3600000 * RPCRT__MS)

TestSuite(uploads, .timeout = 60);

struct stage {
    struct host host;
    uint64_t session;
    int fd;
    atomic_uint n_greeted;
    atomic_bool over;
    uint32_t credit; /* of the latest message */
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;
    struct rpcrt__native_connection *connection;
};

static void
greet(struct host *host, int fd)
{
    struct stage *stage = host->arg;

    if (atomic_load(&stage->n_greeted) == 0 &&
        host_hello(host, fd, &stage->session)) {
        stage->fd = fd;
        atomic_fetch_add(&stage->n_greeted, 1);
    }
    while (!atomic_load(&stage->over)) {
        nap_ms(1);
    }
}

/* Take the client's messages up to one with a frame of this type. Returns that
 * message's size. */
static size_t
await(struct stage *stage, uint8_t type, uint64_t call)
{
    for (;;) {
        BYTES(message);
        struct frame frame;

        cr_assert(
            host_receive(&stage->host, stage->fd, &stage->credit, &message));
        if (find_frame(&message, type, call, &frame)) {
            return message.size;
        }
    }
}

static void
set_round_trip(struct stage *stage, uint64_t ns)
{
    pthread_mutex_lock(&stage->channel->lock);
    stage->connection->credits.rtt.round_trip_ns = ns;
    pthread_mutex_unlock(&stage->channel->lock);
}

/* Keep the timer from sending the next batch. */
static void
stop_timer(struct stage *stage)
{
    pthread_mutex_lock(&stage->channel->lock);
    stage->connection->batch_ns = rpcrt__now_ns() + HOUR_NS;
    pthread_mutex_unlock(&stage->channel->lock);
}

static bool
is_waiting(struct stage *stage)
{
    bool waits;

    pthread_mutex_lock(&stage->channel->lock);
    waits = stage->call->stream->out.queued > 0;
    pthread_mutex_unlock(&stage->channel->lock);
    return waits;
}

static void
send_step(struct stage *stage, size_t size)
{
    Probe__V1__Step step = PROBE__V1__STEP__INIT;

    step.payload = (ProtobufCBinaryData){size, probe_pattern(0)};
    cr_assert(rpcrt_call_send(stage->call, &step.base));
}

/* Open a stream on a near link, and send until the server owes a reply. It need
 * not answer those messages, so each must leave at once. */
static void
stage_open(struct stage *stage, void (*open)(struct rpcrt_call *call))
{
    unsigned n_to_send;

    *stage = (struct stage){.fd = -1};
    host_open(&stage->host, greet, stage);
    stage->channel = bed_channel(stage->host.address, NULL);
    stage->call = bed_call(stage->channel, 0);
    open(stage->call);
    bed_await(&stage->n_greeted, 1);
    (void)await(stage, CALL, 1);
    pthread_mutex_lock(&stage->channel->lock);
    stage->connection = rpcrt__native_connection_of(stage->call->connection);
    stage->connection->credits.rtt.round_trip_ns =
        1; /* on a busy machine too */
    n_to_send = stage->connection->credits.keep + 1 +
                stage->connection->credits.n_free -
                stage->connection->credits.contexts;
    pthread_mutex_unlock(&stage->channel->lock);
    for (; n_to_send > 0; n_to_send--) {
        stop_timer(stage);
        send_step(stage, SIZE);
        cr_assert_not(is_waiting(stage));
        (void)await(stage, DATA, 1);
    }
}

static void
stage_close(struct stage *stage)
{
    rpcrt_call_free(stage->call);
    rpcrt_channel_free(stage->channel);
    atomic_store(&stage->over, true);
    host_close(&stage->host);
}

#define STAGE(...) OPEN(stage, __VA_ARGS__)

static void
hold_three(struct stage *stage)
{
    stop_timer(stage);
    for (unsigned i = 0; i < 3; i++) {
        send_step(stage, SIZE);
    }
    cr_assert(is_waiting(stage));
}

static void
expect_three(struct stage *stage)
{
    cr_assert_gt(await(stage, DATA, 1), 3 * SIZE);
    cr_assert_not(is_waiting(stage));
}

Test(uploads, leave_together_at_the_reply)
{
    struct bytes reply = {0};

    STAGE(stage, probe_sum_open);
    hold_three(&stage);
    put_header(&reply, 0, stage.session, 1);
    cr_assert(host_reply(stage.fd, stage.credit, &reply));
    expect_three(&stage);
}

Test(uploads, leave_although_the_reply_is_stuck)
{
    STAGE(stage, probe_sum_open);
    for (unsigned i = 0; i < 2; i++) {
        send_step(&stage, SIZE);
        cr_assert_gt(await(&stage, DATA, 1), SIZE);
    }
}

/* Otherwise only a connection's first batch would wait. */
Test(uploads, start_the_timer_for_each_batch)
{
    STAGE(stage, probe_sum_open);
    pthread_mutex_lock(&stage.channel->lock);
    cr_expect_eq(stage.connection->batch_ns, 0);
    pthread_mutex_unlock(&stage.channel->lock);
}

Test(uploads, leave_at_the_half_close)
{
    STAGE(stage, probe_sum_open);
    hold_three(&stage);
    rpcrt_call_close_send(stage.call);
    expect_three(&stage);
}

Test(uploads, leave_when_they_fill_a_frame)
{
    STAGE(stage, probe_sum_open);
    hold_three(&stage);
    send_step(&stage, RPCRT_DATA_FRAME_MAX - 3 * SIZE);
    expect_three(&stage);
}

Test(uploads, keep_back_no_rest_of_a_large_message)
{
    STAGE(stage, probe_sum_open);
    pthread_mutex_lock(&stage.channel->lock);
    stage.connection->transport_size_max = RPCRT_DATA_FRAME_MAX;
    pthread_mutex_unlock(&stage.channel->lock);
    send_step(&stage, RPCRT_DATA_FRAME_MAX + SIZE);
    cr_assert_not(is_waiting(&stage));
}

Test(uploads, delay_no_other_call_and_no_cancel)
{
    static const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;

    STAGE(stage, probe_sum_open);
    CALL(unary, stage.channel);
    CALL(upload, stage.channel);
    hold_three(&stage);
    probe_echo_start(unary, &request, NULL, NULL);
    expect_three(&stage);
    hold_three(&stage);
    rpcrt_call_cancel(unary);
    expect_three(&stage);
    stop_timer(&stage);
    probe_sum_open(upload);
    (void)await(&stage, CALL, 3);
    hold_three(&stage);
    rpcrt_call_cancel(stage.call);
    (void)await(&stage, CANCEL, 1);
}

Test(uploads, delay_no_ping_and_no_pong)
{
    STAGE(stage, probe_sum_open);
    bool *due[] = {&stage.connection->base.ping_due,
                   &stage.connection->pong_due};

    for (size_t i = 0; i < 2; i++) {
        hold_three(&stage);
        pthread_mutex_lock(&stage.channel->lock);
        *due[i] = true;
        rpcrt__channel_send_and_unlock(stage.channel);
        expect_three(&stage);
    }
}

Test(uploads, fail_if_the_connection_is_lost_meanwhile)
{
    STAGE(stage, probe_sum_open);
    hold_three(&stage);
    cr_assert_eq(shutdown(stage.fd, SHUT_RDWR), 0);
    cr_assert_eq(rpcrt_call_wait(stage.call, -1), RPCRT_OK);
    cr_assert_eq(rpcrt_call_finish(stage.call, NULL), RPCRT_UNAVAILABLE);
}

Test(uploads, wait_for_no_reply_on_a_far_link)
{
    STAGE(stage, probe_sum_open);
    set_round_trip(&stage, RPCRT__HIGH_RTT_NS);
    stop_timer(&stage);
    send_step(&stage, SIZE);
    cr_assert_gt(await(&stage, DATA, 1), SIZE);
}

Test(uploads, do_not_wait_in_a_stream_with_replies)
{
    STAGE(stage, probe_chat_open);
    stop_timer(&stage);
    send_step(&stage, SIZE);
    cr_assert_not(is_waiting(&stage));
}
