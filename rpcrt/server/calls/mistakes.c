#include "server/calls/mistakes.h"

#include "core/leftover.h"
#include "server/sessions/session.h"
#include "server/calls/stream.h"
#include "wire/protobuf/packable.h"

/* The memory that a handler could once read, and that its reply must avoid. */
struct stale {
    const struct rpcrt_ctx *ctx;
    const struct rpcrt__ranges *released; /* or NULL */
    const void *discarded; /* the free part of an upload's first block */
    size_t discarded_size;
};

/* The call's own memory may have reused a released block. */
static bool
is_own(const struct rpcrt_ctx *ctx, const void *pointer)
{
    return rpcrt__arena_holds(&ctx->arena, pointer) ||
           (ctx->stream != NULL &&
            (rpcrt__arena_holds(&ctx->stream->arena, pointer) ||
             rpcrt__arena_holds(&ctx->stream->first, pointer)));
}

static const char *
why_stale(void *arg, const void *pointer)
{
    const struct stale *stale = arg;

    if ((uintptr_t)pointer - (uintptr_t)stale->discarded <
        stale->discarded_size) {
        return "points into a message that a later x_receive() has "
               "discarded: copy it with rpcrt_ctx_copy()";
    }
    if (stale->released != NULL &&
        rpcrt__ranges_have(stale->released, pointer) &&
        !is_own(stale->ctx, pointer)) {
        return "may point into a freed call or builder, and the handler has "
               "freed more than freed_bytes_max: copy it with rpcrt_ctx_copy()";
    }
    return NULL;
}

enum rpcrt_code
rpcrt__check_borrowed(struct rpcrt_ctx *ctx,
                      const struct rpcrt__dead_stack *dead_stack)
{
    const struct rpcrt_method *method = ctx->served->method;
    struct stale stale = {.ctx = ctx,
                          .released = rpcrt__leftovers_released(ctx)};
    struct rpcrt__error why;

    if (ctx->stream != NULL) {
        stale.discarded_size =
            rpcrt__arena_unused(&ctx->stream->arena, &stale.discarded);
    }
    if ((stale.released == NULL && stale.discarded_size == 0) ||
        rpcrt__stale_check(method->reply, ctx->handling.reply, "reply",
                           dead_stack, why_stale, &stale, &why) == RPCRT_OK) {
        return RPCRT_OK;
    }
    return rpcrt__error_set(&ctx->result, RPCRT_INTERNAL, "%s: %s",
                            method->path, why.text);
}

void
rpcrt__warn_of_second_reply(struct rpcrt_server *server,
                            struct rpcrt__served *served)
{
    (void)atomic_fetch_or(&server->logged, RPCRT__LOGGED_SECOND_REPLY);
    if (served != NULL &&
        rpcrt__served_log_once(served, RPCRT__LOGGED_SECOND_REPLY)) {
        rpcrt__server_log(server, RPCRT_LOG_ERROR,
                          "%s: a call was answered twice, which only counts "
                          "once: call rpcrt_ctx_finish() once, and have the "
                          "handler return RPCRT_LATER",
                          served->method->path);
    }
}
