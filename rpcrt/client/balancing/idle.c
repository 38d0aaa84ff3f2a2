#include "client/balancing/idle.h"

#include "client/connections/connection.h"
#include "client/balancing/resolve.h"
#include "core/lock.h"

/* Stop giving calls to the current connections. Each closes after its last call.
 * After a pause, those that can outlive one are kept. */
static void
retire_connections(struct rpcrt_channel *channel, bool was_paused,
                   const char *why)
{
    for (size_t i = 0; i < channel->n_endpoints; i++) {
        struct rpcrt__endpoint *endpoint = channel->endpoints[i];
        struct rpcrt__connection *current = endpoint->current;

        if (current == NULL ||
            (was_paused && rpcrt__connection_may_pause(current))) {
            continue;
        }
        (void)rpcrt__error_set(&current->error, RPCRT_UNAVAILABLE, "%s", why);
        current->state = RPCRT__CONNECTION_DRAINING;
        rpcrt__channel_lost(channel, current);
        /* The server isn't at fault, so it gets no backoff and no error. */
        endpoint->n_failures = 0;
        endpoint->retry_ns = 0;
        endpoint->last_error = (struct rpcrt__error){.code = RPCRT_OK};
    }
}

/* -- suspension ------------------------------------------------------------ */

/* Keepalive can't see a suspension, because the monotonic clock stands still.
 * Meanwhile the server or a NAT may have dropped the connection without our
 * knowledge, and a call that goes into it would be lost. */
static void
check_suspension(struct rpcrt_channel *channel)
{
    struct rpcrt__idle *idle = &channel->idle;
    uint64_t wall_ns = rpcrt__clock_ns(CLOCK_REALTIME_COARSE);
    uint64_t limit_ms = channel->options.keepalive_timeout_ms;
    uint64_t boot_ns;
    int64_t suspended_ns;

    /* The coarse clock is the cheapest to read, and a suspension moves it too. */
    if (wall_ns == idle->checked_ns) {
        return;
    }
    idle->checked_ns = wall_ns;
    /* Read in this order, so that a preemption can't look like a suspension. */
    boot_ns = rpcrt__boot_ns();
    suspended_ns = (int64_t)(boot_ns - rpcrt__now_ns());
    if (suspended_ns <= idle->suspended_ns) {
        return;
    }
    /* A server may be less patient than this client. */
    if (limit_ms > RPCRT_DEFAULT_KEEPALIVE_TIMEOUT_MS) {
        limit_ms = RPCRT_DEFAULT_KEEPALIVE_TIMEOUT_MS;
    }
    if (suspended_ns > idle->suspended_ns + (int64_t)(limit_ms * RPCRT__MS)) {
        retire_connections(channel, true, "this machine was suspended");
    }
    idle->suspended_ns = suspended_ns;
}

/* A timer that is this late has been frozen with its process. The default keepalive
 * sets the timer every 10 s, and a server waits 20 s for a ping's reply. */
#define FROZEN_NS (RPCRT_DEFAULT_KEEPALIVE_TIMEOUT_MS / 4 * RPCRT__MS)

/* The server may have closed the connection meanwhile. After the thaw, a new call
 * would race with the thread that reads that. */
void
rpcrt__idle_check_freeze(struct rpcrt_channel *channel, uint64_t now_ns)
{
    RPCRT__HOLDS(&channel->lock);
    if (now_ns > channel->wake_ns && now_ns - channel->wake_ns > FROZEN_NS &&
        channel->idle.missed_ns != channel->wake_ns) {
        channel->idle.missed_ns = channel->wake_ns;
        retire_connections(channel, true, "this process was frozen");
    }
}

/* -- the idle timeout ------------------------------------------------------ */

static void
start_timeout(struct rpcrt_channel *channel)
{
    struct rpcrt__idle *idle = &channel->idle;

    idle->active_ns = rpcrt__now_ns();
    rpcrt__channel_wake(
        channel,
        rpcrt__deadline_ns(idle->active_ns, channel->options.idle_timeout_ms));
}

void
rpcrt__idle_begin(struct rpcrt_channel *channel)
{
    RPCRT__HOLDS(&channel->lock);
    channel->idle.suspended_ns = INT64_MIN; /* the first check sets it */
    if (channel->resolver != NULL) {
        start_timeout(channel);
    } else {
        /* Leave the timer to the first call, which may come after a fork(). */
        channel->idle.is_idle = true;
    }
}

void
rpcrt__idle_on_call(struct rpcrt_channel *channel, uint64_t now_ns)
{
    RPCRT__HOLDS(&channel->lock);
    rpcrt__idle_check_freeze(channel, now_ns);
    check_suspension(channel);
    if (channel->idle.is_idle) {
        channel->idle.is_idle = false;
        rpcrt__channel_shuffle_after_fork(channel);
        channel->idle.awaits_lookup = channel->resolver != NULL;
        rpcrt__channel_wake_resolver(channel);
        start_timeout(channel);
    }
}

uint64_t
rpcrt__idle_tick(struct rpcrt_channel *channel, uint64_t now_ns)
{
    uint64_t due_ns = rpcrt__deadline_ns(
        rpcrt__list_empty(&channel->calls) ? channel->idle.active_ns : now_ns,
        channel->options.idle_timeout_ms);

    RPCRT__HOLDS(&channel->lock);
    check_suspension(channel);
    if (now_ns < due_ns) {
        return due_ns;
    }
    channel->idle.is_idle = true;
    retire_connections(channel, false, "the channel was idle");
    return RPCRT__NEVER;
}
