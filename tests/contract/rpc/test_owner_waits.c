/*
 * Handlers that block in their streams in an event loop, where others run nested in
 * their waits.
 */
#include "support/stream.h"
#include "venue.h"

static size_t frame_size;

/* Answer each message, with so much of the stack in use. */
static enum rpcrt_code
chat(void *self, struct rpcrt_ctx *ctx)
{
    Probe__V1__EchoReply reply = PROBE__V1__ECHO_REPLY__INIT;
    volatile char *frame = __builtin_alloca(frame_size + 1);
    const Probe__V1__Step *step;
    enum rpcrt_code code;

    (void)self;
    for (size_t i = 0; i <= frame_size; i += 1024) {
        frame[i] = 1;
    }
    do {
        code = probe_chat_reply(ctx, &reply);
    } while (code == RPCRT_OK &&
             (code = probe_chat_receive(ctx, &step)) == RPCRT_OK &&
             step != NULL);
    return code;
}

static enum rpcrt_code
count(void *self, struct rpcrt_ctx *ctx, const Probe__V1__EchoRequest *request,
      Probe__V1__CountReply *reply)
{
    (void)self;
    (void)ctx;
    (void)request;
    reply->count = 1;
    return RPCRT_OK;
}

static const struct probe_service service = {.chat = chat, .count = count};

static void
await_started(struct rpcrt_server *server, uint64_t n)
{
    struct rpcrt_server_stats stats;

    do {
        bed_sleep_ms(1);
        rpcrt_server_get_stats(server, &stats);
    } while (stats.calls_started < n);
}

/* Both are queued when the loop wakes, so there is no second wake-up. */
Test(owner_waits, run_the_calls_that_are_queued_behind_them, .timeout = 60)
{
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const struct venue_plan plan = {
        .service = &service, .mode = VENUE_LOOP, .loop_waits = true};
    VENUE(venue, &plan);
    CALL_OF(stream, bed_call(venue.channel, RPCRT_NO_DEADLINE));

    CALL_OF(call, bed_call(venue.channel, RPCRT_NO_DEADLINE));
    probe_chat_open(stream);
    await_started(venue.server, 1);
    probe_count_start(call, &request, NULL, NULL);
    await_started(venue.server, 2);
    venue_loop_start(&venue);
    cr_expect_eq(rpcrt_call_wait(call, BED_TIMEOUT_MS), RPCRT_OK);
}

#define N_MAX 1000u

/* Open streams until one is refused, or there are N_MAX; returns how many are served. */
static unsigned
fill(size_t stack_size, size_t frame)
{
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const struct venue_plan plan = {
        .service = &service, .mode = VENUE_LOOP, .stack_size = stack_size};
    static struct rpcrt_call *calls[N_MAX];
    const Probe__V1__EchoReply *reply;
    const Probe__V1__CountReply *total;
    struct rpcrt_call *call;
    unsigned n = 0;

    frame_size = frame;
    VENUE(venue, &plan);
    for (; n < N_MAX; n++) {
        call = calls[n] = bed_call(venue.channel, RPCRT_NO_DEADLINE);
        probe_chat_open(call);
        if (!probe_chat_next(call, &reply)) {
            expect_code(call, RPCRT_RESOURCE_EXHAUSTED,
                        probe_chat_finish(call));
            cr_expect_not_null(
                strstr(rpcrt_call_message(call), "rpcrt_ctx_on_event()"));
            expect_ok(call, probe_count(call, &request, &total));
            rpcrt_call_free(call);
            break;
        }
    }
    for (unsigned i = n; i-- > 0;) { /* the innermost first */
        probe_chat_close_send(calls[i]);
        expect_ok(calls[i], probe_chat_finish(calls[i]));
        rpcrt_call_free(calls[i]);
    }
    return n;
}

Test(owner_waits, are_refused_before_the_stack_overflows, .timeout = 60)
{
    unsigned n = fill(4 << 20, 200 << 10);

    cr_expect(n >= 10 && n <= 20, "%u", n);
    cr_expect_eq(fill(4 << 20, 2500 << 10), 1);
}

Test(owner_waits, may_be_a_thousand_if_they_are_small, .timeout = 120)
{
    cr_expect_eq(fill(8 << 20, 0), N_MAX);
}
