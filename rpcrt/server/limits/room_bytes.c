/*
 * Keeps the accounts of a session's bytes. Those above its limit come out of the
 * server's overdraft, and then out of its loans: see room.h.
 */
#include "server/limits/room_parts.h"

/* -- what is left ---------------------------------------------------------- */

/* Return how much more the session may borrow. */
static size_t
loan_left(const struct rpcrt__session *session)
{
    const struct rpcrt_server *server = session->server;
    const struct rpcrt_server_options *options = &server->options;
    size_t lent = atomic_load(&server->loans.used);
    size_t left = less(server->loans.max, lent);

    if (!rpcrt__room_is_read(&session->room) ||
        atomic_load(&server->recalls_loans)) {
        return 0;
    }
    if (options->server_bytes_max > 0) {
        left = least(left, less(options->server_bytes_max,
                                lent + atomic_load(&server->stream_bytes)));
    }
    if (rpcrt__has_budget(server)) { /* above half, it rejects large calls */
        left = least(left, less(options->memory_bytes_max / 2,
                                rpcrt__budget_used(server)));
    }
    return left;
}

static size_t
overdraft_left(const struct rpcrt_server *server)
{
    size_t used = atomic_load(&server->overdraft.used);

    return server->overdraft.max - used;
}

struct rpcrt__fill
rpcrt__room_fill(const struct rpcrt__session *session)
{
    const struct rpcrt__room *room = &session->room;
    size_t in = input_of(session);

    return (struct rpcrt__fill){
        .limit = limit_of(session),
        .ceiling = limit_of(session) + room->overdrawn +
                   overdraft_left(session->server),
        .held = {in + reserved(room, RPCRT__IN),
                 session->bytes - in + reserved(room, RPCRT__OUT)},
        .stalled = room->stalled,
        .loan = room->borrowed + loan_left(session),
        .largest = session->server->options.message_size_max};
}

/* -- borrowing and repaying ------------------------------------------------ */

/* Move up to `size` bytes from a fund to a session's `*debt`. Returns how many are
 * still missing. */
static size_t
draw(struct rpcrt__fund *fund, size_t *debt, size_t size)
{
    size_t used = atomic_load(&fund->used);
    size_t got;

    do {
        got = least(size, fund->max - used);
    } while (!atomic_compare_exchange_weak(&fund->used, &used, used + got));
    *debt += got;
    return size - got;
}

/* Lower a session's `*debt` to at most `needed`. */
static void
settle(struct rpcrt__fund *fund, size_t *debt, size_t needed)
{
    if (*debt > needed) {
        atomic_fetch_sub(&fund->used, *debt - needed);
        *debt = needed;
    }
}

void
rpcrt__room_repay(struct rpcrt__session *session)
{
    struct rpcrt__room *room = &session->room;
    size_t excess = less(session->bytes, limit_of(session));

    settle(&session->server->overdraft, &room->overdrawn, excess);
    settle(&session->server->loans, &room->borrowed, excess - room->overdrawn);
}

bool
rpcrt__room_overdraw(struct rpcrt__session *session, enum rpcrt__way way,
                     size_t more)
{
    struct rpcrt_server *server = session->server;
    struct rpcrt__room *room = &session->room;
    bool may_borrow =
        way == RPCRT__OUT || input_of(session) + more <= limit_of(session);
    size_t missing =
        draw(&server->overdraft, &room->overdrawn,
             session->bytes + more - rpcrt__session_bytes_max(session));

    if (missing > 0 && may_borrow && missing <= loan_left(session)) {
        missing = draw(&server->loans, &room->borrowed, missing);
    }
    if (missing > 0) {
        rpcrt__room_repay(session);
        return false;
    }
    rpcrt__room_keep_ticking(
        session); /* to repay, even if the message fails after all */
    return true;
}

/* -- recalling loans ------------------------------------------------------- */

/* End the newest calls with more than `size` bytes of output, until the loan is at
 * most `kept`. */
static void
end_calls(struct rpcrt__session *session, size_t size, size_t kept,
          struct rpcrt__deferred *deferred)
{
    struct rpcrt__list *node = session->live.prev;

    while (session->room.borrowed > kept && node != &session->live) {
        struct rpcrt_ctx *ctx = RPCRT__ELEMENT(node, struct rpcrt_ctx, live);

        node = node->prev;
        if ((rpcrt__ctx_has_reached(ctx, RPCRT__REPLY_CHARGED) &&
             ctx->charged > size) ||
            (ctx->stream != NULL && ctx->stream->out.queued > size)) {
            rpcrt__session_evict(ctx, deferred);
            rpcrt__session_delay_send(session, 0);
        }
    }
}

void
rpcrt__room_recall(struct rpcrt__session *session, size_t kept,
                   struct rpcrt__deferred *deferred)
{
    struct rpcrt__room *room = &session->room;

    /* Other sessions may have repaid their overdrafts since this one borrowed. */
    (void)draw(&session->server->overdraft, &room->overdrawn, room->borrowed);
    rpcrt__room_repay(session);
    end_calls(session, RPCRT__UNASKED_MAX, kept, deferred);
    end_calls(session, 0, kept, deferred);
}

/* The timer does the work, because no thread may hold two sessions' locks. */
bool
rpcrt__loans_give_way(const struct rpcrt__session *session)
{
    struct rpcrt_server *server = session->server;

    if (atomic_load(&server->loans.used) <= session->room.borrowed) {
        return atomic_load(&server->recalls_loans);
    }
    atomic_store(&server->recalls_loans, true);
    rpcrt__server_wake(server, rpcrt__now_ns());
    return true;
}

void
rpcrt__loans_tick(struct rpcrt_server *server)
{
    struct rpcrt__deferred deferred;

    if (!atomic_load(&server->recalls_loans)) {
        return;
    }
    rpcrt__deferred_init(&deferred);
    pthread_mutex_lock(&server->lock);
    RPCRT__EACH(struct rpcrt__session, session, node, &server->sessions)
    {
        pthread_mutex_lock(&session->lock);
        if (session->room.borrowed > 0) {
            rpcrt__room_recall(session, 0, &deferred);
        }
        pthread_mutex_unlock(&session->lock);
    }
    pthread_mutex_unlock(&server->lock);
    rpcrt__deferred_run(&deferred); /* only this frees the memory */
    atomic_store(&server->recalls_loans, false);
}

/* -- counting -------------------------------------------------------------- */

void
rpcrt__room_set_stalled(struct rpcrt_ctx *ctx, size_t bytes)
{
    size_t held = bytes_of(ctx);

    bytes = bytes < held ? bytes : held;
    ctx->session->room.stalled += bytes - ctx->stall.bytes;
    ctx->stall.bytes = bytes;
    if (held == 0) {
        ctx->stall = (struct rpcrt__stall){.bytes = 0};
    }
}

void
rpcrt__room_count(struct rpcrt_ctx *ctx)
{
    struct rpcrt__session *session = ctx->session;
    struct rpcrt__room *room = &session->room;

    RPCRT__HOLDS(&session->lock);
    rpcrt__room_keep_ticking(session);
    rpcrt__room_repay(session);
    rpcrt__room_set_stalled(ctx, ctx->stall.bytes);
    for (unsigned way = RPCRT__IN; way <= RPCRT__OUT; way++) {
        struct rpcrt__claim *claim =
            rpcrt__claim_find(room, ctx->by_id.id, way);

        if (claim != NULL && claim->state == KEEPS_OUT) {
            rpcrt__claim_line_up(session, claim);
        }
    }
    rpcrt__room_serve(session);
}
