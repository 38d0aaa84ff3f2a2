/*
 * Any number of deadlines on one timer, with a resolution of about 4 ms.
 * Deadlines for the same time expire in the order in which they were set. Each
 * is embedded in the object that waits for it. `deadlines->lock`, which belongs
 * to their owner, guards them; [locked] means that lock.
 */
#ifndef RPCRT_ACTOR_DEADLINE_H
#define RPCRT_ACTOR_DEADLINE_H

#include "core/heap.h"
#include "core/timer.h"
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

struct rpcrt__deadline;

/* A deadline's callback. It runs on the timer's thread with the lock held, and
 * must not block. */
typedef void rpcrt__deadline_fn(void *arg, struct rpcrt__deadline *deadline);

/* A zeroed deadline is not set. */
struct rpcrt__deadline {
    struct rpcrt__heapnode node;
    rpcrt__deadline_fn *fn;
};

struct rpcrt__deadlines {
    struct rpcrt__timer timer;
    pthread_mutex_t *lock;
    void (*unlock)(void *arg); /* releases `lock` after the callbacks have
                                  run */
    void *arg;
    uint64_t n_set;
    struct rpcrt__heap heap;
};

/* Initialise `deadlines`. `arg` is passed to `unlock` and to every deadline's
 * callback. Returns RESOURCE_EXHAUSTED if the timer can't be created. */
enum rpcrt_code rpcrt__deadlines_init(struct rpcrt__deadlines *deadlines,
                                      pthread_mutex_t *lock,
                                      void (*unlock)(void *arg), void *arg);

/* Stop the timer. Call this without the lock. No callback runs after it
 * returns. */
void rpcrt__deadlines_fini(struct rpcrt__deadlines *deadlines);

/* Return the delay that follows `backoff_ms` in an exponential backoff: 10 ms
 * after 0, and then twice as long each time, up to `max_ms`. */
uint32_t rpcrt__next_backoff_ms(uint32_t backoff_ms, uint32_t max_ms);

void rpcrt__deadline_init(struct rpcrt__deadline *deadline,
                          rpcrt__deadline_fn *fn);

/* [locked] Schedule a deadline's callback for `at_ns`, replacing any time that
 * was set before. */
void rpcrt__deadline_set(struct rpcrt__deadlines *deadlines,
                         struct rpcrt__deadline *deadline, uint64_t at_ns);
/* [locked] Cancel a deadline, if it is scheduled. */
void rpcrt__deadline_stop(struct rpcrt__deadlines *deadlines,
                          struct rpcrt__deadline *deadline);

static inline bool
rpcrt__deadline_is_set(const struct rpcrt__deadline *deadline)
{
    return rpcrt__heapnode_is_set(&deadline->node);
}

#endif
