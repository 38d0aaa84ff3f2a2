/*
 * A drain as one call sees it: the call can ask whether one has begun, get a
 * callback then, or end with it. drain.c runs the drain, and ctx_wait.c limits the
 * call's waits.
 */
#include "server/sessions/session.h"
#include "server/calls/stream.h"

#include "core/thread.h"

static bool
has_begun(const struct rpcrt_server *server)
{
    return atomic_load(&server->waits_end_ns) != RPCRT__NEVER;
}

/* Move `times` up to those of a drain that begins at `begin_ns`, if they are earlier. */
static void
add_drain(struct rpcrt__drain_times *times, uint64_t begin_ns,
          uint32_t timeout_ms)
{
    if (begin_ns != RPCRT__NEVER) {
        times->begin_ns = rpcrt__earlier(times->begin_ns, begin_ns);
        times->waits_end_ns = rpcrt__earlier(
            times->waits_end_ns,
            rpcrt__waits_end_ns(begin_ns + timeout_ms * RPCRT__MS, timeout_ms));
    }
}

struct rpcrt__drain_times
rpcrt__drain_times(struct rpcrt_server *server)
{
    uint64_t end_ns = atomic_load(&server->waits_end_ns);
    struct rpcrt__drain_times times = {
        .begin_ns = end_ns != RPCRT__NEVER ? 0 : RPCRT__NEVER,
        .waits_end_ns = end_ns};

    if (rpcrt__event_loop_is_current(server)) {
        if (server->drain.phase == RPCRT__DRAIN_DELAYED) {
            add_drain(&times, atomic_load(&server->drain.until_ns),
                      server->drain.timeout_ms);
        }
        (void)rpcrt__run_step(server);
        add_drain(&times, rpcrt__run_drain_ns(server),
                  server->options.drain_timeout_ms);
    }
    return times;
}

bool
rpcrt_ctx_draining(const struct rpcrt_ctx *ctx)
{
    uint64_t begin_ns = rpcrt__drain_times(ctx->server).begin_ns;

    return begin_ns != RPCRT__NEVER && rpcrt__now_ns() >= begin_ns;
}

/* End the call if it has asked for that. [session's lock] */
static void
end_if_asked(struct rpcrt_ctx *ctx)
{
    if (!atomic_load(&ctx->ends_at_drain) || ctx->handled) {
        return;
    }
    if (ctx->stream != NULL) {
        rpcrt__stream_drain(ctx->stream);
    } else if (ctx->released) {
        rpcrt__orphans_drain(ctx->server);
    } else {
        rpcrt__ctx_end_by_drain(ctx);
    }
}

/* Schedule the drain callback, once. The ender runs it, because all workers may be
 * busy. [session's lock] */
static void
announce(struct rpcrt_ctx *ctx)
{
    struct rpcrt__list tasks;

    if (ctx->on_drain.fn == NULL || ctx->is_drain_announced || ctx->released) {
        return;
    }
    ctx->is_drain_announced = true;
    /* A pending task will call the present function. */
    if (ctx->on_drain.state == RPCRT__CALLBACK_IDLE) {
        ctx->on_drain.state = RPCRT__CALLBACK_PENDING;
        rpcrt__list_init(&tasks);
        rpcrt__list_append(&tasks, &ctx->on_drain_task.node);
        rpcrt__ender_submit(ctx->server, &tasks);
    }
}

void
rpcrt__ctx_drain(struct rpcrt_ctx *ctx)
{
    RPCRT__HOLDS(&ctx->session->lock);
    end_if_asked(ctx);
    announce(ctx);
    if (ctx->stream != NULL) {
        rpcrt__stream_event(ctx->stream);
    }
}

void
rpcrt_ctx_end_at_drain(struct rpcrt_ctx *ctx)
{
    atomic_store(&ctx->ends_at_drain, true);
    if (has_begun(ctx->server) && !rpcrt__forked) {
        struct rpcrt__session *session = ctx->session;

        pthread_mutex_lock(&session->lock);
        end_if_asked(ctx);
        rpcrt__waits_recheck(ctx->server);
        pthread_mutex_unlock(&session->lock);
    }
}

void
rpcrt_ctx_on_drain(struct rpcrt_ctx *ctx, rpcrt_ctx_drain_fn *fn, void *arg)
{
    struct rpcrt__session *session = ctx->session;

    pthread_mutex_lock(&session->lock);
    rpcrt__callback_await(session, &ctx->on_drain);
    ctx->on_drain.fn = fn;
    ctx->on_drain.arg = arg;
    ctx->is_drain_announced = false;
    if (has_begun(ctx->server)) {
        announce(ctx);
    }
    pthread_mutex_unlock(&session->lock);
}
