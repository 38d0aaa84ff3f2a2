/*
 * A set of addresses. Ranges that overlap or touch are merged, so the set stays small
 * while an allocator reuses its memory.
 */
#ifndef RPCRT_CORE_RANGES_H
#define RPCRT_CORE_RANGES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct rpcrt__range {
    uintptr_t start;
    uintptr_t end;
};

/* A zeroed struct is the empty set. */
struct rpcrt__ranges {
    struct rpcrt__range *list; /* sorted and disjoint */
    size_t n;
    size_t capacity;
    bool has_all; /* a range couldn't be stored */
};

void rpcrt__ranges_fini(struct rpcrt__ranges *ranges);

/* Add `size` bytes at `start`. If out of memory, the set gets every address. */
void rpcrt__ranges_add(struct rpcrt__ranges *ranges, const void *start,
                       size_t size);

bool rpcrt__ranges_have(const struct rpcrt__ranges *ranges,
                        const void *address);

static inline bool
rpcrt__ranges_empty(const struct rpcrt__ranges *ranges)
{
    return ranges->n == 0 && !ranges->has_all;
}

#endif
