/*
 * What a drain does to a running call: it tells the call, gives it time, and ends
 * it early only on request.
 */
#include "loop.h"

#include "server/sessions/session.h"
#include "support/stream.h"
#include <limits.h>
#include <pthread.h>
#include <stdio.h>

TestSuite(drain_calls, .timeout = 120);

static const Probe__V1__EchoRequest empty = PROBE__V1__ECHO_REQUEST__INIT;
static const Probe__V1__Script script = PROBE__V1__SCRIPT__INIT;

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
/* For unary calls and for streams, so that waking one doesn't wake the other. */
static pthread_cond_t changed[2] = {PTHREAD_COND_INITIALIZER,
                                    PTHREAD_COND_INITIALIZER};
static atomic_bool is_done; /* the work that handlers wait for */
static atomic_uint n_begun;
static atomic_uint n_told; /* returns and callbacks that found a drain */
static atomic_uint n_cancels;
static _Atomic(struct rpcrt_ctx *) parked;
static char last_line[256];
static atomic_uint n_lines;

static void
keep_line(void *, enum rpcrt_log_level level, const char *line)
{
    if ((level == RPCRT_LOG_WARNING || level == RPCRT_LOG_ERROR) &&
        strstr(line, "session cut") == nullptr &&
        strstr(line, "with its own transports") == nullptr) {
        (void)snprintf(last_line, sizeof last_line, "%s", line);
        n_lines++;
    }
}

static void
finish_work(void)
{
    pthread_mutex_lock(&lock);
    is_done = true;
    pthread_cond_broadcast(&changed[0]);
    pthread_cond_broadcast(&changed[1]);
    pthread_mutex_unlock(&lock);
}

/* -- a server with threads ------------------------------------------------- */

struct site {
    struct rpcrt_server *server;
    struct rpcrt_channel *channel;
    pthread_t drainer;
    enum rpcrt_code drained;
};

/* Declare Hang as `once`, which affects only calls with an idempotency key. */
static void
make_hang_once(struct rpcrt_server *server)
{
    static const char path[] = "/probe.v1.Probe/Hang";
    static struct rpcrt_method method;
    struct rpcrt__served *served =
        rpcrt__server_find(server, path, sizeof path - 1);

    method = *served->method;
    method.flags |= RPCRT_METHOD_ONCE;
    served->method = &method;
}

static void
site_open(struct site *site, const struct probe_service *service)
{
    n_begun = n_told = n_lines = 0;
    site->server = bed_server(&(struct rpcrt_server_options){.log = keep_line});
    cr_assert_eq(probe_serve(site->server, service, site), RPCRT_OK);
    make_hang_once(site->server);
    cr_assert_eq(
        rpcrt_server_listen(site->server, "tcp://127.0.0.1:0", nullptr),
        RPCRT_OK);
    site->channel = bed_channel(rpcrt_server_address(site->server, 0), nullptr);
}

static void
site_close(struct site *site)
{
    rpcrt_channel_free(site->channel);
    rpcrt_server_free(site->server);
}

#define SITE(name, ...)                                                        \
    const struct probe_service service = {__VA_ARGS__};                        \
    OPEN(site, name, &service)

static void *
drain_forever(void *arg)
{
    struct site *site = arg;

    site->drained = rpcrt_server_drain(site->server, UINT32_MAX);
    return nullptr;
}

/* Begin a drain that never times out, once `n` handlers have begun. */
static void
begin_drain(struct site *site, unsigned n)
{
    bed_await(&n_begun, n);
    cr_assert_eq(pthread_create(&site->drainer, nullptr, drain_forever, site),
                 0);
}

static void
expect_quiet_end(struct site *site)
{
    cr_assert_eq(pthread_join(site->drainer, nullptr), 0);
    cr_expect_eq(site->drained, RPCRT_OK);
    cr_expect_eq(n_lines, 0, "%s", last_line);
}

static void
expect_shut_down(struct rpcrt_call *call, enum rpcrt_code code)
{
    expect_code(call, RPCRT_UNAVAILABLE, code);
    cr_expect_str_eq(rpcrt_call_message(call), "the server is shutting down");
}

/* -- handlers -------------------------------------------------------------- */

/* Define a unary handler from a function of its context. */
#define UNARY(name)                                                            \
    static enum rpcrt_code name##_body(struct rpcrt_ctx *ctx);                 \
    static enum rpcrt_code name(void *, struct rpcrt_ctx *ctx,                 \
                                const Probe__V1__EchoRequest *,                \
                                Probe__V1__EchoReply *)                        \
    {                                                                          \
        return name##_body(ctx);                                               \
    }                                                                          \
    static enum rpcrt_code name##_body(struct rpcrt_ctx *ctx)

UNARY(await_work)
{
    bool streams = strcmp(rpcrt_ctx_kind(ctx), "unary") != 0;
    enum rpcrt_code code = RPCRT_OK;

    pthread_mutex_lock(&lock);
    n_begun++;
    while (code == RPCRT_OK && !is_done) {
        code = rpcrt_ctx_wait(ctx, &changed[streams], &lock);
        n_told += !is_done && rpcrt_ctx_draining(ctx);
    }
    pthread_mutex_unlock(&lock);
    return code;
}

static enum rpcrt_code
await_in_stream(void *, struct rpcrt_ctx *ctx, const Probe__V1__Script *)
{
    const Probe__V1__EchoReply reply = PROBE__V1__ECHO_REPLY__INIT;

    (void)await_work_body(ctx);
    return probe_pour_reply(ctx, &reply);
}

/* Wait on a condition that nothing signals. */
static enum rpcrt_code
wait_once(struct rpcrt_ctx *ctx)
{
    pthread_cond_t never = PTHREAD_COND_INITIALIZER;
    enum rpcrt_code code;

    pthread_mutex_lock(&lock);
    code = rpcrt_ctx_wait(ctx, &never, &lock);
    pthread_mutex_unlock(&lock);
    return code;
}

UNARY(compute)
{
    enum rpcrt_code code = RPCRT_OK;

    n_begun++;
    while (!is_done && (code = rpcrt_ctx_check(ctx)) == RPCRT_OK) {
        bed_sleep_ms(1);
    }
    return code;
}

UNARY(park)
{
    parked = ctx;
    n_begun++;
    return RPCRT_LATER;
}

/* -- a call's time --------------------------------------------------------- */

Test(drain_calls, finish_however_they_wait)
{
    const Probe__V1__EchoReply *reply;

    SITE(site, .hang = await_work, .meet = compute, .pour = await_in_stream);
    CALL_ARRAY(calls, 3);
    for (unsigned i = 0; i < 3; i++) {
        calls[i] = bed_call(site.channel, RPCRT_NO_DEADLINE);
    }
    probe_hang_start(calls[0], &empty, nullptr, nullptr);
    probe_meet_start(calls[1], &empty, nullptr, nullptr);
    probe_pour_open(calls[2], &script);
    begin_drain(&site, 3);
    bed_await(&n_told, 2);
    bed_sleep_ms(50);
    cr_expect_eq(n_told, 2, "a wait returns more than once");
    finish_work();
    expect_ok(calls[0], probe_hang_take(calls[0], &reply));
    expect_ok(calls[1], probe_meet_take(calls[1], &reply));
    cr_expect(probe_pour_next(calls[2], &reply));
    expect_ok(calls[2], probe_pour_finish(calls[2]));
    expect_quiet_end(&site);
}

/* Return true if a drain's last tenth was enough for a stream's last message, or else
 * for the error of a handler that computes. */
static bool
replies_in_last_tenth(bool streams, uint32_t timeout_ms)
{
    const Probe__V1__EchoReply *reply;
    uint64_t begun_us;

    SITE(site, .meet = compute, .pour = await_in_stream);
    CALL_OF(call, bed_call(site.channel, RPCRT_NO_DEADLINE));
    if (streams) {
        probe_pour_open(call, &script);
    } else {
        probe_meet_start(call, &empty, nullptr, nullptr);
    }
    bed_await(&n_begun, 1);
    begun_us = now_us();
    if (rpcrt_server_drain(site.server, timeout_ms) != RPCRT_OK) {
        return false;
    }
    cr_expect_geq(now_us() - begun_us, timeout_ms * 900ull);
    cr_expect_eq(n_lines, 1);
    cr_expect_str_eq(
        strchr(last_line, ' '),
        " has delayed the shutdown, and is out of time: if it only "
        "waits, call rpcrt_ctx_end_at_drain(); if it works, raise "
        "drain_timeout_ms");
    if (streams) {
        return probe_pour_next(call, &reply);
    }
    (void)probe_meet_take(call, &reply);
    return strcmp(rpcrt_call_message(call), "the server is shutting down") == 0;
}

Test(drain_calls, stop_waiting_in_time_to_reply)
{
    for (int streams = 0; streams < 2; streams++) {
        for (uint32_t ms = 200; !replies_in_last_tenth(streams, ms); ms *= 2) {
        }
    }
}

/* -- ending early ---------------------------------------------------------- */

UNARY(poll_until_drain)
{
    rpcrt_ctx_end_at_drain(ctx);
    return await_work_body(ctx);
}

/* Ask only once the drain has begun, and then answer "no news". */
UNARY(poll_late)
{
    int left_ms = INT_MAX;

    n_begun++;
    cr_expect_eq(wait_once(ctx), RPCRT_OK);
    cr_expect(rpcrt_ctx_draining(ctx));
    rpcrt_ctx_end_at_drain(ctx);
    cr_expect(rpcrt_ctx_cancelled(ctx));
    cr_expect_eq(rpcrt_ctx_wait_ms(ctx, nullptr, nullptr, &left_ms),
                 RPCRT_UNAVAILABLE);
    return RPCRT_OK;
}

Test(drain_calls, end_at_once_on_request)
{
    const Probe__V1__EchoReply *reply;

    SITE(site, .hang = poll_until_drain, .meet = poll_late);
    CALL_OF(early, bed_call(site.channel, RPCRT_NO_DEADLINE));
    CALL_OF(late, bed_call(site.channel, RPCRT_NO_DEADLINE));
    probe_hang_start(early, &empty, nullptr, nullptr);
    probe_meet_start(late, &empty, nullptr, nullptr);
    begin_drain(&site, 2);
    expect_shut_down(early, probe_hang_take(early, &reply));
    expect_ok(late, probe_meet_take(late, &reply));
    expect_quiet_end(&site);
}

static void
finish_cancelled(void *ctx)
{
    rpcrt_ctx_finish(ctx, RPCRT_CANCELLED);
}

UNARY(defer_until_drain)
{
    rpcrt_ctx_end_at_drain(ctx);
    rpcrt_ctx_on_cancel(ctx, finish_cancelled, ctx);
    n_begun++;
    return RPCRT_LATER;
}

static struct rpcrt_channel *backend;

UNARY(relay_until_drain)
{
    const Probe__V1__EchoReply *reply;

    CALL_OF(child, bed_call(backend, RPCRT_NO_DEADLINE));
    rpcrt_ctx_end_at_drain(ctx);
    rpcrt_call_set_parent(child, ctx);
    n_begun++;
    return probe_hang(child, &empty, &reply);
}

/* Save through a child call once the drain has ended the wait. */
static enum rpcrt_code
save_at_drain(void *, struct rpcrt_ctx *ctx, const Probe__V1__Script *)
{
    const Probe__V1__EchoReply *reply;

    CALL(child, backend);
    cr_expect_eq(poll_until_drain_body(ctx), RPCRT_UNAVAILABLE);
    cr_expect_eq(rpcrt_ctx_check(ctx), RPCRT_UNAVAILABLE);
    rpcrt_call_set_parent(child, ctx);
    cr_expect_eq(probe_echo(child, &empty, &reply), RPCRT_OK);
    cr_expect_not(rpcrt_ctx_cancelled(ctx));
    return RPCRT_OK;
}

Test(drain_calls, are_cancelled_on_request_unless_they_stream)
{
    const Probe__V1__EchoReply *reply;

    BED(bed, "inproc", nullptr, nullptr);
    SITE(site, .hang = defer_until_drain, .meet = relay_until_drain,
         .pour = save_at_drain);
    CALL_ARRAY(calls, 3);
    for (unsigned i = 0; i < 3; i++) {
        calls[i] = bed_call(site.channel, RPCRT_NO_DEADLINE);
    }
    backend = bed.channel;
    probe_hang_start(calls[0], &empty, nullptr, nullptr);
    probe_meet_start(calls[1], &empty, nullptr, nullptr);
    probe_pour_open(calls[2], &script);
    begin_drain(&site, 3);
    expect_shut_down(calls[0], probe_hang_take(calls[0], &reply));
    expect_shut_down(calls[1], probe_meet_take(calls[1], &reply));
    expect_shut_down(calls[2], probe_pour_finish(calls[2]));
    expect_quiet_end(&site);
}

/* Its idempotency key lets the call outlive its connection. */
Test(drain_calls, end_on_request_without_their_client)
{
    struct rpcrt_server_stats stats = {};

    SITE(site, .hang = defer_until_drain);
    CALL_OF(call, bed_call(site.channel, RPCRT_NO_DEADLINE));
    cr_assert_eq(rpcrt_call_set_metadata_text(call, "idempotency-key", "1"),
                 RPCRT_OK);
    probe_hang_start(call, &empty, nullptr, nullptr);
    bed_await(&n_begun, 1);
    pthread_mutex_lock(&site.server->lock);
    RPCRT__EACH(struct rpcrt__session, session, node, &site.server->sessions)
    {
        pthread_mutex_lock(&session->lock);
        rpcrt__session_abort(session, "the network has failed");
        pthread_mutex_unlock(&session->lock);
    }
    pthread_mutex_unlock(&site.server->lock);
    while (stats.calls_finished == 0) {
        bed_sleep_ms(1);
        rpcrt_server_get_stats(site.server, &stats);
    }
    bed_sleep_ms(50);
    cr_expect_eq(site.server->n_calls, 1);
    begin_drain(&site, 1);
    expect_quiet_end(&site);
}

static void
count(void *counter)
{
    (*(atomic_uint *)counter)++;
}

Test(drain_calls, are_cancelled_once_if_their_client_leaves_too)
{
    struct rpcrt_server_stats stats = {};

    SITE(site, .hang = park);
    CALL_OF(call, bed_call(site.channel, RPCRT_NO_DEADLINE));
    probe_hang_start(call, &empty, nullptr, nullptr);
    bed_await(&n_begun, 1);
    rpcrt_ctx_end_at_drain(parked);
    rpcrt_ctx_on_cancel(parked, count, &n_cancels);
    rpcrt_ctx_on_drain(parked, count, &n_told);
    begin_drain(&site, 1);
    bed_await(&n_cancels, 1);
    rpcrt_call_cancel(call);
    while (stats.calls_finished == 0) {
        bed_sleep_ms(1);
        rpcrt_server_get_stats(site.server, &stats);
    }
    bed_sleep_ms(50);
    rpcrt_ctx_finish(parked, RPCRT_CANCELLED);
    expect_quiet_end(&site);
    cr_expect_eq(n_cancels, 1);
    cr_expect_eq(n_told, 0, "a cancelled call is told of the drain");
}

/* A recycled context must not inherit the request. */
Test(drain_calls, do_not_end_for_an_earlier_call)
{
    const Probe__V1__EchoReply *reply;

    SITE(site, .hang = poll_until_drain, .meet = await_work);
    CALL_OF(call, bed_call(site.channel, RPCRT_NO_DEADLINE));
    is_done = true;
    expect_ok(call, probe_hang(call, &empty, &reply));
    while (site.server->n_calls > 0) {
        bed_sleep_ms(1);
    }
    is_done = false;
    probe_meet_start(call, &empty, nullptr, nullptr);
    begin_drain(&site, 2);
    bed_await(&n_told, 1);
    finish_work();
    expect_ok(call, probe_meet_take(call, &reply));
    expect_quiet_end(&site);
}

/* -- being told ------------------------------------------------------------ */

/* The drain begins between the handler's question and its wait. A sleep in between
 * lasts its full time. */
UNARY(miss_the_drain)
{
    int left_ms = 20;

    cr_expect_not(rpcrt_ctx_draining(ctx));
    n_begun++;
    while (!rpcrt_ctx_draining(ctx)) {
        bed_sleep_ms(1);
    }
    cr_expect_eq(rpcrt_ctx_wait_ms(ctx, nullptr, nullptr, &left_ms), RPCRT_OK);
    cr_expect_eq(left_ms, 0);
    return wait_once(ctx);
}

Test(drain_calls, are_woken_by_a_drain_just_before_their_wait)
{
    const Probe__V1__EchoReply *reply;

    SITE(site, .hang = miss_the_drain);
    CALL(call, site.channel);
    probe_hang_start(call, &empty, nullptr, nullptr);
    begin_drain(&site, 1);
    expect_ok(call, probe_hang_take(call, &reply));
    expect_quiet_end(&site);
}

static void
finish_ok(void *ctx)
{
    cr_expect(rpcrt_ctx_draining(ctx));
    rpcrt_ctx_finish(ctx, RPCRT_OK);
}

Test(drain_calls, get_a_callback_that_is_set_before_or_during_it)
{
    const Probe__V1__EchoReply *reply;

    SITE(site, .hang = park);
    CALL(call, site.channel);
    probe_hang_start(call, &empty, nullptr, nullptr);
    bed_await(&n_begun, 1);
    rpcrt_ctx_on_drain(parked, count, &n_told);
    begin_drain(&site, 1);
    bed_await(&n_told, 1);
    rpcrt_ctx_on_drain(parked, finish_ok, parked);
    expect_ok(call, probe_hang_take(call, &reply));
    expect_quiet_end(&site);
    cr_expect_eq(n_told, 1);
}

static void
finish_after_cancel(void *ctx)
{
    n_told++;
    while (!rpcrt_ctx_cancelled(ctx)) {
        bed_sleep_ms(1);
    }
    bed_sleep_ms(50);
    rpcrt_ctx_finish(ctx, RPCRT_OK);
}

Test(drain_calls, get_no_cancel_callback_while_the_other_runs)
{
    SITE(site, .hang = park);
    CALL_OF(call, bed_call(site.channel, RPCRT_NO_DEADLINE));
    probe_hang_start(call, &empty, nullptr, nullptr);
    bed_await(&n_begun, 1);
    rpcrt_ctx_on_cancel(parked, count, &n_cancels);
    rpcrt_ctx_on_drain(parked, finish_after_cancel, parked);
    begin_drain(&site, 1);
    bed_await(&n_told, 1);
    rpcrt_call_cancel(call);
    expect_quiet_end(&site);
    cr_expect_eq(n_cancels, 0);
}

static void
take_lock(void *)
{
    n_told++;
    pthread_mutex_lock(&lock);
    pthread_mutex_unlock(&lock);
}

UNARY(relay_under_lock)
{
    const Probe__V1__EchoReply *reply;
    enum rpcrt_code code;

    CALL_OF(child, bed_call(backend, RPCRT_NO_DEADLINE));
    rpcrt_ctx_on_drain(ctx, take_lock, nullptr);
    rpcrt_call_set_parent(child, ctx);
    pthread_mutex_lock(&lock);
    n_begun++;
    code = probe_hang(child, &empty, &reply);
    pthread_mutex_unlock(&lock);
    return code;
}

Test(drain_calls, cancel_a_child_that_holds_up_their_callback)
{
    BED(bed, "inproc", nullptr, nullptr);
    SITE(site, .hang = relay_under_lock);
    CALL_OF(call, bed_call(site.channel, RPCRT_NO_DEADLINE));
    backend = bed.channel;
    probe_hang_start(call, &empty, nullptr, nullptr);
    bed_await(&bed.probe.n_hanging, 1);
    begin_drain(&site, 1);
    bed_await(&n_told, 1);
    rpcrt_call_cancel(call);
    expect_quiet_end(&site);
}

static void
finish_if_draining(struct rpcrt_ctx *ctx, void *)
{
    if (rpcrt_ctx_draining(ctx)) {
        rpcrt_ctx_finish(ctx, rpcrt_ctx_check(ctx));
    }
    n_begun++;
}

static enum rpcrt_code
idle_until_drain(void *, struct rpcrt_ctx *ctx)
{
    return rpcrt_ctx_on_event(ctx, finish_if_draining, nullptr);
}

Test(drain_calls, get_an_event_in_an_idle_stream)
{
    const Probe__V1__EchoReply *reply;

    SITE(site, .chat = idle_until_drain);
    CALL(call, site.channel);
    probe_chat_open(call);
    begin_drain(&site, 1);
    cr_expect_not(probe_chat_next(call, &reply));
    expect_ok(call, probe_chat_finish(call));
    expect_quiet_end(&site);
}

/* -- on the program's event loop ------------------------------------------- */

static void
finish_if_lost(struct rpcrt_ctx *ctx, void *)
{
    enum rpcrt_code code = rpcrt_ctx_check(ctx);

    n_begun++;
    if (code != RPCRT_OK) {
        rpcrt_ctx_finish(ctx, code);
    }
}

static enum rpcrt_code
idle_forever(void *, struct rpcrt_ctx *ctx, const Probe__V1__Script *)
{
    return rpcrt_ctx_on_event(ctx, finish_if_lost, nullptr);
}

static const struct probe_service looped = {.hang = park,
                                            .meet = defer_until_drain,
                                            .chat = idle_until_drain,
                                            .pour = idle_forever};

EACH_PROTOCOL(drain_calls, are_told_and_ended_in_a_loop)
{
    const Probe__V1__EchoReply *reply;

    LOOP(loop, .http = http, .service = &looped, .options.drain_delay_ms = 20);
    CALL(told, loop.channel);
    CALL(ended, loop.channel);
    CALL(stream, loop.channel);
    probe_hang_start(told, &empty, nullptr, nullptr);
    probe_meet_start(ended, &empty, nullptr, nullptr);
    probe_chat_open(stream);
    LOOP_UNTIL(&loop, n_begun == 3);
    rpcrt_ctx_on_drain(parked, finish_ok, parked);
    cr_expect_eq(rpcrt_server_drain_start(loop.server, UINT32_MAX), RPCRT_OK);
    cr_expect_eq(loop_await_drain(&loop), RPCRT_OK);
    expect_ok(told, probe_hang_take(told, &reply));
    expect_shut_down(ended, probe_meet_take(ended, &reply));
    expect_ok(stream, probe_chat_finish(stream));
}

Test(drain_calls, with_an_event_callback_get_their_own_advice)
{
    LOOP(loop, .service = &looped, .options.log = keep_line);
    CALL(call, loop.channel);
    probe_pour_open(call, &script);
    LOOP_UNTIL(&loop, n_begun == 1);
    cr_expect_eq(rpcrt_server_drain(loop.server, 50), RPCRT_DEADLINE_EXCEEDED);
    cr_expect_str_eq(last_line,
                     "still running after 50 ms: /probe.v1.Probe/Pour, whose "
                     "event callback has not finished it: call "
                     "rpcrt_ctx_end_at_drain(), and finish it when "
                     "rpcrt_ctx_check() fails");
}

static void *
wait_beside_loop(void *ctx)
{
    cr_expect_eq(await_work_body(ctx), RPCRT_UNAVAILABLE);
    rpcrt_ctx_finish(ctx, RPCRT_OK);
    return nullptr;
}

/* The loop doesn't run meanwhile, so no cancellation ends the wait. */
Test(drain_calls, stop_waiting_earlier_if_the_timeout_is_shortened)
{
    pthread_t thread;

    LOOP(loop, .service = &looped, .options.log = keep_line);
    CALL_OF(call, bed_call(loop.channel, RPCRT_NO_DEADLINE));
    probe_hang_start(call, &empty, nullptr, nullptr);
    LOOP_UNTIL(&loop, n_begun == 1);
    cr_assert_eq(pthread_create(&thread, nullptr, wait_beside_loop, parked), 0);
    cr_expect_eq(rpcrt_server_drain_start(loop.server, UINT32_MAX), RPCRT_OK);
    bed_await(&n_told, 1);
    bed_await(&loop.server->n_waits, 1);
    cr_expect_eq(rpcrt_server_drain_start(loop.server, 50), RPCRT_OK);
    cr_assert_eq(pthread_join(thread, nullptr), 0);
}

static struct rpcrt_server *own_server;

/* Make a drain due, with a stop or else with a delay, and keep it from beginning. */
UNARY(hold_the_loop)
{
    uint64_t begun_us = now_us();

    if (own_server->options.drain_delay_ms == 0) {
        rpcrt_server_stop(own_server);
    } else {
        cr_expect_eq(rpcrt_server_drain_start(own_server, 100), RPCRT_OK);
    }
    while (!rpcrt_ctx_draining(ctx)) {
        (void)wait_once(ctx);
    }
    cr_expect_eq(compute_body(ctx), RPCRT_UNAVAILABLE);
    cr_expect_geq(now_us() - begun_us,
                  own_server->options.drain_delay_ms * 1000ull + 90'000);
    n_told++;
    return RPCRT_OK;
}

UNARY(stop_and_wait)
{
    enum rpcrt_code code = RPCRT_OK;

    rpcrt_server_stop(own_server);
    while (code == RPCRT_OK && !rpcrt_ctx_draining(ctx)) {
        code = wait_once(ctx);
    }
    return code;
}

Test(drain_calls, that_hold_the_loop_are_woken_too)
{
    static const struct probe_service holding = {.hang = stop_and_wait};
    const Probe__V1__EchoReply *reply;

    LOOP(loop, .service = &holding,
         .options = {.drain_delay_ms = 20, .drain_timeout_ms = UINT32_MAX});
    CALL(call, loop.channel);
    own_server = loop.server;
    probe_hang_start(call, &empty, nullptr, nullptr);
    cr_expect_eq(rpcrt_server_run(loop.server), 0);
    expect_ok(call, probe_hang_take(call, &reply));
}

Test(drain_calls, that_hold_the_loop_are_limited_too)
{
    static const struct probe_service holding = {.hang = hold_the_loop};

    for (uint32_t delay_ms = 0; delay_ms <= 50; delay_ms += 50) {
        LOOP(loop, .service = &holding,
             .options = {.log = keep_line,
                         .drain_delay_ms = delay_ms,
                         .drain_timeout_ms = 100});
        CALL_OF(call, bed_call(loop.channel, RPCRT_NO_DEADLINE));
        own_server = loop.server;
        probe_hang_start(call, &empty, nullptr, nullptr);
        (void)rpcrt_server_run(loop.server);
    }
    cr_expect_eq(n_told, 2);
}
