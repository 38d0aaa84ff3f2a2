/*
 * Leases of a store under test, by a clock that the test sets, and short names
 * for what is asked of them.
 */
#ifndef TESTS_KV_LEASING_H
#define TESTS_KV_LEASING_H

#include "tests/kv/store.h"

#include "kv/lease/leases.h"

#include <semaphore.h>

#define TTL_MS 5000u
#define RETRY_MS 500 /* after which what failed is tried again */

/* What the clock shows. */
extern _Atomic int64_t leasing_now_ms;

/* Begin to count the leases of an engine. */
struct kvs_leases *leasing_open(struct kvs_engine *engine);

static inline void
scope_free_leases(struct kvs_leases **leases)
{
    kvs_leases_free(*leases);
}

#define LEASES(name, engine)                                                   \
    CLOSED_BY(scope_free_leases) struct kvs_leases *name = leasing_open(engine)

/* Let time go by, and leases end. */
void leasing_pass(struct kvs_leases *leases, int64_t ms);

/* A request that posts when it is done. */
void leasing_request(struct store *store, struct kvs_lease_request *request,
                     sem_t *done);

/* The id of a new lease, or 0 and why not. */
uint64_t leasing_try(struct store *store, struct kvs_leases *leases,
                     uint32_t ttl_ms, enum rpcrt_code *ret_code);

/* The same, which must succeed. */
uint64_t leasing_grant(struct store *store, struct kvs_leases *leases,
                       uint32_t ttl_ms);

enum rpcrt_code leasing_revoke(struct store *store, struct kvs_leases *leases,
                               uint64_t id, uint64_t *ret_deleted);

/* What keeping a lease alive answers. */
uint32_t leasing_keep(struct store *store, struct kvs_leases *leases,
                      uint64_t id);

enum rpcrt_code leasing_get(struct store *store, struct kvs_leases *leases,
                            uint64_t id, struct kvs_lease_state *ret_state);

/* Put an empty value under a lease, 0: none. */
void leasing_put(struct store *store, const char *key, uint64_t lease);

/* All keys: "a= b=". */
const char *leasing_list(struct store *store);

/* Write leases 1 to n_leases as if somebody else had granted them. */
void leasing_write(struct store *store, unsigned n_leases, uint64_t ttl_ms);

#endif
