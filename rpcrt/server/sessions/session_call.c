/*
 * Opens calls, passes data to them and cancels them, for any protocol. This
 * file also enforces the limits on a client's concurrent calls.
 */
#include "server/sessions/session.h"

#include "core/bulk.h"
#include "core/metadata_entry.h"
#include "server/calls/stream.h"
#include "text/phrases.h"
#include "wire/protobuf/in_place.h"
#include <inttypes.h>
#include <string.h>

#define NO_MEMORY "the server has no memory"
/* How far health checks may exceed server_calls_max. */
#define HEALTH_CHECKS_MAX 256u

struct rpcrt_ctx *
rpcrt__session_find_call(const struct rpcrt__session *session, uint64_t id)
{
    struct rpcrt__idnode *node = rpcrt__idmap_find(&session->calls, id);

    return node == NULL ? NULL : RPCRT__ELEMENT(node, struct rpcrt_ctx, by_id);
}

/* -- opening --------------------------------------------------------------- */

/* Return true for an ordinary health check. It passes the limits, because a
 * supervisor would restart a server that is only busy. */
static bool
is_health_check(const struct rpcrt__served *served,
                const struct rpcrt__call_open *open)
{
    return served->is_health &&
           (served->method->flags & RPCRT_METHOD_SERVER_STREAMING) == 0 &&
           (size_t)open->message_size + open->metadata_size <=
               RPCRT__BUDGET_SMALL;
}

/* Check a new call against the server's limits. `n_taken` calls of this batch
 * aren't in server->n_calls yet. Returns OK, or RESOURCE_EXHAUSTED with a
 * message in `why`. */
static enum rpcrt_code
check_limits(struct rpcrt__session *session, const struct rpcrt__served *served,
             const struct rpcrt__call_open *open, unsigned n_taken,
             struct rpcrt__deferred *deferred, struct rpcrt__error *why)
{
    struct rpcrt_server *server = session->server;
    const struct rpcrt_server_options *options = &server->options;
    unsigned n_calls = atomic_load(&server->n_calls) + n_taken;
    size_t size = (size_t)open->message_size + open->metadata_size;

    if (open->message_size > options->message_size_max) {
        return rpcrt__error_set(why, RPCRT_RESOURCE_EXHAUSTED,
                                "%s: request of %" PRIu32 " bytes, the server "
                                "takes %zu (message_size_max)",
                                served->method->path, open->message_size,
                                options->message_size_max);
    }
    if (is_health_check(served, open) &&
        n_calls < (uint64_t)options->server_calls_max + HEALTH_CHECKS_MAX) {
        return RPCRT_OK;
    }
    if (session->n_live >= options->session_calls_max) {
        return rpcrt__error_busy(
            why,
            "%u calls of this connection are in flight, "
            "the server takes no more " RPCRT__SAYS_SESSION_FULL,
            options->session_calls_max);
    }
    if (n_calls >= options->server_calls_max) {
        return rpcrt__error_busy(why,
                                 "%u calls are in flight, the server takes no "
                                 "more " RPCRT__SAYS_SERVER_FULL,
                                 options->server_calls_max);
    }
    if (served->may_block && rpcrt__turns_are_full(server, served)) {
        atomic_fetch_add(&server->counters.calls_shed, 1);
        return rpcrt__error_busy(why,
                                 "%u calls wait for their turn, the server "
                                 "takes no more (queue_calls_max)",
                                 options->queue_calls_max);
    }
    if (!rpcrt__session_make_space(session, NULL, RPCRT__IN, size, deferred)) {
        (void)rpcrt__error_busy(why,
                                "requests and replies of this connection fill "
                                "%zu bytes, the server takes no more "
                                "(session_bytes_max)",
                                options->session_bytes_max);
        why->cause = rpcrt__busy_if(size <= rpcrt__session_bytes_max(session));
        return why->code;
    }
    return RPCRT_OK;
}

static enum rpcrt_code
open_stream(struct rpcrt_ctx *ctx, struct rpcrt__error *why)
{
    uint32_t streams_max = ctx->server->options.streams_max;

    if (rpcrt__ctx_streams(ctx) && ctx->served->may_block &&
        atomic_load(&ctx->server->n_streams) >= streams_max) {
        return rpcrt__streams_limit_error(ctx->server, streams_max, why);
    }
    return rpcrt__stream_new(ctx) == RPCRT_OK
               ? RPCRT_OK
               : rpcrt__error_busy(why, NO_MEMORY);
}

/* Return the time of the current batch of input. Reading the clock is costly,
 * so it is read once for each batch. */
static uint64_t
read_ns(struct rpcrt__session *session)
{
    if (session->read_ns == 0) {
        session->read_ns = rpcrt__now_ns();
    }
    return session->read_ns;
}

/* Set the deadline for the rest of the request. It moves later as more bytes
 * arrive. */
static void
await_rest(struct rpcrt_ctx *ctx)
{
    ctx->input.complete_by_ns =
        rpcrt__deadline_ns(ctx->input.started_ns,
                           ctx->session->request_ms +
                               ctx->input.got / ctx->session->slowest_bytes_ms);
}

/* ctx.h states this limit. */
#define USER_AGENT_SIZE_MAX 1024u

/* Copy HTTP's user agent, if it is short and valid as metadata: a gateway may pass it on.
 * It stays out of ctx->metadata, because gateways forward all of that, and it is limited. */
static enum rpcrt_code
keep_user_agent(struct rpcrt_ctx *ctx, const char *agent,
                struct rpcrt__error *why)
{
    size_t size = 0;

    while (rpcrt__metadata_is_plain((uint8_t)agent[size])) {
        size++;
    }
    if (agent[size] != '\0' || size > USER_AGENT_SIZE_MAX) {
        return RPCRT_OK;
    }
    ctx->input.user_agent = rpcrt__arena_copy(&ctx->arena, agent, size);
    if (ctx->input.user_agent == NULL) {
        return rpcrt__arena_error(&ctx->arena, size + 1, why);
    }
    return RPCRT_OK;
}

/* Initialise a context from `open`: its metadata, deadline, stream and the
 * first part of its request. Returns OK, or the code to reject the call
 * with. */
static enum rpcrt_code
fill(struct rpcrt_ctx *ctx, const struct rpcrt__call_open *open,
     struct rpcrt__error *why)
{
    enum rpcrt_code code = rpcrt__metadata_decode(
        &ctx->metadata, open->metadata, open->metadata_size, open->n_metadata,
        ctx->session->metadata_size_max, why);

    if (code == RPCRT_OK && open->user_agent != NULL) {
        code = keep_user_agent(ctx, open->user_agent, why);
    }
    if (code != RPCRT_OK) {
        return code;
    }
    if (open->metadata_size > RPCRT_TRACESTATE_SIZE) {
        rpcrt__ctx_shorten_trace(ctx);
    }
    ctx->input.bytes = rpcrt__alloc_incoming(
        &ctx->arena, ctx->input.json == 0 ? ctx->served->method->request : NULL,
        open->message_size, open->data, open->data_size);
    if (ctx->input.bytes == NULL) {
        return rpcrt__arena_error(&ctx->arena, open->message_size, why);
    }
    if (open->data_size > 0) {
        rpcrt__bulk_copy(ctx->input.bytes, open->data, open->data_size);
    }
    ctx->input.got = open->data_size;
    ctx->input.size = open->message_size;
    ctx->parent.deadline_ns = RPCRT__NEVER;
    ctx->input.complete_by_ns = RPCRT__NEVER;
    if (open->timeout_ms != 0 || open->deadline_ns != 0 ||
        ctx->server->chain.n_items > 0 || ctx->input.got < ctx->input.size) {
        ctx->input.started_ns = read_ns(ctx->session);
        ctx->parent.deadline_ns =
            open->deadline_ns != 0
                ? open->deadline_ns
                : rpcrt__deadline_ns(ctx->input.started_ns, open->timeout_ms);
    }
    if (ctx->input.got < ctx->input.size) {
        await_rest(ctx);
    }
    return open_stream(ctx, why);
}

/* Fill the context if its request fits into memory_bytes_max. */
static enum rpcrt_code
fill_within_budget(struct rpcrt_ctx *ctx, const struct rpcrt__call_open *open,
                   struct rpcrt__error *why)
{
    enum rpcrt_code code = rpcrt__budget_open(ctx, open, why);

    if (code != RPCRT_OK) {
        return code;
    }
    /* Begin with a small block. After a large request, the arena would add one of
     * up to 256 KiB for the first few bytes. */
    if (rpcrt__arena_alloc(&ctx->arena, 1) == NULL) {
        return rpcrt__arena_error(&ctx->arena, open->message_size, why);
    }
    code = fill(ctx, open, why);
    rpcrt__budget_count_arena(ctx);
    return code;
}

static void
begin_handling(struct rpcrt_ctx *ctx, struct rpcrt__ready *ready)
{
    ctx->handled = false;
    ctx->task.started_ns = 0;
    ctx->input.complete_by_ns = RPCRT__NEVER;
    ctx->session->active_ns = RPCRT__ACTIVE_RECEIVED;
    if (ctx->stream != NULL && ctx->served->may_block) {
        ctx->stream->counted = true;
        atomic_fetch_add(&ctx->server->n_streams, 1);
    }
    if (ctx->served->may_block || ctx->server->uses_event_loop) {
        ctx->handling.queued_ns = read_ns(ctx->session);
        ctx->task.lane = &ctx->served->worker_lane;
        ctx->task.client = &ctx->session->waits_for.worker;
        rpcrt__list_append(&ready->blocking, &ctx->task.node);
        /* Let the batch's next call see how many wait behind the limit. */
        if (ctx->served->turns.max != 0) {
            rpcrt__turns_enter(ctx->server, &ready->blocking);
        }
    } else {
        rpcrt__list_append(&ready->immediate, &ctx->task.node);
        ready->n_immediate++;
    }
}

/* Add the call to the session, which owns it from now on, and schedule its
 * handler if the request is complete. */
static void
admit(struct rpcrt__session *session, struct rpcrt_ctx *ctx,
      const struct rpcrt__call_open *open, struct rpcrt__ready *ready)
{
    uint64_t due_ns = rpcrt__ctx_due_ns(ctx);

    rpcrt__idmap_add(&session->calls, &ctx->by_id, open->call);
    rpcrt__list_append(&session->live, &ctx->live);
    session->n_live++;
    rpcrt__session_charge(ctx, &ctx->charged,
                          (size_t)open->message_size + open->metadata_size);
    ready->n_started++;
    if (due_ns < session->check_ns) {
        rpcrt__session_wake(session, due_ns);
    }
    if (ctx->input.got == ctx->input.size) {
        begin_handling(ctx, ready);
    } else {
        rpcrt__ctx_set_unfinished(ctx, ctx->input.got + (size_t)1);
    }
}

/* Return true if a drain rejects the call. It serves a unary one in transit, but no
 * stream: the callbacks that would end that have already run. */
static bool
is_too_late(const struct rpcrt_server *server,
            const struct rpcrt__served *served,
            const struct rpcrt__call_open *open)
{
    return atomic_load(&server->draining) &&
           (!open->predates_drain ||
            (served->method->flags & (RPCRT_METHOD_CLIENT_STREAMING |
                                      RPCRT_METHOD_SERVER_STREAMING)) != 0);
}

/* Check that the server takes this call at this address and at this time. */
static enum rpcrt_code
check_welcome(const struct rpcrt__session *session,
              const struct rpcrt__served *served,
              const struct rpcrt__call_open *open, struct rpcrt__error *why)
{
    if (is_too_late(session->server, served, open)) {
        return rpcrt__error_shutdown(why);
    }
    if (rpcrt__session_is_for_probes(session) && !served->is_health) {
        return rpcrt__error_set(why, RPCRT_PERMISSION_DENIED,
                                "%s: this address is only for probes and "
                                "metrics: call the server's other address",
                                served->method->path);
    }
    if (open->deadline_ns != 0 && open->deadline_ns <= rpcrt__now_ns()) {
        return rpcrt__error_set(why, RPCRT_DEADLINE_EXCEEDED, RPCRT__TIMED_OUT);
    }
    return RPCRT_OK;
}

enum rpcrt_code
rpcrt__session_open_call(struct rpcrt__session *session,
                         struct rpcrt__served *served,
                         const struct rpcrt__call_open *open,
                         struct rpcrt__ready *ready,
                         struct rpcrt__deferred *deferred,
                         struct rpcrt__error *ret_why)
{
    struct rpcrt_ctx *ctx;
    enum rpcrt_code code;

    RPCRT__HOLDS(&session->lock);
    code = check_welcome(session, served, open, ret_why);
    if (code == RPCRT_OK) {
        code = check_limits(session, served, open, ready->intake.n_taken,
                            deferred, ret_why);
    }
    if (code != RPCRT_OK) {
        return code;
    }
    ctx = rpcrt__ctx_take(session, &ready->intake);
    if (ctx == NULL) {
        return rpcrt__error_busy(ret_why, NO_MEMORY);
    }
    ctx->served = served;
    ctx->input.stamp_flags = open->stamp_flags;
    if (open->stamp_flags != 0) {
        ctx->input.stamp = open->stamp;
    }
    ctx->input.json = open->json;
    ctx->input.is_probe = open->is_probe;
    if ((open->json & RPCRT__JSON_ROUTE) != 0) {
        ctx->input.transcoder = open->transcoder;
        ctx->input.reply_field = open->reply_field;
    }
    if (rpcrt__ctx_streams(ctx)) {
        rpcrt__arena_slim(&ctx->arena); /* a stream may be idle for days */
    }
    code = rpcrt__has_budget(session->server)
               ? fill_within_budget(ctx, open, ret_why)
               : fill(ctx, open, ret_why);
    if (code == RPCRT_OK) {
        admit(session, ctx, open, ready);
    } else {
        rpcrt__list_append(&deferred->recycle, &ctx->pooled);
    }
    return code;
}

/* Copy a value of a call's encoded metadata. Returns NULL if there is none, or if
 * it doesn't fit. */
static const char *
copy_value(const struct rpcrt__call_open *open, const char *key,
           char ret_text[RPCRT__CALL_ID_SIZE])
{
    const struct rpcrt__entries entries = {open->metadata, open->metadata_size};
    size_t size = 0;
    const uint8_t *value =
        rpcrt__entries_find(entries, key, strlen(key), &size);

    if (value == NULL || size >= RPCRT__CALL_ID_SIZE) {
        return NULL;
    }
    ret_text[size] = '\0';
    return memcpy(ret_text, value, size);
}

void
rpcrt__session_refused(const struct rpcrt__session *session,
                       const struct rpcrt__served *served,
                       const struct rpcrt__call_open *open,
                       const struct rpcrt__error *why)
{
    char call_id[RPCRT__CALL_ID_SIZE];
    char traceparent[RPCRT__CALL_ID_SIZE];
    const struct rpcrt__refusal refusal = {
        .method = served != NULL ? served->method : NULL,
        .peer = session->address,
        .why = why,
        .call_id = copy_value(open, "call-id", call_id),
        .traceparent = copy_value(open, "traceparent", traceparent)};

    rpcrt__server_refused(session->server, &refusal);
}

/* -- request data and cancellation ----------------------------------------- */

enum rpcrt_code
rpcrt__session_data(struct rpcrt__session *session,
                    const struct rpcrt__data *data, struct rpcrt__ready *ready,
                    struct rpcrt__deferred *deferred,
                    struct rpcrt__error *ret_error)
{
    struct rpcrt_ctx *ctx = rpcrt__session_find_call(session, data->call);

    RPCRT__HOLDS(&session->lock);
    if (ctx == NULL) {
        return RPCRT_OK; /* the call was rejected, or has ended */
    }
    rpcrt__room_note_arrived(&session->room, data->size);
    if (rpcrt__ctx_client_streams(ctx)) {
        return rpcrt__stream_data(ctx->stream, data, ready, deferred,
                                  ret_error);
    }
    if (data->starts || data->ends) {
        return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "protocol: a stream for call %" PRIu64
                                ", which has one request",
                                data->call);
    }
    if (data->size == 0) {
        return RPCRT_OK;
    }
    if (data->size > ctx->input.size - ctx->input.got) {
        return rpcrt__error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                                "protocol: request of call %" PRIu64
                                " is longer than announced",
                                data->call);
    }
    rpcrt__bulk_copy(ctx->input.bytes + ctx->input.got, data->bytes,
                     data->size);
    ctx->input.got += data->size;
    if (ctx->input.got == ctx->input.size) {
        rpcrt__ctx_set_unfinished(ctx, 0);
        begin_handling(ctx, ready);
    } else {
        rpcrt__ctx_set_unfinished(ctx, ctx->input.got + (size_t)1);
        await_rest(ctx);
    }
    return RPCRT_OK;
}

void
rpcrt__session_cancel(struct rpcrt__session *session, uint64_t call,
                      enum rpcrt_code code, const char *text,
                      struct rpcrt__deferred *deferred)
{
    const struct rpcrt__cut cut = {.code = code,
                                   .text = text != NULL ? text
                                           : code == RPCRT_CANCELLED
                                               ? RPCRT__CLIENT_LEFT
                                               : RPCRT__TIMED_OUT};
    struct rpcrt_ctx *ctx = rpcrt__session_find_call(session, call);

    if (ctx != NULL) {
        rpcrt__ctx_release(ctx, &cut, deferred);
    } else if (session->room.n_claims > 0) {
        (void)rpcrt__room_forget(session, call);
    }
}
