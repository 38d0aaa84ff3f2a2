/*
 * Both sides of all four kinds of call run in one event loop, which stays responsive.
 * Nothing here has a lock, so TSan reports any callback on another thread.
 */
#include "loop.h"

#include "grpc/reflection/v1/reflection.client.h"
#include <rpcrt/reflection.h>

/* Each stream carries several times its window. */
#define N_MESSAGES 256u
#define SIZE 16384u

static uint32_t work_ms;   /* how long the server takes for a request */
static unsigned n_handled; /* requests */

/* -- the server ------------------------------------------------------------ */

static void
work(void)
{
    n_handled++;
    if (work_ms > 0) {
        bed_sleep_ms(work_ms);
    }
}

static enum rpcrt_code
echo(void *self, struct rpcrt_ctx *ctx, const Probe__V1__EchoRequest *request,
     Probe__V1__EchoReply *reply)
{
    (void)self;
    (void)ctx;
    work();
    reply->payload = request->payload;
    return RPCRT_OK;
}

static void
on_pour(struct rpcrt_ctx *ctx, void *arg)
{
    Probe__V1__EchoReply reply = PROBE__V1__ECHO_REPLY__INIT;
    enum rpcrt_code code = rpcrt_ctx_check(ctx);
    unsigned *n_sent = arg;

    while (*n_sent < N_MESSAGES && rpcrt_ctx_writable(ctx) > 0) {
        reply.payload = (ProtobufCBinaryData){SIZE, probe_pattern((*n_sent)++)};
        code = probe_pour_reply(ctx, &reply);
    }
    if (code != RPCRT_OK || *n_sent == N_MESSAGES) {
        rpcrt_ctx_finish(ctx, code);
    }
}

static enum rpcrt_code
pour(void *self, struct rpcrt_ctx *ctx, const Probe__V1__Script *script)
{
    (void)self;
    (void)script;
    return rpcrt_ctx_on_event(ctx, on_pour,
                              rpcrt_ctx_alloc(ctx, sizeof(unsigned)));
}

static void
on_sum(struct rpcrt_ctx *ctx, void *arg)
{
    Probe__V1__SumReply *reply = arg;
    const Probe__V1__Step *step;
    enum rpcrt_code code;

    while ((code = probe_sum_take(ctx, &step)) == RPCRT_OK && step != NULL) {
        work();
        reply->n_wrong += !probe_is_pattern(step->payload, reply->count++);
    }
    if (code != RPCRT_LATER) {
        rpcrt_ctx_finish(ctx, code);
    }
}

static enum rpcrt_code
sum(void *self, struct rpcrt_ctx *ctx, Probe__V1__SumReply *reply)
{
    (void)self;
    return rpcrt_ctx_on_event(ctx, on_sum, reply);
}

static void
on_chat(struct rpcrt_ctx *ctx, void *arg)
{
    Probe__V1__EchoReply reply = PROBE__V1__ECHO_REPLY__INIT;
    enum rpcrt_code code = rpcrt_ctx_check(ctx);
    const Probe__V1__Step *step;

    (void)arg;
    while (code == RPCRT_OK) {
        code = rpcrt_ctx_writable(ctx) > 0 ? probe_chat_take(ctx, &step)
                                           : RPCRT_LATER;
        if (code != RPCRT_OK || step == NULL) {
            break;
        }
        reply.payload = step->payload;
        code = probe_chat_reply(ctx, &reply);
    }
    if (code != RPCRT_LATER) {
        rpcrt_ctx_finish(ctx, code);
    }
}

static enum rpcrt_code
chat(void *self, struct rpcrt_ctx *ctx)
{
    (void)self;
    return rpcrt_ctx_on_event(ctx, on_chat, NULL);
}

static const struct probe_service service = {
    .echo = echo, .pour = pour, .sum = sum, .chat = chat};

/* -- the client ------------------------------------------------------------ */

/* The tag of a call. */
struct progress {
    void (*advance)(struct rpcrt_call *call, struct progress *progress);
    unsigned n_sent;
    unsigned n_right; /* messages that came in order, and intact */
};

static bool
is_readable(struct rpcrt_call *call)
{
    return rpcrt_call_wait_next(call, RPCRT_NO_WAIT) == RPCRT_OK;
}

/* Return the next message if the stream takes it without blocking, or NULL. */
static const Probe__V1__Step *
next_step(struct rpcrt_call *call, struct progress *progress)
{
    static Probe__V1__Step step = PROBE__V1__STEP__INIT;

    if (progress->n_sent == N_MESSAGES || rpcrt_call_writable(call) == 0) {
        return NULL;
    }
    step.payload =
        (ProtobufCBinaryData){SIZE, probe_pattern(progress->n_sent++)};
    return &step;
}

static void
count_reply(struct progress *progress, const Probe__V1__EchoReply *reply)
{
    progress->n_right += reply->payload.len == SIZE &&
                         probe_is_pattern(reply->payload, progress->n_right);
}

static void
advance_echo(struct rpcrt_call *call, struct progress *progress)
{
    const Probe__V1__EchoReply *reply;

    expect_ok(call, probe_echo_take(call, &reply));
    count_reply(progress, reply);
}

static void
advance_pour(struct rpcrt_call *call, struct progress *progress)
{
    const Probe__V1__EchoReply *reply;

    if (!is_readable(call)) {
        return;
    }
    if (probe_pour_next(call, &reply)) {
        count_reply(progress, reply);
    } else {
        expect_ok(call, probe_pour_finish(call));
    }
}

static void
advance_sum(struct rpcrt_call *call, struct progress *progress)
{
    const Probe__V1__SumReply *reply;
    const Probe__V1__Step *step;

    while ((step = next_step(call, progress)) != NULL) {
        if (probe_sum_send(call, step) && progress->n_sent == N_MESSAGES) {
            probe_sum_close_send(call);
        }
    }
    if (is_readable(call)) {
        expect_ok(call, probe_sum_finish(call, &reply));
        progress->n_right = (unsigned)(reply->count - reply->n_wrong);
    }
}

static void
advance_chat(struct rpcrt_call *call, struct progress *progress)
{
    const Probe__V1__EchoReply *reply;
    const Probe__V1__Step *step;

    while ((step = next_step(call, progress)) != NULL) {
        if (probe_chat_send(call, step) && progress->n_sent == N_MESSAGES) {
            probe_chat_close_send(call);
        }
    }
    if (!is_readable(call)) {
        return;
    }
    if (probe_chat_next(call, &reply)) {
        count_reply(progress, reply);
    } else {
        expect_ok(call, probe_chat_finish(call));
    }
}

static void
advance(struct rpcrt_call *call)
{
    struct progress *progress = rpcrt_call_tag(call);

    progress->advance(call, progress);
}

/* -- tests ----------------------------------------------------------------- */

static void
run_all_kinds(bool http, bool draining)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    Probe__V1__Script script = PROBE__V1__SCRIPT__INIT;
    struct progress progress[4] = {{.advance = advance_echo},
                                   {.advance = advance_pour},
                                   {.advance = advance_sum},
                                   {.advance = advance_chat}};

    LOOP(loop, .http = http, .service = &service);
    CALL_ARRAY(calls, 4);
    loop.on_call = advance;
    for (unsigned i = 0; i < 4; i++) {
        calls[i] = bed_call(loop.channel, RPCRT_NO_DEADLINE);
        rpcrt_call_set_tag(calls[i], &progress[i]);
    }
    request.payload = (ProtobufCBinaryData){SIZE, probe_pattern(0)};
    probe_echo_start(calls[0], &request, rpcrt_queue_done, loop.queue);
    probe_pour_open(calls[1], &script);
    probe_sum_open(calls[2]);
    probe_chat_open(calls[3]);
    for (unsigned i = 1; i < 4; i++) {
        cr_assert_eq(rpcrt_queue_add_stream(loop.queue, calls[i]), RPCRT_OK);
    }
    if (draining) {
        loop_await_arrivals(&loop, 4);
        (void)rpcrt_server_drain_start(loop.server, UINT32_MAX);
        cr_expect_eq(loop_await_drain(&loop), RPCRT_OK);
    }
    LOOP_UNTIL(&loop, rpcrt_queue_size(loop.queue) == 0);
    for (unsigned i = 0; i < 4; i++) {
        cr_expect_eq(progress[i].n_right, i == 0 ? 1 : N_MESSAGES,
                     "call %u has %u", i, progress[i].n_right);
    }
}

EACH_PROTOCOL(loop, runs_all_kinds_of_call)
{
    run_all_kinds(http, false);
}

EACH_PROTOCOL(loop, finishes_all_kinds_of_call_in_a_drain)
{
    run_all_kinds(http, true);
}

#define BURST 40u

/* Handle BURST requests of 2 ms each. Returns the most in one dispatch. */
static unsigned
handle_burst(struct loop *loop, int budget_ms)
{
    unsigned most = 0;

    loop->budget_ms = budget_ms;
    work_ms = 2;
    for (n_handled = 0; n_handled < BURST;) {
        unsigned before = n_handled;

        loop_turn(loop);
        most = n_handled - before > most ? n_handled - before : most;
    }
    return most;
}

static unsigned
most_calls_per_dispatch(int budget_ms)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    unsigned most;

    LOOP(loop, .service = &service);
    CALL_ARRAY(calls, BURST);
    for (unsigned i = 0; i < BURST; i++) {
        calls[i] = bed_call(loop.channel, BED_TIMEOUT_MS);
        probe_echo_start(calls[i], &request, rpcrt_queue_done, loop.queue);
    }
    loop_await_arrivals(&loop, BURST);
    most = handle_burst(&loop, budget_ms);
    for (unsigned i = 0; i < BURST; i++) {
        loop_await(&loop, calls[i]);
        expect_ok(calls[i], rpcrt_call_code(calls[i]));
    }
    return most;
}

Test(loop, a_dispatch_keeps_its_budget_and_loses_no_call, .timeout = 120)
{
    cr_expect_eq(most_calls_per_dispatch(0), 1);
    cr_expect_leq(most_calls_per_dispatch(5), 3);
}

/* The last calls may be counted before they are queued, hence the margin. */
Test(loop, a_dispatch_without_a_budget_runs_all_calls, .timeout = 120)
{
    cr_expect_geq(most_calls_per_dispatch(-1), BURST / 4);
    cr_expect_geq(most_calls_per_dispatch(INT32_MAX), BURST / 4);
}

Test(loop, the_budget_also_limits_the_messages_of_one_stream, .timeout = 120)
{
    Probe__V1__Step step = PROBE__V1__STEP__INIT;

    LOOP(loop, .service = &service);
    CALL(call, loop.channel);
    probe_sum_open(call);
    for (unsigned i = 0; i < BURST; i++) {
        cr_assert(probe_sum_send(call, &step));
    }
    cr_expect_leq(handle_burst(&loop, 5), 3);
}

static void
serve_reflection(struct rpcrt_server *server)
{
    cr_assert_eq(rpcrt_reflection_serve(server), RPCRT_OK);
}

#define REFLECTION(what)                                                       \
    grpc_reflection_v1_server_reflection_server_reflection_info_##what

/* The responses fill the window before the client reads the first. */
EACH_PROTOCOL(loop, is_not_held_by_an_open_reflection_stream)
{
    static char name[] = "probe.v1.Probe";
    Grpc__Reflection__V1__ServerReflectionRequest request =
        GRPC__REFLECTION__V1__SERVER_REFLECTION_REQUEST__INIT;
    const Grpc__Reflection__V1__ServerReflectionResponse *response;

    LOOP(loop, .http = http, .service = &service,
         .before_listening = serve_reflection);
    CALL(call, loop.channel);
    loop.budget_ms = -1;
    request.message_request_case =
        GRPC__REFLECTION__V1__SERVER_REFLECTION_REQUEST__MESSAGE_REQUEST_FILE_CONTAINING_SYMBOL;
    request.file_containing_symbol = name;
    REFLECTION(open)(call);
    (void)rpcrt_queue_add_stream(loop.queue, call);
    for (unsigned i = 0; i < N_MESSAGES; i++) {
        cr_assert(REFLECTION(send)(call, &request));
    }
    for (unsigned i = 0; i < N_MESSAGES; i++) {
        loop_await(&loop, call);
        cr_assert(REFLECTION(next)(call, &response));
        cr_assert_eq(
            response->message_response_case,
            GRPC__REFLECTION__V1__SERVER_REFLECTION_RESPONSE__MESSAGE_RESPONSE_FILE_DESCRIPTOR_RESPONSE);
    }
    (void)rpcrt_server_drain_start(loop.server, BED_TIMEOUT_MS);
    cr_expect_eq(loop_await_drain(&loop), RPCRT_OK);
    expect_code(call, RPCRT_UNAVAILABLE, REFLECTION(finish)(call));
}
