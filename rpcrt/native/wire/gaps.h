/*
 * The gaps of an outgoing message: large payloads that have their space in its
 * body, but haven't been copied there. The transport sends them from where they
 * were packed, and fills only the gaps that the socket doesn't accept at once.
 */
#ifndef RPCRT_NATIVE_WIRE_GAPS_H
#define RPCRT_NATIVE_WIRE_GAPS_H

#include "core/bulk.h"
#include "core/share.h"

/* The smallest gap. With this value, small payloads need only one comparison. */
#define RPCRT__GAP_MIN (RPCRT__BULK_STEP + 1)
/* Enough for the largest transport message, full of the smallest shared ones. */
#define RPCRT__GAPS_MAX 36u

struct rpcrt__gaps {
    unsigned n;
    struct rpcrt__gap {
        uint8_t *at; /* in the body; ascending */
        struct rpcrt__slice payload;
    } each[RPCRT__GAPS_MAX];
};

/* Leave a gap at `at`, if `bytes` lies in `share` and the list has space. Returns
 * false if the caller has to copy. Both `gaps` and `share` may be NULL. */
bool rpcrt__gaps_add(struct rpcrt__gaps *gaps, uint8_t *at,
                     struct rpcrt__share *share, const uint8_t *bytes,
                     size_t size);

/* Copy a frame's payload to `at`, or leave a gap for a large one. */
static inline void
rpcrt__put_payload(uint8_t *at, const uint8_t *bytes, size_t size,
                   struct rpcrt__share *share, struct rpcrt__gaps *gaps)
{
    if (size < RPCRT__GAP_MIN ||
        !rpcrt__gaps_add(gaps, at, share, bytes, size)) {
        rpcrt__bulk_copy(at, bytes, size);
    }
}

/* Fill the gaps that end after `unsent`, and release all payloads. */
void rpcrt__gaps_fill(struct rpcrt__gaps *gaps, const uint8_t *unsent);

#endif
