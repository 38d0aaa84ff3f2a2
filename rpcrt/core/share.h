/*
 * Shared ownership of the block that holds a large packed message. It lets a
 * transport send from that block without a copy, even if the call ends first.
 * Any thread may take or drop a reference. Nothing may change the message.
 */
#ifndef RPCRT_CORE_SHARE_H
#define RPCRT_CORE_SHARE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The smallest message that is shared. Copying a smaller one is cheaper. */
#define RPCRT__SHARE_MIN (32u << 10)

struct rpcrt__share {
    atomic_uint refs;
    void *block;
    size_t size;
};

/* Take over a block from rpcrt__alloc_large(), and return its first reference.
 * Returns NULL if out of memory. The caller then still owns the block. */
struct rpcrt__share *rpcrt__share_new(void *block, size_t size);

/* Drop a reference. The last one frees the block. */
void rpcrt__share_unref(struct rpcrt__share *share);

/* Return true if `share` isn't NULL, and `bytes` points into its block. */
static inline bool
rpcrt__share_holds(const struct rpcrt__share *share, const uint8_t *bytes)
{
    return share != NULL &&
           (uintptr_t)bytes - (uintptr_t)share->block < share->size;
}

/* Some bytes of a shared block. A slice has a reference unless it is empty. */
struct rpcrt__slice {
    struct rpcrt__share *share;
    const uint8_t *bytes;
    size_t size;
};

/* Make a slice of `size` bytes, more than 0, with a new reference. */
struct rpcrt__slice rpcrt__share_slice(struct rpcrt__share *share,
                                       const uint8_t *bytes, size_t size);

/* Discard `size` bytes from the front of a slice. */
static inline void
rpcrt__slice_drop(struct rpcrt__slice *slice, size_t size)
{
    if (size > 0) {
        slice->bytes += size;
        slice->size -= size;
        if (slice->size == 0) {
            rpcrt__share_unref(slice->share);
        }
    }
}

static inline void
rpcrt__slice_clear(struct rpcrt__slice *slice)
{
    rpcrt__slice_drop(slice, slice->size);
}

#endif
