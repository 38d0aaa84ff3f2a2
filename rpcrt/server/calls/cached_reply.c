#include "server/calls/cached_reply.h"

#include "core/alloc.h"
#include "server/sessions/session.h"
#include "text/phrases.h"

#include <string.h>

size_t
rpcrt__cached_size(const struct rpcrt__cached_reply *cached)
{
    return (size_t)cached->reply_size + cached->status_size +
           cached->headers_size;
}

struct rpcrt__cached_reply
rpcrt__cached_from_call(struct rpcrt_ctx *ctx)
{
    struct rpcrt__cached_reply cached = {.code = ctx->result.code,
                                         .origin = ctx->failure.origin,
                                         .http_status =
                                             ctx->output.http_status};
    uint8_t *headers = NULL;

    if (ctx->headers.n_entries > 0) {
        headers = rpcrt__arena_alloc(&ctx->arena, ctx->headers.encoded_size);
    }
    if (headers != NULL) {
        rpcrt__metadata_encode(&ctx->headers, headers);
        cached.headers = headers;
        cached.headers_size = (uint32_t)ctx->headers.encoded_size;
        cached.n_headers = rpcrt__metadata_n_encoded(&ctx->headers);
    }
    if (cached.code == RPCRT_OK) {
        cached.reply = ctx->output.bytes;
        cached.reply_size = ctx->output.size;
    }
    if (ctx->output.status != NULL) {
        cached.status = ctx->output.status;
        cached.status_size = ctx->output.status_size;
        cached.trailers_size = (uint16_t)ctx->reply_metadata.encoded_size;
    }
    return cached;
}

static const uint8_t *
put(uint8_t **at, const uint8_t *bytes, size_t size)
{
    uint8_t *start = *at;

    if (bytes == NULL) {
        return NULL;
    }
    memcpy(start, bytes, size);
    *at += size;
    return start;
}

uint8_t *
rpcrt__cached_copy(const struct rpcrt__cached_reply *cached, size_t size_max,
                   struct rpcrt__cached_reply *ret_copy)
{
    size_t size = rpcrt__cached_size(cached);
    uint8_t *block = size > size_max ? NULL : rpcrt__alloc(size);
    uint8_t *at = block;

    if (block != NULL) {
        *ret_copy = *cached;
        ret_copy->reply = put(&at, cached->reply, cached->reply_size);
        ret_copy->status = put(&at, cached->status, cached->status_size);
        ret_copy->headers = put(&at, cached->headers, cached->headers_size);
    }
    return block;
}

/* Replace the headers that a retry's interceptors have set with the cached ones,
 * unless they have been sent. Returns false if out of memory. */
static bool
restore_headers(const struct rpcrt__cached_reply *cached, struct rpcrt_ctx *ctx)
{
    struct rpcrt__error error;
    enum rpcrt_code code = RPCRT_OK;

    pthread_mutex_lock(&ctx->session->lock);
    if (ctx->output.headers_state == RPCRT__HEADERS_OPEN) {
        ctx->output.http_status = cached->http_status;
        if (cached->headers != NULL) {
            rpcrt__metadata_fini(&ctx->headers);
            code = rpcrt__metadata_decode(
                &ctx->headers, cached->headers, cached->headers_size,
                cached->n_headers, ctx->session->metadata_size_max, &error);
        }
    }
    pthread_mutex_unlock(&ctx->session->lock);
    return code == RPCRT_OK;
}

enum rpcrt_code
rpcrt__cached_to_call(const struct rpcrt__cached_reply *cached,
                      struct rpcrt_ctx *ctx, struct rpcrt__error *ret_error)
{
    size_t size_max = ctx->session->message_size_max;

    /* The first attempt may have come over HTTP, with a higher limit. */
    if (cached->headers_size > ctx->session->metadata_size_max ||
        cached->trailers_size > ctx->session->metadata_size_max) {
        return rpcrt__error_set(
            ret_error, RPCRT_RESOURCE_EXHAUSTED,
            "the call was executed, but its reply has too much metadata: "
            "native frames hold 8 KiB");
    }
    if (cached->reply_size > size_max) {
        return rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                "reply of %u bytes" RPCRT__SAYS_CLIENT_TAKES
                                "%zu (message_size_max)",
                                cached->reply_size, size_max);
    }
    if (cached->reply != NULL) {
        ctx->output.bytes =
            rpcrt__arena_copy(&ctx->arena, cached->reply, cached->reply_size);
    }
    if (cached->status != NULL) {
        ctx->output.status =
            rpcrt__arena_copy(&ctx->arena, cached->status, cached->status_size);
    }
    if ((cached->reply != NULL && ctx->output.bytes == NULL) ||
        (cached->status != NULL && ctx->output.status == NULL) ||
        !restore_headers(cached, ctx)) {
        ctx->output.status = NULL;
        return rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                "no memory for the answer");
    }
    ctx->output.size = cached->reply_size;
    ctx->output.status_size = cached->status_size;
    ctx->result.code = cached->code;
    ctx->failure.origin = cached->origin;
    return RPCRT_OK;
}
