/*
 * Condition variable waits with deadlines on the monotonic clock.
 */
#ifndef RPCRT_CORE_WAIT_H
#define RPCRT_CORE_WAIT_H

#include "core/clock.h"
#include <pthread.h>
#include <stdbool.h>

/* Return the deadline for a wait that starts now. As with poll(2), a negative
 * timeout means no limit, and gives RPCRT__NEVER. */
uint64_t rpcrt__wait_end_ns(int timeout_ms);

/* Initialise a condition variable that uses the monotonic clock. Returns false
 * if out of memory. */
bool rpcrt__cond_init(pthread_cond_t *cond);

/* Wait on `cond` once, until `end_ns` at the latest. Returns false on
 * timeout. On a program's thread, use rpcrt__send_or_wait() (held.h). */
bool rpcrt__cond_wait(pthread_cond_t *cond, pthread_mutex_t *lock,
                      uint64_t end_ns);

#endif
