/*
 * A pool is a list of blocks, which are filled one after the other.
 */
#include "kv/store/model.h"

#include <stdlib.h>

#define BLOCK_SIZE 4096u
#define ALIGNMENT sizeof(max_align_t)

struct kvs_pool_block {
    struct kvs_pool_block *next;
    size_t start; /* the total size of all earlier blocks */
    size_t size;
    max_align_t bytes[];
};

static struct kvs_pool_block *
block_add(struct kvs_pool *pool, size_t size)
{
    struct kvs_pool_block *block = calloc(1, sizeof(*block) + size);

    if (block != NULL) {
        block->next = pool->blocks;
        block->start = kvs_pool_position(pool) + pool->left;
        block->size = size;
        pool->blocks = block;
        pool->left = size;
    }
    return block;
}

static void *
pool_alloc(void *arg, size_t size)
{
    struct kvs_pool *pool = arg;
    size_t rounded = (size / ALIGNMENT + 1) * ALIGNMENT;
    struct kvs_pool_block *block = pool->blocks;

    if (rounded > pool->left || rounded < size) {
        block =
            rounded < size
                ? NULL
                : block_add(pool, rounded > BLOCK_SIZE ? rounded : BLOCK_SIZE);
    }
    if (block == NULL) {
        pool->failed = true;
        return NULL;
    }
    pool->left -= rounded;
    return (uint8_t *)block->bytes + block->size - pool->left - rounded;
}

static void *
pool_copy(void *arg, const void *data, size_t size)
{
    void *copy = pool_alloc(arg, size);

    if (copy != NULL && size > 0) {
        memcpy(copy, data, size);
    }
    return copy;
}

struct kvs_memory
kvs_pool_memory(struct kvs_pool *pool)
{
    return (struct kvs_memory){pool_alloc, pool_copy, pool};
}

size_t
kvs_pool_position(const struct kvs_pool *pool)
{
    const struct kvs_pool_block *block = pool->blocks;

    return block == NULL ? 0 : block->start + block->size - pool->left;
}

void
kvs_pool_rewind(struct kvs_pool *pool, size_t position)
{
    struct kvs_pool_block *block = pool->blocks;

    while (block != NULL && block->start >= position) {
        pool->blocks = block->next;
        pool->left = 0;
        free(block);
        block = pool->blocks;
    }
    if (block != NULL && kvs_pool_position(pool) > position) {
        size_t size = kvs_pool_position(pool) - position;

        /* Clear the bytes, because pool_alloc() returns zeroed memory. */
        memset((uint8_t *)block->bytes + (position - block->start), 0, size);
        pool->left += size;
    }
}

void
kvs_pool_reset(struct kvs_pool *pool)
{
    kvs_pool_rewind(pool, 0);
    pool->failed = false;
}
