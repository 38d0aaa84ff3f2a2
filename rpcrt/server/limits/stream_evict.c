/*
 * Chooses the streams that fail when a session reaches session_bytes_max. The
 * call that needs the next byte is usually a healthy one, since stalled streams
 * have long stopped asking. room.c has made it wait if that could help.
 */
#include "server/sessions/session.h"
#include "server/calls/stream.h"

enum rpcrt_code
rpcrt__stream_bytes_error(const struct rpcrt_ctx *ctx,
                          struct rpcrt__error *ret_why)
{
    return rpcrt__error_set(ret_why, RPCRT_RESOURCE_EXHAUSTED,
                            "%s: messages that wait fill the %zu bytes "
                            "that the server keeps for a connection "
                            "(session_bytes_max)",
                            ctx->served->method->path,
                            ctx->server->options.session_bytes_max);
}

/* Return the bytes that a stream holds, with its request, or 0 unless messages
 * wait in it. */
static size_t
waiting_bytes(const struct rpcrt_ctx *ctx)
{
    size_t size = ctx != NULL && ctx->stream != NULL
                      ? ctx->stream->in.buffered + ctx->stream->out.queued
                      : 0;

    return size > 0 ? size + ctx->charged : 0;
}

/* Return when the stream's fuller direction last moved. */
static uint64_t
last_move(const struct rpcrt__stream *stream)
{
    return stream->in.buffered > stream->out.queued ? stream->in_moved
                                                    : stream->out_moved;
}

static bool
has_share(const struct rpcrt_ctx *ctx)
{
    return waiting_bytes(ctx) >
           ctx->server->options.session_bytes_max / 2 / ctx->session->n_live;
}

bool
rpcrt__stream_is_quiet(const struct rpcrt_ctx *ctx, uint64_t n_moves)
{
    return has_share(ctx) && last_move(ctx->stream) <= n_moves;
}

/* Return the stream that has stalled longest, among those with at least half an
 * equal share of the limit. Returns NULL if unary calls hold most of the bytes. */
static struct rpcrt_ctx *
find_victim(struct rpcrt__session *session)
{
    struct rpcrt_ctx *victim = NULL;
    size_t total = 0;

    RPCRT__EACH(struct rpcrt_ctx, ctx, live, &session->live)
    {
        /* A stream may hold only its request because its reply waits for room. */
        if (ctx->stream != NULL) {
            total += waiting_bytes(ctx) > 0 ? waiting_bytes(ctx) : ctx->charged;
        }
        if (has_share(ctx) &&
            (victim == NULL ||
             last_move(ctx->stream) < last_move(victim->stream))) {
            victim = ctx;
        }
    }
    return total > session->bytes / 2 ? victim : NULL;
}

void
rpcrt__session_evict(struct rpcrt_ctx *ctx, struct rpcrt__deferred *deferred)
{
    struct rpcrt__session *session = ctx->session;
    struct rpcrt__deferred own;
    struct rpcrt__error why;

    rpcrt__deferred_init(&own);
    (void)rpcrt__stream_bytes_error(ctx, &why);
    if (ctx->stream != NULL
            ? !rpcrt__stream_abort(ctx->stream, &why, &own)
            : !rpcrt__ctx_abort(ctx, why.code, why.text, &own)) {
        rpcrt__session_abort(session, "the client doesn't read its replies");
    }
    /* Leave the cancel callback to the timer: this thread may be in another call's
     * x_reply(), and hold one of the program's locks that the callback takes. */
    rpcrt__list_move(&own.notify, &session->pending_cancels);
    rpcrt__list_move(&own.recycle, &deferred->recycle);
    rpcrt__session_wake(session, rpcrt__now_ns());
}

bool
rpcrt__streams_evict(struct rpcrt__session *session,
                     const struct rpcrt_ctx *asking, enum rpcrt__way way,
                     size_t more, struct rpcrt__deferred *deferred)
{
    size_t max = session->server->options.session_bytes_max;

    RPCRT__HOLDS(&session->lock);
    /* Evict nobody for a call that would hold most of the bytes itself. */
    if (waiting_bytes(asking) + more > max / 2) {
        return more <= max && rpcrt__room_overdraw(session, way, more);
    }
    while (session->bytes + more > rpcrt__session_bytes_max(session)) {
        struct rpcrt_ctx *victim =
            session->room.stalled > 0 ? find_victim(session) : NULL;

        if (victim == NULL || victim->stall.bytes == 0) {
            if (rpcrt__room_overdraw(session, way, more)) {
                break;
            }
            victim = find_victim(session);
        }
        if (victim == NULL || victim == asking) {
            return false;
        }
        rpcrt__session_evict(victim, deferred);
    }
    return true;
}
