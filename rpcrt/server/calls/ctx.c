/*
 * The rpcrt_ctx_*() functions with which a handler inspects its call and sets
 * the result.
 */
#include "server/sessions/session.h"

#include "core/test_hook.h"
#include "core/ascii.h"
#include "core/member.h"
#include "core/ids.h"
#include "core/trace.h"
#include "core/utf8.h"
#include "server/calls/stream.h"
#include "wire/protobuf/copy.h"
#include "wire/protobuf/decode.h"

#include <rpcrt/auth.h>
#include <inttypes.h>
#include <rpcrt/retry.h>
#include <stdio.h>
#include <string.h>

void *
rpcrt_ctx_alloc(struct rpcrt_ctx *ctx, size_t size)
{
    return rpcrt__arena_zeroed(&ctx->arena, size);
}

void *
rpcrt_ctx_copy(struct rpcrt_ctx *ctx, const void *data, size_t size)
{
    return rpcrt__arena_copy(&ctx->arena, data, size);
}

char *
rpcrt_ctx_format(struct rpcrt_ctx *ctx, const char *format, ...)
{
    char *text = NULL;
    va_list args;
    int size;

    va_start(args, format);
    size = vsnprintf(NULL, 0, format, args);
    va_end(args);
    if (size >= 0) {
        text = rpcrt__arena_alloc(&ctx->arena, (size_t)size + 1);
    }
    if (text != NULL) {
        va_start(args, format);
        (void)vsnprintf(text, (size_t)size + 1, format, args);
        va_end(args);
    }
    return text;
}

void *
rpcrt_ctx_new_message(struct rpcrt_ctx *ctx,
                      const ProtobufCMessageDescriptor *type)
{
    void *message = rpcrt__arena_alloc(&ctx->arena, type->sizeof_message);

    if (message != NULL) {
        rpcrt__member_init_all(type, message);
    }
    return message;
}

void *
rpcrt_ctx_copy_message(struct rpcrt_ctx *ctx, const ProtobufCMessage *message)
{
    ProtobufCMessage *copy = NULL;
    struct rpcrt__error why;
    enum rpcrt_code code =
        rpcrt__message_copy(message, &ctx->arena.allocator, &why, &copy);

    if (code != RPCRT_OK && code != RPCRT_RESOURCE_EXHAUSTED) {
        (void)rpcrt__ctx_error(ctx, RPCRT_INTERNAL, "%s: copy: %s",
                               ctx->served->method->path, why.text);
        ctx->failure.copy_failed = true;
    }
    return copy;
}

/* Parse `bytes` into `message`. Unlike a request, the result never points into
 * the bytes, because the handler may reuse them. */
static enum rpcrt_code
unpack(struct rpcrt_ctx *ctx, struct rpcrt__arena *arena, const void *bytes,
       size_t size, ProtobufCMessage *message)
{
    const char *path = ctx->served->method->path;
    ProtobufCMessage *parsed = NULL;
    struct rpcrt__error why;

    if (message == NULL || message->descriptor == NULL) {
        return rpcrt__ctx_error(ctx, RPCRT_INTERNAL,
                                "%s: unpack: the message is not initialized",
                                path);
    }
    if (rpcrt__decode_message(message->descriptor, bytes, size,
                              &arena->allocator, &parsed, &why) != RPCRT_OK) {
        return rpcrt__ctx_error(ctx, RPCRT_DATA_LOSS, "%s: unpack: %s", path,
                                why.text);
    }
    if (parsed == NULL) {
        (void)rpcrt__arena_error(arena, size, &why);
        return rpcrt__ctx_error(ctx, why.code, "%s: unpack: %s", path,
                                why.text);
    }
    memcpy(message, parsed, parsed->descriptor->sizeof_message);
    return RPCRT_OK;
}

enum rpcrt_code
rpcrt_ctx_unpack(struct rpcrt_ctx *ctx, const void *bytes, size_t size,
                 ProtobufCMessage *message)
{
    return unpack(ctx, &ctx->arena, bytes, size, message);
}

enum rpcrt_code
rpcrt_ctx_reply_unpack(struct rpcrt_ctx *ctx, const void *bytes, size_t size,
                       ProtobufCMessage *message)
{
    struct rpcrt__arena *arena =
        rpcrt__ctx_server_streams(ctx) ? &ctx->stream->reply : &ctx->arena;

    return unpack(ctx, arena, bytes, size, message);
}

_Thread_local const struct rpcrt_ctx *rpcrt__failed_here;

/* Other languages can't parse details whose message isn't UTF-8. */
static void
mask_invalid_bytes(char *text)
{
    size_t size = strlen(text);
    size_t at = 0;

    while ((at += rpcrt__utf8_valid_size((const uint8_t *)text + at,
                                         size - at)) < size) {
        text[at] = '?';
    }
}

RPCRT_PRINTF(3, 0)
static void
set_error(struct rpcrt_ctx *ctx, enum rpcrt_code code, const char *format,
          va_list args)
{
    if (ctx->handling.is_sealed) {
        rpcrt__chain_warn_sealed(ctx, "rpcrt_ctx_fail()",
                                 RPCRT__LOGGED_LATE_ERROR);
    }
    rpcrt__error_format(&ctx->result, format, args);
    mask_invalid_bytes(ctx->result.text);
    ctx->failure = (struct rpcrt__ctx_failure){};
    ctx->result.code = code; /* details that are added later copy this code */
}

static enum rpcrt_code
state(struct rpcrt_ctx *ctx, enum rpcrt_code code)
{
    rpcrt__failed_here = ctx;
    ctx->handling.stated = code;
    return code;
}

void
rpcrt__ctx_fail(struct rpcrt_ctx *ctx, enum rpcrt_code code, const char *format,
                va_list args)
{
    set_error(ctx, state(ctx, code), format, args);
}

enum rpcrt_code
rpcrt__ctx_error(struct rpcrt_ctx *ctx, enum rpcrt_code code,
                 const char *format, ...)
{
    va_list args;

    va_start(args, format);
    set_error(ctx, code, format, args);
    va_end(args);
    return code;
}

enum rpcrt_code
rpcrt_ctx_fail(struct rpcrt_ctx *ctx, enum rpcrt_code code, const char *format,
               ...)
{
    va_list args;

    va_start(args, format);
    rpcrt__ctx_fail(ctx, code, format, args);
    va_end(args);
    return code;
}

void
rpcrt_ctx_set_log_text(struct rpcrt_ctx *ctx, const char *text)
{
    ctx->failure.log_text =
        rpcrt__arena_copy(&ctx->arena, text, strlen(text) + 1);
}

enum rpcrt_code
rpcrt__ctx_out_of_memory(struct rpcrt_ctx *ctx)
{
    bool of_reply = rpcrt__ctx_server_streams(ctx) &&
                    ctx->stream->reply.exhausted && !ctx->arena.exhausted;

    if (ctx->failure.copy_failed) {
        return RPCRT_INTERNAL;
    }
    if (!of_reply && !ctx->arena.exhausted) {
        return rpcrt__ctx_error(
            ctx, RPCRT_RESOURCE_EXHAUSTED,
            "%s: the server ran out of memory before the call "
            "reached arena_size_max",
            ctx->served->method->path);
    }
    return rpcrt__ctx_error(
        ctx, RPCRT_RESOURCE_EXHAUSTED,
        "%s: the %s memory of %zu bytes is used up (arena_size_max)",
        ctx->served->method->path, of_reply ? "reply's" : "call's",
        ctx->arena.size_max);
}

enum rpcrt_code
rpcrt_ctx_no_memory(struct rpcrt_ctx *ctx)
{
    return state(ctx, rpcrt__ctx_out_of_memory(ctx));
}

enum rpcrt_code
rpcrt_ctx_unimplemented(struct rpcrt_ctx *ctx)
{
    ctx->handling.refused = true;
    (void)rpcrt_ctx_fail(ctx, RPCRT_UNIMPLEMENTED, "%s is not implemented",
                         ctx->served->method->path);
    ctx->failure.origin = RPCRT_ORIGIN_RUNTIME;
    rpcrt__note_unimplemented(ctx->result.text);
    return RPCRT_UNIMPLEMENTED;
}

enum rpcrt_code
rpcrt_ctx_set_details(struct rpcrt_ctx *ctx, const void *details, size_t size)
{
    if (size > RPCRT_DETAILS_SIZE_MAX) {
        return RPCRT_RESOURCE_EXHAUSTED;
    }
    ctx->failure.details = rpcrt__arena_copy(&ctx->arena, details, size);
    ctx->failure.details_size = ctx->failure.details == NULL ? 0 : size;
    return ctx->failure.details == NULL ? RPCRT_RESOURCE_EXHAUSTED : RPCRT_OK;
}

/* Return HTTP's user agent if `key` asks for that, or else NULL. */
static const char *
user_agent_for(const struct rpcrt_ctx *ctx, const char *key, size_t *ret_size)
{
    if (ctx->input.user_agent == NULL ||
        !rpcrt__ascii_same(key, "user-agent")) {
        return NULL;
    }
    if (ret_size != NULL) {
        *ret_size = strlen(ctx->input.user_agent);
    }
    return ctx->input.user_agent;
}

const char *
rpcrt_ctx_metadata(const struct rpcrt_ctx *ctx, const char *key,
                   size_t *ret_size)
{
    const char *value = rpcrt__metadata_get(&ctx->metadata, key, ret_size);

    return value != NULL ? value : user_agent_for(ctx, key, ret_size);
}

const char *
rpcrt_ctx_metadata_at(const struct rpcrt_ctx *ctx, const char *key,
                      size_t index, size_t *ret_size)
{
    const char *value =
        rpcrt__metadata_at(&ctx->metadata, key, index, ret_size);

    return value != NULL || index > 0 ? value
                                      : user_agent_for(ctx, key, ret_size);
}

void
rpcrt_ctx_each_metadata(const struct rpcrt_ctx *ctx,
                        void (*fn)(void *arg, const char *key,
                                   const char *value, size_t size),
                        void *arg)
{
    const char *secret = rpcrt__name_key(); /* a gateway must not pass it on */

    for (size_t i = 0; i < ctx->metadata.n_entries; i++) {
        const struct rpcrt__metadata_entry *entry = &ctx->metadata.entries[i];

        if (secret == NULL || strcmp(entry->key, secret) != 0) {
            fn(arg, entry->key, entry->value, entry->value_size);
        }
    }
}

/* -- headers and trailers -------------------------------------------------- */

typedef enum rpcrt_code put_fn(struct rpcrt__metadata *metadata,
                               const char *key, const void *value, size_t size,
                               size_t size_max, struct rpcrt__error *ret_error);

static enum rpcrt_code
put_header(struct rpcrt_ctx *ctx, put_fn *put, const char *key,
           const void *value, size_t size)
{
    struct rpcrt__error error;
    enum rpcrt_code code;

    pthread_mutex_lock(&ctx->session->lock);
    if (ctx->output.headers_state == RPCRT__HEADERS_OPEN) {
        code = put(&ctx->headers, key, value, size,
                   ctx->session->metadata_size_max, &error);
    } else {
        code = rpcrt__error_set(&error, RPCRT_FAILED_PRECONDITION,
                                "header %s: the headers have been sent", key);
    }
    pthread_mutex_unlock(&ctx->session->lock);
    return code == RPCRT_OK ? code : rpcrt__last_error_set(&error);
}

enum rpcrt_code
rpcrt_ctx_set_header(struct rpcrt_ctx *ctx, const char *key, const void *value,
                     size_t size)
{
    return put_header(ctx, rpcrt__metadata_set, key, value, size);
}

enum rpcrt_code
rpcrt_ctx_add_header(struct rpcrt_ctx *ctx, const char *key, const void *value,
                     size_t size)
{
    return put_header(ctx, rpcrt__metadata_add, key, value, size);
}

enum rpcrt_code
rpcrt_ctx_set_http_status(struct rpcrt_ctx *ctx, unsigned status)
{
    bool open;

    if (status < 200 || status > 599) {
        return rpcrt__fail(RPCRT_INVALID_ARGUMENT,
                           "HTTP status %u: use 200 to 599", status);
    }
    pthread_mutex_lock(&ctx->session->lock);
    open = ctx->output.headers_state == RPCRT__HEADERS_OPEN;
    if (open && (ctx->input.json & RPCRT__JSON_ROUTE) != 0) {
        ctx->output.http_status = (uint16_t)status;
    }
    pthread_mutex_unlock(&ctx->session->lock);
    return open ? RPCRT_OK
                : rpcrt__fail(RPCRT_FAILED_PRECONDITION,
                              "HTTP status %u: the headers have been sent",
                              status);
}

void
rpcrt__ctx_close_headers(struct rpcrt_ctx *ctx)
{
    if (ctx->output.headers_state == RPCRT__HEADERS_OPEN) {
        ctx->output.headers_state =
            ctx->headers.n_entries > 0 || ctx->output.http_status != 0
                ? RPCRT__HEADERS_DUE
                : RPCRT__HEADERS_DONE;
    }
}

/* The headers are sent even if there are none, because the client may be
 * waiting for them. */
enum rpcrt_code
rpcrt_ctx_send_headers(struct rpcrt_ctx *ctx)
{
    struct rpcrt__session *session = ctx->session;
    struct rpcrt__deferred deferred;

    rpcrt__deferred_init(&deferred);
    pthread_mutex_lock(&session->lock);
    if (ctx->output.headers_state == RPCRT__HEADERS_OPEN && !ctx->released) {
        ctx->output.headers_state = RPCRT__HEADERS_DUE;
        ctx->output.flushes_headers = true;
        rpcrt__session_refresh(ctx);
        rpcrt__session_send(session, &deferred);
    }
    pthread_mutex_unlock(&session->lock);
    rpcrt__deferred_run(&deferred);
    return RPCRT_OK;
}

static enum rpcrt_code
put_trailer(struct rpcrt_ctx *ctx, put_fn *put, const char *key,
            const void *value, size_t size)
{
    struct rpcrt__error error;
    enum rpcrt_code code = put(&ctx->reply_metadata, key, value, size,
                               ctx->session->metadata_size_max, &error);

    if (ctx->handling.is_sealed) {
        rpcrt__chain_warn_sealed(ctx, "a trailer", RPCRT__LOGGED_LATE_TRAILER);
    }
    return code == RPCRT_OK ? code : rpcrt__last_error_set(&error);
}

enum rpcrt_code
rpcrt_ctx_set_trailer(struct rpcrt_ctx *ctx, const char *key, const void *value,
                      size_t size)
{
    return put_trailer(ctx, rpcrt__metadata_set, key, value, size);
}

enum rpcrt_code
rpcrt_ctx_add_trailer(struct rpcrt_ctx *ctx, const char *key, const void *value,
                      size_t size)
{
    return put_trailer(ctx, rpcrt__metadata_add, key, value, size);
}

enum rpcrt_code
rpcrt_ctx_push_back(struct rpcrt_ctx *ctx, int32_t ms)
{
    char text[16];
    int size = snprintf(text, sizeof text, "%" PRId32, ms);

    return rpcrt_ctx_set_trailer(ctx, RPCRT_RETRY_PUSHBACK, text, (size_t)size);
}

/* -- cancellation and time ------------------------------------------------- */

bool
rpcrt_ctx_cancelled(const struct rpcrt_ctx *ctx)
{
    return atomic_load(&ctx->parent.cancelled);
}

void
rpcrt_ctx_on_cancel(struct rpcrt_ctx *ctx, rpcrt_cancel_fn *fn, void *arg)
{
    struct rpcrt__session *session = ctx->session;
    bool at_once = false;

    pthread_mutex_lock(&session->lock);
    rpcrt__callback_await(session, &ctx->on_cancel);
    ctx->on_cancel.fn = fn;
    ctx->on_cancel.arg = arg;
    /* If a notification is pending, it will call the new `fn`. */
    at_once = fn != NULL && rpcrt_ctx_cancelled(ctx) &&
              ctx->on_cancel.state == RPCRT__CALLBACK_IDLE;
    pthread_mutex_unlock(&session->lock);
    if (at_once) {
        fn(arg);
    }
}

int64_t
rpcrt_ctx_time_left_ms(const struct rpcrt_ctx *ctx)
{
    uint64_t deadline_ns = ctx->parent.deadline_ns;
    uint64_t now_ns = rpcrt__now_ns();

    if (deadline_ns == RPCRT__NEVER) {
        return -1;
    }
    return deadline_ns > now_ns ? (int64_t)((deadline_ns - now_ns) / RPCRT__MS)
                                : 0;
}

/* -- method and peer ------------------------------------------------------- */

const char *
rpcrt_ctx_method(const struct rpcrt_ctx *ctx)
{
    return ctx->served->method->path;
}

uint64_t
rpcrt_ctx_queued_us(const struct rpcrt_ctx *ctx)
{
    uint64_t started_ns = ctx->task.started_ns;

    if (started_ns == 0) {
        return 0;
    }
    /* A busy worker may have read the clock before the call arrived. */
    return started_ns > ctx->handling.queued_ns
               ? (started_ns - ctx->handling.queued_ns + 999) / 1000
               : 1;
}

const char *
rpcrt__kind_of(unsigned flags)
{
    bool replies = (flags & RPCRT_METHOD_SERVER_STREAMING) != 0;

    if ((flags & RPCRT_METHOD_CLIENT_STREAMING) != 0) {
        return replies ? "bidi_stream" : "client_stream";
    }
    return replies ? "server_stream" : "unary";
}

const char *
rpcrt_ctx_kind(const struct rpcrt_ctx *ctx)
{
    return rpcrt__kind_of(ctx->served->method->flags);
}

const char *
rpcrt_ctx_peer(const struct rpcrt_ctx *ctx)
{
    return ctx->session->address;
}

const char *
rpcrt_ctx_peer_name(const struct rpcrt_ctx *ctx)
{
    const char *key = rpcrt__name_key();
    const char *name =
        key != NULL ? rpcrt__metadata_get(&ctx->metadata, key, NULL) : NULL;

    return name != NULL ? name : ctx->session->peer_name;
}

const uint8_t *
rpcrt_ctx_peer_certificate(const struct rpcrt_ctx *ctx, size_t *ret_size)
{
    const struct rpcrt__certificate *certificate = ctx->session->certificate;

    if (ret_size != NULL) {
        *ret_size = certificate != NULL ? certificate->size : 0;
    }
    return certificate != NULL ? certificate->der : NULL;
}

bool
rpcrt_ctx_peer_field(const struct rpcrt_ctx *ctx, enum rpcrt_cert_field field,
                     size_t i, char *ret_text, size_t size)
{
    const struct rpcrt__certificate *certificate = ctx->session->certificate;

    return certificate != NULL &&
           rpcrt__certificate_field(certificate->der, certificate->size, field,
                                    i, ret_text, size);
}

enum rpcrt_code
rpcrt_ctx_set_caller(struct rpcrt_ctx *ctx, const char *name)
{
    if (name == NULL || *name == '\0') {
        return rpcrt__ctx_error(ctx, RPCRT_UNAUTHENTICATED,
                                "the call does not identify its caller");
    }
    rpcrt_ctx_keep_place(ctx);
    name = rpcrt__arena_copy(&ctx->arena, name, strlen(name));
    atomic_store_explicit(&ctx->caller, name, memory_order_release);
    return name == NULL ? rpcrt__ctx_out_of_memory(ctx) : RPCRT_OK;
}

static const char *
token_of(const struct rpcrt_ctx *ctx)
{
    const char *token =
        rpcrt__metadata_get(&ctx->metadata, "authorization", NULL);

    return token != NULL
               ? token
               : rpcrt__metadata_get(&ctx->metadata, "x-api-key", NULL);
}

const char *
rpcrt_ctx_caller(const struct rpcrt_ctx *ctx, const char **ret_token)
{
    const char *certified = rpcrt_ctx_peer_name(ctx);
    const char *caller = atomic_load(&ctx->caller);
    bool known = caller != NULL ||
                 (certified != NULL && ctx->server->options.once_any_token);

    if (ret_token != NULL) {
        *ret_token = known ? NULL : token_of(ctx);
    }
    return caller != NULL ? caller : certified;
}

bool
rpcrt_ctx_peer_process(const struct rpcrt_ctx *ctx,
                       struct rpcrt_peer_process *ret_process)
{
    if (!ctx->session->process_known) {
        return false;
    }
    *ret_process = ctx->session->process;
    return true;
}

uint32_t
rpcrt_ctx_calls_max(const struct rpcrt_ctx *ctx)
{
    return ctx->server->options.server_calls_max;
}

/* Replace the characters that are unsafe in logs. */
void
rpcrt__call_id_make(const char *sent, char ret_id[RPCRT__CALL_ID_SIZE])
{
    if (sent == NULL || *sent == '\0' || strlen(sent) >= RPCRT__CALL_ID_SIZE) {
        (void)snprintf(ret_id, RPCRT__CALL_ID_SIZE, "%016" PRIx64,
                       rpcrt__random_id());
        return;
    }
    (void)snprintf(ret_id, RPCRT__CALL_ID_SIZE, "%s", sent);
    for (char *c = ret_id; *c != '\0'; c++) {
        if (!rpcrt__ascii_is_alnum(*c) && strchr("-_.:", *c) == NULL) {
            *c = '_';
        }
    }
}

/* The id is generated on first use, because most calls never need one. */
const char *
rpcrt_ctx_call_id(struct rpcrt_ctx *ctx)
{
    /* A handler may request the id from several threads. */
    pthread_mutex_lock(&ctx->session->lock);
    if (ctx->call_id[0] == '\0') {
        rpcrt__call_id_make(
            rpcrt__metadata_get(&ctx->metadata, "call-id", NULL), ctx->call_id);
    }
    pthread_mutex_unlock(&ctx->session->lock);
    return ctx->call_id;
}

const char *
rpcrt__ctx_call_id(struct rpcrt__parent *parent)
{
    return rpcrt_ctx_call_id(RPCRT__ELEMENT(parent, struct rpcrt_ctx, parent));
}

/* -- tracing --------------------------------------------------------------- */

bool
rpcrt_ctx_trace(const struct rpcrt_ctx *ctx, struct rpcrt_trace *ret_trace)
{
    const struct rpcrt_trace *own = atomic_load(&ctx->trace);
    const char *text;
    const char *state;
    size_t size = 0;

    if (own != NULL) {
        *ret_trace = *own;
        return true;
    }
    text = rpcrt__metadata_get(&ctx->metadata, "traceparent", NULL);
    if (text == NULL || !rpcrt_trace_parse(text, ret_trace)) {
        return false;
    }
    state = rpcrt__metadata_get(&ctx->metadata, "tracestate", &size);
    ret_trace->state = size < RPCRT_TRACESTATE_SIZE ? state : NULL;
    return true;
}

enum rpcrt_code
rpcrt_ctx_set_trace(struct rpcrt_ctx *ctx, const struct rpcrt_trace *trace)
{
    struct rpcrt_trace *own =
        rpcrt__arena_copy(&ctx->arena, trace, sizeof *own);

    if (own != NULL && trace->state != NULL) {
        own->state =
            rpcrt__arena_copy(&ctx->arena, trace->state, strlen(trace->state));
    }
    if (own == NULL || (trace->state != NULL && own->state == NULL)) {
        return RPCRT_RESOURCE_EXHAUSTED;
    }
    atomic_store_explicit(&ctx->trace, own, memory_order_release);
    return RPCRT_OK;
}

void
rpcrt__ctx_shorten_trace(struct rpcrt_ctx *ctx)
{
    struct rpcrt_trace trace;
    size_t size = 0;
    const char *state =
        rpcrt__metadata_get(&ctx->metadata, "tracestate", &size);
    char *shortened;

    if (size < RPCRT_TRACESTATE_SIZE || !rpcrt_ctx_trace(ctx, &trace)) {
        return;
    }
    shortened = rpcrt__arena_copy(&ctx->arena, state, size);
    if (shortened != NULL && rpcrt__tracestate_truncate(shortened, size) > 0) {
        trace.state = shortened;
        /* If out of memory, the call continues without its tracestate. */
        (void)!rpcrt_ctx_set_trace(ctx, &trace);
    }
}
