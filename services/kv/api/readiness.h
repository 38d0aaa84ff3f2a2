/*
 * Decides whether a cluster member is ready, and fit. The node reports its own health,
 * but a node that hangs reports nothing. So a ticker also looks for progress,
 * without taking the node's lock or occupying a worker.
 *
 * Only those two change. /healthz and systemd's watchdog don't depend on
 * it, so no supervisor ends the process because of this check.
 */
#ifndef KV_API_READINESS_H
#define KV_API_READINESS_H

#include "common/daemon.h"

#include <pthread.h>

/* The interval between calls of kvs_readiness_tick(). */
#define KVS_READINESS_TICK_MS 250u

struct kvs_readiness {
    struct common_daemon *daemon;
    /* Only the ticker's thread uses the next three fields. */
    unsigned node_ms;    /* time for which the node has made no progress */
    unsigned workers_ms; /* the same for the server's workers */
    bool logged;         /* the log has reported a hang, but not its end */

    pthread_mutex_t lock; /* guards the fields below */
    bool healthy;
    bool stuck;
    bool fit;
    bool blocked;
};

#define KVS_READINESS_INIT(daemon_)                                            \
    {.daemon = (daemon_), .lock = PTHREAD_MUTEX_INITIALIZER}

/* Record whether the node calls itself ready. Any thread may call this. */
void kvs_readiness_set_healthy(struct kvs_readiness *readiness, bool healthy);

/* Record whether the server's role makes it fit, and whether probe.h finds it
 * blocked. The health status COMMON_FITNESS follows both. Any thread may call
 * these. */
void kvs_readiness_set_fit(struct kvs_readiness *readiness, bool fit);
void kvs_readiness_set_blocked(struct kvs_readiness *readiness, bool blocked);

/* Record whether the node and the server's workers have made progress since the
 * previous tick. If either makes none for 30 s, the member isn't ready until it
 * does. Time is counted in ticks, so a pause of the process or a jump of the
 * clock counts as one tick. */
void kvs_readiness_tick(struct kvs_readiness *readiness, bool node_progress,
                        bool workers_progress);

#endif
