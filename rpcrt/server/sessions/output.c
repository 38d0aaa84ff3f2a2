/*
 * Queues the replies of a session's calls, for its protocol to send.
 */
#include "server/sessions/session.h"

#include "core/busy.h"
#include "server/calls/stream.h"
#include <string.h>

/* Return true if the stream has queued messages that its flow control window
 * holds back. */
static bool
is_held_back(const struct rpcrt_ctx *ctx)
{
    const struct rpcrt__outflow *out = &ctx->stream->out;

    return !rpcrt__list_empty(&out->pieces) &&
           !rpcrt__outflow_ready(out, false);
}

bool
rpcrt__ctx_has_output(const struct rpcrt_ctx *ctx)
{
    const struct rpcrt__stream *stream = ctx->stream;

    if (ctx->output.headers_state == RPCRT__HEADERS_DUE) {
        return true;
    }
    if (stream != NULL &&
        (stream->asks_for_body || rpcrt__inflow_owes(&stream->in))) {
        return true;
    }
    return !ctx->output.is_paused &&
           (stream == NULL
                ? rpcrt__ctx_has_reached(ctx, RPCRT__REPLY_READY)
                : rpcrt__outflow_ready(&stream->out, false) ||
                      (rpcrt__ctx_has_reached(ctx, RPCRT__REPLY_READY) &&
                       !is_held_back(ctx)));
}

size_t
rpcrt__ctx_output_size(const struct rpcrt_ctx *ctx)
{
    size_t size = rpcrt__ctx_reply_left(ctx);

    size += rpcrt__ctx_has_reached(ctx, RPCRT__REPLY_READY) &&
                    ctx->output.status != NULL
                ? ctx->output.status_size
                : 0;
    if (ctx->output.headers_state == RPCRT__HEADERS_DUE) {
        size += ctx->headers.encoded_size;
    }
    if (ctx->stream != NULL && !is_held_back(ctx)) {
        size += ctx->stream->out.queued;
    }
    return size;
}

bool
rpcrt__session_fail_call(struct rpcrt__session *session, uint64_t call,
                         bool refused, enum rpcrt_code code, const char *text,
                         bool is_busy)
{
    const struct rpcrt__status status = {
        .call = call,
        .refused = refused,
        .code = (uint8_t)code,
        .origin = RPCRT_ORIGIN_RUNTIME,
        .text = (const uint8_t *)text,
        .text_size = (uint32_t)strnlen(text, RPCRT_TEXT_SIZE),
        .details = (const uint8_t *)RPCRT__BUSY_DETAILS,
        .details_size = is_busy ? RPCRT__BUSY_DETAILS_SIZE : 0};

    return session->protocol->fail_call(session, &status);
}

void
rpcrt__session_refresh(struct rpcrt_ctx *ctx)
{
    bool queued = !rpcrt__list_empty(&ctx->outbox);
    bool due = !ctx->released && rpcrt__ctx_has_output(ctx);

    RPCRT__HOLDS(&ctx->session->lock);
    if (due && !queued) {
        rpcrt__list_append(&ctx->session->outbox, &ctx->outbox);
    } else if (queued && !due) {
        rpcrt__list_remove(&ctx->outbox);
    }
}

/* Count the call's reply against session_bytes_max instead of its request.
 * Returns false if the reply doesn't fit. */
static bool
charge(struct rpcrt__session *session, struct rpcrt_ctx *ctx,
       struct rpcrt__deferred *deferred)
{
    size_t size = ctx->output.size;

    if (size > ctx->charged &&
        !(ctx->served->is_health && size <= RPCRT__BUDGET_SMALL) &&
        !rpcrt__session_make_space(session, ctx, RPCRT__OUT,
                                   size - ctx->charged, deferred)) {
        return false;
    }
    ctx->output.stage = RPCRT__REPLY_CHARGED;
    rpcrt__room_add_reply(&session->room, size);
    rpcrt__session_charge(ctx, &ctx->charged, size);
    if (session->room.n_claims > 0) {
        rpcrt__room_use(session, ctx->by_id.id, RPCRT__OUT);
    }
    return true;
}

/* End the handler's ownership of a call, and queue its reply for sending. If
 * the reply exceeds session_bytes_max, fail the call instead. */
static void
queue(struct rpcrt_ctx *ctx, struct rpcrt__deferred *deferred)
{
    struct rpcrt__session *session = ctx->session;
    struct rpcrt__error why;

    rpcrt__ctx_await_callbacks(ctx);
    rpcrt__ctx_handled(ctx, deferred);
    if (ctx->released ||
        (ctx->output.may_hold_worker && !rpcrt__room_await_reply(ctx))) {
        return;
    }
    if (ctx->stream != NULL) {
        rpcrt__stream_close(ctx->stream);
    }
    if (charge(session, ctx, deferred)) {
        rpcrt__ctx_close_headers(ctx);
        ctx->output.stage = RPCRT__REPLY_READY;
        rpcrt__session_refresh(ctx);
        return;
    }
    (void)rpcrt__error_set(&why, RPCRT_RESOURCE_EXHAUSTED,
                           "replies that wait for this connection fill the "
                           "%zu bytes that the server keeps for it "
                           "(session_bytes_max)",
                           session->server->options.session_bytes_max);
    if (!rpcrt__ctx_abort(ctx, why.code, why.text, deferred)) {
        rpcrt__session_abort(session, "the client doesn't read its replies");
    }
}

static void
send_replies(struct rpcrt__session *session, struct rpcrt__list *replies,
             bool more, bool is_between_tasks)
{
    struct rpcrt__deferred deferred;
    struct rpcrt__list *node;
    struct rpcrt__list *following;

    rpcrt__deferred_init(&deferred);
    rpcrt__session_ref(session); /* the calls may hold the session's last
                                    references */
    pthread_mutex_lock(&session->lock);
    RPCRT__LIST_EACH(node, following, replies)
    {
        struct rpcrt_ctx *ctx =
            RPCRT__ELEMENT(node, struct rpcrt_ctx, task.node);

        if (ctx->session == session) {
            rpcrt__list_remove(node);
            queue(ctx, &deferred);
        }
    }
    session->protocol->send_and_unlock(session, more, is_between_tasks,
                                       &deferred);
    rpcrt__deferred_run(&deferred);
    rpcrt__session_unref(session);
}

void
rpcrt__session_send_replies(struct rpcrt__session *session,
                            struct rpcrt__list *replies, bool more)
{
    send_replies(session, replies, more, false);
}

static void
send_all_replies(struct rpcrt__list *replies, bool is_between_tasks)
{
    while (!rpcrt__list_empty(replies)) {
        const struct rpcrt_ctx *first =
            RPCRT__ELEMENT(replies->next, struct rpcrt_ctx, task.node);

        send_replies(first->session, replies, false,
                     is_between_tasks && !first->server->uses_event_loop);
    }
}

void
rpcrt__session_send_all_replies(struct rpcrt__list *replies)
{
    send_all_replies(replies, false);
}

void
rpcrt__session_finish_tasks(struct rpcrt__list *replies)
{
    send_all_replies(replies, true);
}

void
rpcrt__session_send_reply(struct rpcrt_ctx *ctx)
{
    struct rpcrt__list replies;

    rpcrt__list_init(&replies);
    rpcrt__list_append(&replies, &ctx->task.node);
    /* NOLINTNEXTLINE(*.StackAddressEscape): this empties the list */
    rpcrt__session_send_replies(ctx->session, &replies, false);
}
