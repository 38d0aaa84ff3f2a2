/*
 * Backpressure for a native connection's requests. The server counts a whole
 * message from its first frame, and can't hold one back afterwards. So a message
 * begins only if the connection's allowance covers it, or else its own. If neither
 * does, the client sends an ASK, and the message waits for the GRANT.
 *
 * Each stream has its own allowance, and all single requests share one. Those
 * wait in the connection's `set_aside`. Hold the channel's lock.
 */
#ifndef RPCRT_NATIVE_CLIENT_ALLOWANCE_H
#define RPCRT_NATIVE_CLIENT_ALLOWANCE_H

#include "client/calls/stream.h"

struct rpcrt__native_connection;
struct rpcrt__frame;

struct rpcrt__allowance {
    uint64_t begun; /* the total cost of all messages so far */
    uint64_t limit; /* for `begun`; UINT64_MAX with a server that has no ASK */
    struct rpcrt__own_allowance singles;
};

static inline bool
rpcrt__allowance_covers(const struct rpcrt__allowance *allowance,
                        const struct rpcrt__own_allowance *own, uint64_t cost)
{
    return allowance->begun + cost <= allowance->limit || cost <= own->left;
}

static inline void
rpcrt__allowance_take(struct rpcrt__allowance *allowance,
                      struct rpcrt__own_allowance *own, uint64_t cost)
{
    allowance->begun += cost;
    own->left -= cost < own->left ? (uint32_t)cost : own->left;
}

/* Write an ASK for `call`, or with 0 for single requests, unless one is
 * unanswered. Returns the end of the frame, or NULL if it doesn't fit. */
uint8_t *rpcrt__allowance_ask(struct rpcrt__own_allowance *own, uint64_t call,
                              uint64_t cost, uint8_t *at, const uint8_t *end);

/* Handle a GRANT. */
void rpcrt__allowance_on_grant(struct rpcrt__native_connection *connection,
                               const struct rpcrt__frame *frame);

#endif
