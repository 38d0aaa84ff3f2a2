/*
 * Makes a unary call wait for its reply's room: before its handler, or with the
 * finished reply on its worker. See room.h.
 */
#include "server/limits/room_parts.h"

#include "core/held.h"

/* Return the size of a reply of the call's method that is waiting for this connection
 * now, if it is large or such replies fill half the limit. Otherwise return 0. */
static size_t
reply_ahead(const struct rpcrt_ctx *ctx)
{
    size_t total = 0;

    RPCRT__EACH(struct rpcrt_ctx, each, live, &ctx->session->live)
    {
        size_t size = rpcrt__ctx_has_reached(each, RPCRT__REPLY_CHARGED)
                          ? each->charged
                          : 0;

        if (each->stream != NULL && each->stream->out.queued > 0) {
            size = each->stream->last_size;
        }
        if (each->served == ctx->served &&
            (size > RPCRT__UNASKED_MAX ||
             (total += size) > limit_of(ctx->session) / 2)) {
            return size;
        }
    }
    return 0;
}

/* Remember if the method has nothing large, or each small message would walk all calls. */
size_t
rpcrt__room_message_ahead(const struct rpcrt_ctx *ctx)
{
    struct rpcrt__room *room = &ctx->session->room;
    size_t ahead = room->small_method != ctx->served ? reply_ahead(ctx) : 0;

    if (ahead <= RPCRT__UNASKED_MAX) {
        room->small_method = ctx->served;
    }
    return ahead;
}

/* Return the likely size of a unary call's reply if it has no room now, or else 0. Only
 * real bytes decide, so that grants can't keep a line alive. Later calls may therefore
 * have taken the room of a `granted` one, which then waits again, except by rule 5. */
static size_t
unfitting_reply(const struct rpcrt_ctx *ctx, const struct rpcrt__claim *granted)
{
    const struct rpcrt__session *session = ctx->session;
    const struct rpcrt__fill fill = rpcrt__room_fill(session);
    size_t step = rpcrt__fill_step(&fill);
    size_t level = rpcrt__fill_mark(&fill) + (granted != NULL ? step : 0);
    size_t size;

    if (ctx->released || session->room.replies <= step ||
        (granted != NULL && granted->reserved == 0)) {
        return 0;
    }
    size = reply_ahead(ctx);
    return size > less(level, session->bytes - fill.stalled) ? size : 0;
}

bool
rpcrt__room_parks(struct rpcrt_ctx *ctx)
{
    struct rpcrt__session *session = ctx->session;
    struct rpcrt__claim *claim = NULL;
    struct rpcrt__claim *granted;
    size_t size;

    /* A single worker keeps the calls in order. */
    if (ctx->stream != NULL || ctx->handling.is_shed ||
        ctx->server->options.workers_max == 1) {
        return false;
    }
    pthread_mutex_lock(&session->lock);
    granted = rpcrt__claim_find(&session->room, ctx->by_id.id, RPCRT__OUT);
    size = unfitting_reply(ctx, granted);
    if (size > 0) {
        rpcrt__claim_drop(session, granted);
        claim = rpcrt__claim_new(session, ctx->by_id.id, RPCRT__OUT, size);
    }
    if (claim != NULL) {
        if (ctx->task.started_ns == 0) { /* non-blocking: go on on a worker */
            ctx->handling.queued_ns = rpcrt__now_ns();
            ctx->task.lane = &ctx->served->worker_lane;
            ctx->task.client = &session->waits_for.worker;
        }
        rpcrt__turns_step_back(ctx);
        rpcrt__claim_line_up(session, claim);
        rpcrt__room_serve(session);
    }
    pthread_mutex_unlock(&session->lock);
    return claim != NULL;
}

bool
rpcrt__room_await_reply(struct rpcrt_ctx *ctx)
{
    struct rpcrt__session *session = ctx->session;
    struct rpcrt__room *room = &session->room;
    uint64_t call = ctx->by_id.id;
    size_t size = less(ctx->output.size, ctx->charged);
    struct rpcrt__fill fill;
    struct rpcrt__claim *claim;
    bool fits;

    RPCRT__HOLDS(&session->lock);
    rpcrt__claim_drop(
        session,
        rpcrt__claim_find(room, call, RPCRT__OUT)); /* that was a guess */
    fill = rpcrt__room_fill(session);
    /* Use the overdraft too, but leave a step to what can't wait. Take no loan yet,
     * because a peer that pauses would lose it. */
    fits =
        rpcrt__fill_admits(&fill, RPCRT__OUT, size, false) ||
        size <= rpcrt__fill_left(&fill, fill.ceiling - rpcrt__fill_step(&fill));
    if ((fits && !rpcrt__room_holds_worker(room)) || size == 0 ||
        ctx->output.size > fill.limit ||
        (claim = rpcrt__claim_new(session, call, RPCRT__OUT, size)) == NULL) {
        return true;
    }
    rpcrt__claim_jump_line(session, claim);
    rpcrt__room_serve(session);
    while (is_waiting(rpcrt__claim_find(room, call, RPCRT__OUT))) {
        (void)rpcrt__send_or_wait(&session->notified, &session->lock,
                                  RPCRT__NEVER);
    }
    return rpcrt__session_find_call(session, call) != NULL;
}
