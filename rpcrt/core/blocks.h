/*
 * Large blocks, for messages on their way. The system clears the pages of new
 * memory one by one, which takes longer than all else that is done with a large
 * message; so some of the blocks that are freed stay for the next messages, and go back
 * when none has taken them for a second.
 */
#ifndef RPCRT_CORE_BLOCKS_H
#define RPCRT_CORE_BLOCKS_H

#include <stddef.h>

/* Kept at the most, of the whole process. */
#define RPCRT__BLOCKS_KEPT_MAX ((size_t)64 << 20)

/* Memory as malloc() gives it, of any size above 0. */
void *rpcrt__block_alloc(size_t size);

/* `size` is what was asked for. NULL does nothing. */
void rpcrt__block_free(void *block, size_t size);

/* Bytes that are kept now. */
size_t rpcrt__blocks_kept(void);

#endif
