/*
 * Fits the size of a connection's messages to its rate. Large messages cost less
 * CPU time, but a small call waits behind up to K of them. So while several calls
 * are open, a message may have what the link carries in 2 ms.
 */
#ifndef RPCRT_NATIVE_WIRE_RATE_H
#define RPCRT_NATIVE_WIRE_RATE_H

#include "core/clock.h"
#include "core/defaults.h"
#include <rpcrt/limits.h>
#include <stdbool.h>

#define RPCRT__MESSAGE_TIME_NS (2 * RPCRT__MS)

/* A sample spans 4K large messages. Buffers can hold K of them, so only the
 * first 3K count: those have arrived by its end. A zeroed struct is ready. */
struct rpcrt__rate {
    uint64_t since_ns;
    uint32_t n_messages;
    uint32_t n_bytes;
    uint32_t size_max; /* by the last sample, without the lower bound */
};

/* Return true if a message is large enough for rpcrt__rate_add(). */
static inline bool
rpcrt__rate_counts(size_t size)
{
    return size > RPCRT_TRANSPORT_MESSAGE_MAX / 2;
}

/* Count a message that is being sent. `contexts` is K. */
static inline void
rpcrt__rate_add(struct rpcrt__rate *rate, size_t size, unsigned contexts,
                uint64_t now_ns)
{
    if (rate->n_messages == 4 * contexts) {
        rate->size_max =
            (uint32_t)rpcrt__clamp_size(rate->n_bytes * RPCRT__MESSAGE_TIME_NS /
                                            (now_ns - rate->since_ns + 1),
                                        0, RPCRT_TRANSPORT_MESSAGE_LARGE);
        rate->n_messages = 0;
    }
    if (rate->n_messages == 0) {
        rate->since_ns = now_ns;
        rate->n_bytes = 0;
    }
    if (rate->n_messages++ < 3 * contexts) {
        rate->n_bytes += (uint32_t)size;
    }
}

/* Return the size limit of the next message to a peer that accepts `peer_max`. A
 * single call delays no other, so it gets all of that. */
static inline size_t
rpcrt__rate_size_max(const struct rpcrt__rate *rate, size_t n_calls,
                     size_t peer_max)
{
    return n_calls <= 1 || peer_max <= RPCRT_TRANSPORT_MESSAGE_MAX
               ? peer_max
               : rpcrt__clamp_size(rate->size_max, RPCRT_TRANSPORT_MESSAGE_MAX,
                                   peer_max);
}

#endif
