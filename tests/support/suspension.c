#include "support/suspension.h"

#include <stdatomic.h>
#include <time.h>

static atomic_int slept_s;

int real_clock(clockid_t clock,
               struct timespec *ret_time) __asm__("__real_clock_gettime");
int fake_clock(clockid_t clock,
               struct timespec *ret_time) __asm__("__wrap_clock_gettime");

int
fake_clock(clockid_t clock, struct timespec *ret_time)
{
    int result = real_clock(clock, ret_time);

    if (clock == CLOCK_BOOTTIME || clock == CLOCK_REALTIME ||
        clock == CLOCK_REALTIME_COARSE) {
        ret_time->tv_sec +=
            atomic_load_explicit(&slept_s, memory_order_relaxed);
    }
    return result;
}

void
suspend_for_s(int seconds)
{
    atomic_fetch_add(&slept_s, seconds);
}
