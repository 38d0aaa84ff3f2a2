/*
 * Judges whether a call has waited too long. turns.c applies that.
 *
 * An overloaded server must not spend its time on calls whose clients have
 * given up, or hardly any call would finish in time. So a call that waits too
 * long is shed: it is rejected as not executed.
 */
#ifndef RPCRT_SERVER_LIMITS_OVERLOAD_H
#define RPCRT_SERVER_LIMITS_OVERLOAD_H

#include <stdbool.h>
#include <stdint.h>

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

#endif
