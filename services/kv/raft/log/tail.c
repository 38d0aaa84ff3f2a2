#include "kv/raft/log/tail.h"

#include <stdlib.h>

#define RING_SIZE_MIN 64u

static struct kvs_log_entry **
slot_of(const struct kvs_tail *tail, size_t number)
{
    return &tail->ring[(tail->front + number) & (tail->size - 1)];
}

static bool
ring_grow(struct kvs_tail *tail)
{
    size_t size = tail->size == 0 ? RING_SIZE_MIN : 2 * tail->size;
    struct kvs_log_entry **ring = calloc(size, sizeof(*ring));
    size_t i;

    if (ring == NULL) {
        return false;
    }
    for (i = 0; i < tail->n; i++) {
        ring[i] = *slot_of(tail, i);
    }
    free(tail->ring);
    tail->ring = ring;
    tail->size = size;
    tail->front = 0;
    return true;
}

bool
kvs_tail_reserve(struct kvs_tail *tail, size_t n)
{
    while (tail->size - tail->n < n) {
        if (!ring_grow(tail)) {
            return false;
        }
    }
    return true;
}

bool
kvs_tail_push(struct kvs_tail *tail, struct kvs_log_entry *entry)
{
    if (!kvs_tail_reserve(tail, 1)) {
        return false;
    }
    *slot_of(tail, tail->n++) = kvs_log_entry_share(entry);
    tail->bytes += entry->size;
    return true;
}

static void
entry_release(struct kvs_tail *tail, size_t number)
{
    struct kvs_log_entry *entry = *slot_of(tail, number);

    tail->bytes -= entry->size;
    kvs_log_entry_free(entry);
}

void
kvs_tail_truncate(struct kvs_tail *tail, uint64_t index)
{
    while (tail->n > 0 && tail->first + tail->n > index) {
        entry_release(tail, --tail->n);
    }
    if (tail->n == 0 && tail->first > index) {
        tail->first = index;
    }
}

void
kvs_tail_evict(struct kvs_tail *tail, uint64_t index, size_t bytes_max)
{
    while (tail->n > 0 && tail->first < index && tail->bytes >= bytes_max) {
        entry_release(tail, 0);
        tail->front = (tail->front + 1) & (tail->size - 1);
        tail->first++;
        tail->n--;
    }
}

void
kvs_tail_reset(struct kvs_tail *tail, uint64_t first)
{
    kvs_tail_truncate(tail, 0);
    tail->first = first;
}

struct kvs_log_entry *
kvs_tail_get(const struct kvs_tail *tail, uint64_t index)
{
    return index < tail->first || index - tail->first >= tail->n
               ? NULL
               : *slot_of(tail, (size_t)(index - tail->first));
}

void
kvs_tail_fini(struct kvs_tail *tail)
{
    kvs_tail_truncate(tail, 0);
    free(tail->ring);
}
