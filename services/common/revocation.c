#include "common/revocation.h"

#include "common/ids.h"
#include "common/tokens.h"
#include "core/lock.h"

#include <rpcrt/auth.h>
#include <rpcrt/stream.h>
#include <string.h>

#define REVOKED_MESSAGE "the token does not open this any more"

/* Its address is the key of the context slot that holds a struct
 * common_auth_stream. */
static const char stream_key;

/* An open stream that was authenticated with a token. It lives in its call's
 * memory. */
struct common_auth_stream {
    struct common_auth_streams *streams;
    struct rpcrt_ctx *ctx;
    struct common_auth_stream *next;
    struct common_auth_stream **link;
    const void *access; /* what the token granted when the stream opened */
    bool revoked;
    void (*on_revoked)(void *arg);
    void *on_revoked_arg;
};

static bool
is_authorised(struct common_tokens *tokens,
              const struct common_auth_stream *stream, int64_t now_s)
{
    size_t size = 0;
    const char *token = rpcrt_ctx_token(stream->ctx, &size);

    return common_tokens_grant(tokens, token, size, now_s, stream->access);
}

/* [locked] */
static void
stream_link(struct common_auth_streams *streams,
            struct common_auth_stream *stream)
{
    RPCRT__HOLDS(&streams->lock);
    stream->next = streams->first;
    stream->link = &streams->first;
    if (stream->next != NULL) {
        stream->next->link = &stream->next;
    }
    streams->first = stream;
    streams->n++;
}

/* [locked] */
static void
stream_unlink(struct common_auth_stream *stream)
{
    RPCRT__HOLDS(&stream->streams->lock);
    stream->streams->n--;
    *stream->link = stream->next;
    if (stream->next != NULL) {
        stream->next->link = stream->link;
    }
}

enum rpcrt_code
common_admit_non_operator(struct common_tokens *tokens, struct rpcrt_ctx *ctx)
{
    struct common_auth_streams *streams = common_tokens_streams(tokens);
    unsigned max = rpcrt_ctx_calls_max(ctx);
    unsigned n = 0;

    if (rpcrt_ctx_is_spare(ctx)) {
        return rpcrt_ctx_fail(
            ctx, RPCRT_RESOURCE_EXHAUSTED,
            "no connection is free, apart from those reserved for operators");
    }
    if (strcmp(rpcrt_ctx_kind(ctx), "unary") != 0) {
        (void)pthread_mutex_lock(&streams->lock);
        n = streams->n;
        (void)pthread_mutex_unlock(&streams->lock);
    }
    return n < max - max / COMMON_OPERATOR_CALLS_DIVISOR
               ? RPCRT_OK
               : rpcrt_ctx_fail(ctx, RPCRT_RESOURCE_EXHAUSTED,
                                "%u streams are open, the rest is kept for "
                                "operators",
                                n);
}

static enum rpcrt_code
begin(void *arg, struct rpcrt_ctx *ctx)
{
    struct common_tokens *tokens = arg;
    const void *access = rpcrt_ctx_identity(ctx);
    struct common_auth_stream *stream;
    bool authorised;

    if (access == NULL || strcmp(rpcrt_ctx_kind(ctx), "unary") == 0) {
        return RPCRT_OK;
    }
    stream = rpcrt_ctx_slot(ctx, &stream_key, sizeof(*stream));
    if (stream == NULL) {
        return rpcrt_ctx_no_memory(ctx);
    }
    stream->streams = common_tokens_streams(tokens);
    stream->ctx = ctx;
    stream->access = access;
    (void)pthread_mutex_lock(&stream->streams->lock);
    stream_link(stream->streams, stream);
    /* The tokens may have been reloaded since the call was authenticated. */
    authorised = is_authorised(tokens, stream, common_now_ms() / 1000);
    if (!authorised) {
        stream_unlink(stream);
    }
    (void)pthread_mutex_unlock(&stream->streams->lock);
    return authorised
               ? RPCRT_OK
               : rpcrt_ctx_fail(ctx, RPCRT_UNAUTHENTICATED, REVOKED_MESSAGE);
}

static void
end(void *arg, struct rpcrt_ctx *ctx, const struct rpcrt_call_record *record)
{
    struct common_auth_stream *stream = rpcrt_ctx_slot(ctx, &stream_key, 0);

    (void)arg;
    (void)record;
    if (stream != NULL) {
        (void)pthread_mutex_lock(&stream->streams->lock);
        stream_unlink(stream);
        (void)pthread_mutex_unlock(&stream->streams->lock);
    }
}

enum rpcrt_code
common_revocation_watch(struct common_tokens *tokens,
                        struct rpcrt_server *server)
{
    const struct rpcrt_server_interceptor watch = {
        .begin = begin, .end = end, .arg = tokens};

    return rpcrt_server_add_interceptor(server, &watch);
}

unsigned
common_revocation_check(struct common_tokens *tokens, int64_t now_s)
{
    struct common_auth_streams *streams = common_tokens_streams(tokens);
    struct common_auth_stream *stream;
    unsigned n = 0;

    (void)pthread_mutex_lock(&streams->lock);
    for (stream = streams->first; stream != NULL; stream = stream->next) {
        if (stream->revoked || is_authorised(tokens, stream, now_s)) {
            continue;
        }
        stream->revoked = true;
        rpcrt_ctx_interrupt(stream->ctx, RPCRT_UNAUTHENTICATED,
                            REVOKED_MESSAGE);
        if (stream->on_revoked != NULL) {
            stream->on_revoked(stream->on_revoked_arg);
        }
        n++;
    }
    (void)pthread_mutex_unlock(&streams->lock);
    return n;
}

void
common_on_revoked(struct rpcrt_ctx *ctx, void (*fn)(void *arg), void *arg)
{
    struct common_auth_stream *stream = rpcrt_ctx_slot(ctx, &stream_key, 0);

    if (stream == NULL) {
        return;
    }
    (void)pthread_mutex_lock(&stream->streams->lock);
    stream->on_revoked = fn;
    stream->on_revoked_arg = arg;
    if (stream->revoked) {
        fn(arg);
    }
    (void)pthread_mutex_unlock(&stream->streams->lock);
}
