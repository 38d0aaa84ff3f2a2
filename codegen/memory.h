/*
 * Memory pools. Everything is allocated from a pool and freed with it. One pool
 * lasts for the whole run. A step that leaves much garbage works in a scratch
 * pool, and copies out its result. If memory runs out, the program prints a
 * message and exits.
 */
#ifndef CODEGEN_MEMORY_H
#define CODEGEN_MEMORY_H

#include <protobuf-c/protobuf-c.h>
#include <stdarg.h>
#include <stddef.h>

struct pool;

struct pool *pool_new(void);
void pool_free(struct pool *pool);

/* Allocate zeroed memory that is aligned for any type. `size` may be 0. */
void *pool_alloc(struct pool *pool, size_t size);

/* Allocate a zeroed array of `count` items. */
void *pool_array(struct pool *pool, size_t count, size_t item_size);

/* Return `size` bytes that begin with the `old_size` bytes of the allocation
 * `data`, which becomes invalid. The rest isn't zeroed. `data` may be NULL. */
void *pool_enlarge(struct pool *pool, void *data, size_t old_size, size_t size);

/* Return an array with capacity for one more item: `items` itself, or a larger
 * copy, in which case `*capacity` is updated. */
void *pool_grow(struct pool *pool, void *items, size_t n_items,
                size_t *capacity, size_t item_size);

/* Return a zero-terminated copy of the first `size` bytes of `string`. */
char *pool_copy(struct pool *pool, const char *string, size_t size);

/* Return `first` followed by `second`. This is faster than pool_format(). */
char *pool_join(struct pool *pool, const char *first, const char *second);

char *pool_format(struct pool *pool, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
char *pool_vformat(struct pool *pool, const char *format, va_list args)
    __attribute__((format(printf, 2, 0)));

/* Return a protobuf-c allocator that uses the pool, and is valid as long as the
 * pool. */
ProtobufCAllocator pool_allocator(struct pool *pool);

#endif
