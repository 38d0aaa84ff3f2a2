/*
 * Runs a call on the server, from a complete request to a serialized reply.
 *
 * rpcrt__ctx_run() takes these steps:
 *
 * 1. The interceptors accept or reject the call (rpcrt__ctx_admit()).
 * 2. A retry of an idempotency key gets the first call's reply (idempotency.c).
 * 3. The request is unpacked, and the handler runs (call_handler()).
 * 4. The reply and the status are serialized (serialize()).
 * 5. The interceptors see the result (rpcrt__ctx_complete()).
 *
 * If the handler returns RPCRT_LATER, rpcrt_ctx_finish() takes the last two
 * steps, on any thread. The session's protocol then sends the reply.
 */
#include "server/sessions/session.h"

#include "core/asan.h"
#include "core/busy.h"
#include "core/leftover.h"
#include "core/member.h"
#include "core/stack.h"
#include "core/thread.h"
#include "server/calls/codec.h"
#include "server/calls/mistakes.h"
#include "server/calls/stream.h"
#include "wire/protobuf/pack_arena.h"
#include "wire/status.h"
#include "net/threads.h"
#include "text/phrases.h"
#include <rpcrt/details.h>
#include <string.h>

static void serialize(struct rpcrt_ctx *ctx, enum rpcrt_code code,
                      const void *frame);

/* -- running the handler --------------------------------------------------- */

/* Fail the call before its handler has run. */
static enum rpcrt_code
reject(struct rpcrt_ctx *ctx, enum rpcrt_code code, const char *text)
{
    ctx->failure.origin = RPCRT_ORIGIN_RUNTIME;
    ctx->handling.refused = true;
    return rpcrt__error_set(&ctx->result, code, "%s", text);
}

/* Check the memory budget, and unpack the request, unless a prefetch has done so.
 * A client-streaming call has no request here: *ret_request is NULL. */
static enum rpcrt_code
unpack_request(struct rpcrt_ctx *ctx, ProtobufCMessage **ret_request)
{
    struct rpcrt__error error;
    enum rpcrt_code code;

    *ret_request = ctx->input.message;
    if (rpcrt__has_budget(ctx->server) &&
        rpcrt__budget_check_start(ctx, &error) != RPCRT_OK) {
        code = reject(ctx, error.code, error.text);
        ctx->result.cause = error.cause;
        return code;
    }
    if (ctx->input.message != NULL || rpcrt__ctx_client_streams(ctx)) {
        return RPCRT_OK;
    }
    code = rpcrt__codec_read(ctx, ctx->input.bytes, ctx->input.size, true,
                             &ctx->arena, ret_request, &error);
    return code == RPCRT_OK ? RPCRT_OK : reject(ctx, code, error.text);
}

/* Call a handler with the signal mask of the server's creator. Only the handler
 * gets it, so that no signal goes to an idle worker or interrupts our I/O. */
static __attribute__((noinline)) enum rpcrt_code
call_with_mask(struct rpcrt_ctx *ctx, const ProtobufCMessage *request)
{
    const struct rpcrt__served *served = ctx->served;
    enum rpcrt_code code;
    sigset_t before;

    (void)pthread_sigmask(SIG_SETMASK, &ctx->server->signal_mask, &before);
    code = served->glue(served->table, served->self, ctx, request,
                        ctx->handling.reply);
    rpcrt__signals_restore(&before);
    return code;
}

/* Unpack the request and call the handler. Returns the code to reply with, or
 * RPCRT_LATER if we must not reply; ctx may then be gone. */
static enum rpcrt_code
call_handler(struct rpcrt_ctx *ctx)
{
    const struct rpcrt__served *served = ctx->served;
    const ProtobufCMessageDescriptor *reply_type = served->method->reply;
    ProtobufCMessage *request;
    enum rpcrt_code code = unpack_request(ctx, &request);
    bool holds_events;

    if (ctx->server->chain.has_message_hooks && code == RPCRT_OK &&
        request != NULL) {
        code = rpcrt__chain_message(ctx, request, false);
        ctx->handling.refused = code != RPCRT_OK;
    }
    if (code != RPCRT_OK) {
        return code;
    }
    /* The interceptors may have used up the time, or the timer may be late. */
    if (ctx->parent.deadline_ns != RPCRT__NEVER &&
        ctx->parent.deadline_ns <= rpcrt__now_ns()) {
        return reject(ctx, RPCRT_DEADLINE_EXCEEDED, RPCRT__TIMED_OUT);
    }
    if (!rpcrt__ctx_server_streams(ctx)) {
        ctx->handling.reply =
            rpcrt__arena_alloc(&ctx->arena, reply_type->sizeof_message);
        if (ctx->handling.reply == NULL) {
            return reject(ctx, RPCRT_RESOURCE_EXHAUSTED,
                          "the reply does not fit into the call's memory "
                          "(arena_size_max)");
        }
        rpcrt__member_init_all(reply_type, ctx->handling.reply);
    }
    rpcrt__ctx_enter(ctx);
    code = ctx->server->options.inherit_signal_mask &&
                   !ctx->server->uses_event_loop
               ? call_with_mask(ctx, request)
               : served->glue(served->table, served->self, ctx, request,
                              ctx->handling.reply);
    if (rpcrt__forked) {
        /* The handler called fork(), and we are the child's only thread. The
         * parent sends the reply. */
        pthread_exit(NULL);
    }
    holds_events =
        ctx->handling.holds_events; /* read now: ctx may be gone below */
    code = rpcrt__ctx_leave(ctx, code);
    if (holds_events) {
        rpcrt__stream_begin_events(ctx, code == RPCRT_LATER);
    }
    return code;
}

static enum rpcrt_code
reject_shed(struct rpcrt_ctx *ctx)
{
    enum rpcrt_code code = rpcrt_ctx_refuse_retry_after(
        ctx, RPCRT_RESOURCE_EXHAUSTED, ctx->server->options.queue_interval_ms,
        "%s: the server is overloaded", ctx->served->method->path);

    ctx->failure.origin = RPCRT_ORIGIN_RUNTIME;
    ctx->handling.refused = true;
    atomic_fetch_add(&ctx->server->counters.calls_shed, 1);
    return code;
}

enum rpcrt_code
rpcrt__ctx_admit(struct rpcrt_ctx *ctx)
{
    if (!ctx->handling.admission_checked) {
        ctx->handling.admission_checked = true;
        ctx->handling.admission =
            ctx->handling.is_shed ? reject_shed(ctx)
            : rpcrt_ctx_cancelled(ctx)
                ? reject(ctx, RPCRT_CANCELLED, "cancelled before it was begun")
                : rpcrt__chain_begin(ctx);
    }
    return ctx->handling.admission;
}

/* Return how many bytes of the calls and builders that a handler frees are kept
 * until its reply is packed. x_reply() packs at once, and so needs none. */
static size_t
leftovers_max(const struct rpcrt_ctx *ctx)
{
    if (ctx->stream == NULL) {
        return ctx->server->leftovers_max;
    }
    return rpcrt__ctx_server_streams(ctx) ? 0
                                          : ctx->server->upload_leftovers_max;
}

/* Run the handler, and serialize its reply. Returns false if we must not reply;
 * ctx may then be gone. */
static bool
run_handler(struct rpcrt_ctx *ctx)
{
    struct rpcrt__leftovers outer;
    enum rpcrt_code code;

    rpcrt__leftovers_begin(ctx, leftovers_max(ctx), &outer);
    code = call_handler(ctx);
    if (code != RPCRT_LATER) {
        serialize(ctx, code, __builtin_frame_address(0));
    }
    rpcrt__leftovers_end(&outer);
    return code != RPCRT_LATER;
}

/* A reply is large from this share of session_bytes_max, as it is by default. */
#define LARGE_SHARE 256u

/* Send a large reply, so that it is counted before this thread starts its next call.
 * Returns true if it did; ctx may then be gone. */
static bool
send_if_large(struct rpcrt_ctx *ctx)
{
    const struct rpcrt_server *server = ctx->server;

    if (ctx->output.size <= RPCRT_TRANSPORT_MESSAGE_MAX &&
        ctx->output.size <= server->options.session_bytes_max / LARGE_SHARE) {
        return false;
    }
    ctx->output.may_hold_worker =
        ctx->stream == NULL && server->options.workers_max > 1 &&
        !server->uses_event_loop && !rpcrt__server_is_entered(server) &&
        rpcrt__executor_is_current(server->executor);
    rpcrt__session_send_reply(ctx);
    return true;
}

bool
rpcrt__ctx_run(struct rpcrt_ctx *ctx)
{
    enum rpcrt__idempotency_action action = RPCRT__IDEMPOTENCY_REJECT;
    enum rpcrt_code code;

    if (rpcrt__session_is_crowded(ctx->session) && rpcrt__room_parks(ctx)) {
        return false;
    }
    code = rpcrt__ctx_admit(ctx);
    if (code == RPCRT_OK) {
        action = rpcrt__idempotency_begin(ctx);
        if (action == RPCRT__IDEMPOTENCY_WAIT) {
            return false; /* the first call will reply; ctx may be gone */
        }
        code = ctx->result.code;
    }
    if (action == RPCRT__IDEMPOTENCY_RUN) {
        if (!run_handler(ctx)) {
            return false;
        }
    } else if (code == RPCRT_LATER) {
        return false;
    } else if (action == RPCRT__IDEMPOTENCY_REPLAY) {
        rpcrt__ctx_complete(ctx);
    } else {
        serialize(ctx, code, __builtin_frame_address(0));
    }
    return ctx->output.size <= RPCRT__UNASKED_MAX || !send_if_large(ctx);
}

enum rpcrt_code
rpcrt__ctx_no_thread(struct rpcrt_ctx *ctx)
{
    struct rpcrt_server *server = ctx->server;

    (void)rpcrt__thread_error(&ctx->result,
                              ctx->stream != NULL ? "stream at" : "wait at",
                              rpcrt_server_address(server, 0));
    ctx->result.cause = RPCRT__CAUSE_BUSY;
    if (rpcrt__served_log_once(ctx->served, RPCRT__LOGGED_THREADS)) {
        rpcrt__server_log(server, RPCRT_LOG_WARNING, "%s", ctx->result.text);
    }
    return RPCRT_RESOURCE_EXHAUSTED;
}

/* If the server uses tokens, 1/16 of streams_max is reserved for authenticated
 * calls. */
#define STREAMS_RESERVE_DIVISOR 16u

/* Enforce streams_max. A check when the call opens isn't enough: a stream isn't
 * counted until its request is complete, and only the interceptors can tell
 * whether the caller is authenticated. */
static enum rpcrt_code
check_stream_limit(struct rpcrt_ctx *ctx)
{
    struct rpcrt_server *server = ctx->server;
    uint32_t max = server->options.streams_max;

    if (server->uses_event_loop &&
        !rpcrt__event_loop_may_start(ctx->served, &ctx->result)) {
        return ctx->result.code;
    }
    if (atomic_load(&server->admission.has_tokens) &&
        !atomic_load(&ctx->authenticated)) {
        max -= max / STREAMS_RESERVE_DIVISOR;
    }
    return atomic_load(&server->n_streams) > max
               ? rpcrt__streams_limit_error(server, max, &ctx->result)
               : RPCRT_OK;
}

/* Run a blocking stream handler. It may wait for its client indefinitely, so
 * its thread counts against streams_max instead of workers_max. */
static void
run_stream(struct rpcrt_ctx *ctx)
{
    struct rpcrt_server *server = ctx->server;
    bool has_thread;

    ctx->stream->counted = false; /* we decrement n_streams below */
    has_thread = rpcrt__executor_begin_blocking(server->executor);
    if (rpcrt__ctx_admit(ctx) == RPCRT_OK) {
        ctx->handling.admission =
            has_thread ? check_stream_limit(ctx) : rpcrt__ctx_no_thread(ctx);
        if (ctx->handling.admission != RPCRT_OK) {
            ctx->failure.origin = RPCRT_ORIGIN_RUNTIME;
            ctx->handling.refused = true;
        }
    }
    if (rpcrt__ctx_run(ctx)) {
        rpcrt__session_send_reply(ctx);
    }
    rpcrt__executor_end_blocking(server->executor);
    atomic_fetch_sub(&server->n_streams, 1);
}

void
rpcrt__ctx_task(struct rpcrt__task *task)
{
    struct rpcrt_ctx *ctx = RPCRT__ELEMENT(task, struct rpcrt_ctx, task);

    if (ctx->stream != NULL && ctx->stream->counted) {
        run_stream(ctx);
    } else if (rpcrt__ctx_run(ctx)) {
        rpcrt__executor_finish(ctx->server->executor, task,
                               rpcrt__session_finish_tasks);
    }
}

/* Replies that this thread has queued since rpcrt_thread_cork(). */
static _Thread_local struct {
    unsigned depth; /* nesting level; 0: send replies at once */
    struct rpcrt__list replies;
} corked;

void
rpcrt_thread_cork(void)
{
    if (corked.depth++ == 0) {
        rpcrt__list_init(&corked.replies);
    }
}

void
rpcrt_thread_uncork(void)
{
    if (corked.depth > 0 && --corked.depth == 0) {
        rpcrt__session_send_all_replies(&corked.replies);
    }
}

void
rpcrt_ctx_finish(struct rpcrt_ctx *ctx, enum rpcrt_code code)
{
    if (rpcrt__forked || !rpcrt__ctx_claim(ctx)) {
        return;
    }
    if (ctx->stream != NULL) {
        rpcrt__stream_end_events(ctx->stream);
    }
    serialize(ctx, code, __builtin_frame_address(0));
    if (corked.depth > 0) {
        rpcrt__list_append(&corked.replies, &ctx->task.node);
    } else {
        rpcrt__session_send_reply(ctx);
    }
}

/* -- serializing ----------------------------------------------------------- */

/* Encode the status in the call's arena. If that is out of
 * memory, the client gets the code, but no message, trailers or details. */
static void
serialize_status(struct rpcrt_ctx *ctx)
{
    struct rpcrt__status status = {
        .code = (uint8_t)ctx->result.code,
        .origin = (uint8_t)ctx->failure.origin,
        .n_metadata = rpcrt__metadata_n_encoded(&ctx->reply_metadata),
        .text_size = (uint32_t)strlen(ctx->result.text),
        .metadata_size = (uint32_t)ctx->reply_metadata.encoded_size,
        .details_size = (uint32_t)ctx->failure.details_size};
    size_t size = RPCRT__STATUS_SIZE + status.text_size + status.metadata_size +
                  status.details_size;
    uint8_t *at = rpcrt__arena_alloc_above(&ctx->arena, size);

    if (at == NULL) {
        return;
    }
    ctx->output.status = at;
    ctx->output.status_size = (uint32_t)size;
    at = rpcrt__put_status(at, &status);
    memcpy(at, ctx->result.text, status.text_size);
    at += status.text_size;
    rpcrt__metadata_encode(&ctx->reply_metadata, at);
    at += status.metadata_size;
    if (ctx->failure.details_size > 0) {
        memcpy(at, ctx->failure.details, ctx->failure.details_size);
    }
}

static enum rpcrt_code
serialize_json(struct rpcrt_ctx *ctx)
{
    size_t size = 0;
    enum rpcrt_code code =
        rpcrt__codec_write_json(ctx, ctx->handling.reply, &ctx->arena.allocator,
                                &ctx->output.bytes, &size, &ctx->result);

    if (code != RPCRT_OK) {
        ctx->failure.origin = RPCRT_ORIGIN_RUNTIME;
    }
    ctx->output.size = (uint32_t)size;
    return code;
}

/* Serialize the reply as protobuf or JSON. The stack below `frame` belonged to
 * functions that have returned, such as the handler. A reply that points there
 * is a bug in the handler, and fails the call. */
static enum rpcrt_code
serialize_reply(struct rpcrt_ctx *ctx, const void *frame)
{
    const struct rpcrt__dead_stack dead_stack = rpcrt__stack_below(frame);
    const struct rpcrt_method *method = ctx->served->method;
    size_t size_max = ctx->session->message_size_max;
    uint8_t *out = NULL;
    size_t size = 0;
    enum rpcrt_code code = rpcrt__check_borrowed(ctx, &dead_stack);

    if (code == RPCRT_OK && rpcrt__asan_is_active()) {
        code = rpcrt__codec_check(ctx, ctx->handling.reply, &dead_stack,
                                  &ctx->result);
    }
    /* Try the one-pass packer first. It returns NULL for an unusual or invalid
     * message, which is then checked and packed the slow way. */
    if (ctx->input.json == 0 && code == RPCRT_OK) {
        out = rpcrt__pack(method->reply, ctx->handling.reply, &dead_stack, 0,
                          &ctx->arena, &size);
    }
    if (out == NULL && code == RPCRT_OK) {
        code = rpcrt__codec_check(ctx, ctx->handling.reply, &dead_stack,
                                  &ctx->result);
    }
    if (code != RPCRT_OK) {
        ctx->failure.origin = RPCRT_ORIGIN_RUNTIME;
        return code;
    }
    if (ctx->input.json != 0) {
        return serialize_json(ctx);
    }
    if (out == NULL) {
        out = rpcrt__pack_measured(ctx->handling.reply, 0, &ctx->arena, &size);
    }
    if (size > size_max) {
        ctx->failure.origin = RPCRT_ORIGIN_RUNTIME;
        return rpcrt__error_set(
            &ctx->result, RPCRT_RESOURCE_EXHAUSTED,
            "%s: reply of %zu bytes" RPCRT__SAYS_CLIENT_TAKES "%zu "
            "(message_size_max)",
            method->path, size, size_max);
    }
    if (out == NULL) {
        code = rpcrt__ctx_out_of_memory(ctx);
        ctx->failure.origin =
            RPCRT_ORIGIN_RUNTIME; /* the handler has succeeded */
        return code;
    }
    if (size >= RPCRT__SHARE_MIN) {
        rpcrt__arena_share(&ctx->arena, out);
    }
    ctx->output.bytes = out;
    ctx->output.size = (uint32_t)size;
    return RPCRT_OK;
}

/* If the stream has failed, use its error as the call's status. Keep the
 * handler's error if it has a different code or its own message. */
static enum rpcrt_code
apply_stream_error(struct rpcrt_ctx *ctx, enum rpcrt_code code)
{
    const struct rpcrt__failure *failure = &ctx->stream->failure;

    pthread_mutex_lock(&ctx->session->lock);
    if (failure->code != RPCRT_OK &&
        (code == RPCRT_OK ||
         (code == failure->code && ctx->result.text[0] == '\0'))) {
        code =
            rpcrt__error_set(&ctx->result, failure->code, "%s", failure->text);
        ctx->result.cause = failure->cause;
        ctx->failure.origin = RPCRT_ORIGIN_RUNTIME;
    }
    pthread_mutex_unlock(&ctx->session->lock);
    return code;
}

/* Turn the handler's result into bytes to send, and complete the call. `frame`
 * is the caller's stack frame: see serialize_reply(). */
static void
serialize(struct rpcrt_ctx *ctx, enum rpcrt_code code, const void *frame)
{
    if (code == RPCRT_OK) {
        /* A builder may have left the reply incomplete, or the handler may have
         * dropped the result of rpcrt_ctx_fail(). */
        code = ctx->handling.build_code != RPCRT_OK
                   ? (enum rpcrt_code)ctx->handling.build_code
                   : ctx->handling.stated;
    }
    if (code < RPCRT_OK || code > RPCRT_UNAUTHENTICATED) {
        code = rpcrt__error_set(
            &ctx->result, RPCRT_INTERNAL,
            "%s: the handler returned %d, which is not a status code",
            ctx->served->method->path, (int)code);
    }
    /* Let the client retry: it hasn't cancelled the call. */
    if (code == RPCRT_CANCELLED && atomic_load(&ctx->ended_by_drain)) {
        code = rpcrt__error_shutdown(&ctx->result);
    }
    if (ctx->stream != NULL) {
        code = apply_stream_error(ctx, code);
    }
    if (code == RPCRT_OK) {
        ctx->result.text[0] = '\0';
    }
    if (code == RPCRT_OK && ctx->handling.reply != NULL) {
        code = serialize_reply(ctx, frame);
        /* Only now is the reply known to be safe to read. */
        if (ctx->server->chain.has_message_hooks && code == RPCRT_OK) {
            code = rpcrt__chain_message(ctx, ctx->handling.reply, true);
        }
    }
    ctx->result.code = code;
    if (ctx->handling.refused && ctx->result.cause == RPCRT__CAUSE_BUSY) {
        ctx->failure.details = (const uint8_t *)RPCRT__BUSY_DETAILS;
        ctx->failure.details_size = RPCRT__BUSY_DETAILS_SIZE;
    }
    if (ctx->server->chain.has_status_hooks) {
        rpcrt__chain_status(ctx);
    }
    if (ctx->result.code != RPCRT_OK) {
        ctx->output.bytes = NULL;
        ctx->output.size = 0;
    }
    if (ctx->result.code != RPCRT_OK || ctx->reply_metadata.n_entries > 0) {
        serialize_status(ctx);
    }
    if (ctx->handling.key_entry != NULL) {
        rpcrt__idempotency_end(ctx);
    }
    rpcrt__ctx_complete(ctx);
}

void
rpcrt__ctx_serialize(struct rpcrt_ctx *ctx, enum rpcrt_code code)
{
    serialize(ctx, code, __builtin_frame_address(0));
}

void
rpcrt__ctx_complete(struct rpcrt_ctx *ctx)
{
    struct rpcrt_server *server = ctx->server;

    if (server->chain.n_items > 0) {
        rpcrt__chain_end(ctx);
    }
    rpcrt__parent_untie(&ctx->parent);
    if (rpcrt__has_budget(server) && !ctx->handling.is_shed) {
        rpcrt__budget_count_arena(ctx);
    }
    if (ctx->served->may_block) {
        rpcrt__turns_leave(ctx);
    }
}
