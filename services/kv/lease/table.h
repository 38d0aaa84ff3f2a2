/*
 * Leases in memory, indexed by id and queued by expiry time. A renewal only
 * updates `end_ms`; the lease's position in the queue is corrected when it
 * reaches the front. The table is not thread-safe.
 */
#ifndef KV_LEASE_TABLE_H
#define KV_LEASE_TABLE_H

#include "kv/store/skiplist.h"

#include <stdatomic.h>

enum kvs_lease_phase { KVS_LEASE_CREATING, KVS_LEASE_ALIVE, KVS_LEASE_ENDING };

struct kvs_lease {
    uint64_t id;
    uint32_t ttl_ms;
    enum kvs_lease_phase phase;
    int64_t end_ms; /* the lease expires after this time, unless renewed */
    struct kvs_lease_request *revokers; /* revoke requests waiting for the lease
                                           to end */
    uint64_t deleted;                   /* keys deleted so far */
    uint32_t step_max; /* the most keys to delete in one write */
    int64_t due_ms;    /* sort key in the queue; at most `end_ms` */
    size_t index;      /* index in the queue; SIZE_MAX: not queued */
    size_t space_size;
    uint8_t space[]; /* the namespace's name */
};

struct kvs_lease_table {
    struct kvs_skiplist by_id;
    struct kvs_lease **queue; /* A min-heap on `due_ms`, with capacity for every
                                 lease. */
    _Atomic size_t n_queued;  /* any thread may read this */
    size_t queue_max;
};

/* Initialise an empty table. Returns false if out of memory. */
bool kvs_lease_table_init(struct kvs_lease_table *table);

/* Free the table's memory and all its leases. */
void kvs_lease_table_fini(struct kvs_lease_table *table);

/* Add and return a lease in phase KVS_LEASE_CREATING, without queueing it. `id`
 * must not be in the table yet. Returns NULL if out of memory. */
struct kvs_lease *kvs_lease_table_add(struct kvs_lease_table *table,
                                      uint64_t id, uint32_t ttl_ms,
                                      struct kvs_slice space);

/* Return the lease with `id`, or NULL. */
struct kvs_lease *kvs_lease_table_find(const struct kvs_lease_table *table,
                                       uint64_t id);

/* Remove a lease from the table and the queue, and free it. */
void kvs_lease_table_remove(struct kvs_lease_table *table,
                            struct kvs_lease *lease);

/* Set a lease's expiry time, which may be earlier or later than before, and
 * queue it. */
void kvs_lease_table_end_at(struct kvs_lease_table *table,
                            struct kvs_lease *lease, int64_t end_ms);

/* Dequeue and return a lease that expired before `now_ms`, or return NULL. The
 * lease stays in the table. */
struct kvs_lease *kvs_lease_table_take(struct kvs_lease_table *table,
                                       int64_t now_ms);

/* Return the earliest time at which a lease may have expired, or INT64_MAX if
 * none is queued. */
int64_t kvs_lease_table_next_ms(const struct kvs_lease_table *table);

#endif
