/*
 * Moves a stream's messages between the session and the handler, counts their
 * bytes against the limits, and blocks the handler when it must wait.
 */
#include "server/calls/stream.h"

#include "core/alloc.h"
#include "core/held.h"
#include "core/thread.h"
#include "server/calls/codec.h"
#include "server/sessions/session.h"
#include "text/phrases.h"
#include "wire/protobuf/copy.h"
#include "wire/protobuf/pack.h"
#include "wire/protobuf/packable.h"
#include <string.h>

/* Windows may grow only while less than 1/BUDGET_SHARE of session_bytes_max is
 * in use. */
#define BUDGET_SHARE 4u
/* The most messages that rpcrt_ctx_take() returns in one run of an event
 * callback. */
#define TURN_MAX 64u
/* A first message below this size gets small blocks, because a server may keep those of
 * thousands of idle uploads. */
#define SLIM_SIZE 256u

/* -- creation and destruction ---------------------------------------------- */

enum rpcrt_code
rpcrt__stream_new(struct rpcrt_ctx *ctx)
{
    struct rpcrt_server_options *options = &ctx->server->options;
    struct rpcrt__stream *stream;

    if (!rpcrt__ctx_streams(ctx)) {
        return RPCRT_OK;
    }
    stream = rpcrt__calloc(1, sizeof *stream);
    if (stream == NULL) {
        return RPCRT_RESOURCE_EXHAUSTED;
    }
    stream->ctx = ctx;
    stream->is_channel_watch =
        rpcrt__metadata_get(&ctx->metadata, RPCRT__CHANNEL_WATCH, NULL) != NULL;
    rpcrt__inflow_init(&stream->in, options->stream_window);
    stream->in.copies_strings = options->replace_zeros;
    stream->in.type =
        ctx->input.json == 0 ? ctx->served->method->request : NULL;
    rpcrt__outflow_init(&stream->out, ctx->session->stream_window,
                        RPCRT_STREAM_QUEUE);
    stream->out.high_rtt =
        rpcrt__rtt_is_high(ctx->session->protocol->rtt(ctx->session));
    (void)pthread_cond_init(&stream->changed, NULL);
    rpcrt__arena_init(&stream->arena, options->arena_size_max);
    rpcrt__arena_init(&stream->reply, options->arena_size_max);
    rpcrt__list_init(&stream->callback_task.node);
    stream->callback_task.run = rpcrt__ctx_callback_task;
    stream->callback_task.lane = &ctx->served->worker_lane;
    stream->callback_task.client = &ctx->session->waits_for.worker;
    ctx->stream = stream;
    return RPCRT_OK;
}

static enum rpcrt_code
streams_error(uint32_t n, struct rpcrt__error *ret_why)
{
    return rpcrt__error_busy(
        ret_why,
        "%u streams are being handled, the server takes no "
        "more (streams_max)",
        (unsigned)n);
}

enum rpcrt_code
rpcrt__streams_limit_error(struct rpcrt_server *server, uint32_t n,
                           struct rpcrt__error *ret_why)
{
    if (!atomic_exchange(&server->warned_of_streams, true)) {
        RPCRT__SERVER_WARN(server,
                           "a stream was rejected, because %u are being "
                           "handled: raise streams_max, or don't block in "
                           "streams: see rpcrt_ctx_on_event() (logged once)",
                           (unsigned)n);
    }
    return streams_error(n, ret_why);
}

void
rpcrt__stream_free(struct rpcrt__stream *stream)
{
    if (stream == NULL) {
        return;
    }
    if (stream->counted) {
        atomic_fetch_sub(&stream->ctx->server->n_streams, 1);
    }
    if (stream->first_budgeted > 0) {
        atomic_fetch_sub(&stream->ctx->server->budget.first_bytes,
                         stream->first_budgeted);
    }
    rpcrt__inflow_fini(&stream->in);
    rpcrt__outflow_fini(&stream->out);
    rpcrt__arena_fini(&stream->arena);
    rpcrt__arena_fini(&stream->reply);
    (void)pthread_cond_destroy(&stream->changed);
    rpcrt__free(stream->failure.copy);
    rpcrt__free(stream);
}

/* -- helpers --------------------------------------------------------------- */

/* Update the stream's share of the session's and the server's byte counts. It
 * covers the queued output, and either the buffered input or the growth of the
 * receive window, whichever is larger. */
static void
charge(struct rpcrt__stream *stream)
{
    struct rpcrt__session *session = stream->ctx->session;
    const struct rpcrt__inflow *in = &stream->in;
    size_t bytes = (in->buffered > in->grown ? in->buffered : in->grown) +
                   stream->out.queued;

    if ((session->server->options.server_bytes_max > 0 ||
         rpcrt__has_budget(session->server)) &&
        bytes != stream->charged) {
        atomic_fetch_add(&session->server->stream_bytes,
                         bytes - stream->charged);
    }
    rpcrt__room_set_queued(&session->room, &stream->queued, stream->out.queued);
    rpcrt__session_charge(stream->ctx, &stream->charged, bytes);
}

/* Return true if `more` bytes fit into server_bytes_max once loans are recalled. */
static bool
displaces_loans(const struct rpcrt__session *session, size_t more)
{
    const struct rpcrt_server *server = session->server;
    size_t max = server->options.server_bytes_max;
    size_t lent = atomic_load(&server->loans.used);

    /* Count again at the end, because a recall may just have finished. */
    return (atomic_load(&server->stream_bytes) + more <= max + lent &&
            rpcrt__loans_give_way(session)) ||
           atomic_load(&server->stream_bytes) + more <= max;
}

/* Check that the session and the server can buffer `more` further bytes for
 * this stream. Returns OK, or RESOURCE_EXHAUSTED. On a full server, only a
 * stream that holds more than its equal share fails. */
static enum rpcrt_code
check_bytes(const struct rpcrt__stream *stream, enum rpcrt__way way,
            size_t more, struct rpcrt__deferred *deferred,
            struct rpcrt__error *ret_why)
{
    const struct rpcrt_ctx *ctx = stream->ctx;
    struct rpcrt_server *server = ctx->server;
    size_t all_max = server->options.server_bytes_max;

    if (!rpcrt__session_make_space(ctx->session, ctx, way, more, deferred)) {
        return rpcrt__stream_bytes_error(ctx, ret_why);
    }
    if (all_max > 0 && atomic_load(&server->stream_bytes) + more > all_max &&
        stream->in.buffered + stream->out.queued + more >
            all_max / (atomic_load(&server->n_calls) + 1) &&
        !displaces_loans(ctx->session, more)) {
        return rpcrt__error_set(ret_why, RPCRT_RESOURCE_EXHAUSTED,
                                "%s: messages that wait fill the %zu bytes "
                                "that the server keeps for all streams "
                                "(server_bytes_max)",
                                ctx->served->method->path, all_max);
    }
    return RPCRT_OK;
}

/* Return true if most of server_bytes_max and of memory_bytes_max is unused. */
static bool
has_spare_memory(const struct rpcrt_server *server)
{
    const struct rpcrt_server_options *options = &server->options;

    return (options->server_bytes_max == 0 ||
            atomic_load(&server->stream_bytes) <=
                options->server_bytes_max / BUDGET_SHARE) &&
           (!rpcrt__has_budget(server) ||
            rpcrt__budget_used(server) <=
                options->memory_bytes_max / BUDGET_SHARE);
}

/* Count `size` bytes against memory_bytes_max for the message that the handler is
 * reading, in place of the previous one. */
static void
count_reading(struct rpcrt__stream *stream, size_t size)
{
    if (rpcrt__has_budget(stream->ctx->server)) {
        rpcrt__budget_change(stream->ctx, stream->arena_budgeted, size);
        stream->arena_budgeted = size;
    }
}

/* Count the message that the handler is reading as the first one, which stays until the
 * call ends. session_bytes_max mustn't count it: later messages would wait for that room,
 * and the call for them. */
static void
count_as_first(struct rpcrt__stream *stream)
{
    if (rpcrt__has_budget(stream->ctx->server)) {
        stream->first_budgeted = stream->arena_budgeted;
        stream->arena_budgeted = 0;
        atomic_fetch_add(&stream->ctx->server->budget.first_bytes,
                         stream->first_budgeted);
    }
}

/* Let the receive window grow after a message of `size` bytes, if most of the
 * byte budget is unused. */
static void
grow(struct rpcrt__stream *stream, uint32_t size)
{
    const struct rpcrt__session *session = stream->ctx->session;
    size_t budget = session->server->options.session_bytes_max / BUDGET_SHARE;

    if (session->bytes < budget && has_spare_memory(session->server)) {
        rpcrt__inflow_grow(&stream->in, size,
                           session->protocol->rtt(session)->round_trip_ns,
                           budget - session->bytes);
    }
}

static void
wake(struct rpcrt__stream *stream)
{
    if (stream->n_waiting > 0) {
        (void)pthread_cond_broadcast(&stream->changed);
        rpcrt__event_loop_wake(stream->ctx->server);
    }
}

/* -- the protocol's side --------------------------------------------------- */

static void
set_failure(struct rpcrt__failure *failure, const struct rpcrt__error *why)
{
    rpcrt__free(failure->copy);
    failure->code = why->code;
    failure->cause = why->cause;
    failure->copy = rpcrt__strdup(why->text);
    failure->text = failure->copy != NULL
                        ? failure->copy
                        : "the stream failed; no memory for the reason";
}

bool
rpcrt__stream_abort(struct rpcrt__stream *stream,
                    const struct rpcrt__error *why,
                    struct rpcrt__deferred *deferred)
{
    const struct rpcrt__cut cut = {
        .code = why->code, .text = why->text, .cause = why->cause};

    if (stream->failure.code == RPCRT_OK) {
        set_failure(&stream->failure, why);
    }
    return rpcrt__ctx_cut(stream->ctx, &cut, deferred);
}

enum rpcrt_code
rpcrt__stream_data(struct rpcrt__stream *stream, const struct rpcrt__data *data,
                   struct rpcrt__ready *ready, struct rpcrt__deferred *deferred,
                   struct rpcrt__error *ret_error)
{
    struct rpcrt_ctx *ctx = stream->ctx;
    struct rpcrt_server_options *options = &ctx->server->options;
    struct rpcrt__error why;
    enum rpcrt_code code;

    if (ctx->handled) {
        return RPCRT_OK; /* the handler has finished, so drop the data */
    }
    if (rpcrt__list_empty(&stream->in.pieces)) {
        stream->in_moved = ++ctx->session->n_moves;
    }
    code =
        rpcrt__inflow_data(&stream->in, data, options->message_size_max, &why);
    if (code == RPCRT_INVALID_ARGUMENT) {
        *ret_error = why;
        return code;
    }
    charge(stream);
    if (code == RPCRT_OK) {
        code = check_bytes(stream, RPCRT__IN, 0, deferred, &why);
    }
    if (code != RPCRT_OK) {
        return rpcrt__stream_abort(stream, &why, deferred)
                   ? RPCRT_OK
                   : rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                      "no memory for a refusal");
    }
    if (stream->in.partial != NULL) {
        rpcrt__ctx_set_unfinished(ctx, stream->in.partial->done + (size_t)1);
    } else if (ctx->unfinished > 0) {
        rpcrt__ctx_set_unfinished(ctx, 0);
    }
    if (!rpcrt__list_empty(&stream->in.pieces) || stream->in.ended) {
        ctx->session->active_ns = RPCRT__ACTIVE_RECEIVED;
        wake(stream);
        rpcrt__stream_arrived(stream, ready);
    }
    rpcrt__session_refresh(ctx);
    return RPCRT_OK;
}

enum rpcrt_code
rpcrt__stream_grant(struct rpcrt__stream *stream, uint32_t bytes,
                    struct rpcrt__error *ret_error)
{
    enum rpcrt_code code = rpcrt__outflow_grant(&stream->out, bytes, ret_error);

    if (code != RPCRT_OK) {
        return code;
    }
    if (stream->ctx->session->room.n_claims > 0) {
        rpcrt__room_count(stream->ctx);
    }
    rpcrt__session_refresh(stream->ctx);
    return RPCRT_OK;
}

void
rpcrt__stream_writable(struct rpcrt__stream *stream)
{
    wake(stream);
    rpcrt__stream_notify(stream);
}

void
rpcrt__stream_drained(struct rpcrt__stream *stream, size_t writable)
{
    stream->out_moved = ++stream->ctx->session->n_moves;
    rpcrt__room_note_sent(&stream->ctx->session->room,
                          stream->queued - stream->out.queued);
    charge(stream);
    if (writable == 0 && rpcrt__outflow_writable(&stream->out) > 0) {
        rpcrt__stream_writable(stream);
    }
}

void
rpcrt__stream_close(struct rpcrt__stream *stream)
{
    stream->out.closed = true;
    rpcrt__inflow_fini(&stream->in);
    stream->in.ended = true;
    charge(stream);
}

void
rpcrt__stream_release(struct rpcrt__stream *stream, bool is_timeout)
{
    const struct rpcrt_ctx *ctx = stream->ctx;

    if (stream->failure.code == RPCRT_OK) {
        stream->failure.code =
            is_timeout ? RPCRT_DEADLINE_EXCEEDED : RPCRT_CANCELLED;
        stream->failure.text =
            is_timeout ? RPCRT__TIMED_OUT : RPCRT__CLIENT_LEFT;
    }
    rpcrt__inflow_fini(&stream->in);
    rpcrt__outflow_fini(&stream->out);
    rpcrt__heap_set(&ctx->session->timers, &stream->timer, RPCRT__NEVER);
    charge(stream);
    wake(stream);
    rpcrt__stream_event(stream);
}

/* -- locking, failing and waiting ------------------------------------------ */

static void
lock(struct rpcrt_ctx *ctx)
{
    pthread_mutex_lock(&ctx->session->lock);
}

static void
unlock(struct rpcrt_ctx *ctx)
{
    pthread_mutex_unlock(&ctx->session->lock);
}

/* Send the call's pending output, unlock the session, and run `deferred`.
 * [locked] */
static void
pump_and_unlock(struct rpcrt_ctx *ctx, struct rpcrt__deferred *deferred)
{
    RPCRT__HOLDS(&ctx->session->lock);
    rpcrt__session_refresh(ctx);
    rpcrt__session_send(ctx->session, deferred);
    unlock(ctx);
    rpcrt__deferred_run(deferred);
}

/* Fail the stream with `why` and wake its handler, unless it has failed
 * already. Returns the code of the first failure. [locked] */
static enum rpcrt_code
fail(struct rpcrt__stream *stream, const struct rpcrt__error *why)
{
    RPCRT__HOLDS(&stream->ctx->session->lock);
    if (stream->failure.code == RPCRT_OK) {
        set_failure(&stream->failure, why);
        wake(stream);
        rpcrt__stream_event(stream);
    }
    return stream->failure.code;
}

/* Wait for the stream inside an event callback. The callback then occupies a
 * thread, so it counts against streams_max; if that limit is reached or no
 * thread is available, the stream fails. [locked, dropped while waiting] */
static void
wait_in_callback(struct rpcrt__stream *stream)
{
    struct rpcrt_server *server = stream->ctx->server;
    uint32_t n = atomic_fetch_add(&server->n_streams, 1);
    struct rpcrt__error why;
    bool may_wait = n < server->options.streams_max;

    if (may_wait) {
        may_wait = rpcrt__executor_begin_blocking(server->executor);
        if (may_wait) {
            pthread_cond_wait(&stream->changed, &stream->ctx->session->lock);
        }
        rpcrt__executor_end_blocking(server->executor);
    }
    atomic_fetch_sub(&server->n_streams, 1);
    if (!may_wait) {
        /* Don't warn of streams_max if it is a thread that is missing. */
        (void)(n < server->options.streams_max
                   ? streams_error(n, &why)
                   : rpcrt__streams_limit_error(server, n, &why));
        (void)fail(stream, &why);
    }
}

/* Run the event loop once, or end the stream if a stop allows it no more time.
 * [locked, dropped while waiting] */
static void
wait_on_loop(struct rpcrt__stream *stream)
{
    struct rpcrt_ctx *ctx = stream->ctx;
    struct rpcrt_server *server = ctx->server;
    uint64_t check_ns = rpcrt__run_step(server);
    uint64_t end_ns = rpcrt__run_wait_end_ns(ctx);
    struct rpcrt__deferred deferred;
    struct rpcrt__error why;

    if (rpcrt__now_ns() < end_ns) {
        atomic_fetch_add(&server->n_loop_waits, 1);
        unlock(ctx);
        rpcrt__event_loop_run_once(server, rpcrt__earlier(check_ns, end_ns));
        lock(ctx);
        atomic_fetch_sub(&server->n_loop_waits, 1);
        return;
    }
    (void)rpcrt__error_shutdown(&why);
    if (atomic_load(&ctx->ends_at_drain)) {
        (void)fail(stream, &why);
        return;
    }
    /* Drop the unread replies too, or the drain would wait for them again. */
    rpcrt__run_time_out(ctx);
    rpcrt__deferred_init(&deferred);
    if (!rpcrt__stream_abort(stream, &why, &deferred)) {
        rpcrt__session_abort(ctx->session, RPCRT__SAYS_SHUTTING_DOWN);
    }
    pump_and_unlock(ctx, &deferred);
    lock(ctx);
}

void
rpcrt__stream_wait(struct rpcrt__stream *stream)
{
    struct rpcrt_ctx *ctx = stream->ctx;
    struct rpcrt_server *server = ctx->server;
    bool on_loop = rpcrt__event_loop_is_current(server);
    struct rpcrt__error why;

    if (!ctx->served->may_block &&
        (on_loop || rpcrt__server_is_entered(server))) {
        (void)rpcrt__error_set(&why, RPCRT_FAILED_PRECONDITION,
                               "%s is nonblocking, but its handler would "
                               "block: use rpcrt_ctx_on_event(), x_take() and "
                               "rpcrt_ctx_writable()",
                               ctx->served->method->path);
        (void)fail(stream, &why);
        return;
    }
    if (on_loop && !rpcrt__event_loop_may_wait(ctx->served, &why)) {
        (void)fail(stream, &why);
        return;
    }
    stream->n_waiting++;
    if (rpcrt__held_send(&ctx->session->lock)) {
        /* The stream may have changed meanwhile, so don't wait. */
    } else if (on_loop) {
        wait_on_loop(stream);
    } else if (stream->event_fn != NULL &&
               rpcrt__stream_is_in_callback(stream)) {
        wait_in_callback(stream);
    } else {
        pthread_cond_wait(&stream->changed, &ctx->session->lock);
    }
    stream->n_waiting--;
}

static enum rpcrt_code
fail_unlocked(struct rpcrt__stream *stream, const struct rpcrt__error *why)
{
    enum rpcrt_code code;

    lock(stream->ctx);
    code = fail(stream, why);
    unlock(stream->ctx);
    return code;
}

/* Run the message hooks. A refusal fails the stream, even if the handler ignores it. */
static enum rpcrt_code
show_to_hooks(struct rpcrt_ctx *ctx, const ProtobufCMessage *message,
              bool is_reply)
{
    enum rpcrt_code code = rpcrt__chain_message(ctx, message, is_reply);
    struct rpcrt__error why;

    if (code == RPCRT_OK) {
        return RPCRT_OK;
    }
    (void)rpcrt__error_set(&why, code, "%s", ctx->result.text);
    return fail_unlocked(ctx->stream, &why);
}

/* Fail the call with FAILED_PRECONDITION if `streams` is false, or in the child
 * of a fork(); otherwise return OK. `who` is the side that should stream, for
 * the message. */
static enum rpcrt_code
check_use(struct rpcrt_ctx *ctx, bool streams, const char *who)
{
    if (rpcrt__forked) {
        return rpcrt__ctx_error(ctx, RPCRT_FAILED_PRECONDITION, "%s",
                                rpcrt__fork_text);
    }
    return streams ? RPCRT_OK
                   : rpcrt__ctx_error(ctx, RPCRT_FAILED_PRECONDITION,
                                      "%s: the %s sends no stream",
                                      ctx->served->method->path, who);
}

/* -- receiving ------------------------------------------------------------- */

/* Return true if an event callback has taken TURN_MAX messages, or has taken one
 * and used up the time of its dispatch. [locked] */
static bool
is_turn_over(const struct rpcrt__stream *stream)
{
    return stream->n_taken >= TURN_MAX ||
           (stream->n_taken > 0 &&
            rpcrt__event_loop_must_yield(stream->ctx->server));
}

/* Return true if rpcrt_ctx_take() must return RPCRT_LATER: no message has
 * arrived yet, or the callback's turn is over. In the second case it is
 * scheduled again, behind the other calls. [locked] */
static bool
must_return_later(struct rpcrt__stream *stream)
{
    if (stream->failure.code != RPCRT_OK) {
        return false;
    }
    if (!rpcrt__list_empty(&stream->in.pieces)) {
        if (stream->event_fn == NULL) {
            return false;
        }
        if (!is_turn_over(stream)) {
            stream->n_taken++;
            return false;
        }
        rpcrt__stream_notify(stream);
        return true;
    }
    stream->awaits_message = !stream->in.ended;
    return stream->awaits_message;
}

/* If an upload's handler has taken the URL's fields, and no data has come, grant
 * their bytes now. The client may be waiting for 100 Continue, which the HTTP port
 * sends at the first window update. [locked, dropped while sending] */
static void
ask_for_body(struct rpcrt__stream *stream)
{
    struct rpcrt_ctx *ctx = stream->ctx;
    struct rpcrt__deferred deferred;

    if (stream->n_received == 1 && (ctx->input.json & RPCRT__JSON_ROUTE) != 0 &&
        stream->in.owed > 0 && !stream->in.ended &&
        rpcrt__list_empty(&stream->in.pieces)) {
        stream->asks_for_body = true;
        rpcrt__deferred_init(&deferred);
        pump_and_unlock(ctx, &deferred);
        lock(ctx);
    }
}

/* Take the next received message, still encoded. If there is none, wait if
 * `blocking` is set, or return RPCRT_LATER. At the end of the stream, returns
 * OK with `*ret_piece` set to NULL. A failed stream returns its error code. */
static enum rpcrt_code
await_piece(struct rpcrt__stream *stream, bool blocking,
            struct rpcrt__piece **ret_piece)
{
    struct rpcrt_ctx *ctx = stream->ctx;
    enum rpcrt_code code;

    lock(ctx);
    ask_for_body(stream);
    if (!blocking && must_return_later(stream)) {
        unlock(ctx);
        return RPCRT_LATER;
    }
    while (stream->failure.code == RPCRT_OK && !stream->in.ended &&
           rpcrt__list_empty(&stream->in.pieces)) {
        rpcrt__stream_wait(stream);
    }
    code = stream->failure.code;
    if (code != RPCRT_OK) {
        unlock(ctx);
        return code;
    }
    *ret_piece = rpcrt__inflow_take(&stream->in);
    if (*ret_piece == NULL) {
        unlock(ctx);
        return RPCRT_OK;
    }
    stream->received += (*ret_piece)->size;
    stream->n_received++;
    if (ctx->server->chain.counts_messages) {
        rpcrt__report_message(ctx, false);
    }
    stream->in_moved = ++ctx->session->n_moves;
    grow(stream, (*ret_piece)->size);
    count_reading(stream, (*ret_piece)->size);
    charge(stream);
    if (rpcrt__inflow_owes(&stream->in)) {
        struct rpcrt__deferred deferred;

        rpcrt__deferred_init(&deferred);
        pump_and_unlock(ctx, &deferred);
    } else {
        unlock(ctx);
    }
    return RPCRT_OK;
}

/* Decode the message in `piece`, and free `piece`. A decoding error fails the stream.
 * A first message that stays has its own arena, so that it takes nothing from the
 * arena_size_max of later messages or of the reply. */
static enum rpcrt_code
unpack(struct rpcrt__stream *stream, struct rpcrt__piece *piece,
       const ProtobufCMessage **ret_message)
{
    ProtobufCMessage *message;
    struct rpcrt__error why;
    const uint8_t *bytes = piece->bytes;
    uint32_t size = piece->size;
    bool stays =
        stream->n_received == 1 && !rpcrt__ctx_server_streams(stream->ctx);
    struct rpcrt__arena *arena = stays ? &stream->first : &stream->arena;
    enum rpcrt_code code;

    if (stays && size < SLIM_SIZE) {
        rpcrt__arena_slim(arena);
    }
    piece = rpcrt__piece_offer(piece, arena);
    code = rpcrt__codec_read(stream->ctx, bytes, size, true, arena, &message,
                             &why);
    count_reading(stream, arena->size + (piece == NULL ? size : 0));
    if (stays) {
        count_as_first(stream);
    }
    rpcrt__piece_free(piece);
    if (code != RPCRT_OK) {
        return fail_unlocked(stream, &why);
    }
    if (stream->ctx->server->chain.has_message_hooks &&
        (code = show_to_hooks(stream->ctx, message, false)) != RPCRT_OK) {
        return code;
    }
    *ret_message = message;
    return RPCRT_OK;
}

static enum rpcrt_code
receive(struct rpcrt_ctx *ctx, bool blocking,
        const ProtobufCMessage **ret_message)
{
    struct rpcrt__stream *stream = ctx->stream;
    const ProtobufCMessage *message = NULL;
    struct rpcrt__piece *piece = NULL;
    enum rpcrt_code code =
        check_use(ctx, rpcrt__ctx_client_streams(ctx), "client");

    if (code != RPCRT_OK) {
        return code;
    }
    rpcrt__arena_reset(&stream->arena);
    count_reading(stream, 0);
    code = await_piece(stream, blocking, &piece);
    if (code == RPCRT_OK && piece != NULL) {
        code = unpack(stream, piece, &message);
    }
    if (code == RPCRT_OK) {
        *ret_message = message;
    } else if (code == RPCRT_LATER) {
        rpcrt__arena_fini(&stream->arena); /* the stream may now be idle for
                                              long */
    }
    return code;
}

enum rpcrt_code
rpcrt_ctx_receive(struct rpcrt_ctx *ctx, const ProtobufCMessage **ret_message)
{
    return receive(ctx, true, ret_message);
}

enum rpcrt_code
rpcrt_ctx_take(struct rpcrt_ctx *ctx, const ProtobufCMessage **ret_message)
{
    return receive(ctx, false, ret_message);
}

/* -- sending --------------------------------------------------------------- */

void *
rpcrt_ctx_reply_alloc(struct rpcrt_ctx *ctx, size_t size)
{
    return rpcrt__arena_zeroed(
        rpcrt__ctx_server_streams(ctx) ? &ctx->stream->reply : &ctx->arena,
        size);
}

void *
rpcrt_ctx_reply_copy(struct rpcrt_ctx *ctx, const ProtobufCMessage *message)
{
    ProtobufCMessage *copy = NULL;
    struct rpcrt__error why;
    enum rpcrt_code code = RPCRT_INVALID_ARGUMENT;

    if (rpcrt__ctx_server_streams(ctx)) {
        code = rpcrt__message_copy(message, &ctx->stream->reply.allocator, &why,
                                   &copy);
    }
    /* For an invalid message, rpcrt_ctx_copy_message() also sets the call's
     * error. */
    return code == RPCRT_OK || code == RPCRT_RESOURCE_EXHAUSTED
               ? copy
               : rpcrt_ctx_copy_message(ctx, message);
}

static enum rpcrt_code
no_memory(struct rpcrt__stream *stream, size_t size)
{
    struct rpcrt__error why;

    (void)rpcrt__error_set(&why, RPCRT_RESOURCE_EXHAUSTED,
                           "%s: no memory for a reply of %zu bytes",
                           stream->ctx->served->method->path, size);
    return fail_unlocked(stream, &why);
}

static enum rpcrt_code
pack_json(struct rpcrt__stream *stream, const ProtobufCMessage *message,
          struct rpcrt__piece **ret_piece)
{
    struct rpcrt__arena arena;
    struct rpcrt__error why;
    uint8_t *text;
    size_t size;
    enum rpcrt_code code;

    rpcrt__arena_init(&arena, stream->ctx->server->options.arena_size_max);
    code = rpcrt__codec_write_json(stream->ctx, message, &arena.allocator,
                                   &text, &size, &why);
    if (code != RPCRT_OK) {
        rpcrt__arena_fini(&arena);
        return fail_unlocked(stream, &why);
    }
    *ret_piece = rpcrt__piece_new((uint32_t)size);
    if (*ret_piece != NULL) {
        memcpy((*ret_piece)->bytes, text, size);
    }
    rpcrt__arena_fini(&arena);
    return *ret_piece != NULL ? RPCRT_OK : no_memory(stream, size);
}

/* Serialize a reply of the stream, as protobuf or JSON, into a new
 * `*ret_piece`. An error fails the stream. */
static enum rpcrt_code
pack(struct rpcrt__stream *stream, const ProtobufCMessage *message,
     struct rpcrt__piece **ret_piece)
{
    struct rpcrt_ctx *ctx = stream->ctx;
    const struct rpcrt_method *method = ctx->served->method;
    struct rpcrt__error why;
    size_t size;

    if (ctx->handling.build_code != RPCRT_OK) {
        (void)rpcrt__error_set(&why, (enum rpcrt_code)ctx->handling.build_code,
                               "%s", ctx->result.text);
        return fail_unlocked(stream, &why);
    }
    if (ctx->input.json == 0 && !rpcrt__asan_rejects(message)) {
        *ret_piece = rpcrt__piece_pack(method->reply, message,
                                       ctx->session->message_size_max);
        if (*ret_piece != NULL) {
            return RPCRT_OK;
        }
    }
    if (rpcrt__codec_check(ctx, message, &rpcrt__no_dead_stack, &why) !=
        RPCRT_OK) {
        return fail_unlocked(stream, &why);
    }
    if (ctx->input.json != 0) {
        return pack_json(stream, message, ret_piece);
    }
    size = rpcrt__packed_size(message);
    if (size > ctx->session->message_size_max) {
        (void)rpcrt__error_set(
            &why, RPCRT_RESOURCE_EXHAUSTED,
            "%s: reply of %zu bytes" RPCRT__SAYS_CLIENT_TAKES "%zu "
            "(message_size_max)",
            method->path, size, (size_t)ctx->session->message_size_max);
        return fail_unlocked(stream, &why);
    }
    *ret_piece = rpcrt__piece_new((uint32_t)size);
    if (*ret_piece == NULL) {
        return no_memory(stream, size);
    }
    rpcrt__pack_checked(message, size, (*ret_piece)->bytes);
    return RPCRT_OK;
}

/* Wait until there is room, and queue `piece`. The stream owns `piece`
 * only if this returns OK. [locked] */
static enum rpcrt_code
add(struct rpcrt__stream *stream, struct rpcrt__piece *piece,
    struct rpcrt__deferred *deferred)
{
    struct rpcrt__session *session = stream->ctx->session;
    struct rpcrt__error why;

    RPCRT__HOLDS(&session->lock);
    rpcrt__stream_await_writable(stream);
    if (!rpcrt__session_is_roomy(session, piece->size)) {
        rpcrt__stream_await_room(stream, piece->size, false);
    }
    if (stream->failure.code != RPCRT_OK) {
        return stream->failure.code;
    }
    if (check_bytes(stream, RPCRT__OUT, piece->size, deferred, &why) !=
        RPCRT_OK) {
        return fail(stream, &why);
    }
    stream->sent += piece->size;
    stream->n_sent++;
    if (stream->ctx->server->chain.counts_messages) {
        rpcrt__report_message(stream->ctx, true);
    }
    if (stream->out.queued == 0) {
        stream->out_moved = ++stream->ctx->session->n_moves;
    }
    stream->last_size = piece->size;
    if (piece->size > RPCRT__UNASKED_MAX) {
        rpcrt__room_note_large_output(&session->room);
        stream->has_sent_large = true;
    }
    stream->is_small = stream->is_guessed_large && !stream->has_sent_large;
    stream->is_promised = false;
    stream->promised -= stream->promised < piece->size + RPCRT__MESSAGE_COST
                            ? stream->promised
                            : piece->size + RPCRT__MESSAGE_COST;
    rpcrt__outflow_add(&stream->out, piece);
    charge(stream);
    if (session->room.n_claims > 0) {
        rpcrt__room_use(session, stream->ctx->by_id.id, RPCRT__OUT);
    }
    return RPCRT_OK;
}

enum rpcrt_code
rpcrt_ctx_reply(struct rpcrt_ctx *ctx, const ProtobufCMessage *message)
{
    struct rpcrt__deferred deferred;
    struct rpcrt__piece *piece;
    enum rpcrt_code code =
        check_use(ctx, rpcrt__ctx_server_streams(ctx), "server");

    if (code != RPCRT_OK) {
        return code;
    }
    /* An event loop runs other handlers during a wait, and they might change
     * `message`. */
    if ((rpcrt__has_budget(ctx->server) ||
         rpcrt__session_is_crowded(ctx->session)) &&
        !ctx->server->uses_event_loop) {
        rpcrt__stream_await_unpacked(ctx, message);
    }
    code = pack(ctx->stream, message, &piece);
    if (ctx->server->chain.has_message_hooks && code == RPCRT_OK &&
        (code = show_to_hooks(ctx, message, true)) != RPCRT_OK) {
        rpcrt__piece_free(piece);
    }
    /* Leave an unused arena untouched, so that several threads that don't use
     * it can reply at once. */
    if (ctx->stream->reply.blocks != NULL) {
        rpcrt__arena_reset(&ctx->stream->reply);
        ctx->stream->builder.capacities = NULL;
    }
    if (code != RPCRT_OK) {
        return code;
    }
    rpcrt__deferred_init(&deferred);
    lock(ctx);
    code = add(ctx->stream, piece, &deferred);
    if (code != RPCRT_OK) {
        pump_and_unlock(ctx, &deferred);
        rpcrt__piece_free(piece);
        return code;
    }
    if (ctx->stream->reply.blocks != NULL && ctx->stream->callback.fn != NULL) {
        rpcrt__arena_fini(&ctx->stream->reply); /* the stream may now be idle
                                                   for long */
    }
    rpcrt__ctx_close_headers(ctx);
    pump_and_unlock(ctx, &deferred);
    return RPCRT_OK;
}

/* -- interrupting and draining --------------------------------------------- */

void
rpcrt_ctx_interrupt(struct rpcrt_ctx *ctx, enum rpcrt_code code,
                    const char *text)
{
    struct rpcrt_server *server = ctx->server;
    struct rpcrt__error why;

    (void)rpcrt__error_set(&why, code, "%s", text);
    if (ctx->stream != NULL) {
        lock(ctx);
        atomic_store(&ctx->stream->interrupted, fail(ctx->stream, &why));
        unlock(ctx); /* the handler may now return, and `ctx` be recycled */
        rpcrt__waits_recheck(server);
    }
}

void
rpcrt__stream_drain(struct rpcrt__stream *stream)
{
    struct rpcrt__error why;

    RPCRT__HOLDS(&stream->ctx->session->lock);
    (void)rpcrt__error_shutdown(&why);
    (void)fail(stream, &why);
}
