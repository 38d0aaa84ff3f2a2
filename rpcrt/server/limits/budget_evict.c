/*
 * Takes memory back from slow clients while memory_bytes_max rejects calls. The
 * timer scans the sessions only after a rejection, so that calls needn't read
 * the clock. A unary call that waits for its handler is never ended.
 */
#include "server/sessions/session.h"

#include "server/calls/stream.h"

#define SCAN_NS (500 * RPCRT__MS)
/* How long a client may be stalled, or hold over half of the budget. */
#define PATIENCE_NS (5000 * RPCRT__MS)
/* How long the scans continue after a rejection. */
#define WATCH_NS (2 * PATIENCE_NS)
#define LOG_INTERVAL_NS (5000 * RPCRT__MS)
/* The bytes that a connection must transfer to show progress. A ping has
 * fewer. */
#define PROGRESS_SIZE 4096u

#define WHY                                                                    \
    "the client is slow, and holds memory that other calls need "              \
    "(memory_bytes_max)"

/* -- what a session holds [session's lock] --------------------------------- */

/* Return true if the call has a message that the client has yet to complete, or
 * to read. */
static bool
awaits_client(const struct rpcrt_ctx *ctx)
{
    return ctx->unfinished > 0 ||
           rpcrt__ctx_has_reached(ctx, RPCRT__REPLY_READY) ||
           (ctx->handled && ctx->output.may_hold_worker) ||
           (ctx->stream != NULL && ctx->stream->out.queued > 0);
}

/* Return the call's bytes if the client decides how long they stay, or else 0. */
static size_t
bytes_of(const struct rpcrt_ctx *ctx)
{
    if (ctx->stream != NULL) {
        return atomic_load(&ctx->budgeted) + ctx->stream->charged;
    }
    return awaits_client(ctx) ? atomic_load(&ctx->budgeted) : 0;
}

struct holdings {
    size_t bytes;
    /* A number that changes when the client sends or reads something that the
     * server waits for; 0: the server waits for nothing. */
    uint64_t progress;
};

static struct holdings
holdings_of(struct rpcrt__session *session)
{
    size_t sending = atomic_load(&session->budget.sending);
    struct holdings holdings = {sending + session->bodies,
                                sending + session->bodies};

    RPCRT__EACH(struct rpcrt_ctx, ctx, live, &session->live)
    {
        holdings.bytes += bytes_of(ctx);
        if (awaits_client(ctx)) {
            holdings.progress +=
                ctx->by_id.id + ctx->unfinished + ctx->output.sent +
                (ctx->stream != NULL ? ctx->stream->out_moved : 0);
        }
    }
    /* A large message takes long on a slow link, so count its parts too. */
    if (sending + session->unfinished > 0) {
        holdings.progress += session->protocol->moved(session) / PROGRESS_SIZE;
    }
    return holdings;
}

/* -- evicting [session's lock] --------------------------------------------- */

static void
end_call(struct rpcrt_ctx *ctx, struct rpcrt__deferred *deferred)
{
    static const struct rpcrt__error why = {.code = RPCRT_RESOURCE_EXHAUSTED,
                                            .text = WHY};

    if (ctx->stream != NULL
            ? !rpcrt__stream_abort(ctx->stream, &why, deferred)
            : !rpcrt__ctx_abort(ctx, why.code, why.text, deferred)) {
        rpcrt__session_abort(ctx->session, WHY);
    }
}

/* End calls of at least `size_min` bytes, newest first, until `wanted` bytes are
 * freed. With `stalled`, end only those that wait for the client. Returns the
 * bytes freed. */
static size_t
end_calls(struct rpcrt__session *session, size_t wanted, size_t size_min,
          bool stalled, struct rpcrt__deferred *deferred)
{
    struct rpcrt__list *node = session->live.prev;
    size_t freed = 0;

    while (node != &session->live && freed < wanted) {
        struct rpcrt_ctx *ctx = RPCRT__ELEMENT(node, struct rpcrt_ctx, live);
        size_t size = bytes_of(ctx);

        node = node->prev;
        if (size >= size_min && (!stalled || awaits_client(ctx))) {
            freed += size;
            end_call(ctx, deferred);
        }
    }
    return freed;
}

/* Free `wanted` bytes of a session, or with `stalled` all that wait for the
 * client. Returns the bytes freed. */
static size_t
evict(struct rpcrt__session *session, size_t wanted, bool stalled,
      struct rpcrt__deferred *deferred)
{
    size_t sending = atomic_load(&session->budget.sending);
    size_t freed = session->bodies;

    rpcrt__server_log(session->server, RPCRT_LOG_WARNING,
                      "calls ended: peer=%s reason=\"%s\"", session->address,
                      WHY);
    if (freed > 0) {
        (void)session->protocol->drop_held(session);
    }
    if (freed < wanted) {
        freed += end_calls(session, wanted - freed, RPCRT__BUDGET_SMALL,
                           stalled, deferred);
    }
    if (freed < wanted) {
        freed += end_calls(session, wanted - freed, 1, stalled, deferred);
    }
    /* Only closing the connection frees the messages that it is sending. */
    if (freed < wanted && sending > RPCRT__BUDGET_SMALL) {
        rpcrt__session_abort(session, WHY);
        freed += sending;
    }
    rpcrt__session_send(session, deferred);
    return freed;
}

/* -- scanning -------------------------------------------------------------- */

struct scan {
    struct rpcrt__rejections rejections;
    uint64_t now_ns;
    bool is_first; /* what earlier scans saw is outdated */
    size_t used;   /* less what this scan has freed */
};

/* Return true if a call of another connection was rejected lately. A client's
 * new calls are no reason to end its older ones that make progress. */
static bool
hinders_others(const struct rpcrt__session *session, const struct scan *scan)
{
    uint64_t ns = scan->rejections.peer != session->peer
                      ? scan->rejections.last_ns
                      : scan->rejections.other_ns;

    return ns != 0 && scan->now_ns < ns + WATCH_NS;
}

/* [session's lock] */
static void
scan_session(struct rpcrt__session *session, struct scan *scan,
             struct rpcrt__deferred *deferred)
{
    struct rpcrt__budget_user *user = &session->budget;
    size_t half = session->server->options.memory_bytes_max / 2;
    struct holdings holdings = holdings_of(session);
    size_t freed;

    if (scan->is_first || holdings.progress == 0 ||
        holdings.progress != user->progress) {
        user->progress = holdings.progress;
        user->stalled_ns = scan->now_ns;
    }
    if (holdings.bytes <= half) {
        user->greedy_ns = 0;
    } else if (scan->is_first || user->greedy_ns == 0) {
        user->greedy_ns = scan->now_ns;
    }
    if (holdings.bytes <= RPCRT__BUDGET_SMALL ||
        rpcrt__budget_fits(session->server, scan->used,
                           scan->rejections.wanted)) {
        return;
    }
    if (user->stalled_ns + PATIENCE_NS <= scan->now_ns) {
        freed = evict(session, SIZE_MAX, true, deferred);
    } else if (user->greedy_ns != 0 &&
               user->greedy_ns + PATIENCE_NS <= scan->now_ns &&
               hinders_others(session, scan)) {
        freed = evict(session, holdings.bytes - half / 2, false, deferred);
    } else {
        return;
    }
    user->stalled_ns = scan->now_ns;
    user->greedy_ns = 0;
    scan->used -= freed < scan->used ? freed : scan->used;
}

/* Return the latest rejections, and log them if a warning is due. */
static struct rpcrt__rejections
take_rejections(struct rpcrt_server *server, uint64_t now_ns)
{
    struct rpcrt__budget *budget = &server->budget;
    struct rpcrt__rejections rejections;
    bool is_due = now_ns >= budget->log_ns;

    pthread_mutex_lock(&server->pool_lock);
    rejections = budget->rejections;
    if (is_due) {
        budget->rejections.n_unlogged = 0;
    }
    pthread_mutex_unlock(&server->pool_lock);
    if (is_due && rejections.n_unlogged > 0) {
        budget->log_ns = now_ns + LOG_INTERVAL_NS;
        rpcrt__server_log(server, RPCRT_LOG_WARNING,
                          "calls rejected: count=%u reason=\"calls fill the "
                          "%zu bytes that the server keeps for them "
                          "(memory_bytes_max)\"",
                          rejections.n_unlogged,
                          server->options.memory_bytes_max);
    }
    return rejections;
}

uint64_t
rpcrt__budget_tick(struct rpcrt_server *server, uint64_t now_ns,
                   struct rpcrt__deferred *deferred)
{
    struct rpcrt__budget *budget = &server->budget;
    struct scan scan = {.rejections = take_rejections(server, now_ns),
                        .now_ns = now_ns,
                        .is_first = budget->scan_ns == 0,
                        .used = rpcrt__budget_used(server)};

    RPCRT__HOLDS(&server->lock);
    if (scan.rejections.last_ns == 0 ||
        now_ns >= scan.rejections.last_ns + WATCH_NS) {
        budget->scan_ns = 0;
        return RPCRT__NEVER;
    }
    if (scan.is_first || now_ns >= budget->scan_ns + SCAN_NS) {
        budget->scan_ns = now_ns;
        RPCRT__EACH(struct rpcrt__session, session, node, &server->sessions)
        {
            pthread_mutex_lock(&session->lock);
            if (session->state == RPCRT__SESSION_UP) {
                scan_session(session, &scan, deferred);
            }
            pthread_mutex_unlock(&session->lock);
        }
    }
    return budget->scan_ns + SCAN_NS;
}
