#include "core/ranges.h"

#include "core/alloc.h"
#include <string.h>

void
rpcrt__ranges_fini(struct rpcrt__ranges *ranges)
{
    rpcrt__free(ranges->list);
}

/* Return the index of the first range that ends at or after `address`. */
static size_t
first_reaching(const struct rpcrt__ranges *ranges, uintptr_t address)
{
    size_t low = 0;
    size_t high = ranges->n;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (ranges->list[middle].end < address) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static bool
reserve_one(struct rpcrt__ranges *ranges)
{
    size_t capacity = ranges->capacity > 0 ? 2 * ranges->capacity : 16;
    struct rpcrt__range *list;

    if (ranges->n < ranges->capacity) {
        return true;
    }
    list = rpcrt__grow(ranges->list, ranges->n, capacity, sizeof *list);
    if (list != NULL) {
        ranges->list = list;
        ranges->capacity = capacity;
    }
    return list != NULL;
}

void
rpcrt__ranges_add(struct rpcrt__ranges *ranges, const void *start, size_t size)
{
    struct rpcrt__range range = {(uintptr_t)start, (uintptr_t)start + size};
    size_t first = first_reaching(ranges, range.start);
    size_t end = first; /* of the ranges that the new one replaces */

    if (!reserve_one(ranges)) {
        ranges->has_all = true;
        return;
    }
    for (; end < ranges->n && ranges->list[end].start <= range.end; end++) {
        const struct rpcrt__range *old = &ranges->list[end];

        range.start = old->start < range.start ? old->start : range.start;
        range.end = old->end > range.end ? old->end : range.end;
    }
    if (end != first + 1) {
        memmove(&ranges->list[first + 1], &ranges->list[end],
                (ranges->n - end) * sizeof range);
        ranges->n = first + 1 + ranges->n - end;
    }
    ranges->list[first] = range;
}

bool
rpcrt__ranges_have(const struct rpcrt__ranges *ranges, const void *address)
{
    size_t i = first_reaching(ranges, (uintptr_t)address + 1);

    return ranges->has_all ||
           (i < ranges->n && ranges->list[i].start <= (uintptr_t)address);
}
