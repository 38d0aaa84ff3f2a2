#include "kv/api/readiness.h"
#include "common/peer.h"

/* The time without progress after which a member isn't ready. */
#define STUCK_MS 30000u

/* Set one of the two guarded flags, and publish the readiness that follows.
 * Returns true if the member is ready. The lock keeps an older result from
 * overwriting a newer one. */
static bool
flag_set(struct kvs_readiness *readiness, bool *flag, bool value)
{
    bool ready;

    (void)pthread_mutex_lock(&readiness->lock);
    *flag = value;
    ready = readiness->healthy && !readiness->stuck;
    common_daemon_ready(readiness->daemon, ready, NULL);
    (void)pthread_mutex_unlock(&readiness->lock);
    return ready;
}

void
kvs_readiness_set_healthy(struct kvs_readiness *readiness, bool healthy)
{
    (void)flag_set(readiness, &readiness->healthy, healthy);
}

/* Set `fit` or `blocked`, and publish the fitness if that changes it. */
static void
fitness_set(struct kvs_readiness *readiness, bool *flag, bool value)
{
    (void)pthread_mutex_lock(&readiness->lock);
    if (*flag != value) {
        *flag = value;
        common_daemon_health(readiness->daemon, COMMON_FITNESS,
                             readiness->fit && !readiness->blocked);
    }
    (void)pthread_mutex_unlock(&readiness->lock);
}

void
kvs_readiness_set_fit(struct kvs_readiness *readiness, bool fit)
{
    fitness_set(readiness, &readiness->fit, fit);
}

void
kvs_readiness_set_blocked(struct kvs_readiness *readiness, bool blocked)
{
    fitness_set(readiness, &readiness->blocked, blocked);
}

/* Add a tick to the time without progress, or reset that time. Returns true if
 * it has reached STUCK_MS. */
static bool
tick_count(unsigned *stalled_ms, bool progress)
{
    if (progress) {
        *stalled_ms = 0;
    } else if (*stalled_ms < STUCK_MS) {
        *stalled_ms += KVS_READINESS_TICK_MS;
    }
    return *stalled_ms >= STUCK_MS;
}

void
kvs_readiness_tick(struct kvs_readiness *readiness, bool node_progress,
                   bool workers_progress)
{
    const struct common_log *log = &readiness->daemon->log;
    bool node_stuck = tick_count(&readiness->node_ms, node_progress);
    bool workers_stuck = tick_count(&readiness->workers_ms, workers_progress);
    bool stuck = node_stuck || workers_stuck;

    if (!stuck && !readiness->logged) {
        return;
    }
    if (flag_set(readiness, &readiness->stuck, stuck)) {
        readiness->logged = false;
        common_log_text(log, RPCRT_LOG_INFO,
                        "this member answers reads again, and is ready");
    } else if (!readiness->logged) {
        readiness->logged = true;
        common_log_format(log, RPCRT_LOG_ERROR,
                          "this member has been unable to answer reads for %u "
                          "s, and is not ready: %s",
                          STUCK_MS / 1000,
                          node_stuck
                              ? "it hangs, or waits in vain for other members"
                              : "all its worker threads are stuck");
    }
}
