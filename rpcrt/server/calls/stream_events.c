/*
 * Streams that are served by callbacks instead of a blocked thread: schedules
 * stream->callback when an event occurs. Its state keeps runs from overlapping,
 * and keeps the context from being recycled.
 */
#include "server/calls/stream.h"

#include "core/thread.h"
#include "server/sessions/session.h"

/* -- scheduling ------------------------------------------------------------ */

/* Mark the callback as pending, and return true if the caller must start its
 * task. If it is pending or running already, request one more run and return
 * false. Also returns false without a callback, or once the handler has
 * finished. */
static bool
claim(struct rpcrt__stream *stream)
{
    if (stream->callback.fn == NULL || stream->ctx->handled) {
        return false;
    }
    if (stream->callback.state != RPCRT__CALLBACK_IDLE) {
        stream->run_again = true;
        return false;
    }
    stream->callback.state = RPCRT__CALLBACK_PENDING;
    return true;
}

static void
submit(struct rpcrt__stream *stream)
{
    struct rpcrt__list tasks;

    rpcrt__list_init(&tasks);
    rpcrt__list_append(&tasks, &stream->callback_task.node);
    rpcrt__executor_submit(stream->ctx->server->executor, &tasks);
}

/* The callback runs in a task, because the caller may hold one of the program's
 * locks that the callback takes. */
void
rpcrt__stream_notify(struct rpcrt__stream *stream)
{
    if (claim(stream)) {
        submit(stream);
    }
}

void
rpcrt__stream_event(struct rpcrt__stream *stream)
{
    if (stream->event_fn != NULL) {
        rpcrt__stream_notify(stream);
    }
}

void
rpcrt__stream_arrived(struct rpcrt__stream *stream, struct rpcrt__ready *ready)
{
    const struct rpcrt_ctx *ctx = stream->ctx;

    if (!stream->awaits_message || stream->event_fn == NULL) {
        return;
    }
    stream->awaits_message = false;
    if (ctx->served->may_block || ctx->server->uses_event_loop) {
        rpcrt__stream_notify(stream);
    } else if (claim(stream)) {
        rpcrt__list_append(&ready->events, &stream->callback_task.node);
    }
}

void
rpcrt__stream_begin_events(struct rpcrt_ctx *ctx, bool continues)
{
    struct rpcrt__stream *stream = ctx->stream;

    ctx->handling.holds_events = false;
    if (continues && ctx->served->may_block) {
        submit(stream); /* Run the callback in a task, because this thread still
                           counts against streams_max. */
        return;
    }
    if (!continues) {
        pthread_mutex_lock(&ctx->session->lock);
        stream->callback.fn = NULL;
        pthread_mutex_unlock(&ctx->session->lock);
    }
    stream->callback_task.run(&stream->callback_task);
}

/* -- callbacks ------------------------------------------------------------- */

bool
rpcrt__stream_is_in_callback(const struct rpcrt__stream *stream)
{
    return stream->callback.state == RPCRT__CALLBACK_RUNNING &&
           pthread_equal(stream->callback.thread, pthread_self());
}

static bool
is_in_handler(const struct rpcrt_ctx *ctx)
{
    return (atomic_load(&ctx->steps) & RPCRT__STEP_RETURNED) == 0 &&
           pthread_equal(ctx->handler, pthread_self());
}

static void
call_event(void *arg)
{
    struct rpcrt__stream *stream = arg;

    /* Skip the callback if another thread has begun to finish the call. */
    if ((atomic_load(&stream->ctx->steps) & RPCRT__STEP_REPLIED) == 0) {
        stream->event_fn(stream->ctx, stream->event_arg);
    }
}

void
rpcrt__stream_end_events(struct rpcrt__stream *stream)
{
    struct rpcrt__session *session = stream->ctx->session;

    pthread_mutex_lock(&session->lock);
    if (stream->event_fn != NULL && !rpcrt__stream_is_in_callback(stream)) {
        rpcrt__callback_await(session, &stream->callback);
    }
    pthread_mutex_unlock(&session->lock);
}

enum rpcrt_code
rpcrt_ctx_on_event(struct rpcrt_ctx *ctx, rpcrt_ctx_event_fn *fn, void *arg)
{
    struct rpcrt__stream *stream = ctx->stream;

    if (stream == NULL) {
        return rpcrt__ctx_error(ctx, RPCRT_FAILED_PRECONDITION,
                                "%s: rpcrt_ctx_on_event() is only for streams",
                                ctx->served->method->path);
    }
    pthread_mutex_lock(&ctx->session->lock);
    if (!rpcrt__stream_is_in_callback(stream)) {
        rpcrt__callback_await(ctx->session, &stream->callback);
    }
    stream->callback.fn = fn != NULL ? call_event : NULL;
    stream->callback.arg = stream;
    stream->event_fn = fn;
    atomic_store(&stream->has_events, fn != NULL);
    stream->event_arg = arg;
    if (!is_in_handler(ctx)) {
        rpcrt__stream_notify(stream);
    } else if (claim(stream)) {
        ctx->handling.holds_events = true;
    }
    pthread_mutex_unlock(&ctx->session->lock);
    return RPCRT_LATER;
}

void
rpcrt_ctx_on_writable(struct rpcrt_ctx *ctx, rpcrt_room_fn *fn, void *arg)
{
    struct rpcrt__stream *stream = ctx->stream;

    if (stream != NULL) {
        pthread_mutex_lock(&ctx->session->lock);
        rpcrt__callback_await(ctx->session, &stream->callback);
        stream->callback.fn = fn;
        stream->callback.arg = arg;
        stream->event_fn = NULL;
        atomic_store(&stream->has_events, false);
        pthread_mutex_unlock(&ctx->session->lock);
    }
}

void
rpcrt_ctx_wake(struct rpcrt_ctx *ctx)
{
    struct rpcrt__session *session = ctx->session;

    if (ctx->stream != NULL && !rpcrt__forked) {
        pthread_mutex_lock(&session->lock);
        rpcrt__stream_event(ctx->stream);
        pthread_mutex_unlock(&session->lock);
    }
}

/* -- timers ---------------------------------------------------------------- */

void
rpcrt_ctx_wake_in(struct rpcrt_ctx *ctx, int delay_ms)
{
    struct rpcrt__session *session = ctx->session;
    uint64_t due_ns = delay_ms < 0
                          ? RPCRT__NEVER
                          : rpcrt__now_ns() + (uint64_t)delay_ms * RPCRT__MS;

    if (ctx->stream == NULL || rpcrt__forked) {
        return;
    }
    pthread_mutex_lock(&session->lock);
    if (!ctx->released) {
        rpcrt__heap_set(&session->timers, &ctx->stream->timer, due_ns);
        rpcrt__session_set_alarm(session, due_ns);
    }
    pthread_mutex_unlock(&session->lock);
}

bool
rpcrt_ctx_timer_pending(struct rpcrt_ctx *ctx)
{
    bool pending = false;

    if (ctx->stream != NULL) {
        pthread_mutex_lock(&ctx->session->lock);
        pending = rpcrt__heapnode_is_set(&ctx->stream->timer);
        pthread_mutex_unlock(&ctx->session->lock);
    }
    return pending;
}

void
rpcrt__streams_tick(struct rpcrt__session *session, uint64_t now_ns)
{
    struct rpcrt__heapnode *node;

    RPCRT__HOLDS(&session->lock);
    while ((node = rpcrt__heap_take(&session->timers, now_ns)) != NULL) {
        rpcrt__stream_event(RPCRT__ELEMENT(node, struct rpcrt__stream, timer));
    }
}
