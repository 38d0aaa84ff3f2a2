/*
 * Monotonic time in nanoseconds.
 */
#ifndef RPCRT_CORE_CLOCK_H
#define RPCRT_CORE_CLOCK_H

#include <stdint.h>
#include <time.h>

#define RPCRT__MS UINT64_C(1000000)
/* A time later than any other, meaning "no deadline". */
#define RPCRT__NEVER UINT64_MAX

/* Return the time of the monotonic clock, which stands still while this machine
 * is suspended. */
uint64_t rpcrt__now_ns(void);

/* Return the time of a clock that counts suspensions too. Use it for a time that
 * another machine also measures, such as a lease or the age of a key. */
uint64_t rpcrt__boot_ns(void);

/* Return the time of any clock of clock_gettime(). */
uint64_t rpcrt__clock_ns(clockid_t clock);

/* Return the time `timeout_ms` after `now_ns`. Returns RPCRT__NEVER if the
 * timeout is 0 or the sum overflows. */
uint64_t rpcrt__deadline_ns(uint64_t now_ns, uint64_t timeout_ms);

static inline uint64_t
rpcrt__earlier(uint64_t a_ns, uint64_t b_ns)
{
    return a_ns < b_ns ? a_ns : b_ns;
}

static inline uint64_t
rpcrt__later(uint64_t a_ns, uint64_t b_ns)
{
    return a_ns > b_ns ? a_ns : b_ns;
}

/* Return the milliseconds until a deadline, at least 1, to send to the server.
 * Returns 0 if there is no deadline. `*now_ns` caches the clock: pass 0, and it
 * is read on first need. */
static inline uint32_t
rpcrt__milliseconds_left(uint64_t deadline_ns, uint64_t *now_ns)
{
    uint64_t left;

    if (deadline_ns == RPCRT__NEVER) {
        return 0;
    }
    if (*now_ns == 0) {
        *now_ns = rpcrt__now_ns();
    }
    left = deadline_ns > *now_ns
               ? (deadline_ns - *now_ns + RPCRT__MS - 1) / RPCRT__MS
               : 1;
    return left < UINT32_MAX ? (uint32_t)left : UINT32_MAX;
}

#endif
