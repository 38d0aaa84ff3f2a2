/*
 * See method_limit.h. [locked] means `server->method_limits.lock`.
 */
#include "server/method_limit.h"

#include "server/session.h"

bool
rpcrt__method_limit_is_full(struct rpcrt_server *server,
                            const struct rpcrt__served *served)
{
    bool is_full;

    if (served->limit.max == 0 || server->options.queue_calls_max == 0) {
        return false;
    }
    pthread_mutex_lock(&server->method_limits.lock);
    is_full = served->limit.lane.n_waiting >= server->options.queue_calls_max;
    pthread_mutex_unlock(&server->method_limits.lock);
    return is_full;
}

static struct rpcrt_ctx *
oldest(const struct rpcrt__method_limit *limit)
{
    return RPCRT__ELEMENT(limit->waiting.next, struct rpcrt_ctx, task.node);
}

/* Return when to shed the oldest call: once the queue hasn't been empty for an
 * interval, and the call has waited twice the target. CoDel can't decide this,
 * because it learns only from calls that get their turn. [locked] */
static uint64_t
shed_ns(const struct rpcrt_server_options *options,
        const struct rpcrt__method_limit *limit)
{
    uint64_t standing_ns;
    uint64_t late_ns;

    if (options->queue_target_ms == 0 || limit->lane.n_waiting == 0) {
        return RPCRT__NEVER;
    }
    standing_ns = limit->since_ns + options->queue_interval_ms * RPCRT__MS;
    late_ns =
        oldest(limit)->queued_ns + options->queue_target_ms * RPCRT__MS * 2;
    return standing_ns > late_ns ? standing_ns : late_ns;
}

bool
rpcrt__method_limit_enter(struct rpcrt_ctx *ctx)
{
    struct rpcrt_server *server = ctx->server;
    struct rpcrt__method_limit *limit = &ctx->served->limit;
    bool has_room;

    if (limit->max == 0) {
        return true;
    }
    pthread_mutex_lock(&server->method_limits.lock);
    has_room = limit->lane.n_running < limit->max;
    if (has_room) {
        limit->lane.n_running++;
        ctx->limit_state = RPCRT__LIMIT_COUNTED;
    } else {
        if (limit->lane.n_waiting == 0) {
            rpcrt__list_init(&limit->waiting);
            limit->since_ns = ctx->queued_ns;
        }
        rpcrt__list_append(&limit->waiting, &ctx->task.node);
        rpcrt__lanes_add(&server->method_limits.lanes, &limit->lane,
                         &ctx->session->waits_for.limit, &ctx->task.place);
        ctx->limit_state = RPCRT__LIMIT_WAITING;
        rpcrt__server_wake(server, shed_ns(&server->options, limit));
    }
    pthread_mutex_unlock(&server->method_limits.lock);
    return has_room;
}

bool
rpcrt__method_limit_holds(struct rpcrt_ctx *ctx)
{
    bool waits;

    pthread_mutex_lock(&ctx->server->method_limits.lock);
    waits = ctx->limit_state == RPCRT__LIMIT_WAITING;
    pthread_mutex_unlock(&ctx->server->method_limits.lock);
    return waits;
}

/* Move a waiting call that won't run its handler to `tasks`. [locked] */
static void
drop(struct rpcrt_ctx *ctx, struct rpcrt__list *tasks)
{
    RPCRT__HOLDS(&ctx->server->method_limits.lock);
    ctx->limit_state = RPCRT__LIMIT_NONE;
    ctx->task.lane = &ctx->server->ending_lane;
    rpcrt__lanes_remove(&ctx->task.place);
    rpcrt__list_remove(&ctx->task.node);
    rpcrt__list_append(tasks, &ctx->task.node);
}

void
rpcrt__method_limit_cancel(struct rpcrt_ctx *ctx)
{
    struct rpcrt_server *server = ctx->server;
    struct rpcrt__list tasks;

    if (ctx->served->limit.max == 0) {
        return;
    }
    rpcrt__list_init(&tasks);
    pthread_mutex_lock(&server->method_limits.lock);
    if (ctx->limit_state == RPCRT__LIMIT_WAITING) {
        drop(ctx, &tasks);
    }
    pthread_mutex_unlock(&server->method_limits.lock);
    rpcrt__executor_submit(server->executor, &tasks);
}

void
rpcrt__method_limit_leave(struct rpcrt_ctx *ctx, struct rpcrt__list *tasks)
{
    struct rpcrt__method_limits *limits = &ctx->server->method_limits;
    struct rpcrt__method_lane *lane = &ctx->served->limit.lane;

    if (ctx->limit_state != RPCRT__LIMIT_COUNTED) {
        return;
    }
    pthread_mutex_lock(&limits->lock);
    ctx->limit_state = RPCRT__LIMIT_NONE;
    if (lane->n_waiting == 0) {
        lane->n_running--;
    } else {
        struct rpcrt_ctx *next = RPCRT__ELEMENT(rpcrt__lanes_first(lane),
                                                struct rpcrt_ctx, task.place);

        next->limit_state = RPCRT__LIMIT_COUNTED;
        rpcrt__lanes_take(&limits->lanes, &next->task.place);
        rpcrt__list_remove(&next->task.node);
        rpcrt__list_append(tasks, &next->task.node);
    }
    pthread_mutex_unlock(&limits->lock);
}

uint64_t
rpcrt__method_limits_tick(struct rpcrt_server *server, uint64_t now_ns)
{
    uint64_t next_ns = RPCRT__NEVER;
    struct rpcrt__list shed;

    rpcrt__list_init(&shed);
    pthread_mutex_lock(&server->method_limits.lock);
    RPCRT__EACH(struct rpcrt__method_limit, limit, lane.node,
                &server->method_limits.lanes)
    {
        uint64_t due_ns;

        while ((due_ns = shed_ns(&server->options, limit)) <= now_ns) {
            drop(oldest(limit), &shed);
        }
        next_ns = rpcrt__earlier(next_ns, due_ns);
    }
    pthread_mutex_unlock(&server->method_limits.lock);
    rpcrt__overload_shed_later(server, &shed);
    return next_ns;
}

unsigned
rpcrt__method_limits_n_waiting(struct rpcrt_server *server)
{
    unsigned n = 0;

    pthread_mutex_lock(&server->method_limits.lock);
    RPCRT__EACH(struct rpcrt__method_lane, lane, node,
                &server->method_limits.lanes)
    {
        n += lane->n_waiting;
    }
    pthread_mutex_unlock(&server->method_limits.lock);
    return n;
}
