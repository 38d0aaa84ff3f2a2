/*
 * The work of a call, shared by the servers that handlers.py and cores.py compare. A server
 * prints its address, and exits at the end of its input.
 */
#ifndef BENCH_HANDLERS_H
#define BENCH_HANDLERS_H

#include <stdint.h>
#include <sys/prctl.h>
#include <time.h>

#define HANDLERS_TIMEOUT_MS 5000u

static inline uint64_t
clock_ns(clockid_t clock)
{
    struct timespec now;

    (void)clock_gettime(clock, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

/* Sleep without the kernel's usual 50 us of slack. */
static inline void
sleep_until(uint64_t ns)
{
    struct timespec until;

    until.tv_sec = (time_t)(ns / 1000000000u);
    until.tv_nsec = (long)(ns % 1000000000u);
    (void)prctl(PR_SET_TIMERSLACK, 1ul);
    (void)clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &until, NULL);
    (void)prctl(PR_SET_TIMERSLACK, 0ul);
}

static inline void
do_job(uint64_t compute_us, uint64_t block_us)
{
    if (compute_us > 0) {
        uint64_t end_ns = clock_ns(CLOCK_THREAD_CPUTIME_ID) + compute_us * 1000;

        while (clock_ns(CLOCK_THREAD_CPUTIME_ID) < end_ns) {
        }
    }
    if (block_us > 0) {
        sleep_until(clock_ns(CLOCK_MONOTONIC) + block_us * 1000);
    }
}

#endif
