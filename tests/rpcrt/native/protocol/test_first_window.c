/*
 * A client sends a call's first WINDOW before a stream would hang.
 */
#include "rpcrt/native/protocol/lies.h"

/* The numbers of the call under test, and of another stream. */
enum { SUBJECT = 1, OTHER };

/* A message of 70 bytes, and its cost. */
static const char first[4 + 70] = "\x46\0\0\0\x0a\x44";
#define COST 102u

/* A client with two calls, whose server the test's own thread plays. */
struct stage {
    struct host host;
    struct exchange exchange;
    int fd;
    atomic_uint n_greeted;
    atomic_bool over;
    uint32_t credit;
    uint32_t granted; /* to SUBJECT so far */
    struct rpcrt_channel *channel;
    struct rpcrt_call *subject;
    struct rpcrt_call *other;
};

static void
greet(struct host *host, int fd)
{
    struct stage *stage = host->arg;

    if (host_hello(host, fd, &stage->exchange.session)) {
        stage->fd = fd;
        atomic_fetch_add(&stage->n_greeted, 1);
    }
    while (!atomic_load(&stage->over)) {
        nap_ms(1);
    }
}

/* Take the client's messages up to one with a frame of this type and call. */
static void
await(struct stage *stage, uint8_t type, uint64_t call)
{
    for (bool found = false; !found;) {
        BYTES(message);
        struct frame frame;

        cr_assert(
            host_receive(&stage->host, stage->fd, &stage->credit, &message));
        if (find_frame(&message, WINDOW, SUBJECT, &frame)) {
            cr_assert_gt(bytes_number(frame.payload, 4), 0);
            stage->granted += (uint32_t)bytes_number(frame.payload, 4);
        }
        found = find_frame(&message, type, call, &frame);
    }
}

/* Send a message with these flags, and take all that it makes the client send. It begins
 * a reply to `call`, unless that is 0. */
static void
tell(struct stage *stage, uint8_t flags, uint64_t call, const void *data,
     size_t size)
{
    struct bytes message = {0};

    put_header(&message, 0, stage->exchange.session, stage->exchange.seq++);
    message.data[1] = flags;
    if (call != 0) {
        put_frame(&message, DATA, START, 0, call, data, size);
    }
    put_frame(&message, PING, 0, 0, 0, "", 0);
    cr_assert(host_reply(stage->fd, stage->credit, &message));
    await(stage, PONG, 0);
}

/* Open the calls, and let SUBJECT read a first message that the server
 * doesn't follow up. */
static void
stage_open(struct stage *stage, bool streams, uint32_t window)
{
    const struct rpcrt_channel_options options = {.stream_window = window};
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    Probe__V1__Script script = PROBE__V1__SCRIPT__INIT;
    const Probe__V1__EchoReply *reply;

    *stage = (struct stage){.exchange.seq = 1};
    host_open(&stage->host, greet, stage);
    stage->channel = bed_channel(stage->host.address, &options);
    stage->subject = bed_call(stage->channel, 0);
    stage->other = bed_call(stage->channel, 0);
    if (streams) {
        probe_pour_open(stage->subject, &script);
    } else {
        probe_echo_start(stage->subject, &request, NULL, NULL);
    }
    bed_await(&stage->n_greeted, 1);
    await(stage, CALL, SUBJECT);
    probe_pour_open(stage->other, &script);
    await(stage, CALL, OTHER);
    tell(stage, MORE, SUBJECT, first, sizeof first);
    cr_assert(!streams || probe_pour_next(stage->subject, &reply));
    tell(stage, MORE, 0, NULL, 0);
}

static void
stage_close(struct stage *stage)
{
    rpcrt_call_free(stage->other);
    rpcrt_call_free(stage->subject);
    rpcrt_channel_free(stage->channel);
    atomic_store(&stage->over, true);
    host_close(&stage->host);
}

#define STAGE(...) OPEN(stage, __VA_ARGS__)

/* A call with a single reply grants only what lets a second one begin. */
Test(first_window, follows_a_message_that_has_used_up_the_window, .timeout = 60)
{
    for (int streams = 0; streams < 2; streams++) {
        STAGE(stage, streams, COST);
        tell(&stage, 0, 0, NULL, 0);
        cr_assert_eq(stage.granted, streams ? COST : 1);
    }
}

Test(first_window, is_not_sent_for_a_reply_that_leaves_room, .timeout = 60)
{
    STAGE(stage, false, COST + 1);
    tell(&stage, 0, 0, NULL, 0);
    cr_assert_eq(stage.granted, 0);
}
