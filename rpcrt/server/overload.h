/*
 * The two judgements of overload control: whether a call has waited too long, and
 * how many handlers should run at once. turns.c applies them.
 *
 * An overloaded server must not spend its time on calls whose clients have
 * given up, or hardly any call would finish in time. So a call that waits too
 * long is shed: it is rejected as not executed.
 */
#ifndef RPCRT_SERVER_OVERLOAD_H
#define RPCRT_SERVER_OVERLOAD_H

#include <stdbool.h>
#include <stdint.h>

/* -- queueing delay (CoDel) ------------------------------------------------ */

struct rpcrt__codel {
    uint64_t target_ns; /* acceptable queueing delay; 0: never shed */
    uint64_t interval_ns;
    uint64_t until_ns; /* end of the current interval */
    uint64_t least_ns; /* shortest wait in the current interval */
    bool overloaded;   /* even the shortest wait of the previous interval
                          exceeded `target_ns` */
};

void rpcrt__codel_init(struct rpcrt__codel *codel, uint64_t target_ns,
                       uint64_t interval_ns);

/* Record that a call leaves the queue after waiting `waited_ns`. Returns true
 * if the call must be shed. */
bool rpcrt__codel_sheds(struct rpcrt__codel *codel, uint64_t now_ns,
                        uint64_t waited_ns);

/* -- adaptive concurrency limit -------------------------------------------- */

struct rpcrt__limiter {
    unsigned limit;
    unsigned limit_max;
    uint64_t window_ns; /* start of the current sampling window */
    uint64_t n_samples; /* calls that finished in this window */
    uint64_t sum_ns;    /* total duration of this window's calls */
    uint64_t n_crowded; /* those of them that left calls waiting */
    bool is_saturated;  /* calls were waiting for most of the last window */
    uint64_t time_ns;   /* duration of a call without contention; 0: unknown */
    double peak_per_s;  /* peak throughput in calls per second; decays slowly */
    uint64_t probed_ns; /* when the last probe measured `time_ns`; before any
                           probe, the time of the first sample */
    unsigned saved_limit; /* the limit before the current probe; 0: not
                             probing */
};

/* Initialise a limiter, whose limit will stay between 1 and `limit_max`. */
void rpcrt__limiter_init(struct rpcrt__limiter *limiter, unsigned limit_max);

/* Record a finished call that took `time_ns`, and adjust the limit if a window
 * ends. Set `crowded` if calls are waiting for the limit. */
void rpcrt__limiter_add(struct rpcrt__limiter *limiter, uint64_t now_ns,
                        uint64_t time_ns, bool crowded);

/* Raise the limit for a call that would have to wait, unless the server is
 * saturated. A load that fits below `limit_max` is thus never held back. */
void rpcrt__limiter_grow(struct rpcrt__limiter *limiter);

#endif
