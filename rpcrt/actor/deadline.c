/*
 * The heap isn't stable, so a deadline's key is its time rounded up to a tick,
 * with a serial number in the bits below the tick.
 */
#include "actor/deadline.h"

#include "core/clock.h"
#include "core/lock.h"

#define BELOW_TICK ((UINT64_C(1) << 22) - 1)
/* The most callbacks in one hold of the lock. Calls and the process's other
 * timers get their turn in between. */
#define BATCH 128u

static uint64_t
on_time(void *arg, uint64_t now_ns)
{
    struct rpcrt__deadlines *deadlines = arg;
    uint64_t next_ns;

    /* The lock's holders may write to the program's log, and replies run its
     * interceptors. */
    rpcrt__timers_guard();
    pthread_mutex_lock(deadlines->lock);
    for (unsigned i = 0; i < BATCH; i++) {
        struct rpcrt__heapnode *node =
            rpcrt__heap_take(&deadlines->heap, now_ns | BELOW_TICK);
        struct rpcrt__deadline *deadline;

        if (node == NULL) {
            break;
        }
        deadline = RPCRT__ELEMENT(node, struct rpcrt__deadline, node);
        deadline->fn(deadlines->arg, deadline);
    }
    next_ns = rpcrt__heap_due_ns(&deadlines->heap);
    deadlines->unlock(deadlines->arg);
    return next_ns == RPCRT__NEVER ? next_ns : next_ns & ~BELOW_TICK;
}

enum rpcrt_code
rpcrt__deadlines_init(struct rpcrt__deadlines *deadlines, pthread_mutex_t *lock,
                      void (*unlock)(void *arg), void *arg)
{
    *deadlines =
        (struct rpcrt__deadlines){.lock = lock, .unlock = unlock, .arg = arg};
    return rpcrt__timer_init(&deadlines->timer, on_time, deadlines);
}

void
rpcrt__deadlines_fini(struct rpcrt__deadlines *deadlines)
{
    rpcrt__timer_fini(&deadlines->timer);
}

uint32_t
rpcrt__next_backoff_ms(uint32_t backoff_ms, uint32_t max_ms)
{
    return backoff_ms == 0           ? 10
           : backoff_ms < max_ms / 2 ? backoff_ms * 2
                                     : max_ms;
}

void
rpcrt__deadline_init(struct rpcrt__deadline *deadline, rpcrt__deadline_fn *fn)
{
    *deadline = (struct rpcrt__deadline){.fn = fn};
}

void
rpcrt__deadline_stop(struct rpcrt__deadlines *deadlines,
                     struct rpcrt__deadline *deadline)
{
    RPCRT__HOLDS(deadlines->lock);
    if (rpcrt__deadline_is_set(deadline)) {
        rpcrt__heap_set(&deadlines->heap, &deadline->node, RPCRT__NEVER);
    }
}

void
rpcrt__deadline_set(struct rpcrt__deadlines *deadlines,
                    struct rpcrt__deadline *deadline, uint64_t at_ns)
{
    uint64_t tick_ns = (at_ns | BELOW_TICK) + 1;

    RPCRT__HOLDS(deadlines->lock);
    rpcrt__heap_set(&deadlines->heap, &deadline->node,
                    tick_ns | (deadlines->n_set++ & BELOW_TICK));
    if (deadlines->heap.first == &deadline->node) {
        (void)rpcrt__timer_set(&deadlines->timer, tick_ns);
    }
}
