/*
 * When stalled streams fill a server's limit, they fail, and the connection's other
 * calls go on.
 */
#include "http/client/h1_call.h"
#include "rpcrt/http/ground.h"
#include "support/stream.h"

#include <string.h>

#define N_STALLED 24u
#define LIMIT (2u << 20)
#define WINDOW (128u << 10)
/* A reply of this size is partly sent when HTTP's buffers fill. */
#define MESSAGE_SIZE 100000u

static struct rpcrt_channel *
dial(const struct ground *ground, const char *scheme)
{
    const struct rpcrt_channel_options options = {.stream_window = WINDOW};

    if (strcmp(scheme, "tcp") != 0) {
        return ground_channel(ground, scheme, &options);
    }
    cr_assert_eq(rpcrt_server_listen(ground->server, "tcp://127.0.0.1:0", NULL),
                 RPCRT_OK);
    return bed_channel(rpcrt_server_address(ground->server, 1), &options);
}

/* Open an upload of `n` messages whose handler stops reading at once. */
static struct rpcrt_call *
stall_upload(struct rpcrt_channel *channel, unsigned n)
{
    struct rpcrt_call *call = bed_call(channel, 0);
    Probe__V1__Step step = PROBE__V1__STEP__INIT;

    probe_sum_open(call);
    step.stand = true;
    cr_assert(probe_sum_send(call, &step));
    step.payload = (ProtobufCBinaryData){MESSAGE_SIZE, probe_pattern(0)};
    while (n-- > 0 && probe_sum_send(call, &step)) {
    }
    return call;
}

static struct rpcrt_call *
open_download(struct rpcrt_channel *channel, unsigned n, size_t request_size)
{
    struct rpcrt_call *call = bed_call(channel, 0);
    Probe__V1__Script script = PROBE__V1__SCRIPT__INIT;
    Probe__V1__Step step = PROBE__V1__STEP__INIT;
    Probe__V1__Step *steps[] = {&step};

    step.payload = (ProtobufCBinaryData){request_size, probe_pattern(0)};
    step.n_replies = n;
    step.reply_size = MESSAGE_SIZE;
    script.n_steps = 1;
    script.steps = steps;
    probe_pour_open(call, &script);
    return call;
}

/* Read a download to its end, and check each message. */
static enum rpcrt_code
finish_download(struct rpcrt_call *call)
{
    const Probe__V1__EchoReply *reply;

    for (unsigned i = 0; probe_pour_next(call, &reply); i++) {
        cr_assert(reply->payload.len == MESSAGE_SIZE &&
                  probe_is_pattern(reply->payload, i));
    }
    return probe_pour_finish(call);
}

/* Make a call of each kind. Each needs more bytes than a stalled stream holds. */
static void
expect_service(struct rpcrt_channel *channel)
{
    Probe__V1__Step step = PROBE__V1__STEP__INIT;
    const Probe__V1__SumReply *sum;

    CALL_OF(call, bed_call(channel, 4 * BED_TIMEOUT_MS));
    probe_sum_open(call);
    step.payload = (ProtobufCBinaryData){LIMIT / 5, probe_pattern(0)};
    for (unsigned i = 0; i < 3 && probe_sum_send(call, &step); i++) {
    }
    expect_ok(call, probe_sum_finish(call, &sum));
    CALL_OF(download, open_download(channel, 20, 0));
    expect_ok(download, finish_download(download));
    bed_echo(call, LIMIT / 3);
}

/* At session_bytes_max, a call waits 5 s for streams that have just stalled. So call
 * only where that makes the first stream the oldest, and the last the youngest. */
static bool
is_service_due(unsigned i)
{
    return i == 0 || i >= N_STALLED - 2;
}

/* Wait until the only download has stalled. An echo passes whatever is still on its way. */
static void
await_stall(struct ground *ground, struct rpcrt_channel *channel)
{
    unsigned long long n_poured;

    CALL(call, channel);
    do {
        n_poured = ground->probe.n_poured;
        bed_echo(call, 10);
    } while (await_standstill(&ground->probe.n_poured) != n_poured ||
             n_poured == 0);
}

/* Open downloads that nobody reads, and make other calls until one has ended. */
static void
open_unread(struct ground *ground, struct rpcrt_channel *channel,
            struct rpcrt_call **unread, size_t request_size)
{
    for (unsigned i = 0; i < N_STALLED; i++) {
        unread[i] = open_download(channel, 200, request_size);
        if (i == 0) {
            await_stall(ground, channel);
        }
        while (i == N_STALLED - 2 && ground->probe.n_lost == 0) {
            expect_service(channel);
        }
    }
    expect_service(channel);
}

static void
check_uploads(const char *scheme, const struct ground_options *options,
              const char *limit)
{
    const Probe__V1__SumReply *sum;

    GROUND(ground, options);
    CHANNEL_OF(channel, dial(&ground, scheme));
    CALL_OF(idle, stall_upload(channel, 0));
    CALL_ARRAY(stalled, N_STALLED);
    for (unsigned i = 0; i < N_STALLED; i++) {
        stalled[i] = stall_upload(channel, 4);
        if (is_service_due(i) || options->http.held_bytes_max != 0) {
            expect_service(channel);
        }
    }
    atomic_store(&ground.probe.go_on, true);
    expect_code(stalled[0], RPCRT_RESOURCE_EXHAUSTED,
                probe_sum_finish(stalled[0], &sum));
    cr_assert_not_null(strstr(rpcrt_call_message(stalled[0]), limit));
    expect_ok(idle, probe_sum_finish(idle, &sum));
    expect_ok(stalled[N_STALLED - 1],
              probe_sum_finish(stalled[N_STALLED - 1], &sum));
    cr_assert_eq(sum->bytes, 4 * (uint64_t)MESSAGE_SIZE);
}

EACH_SCHEME(neighbours, outlive_stalled_uploads_at_session_bytes_max)
{
    const struct ground_options options = {
        .server = {.session_bytes_max = LIMIT, .stream_window = WINDOW}};

    check_uploads(scheme, &options, "session_bytes_max");
}

Test(neighbours, outlive_stalled_uploads_at_held_bytes_max, .timeout = 60)
{
    const struct ground_options options = {.server = {.stream_window = WINDOW},
                                           .http = {.held_bytes_max = LIMIT}};

    check_uploads("connect+proto+h2", &options, "held_bytes_max");
}

/* An ended download delivers only whole messages, and then the error. */
EACH_SCHEME(neighbours, outlive_unread_downloads_at_session_bytes_max)
{
    const struct ground_options options = {
        .server = {.session_bytes_max = LIMIT, .stream_window = WINDOW}};

    GROUND(ground, &options);
    CHANNEL_OF(channel, dial(&ground, scheme));
    CALL_ARRAY(unread, N_STALLED);
    open_unread(&ground, channel, unread, 0);
    expect_code(unread[0], RPCRT_RESOURCE_EXHAUSTED,
                finish_download(unread[0]));
    expect_ok(unread[N_STALLED - 1], finish_download(unread[N_STALLED - 1]));
}

/* Here the downloads' requests, not their replies, are most of the bytes. */
EACH_SCHEME(neighbours, outlive_unread_downloads_with_large_requests)
{
    const struct ground_options options = {
        .server = {.session_bytes_max = (size_t)8 * LIMIT}};

    GROUND(ground, &options);
    CHANNEL_OF(channel, dial(&ground, scheme));
    CALL_ARRAY(unread, N_STALLED);
    open_unread(&ground, channel, unread, LIMIT / 2);
    expect_code(unread[0], RPCRT_RESOURCE_EXHAUSTED,
                finish_download(unread[0]));
}

/* The visitor opens no window, so each stream's replies fill its buffer. */
Test(neighbours, outlive_unread_chats_at_held_bytes_max, .timeout = 60)
{
    /* A step that asks for two replies of 60,000 bytes. */
    static const uint8_t step[] = {0, 0, 0, 0, 6, 0x28, 2, 0x30, 0xe0, 0xd4, 3};
    const struct ground_options options = {.http = {.held_bytes_max = WINDOW}};
    struct frame frame;

    GROUND(ground, &options);
    H2_VISITOR(visitor, &ground);
    for (uint32_t stream = 1; stream < 2 * N_STALLED; stream += 2) {
        h2_open(&visitor, stream, 0, "Chat", "application/grpc");
        cr_assert(h2_send(&visitor, H2_DATA, 0, stream, step, sizeof step));
        do {
            cr_assert(h2_next(&visitor, &frame));
        } while (frame.type != H2_HEADERS || frame.stream != stream);
        cr_assert_null(strstr(frame.fields, "grpc-status"), "%s", frame.fields);
        cr_assert(h2_send(&visitor, H2_DATA, 0, stream, step, sizeof step));
    }
}

/* Unary calls that fill the limit are refused, because that loses nothing. */
EACH_SCHEME(neighbours, a_stream_outlives_a_flood_of_unary_calls)
{
    const struct ground_options options = {
        .server = {.session_bytes_max = LIMIT}};
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    const Probe__V1__SumReply *sum;

    GROUND(ground, &options);
    CHANNEL_OF(channel, dial(&ground, scheme));
    CALL_OF(upload, stall_upload(channel, 3));
    CALL_ARRAY(calls, 3);
    CALL_OF(surplus, bed_call(channel, 4 * BED_TIMEOUT_MS));
    request.payload = (ProtobufCBinaryData){LIMIT / 4 - 1000, probe_pattern(0)};
    for (unsigned i = 0; i < 3; i++) {
        calls[i] = bed_call(channel, 0);
        probe_hang_start(calls[i], &request, NULL, NULL);
        bed_await(&ground.probe.n_hanging, i + 1);
    }
    expect_code(surplus, RPCRT_RESOURCE_EXHAUSTED,
                probe_echo(surplus, &request, &reply));
    cr_assert_not(rpcrt_call_may_have_run(surplus));
    atomic_store(&ground.probe.go_on, true);
    expect_ok(upload, probe_sum_finish(upload, &sum));
}

Test(neighbours, get_an_http1_connection_beside_stalled_streams, .timeout = 60)
{
    const Probe__V1__SumReply *sum;

    GROUND(ground, NULL);
    GROUND_CHANNEL(channel, &ground, "connect", NULL);
    CALL_ARRAY(stalled, HTTP_H1_CONNS_MAX + 1);
    CALL(call, channel);
    for (unsigned i = 0; i <= HTTP_H1_CONNS_MAX; i++) {
        stalled[i] = stall_upload(channel, 0);
    }
    bed_await(&ground.probe.n_standing, HTTP_H1_CONNS_MAX);
    bed_echo(call, 10);
    atomic_store(&ground.probe.go_on, true);
    for (unsigned i = 0; i <= HTTP_H1_CONNS_MAX; i++) {
        expect_ok(stalled[i], probe_sum_finish(stalled[i], &sum));
    }
}
