/*
 * Holds a stream's replies back while its session has no room for them: x_reply()
 * waits, and rpcrt_ctx_writable() returns less. room.h has the rule.
 */
#include "server/calls/stream.h"

#include "server/calls/codec.h"
#include "server/limits/room_parts.h"
#include "wire/protobuf/pack.h"

/* Return true if x_reply() may block for the sake of other calls. Code that relies
 * on not blocking is held back by rpcrt_ctx_writable() instead. [locked] */
static bool
may_await_room(const struct rpcrt__stream *stream)
{
    const struct rpcrt_ctx *ctx = stream->ctx;

    return stream->promised == 0 && stream->callback.fn == NULL &&
           !ctx->server->uses_event_loop &&
           (ctx->served->may_block || !rpcrt__server_is_entered(ctx->server));
}

void
rpcrt__stream_await_room(struct rpcrt__stream *stream, size_t size,
                         bool reserves)
{
    struct rpcrt_ctx *ctx = stream->ctx;

    rpcrt__stream_await_writable(stream);
    while (stream->failure.code == RPCRT_OK && may_await_room(stream) &&
           !rpcrt__room_ask(ctx->session, ctx->by_id.id, RPCRT__OUT, size,
                            reserves)) {
        rpcrt__stream_wait(stream);
        rpcrt__stream_await_writable(stream);
    }
}

void
rpcrt__stream_await_unpacked(struct rpcrt_ctx *ctx,
                             const ProtobufCMessage *message)
{
    struct rpcrt__error why;
    size_t size = 0;

    if (rpcrt__session_is_crowded(ctx->session) &&
        ctx->handling.build_code == RPCRT_OK &&
        rpcrt__codec_check(ctx, message, &rpcrt__no_dead_stack, &why) ==
            RPCRT_OK) {
        size = rpcrt__packed_size(message);
        size += ctx->input.json != 0 ? size / 3 : 0; /* for base64 */
    }
    pthread_mutex_lock(&ctx->session->lock);
    if (size > RPCRT__UNASKED_MAX) {
        rpcrt__stream_await_room(ctx->stream, size, true);
    } else {
        rpcrt__stream_await_writable(ctx->stream);
    }
    pthread_mutex_unlock(&ctx->session->lock);
}

/* Return true if a stream's past predicts its next reply, although its neighbours have
 * replies of `ahead` bytes. That needs proof, or a loan to cover a mistake. Output above
 * the line shows that streams are outgrowing their past. [locked] */
static bool
trusts_past(const struct rpcrt__stream *stream, size_t ahead)
{
    const struct rpcrt__fill fill = rpcrt__room_fill(stream->ctx->session);
    size_t line = rpcrt__fill_mark(&fill) + rpcrt__fill_step(&fill);

    return stream->n_sent > 0 && (stream->is_small || ahead <= fill.loan) &&
           rpcrt__fill_left(&fill, line) > 0;
}

/* Return the size of a large reply that another stream of the method has room reserved
 * for, or 0. Once the queues have drained, only grants show what is coming. [locked] */
static size_t
granted_size(const struct rpcrt_ctx *ctx)
{
    struct rpcrt__session *session = ctx->session;
    struct rpcrt__lines *lines = session->room.lines;

    if (lines == NULL || lines->reserved[RPCRT__OUT] <= RPCRT__UNASKED_MAX) {
        return 0;
    }
    RPCRT__EACH(struct rpcrt__claim, claim, node, &lines->others[IS_GRANTED])
    {
        const struct rpcrt_ctx *other =
            rpcrt__session_find_call(session, claim->call);

        if (claim->way == RPCRT__OUT && other != NULL &&
            other->served == ctx->served && other->stream != NULL &&
            other->stream->last_size > RPCRT__UNASKED_MAX) {
            return other->stream->last_size;
        }
    }
    return 0;
}

/* Guess the size of a stream's next reply. In a broadcast, the method's other streams
 * know better than this one's past. [locked] */
static size_t
guess_size(struct rpcrt__stream *stream)
{
    size_t ahead = rpcrt__room_message_ahead(stream->ctx);

    if (ahead == 0 && stream->n_sent == 0) {
        ahead = granted_size(stream->ctx);
    }
    if (ahead <= stream->last_size || trusts_past(stream, ahead)) {
        return stream->last_size;
    }
    stream->is_guessed_large |= ahead > RPCRT__UNASKED_MAX;
    return ahead;
}

/* Return true if other claims could be granted all the room that is free now, while an
 * event callback makes its reply. That reply can't wait, so it needs a grant of its own.
 * An unused grant is freed when the callback returns. [locked] */
static bool
may_be_overtaken(const struct rpcrt__stream *stream)
{
    return stream->ctx->session->room.n_claims > 0 &&
           stream->event_fn != NULL && rpcrt__stream_is_in_callback(stream);
}

/* Return how much of the `writable` bytes the session has room for. A callback asks
 * again before each reply, so an old promise doesn't bind. [locked] */
static size_t
promise(struct rpcrt__stream *stream, size_t writable)
{
    struct rpcrt_ctx *ctx = stream->ctx;
    bool needs_grant = may_be_overtaken(stream);
    bool is_tight;
    size_t guess;

    if (writable == 0 ||
        (!needs_grant && !rpcrt__session_is_crowded(ctx->session))) {
        return writable;
    }
    if (stream->is_promised && stream->callback.fn == NULL) {
        return stream->promised;
    }
    guess = guess_size(stream);
    is_tight = rpcrt__room_is_tight(ctx->session, writable + guess);
    if (!is_tight && (!needs_grant || guess <= RPCRT__UNASKED_MAX)) {
        return writable;
    }
    if (!rpcrt__room_ask(ctx->session, ctx->by_id.id, RPCRT__OUT, guess,
                         true)) {
        return 0;
    }
    guess = guess > RPCRT__UNASKED_MAX ? guess : RPCRT__UNASKED_MAX;
    return !is_tight || writable < guess ? writable : guess;
}

size_t
rpcrt_ctx_writable(struct rpcrt_ctx *ctx)
{
    struct rpcrt__stream *stream = ctx->stream;
    size_t writable = 0;

    if (!rpcrt__ctx_server_streams(ctx)) {
        return 0;
    }
    pthread_mutex_lock(&ctx->session->lock);
    if (stream->failure.code == RPCRT_OK) {
        writable = rpcrt__outflow_writable(&stream->out);
    }
    writable = promise(stream, writable);
    stream->promised = (uint32_t)writable;
    stream->is_promised = writable > 0;
    pthread_mutex_unlock(&ctx->session->lock);
    return writable;
}
