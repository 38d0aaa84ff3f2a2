/*
 * Decides when an actor may start on its next message, so that timers can't
 * flood the store or the threads. Functions need the system's lock.
 *
 * An actor has the priority of the most urgent message in its mailbox, because
 * that one waits for all before it:
 *
 *   cause       may work at once   may run at once
 *   CALL        any number         any number
 *   FOR_CALL    1024               any number
 *   FOR_TIMER   256                `threads`, together with TIMER
 *   TIMER       256, or 16 while FOR_TIMER has a queue
 *
 * An actor works from reading its state until its turn has committed, and has
 * one call to the store at a time. The sum leaves room for clients and the lease
 * among the 4096 calls that a connection takes by default. It runs while its
 * function does. So a client's turn waits for one timer's turn at most.
 * Actors in memory are counted apart, so that they go on without the store.
 *
 * Timers yield to their own messages, which would otherwise pile up, and time
 * out behind the timers that remain.
 */
#ifndef RPCRT_ACTOR_ADMISSION_H
#define RPCRT_ACTOR_ADMISSION_H

#include "actor/mailbox.h"

void rpcrt__admission_init(struct rpcrt_actors *actors, uint32_t n_threads);

/* Return true if an actor may work, or run its function. Otherwise it is resumed
 * when it may. */
bool rpcrt__admission_to_work(struct rpcrt__live *live);
bool rpcrt__admission_to_run(struct rpcrt__live *live);

/* Give up the actor's slots, and its places in the queues. */
void rpcrt__admission_leave(struct rpcrt__live *live);

#endif
