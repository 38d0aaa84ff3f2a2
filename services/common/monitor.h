/*
 * A mutex with a condition variable. Its timeouts use the monotonic clock.
 */
#ifndef SERVICES_COMMON_MONITOR_H
#define SERVICES_COMMON_MONITOR_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

struct common_monitor {
    pthread_mutex_t lock;
    pthread_cond_t changed; /* signalled when the guarded state changes */
};

/* Initialise a monitor. Returns false if out of memory. */
bool common_monitor_init(struct common_monitor *monitor);
void common_monitor_fini(struct common_monitor *monitor);

void common_monitor_lock(struct common_monitor *monitor);
void common_monitor_unlock(struct common_monitor *monitor);

/* Lock the monitor, unless that takes longer than `wait_ms`. Returns true if it
 * is locked. */
bool common_monitor_try_lock(struct common_monitor *monitor, uint32_t wait_ms);

/* Wait up to `wait_ms` for a signal. Returns false on timeout. The caller holds
 * the monitor's lock, which is released during the wait. */
bool common_monitor_wait(struct common_monitor *monitor, uint32_t wait_ms);

/* Wake all waiting threads, after the guarded state was changed under the
 * lock. */
void common_monitor_signal(struct common_monitor *monitor);

/* Lock the monitor, wake all waiting threads, and unlock it. This fits
 * rpcrt_ctx_on_cancel() as a callback. */
void common_monitor_wake(void *monitor);

#endif
