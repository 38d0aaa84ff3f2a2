/*
 * Logs why deliveries to another process keep failing. They are retried for ever, so
 * their messages would otherwise wait without a trace.
 *
 * Deliveries end on I/O threads and under the system's lock, but a log may block. So
 * each line gets a thread. While that runs, further lines are dropped, and the next
 * failed attempt brings them up again.
 */
#ifndef RPCRT_ACTOR_STALL_H
#define RPCRT_ACTOR_STALL_H

#include <pthread.h>
#include <rpcrt/actor.h>
#include <rpcrt/call.h>
#include <stdatomic.h>

struct rpcrt__lane;
struct rpcrt__peer;

/* Deliveries that have failed in a row. All zero: none. */
struct rpcrt__streak {
    uint64_t first_ns;
    uint64_t last_ns;
};

struct rpcrt__stall_log {
    pthread_t thread;
    bool has_thread;       /* it has yet to be joined */
    atomic_bool is_busy;   /* the thread still needs `line` */
    atomic_bool is_ending; /* stop waiting for room in stderr */
    uint64_t quiet_ns; /* no line about a missing channel before this time */
    char line[1280];
};

/* [locked] Note the result of `call`, a delivery from `lane` to `peer` that began at
 * `began_ns`. */
void rpcrt__stall_note(struct rpcrt__lane *lane, struct rpcrt__peer *peer,
                       const struct rpcrt_call *call, uint64_t began_ns);

/* [locked] Log why there is no channel to the process at `address`. */
void rpcrt__stall_no_channel(struct rpcrt_actors *actors, const char *address,
                             const char *why);

/* Return true in the log callback of such a line. */
bool rpcrt__stall_is_logging(struct rpcrt_actors *actors);

/* Wait for a log callback that is running. No delivery may be left. */
void rpcrt__stall_fini(struct rpcrt_actors *actors);

#endif
