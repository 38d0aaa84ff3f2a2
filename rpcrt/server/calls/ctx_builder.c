/*
 * Message builders that allocate from a call's memory. A builder's first error
 * becomes the call's error.
 */
#include "server/calls/ctx.h"

#include "server/calls/stream.h"
#include "wire/protobuf/builder.h"

static void
fail_call(struct rpcrt_builder *builder)
{
    struct rpcrt_ctx *ctx = builder->ctx;
    struct rpcrt__error why = ctx->result;

    ctx->handling.build_code = (uint8_t)builder->code;
    (void)rpcrt__ctx_error(ctx, builder->code, "%s", why.text);
    if (builder->code == RPCRT_RESOURCE_EXHAUSTED &&
        builder->arena->exhausted) {
        (void)rpcrt__ctx_out_of_memory(ctx); /* this message names the limit */
    }
}

static struct rpcrt_builder
builder_in(struct rpcrt_ctx *ctx, struct rpcrt__arena *arena)
{
    return (struct rpcrt_builder){.arena = arena,
                                  .error = &ctx->result,
                                  .ctx = ctx,
                                  .on_failure = fail_call};
}

struct rpcrt_builder *
rpcrt_ctx_builder(struct rpcrt_ctx *ctx)
{
    struct rpcrt_builder initial = builder_in(ctx, &ctx->arena);
    struct rpcrt_builder *builder =
        rpcrt__builder_alloc(&initial, sizeof initial);

    if (builder != NULL) {
        *builder = initial;
    }
    return builder;
}

struct rpcrt_builder *
rpcrt_ctx_reply_builder(struct rpcrt_ctx *ctx)
{
    if (!rpcrt__ctx_server_streams(ctx)) {
        return rpcrt_ctx_builder(ctx);
    }
    if (ctx->stream->builder.ctx == NULL) {
        ctx->stream->builder = builder_in(ctx, &ctx->stream->reply);
    }
    return &ctx->stream->builder;
}
