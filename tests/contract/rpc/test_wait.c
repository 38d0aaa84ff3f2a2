/*
 * Handlers that wait for an event by rpcrt_ctx_wait().
 */
#include "support/port.h"
#include "support/stream.h"

#include <limits.h>
#include <sched.h>

/* What the handlers wait for, and what became of them. */
struct gate {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    unsigned n_open; /* so many may go */
    atomic_uint n_waiting;
    atomic_uint n_back;
    _Atomic enum rpcrt_code code; /* of the latest */
    _Atomic(struct rpcrt_ctx *) stream;
};

static void
gate_init(struct gate *gate)
{
    memset(gate, 0, sizeof *gate);
    pthread_mutex_init(&gate->lock, NULL);
    pthread_cond_init(&gate->changed, NULL);
}

static void
gate_open(struct gate *gate, unsigned n)
{
    pthread_mutex_lock(&gate->lock);
    gate->n_open += n;
    pthread_cond_broadcast(&gate->changed);
    pthread_mutex_unlock(&gate->lock);
}

static enum rpcrt_code
pass(void *self, struct rpcrt_ctx *ctx, const Probe__V1__EchoRequest *request,
     Probe__V1__EchoReply *reply)
{
    struct gate *gate = self;
    enum rpcrt_code code = RPCRT_OK;

    (void)request;
    (void)reply;
    rpcrt_ctx_end_at_drain(ctx);
    pthread_mutex_lock(&gate->lock);
    atomic_fetch_add(&gate->n_waiting, 1);
    while (code == RPCRT_OK && gate->n_open == 0) {
        code = rpcrt_ctx_wait(ctx, &gate->changed, &gate->lock);
    }
    if (code == RPCRT_OK) {
        gate->n_open--;
    }
    atomic_store(&gate->code, code);
    pthread_mutex_unlock(&gate->lock);
    atomic_fetch_add(&gate->n_back, 1);
    return code;
}

/* A stream whose handler waits for the gate, too. */
static enum rpcrt_code
pour(void *self, struct rpcrt_ctx *ctx, const Probe__V1__Script *request)
{
    struct gate *gate = self;

    (void)request;
    atomic_store(&gate->stream, ctx);
    return pass(self, ctx, NULL, NULL);
}

#define PAUSE_MS 20

/* Send a message after each pause, first on a condition; the third pause never ends. */
static enum rpcrt_code
beat(void *self, struct rpcrt_ctx *ctx, const Probe__V1__Script *request)
{
    const Probe__V1__EchoReply reply = PROBE__V1__ECHO_REPLY__INIT;
    struct gate *gate = self;
    enum rpcrt_code code = RPCRT_OK;
    int left_ms = PAUSE_MS;

    (void)request;
    pthread_mutex_lock(&gate->lock);
    while (code == RPCRT_OK && left_ms > 0) {
        code = rpcrt_ctx_wait_ms(ctx, &gate->changed, &gate->lock, &left_ms);
    }
    pthread_mutex_unlock(&gate->lock);
    for (unsigned i = 0; code == RPCRT_OK; i++) {
        code = probe_trickle_reply(ctx, &reply);
        left_ms = i == 0 ? PAUSE_MS : INT_MAX;
        if (code == RPCRT_OK) {
            code = rpcrt_ctx_wait_ms(ctx, NULL, NULL, &left_ms);
        }
    }
    atomic_store(&gate->code, code);
    atomic_fetch_add(&gate->n_back, 1);
    return code;
}

static const struct probe_service service = {
    .hang = pass, .pour = pour, .trickle = beat};

struct place {
    struct gate gate;
    struct rpcrt_server *server;
    struct rpcrt_channel *channel;
};

static void
place_open(struct place *place, const char *address,
           const struct rpcrt_server_options *options)
{
    gate_init(&place->gate);
    cr_assert_eq(rpcrt_server_new(options, &place->server), RPCRT_OK);
    cr_assert_eq(probe_serve(place->server, &service, &place->gate), RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(place->server, port_keep(address), NULL),
                 RPCRT_OK);
    place->channel = bed_channel(rpcrt_server_address(place->server, 0), NULL);
}

static void
place_close(struct place *place)
{
    rpcrt_channel_free(place->channel);
    rpcrt_server_free(place->server);
}

#define PLACE(...) OPEN(place, __VA_ARGS__)

static struct rpcrt_call *
start(struct place *place, uint32_t timeout_ms)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    struct rpcrt_call *call = bed_call(place->channel, timeout_ms);

    probe_hang_start(call, &request, NULL, NULL);
    return call;
}

static enum rpcrt_code
end(struct rpcrt_call *call)
{
    const Probe__V1__EchoReply *reply;
    enum rpcrt_code code;

    cr_assert_eq(rpcrt_call_wait(call, BED_TIMEOUT_MS), RPCRT_OK);
    code = probe_hang_take(call, &reply);
    rpcrt_call_free(call);
    return code;
}

Test(wait, answers_when_the_event_comes, .timeout = 30)
{
    struct rpcrt_call *call;

    PLACE(place, "inproc://wait", NULL);
    call = start(&place, RPCRT_NO_DEADLINE);
    bed_await(&place.gate.n_waiting, 1);
    gate_open(&place.gate, 1);
    cr_assert_eq(end(call), RPCRT_OK);
}

/* And the lock is free for the next call. */
Test(wait, ends_with_the_call, .timeout = 30)
{
    struct rpcrt_call *call;

    PLACE(place, "tcp://127.0.0.1:0", NULL);
    call = start(&place, RPCRT_NO_DEADLINE);
    bed_await(&place.gate.n_waiting, 1);
    rpcrt_call_cancel(call);
    bed_await(&place.gate.n_back, 1);
    cr_assert_eq(atomic_load(&place.gate.code), RPCRT_CANCELLED);
    cr_assert_eq(end(call), RPCRT_CANCELLED);

    call = start(&place, 50);
    bed_await(&place.gate.n_back, 2);
    cr_assert_eq(end(call), RPCRT_DEADLINE_EXCEEDED);

    gate_open(&place.gate, 1);
    cr_assert_eq(end(start(&place, RPCRT_NO_DEADLINE)), RPCRT_OK);
}

Test(wait, ends_when_a_stream_is_interrupted, .timeout = 30)
{
    Probe__V1__Script script = PROBE__V1__SCRIPT__INIT;

    PLACE(place, "tcp://127.0.0.1:0", NULL);
    CALL(call, place.channel);
    probe_pour_open(call, &script);
    bed_await(&place.gate.n_waiting, 1);
    rpcrt_ctx_interrupt(atomic_load(&place.gate.stream), RPCRT_ABORTED,
                        "somebody else watches now");
    expect_code(call, RPCRT_ABORTED, probe_pour_finish(call));
    cr_assert_str_eq(rpcrt_call_message(call), "somebody else watches now");
}

/* Who opens the gate must not wait behind those who wait for it. */
Test(wait, keeps_no_thread_from_others, .timeout = 30)
{
    struct rpcrt_server_options options = {.workers_max = 2};
    struct rpcrt_call *calls[20];

    PLACE(place, "inproc://many", &options);
    for (unsigned i = 0; i < 20; i++) {
        calls[i] = start(&place, RPCRT_NO_DEADLINE);
    }
    bed_await(&place.gate.n_waiting, 20);
    gate_open(&place.gate, 20);
    for (unsigned i = 0; i < 20; i++) {
        cr_assert_eq(end(calls[i]), RPCRT_OK);
    }
}

/* The program's lock is held by somebody who waits for this very thread: the one
 * that cancels must not wait for it. */
Test(wait, can_be_cancelled_under_the_same_lock, .timeout = 30)
{
    struct rpcrt_call *call;
    struct place place;

    place_open(&place, "inproc://held", NULL);
    call = start(&place, RPCRT_NO_DEADLINE);
    bed_await(&place.gate.n_waiting, 1);
    pthread_mutex_lock(&place.gate.lock);
    rpcrt_call_cancel(call);
    cr_assert_eq(end(call), RPCRT_CANCELLED);
    call = start(&place, 20); /* its deadline passes meanwhile, too */
    cr_assert_eq(end(call), RPCRT_DEADLINE_EXCEEDED);
    pthread_mutex_unlock(&place.gate.lock);
    place_close(&place); /* waits for the handlers */
}

/* Signals, cancels, deadlines and a drain at the same moment: each handler
 * returns. */
Test(wait, ends_whatever_comes_together, .timeout = 60)
{
    struct rpcrt_server_options options = {.workers_max = 4};

    for (unsigned round = 0; round < 20; round++) {
        struct rpcrt_call *calls[24];
        struct place place;

        place_open(&place, "tcp://127.0.0.1:0", &options);
        for (unsigned i = 0; i < 24; i++) {
            calls[i] = start(&place, i % 3 == 0 ? 1 + round % 7 : 0);
        }
        for (unsigned i = 0; i < 24; i++) {
            if (i % 3 == 1) {
                rpcrt_call_cancel(calls[i]);
            } else if (i % 3 == 2) {
                gate_open(&place.gate, 1);
            }
            if (i == round) {
                cr_assert_eq(rpcrt_server_drain(place.server, BED_TIMEOUT_MS),
                             RPCRT_OK);
            }
        }
        for (unsigned i = 0; i < 24; i++) {
            (void)end(calls[i]);
        }
        place_close(&place);
        cr_assert_eq(atomic_load(&place.gate.n_waiting),
                     atomic_load(&place.gate.n_back));
    }
}

Test(wait, with_a_timeout_ends_after_it_or_with_the_call, .timeout = 30)
{
    Probe__V1__Script script = PROBE__V1__SCRIPT__INIT;
    const Probe__V1__EchoReply *reply;
    uint64_t begun_us = now_us();
    struct rpcrt_call *call;

    PLACE(place, "tcp://127.0.0.1:0", NULL);
    call = bed_call(place.channel, RPCRT_NO_DEADLINE);
    probe_trickle_open(call, &script);
    while (rpcrt_call_wait_next(call, RPCRT_NO_WAIT) != RPCRT_OK) {
        gate_open(&place.gate, 0); /* wake-ups don't prolong the wait */
        (void)sched_yield();
    }
    for (uint64_t i = 1; i <= 2; i++) {
        cr_assert(probe_trickle_next(call, &reply));
        cr_expect_geq(now_us() - begun_us, (i * PAUSE_MS - 1) * 1000);
    }
    rpcrt_call_free(call);
    bed_await(&place.gate.n_back, 1);
    cr_expect_eq(atomic_load(&place.gate.code), RPCRT_CANCELLED);
}
