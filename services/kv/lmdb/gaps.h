/*
 * A gap is a key range in which all keys are deleted, and which a scan of the
 * latest state can skip. A scan that steps over many deleted keys records the
 * gap here, for later scans. Gaps exist only in memory.
 */
#ifndef KV_LMDB_GAPS_H
#define KV_LMDB_GAPS_H

#include "kv/store/plan.h"

#include <pthread.h>
#include <stdatomic.h>

#define LMDB_GAPS 32u
/* How many recent puts are remembered, so that a scan can record a gap while
 * writes continue. Only the first LMDB_GAP_KEY bytes of each key are kept. */
#define LMDB_GAP_PUTS 1024u
#define LMDB_GAP_KEY 64u

struct lmdb_bound {
    size_t size;
    uint8_t bytes[KVS_FULL_KEY_SIZE_MAX + 1];
};

/* A range from `first`, inclusive, to `end`, exclusive, that has had no key
 * since revision `since`. */
struct lmdb_gap {
    uint64_t since;
    struct lmdb_bound first;
    struct lmdb_bound end;
};

struct lmdb_gap_put {
    uint64_t revision;
    size_t size; /* the key's full size */
    uint8_t key[LMDB_GAP_KEY];
};

/* The known gaps and the recent puts, guarded by `lock`. All zero means
 * none. */
struct lmdb_gaps {
    pthread_mutex_t lock;
    /* The store's generation, which changes when a snapshot replaces it; 0
     * disables gaps during the replacement. Load it before reading the
     * store. */
    _Atomic uint64_t store;
    uint64_t stores; /* the last generation assigned */
    uint64_t n_puts;
    struct lmdb_gap_put puts[LMDB_GAP_PUTS];
    size_t n;
    size_t next; /* selects the gap to evict when `gaps` is full */
    struct lmdb_gap gaps[LMDB_GAPS];
};

static inline struct kvs_slice
lmdb_bound_slice(const struct lmdb_bound *bound)
{
    return (struct kvs_slice){bound->bytes, bound->size};
}

void lmdb_bound_set(struct lmdb_bound *bound, struct kvs_slice key);

/* Remember a plan's puts, and shorten the gaps that they fall into. Call this
 * before readers can see the changes. */
void lmdb_gaps_change(struct lmdb_gaps *gaps, const struct kvs_plan *plan);

/* Forget all gaps and begin a new generation, after the store was opened or
 * replaced. */
void lmdb_gaps_open(struct lmdb_gaps *gaps);

/* Find the gaps that contain `key`, for a scan of the latest `revision` in
 * generation `store`. Sets `ret_bound` to their farthest end, or with `reverse`
 * to their farthest beginning. Returns false if there is none. */
bool lmdb_gaps_find(struct lmdb_gaps *gaps, uint64_t store, uint64_t revision,
                    struct kvs_slice key, bool reverse,
                    struct lmdb_bound *ret_bound);

/* Record that there was no key from `first` up to `end`, exclusive, at
 * `revision`. Does nothing if `store` is not the current generation, a bound is
 * too long, or a later put may have fallen into that range. */
void lmdb_gaps_note(struct lmdb_gaps *gaps, uint64_t store, uint64_t revision,
                    struct kvs_slice first, struct kvs_slice end);

#endif
