#include "actor/admission.h"

#include "core/lock.h"

/* Each limit grows by the number of threads, so that all of them can be busy. */
#define FOR_CALLS_MAX 1024u
#define BACKGROUND_MAX 256u
#define YIELDING_TIMERS_MAX 16u

void
rpcrt__admission_init(struct rpcrt_actors *actors, uint32_t n_threads)
{
    struct rpcrt__admission *admission = &actors->admission;
    struct rpcrt__list *admitted = &actors->admitted;

    rpcrt__gate_init(&admission->for_calls, FOR_CALLS_MAX + n_threads,
                     admitted);
    rpcrt__gate_init(&admission->for_timers, BACKGROUND_MAX + n_threads,
                     admitted);
    rpcrt__gate_init(&admission->timers, BACKGROUND_MAX + n_threads, admitted);
    rpcrt__gate_init(&admission->threads, n_threads, admitted);
}

static void
balance(struct rpcrt__admission *admission)
{
    rpcrt__gate_resize(&admission->timers,
                       rpcrt__list_empty(&admission->for_timers.waiting)
                           ? admission->for_timers.n_slots
                           : YIELDING_TIMERS_MAX);
}

bool
rpcrt__admission_to_work(struct rpcrt__live *live)
{
    struct rpcrt__admission *admission = &live->host->actors->admission;
    const uint32_t *n = live->n_by_cause;

    RPCRT__HOLDS(&live->host->actors->lock);
    if (live->work.has_slot ||
        rpcrt__gate_pass(n[RPCRT__CALL] > 0        ? NULL
                         : n[RPCRT__FOR_CALL] > 0  ? &admission->for_calls
                         : n[RPCRT__FOR_TIMER] > 0 ? &admission->for_timers
                                                   : &admission->timers,
                         &live->work)) {
        return true;
    }
    balance(admission);
    return false;
}

bool
rpcrt__admission_to_run(struct rpcrt__live *live)
{
    const uint32_t *n = live->n_by_cause;

    RPCRT__HOLDS(&live->host->actors->lock);
    return rpcrt__gate_pass(n[RPCRT__CALL] + n[RPCRT__FOR_CALL] > 0
                                ? NULL
                                : &live->host->actors->admission.threads,
                            &live->thread);
}

void
rpcrt__admission_leave(struct rpcrt__live *live)
{
    RPCRT__HOLDS(&live->host->actors->lock);
    rpcrt__ticket_drop(&live->thread);
    rpcrt__ticket_drop(&live->work);
    balance(&live->host->actors->admission);
}
