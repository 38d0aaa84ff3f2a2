#include "common/monitor.h"
#include "core/lock.h"

#include <time.h>

#define NS_IN_MS 1000000L
#define NS_IN_S 1000000000L

bool
common_monitor_init(struct common_monitor *monitor)
{
    pthread_condattr_t attr;
    bool ok;

    if (pthread_mutex_init(&monitor->lock, NULL) != 0) {
        return false;
    }
    ok = pthread_condattr_init(&attr) == 0;
    if (ok) {
        ok = pthread_condattr_setclock(&attr, CLOCK_MONOTONIC) == 0 &&
             pthread_cond_init(&monitor->changed, &attr) == 0;
        (void)pthread_condattr_destroy(&attr);
    }
    if (!ok) {
        (void)pthread_mutex_destroy(&monitor->lock);
    }
    return ok;
}

void
common_monitor_fini(struct common_monitor *monitor)
{
    (void)pthread_cond_destroy(&monitor->changed);
    (void)pthread_mutex_destroy(&monitor->lock);
}

void
common_monitor_lock(struct common_monitor *monitor)
{
    (void)pthread_mutex_lock(&monitor->lock);
}

void
common_monitor_unlock(struct common_monitor *monitor)
{
    (void)pthread_mutex_unlock(&monitor->lock);
}

/* Return the time on `clock` that is `wait_ms` from now. */
static struct timespec
time_after(clockid_t clock, uint32_t wait_ms)
{
    struct timespec until = {0, 0};

    (void)clock_gettime(clock, &until);
    until.tv_sec += (time_t)(wait_ms / 1000u);
    until.tv_nsec += (long)(wait_ms % 1000u) * NS_IN_MS;
    if (until.tv_nsec >= NS_IN_S) {
        until.tv_sec++;
        until.tv_nsec -= NS_IN_S;
    }
    return until;
}

bool
common_monitor_try_lock(struct common_monitor *monitor, uint32_t wait_ms)
{
    struct timespec until;

    if (pthread_mutex_trylock(&monitor->lock) == 0) {
        return true;
    }
    until = time_after(CLOCK_REALTIME, wait_ms);
    return pthread_mutex_timedlock(&monitor->lock, &until) == 0;
}

bool
common_monitor_wait(struct common_monitor *monitor, uint32_t wait_ms)
{
    const struct timespec until = time_after(CLOCK_MONOTONIC, wait_ms);

    RPCRT__HOLDS(&monitor->lock);
    return pthread_cond_timedwait(&monitor->changed, &monitor->lock, &until) ==
           0;
}

void
common_monitor_signal(struct common_monitor *monitor)
{
    (void)pthread_cond_broadcast(&monitor->changed);
}

void
common_monitor_wake(void *monitor)
{
    common_monitor_lock(monitor);
    common_monitor_signal(monitor);
    common_monitor_unlock(monitor);
}
