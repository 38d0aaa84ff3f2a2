/*
 * What a server remembers of calls that are executed once, without a server.
 */
#include "core/thread.h"
#include "server/calls/ctx.h"
#include "server/sessions/session.h"

#include <criterion/criterion.h>
#include <rpcrt/retry.h>
#include <string.h>
#include <time.h>

static const struct rpcrt_method method = {.path = "/x.v1.X/Once",
                                           .flags = RPCRT_METHOD_ONCE};
static struct rpcrt__served served = {.method = &method};
static struct rpcrt__session session = {.message_size_max = 1000};

static void
ctx_begin(struct rpcrt_ctx *ctx, struct rpcrt_server *server, const char *key)
{
    struct rpcrt__error error;

    memset(ctx, 0, sizeof *ctx);
    ctx->server = server;
    ctx->served = &served;
    ctx->session = &session;
    ctx->parent.deadline_ns = RPCRT__NEVER;
    rpcrt__arena_init(&ctx->arena, 100000);
    rpcrt__metadata_init(&ctx->metadata, &ctx->arena);
    rpcrt__metadata_init(&ctx->headers, &ctx->arena);
    rpcrt__list_init(&ctx->task.node);
    cr_assert_eq(rpcrt__metadata_set(&ctx->metadata, RPCRT_IDEMPOTENCY_KEY, key,
                                     strlen(key), RPCRT_METADATA_BYTES_MAX,
                                     &error),
                 RPCRT_OK);
}

static void
ctx_end(struct rpcrt_ctx *ctx)
{
    if (ctx->handling.key_entry != NULL) {
        rpcrt__idempotency_end(ctx);
    }
    rpcrt__arena_fini(&ctx->arena);
}

static void *
run_first(void *arg)
{
    struct rpcrt_ctx ctx;

    ctx_begin(&ctx, arg, "first");
    cr_expect_eq(rpcrt__idempotency_begin(&ctx), RPCRT__IDEMPOTENCY_RUN);
    ctx_end(&ctx);
    return NULL;
}

/* A call that had to wait for the lock must not take one that was quicker for one
 * that is older than any can be. */
Test(repeat, remembers_a_call_that_was_quicker_than_another, .timeout = 60)
{
    const struct timespec pause = {.tv_nsec = 1000000};

    for (unsigned i = 0; i < 50; i++) {
        struct rpcrt_server server = {.options = {.once_count_max = 100,
                                                  .once_bytes_max = 100000,
                                                  .once_ms = 60000}};
        struct rpcrt_ctx second;
        struct rpcrt_ctx again;
        pthread_t thread;

        rpcrt__idempotency_init(&server.idempotency);
        ctx_begin(&second, &server, "second");
        pthread_mutex_lock(&server.idempotency.lock);
        cr_assert(rpcrt__thread_start(&thread, run_first, &server,
                                      RPCRT__THREAD_LASTING));
        (void)nanosleep(&pause, NULL); /* it waits for the lock */
        pthread_mutex_unlock(&server.idempotency.lock);
        cr_assert_eq(rpcrt__idempotency_begin(&second), RPCRT__IDEMPOTENCY_RUN);
        ctx_end(&second);
        (void)pthread_join(thread, NULL);
        ctx_begin(&again, &server, "second");
        cr_assert_eq(rpcrt__idempotency_begin(&again),
                     RPCRT__IDEMPOTENCY_REPLAY, "executed twice, in round %u",
                     i);
        ctx_end(&again);
        rpcrt__idempotency_fini(&server.idempotency);
    }
}
