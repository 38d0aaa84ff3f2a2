/*
 * The life cycle of a context: it is taken from the pool, kept while its handler,
 * its session or a callback uses it, and recycled. ctx.h draws the states.
 */
#include "server/sessions/session.h"

#include "core/alloc.h"
#include "core/asan.h"
#include "core/held.h"
#include "server/calls/mistakes.h"
#include "server/calls/stream.h"

/* The most contexts that the pool keeps. Each keeps its arena's first block. */
#define POOL_MAX 2048u

static void on_cancel_task(struct rpcrt__task *task);
static void on_drain_task(struct rpcrt__task *task);

/* -- the pool -------------------------------------------------------------- */

/* Move up to `n` contexts from the pool to `contexts`. Under a memory checker, or once
 * the program has replied twice, take the oldest of many. A late second
 * rpcrt_ctx_finish() then finds its context unused, and ends no other call. */
static void
pool_get(struct rpcrt_server *server, struct rpcrt__list *contexts, unsigned n)
{
    unsigned logged =
        atomic_load_explicit(&server->logged, memory_order_relaxed);
    unsigned n_resting =
        rpcrt__heap_is_checked || (logged & RPCRT__LOGGED_SECOND_REPLY) != 0
            ? POOL_MAX / 2
            : 0;

    pthread_mutex_lock(&server->pool_lock);
    while (n > 0 && server->n_pooled > n_resting) {
        struct rpcrt__list *node =
            n_resting > 0 ? server->pool.prev : server->pool.next;

        rpcrt__list_remove(node);
        rpcrt__list_append(contexts, node);
        server->n_pooled--;
        n--;
    }
    pthread_mutex_unlock(&server->pool_lock);
}

/* Move `contexts` into the pool until it is full; the rest stay in the list.
 * Then subtract `n` from server->n_calls. Once that count reaches 0, another
 * thread may free the server. */
static void
pool_put(struct rpcrt_server *server, struct rpcrt__list *contexts, unsigned n)
{
    pthread_mutex_lock(&server->pool_lock);
    while (!rpcrt__list_empty(contexts) && server->n_pooled < POOL_MAX) {
        rpcrt__list_prepend(&server->pool, rpcrt__list_take(contexts));
        server->n_pooled++;
    }
    if (n > 0 && atomic_fetch_sub(&server->n_calls, n) == n) {
        pthread_cond_broadcast(&server->no_calls);
        rpcrt__event_loop_wake(server);
    }
    pthread_mutex_unlock(&server->pool_lock);
}

static struct rpcrt_ctx *
ctx_new(struct rpcrt_server *server)
{
    struct rpcrt_ctx *ctx = rpcrt__calloc(1, sizeof *ctx);

    if (ctx != NULL) {
        ctx->server = server;
        atomic_init(&ctx->steps, RPCRT__STEP_REPLIED | RPCRT__STEP_RETURNED);
        rpcrt__list_init(&ctx->pooled);
        rpcrt__list_init(&ctx->live);
        rpcrt__list_init(&ctx->notify_node);
        rpcrt__list_init(&ctx->outbox);
        rpcrt__list_init(&ctx->task.node);
        ctx->task.run = rpcrt__ctx_task;
        rpcrt__list_init(&ctx->on_cancel_task.node);
        ctx->on_cancel_task.run = on_cancel_task;
        rpcrt__list_init(&ctx->on_drain_task.node);
        ctx->on_drain_task.run = on_drain_task;
        rpcrt__arena_init(&ctx->arena, server->options.arena_size_max);
    }
    return ctx;
}

static void
ctx_free(struct rpcrt_ctx *ctx)
{
    rpcrt__arena_fini(&ctx->arena);
    rpcrt__free(ctx);
}

/* Put `contexts` into the pool like pool_put(), and free those that don't
 * fit. */
static void
pool_put_or_free(struct rpcrt_server *server, struct rpcrt__list *contexts,
                 unsigned n)
{
    struct rpcrt__list *node;

    pool_put(server, contexts, n);
    while ((node = rpcrt__list_take(contexts)) != NULL) {
        ctx_free(RPCRT__ELEMENT(node, struct rpcrt_ctx, pooled));
    }
}

void
rpcrt__intake_init(struct rpcrt__intake *intake)
{
    rpcrt__list_init(&intake->spare);
    intake->n_taken = 0;
}

/* Return how many contexts to fetch from the pool next: about as many as the
 * batch has used so far, but not beyond RPCRT__READY_MAX in total, and at least
 * 1. Even a context that stays unused has to be loaded into the CPU cache. */
static unsigned
guess_next(unsigned n_taken)
{
    unsigned rest = n_taken < RPCRT__READY_MAX ? RPCRT__READY_MAX - n_taken : 1;

    return n_taken + 1 < rest ? n_taken + 1 : rest;
}

static struct rpcrt_ctx *
intake_next(struct rpcrt_server *server, struct rpcrt__intake *intake)
{
    struct rpcrt__list *node;

    if (rpcrt__list_empty(&intake->spare)) {
        pool_get(server, &intake->spare, guess_next(intake->n_taken));
    }
    node = rpcrt__list_take(&intake->spare);
    return node == NULL ? ctx_new(server)
                        : RPCRT__ELEMENT(node, struct rpcrt_ctx, pooled);
}

/* A recycled context's callbacks are idle already. */
static void
reset(struct rpcrt_ctx *ctx)
{
    rpcrt__parent_init(&ctx->parent);
    ctx->parent.call_id = rpcrt__ctx_call_id;
    ctx->served = NULL;
    ctx->input = (struct rpcrt__ctx_input){};
    ctx->handling = (struct rpcrt__ctx_handling){};
    ctx->failure = (struct rpcrt__ctx_failure){};
    ctx->output = (struct rpcrt__ctx_output){};
    rpcrt__metadata_init(&ctx->metadata, &ctx->arena);
    rpcrt__metadata_init(&ctx->headers, &ctx->arena);
    rpcrt__metadata_init(&ctx->reply_metadata, &ctx->arena);
    atomic_init(&ctx->trace, NULL);
    atomic_init(&ctx->caller, NULL);
    atomic_init(&ctx->observed, 0);
    atomic_store_explicit(&ctx->authenticated, false, memory_order_relaxed);
    atomic_init(&ctx->is_lossy, false);
    atomic_init(&ctx->ends_at_drain, false);
    atomic_init(&ctx->ended_by_drain, false);
    atomic_init(&ctx->met_shutdown, false);
    ctx->handled = true; /* cleared when the handler is scheduled */
    ctx->released = false;
    ctx->on_cancel.fn = NULL;
    ctx->on_drain.fn = NULL;
    ctx->charged = 0;
    ctx->result.code = RPCRT_OK;
    ctx->result.text[0] = '\0';
    ctx->result.cause = RPCRT__CAUSE_OTHER;
    ctx->call_id[0] = '\0';
}

struct rpcrt_ctx *
rpcrt__ctx_take(struct rpcrt__session *session, struct rpcrt__intake *intake)
{
    struct rpcrt_ctx *ctx = intake_next(session->server, intake);

    if (ctx == NULL) {
        return NULL;
    }
    intake->n_taken++;
    ctx->session = session;
    reset(ctx);
    return ctx;
}

void
rpcrt__intake_count(struct rpcrt__session *session,
                    struct rpcrt__intake *intake)
{
    if (intake->n_taken > 0) {
        rpcrt__session_ref_many(session, intake->n_taken);
        atomic_fetch_add(&session->server->n_calls, intake->n_taken);
        intake->n_taken = 0;
    }
    if (!rpcrt__list_empty(&intake->spare)) {
        pool_put_or_free(session->server, &intake->spare, 0);
    }
}

/* Reset a context for the pool. Returns its session, whose reference the caller
 * must drop. */
static struct rpcrt__session *
clear(struct rpcrt_ctx *ctx)
{
    struct rpcrt__session *session = ctx->session;

    rpcrt__parent_fini(&ctx->parent);
    rpcrt__stream_free(ctx->stream);
    ctx->stream = NULL;
    rpcrt__arena_reset(&ctx->arena);
    if (rpcrt__has_budget(ctx->server)) {
        rpcrt__budget_release(ctx);
    }
    ctx->session = NULL;
    return session;
}

/* Return true if the handler has returned. If it hasn't, it may still use its
 * pointer to the context, which therefore can't be reused: mark the context as
 * orphaned, so that the handler's thread recycles it. */
static bool
has_returned(struct rpcrt_ctx *ctx)
{
    bool returned = (atomic_load(&ctx->steps) & RPCRT__STEP_RETURNED) != 0;

    if (!returned) {
        pthread_mutex_lock(&ctx->server->pool_lock);
        returned = (atomic_fetch_or(&ctx->steps, RPCRT__STEP_ORPHANED) &
                    RPCRT__STEP_RETURNED) != 0;
        if (!returned) {
            rpcrt__list_append(&ctx->server->released_calls, &ctx->live);
        }
        pthread_mutex_unlock(&ctx->server->pool_lock);
    }
    return returned;
}

/* Recycle a list of finished contexts, which must all belong to one server. [no
 * lock] */
static void
recycle_all(struct rpcrt__list *contexts)
{
    struct rpcrt__session *session = NULL;
    struct rpcrt_server *server;
    struct rpcrt__list *node;
    struct rpcrt__list *following;
    struct rpcrt__list returned;
    unsigned n = 0;
    unsigned n_of_session = 0;

    if (rpcrt__list_empty(contexts)) {
        return;
    }
    rpcrt__list_init(&returned);
    server = RPCRT__ELEMENT(contexts->next, struct rpcrt_ctx, pooled)->server;
    RPCRT__LIST_EACH(node, following, contexts)
    {
        struct rpcrt_ctx *ctx = RPCRT__ELEMENT(node, struct rpcrt_ctx, pooled);
        struct rpcrt__session *next = clear(ctx);

        /* Unlink the context before has_returned(), after which the handler's
         * thread may recycle it. */
        rpcrt__list_remove(node);
        if (has_returned(ctx)) {
            rpcrt__list_append(&returned, node);
        }
        if (next != session && session != NULL) {
            rpcrt__session_unref_many(session, n_of_session);
            n_of_session = 0;
        }
        session = next;
        n_of_session++;
        n++;
    }
    rpcrt__session_unref_many(session, n_of_session);
    pool_put_or_free(server, &returned, n);
}

void
rpcrt__ctx_pool_free(struct rpcrt_server *server)
{
    struct rpcrt__list *node;

    while ((node = rpcrt__list_take(&server->pool)) != NULL) {
        ctx_free(RPCRT__ELEMENT(node, struct rpcrt_ctx, pooled));
    }
}

/* -- replying exactly once ------------------------------------------------- */

void
rpcrt__ctx_enter(struct rpcrt_ctx *ctx)
{
    ctx->handler = pthread_self();
    atomic_store(&ctx->steps, 0);
}

bool
rpcrt__ctx_claim(struct rpcrt_ctx *ctx)
{
    unsigned step = pthread_equal(ctx->handler, pthread_self())
                        ? RPCRT__STEP_REPLIED | RPCRT__STEP_INLINE
                        : RPCRT__STEP_REPLIED;

    if ((atomic_fetch_or(&ctx->steps, step) & RPCRT__STEP_REPLIED) == 0) {
        return true;
    }
    rpcrt__warn_of_second_reply(ctx->server, ctx->served);
    return false;
}

/* Recycle an orphaned context: one whose call ended before its handler
 * returned. */
static void
recycle_late(struct rpcrt_ctx *ctx)
{
    struct rpcrt_server *server = ctx->server;
    struct rpcrt__list one;

    rpcrt__list_init(&one);
    rpcrt__arena_reset(&ctx->arena); /* the handler may have allocated since the
                                        call ended */
    pthread_mutex_lock(&server->pool_lock);
    rpcrt__list_remove(&ctx->live);
    pthread_cond_broadcast(&server->no_calls);
    pthread_mutex_unlock(&server->pool_lock);
    rpcrt__list_append(&one, &ctx->pooled);
    pool_put_or_free(server, &one, 0);
}

enum rpcrt_code
rpcrt__ctx_leave(struct rpcrt_ctx *ctx, enum rpcrt_code code)
{
    struct rpcrt_server *server = ctx->server;
    struct rpcrt__served *served = ctx->served;
    unsigned steps = atomic_fetch_or(
        &ctx->steps, code == RPCRT_LATER
                         ? RPCRT__STEP_RETURNED
                         : RPCRT__STEP_RETURNED | RPCRT__STEP_REPLIED);

    if ((steps & RPCRT__STEP_REPLIED) == 0) {
        return code;
    }
    if (code != RPCRT_LATER && (steps & RPCRT__STEP_INLINE) == 0) {
        rpcrt__warn_of_second_reply(server, served);
    }
    if ((steps & RPCRT__STEP_ORPHANED) != 0) {
        recycle_late(ctx);
    }
    return RPCRT_LATER;
}

/* -- the last user --------------------------------------------------------- */

void
rpcrt__deferred_init(struct rpcrt__deferred *deferred)
{
    rpcrt__list_init(&deferred->recycle);
    rpcrt__list_init(&deferred->notify);
}

void
rpcrt__ctx_settle(struct rpcrt_ctx *ctx, struct rpcrt__list *recycle)
{
    if (ctx->handled && ctx->released && !ctx->is_output_lent &&
        ctx->on_cancel.state == RPCRT__CALLBACK_IDLE && !ctx->is_reporting &&
        ctx->on_drain.state == RPCRT__CALLBACK_IDLE &&
        (ctx->stream == NULL ||
         ctx->stream->callback.state == RPCRT__CALLBACK_IDLE)) {
        rpcrt__list_append(recycle, &ctx->pooled);
    }
}

void
rpcrt__ctx_reported(struct rpcrt_ctx *ctx)
{
    struct rpcrt__session *session = ctx->session;
    struct rpcrt__list recycle;

    rpcrt__list_init(&recycle);
    rpcrt__session_ref(session);
    pthread_mutex_lock(&session->lock);
    ctx->is_reporting = false;
    rpcrt__ctx_settle(ctx, &recycle);
    pthread_mutex_unlock(&session->lock);
    recycle_all(&recycle);
    rpcrt__session_unref(session);
}

void
rpcrt__ctx_output_done(struct rpcrt_ctx *ctx, struct rpcrt__deferred *deferred)
{
    ctx->is_output_lent = false;
    rpcrt__ctx_settle(ctx, &deferred->recycle);
}

void
rpcrt__ctx_handled(struct rpcrt_ctx *ctx, struct rpcrt__deferred *deferred)
{
    RPCRT__HOLDS(&ctx->session->lock);
    ctx->handled = true;
    if (ctx->released) {
        pthread_mutex_lock(&ctx->server->pool_lock);
        rpcrt__list_remove(&ctx->live);
        rpcrt__heap_set(&ctx->server->orphans, &ctx->orphan, RPCRT__NEVER);
        pthread_mutex_unlock(&ctx->server->pool_lock);
    }
    rpcrt__ctx_settle(ctx, &deferred->recycle);
}

/* -- callbacks ------------------------------------------------------------- */

void
rpcrt__callback_await(struct rpcrt__session *session,
                      struct rpcrt__callback *callback)
{
    while (callback->state == RPCRT__CALLBACK_RUNNING) {
        if (pthread_equal(callback->thread, pthread_self())) {
            /* We are inside the callback itself, which may end the call. So
             * call_back() must not touch the context afterwards. */
            *callback->abandoned = true;
            callback->state = RPCRT__CALLBACK_IDLE;
        } else {
            (void)rpcrt__send_or_wait(&session->notified, &session->lock,
                                      RPCRT__NEVER);
        }
    }
}

void
rpcrt__ctx_await_callbacks(struct rpcrt_ctx *ctx)
{
    ctx->on_drain.fn = NULL; /* so that it can't start while we wait */
    rpcrt__callback_await(ctx->session, &ctx->on_drain);
    rpcrt__callback_await(ctx->session, &ctx->on_cancel);
    if (ctx->stream != NULL) {
        rpcrt__callback_await(ctx->session, &ctx->stream->callback);
    }
}

/* Cancel the child calls of `parent` if that is not NULL, and then run the
 * callback. Returns false if the callback may have ended the call, so that the
 * context must not be touched. [session's lock, dropped meanwhile] */
static bool
call_back(struct rpcrt__session *session, struct rpcrt__callback *callback,
          struct rpcrt__parent *parent)
{
    void (*fn)(void *arg) = callback->fn;
    void *arg = callback->arg;
    bool abandoned = false;

    callback->state = RPCRT__CALLBACK_RUNNING;
    callback->thread = pthread_self();
    callback->abandoned = &abandoned;
    pthread_mutex_unlock(&session->lock);
    if (parent != NULL) {
        rpcrt__parent_cancel(parent);
    }
    if (fn != NULL) {
        const struct rpcrt_server *outer = rpcrt__server_enter(session->server);

        rpcrt__timers_guard();
        fn(arg);
        (void)rpcrt__server_enter(outer);
    }
    pthread_mutex_lock(&session->lock);
    if (!abandoned) {
        callback->state = RPCRT__CALLBACK_IDLE;
    }
    pthread_cond_broadcast(&session->notified);
    /* NOLINTNEXTLINE(*.StackAddressEscape): only a running callback uses it */
    return !abandoned;
}

/* Wait for a running drain callback, because it and on_cancel may both finish the call.
 * Cancel child calls first: it may need a lock that the handler holds during one.
 * [session's lock, dropped meanwhile] */
static void
await_on_drain(struct rpcrt_ctx *ctx)
{
    if (ctx->on_drain.state == RPCRT__CALLBACK_RUNNING) {
        pthread_mutex_unlock(&ctx->session->lock);
        rpcrt__parent_cancel(&ctx->parent);
        rpcrt__timers_guard();
        pthread_mutex_lock(&ctx->session->lock);
        rpcrt__callback_await(ctx->session, &ctx->on_drain);
    }
}

/* Cancel a call's children and run on_cancel, unless the handler has finished.
 * No thread waits for a callback that is only pending, because it might be
 * queued behind the waiter on the same thread. So the call may be finished by
 * now, and is then added to `recycle`. */
static void
notify(struct rpcrt_ctx *ctx, struct rpcrt__list *recycle)
{
    struct rpcrt__session *session = ctx->session;

    rpcrt__session_ref(session);
    pthread_mutex_lock(&session->lock);
    await_on_drain(ctx);
    if (ctx->handled) {
        ctx->on_cancel.state = RPCRT__CALLBACK_IDLE;
        rpcrt__ctx_settle(ctx, recycle);
    } else {
        (void)call_back(session, &ctx->on_cancel, &ctx->parent);
    }
    pthread_mutex_unlock(&session->lock);
    rpcrt__session_unref(session);
}

void
rpcrt__ctx_callback_task(struct rpcrt__task *task)
{
    struct rpcrt__stream *stream =
        RPCRT__ELEMENT(task, struct rpcrt__stream, callback_task);
    struct rpcrt_ctx *ctx = stream->ctx;
    struct rpcrt__session *session = ctx->session;
    struct rpcrt__list recycle;
    bool alive = true;

    rpcrt__list_init(&recycle);
    rpcrt__session_ref(session);
    pthread_mutex_lock(&session->lock);
    if (!ctx->handled) {
        stream->run_again = false;
        stream->n_taken = 0;
        alive = call_back(session, &stream->callback, NULL);
    }
    if (alive) {
        stream->callback.state = RPCRT__CALLBACK_IDLE;
        /* Free the room of a callback that had nothing to send. */
        if (stream->is_promised && stream->event_fn != NULL && !ctx->released) {
            rpcrt__room_use(session, ctx->by_id.id, RPCRT__OUT);
        }
        if (stream->run_again) {
            rpcrt__stream_notify(stream);
        }
        rpcrt__ctx_settle(ctx, &recycle);
    }
    pthread_mutex_unlock(&session->lock);
    recycle_all(&recycle);
    rpcrt__session_unref(session);
}

static void
on_cancel_task(struct rpcrt__task *task)
{
    struct rpcrt__list recycle;

    rpcrt__list_init(&recycle);
    notify(RPCRT__ELEMENT(task, struct rpcrt_ctx, on_cancel_task), &recycle);
    recycle_all(&recycle);
}

static void
on_drain_task(struct rpcrt__task *task)
{
    struct rpcrt_ctx *ctx =
        RPCRT__ELEMENT(task, struct rpcrt_ctx, on_drain_task);
    struct rpcrt__session *session = ctx->session;
    struct rpcrt__list recycle;

    rpcrt__list_init(&recycle);
    rpcrt__session_ref(session);
    pthread_mutex_lock(&session->lock);
    if (ctx->on_drain.fn == NULL || ctx->handled || rpcrt_ctx_cancelled(ctx)) {
        ctx->on_drain.state = RPCRT__CALLBACK_IDLE;
        rpcrt__ctx_settle(ctx, &recycle);
    } else {
        (void)call_back(session, &ctx->on_drain, NULL);
    }
    pthread_mutex_unlock(&session->lock);
    recycle_all(&recycle);
    rpcrt__session_unref(session);
}

/* Queue on_cancel for the program's event loop. Child calls are cancelled on
 * this thread first, because a handler that waits for one of them may be
 * blocking the loop. */
static void
notify_on_event_loop(struct rpcrt_ctx *ctx)
{
    struct rpcrt__list tasks;
    bool handled;

    pthread_mutex_lock(&ctx->session->lock);
    handled = ctx->handled;
    pthread_mutex_unlock(&ctx->session->lock);
    if (!handled) {
        rpcrt__parent_cancel(&ctx->parent);
    }
    rpcrt__list_init(&tasks);
    rpcrt__list_append(&tasks, &ctx->on_cancel_task.node);
    rpcrt__executor_submit(ctx->server->executor, &tasks);
}

void
rpcrt__deferred_run(struct rpcrt__deferred *deferred)
{
    struct rpcrt__list *node;

    while ((node = rpcrt__list_take(&deferred->notify)) != NULL) {
        struct rpcrt_ctx *ctx =
            RPCRT__ELEMENT(node, struct rpcrt_ctx, notify_node);

        if (ctx->server->uses_event_loop) {
            notify_on_event_loop(ctx);
        } else {
            notify(ctx, &deferred->recycle);
        }
    }
    recycle_all(&deferred->recycle);
}
