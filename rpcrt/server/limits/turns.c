/*
 * See turns.h. Methods and clients take turns by core/lanes.h. Static functions
 * need `turns->lock`, unless they say otherwise.
 */
#include "server/limits/turns.h"

#include "server/sessions/session.h"

#include <limits.h>

/* The estimate of a handler's duration drops to a shorter sample at once, but
 * rises by only 1/TIME_SHARE of the difference. It thus stays near the minimum,
 * so that a method that is slow now and then doesn't lose calls that it could
 * finish. */
#define TIME_SHARE 64u

#define EACH_WAITING(method, turns)                                            \
    RPCRT__EACH(struct rpcrt__method_turns, method, lane.node, &(turns)->lanes)

/* The calls that leave the queue while its lock is held. */
struct batch {
    uint64_t now_ns;
    struct rpcrt__list ready;
    struct rpcrt__list shed;
};

void
rpcrt__turns_init(struct rpcrt_server *server)
{
    const struct rpcrt_server_options *options = &server->options;
    struct rpcrt__turns *turns = &server->turns;

    turns->has_permits = options->running_calls_max != 0 ||
                         options->queue_calls_max != 0 ||
                         options->queue_target_ms != 0;
    (void)pthread_mutex_init(&turns->lock, NULL);
    rpcrt__list_init(&turns->lanes);
    turns->limit = options->running_calls_max != 0 ? options->running_calls_max
                                                   : options->workers_max;
    rpcrt__codel_init(&turns->codel, options->queue_target_ms * RPCRT__MS,
                      options->queue_interval_ms * RPCRT__MS);
}

void
rpcrt__turns_fini(struct rpcrt_server *server)
{
    (void)pthread_mutex_destroy(&server->turns.lock);
}

/* -- places and permits ---------------------------------------------------- */

/* Non-blocking methods run on the receiving thread, and streams have their own
 * limit. [no lock] */
static bool
takes_turns(const struct rpcrt_server *server,
            const struct rpcrt__served *served)
{
    return served->turns.max != 0 ||
           (server->turns.has_permits && served->may_block &&
            (served->method->flags & (RPCRT_METHOD_CLIENT_STREAMING |
                                      RPCRT_METHOD_SERVER_STREAMING)) == 0);
}

static unsigned
free_places(const struct rpcrt__method_turns *method)
{
    return method->max == 0 ? UINT_MAX : method->max - method->n_placed;
}

/* Return how many of a method's calls wait for a place. The others lack only a
 * permit. */
static unsigned
n_behind_limit(const struct rpcrt__method_turns *method)
{
    unsigned n_free = free_places(method);

    return method->lane.n_waiting > n_free ? method->lane.n_waiting - n_free
                                           : 0;
}

static unsigned
n_without_permit(struct rpcrt__turns *turns)
{
    unsigned n = 0;

    EACH_WAITING(method, turns)
    {
        n += method->lane.n_waiting - n_behind_limit(method);
    }
    return n;
}

/* A paused call still counts against an explicit running_calls_max. */
static unsigned
free_permits(const struct rpcrt_server *server)
{
    const struct rpcrt__turns *turns = &server->turns;
    unsigned max = server->options.running_calls_max;
    unsigned limit = turns->limit;

    if (!turns->has_permits) {
        return UINT_MAX;
    }
    if (max != 0 && limit + turns->n_paused > max) {
        limit = max - turns->n_paused;
    }
    return limit > turns->n_running ? limit - turns->n_running : 0;
}

/* Return true if no permit is left but that of the pool's spare worker. */
static bool
is_crowded(const struct rpcrt_server *server)
{
    unsigned limit = server->turns.limit;

    return free_permits(server) <= (limit == server->options.workers_max
                                        ? rpcrt__lanes_n_spare(limit)
                                        : 0);
}

/* Return true if the next call of a method can't get a place. */
static bool
is_at_limit(const struct rpcrt__method_turns *method)
{
    return method->lane.n_waiting >= free_places(method);
}

bool
rpcrt__turns_are_full(struct rpcrt_server *server,
                      const struct rpcrt__served *served)
{
    struct rpcrt__turns *turns = &server->turns;
    unsigned max = server->options.queue_calls_max;
    bool is_full;

    if (max == 0 || atomic_load(&turns->n_waiting) < max ||
        !takes_turns(server, served)) {
        return false;
    }
    pthread_mutex_lock(&turns->lock);
    if (is_at_limit(&served->turns)) {
        is_full = n_behind_limit(&served->turns) >= max;
    } else {
        is_full =
            n_without_permit(turns) >= max &&
            (free_permits(server) == 0 || served->turns.lane.n_running > 0);
    }
    pthread_mutex_unlock(&turns->lock);
    return is_full;
}

static void
take_permit(struct rpcrt_ctx *ctx, uint64_t now_ns)
{
    struct rpcrt_server *server = ctx->server;

    server->turns.n_running++;
    ctx->turn.state = RPCRT__TURN_RUNNING;
    ctx->turn.is_progress = rpcrt__lanes_start(
        &ctx->served->turns.lane, free_permits(server) == 0, now_ns);
}

static void
return_permit(struct rpcrt_ctx *ctx, uint64_t now_ns)
{
    ctx->server->turns.n_running--;
    rpcrt__lanes_end(&ctx->served->turns.lane, ctx->turn.is_progress, now_ns);
}

/* Return whatever a running or paused call holds. */
static void
give_back(struct rpcrt_ctx *ctx, uint64_t now_ns)
{
    struct rpcrt__method_turns *method = &ctx->served->turns;

    if (ctx->turn.state == RPCRT__TURN_RUNNING) {
        return_permit(ctx, now_ns);
    } else if (ctx->turn.state == RPCRT__TURN_PAUSED) {
        ctx->server->turns.n_paused--;
    } else {
        return;
    }
    ctx->turn.state = RPCRT__TURN_OUTSIDE;
    if (method->n_placed-- == method->max) {
        method->lane.is_held = false;
        method->room_ns = now_ns;
    }
}

/* -- waiting --------------------------------------------------------------- */

static struct rpcrt_ctx *
oldest(const struct rpcrt__method_turns *method)
{
    return RPCRT__ELEMENT(method->waiting.next, struct rpcrt_ctx, task.node);
}

static void
enqueue(struct rpcrt_ctx *ctx, uint64_t now_ns)
{
    struct rpcrt__turns *turns = &ctx->server->turns;
    struct rpcrt__method_turns *method = &ctx->served->turns;

    if (method->lane.n_waiting == 0) {
        rpcrt__list_init(&method->waiting);
        method->since_ns = now_ns;
    }
    ctx->turn = (struct rpcrt__turn){.state = RPCRT__TURN_WAITING,
                                     .started_ns = now_ns};
    rpcrt__list_append(&method->waiting, &ctx->task.node);
    rpcrt__lanes_add(&turns->lanes, &method->lane,
                     &ctx->session->waits_for.turn, &ctx->task.place);
    atomic_fetch_add(&turns->n_waiting, 1);
}

/* Remove a waiting call that won't get its turn. */
static void
dequeue(struct rpcrt_ctx *ctx)
{
    ctx->turn.state = RPCRT__TURN_OUTSIDE;
    rpcrt__lanes_remove(&ctx->task.place);
    rpcrt__list_remove(&ctx->task.node);
    atomic_fetch_sub(&ctx->server->turns.n_waiting, 1);
}

static void
shed(struct rpcrt_ctx *ctx, struct batch *batch)
{
    dequeue(ctx);
    ctx->handling.is_shed = true;
    rpcrt__list_append(&batch->shed, &ctx->task.node);
}

/* Return how long a call has waited for a permit. Its time behind its method's
 * limit says nothing about the server's load. */
static uint64_t
waited_ns(const struct rpcrt_ctx *ctx, uint64_t now_ns)
{
    return now_ns -
           rpcrt__later(ctx->turn.started_ns, ctx->served->turns.room_ns);
}

/* Return true if a call whose turn has come must be shed: it has waited too
 * long, or so long that it is unlikely to finish before its deadline. A call that
 * hasn't waited always runs, and so corrects an estimate that is out of date. */
static bool
is_too_late(struct rpcrt__turns *turns, const struct rpcrt_ctx *ctx,
            uint64_t now_ns)
{
    struct rpcrt__method_turns *method = &ctx->served->turns;
    uint64_t own_ns = waited_ns(ctx, now_ns);
    uint64_t longest_ns = 0;

    /* Show CoDel the longest wait. That of a call that overtakes would hide a
     * standing queue. */
    EACH_WAITING(each, turns)
    {
        if (!each->lane.is_held) {
            longest_ns =
                rpcrt__later(longest_ns, waited_ns(oldest(each), now_ns));
        }
    }
    if (rpcrt__codel_sheds(&turns->codel, now_ns, longest_ns) &&
        own_ns > 2 * turns->codel.target_ns) {
        return true;
    }
    if (own_ns > 0 && now_ns + method->time_ns > ctx->parent.deadline_ns) {
        /* Lower the estimate, in case that all calls have to wait. */
        method->time_ns -= method->time_ns / TIME_SHARE;
        return true;
    }
    return false;
}

/* Return when to shed a method's oldest call, because its queue stands still.
 * CoDel can't decide that, since it learns only from calls that get a turn. */
static uint64_t
standstill_ns(const struct rpcrt__turns *turns,
              const struct rpcrt__method_turns *method)
{
    uint64_t due_ns;

    if (turns->codel.target_ns == 0 || method->lane.n_waiting == 0) {
        return RPCRT__NEVER;
    }
    due_ns = rpcrt__later(method->since_ns + turns->codel.interval_ns,
                          oldest(method)->turn.started_ns +
                              2 * turns->codel.target_ns);
    if (n_behind_limit(method) > 0) {
        return due_ns;
    }
    /* A method without running calls gets the very next turn. */
    return rpcrt__later(due_ns, RPCRT__STUCK_NS + (method->lane.n_running > 0
                                                       ? method->turn_ns
                                                       : turns->turn_ns));
}

/* -- giving turns ---------------------------------------------------------- */

static void
start(struct rpcrt_ctx *ctx, struct batch *batch)
{
    struct rpcrt__turns *turns = &ctx->server->turns;
    struct rpcrt__method_turns *method = &ctx->served->turns;

    rpcrt__lanes_take(&turns->lanes, &ctx->task.place);
    rpcrt__list_remove(&ctx->task.node);
    rpcrt__list_append(&batch->ready, &ctx->task.node);
    atomic_fetch_sub(&turns->n_waiting, 1);
    method->lane.is_held = ++method->n_placed == method->max;
    ctx->turn.started_ns = method->turn_ns = turns->turn_ns = batch->now_ns;
    take_permit(ctx, batch->now_ns);
}

/* Return the call whose turn it is, or NULL. */
static struct rpcrt_ctx *
next_call(struct rpcrt_server *server, uint64_t now_ns)
{
    struct rpcrt__turns *turns = &server->turns;
    struct rpcrt__lane_place *place = NULL;

    if (free_permits(server) > 0) {
        place = rpcrt__lanes_next(&turns->lanes, is_crowded(server), now_ns);
    }
    return place != NULL ? RPCRT__ELEMENT(place, struct rpcrt_ctx, task.place)
                         : NULL;
}

/* Return true if workers_max is what makes calls wait, and the log doesn't know
 * yet. */
static bool
should_report(const struct rpcrt_server *server)
{
    const struct rpcrt__turns *turns = &server->turns;

    return !turns->reported && turns->full_ns != 0 &&
           server->options.running_calls_max == 0;
}

/* Set the timer for what rpcrt__turns_tick() can do for the waiting calls. */
static void
set_timer(struct rpcrt_server *server, uint64_t now_ns)
{
    struct rpcrt__turns *turns = &server->turns;
    uint64_t due_ns = RPCRT__NEVER;

    if (n_without_permit(turns) == 0) {
        turns->full_ns = 0;
    } else if (turns->full_ns == 0) {
        turns->full_ns = now_ns;
    }
    if (should_report(server) ||
        (turns->full_ns != 0 && free_permits(server) > 0)) {
        due_ns = now_ns + RPCRT__LANES_TICK_NS;
    }
    EACH_WAITING(method, turns)
    {
        due_ns = rpcrt__earlier(due_ns, standstill_ns(turns, method));
    }
    rpcrt__server_wake(server, due_ns);
}

/* Take the lock, and only then read the clock, or a wait could be negative. */
static void
lock(struct rpcrt_server *server, struct batch *batch)
{
    rpcrt__list_init(&batch->ready);
    rpcrt__list_init(&batch->shed);
    pthread_mutex_lock(&server->turns.lock);
    batch->now_ns = rpcrt__now_ns();
}

/* Start or shed the calls whose turn has come, unlock, and pass on the batch. */
static void
advance_and_unlock(struct rpcrt_server *server, struct batch *batch)
{
    struct rpcrt__turns *turns = &server->turns;
    struct rpcrt_ctx *ctx;

    RPCRT__HOLDS(&turns->lock);
    while ((ctx = next_call(server, batch->now_ns)) != NULL) {
        if (turns->has_permits && is_too_late(turns, ctx, batch->now_ns)) {
            shed(ctx, batch);
        } else {
            start(ctx, batch);
        }
    }
    set_timer(server, batch->now_ns);
    /* Submit under the lock, so that a withdrawal finds a call in one
     * queue or the other. */
    rpcrt__executor_submit(server->executor, &batch->ready);
    pthread_mutex_unlock(&turns->lock);
    rpcrt__ender_submit(server, &batch->shed);
}

/* -- a call's steps -------------------------------------------------------- */

void
rpcrt__turns_enter(struct rpcrt_server *server, struct rpcrt__list *tasks)
{
    struct rpcrt__list dead;
    struct batch batch;
    bool is_locked = false;

    rpcrt__list_init(&dead);
    RPCRT__EACH(struct rpcrt_ctx, ctx, task.node, tasks)
    {
        bool waits = takes_turns(server, ctx->served);

        if (waits && !is_locked) {
            lock(server, &batch);
            is_locked = true;
        }
        if (rpcrt_ctx_cancelled(ctx)) {
            rpcrt__list_remove(&ctx->task.node);
            rpcrt__list_append(&dead, &ctx->task.node);
        } else if (waits) {
            rpcrt__list_remove(&ctx->task.node);
            enqueue(ctx, batch.now_ns);
        }
    }
    if (is_locked) {
        advance_and_unlock(server, &batch);
    }
    rpcrt__executor_submit(server->executor, tasks);
    rpcrt__ender_submit(server, &dead);
}

void
rpcrt__turns_enter_one(struct rpcrt_ctx *ctx)
{
    struct rpcrt__list tasks;

    rpcrt__list_init(&tasks);
    rpcrt__list_append(&tasks, &ctx->task.node);
    /* NOLINTNEXTLINE(*.StackAddressEscape): this empties the list */
    rpcrt__turns_enter(ctx->server, &tasks);
}

void
rpcrt__turns_step_back(struct rpcrt_ctx *ctx)
{
    struct batch batch;

    lock(ctx->server, &batch);
    give_back(ctx, batch.now_ns);
    advance_and_unlock(ctx->server, &batch);
}

/* Learn from the duration of a call that has run without a pause. */
static void
learn_time(struct rpcrt_ctx *ctx, uint64_t now_ns)
{
    struct rpcrt__method_turns *method = &ctx->served->turns;
    uint64_t time_ns = now_ns - ctx->turn.started_ns;

    method->time_ns =
        method->time_ns == 0 || time_ns < method->time_ns
            ? time_ns
            : method->time_ns + (time_ns - method->time_ns) / TIME_SHARE;
}

uint64_t
rpcrt__turns_timeout_of(struct rpcrt__lane_place *place,
                        uint64_t *ret_deadline_ns)
{
    struct rpcrt__task *task = RPCRT__ELEMENT(place, struct rpcrt__task, place);
    const struct rpcrt_ctx *ctx;

    if (task->run != rpcrt__ctx_task) {
        return 0; /* a callback */
    }
    ctx = RPCRT__ELEMENT(task, struct rpcrt_ctx, task);
    *ret_deadline_ns = ctx->parent.deadline_ns;
    return ctx->stream == NULL && ctx->parent.deadline_ns != RPCRT__NEVER
               ? ctx->parent.deadline_ns - ctx->input.started_ns
               : 0;
}

/* Return the argument of rpcrt__lanes_learn() for a call whose reply is ready. [no lock] */
static struct rpcrt__lane_run
run_of(const struct rpcrt_ctx *ctx)
{
    const struct rpcrt_server *server = ctx->server;
    uint64_t deadline_ns = ctx->parent.deadline_ns;

    /* An event loop and a single worker promise the order of arrival. */
    if (ctx->stream != NULL || server->options.plain_order ||
        server->uses_event_loop || server->options.workers_max == 1) {
        return (struct rpcrt__lane_run){0};
    }
    if (rpcrt_ctx_cancelled(ctx)) { /* The client's timer may be ahead. */
        deadline_ns = ctx->parent.timed_out
                          ? rpcrt__earlier(deadline_ns, rpcrt__now_ns())
                          : RPCRT__NEVER;
    }
    return (struct rpcrt__lane_run){ctx->input.started_ns, ctx->task.started_ns,
                                    deadline_ns};
}

void
rpcrt__turns_leave(struct rpcrt_ctx *ctx)
{
    const struct rpcrt__lane_run run = run_of(ctx);
    struct batch batch;

    rpcrt__executor_note_run(&ctx->task, &run);
    if (!takes_turns(ctx->server, ctx->served) || ctx->handling.is_shed) {
        return;
    }
    lock(ctx->server, &batch);
    if (ctx->turn.state == RPCRT__TURN_RUNNING && ctx->turn.started_ns != 0 &&
        !ctx->handling.refused) {
        learn_time(ctx, batch.now_ns);
        rpcrt__lanes_learn(&ctx->served->turns.lane, &run, batch.now_ns);
    }
    give_back(ctx, batch.now_ns);
    advance_and_unlock(ctx->server, &batch);
}

bool
rpcrt__turns_withdraw(struct rpcrt_ctx *ctx, bool only_parked)
{
    struct rpcrt__turns *turns = &ctx->server->turns;
    bool found = true;

    pthread_mutex_lock(&turns->lock);
    if (ctx->turn.state == RPCRT__TURN_PARKED) {
        ctx->turn.state = RPCRT__TURN_OUTSIDE;
        rpcrt__list_remove(&ctx->task.node);
    } else if (ctx->turn.state == RPCRT__TURN_WAITING && !only_parked) {
        dequeue(ctx);
    } else {
        found = false;
    }
    pthread_mutex_unlock(&turns->lock);
    return found;
}

void
rpcrt__turns_park(struct rpcrt_ctx *ctx, struct rpcrt__list *list)
{
    struct batch batch;

    lock(ctx->server, &batch);
    give_back(ctx, batch.now_ns);
    ctx->turn.state = RPCRT__TURN_PARKED;
    rpcrt__list_append(list, &ctx->task.node);
    advance_and_unlock(ctx->server, &batch);
}

void
rpcrt__turns_unpark(struct rpcrt_server *server, struct rpcrt__list *list,
                    struct rpcrt__list *ret_calls)
{
    pthread_mutex_lock(&server->turns.lock);
    RPCRT__EACH(struct rpcrt_ctx, ctx, task.node, list)
    {
        ctx->turn.state = RPCRT__TURN_OUTSIDE;
    }
    rpcrt__list_move(list, ret_calls);
    pthread_mutex_unlock(&server->turns.lock);
}

void
rpcrt__turns_pause(struct rpcrt_ctx *ctx)
{
    struct rpcrt_server *server = ctx->server;
    struct batch batch;

    if (!server->turns.has_permits) {
        return;
    }
    lock(server, &batch);
    /* The pool replaces no more than streams_max waiting workers. */
    if (ctx->turn.n_waits++ == 0 && ctx->turn.state == RPCRT__TURN_RUNNING &&
        server->turns.n_paused < server->options.streams_max) {
        return_permit(ctx, batch.now_ns);
        ctx->turn.state = RPCRT__TURN_PAUSED;
        ctx->turn.started_ns = 0;
        server->turns.n_paused++;
    }
    advance_and_unlock(server, &batch);
}

void
rpcrt__turns_resume(struct rpcrt_ctx *ctx)
{
    struct rpcrt__turns *turns = &ctx->server->turns;

    if (!turns->has_permits) {
        return;
    }
    pthread_mutex_lock(&turns->lock);
    if (--ctx->turn.n_waits == 0 && ctx->turn.state == RPCRT__TURN_PAUSED) {
        turns->n_paused--;
        take_permit(ctx, rpcrt__now_ns());
    }
    pthread_mutex_unlock(&turns->lock);
}

/* -- the whole queue ------------------------------------------------------- */

bool
rpcrt__turns_make_room(struct rpcrt_server *server,
                       const struct rpcrt__served *served)
{
    const struct rpcrt__method_turns *longest = NULL;
    struct batch batch;

    if (atomic_load(&server->turns.n_waiting) == 0) {
        return false;
    }
    lock(server, &batch);
    EACH_WAITING(method, &server->turns)
    {
        if (n_behind_limit(method) >
                (longest != NULL ? n_behind_limit(longest) : 0) &&
            !is_at_limit(&served->turns)) {
            longest = method;
        }
    }
    if (longest != NULL) {
        struct rpcrt_ctx *newest =
            RPCRT__ELEMENT(longest->waiting.prev, struct rpcrt_ctx, task.node);

        shed(newest, &batch);
        rpcrt__budget_release(newest);
    }
    advance_and_unlock(server, &batch);
    return longest != NULL;
}

/* Return the method with the most permits. */
static const struct rpcrt__served *
busiest(const struct rpcrt_server *server)
{
    const struct rpcrt__served *most = server->methods;

    for (size_t i = 1; i < server->n_methods; i++) {
        if (server->methods[i].turns.lane.n_running >
            most->turns.lane.n_running) {
            most = &server->methods[i];
        }
    }
    return most;
}

void
rpcrt__turns_tick(struct rpcrt_server *server)
{
    struct rpcrt__turns *turns = &server->turns;
    const struct rpcrt__served *served = NULL;
    unsigned n_running = 0;
    struct batch batch;

    if (atomic_load(&turns->n_waiting) == 0) {
        return;
    }
    lock(server, &batch);
    if (should_report(server) &&
        batch.now_ns - turns->full_ns >= RPCRT__FULL_NS) {
        turns->reported = true;
        served = busiest(server);
        n_running = served->turns.lane.n_running;
    }
    EACH_WAITING(method, turns)
    {
        while (standstill_ns(turns, method) <= batch.now_ns) {
            shed(oldest(method), &batch);
        }
    }
    advance_and_unlock(server, &batch);
    if (served != NULL) {
        rpcrt__server_log_full_pool(server, served, n_running);
    }
}

void
rpcrt__turns_get_stats(struct rpcrt_server *server,
                       struct rpcrt_server_stats *stats)
{
    struct rpcrt__turns *turns = &server->turns;

    pthread_mutex_lock(&turns->lock);
    stats->calls_queued = atomic_load(&turns->n_waiting);
    stats->calls_limit = turns->has_permits ? turns->limit : 0;
    pthread_mutex_unlock(&turns->lock);
}
