/*
 * rpcrt_ctx_wait(): lets a handler wait on the program's own condition
 * variable, and still return when its call is cancelled or a shutdown has no
 * more time for it.
 *
 * The server's timer wakes the handlers that must return. It can't block on the
 * program's lock, because a handler may hold that lock while it waits for its
 * client; so it uses trylock. If that succeeds, the handler is in
 * pthread_cond_wait() and gets the signal. Otherwise the handler may be just
 * about to wait: the timer signals anyway, and repeats that each millisecond.
 */
#define _GNU_SOURCE /* for pthread_cond_clockwait() */
#include "server/sessions/session.h"
#include "server/calls/stream.h"

#include "core/held.h"
#include "core/thread.h"
#include <time.h>

struct wait {
    struct rpcrt__list node; /* in server->waits */
    const struct rpcrt_ctx *ctx;
    pthread_cond_t *cond;
    pthread_mutex_t *lock;
    uint64_t due_ns; /* when the timer must end the wait, or RPCRT__NEVER */
    uint64_t waits_end_ns; /* the server's, when the wait began */
    bool holds_loop; /* it waits on the thread of the server's event loop */
    bool woken;
};

/* Return the code of a call that is cancelled or interrupted, or whose server is
 * being freed; otherwise OK. */
static enum rpcrt_code
call_status(const struct rpcrt_ctx *ctx)
{
    bool is_cancelled = rpcrt_ctx_cancelled(ctx);

    if (is_cancelled && !atomic_load(&ctx->ended_by_drain)) {
        return ctx->parent.timed_out ? RPCRT_DEADLINE_EXCEEDED
                                     : RPCRT_CANCELLED;
    }
    if (ctx->stream != NULL && atomic_load(&ctx->stream->interrupted) != 0) {
        return (enum rpcrt_code)atomic_load(&ctx->stream->interrupted);
    }
    return is_cancelled || atomic_load(&ctx->server->closing)
               ? RPCRT_UNAVAILABLE
               : RPCRT_OK;
}

/* Return true if a drain allows the call no more waiting. If the call has used up its
 * time, log the remedy. */
static bool
is_out_of_time(const struct rpcrt_ctx *ctx)
{
    uint64_t end_ns;

    if (atomic_load(&ctx->ends_at_drain)) {
        return rpcrt_ctx_draining(ctx);
    }
    end_ns = rpcrt__drain_times(ctx->server).waits_end_ns;
    if (end_ns == RPCRT__NEVER || rpcrt__now_ns() < end_ns) {
        return false;
    }
    if (rpcrt__served_log_once(ctx->served, RPCRT__LOGGED_LONG_WAIT)) {
        RPCRT__SERVER_WARN(
            ctx->server,
            "%s has delayed the shutdown, and is out of time: if "
            "it only waits, call rpcrt_ctx_end_at_drain(); if it "
            "works, raise drain_timeout_ms",
            ctx->served->method->path);
    }
    return true;
}

/* Return the code with which a waiting handler must return, or OK if it may go on
 * waiting. Also set the call's error message, except in an interrupted stream: the
 * message from rpcrt_ctx_interrupt() is applied when the handler returns. */
static enum rpcrt_code
wait_result(struct rpcrt_ctx *ctx)
{
    enum rpcrt_code code = call_status(ctx);

    if (code == RPCRT_OK && is_out_of_time(ctx)) {
        code = RPCRT_UNAVAILABLE;
        /* The drain may not have come to this stream yet, and must fail it before its
         * handler returns. */
        if (ctx->stream != NULL && atomic_load(&ctx->ends_at_drain)) {
            pthread_mutex_lock(&ctx->session->lock);
            rpcrt__stream_drain(ctx->stream);
            pthread_mutex_unlock(&ctx->session->lock);
        }
    }
    if (code == RPCRT_OK ||
        (ctx->stream != NULL && atomic_load(&ctx->stream->interrupted) != 0)) {
        return code;
    }
    if (code != RPCRT_UNAVAILABLE) {
        return rpcrt__ctx_error(ctx, code, "%s",
                                code == RPCRT_CANCELLED ? RPCRT__CLIENT_LEFT
                                                        : RPCRT__TIMED_OUT);
    }
    (void)rpcrt__ctx_error(ctx, code, RPCRT__SAYS_SHUTTING_DOWN);
    ctx->result.cause = RPCRT__CAUSE_SHUTDOWN;
    return code;
}

/* Return false if the handler must wake up: its call is over, a drain has begun, got
 * shorter or ends the call, or its thread holds the event loop and must handle a stop. */
static bool
may_go_on(const struct wait *wait)
{
    const struct rpcrt_server *server = wait->ctx->server;

    return call_status(wait->ctx) == RPCRT_OK &&
           atomic_load(&server->waits_end_ns) == wait->waits_end_ns &&
           (wait->waits_end_ns == RPCRT__NEVER ||
            !atomic_load(&wait->ctx->ends_at_drain)) &&
           !(wait->holds_loop && rpcrt__run_needs_step(server));
}

/* Return when a drain next wakes the call. A call that hasn't woken for the drain yet may
 * have missed it in its last rpcrt_ctx_draining(), and so must not wait. */
static uint64_t
drain_due_ns(const struct rpcrt_ctx *ctx)
{
    const struct rpcrt__drain_times times = rpcrt__drain_times(ctx->server);

    return ctx->handling.has_woken_for_drain &&
                   !atomic_load(&ctx->ends_at_drain)
               ? times.waits_end_ns
               : times.begin_ns;
}

/* Wait for the condition until `due_ns`. We don't know the condition's clock, and only glibc 2.30
 * and later let us choose one. Elsewhere the server's timer ends the wait. */
static void
wait_until(struct wait *wait, uint64_t due_ns)
{
    struct rpcrt_server *server = wait->ctx->server;

    if (due_ns != RPCRT__NEVER) {
#if defined(__GLIBC__) && (__GLIBC__ > 2 || __GLIBC_MINOR__ >= 30)
        const struct timespec due = {.tv_sec = (time_t)(due_ns / 1000000000u),
                                     .tv_nsec = (long)(due_ns % 1000000000u)};

        (void)server;
        (void)pthread_cond_clockwait(wait->cond, wait->lock, CLOCK_MONOTONIC,
                                     &due);
        return;
#else
        pthread_mutex_lock(&server->pool_lock);
        wait->due_ns = due_ns;
        pthread_mutex_unlock(&server->pool_lock);
        rpcrt__server_wake(server, due_ns);
#endif
    }
    (void)pthread_cond_wait(wait->cond, wait->lock);
}

static enum rpcrt_code
wait_once(struct rpcrt_ctx *ctx, pthread_cond_t *cond, pthread_mutex_t *lock,
          uint64_t due_ns)
{
    struct rpcrt_server *server = ctx->server;
    struct wait wait = {.ctx = ctx,
                        .cond = cond,
                        .lock = lock,
                        .due_ns = RPCRT__NEVER,
                        .waits_end_ns = atomic_load(&server->waits_end_ns),
                        .holds_loop = rpcrt__event_loop_is_current(server)};
    bool may_wait = true;
    uint64_t drain_ns;

    if (rpcrt__forked) {
        return rpcrt__ctx_error(ctx, RPCRT_FAILED_PRECONDITION, "%s",
                                rpcrt__fork_text);
    }
    rpcrt_queue_send_held();
    drain_ns = drain_due_ns(ctx);
    rpcrt__list_init(&wait.node);
    pthread_mutex_lock(&server->pool_lock);
    rpcrt__list_append(&server->waits, &wait.node);
    atomic_fetch_add(&server->n_waits, 1);
    pthread_mutex_unlock(&server->pool_lock);
    /* From here on, a cancellation finds this wait in the list. The check below
     * catches an earlier one. */
    if (may_go_on(&wait) &&
        (drain_ns == RPCRT__NEVER || rpcrt__now_ns() < drain_ns)) {
        may_wait = rpcrt__executor_begin_blocking(server->executor);
        if (may_wait) {
            rpcrt__turns_pause(ctx);
            wait_until(&wait, rpcrt__earlier(due_ns, drain_ns));
            rpcrt__turns_resume(ctx);
        }
        rpcrt__executor_end_blocking(server->executor);
    }
    pthread_mutex_lock(&server->pool_lock);
    rpcrt__list_remove(&wait.node);
    atomic_fetch_sub(&server->n_waits, 1);
    pthread_mutex_unlock(&server->pool_lock);
    ctx->handling.has_woken_for_drain = rpcrt_ctx_draining(ctx);
    return may_wait ? wait_result(ctx) : rpcrt__ctx_no_thread(ctx);
}

enum rpcrt_code
rpcrt_ctx_wait(struct rpcrt_ctx *ctx, pthread_cond_t *cond,
               pthread_mutex_t *lock)
{
    return wait_once(ctx, cond, lock, RPCRT__NEVER);
}

/* Sleep until `due_ns`, also when a drain begins: the handler may be waiting out a
 * lease. Its next wait on a condition returns for the drain instead. */
static enum rpcrt_code
sleep_until(struct rpcrt_ctx *ctx, uint64_t due_ns)
{
    pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    pthread_cond_t cond = PTHREAD_COND_INITIALIZER;
    bool had_woken = ctx->handling.has_woken_for_drain;
    enum rpcrt_code code;

    pthread_mutex_lock(&lock);
    do {
        code = wait_once(ctx, &cond, &lock, due_ns);
    } while (code == RPCRT_OK && rpcrt__now_ns() < due_ns);
    ctx->handling.has_woken_for_drain = had_woken;
    pthread_mutex_unlock(&lock);
    (void)pthread_cond_destroy(&cond);
    (void)pthread_mutex_destroy(&lock);
    return code;
}

enum rpcrt_code
rpcrt_ctx_wait_ms(struct rpcrt_ctx *ctx, pthread_cond_t *cond,
                  pthread_mutex_t *lock, int *left_ms)
{
    uint64_t started_ns = rpcrt__now_ns();
    uint64_t span_ms = *left_ms > 0 ? (uint64_t)*left_ms : 0;
    uint64_t due_ns = started_ns + span_ms * RPCRT__MS;
    enum rpcrt_code code = cond != NULL ? wait_once(ctx, cond, lock, due_ns)
                                        : sleep_until(ctx, due_ns);
    /* Truncate both clock readings, not their difference, so that many short
     * waits add up correctly. */
    uint64_t took_ms = rpcrt__now_ns() / RPCRT__MS - started_ns / RPCRT__MS;

    *left_ms = took_ms < span_ms ? (int)(span_ms - took_ms) : 0;
    return code;
}

enum rpcrt_code
rpcrt_ctx_check(struct rpcrt_ctx *ctx)
{
    enum rpcrt_code code = RPCRT_OK;

    if (ctx->stream == NULL) {
        return wait_result(ctx);
    }
    pthread_mutex_lock(&ctx->session->lock);
    code = ctx->stream->failure.code;
    pthread_mutex_unlock(&ctx->session->lock);
    return code;
}

void
rpcrt__waits_recheck(struct rpcrt_server *server)
{
    if (atomic_load(&server->n_waits) > 0) {
        rpcrt__server_wake(server, 0);
    }
}

/* Signal a waiting handler's condition. Returns false if its lock was taken, so
 * that the handler may have missed the signal. */
static bool
wake(const struct wait *wait)
{
    bool free = pthread_mutex_trylock(wait->lock) == 0;

    (void)pthread_cond_broadcast(wait->cond);
    if (free) {
        (void)pthread_mutex_unlock(wait->lock);
    }
    return free;
}

uint64_t
rpcrt__waits_tick(struct rpcrt_server *server, uint64_t now_ns)
{
    uint64_t next_ns = RPCRT__NEVER;
    struct rpcrt__list *node;
    struct rpcrt__list *following;

    if (atomic_load(&server->n_waits) == 0) {
        return next_ns;
    }
    pthread_mutex_lock(&server->pool_lock);
    RPCRT__LIST_EACH(node, following, &server->waits)
    {
        struct wait *wait = RPCRT__ELEMENT(node, struct wait, node);

        if (wait->woken) {
            continue;
        }
        if (wait->due_ns > now_ns && may_go_on(wait)) {
            next_ns = rpcrt__earlier(next_ns, wait->due_ns);
        } else {
            wait->woken = wake(wait);
            next_ns = wait->woken ? next_ns : now_ns + RPCRT__MS;
        }
    }
    pthread_mutex_unlock(&server->pool_lock);
    return next_ns;
}
