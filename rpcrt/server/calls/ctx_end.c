/*
 * The one end of a call. However it ends, the session releases it here: the
 * outcome is counted, a running handler is cancelled, and a call that still waits
 * is withdrawn from wherever it does.
 *
 * An orphan is a call with an idempotency key that has lost its client. It goes on
 * until its deadline, because the client may retry to get the reply.
 */
#include "server/sessions/session.h"

#include "server/calls/stream.h"

static const struct rpcrt__cut timed_out = {.code = RPCRT_DEADLINE_EXCEEDED,
                                            .text = RPCRT__TIMED_OUT};

/* -- cancelling ------------------------------------------------------------ */

/* Mark the call as cancelled, and wake a handler in rpcrt_ctx_wait().
 * Cancelling child calls and running on_cancel are left to `deferred`. */
static void
cancel(struct rpcrt_ctx *ctx, bool is_timeout, struct rpcrt__deferred *deferred)
{
    if (rpcrt_ctx_cancelled(ctx)) {
        return; /* a drain has done this */
    }
    if (rpcrt__parent_close(&ctx->parent, is_timeout) ||
        ctx->on_cancel.fn != NULL) {
        ctx->on_cancel.state = RPCRT__CALLBACK_PENDING;
        rpcrt__list_append(&deferred->notify, &ctx->notify_node);
    }
    rpcrt__waits_recheck(ctx->server);
}

void
rpcrt__ctx_end_by_drain(struct rpcrt_ctx *ctx)
{
    struct rpcrt__deferred deferred;

    RPCRT__HOLDS(&ctx->session->lock);
    rpcrt__deferred_init(&deferred);
    atomic_store(&ctx->ended_by_drain, true);
    cancel(ctx, false, &deferred);
    /* This thread may hold one of the program's locks that the callback takes. */
    rpcrt__list_move(&deferred.notify, &ctx->session->pending_cancels);
    rpcrt__session_wake(ctx->session, rpcrt__now_ns());
}

/* Pass a cancelled call that no queue has any more to the ender. */
static void
end_unstarted(struct rpcrt_ctx *ctx)
{
    struct rpcrt__list tasks;

    ctx->handling.admission_checked =
        false; /* a parked call has been admitted */
    rpcrt__list_init(&tasks);
    rpcrt__list_append(&tasks, &ctx->task.node);
    rpcrt__ender_submit(ctx->server, &tasks);
}

/* Cancel a released call, and end it now unless a thread has it. */
static void
withdraw(struct rpcrt_ctx *ctx, bool is_timeout,
         struct rpcrt__deferred *deferred)
{
    cancel(ctx, is_timeout, deferred);
    if (rpcrt__turns_withdraw(ctx, false) ||
        rpcrt__executor_withdraw(ctx->server->executor, &ctx->task)) {
        end_unstarted(ctx);
    }
}

/* -- orphans --------------------------------------------------------------- */

/* Let a call go on without its client. Returns false if the server is closing. */
static bool
adopt(struct rpcrt_ctx *ctx, struct rpcrt__deferred *deferred)
{
    struct rpcrt_server *server = ctx->server;
    uint64_t deadline_ns = ctx->parent.deadline_ns;
    bool adopted;

    /* Nobody needs a repeat that only waits for the first call's reply. Behind a
     * method's limit, nothing but a deadline would end the wait. */
    if (rpcrt__turns_withdraw(ctx, ctx->served->turns.max == 0 ||
                                       deadline_ns != RPCRT__NEVER)) {
        cancel(ctx, false, deferred);
        end_unstarted(ctx);
        return true;
    }
    pthread_mutex_lock(&server->pool_lock);
    adopted = !server->orphans_ended;
    if (adopted) {
        rpcrt__heap_set(&server->orphans, &ctx->orphan,
                        rpcrt__earlier(deadline_ns, RPCRT__NEVER - 1));
    }
    pthread_mutex_unlock(&server->pool_lock);
    rpcrt__server_wake(server, deadline_ns);
    return adopted;
}

/* Return the orphan whose deadline is first, if that has passed. [pool_lock] */
static struct rpcrt_ctx *
first_expired(struct rpcrt_server *server, uint64_t now_ns)
{
    return server->orphans.first != NULL &&
                   server->orphans.first->due_ns <= now_ns
               ? RPCRT__ELEMENT(server->orphans.first, struct rpcrt_ctx, orphan)
               : NULL;
}

void
rpcrt__orphans_drain(struct rpcrt_server *server)
{
    pthread_mutex_lock(&server->pool_lock);
    RPCRT__EACH(struct rpcrt_ctx, ctx, live, &server->released_calls)
    {
        if (rpcrt__heapnode_is_set(&ctx->orphan) &&
            atomic_load(&ctx->ends_at_drain)) {
            atomic_store(&ctx->ended_by_drain, true);
            rpcrt__heap_set(&server->orphans, &ctx->orphan, rpcrt__now_ns());
        }
    }
    pthread_mutex_unlock(&server->pool_lock);
    rpcrt__server_wake(server, 0);
}

uint64_t
rpcrt__orphans_tick(struct rpcrt_server *server, uint64_t now_ns,
                    struct rpcrt__deferred *deferred)
{
    struct rpcrt_ctx *ctx;
    uint64_t next_ns;

    pthread_mutex_lock(&server->pool_lock);
    server->orphans_ended |= now_ns == RPCRT__NEVER;
    while ((ctx = first_expired(server, now_ns)) != NULL) {
        struct rpcrt__session *session = ctx->session;

        /* The call may end while we take the locks in their order. */
        rpcrt__session_ref(session);
        pthread_mutex_unlock(&server->pool_lock);
        pthread_mutex_lock(&session->lock);
        pthread_mutex_lock(&server->pool_lock);
        ctx = first_expired(server, now_ns);
        ctx = ctx != NULL && ctx->session == session ? ctx : NULL;
        if (ctx != NULL) {
            rpcrt__heap_set(&server->orphans, &ctx->orphan, RPCRT__NEVER);
        }
        pthread_mutex_unlock(&server->pool_lock);
        if (ctx != NULL) {
            withdraw(ctx,
                     now_ns != RPCRT__NEVER &&
                         !atomic_load(&ctx->ended_by_drain),
                     deferred);
        }
        pthread_mutex_unlock(&session->lock);
        rpcrt__session_unref(session);
        pthread_mutex_lock(&server->pool_lock);
    }
    next_ns = rpcrt__heap_due_ns(&server->orphans);
    pthread_mutex_unlock(&server->pool_lock);
    return next_ns < RPCRT__NEVER - 1 ? next_ns : RPCRT__NEVER;
}

/* -- releasing ------------------------------------------------------------- */

/* Take a call out of its session's tables and counts. Returns true if it was waiting
 * for room before its handler. */
static bool
detach(struct rpcrt_ctx *ctx, bool is_timeout)
{
    struct rpcrt__session *session = ctx->session;
    bool was_parked = session->room.n_claims > 0 &&
                      rpcrt__room_forget(session, ctx->by_id.id) &&
                      ctx->stream == NULL;

    ctx->released = true;
    (void)rpcrt__idmap_remove(&session->calls, ctx->by_id.id);
    rpcrt__list_remove(&ctx->live);
    rpcrt__list_remove(&ctx->outbox);
    session->n_live--;
    rpcrt__room_remove_reply(
        &session->room,
        rpcrt__ctx_has_reached(ctx, RPCRT__REPLY_CHARGED) ? ctx->charged : 0);
    rpcrt__session_charge(ctx, &ctx->charged, 0);
    if (ctx->unfinished > 0) {
        rpcrt__ctx_set_unfinished(ctx, 0);
    }
    if (ctx->stream != NULL) {
        rpcrt__stream_release(ctx->stream, is_timeout);
    }
    return was_parked;
}

void
rpcrt__ctx_release(struct rpcrt_ctx *ctx, const struct rpcrt__cut *cut,
                   struct rpcrt__deferred *deferred)
{
    struct rpcrt_server *server = ctx->server;
    bool may_go_on = cut != NULL && cut->is_lost && rpcrt__ctx_has_key(ctx);
    bool is_timeout;
    bool was_parked;

    RPCRT__HOLDS(&ctx->session->lock);
    if (ctx->released) {
        return;
    }
    if (cut != NULL && cut->code == RPCRT_CANCELLED &&
        rpcrt__is_nearly_due(ctx->input.started_ns, ctx->parent.deadline_ns)) {
        cut = &timed_out;
    }
    /* To its handler, a stalled upload without a deadline is a lost client. */
    is_timeout = cut != NULL && cut->code == RPCRT_DEADLINE_EXCEEDED &&
                 ctx->parent.deadline_ns != RPCRT__NEVER;
    atomic_fetch_add(&server->counters.calls_finished, 1);
    if (server->chain.has_observers) {
        rpcrt__report_released(ctx, cut);
    }
    was_parked = detach(ctx, is_timeout);
    if (!ctx->handled) {
        pthread_mutex_lock(&server->pool_lock);
        rpcrt__list_append(&server->released_calls, &ctx->live);
        pthread_mutex_unlock(&server->pool_lock);
        if (!may_go_on || !adopt(ctx, deferred)) {
            withdraw(ctx, is_timeout, deferred);
        }
        if (was_parked) {
            rpcrt__turns_enter_one(ctx); /* to end, or to run as an orphan */
        }
    }
    rpcrt__ctx_settle(ctx, &deferred->recycle);
}

bool
rpcrt__ctx_abort(struct rpcrt_ctx *ctx, enum rpcrt_code code, const char *text,
                 struct rpcrt__deferred *deferred)
{
    const struct rpcrt__cut cut = {.code = code, .text = text};

    return rpcrt__ctx_cut(ctx, &cut, deferred);
}

bool
rpcrt__ctx_cut(struct rpcrt_ctx *ctx, const struct rpcrt__cut *cut,
               struct rpcrt__deferred *deferred)
{
    struct rpcrt__session *session = ctx->session;
    uint64_t call = ctx->by_id.id;
    bool refused = ctx->input.got < ctx->input.size;

    /* Count the call first: an HTTP loop may send its status at once. */
    rpcrt__ctx_release(ctx, cut, deferred);
    /* An unfinished request is evicted only to make room for others. */
    return rpcrt__session_fail_call(
        session, call, refused, cut->code, cut->text,
        refused && cut->code == RPCRT_RESOURCE_EXHAUSTED);
}
