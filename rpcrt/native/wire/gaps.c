#include "native/wire/gaps.h"

bool
rpcrt__gaps_add(struct rpcrt__gaps *gaps, uint8_t *at,
                struct rpcrt__share *share, const uint8_t *bytes, size_t size)
{
    if (gaps == NULL || gaps->n == RPCRT__GAPS_MAX ||
        !rpcrt__share_holds(share, bytes)) {
        return false;
    }
    gaps->each[gaps->n].at = at;
    gaps->each[gaps->n++].payload = rpcrt__share_slice(share, bytes, size);
    return true;
}

void
rpcrt__gaps_fill(struct rpcrt__gaps *gaps, const uint8_t *unsent)
{
    for (unsigned i = 0; i < gaps->n; i++) {
        struct rpcrt__gap *gap = &gaps->each[i];

        if (gap->at + gap->payload.size > unsent) {
            rpcrt__bulk_copy(gap->at, gap->payload.bytes, gap->payload.size);
        }
        rpcrt__slice_clear(&gap->payload);
    }
    gaps->n = 0;
}
