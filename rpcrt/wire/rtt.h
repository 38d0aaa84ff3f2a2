/*
 * Measures the round-trip time to a peer. If that time is high, running out of
 * credits or window costs a whole round trip, so both sides batch frames and
 * grow windows. See "High-latency links" in docs/protocol.md.
 */
#ifndef RPCRT_WIRE_RTT_H
#define RPCRT_WIRE_RTT_H

#include "core/clock.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The round-trip time from which a link counts as high-latency: waiting for a
 * round trip then costs more than extra messages do. */
#define RPCRT__HIGH_RTT_NS (4 * RPCRT__MS)

/* An estimate of the round-trip time. It keeps the shortest sample, because
 * longer samples include other delays. */
struct rpcrt__rtt {
    uint64_t round_trip_ns; /* 0: not measured yet */
    uint64_t probe_ns; /* when the message being timed was sent; 0: none is */
};

/* Update the estimate when the reply to the timed message arrives. Does nothing
 * if no message is being timed. */
static inline void
rpcrt__rtt_end_probe(struct rpcrt__rtt *rtt, uint64_t now_ns)
{
    uint64_t sample_ns = now_ns - rtt->probe_ns;

    if (rtt->probe_ns != 0 &&
        (rtt->round_trip_ns == 0 || sample_ns < rtt->round_trip_ns)) {
        rtt->round_trip_ns = sample_ns;
    }
    rtt->probe_ns = 0;
}

static inline bool
rpcrt__rtt_is_high(const struct rpcrt__rtt *rtt)
{
    return rtt->round_trip_ns >= RPCRT__HIGH_RTT_NS;
}

/* Return the earliest time for the next message, if the previous one left at
 * `sent_ns` and `n_left` slots or credits remain. The delay doubles each time
 * `n_left` falls by 1, so the last slot or credit isn't spent before others
 * return. */
static inline uint64_t
rpcrt__rtt_next_send_ns(const struct rpcrt__rtt *rtt, uint64_t sent_ns,
                        unsigned n_left)
{
    return sent_ns + (rtt->round_trip_ns >> (n_left < 32 ? n_left : 32));
}

/* A count of the bytes that were consumed from a stream during the current
 * round trip. */
struct rpcrt__pace {
    uint64_t since_ns;
    uint64_t taken;
};

/* Count `size` more consumed bytes. Returns true if the round-trip time is high
 * and `threshold` bytes were consumed within one round trip, which means that
 * the window limits the sender. */
static inline bool
rpcrt__pace_is_window_limited(struct rpcrt__pace *pace, uint64_t round_trip_ns,
                              uint32_t threshold, size_t size)
{
    uint64_t now_ns;

    if (round_trip_ns < RPCRT__HIGH_RTT_NS) {
        return false;
    }
    now_ns = rpcrt__now_ns();
    if (now_ns - pace->since_ns > round_trip_ns) {
        pace->since_ns = now_ns;
        pace->taken = 0;
    }
    pace->taken += size;
    if (pace->taken < threshold) {
        return false;
    }
    pace->since_ns = 0;
    return true;
}

#endif
