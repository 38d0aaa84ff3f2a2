/*
 * Overload control: decides which calls run now, which wait in a queue, and
 * which are rejected. It is active only if the server's options enable it.
 *
 * An overloaded server must not spend its time on calls whose clients have
 * given up, or hardly any call would finish in time. So a call that waits too
 * long is shed: it is rejected as not executed.
 */
#ifndef RPCRT_SERVER_OVERLOAD_H
#define RPCRT_SERVER_OVERLOAD_H

#include "core/list.h"

#include <rpcrt/server.h>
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
    bool full;          /* the limit was reached in this window */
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
 * ends. Set `full` if the number of running calls was at the limit. */
void rpcrt__limiter_add(struct rpcrt__limiter *limiter, uint64_t now_ns,
                        uint64_t time_ns, bool full);

struct rpcrt__overload;
struct rpcrt__served;

/* Create server->overload if the server's options enable overload control.
 * Returns OK, or RESOURCE_EXHAUSTED. */
RPCRT_MUST_CHECK enum rpcrt_code
rpcrt__overload_new(struct rpcrt_server *server);
void rpcrt__overload_free(struct rpcrt__overload *overload);

/* Return true if a call of this method would have to be queued, and the queue
 * has reached queue_calls_max. [session's lock] */
bool rpcrt__overload_is_full(const struct rpcrt_server *server,
                             const struct rpcrt__served *served);

/* Queue calls, linked by ctx->task, and pass those that may run now to the
 * executor: all of them, without overload control. Empties `tasks`. [no lock] */
void rpcrt__overload_submit(struct rpcrt_server *server,
                            struct rpcrt__list *tasks);

/* Return the permit (the slot among the running calls) of a call whose reply is
 * serialized, and its place within its method's limit. Start the next queued
 * calls. [no lock] */
void rpcrt__overload_done(struct rpcrt_ctx *ctx);

/* Have workers reject calls, so that the timer thread runs no interceptor. */
void rpcrt__overload_shed_later(struct rpcrt_server *server,
                                struct rpcrt__list *shed);

/* Give the spare permit to a stuck method, and report a full pool. [no lock] */
void rpcrt__overload_tick(struct rpcrt_server *server);

/* Store the number of queued calls and the concurrency limit in `stats`. */
void rpcrt__overload_get_stats(struct rpcrt_server *server,
                               struct rpcrt_server_stats *stats);

#endif
