/*
 * Busy streams share an HTTP/2 connection with later calls, in both directions. The
 * test is the peer, and counts bytes on the wire instead of time.
 */
#include "rpcrt/http/host.h"

#include <nghttp2/nghttp2.h>

#define N_LARGE 4u
#define LARGE_SIZE 2000000u
#define FRAME_SIZE 16384u
#define SMALL_STREAM (2 * N_LARGE + 1)

/* Let each stream send without limit, so that only the connection's window counts. */
static void
open_streams(struct visitor *peer)
{
    static const uint8_t settings[] = {
        0, NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE,    0x7f, 0xff, 0xff, 0xff,
        0, NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, 0,    0,    0,    100};

    cr_assert(h2_send(peer, H2_SETTINGS, 0, 0, settings, sizeof settings));
}

static void
grant(struct visitor *peer, uint32_t size)
{
    const uint8_t bytes[] = {(uint8_t)(size >> 24), (uint8_t)(size >> 16),
                             (uint8_t)(size >> 8), (uint8_t)size};

    cr_assert(h2_send(peer, H2_WINDOW_UPDATE, 0, 0, bytes, sizeof bytes));
}

/* Read until `n` more streams have sent their headers, and `size` bytes of data have
 * come. */
static void
await_frames(struct visitor *peer, unsigned n, uint32_t size)
{
    struct frame frame;

    while (n > 0 || size > 0) {
        cr_assert(h2_next(peer, &frame));
        n -= frame.type == H2_HEADERS;
        size -= frame.type == H2_DATA ? frame.size : 0;
    }
}

/* Read the large messages to their ends, and grant `step` more bytes whenever the
 * window is used up. No stream may end before the small one, or far before the
 * others. */
static void
expect_turns(struct visitor *peer, uint32_t step)
{
    size_t sizes[N_LARGE + 1] = {0};
    unsigned n_whole = 0;
    uint32_t window = 0;
    struct frame frame;

    while (n_whole < N_LARGE) {
        if (window == 0) {
            grant(peer, window = step);
        }
        cr_assert(h2_next(peer, &frame));
        if (frame.type != H2_DATA || frame.size == 0) {
            continue;
        }
        cr_assert_leq(frame.stream, SMALL_STREAM);
        window -= frame.size;
        sizes[frame.stream / 2] += frame.size;
        if (sizes[frame.stream / 2] > LARGE_SIZE / 4) {
            cr_assert_gt(sizes[N_LARGE], 0, "the small call still waits");
        }
        /* The earlier bytes of the first window aren't counted. */
        if (sizes[frame.stream / 2] >= LARGE_SIZE - 4 * FRAME_SIZE &&
            sizes[frame.stream / 2] - frame.size <
                LARGE_SIZE - 4 * FRAME_SIZE) {
            n_whole++;
            for (unsigned i = 0; i < N_LARGE; i++) {
                cr_assert_gt(sizes[i], LARGE_SIZE / 2,
                             "stream %u has only %zu bytes", 2 * i + 1,
                             sizes[i]);
            }
        }
    }
}

/* One frame at a time, a part of a frame, and everything at once. */
static const uint32_t steps[] = {FRAME_SIZE, 5000, 0x10000000};

Test(http_fairness, large_replies_take_turns, .timeout = 120)
{
    /* An envelope with reply_size = LARGE_SIZE */
    static const uint8_t large[] = {0, 0, 0, 0, 4, 0x10, 0x80, 0x89, 0x7a};

    GROUND(ground, NULL);
    for (size_t s = 0; s < sizeof steps / sizeof steps[0]; s++) {
        H2_VISITOR(client, &ground);
        open_streams(&client);
        for (uint32_t stream = 1; stream < SMALL_STREAM; stream += 2) {
            h2_open(&client, stream, 0, "Echo", "application/grpc");
            cr_assert(h2_send(&client, H2_DATA, H2_END_STREAM, stream, large,
                              sizeof large));
        }
        await_frames(&client, N_LARGE, NGHTTP2_INITIAL_CONNECTION_WINDOW_SIZE);
        h2_call(&client, SMALL_STREAM, "Echo", "{}");
        await_frames(&client, 1, 0);
        expect_turns(&client, steps[s]);
    }
}

Test(http_fairness, large_requests_take_turns, .timeout = 120)
{
    Probe__V1__EchoRequest large = PROBE__V1__ECHO_REQUEST__INIT;

    large.payload = (ProtobufCBinaryData){LARGE_SIZE, probe_pattern(0)};
    for (size_t s = 0; s < sizeof steps / sizeof steps[0]; s++) {
        struct rpcrt_call *calls[N_LARGE + 1];

        HOST(host, NULL);
        for (unsigned i = 0; i < N_LARGE; i++) {
            calls[i] = bed_call(host.channel, 0);
            probe_echo_start(calls[i], &large, NULL, NULL);
        }
        GREETED_CLIENT(client, &host);
        open_streams(&client);
        await_frames(&client, N_LARGE, NGHTTP2_INITIAL_CONNECTION_WINDOW_SIZE);
        calls[N_LARGE] = host_ask(&host);
        await_frames(&client, 1, 0);
        expect_turns(&client, steps[s]);
        for (unsigned i = 0; i <= N_LARGE; i++) {
            rpcrt_call_free(calls[i]);
        }
    }
}
