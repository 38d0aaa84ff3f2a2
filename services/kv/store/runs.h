/*
 * Runs record which server process wrote which revisions.
 *
 * A store that is restored from an old copy uses revision numbers a second
 * time, with its old store id and epoch. So a server outside a cluster that
 * opens an existing store adds a random id to a list in the store, as part of
 * its first write; a full store postpones this. Two logs are equal at a
 * revision only if the same run wrote it in both.
 *
 * The list is the value of an internal key. Replicas and snapshots therefore
 * carry it. Each run takes 16 bytes: its id and its first revision.
 */
#ifndef KV_STORE_RUNS_H
#define KV_STORE_RUNS_H

#include "kv/store/engine.h"
#include "kv/store/plan.h"

/* The list keeps this many runs, and drops the oldest. */
#define KVS_RUNS_MAX 128u
/* The id of the run that created the store. That run writes no list. */
#define KVS_RUN_FIRST 1u

struct kvs_run {
    uint64_t id;
    uint64_t first_revision;
};

struct kvs_runs {
    size_t n_items;
    struct kvs_run items[KVS_RUNS_MAX]; /* oldest first */
};

/* Return a random id for a run. */
uint64_t kvs_run_id_make(void);

/* Return true if a full key is the key that holds the list of runs. */
bool kvs_is_runs_key(struct kvs_slice key);

/* Read a store's latest list of runs, which has at least one item. Fails as
 * kvs_engine_scan() does. */
enum rpcrt_code kvs_runs_load(struct kvs_engine *engine,
                              struct common_error *ret_error,
                              struct kvs_runs *ret_runs);

/* Return the run that a revision belongs to, or NULL if the list doesn't reach
 * back that far. */
const struct kvs_run *kvs_runs_find(const struct kvs_runs *runs,
                                    uint64_t revision);

/* Return the last revision that two logs can share, or UINT64_MAX if their runs
 * agree. */
uint64_t kvs_runs_shared(const struct kvs_runs *a, const struct kvs_runs *b);

/* Add the start of run `id` to a plan that has changes, unless the plan's view
 * has that run already. Sets `*ret_first` to the run's first revision. Returns
 * false after setting the error of the plan's write. */
RPCRT_MUST_CHECK bool kvs_plan_run(struct kvs_plan *plan, uint64_t id,
                                   uint64_t *ret_first);

#endif
