#include "core/share.h"

#include "core/alloc.h"

struct rpcrt__share *
rpcrt__share_new(void *block, size_t size)
{
    struct rpcrt__share *share = rpcrt__alloc(sizeof *share);

    if (share != NULL) {
        atomic_init(&share->refs, 1);
        share->block = block;
        share->size = size;
    }
    return share;
}

void
rpcrt__share_unref(struct rpcrt__share *share)
{
    if (atomic_fetch_sub(&share->refs, 1) == 1) {
        rpcrt__free_large(share->block, share->size);
        rpcrt__free(share);
    }
}

struct rpcrt__slice
rpcrt__share_slice(struct rpcrt__share *share, const uint8_t *bytes,
                   size_t size)
{
    atomic_fetch_add(&share->refs, 1);
    return (struct rpcrt__slice){share, bytes, size};
}
