#include "actor/admission.h"

#include "core/lock.h"

/* Each limit grows by the number of threads, so that all of them can be busy. */
#define FOR_CALLS_MAX 1024u
#define BACKGROUND_MAX 256u
#define YIELDING_TIMERS_MAX 16u

static void
gates_init(struct rpcrt__work_gates *gates, uint32_t n_threads,
           struct rpcrt__list *admitted)
{
    rpcrt__gate_init(&gates->for_calls, FOR_CALLS_MAX + n_threads, admitted);
    rpcrt__gate_init(&gates->for_timers, BACKGROUND_MAX + n_threads, admitted);
    rpcrt__gate_init(&gates->timers, BACKGROUND_MAX + n_threads, admitted);
}

void
rpcrt__admission_init(struct rpcrt_actors *actors, uint32_t n_threads)
{
    struct rpcrt__admission *admission = &actors->admission;

    gates_init(&admission->durable, n_threads, &actors->admitted);
    gates_init(&admission->in_memory, n_threads, &actors->admitted);
    rpcrt__gate_init(&admission->threads, n_threads, &actors->admitted);
}

static struct rpcrt__work_gates *
gates_of(const struct rpcrt__live *live)
{
    struct rpcrt__admission *admission = &live->host->actors->admission;

    return live->host->options.durable ? &admission->durable
                                       : &admission->in_memory;
}

static void
balance(struct rpcrt__work_gates *gates)
{
    rpcrt__gate_resize(&gates->timers,
                       rpcrt__list_empty(&gates->for_timers.waiting)
                           ? gates->for_timers.n_slots
                           : YIELDING_TIMERS_MAX);
}

bool
rpcrt__admission_to_work(struct rpcrt__live *live)
{
    struct rpcrt__work_gates *gates = gates_of(live);
    const uint32_t *n = live->n_by_cause;

    RPCRT__HOLDS(&live->host->actors->lock);
    if (live->work.has_slot ||
        rpcrt__gate_pass(n[RPCRT__CALL] > 0        ? NULL
                         : n[RPCRT__FOR_CALL] > 0  ? &gates->for_calls
                         : n[RPCRT__FOR_TIMER] > 0 ? &gates->for_timers
                                                   : &gates->timers,
                         &live->work)) {
        return true;
    }
    balance(gates);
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
    balance(gates_of(live));
}
