/*
 * The end of a log in memory: a queue of consecutive entries. No I/O.
 */
#ifndef KV_RAFT_LOG_TAIL_H
#define KV_RAFT_LOG_TAIL_H

#include "kv/raft/core/entry.h"

struct kvs_tail {
    uint64_t first; /* index of the first entry held, or of the next entry if
                       empty */
    size_t n;
    size_t bytes; /* total size of the entries' data */
    /* Private: a ring buffer with `size` slots, whose first entry is at
     * `front`. */
    struct kvs_log_entry **ring;
    size_t front;
    size_t size;
};

/* Release all entries and free the ring. There is no init function: zero the
 * struct and set `first`. */
void kvs_tail_fini(struct kvs_tail *tail);

/* Make room for `n` more entries. Returns false if out of memory. */
RPCRT_MUST_CHECK bool kvs_tail_reserve(struct kvs_tail *tail, size_t n);

/* Append an entry, taking a reference to it. Returns false if out of memory. */
RPCRT_MUST_CHECK bool kvs_tail_push(struct kvs_tail *tail,
                                    struct kvs_log_entry *entry);

/* Drop the entries from `index` on. */
void kvs_tail_truncate(struct kvs_tail *tail, uint64_t index);

/* Drop the oldest entries before `index`, for as long as the tail holds at
 * least `bytes_max` bytes. */
void kvs_tail_evict(struct kvs_tail *tail, uint64_t index, size_t bytes_max);

/* Drop all entries, so that the next entry has index `first`. */
void kvs_tail_reset(struct kvs_tail *tail, uint64_t first);

/* Return the entry at `index` without adding a reference, or NULL if the tail
 * doesn't hold it. */
struct kvs_log_entry *kvs_tail_get(const struct kvs_tail *tail, uint64_t index);

#endif
