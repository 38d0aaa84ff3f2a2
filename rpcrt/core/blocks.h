/*
 * A process-wide cache of large blocks, for messages in transit. The kernel
 * clears each page of fresh memory, which costs more than everything else that
 * is done with a large message. So freed blocks are kept for reuse, and
 * released within a second if they stay unused. Any thread may call these
 * functions.
 */
#ifndef RPCRT_CORE_BLOCKS_H
#define RPCRT_CORE_BLOCKS_H

#include <stddef.h>

/* The most bytes that the cache keeps, for the whole process. */
#define RPCRT__BLOCKS_KEPT_MAX ((size_t)64 << 20)

/* Allocate `size` bytes (more than 0), from the cache or with malloc(). Returns
 * NULL if out of memory. */
void *rpcrt__block_alloc(size_t size);

/* Cache or free a block. `size` must be the size that it was allocated with.
 * Does nothing for NULL. */
void rpcrt__block_free(void *block, size_t size);

/* Change an allowance from `before` to `after` bytes; 0 means none. While there
 * are allowances, the cache keeps no more than their sum. */
void rpcrt__blocks_allow(size_t before, size_t after);

/* Return the total size in bytes of the cached blocks. */
size_t rpcrt__blocks_kept(void);

#endif
