/*
 * The pool is a list of blocks. A large allocation gets its own block, and
 * small ones are carved from shared chunks.
 */
#include "memory.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CHUNK_SIZE ((size_t)32 << 10)
/* Larger allocations get their own blocks. */
#define SMALL_MAX (CHUNK_SIZE / 4)

struct block {
    struct block *next;
    max_align_t data[];
};

struct pool {
    struct block *blocks;
    char *free;
    size_t free_size;
};

static void
out_of_memory(void)
{
    fputs("protoc-gen-rpcrt: out of memory\n", stderr);
    exit(EXIT_FAILURE);
}

struct pool *
pool_new(void)
{
    struct pool *pool = calloc(1, sizeof *pool);

    if (pool == NULL) {
        out_of_memory();
    }
    return pool;
}

void
pool_free(struct pool *pool)
{
    if (pool == NULL) {
        return;
    }
    while (pool->blocks != NULL) {
        struct block *block = pool->blocks;

        pool->blocks = block->next;
        free(block);
    }
    free(pool);
}

static void *
block_new(struct pool *pool, size_t size)
{
    struct block *block = NULL;

    if (size <= SIZE_MAX - sizeof *block) {
        block = calloc(1, sizeof *block + size);
    }
    if (block == NULL) {
        out_of_memory();
    } else {
        block->next = pool->blocks;
        pool->blocks = block;
    }
    return block == NULL ? NULL : block->data;
}

void *
pool_alloc(struct pool *pool, size_t size)
{
    const size_t align = _Alignof(max_align_t);
    void *result;

    if (size > SMALL_MAX) {
        return block_new(pool, size);
    }
    size = (size + align - 1) / align * align;
    if (size == 0) {
        size = align;
    }
    if (size > pool->free_size) {
        pool->free = block_new(pool, CHUNK_SIZE);
        pool->free_size = CHUNK_SIZE;
    }
    result = pool->free;
    pool->free += size;
    pool->free_size -= size;
    return result;
}

void *
pool_array(struct pool *pool, size_t count, size_t item_size)
{
    if (item_size != 0 && count > SIZE_MAX / item_size) {
        out_of_memory();
    }
    return pool_alloc(pool, count * item_size);
}

void *
pool_enlarge(struct pool *pool, void *data, size_t old_size, size_t size)
{
    struct block *block = pool->blocks;
    void *copy;

    /* Let the newest block grow in place, so that a large buffer leaves no
     * copies behind. */
    if (old_size > SMALL_MAX && data == block->data &&
        size <= SIZE_MAX - sizeof *block) {
        block = realloc(block, sizeof *block + size);
        if (block == NULL) {
            out_of_memory();
            return NULL;
        }
        pool->blocks = block;
        return block->data;
    }
    copy = pool_alloc(pool, size);
    return old_size > 0 ? memcpy(copy, data, old_size) : copy;
}

void *
pool_grow(struct pool *pool, void *items, size_t n_items, size_t *capacity,
          size_t item_size)
{
    void *grown;

    if (n_items < *capacity) {
        return items;
    }
    *capacity = 2 * *capacity + 16;
    grown = pool_array(pool, *capacity, item_size);
    return n_items > 0 ? memcpy(grown, items, n_items * item_size) : grown;
}

char *
pool_copy(struct pool *pool, const char *string, size_t size)
{
    char *copy = pool_alloc(pool, size + 1);

    memcpy(copy, string, size);
    return copy;
}

char *
pool_join(struct pool *pool, const char *first, const char *second)
{
    size_t first_size = strlen(first), second_size = strlen(second);
    char *joined = pool_alloc(pool, first_size + second_size + 1);

    memcpy(joined, first, first_size + 1);
    memcpy(joined + first_size, second, second_size + 1);
    return joined;
}

char *
pool_vformat(struct pool *pool, const char *format, va_list args)
{
    char buffer[256]; /* Most texts fit, and so are formatted only once. */
    va_list again;
    char *result;
    int size;

    va_copy(again, args);
    size = vsnprintf(buffer, sizeof buffer, format, again);
    va_end(again);
    if (size < 0) {
        out_of_memory();
        return NULL;
    }
    if ((size_t)size < sizeof buffer) {
        return pool_copy(pool, buffer, (size_t)size);
    }
    result = pool_alloc(pool, (size_t)size + 1);
    vsnprintf(result, (size_t)size + 1, format, args);
    return result;
}

char *
pool_format(struct pool *pool, const char *format, ...)
{
    va_list args;
    char *result;

    va_start(args, format);
    result = pool_vformat(pool, format, args);
    va_end(args);
    return result;
}

static void *
allocator_alloc(void *arg, size_t size)
{
    return pool_alloc(arg, size);
}

static void
allocator_free(void *arg, void *block)
{
    (void)arg;
    (void)block;
}

ProtobufCAllocator
pool_allocator(struct pool *pool)
{
    ProtobufCAllocator allocator = {allocator_alloc, allocator_free, pool};

    return allocator;
}
