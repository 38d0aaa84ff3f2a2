/*
 * A server's HTTP sessions: the functions through which the transport opens calls
 * and fetches their output, and the protocol's table. http/runtime/server_link.h has the
 * rules.
 */
#include "http/runtime/session.h"

#include "http/runtime/server_link.h"
#include "server/calls/stream.h"
#include "server/sessions/session.h"
#include "wire/status.h"

struct rpcrt__http_session {
    struct rpcrt__session base;
    /* The calls to run next. It belongs to the transport's thread, not to the lock. */
    struct rpcrt__ready ready;
};

static struct rpcrt__http_session *
http_session_of(struct rpcrt__session *base)
{
    return RPCRT__ELEMENT(base, struct rpcrt__http_session, base);
}

/* -- sessions -------------------------------------------------------------- */

static struct rpcrt__served *
find(void *arg, const char *path, size_t size,
     const struct rpcrt_method **ret_method)
{
    struct rpcrt__served *served =
        rpcrt__server_find(((struct rpcrt__port *)arg)->server, path, size);

    *ret_method = served == NULL ? NULL : served->method;
    return served;
}

static struct rpcrt__http_session *
join(void *arg, uint64_t peer, uint32_t metadata_size_max, bool serial)
{
    struct rpcrt__session *base =
        rpcrt__server_session(((struct rpcrt__port *)arg)->server, peer);

    if (base == NULL) {
        return NULL;
    }
    base->metadata_size_max = metadata_size_max; /* it has no calls yet */
    pthread_mutex_lock(&base->lock);
    base->ends_in_response = serial;
    pthread_mutex_unlock(&base->lock);
    return http_session_of(base);
}

/* Drop the transport's reference to a session. First run the calls left in
 * session->ready, because even a cancelled call must run in order to end. */
static void
leave(struct rpcrt__http_session *session)
{
    rpcrt__session_run(&session->base, &session->ready, false);
    rpcrt__session_unref(&session->base);
}

static bool
is_revoked(const struct rpcrt__http_session *session)
{
    return atomic_load(&session->base.revoked);
}

static bool
is_for_probes(const struct rpcrt__http_session *session)
{
    return rpcrt__session_is_for_probes(&session->base);
}

/* -- requests -------------------------------------------------------------- */

static enum rpcrt_code
open_call(struct rpcrt__http_session *session, struct rpcrt__served *served,
          const struct rpcrt__call_open *open, struct rpcrt__error *ret_why)
{
    struct rpcrt_server *server = session->base.server;
    struct rpcrt__deferred deferred;
    enum rpcrt_code code = RPCRT_UNAVAILABLE;

    rpcrt__deferred_init(&deferred);
    pthread_mutex_lock(&session->base.lock);
    if (session->base.state == RPCRT__SESSION_UP) {
        if (session->base.aged && session->base.ends_in_response) {
            rpcrt__session_restart_grace(&session->base);
        }
        code = rpcrt__session_open_call(&session->base, served, open,
                                        &session->ready, &deferred, ret_why);
    } else if (is_revoked(session)) {
        (void)rpcrt__error_set(ret_why, code, RPCRT__REVOKED("client"));
    } else {
        (void)rpcrt__error_shutdown(ret_why);
    }
    rpcrt__room_use(&session->base, open->call, RPCRT__IN);
    rpcrt__intake_count(&session->base, &session->ready.intake);
    pthread_mutex_unlock(&session->base.lock);
    if (code == RPCRT_OK) {
        atomic_fetch_add(&server->counters.calls_started, 1);
    } else {
        rpcrt__session_refused(&session->base, served, open, ret_why);
    }
    rpcrt__deferred_run(&deferred);
    return code;
}

static void
refused(void *arg, const struct rpcrt__refusal *refusal)
{
    rpcrt__server_refused(((struct rpcrt__port *)arg)->server, refusal);
}

static bool
take_data(struct rpcrt__http_session *session, const struct rpcrt__data *data)
{
    struct rpcrt__deferred deferred;
    struct rpcrt__error error;
    enum rpcrt_code code;

    rpcrt__deferred_init(&deferred);
    pthread_mutex_lock(&session->base.lock);
    code = rpcrt__session_data(&session->base, data, &session->ready, &deferred,
                               &error);
    if (data->starts && session->base.room.n_claims > 0) {
        rpcrt__room_use(&session->base, data->call, RPCRT__IN);
    }
    pthread_mutex_unlock(&session->base.lock);
    rpcrt__deferred_run(&deferred);
    return code == RPCRT_OK;
}

static void
cancel(struct rpcrt__http_session *session, uint64_t call, enum rpcrt_code code,
       const char *text)
{
    struct rpcrt__deferred deferred;

    rpcrt__deferred_init(&deferred);
    pthread_mutex_lock(&session->base.lock);
    rpcrt__session_cancel(&session->base, call, code, text, &deferred);
    pthread_mutex_unlock(&session->base.lock);
    rpcrt__deferred_run(&deferred);
}

static bool
ask(struct rpcrt__http_session *session, uint64_t call, size_t size,
    bool reserves)
{
    size_t max = session->base.server->options.session_bytes_max;
    bool goes;

    if (!reserves && !rpcrt__session_is_crowded(&session->base) &&
        size <= max / 8) {
        return true;
    }
    pthread_mutex_lock(&session->base.lock);
    goes = rpcrt__room_ask(&session->base, call, RPCRT__IN, size, reserves);
    pthread_mutex_unlock(&session->base.lock);
    return goes;
}

static bool
ask_for_turn(struct rpcrt__http_session *session, uint64_t call)
{
    bool goes;

    pthread_mutex_lock(&session->base.lock);
    goes = rpcrt__room_ask(&session->base, call, RPCRT__TURN, 1, true);
    pthread_mutex_unlock(&session->base.lock);
    return goes;
}

static uint64_t
next_granted(struct rpcrt__http_session *session)
{
    uint64_t call = 0;
    size_t size;

    pthread_mutex_lock(&session->base.lock);
    (void)rpcrt__room_next_notice(&session->base, &call, &size);
    pthread_mutex_unlock(&session->base.lock);
    return call;
}

static void
set_congested(struct rpcrt__http_session *session, bool is_congested)
{
    rpcrt__room_set_congested(&session->base.room, is_congested);
}

static void
resume_output(struct rpcrt__http_session *session, uint64_t call)
{
    struct rpcrt_ctx *ctx;

    pthread_mutex_lock(&session->base.lock);
    ctx = rpcrt__session_find_call(&session->base, call);
    if (ctx != NULL) {
        ctx->output.is_paused = false;
        rpcrt__session_refresh(ctx);
    }
    pthread_mutex_unlock(&session->base.lock);
}

static void
run(struct rpcrt__http_session *session, size_t held)
{
    pthread_mutex_lock(&session->base.lock);
    if (session->base.held != held &&
        session->base.state == RPCRT__SESSION_UP) {
        rpcrt__session_set_held(&session->base, held, held);
    }
    session->base.received_ns = rpcrt__now_ns();
    session->base.read_ns = 0;
    pthread_mutex_unlock(&session->base.lock);
    rpcrt__session_run(&session->base, &session->ready, false);
    session->ready.n_immediate = 0;
}

/* -- replies --------------------------------------------------------------- */

/* Fill output->data with the rest of a stream's next message, or of the single
 * reply. Returns true if the call ends after this data. */
static bool
fill_output_data(struct rpcrt_ctx *ctx, struct rpcrt__call_output *output)
{
    struct rpcrt__data *data = &output->data;

    if (!rpcrt__ctx_server_streams(ctx)) {
        if (rpcrt__ctx_has_reached(ctx, RPCRT__REPLY_READY) &&
            ctx->result.code == RPCRT_OK) {
            data->starts = !rpcrt__ctx_has_reached(ctx, RPCRT__REPLY_STARTED);
            data->message_size = ctx->output.size;
            data->size = ctx->output.size - ctx->output.sent;
            data->bytes = ctx->output.bytes + ctx->output.sent;
            output->share = ctx->arena.share;
        }
        return rpcrt__ctx_has_reached(ctx, RPCRT__REPLY_READY);
    }
    output->piece = rpcrt__outflow_next(&ctx->stream->out);
    if (output->piece != NULL) {
        data->starts = !output->piece->started;
        data->message_size = output->piece->size;
        data->size = output->piece->size - output->piece->done;
        data->bytes = output->piece->bytes + output->piece->done;
        output->share = output->piece->share;
    }
    return rpcrt__ctx_has_reached(ctx, RPCRT__REPLY_READY) &&
           rpcrt__list_empty(&ctx->stream->out.pieces);
}

static void
fill_output(struct rpcrt_ctx *ctx, struct rpcrt__call_output *output)
{
    *output =
        (struct rpcrt__call_output){.ctx = ctx, .data.call = ctx->by_id.id};
    output->is_lossy = atomic_load(&ctx->is_lossy);
    ctx->is_output_lent = true;
    if (ctx->output.headers_state == RPCRT__HEADERS_DUE) {
        ctx->output.headers_state = RPCRT__HEADERS_DONE;
        output->headers = &ctx->headers;
        output->http_status = ctx->output.http_status;
        output->flushes_headers = ctx->output.flushes_headers;
    }
    if (ctx->stream != NULL &&
        (ctx->stream->asks_for_body || rpcrt__inflow_owes(&ctx->stream->in))) {
        ctx->stream->asks_for_body = false;
        output->window = rpcrt__inflow_grant(&ctx->stream->in);
    }
    output->data.ends = !ctx->output.is_paused && fill_output_data(ctx, output);
    if (!output->data.ends) {
        return;
    }
    if (ctx->output.status != NULL) {
        rpcrt__read_status(ctx->output.status, &output->status);
    } else {
        output->status.code = (uint8_t)ctx->result.code;
        output->status.origin = (uint8_t)ctx->failure.origin;
    }
    output->status.refused = ctx->handling.refused;
}

/* Advance a call past the output->n_taken bytes that the transport has
 * accepted, and release it if that was its end. The call may have been released
 * meanwhile. */
static void
consume_output(const struct rpcrt__call_output *output,
               struct rpcrt__deferred *deferred)
{
    struct rpcrt_ctx *ctx = output->ctx;
    bool whole = output->n_taken == output->data.size;

    if (output->piece != NULL && ctx->released) {
        rpcrt__piece_free(output->piece);
    } else if (output->piece != NULL) {
        size_t writable = rpcrt__outflow_writable(&ctx->stream->out);

        output->piece->started = output->piece->started || output->n_taken > 0;
        rpcrt__outflow_taken(&ctx->stream->out, output->piece, output->n_taken);
        rpcrt__stream_drained(ctx->stream, writable);
        ctx->session->active_ns = rpcrt__now_ns();
    } else if (output->data.size > 0) {
        if (output->n_taken > 0) {
            ctx->output.stage = RPCRT__REPLY_STARTED;
        }
        ctx->output.sent += output->n_taken;
        rpcrt__room_note_sent(&ctx->session->room, output->n_taken);
    }
    ctx->output.is_paused = ctx->output.is_paused || !whole;
    if (!ctx->released && whole && output->data.ends) {
        rpcrt__ctx_release(ctx, NULL, deferred);
    } else if (!ctx->released) {
        rpcrt__session_refresh(ctx);
    }
    rpcrt__ctx_output_done(ctx, deferred);
}

static bool
next_output(struct rpcrt__http_session *session,
            struct rpcrt__call_output *output)
{
    struct rpcrt__deferred deferred;
    struct rpcrt__list *node;

    rpcrt__deferred_init(&deferred);
    pthread_mutex_lock(&session->base.lock);
    if (output->ctx != NULL) {
        consume_output(output, &deferred);
    }
    node = rpcrt__list_take(&session->base.outbox);
    if (node != NULL) {
        fill_output(RPCRT__ELEMENT(node, struct rpcrt_ctx, outbox), output);
    }
    pthread_mutex_unlock(&session->base.lock);
    rpcrt__deferred_run(&deferred);
    return node != NULL;
}

static const struct rpcrt__server_calls calls = {.find = find,
                                                 .join = join,
                                                 .leave = leave,
                                                 .is_revoked = is_revoked,
                                                 .is_for_probes = is_for_probes,
                                                 .open = open_call,
                                                 .refused = refused,
                                                 .data = take_data,
                                                 .cancel = cancel,
                                                 .ask = ask,
                                                 .ask_for_turn = ask_for_turn,
                                                 .next_granted = next_granted,
                                                 .set_congested = set_congested,
                                                 .resume = resume_output,
                                                 .run = run,
                                                 .next = next_output};

/* -- the protocol ---------------------------------------------------------- */

/* The base time allowed for an HTTP request's body. It is long because the
 * transport itself detects stalls. It is limited so that a client that sends a
 * byte now and then can't occupy a call's slot for ever. */
#define SLOW_BODY_MS 600000u
/* The largest reply over HTTP. Replies are streamed to the client, so in
 * practice only the call's memory limits their size. */
#define REPLY_SIZE_MAX (UINT32_MAX / 2)

static const struct rpcrt__http_transport *
transport_of(const struct rpcrt__port *port)
{
    return (const struct rpcrt__http_transport *)port->transport;
}

static enum rpcrt_code
open_port(struct rpcrt__port *port,
          const struct rpcrt__server_link_options *options,
          const struct rpcrt__server_link_events *events,
          struct rpcrt__error *ret_error)
{
    return transport_of(port)->open(port->context, options, events, &calls,
                                    port, ret_error, &port->link);
}

static void
init(struct rpcrt__session *base)
{
    base->state = RPCRT__SESSION_UP;
    base->message_size_max = REPLY_SIZE_MAX;
    /* The transport does its own flow control, so this window never closes. */
    base->stream_window = RPCRT__WINDOW_MAX;
    base->request_ms = SLOW_BODY_MS;
    base->slowest_bytes_ms = 1;
    rpcrt__ready_init(&http_session_of(base)->ready);
}

/* The transport owns all buffers. */
static void
release_nothing(struct rpcrt__session *base)
{
    (void)base;
}

static void
wake(const struct rpcrt__session *base, enum rpcrt__wake_flag flag)
{
    transport_of(base->port)->wake(base->port->link, base->peer, flag);
}

static void
send_output(struct rpcrt__session *base, struct rpcrt__deferred *deferred)
{
    (void)deferred;
    if (!rpcrt__list_empty(&base->outbox)) {
        wake(base, RPCRT__WAKE_OUTPUT);
    }
}

/* Pushing can run other calls' callbacks, so only a worker between its tasks may. */
static void
send_and_unlock(struct rpcrt__session *base, bool more, bool is_between_tasks,
                struct rpcrt__deferred *deferred)
{
    const struct rpcrt__http_transport *transport = transport_of(base->port);
    void *claimed = is_between_tasks && !rpcrt__list_empty(&base->outbox)
                        ? transport->claim(base->port->link, base->peer)
                        : NULL;

    (void)more;
    if (claimed == NULL) {
        send_output(base, deferred);
    }
    pthread_mutex_unlock(&base->lock);
    if (claimed != NULL) {
        transport->push(claimed);
    }
}

static void
announce_room(struct rpcrt__session *base)
{
    wake(base, RPCRT__WAKE_INPUT);
}

static bool
drop_held(struct rpcrt__session *base)
{
    wake(base, RPCRT__WAKE_DROP);
    return true;
}

/* The client gets the reason in the status of each call. */
static void
expel(struct rpcrt__session *base, const char *why)
{
    RPCRT__EACH(struct rpcrt_ctx, ctx, live, &base->live)
    {
        (void)rpcrt__session_fail_call(base, ctx->by_id.id, false,
                                       RPCRT_UNAVAILABLE, why, false);
    }
    wake(base, RPCRT__WAKE_DRAIN);
}

static bool
fail_call(struct rpcrt__session *base, const struct rpcrt__status *status)
{
    transport_of(base->port)->end(base->port->link, base->peer, status);
    return true;
}

static bool
ping(struct rpcrt__session *base, uint64_t now_ns)
{
    (void)now_ns;
    wake(base, RPCRT__WAKE_PING);
    return true;
}

static bool
go_away(struct rpcrt__session *base, const char *why)
{
    (void)why;
    wake(base, RPCRT__WAKE_DRAIN);
    return true;
}

static bool
retire(struct rpcrt__session *base, const char *why)
{
    (void)why;
    wake(base, base->ends_in_response ? RPCRT__WAKE_AGED : RPCRT__WAKE_DRAIN);
    return true;
}

/* The transport reports data as it arrives. */
static uint64_t
moved(const struct rpcrt__session *base)
{
    (void)base;
    return 0;
}

static const struct rpcrt__rtt *
rtt(const struct rpcrt__session *base)
{
    static const struct rpcrt__rtt unmeasured;

    (void)base;
    return &unmeasured;
}

/* The transport closes a stalled connection itself. */
static struct rpcrt__stalls
stalls(const struct rpcrt__session *base)
{
    (void)base;
    return (struct rpcrt__stalls){};
}

const struct rpcrt__server_protocol rpcrt__http_server_protocol = {
    .session_size = sizeof(struct rpcrt__http_session),
    .client_kib = 24,
    .waits_in_transit = true,
    .open = open_port,
    .init = init,
    .fini = release_nothing,
    .send = send_output,
    .send_and_unlock = send_and_unlock,
    .announce_room = announce_room,
    .drop_held = drop_held,
    .expel = expel,
    .on_closed = release_nothing,
    .fail_call = fail_call,
    .ping = ping,
    .go_away = go_away,
    .retire = retire,
    .moved = moved,
    .rtt = rtt,
    .stalls = stalls};
