/*
 * Writes memtables to LMDB, and publishes the state that readers see.
 */
#include "kv/lmdb/lmdb.h"
#include "common/ids.h"

#include <errno.h>

/* The log records that a checkpoint may prune, in addition to two for each new
 * version. */
#define PRUNE_EXTRA 4096u

/* -- publishing the state -------------------------------------------------- */

void
lmdb_publish(struct lmdb *lmdb)
{
    const struct lmdb_memtable *newer = lmdb->memtables.newer;
    struct lmdb_published published = {
        .memtables = lmdb_memtables_use(lmdb->memtables),
        .n_versions = newer == NULL
                          ? 0
                          : lmdb_memtable_count(newer, newer->n_versions,
                                                lmdb->state.revision),
        .txn_id = lmdb->checkpoint.txn_id,
        .state = lmdb->state,
    };
    struct lmdb_memtables before;

    (void)pthread_mutex_lock(&lmdb->published_lock);
    before = lmdb->published.memtables;
    lmdb->published = published;
    lmdb->published_mark = lmdb->mark;
    (void)pthread_mutex_unlock(&lmdb->published_lock);
    lmdb_memtables_release(before);
}

void
lmdb_checkpoint_drop_memtables(struct lmdb *lmdb)
{
    struct lmdb_memtables memtables = lmdb->memtables;

    if (lmdb_memtables_first(memtables) != NULL) {
        lmdb->memtables = (struct lmdb_memtables){NULL, NULL};
        lmdb->capacity.write_back = (struct lmdb_usage){0};
        lmdb_publish(lmdb);
        lmdb_memtables_release(memtables);
    }
}

/* -- checkpoint transactions ----------------------------------------------- */

int
lmdb_checkpoint_all(struct lmdb *lmdb, MDB_txn *txn, uint64_t *ret_n)
{
    const struct lmdb_tree *tree = &lmdb->file.trees[lmdb->state.tree];
    struct lmdb_memtable *memtables[] = {lmdb->memtables.older,
                                         lmdb->memtables.newer};
    int rc = 0;
    size_t i;

    for (i = 0; i < 2 && rc == 0; i++) {
        if (memtables[i] != NULL) {
            rc = lmdb_apply_memtable(tree, txn, memtables[i],
                                     lmdb->state.oldest_revision);
            *ret_n += memtables[i]->n_versions + memtables[i]->used;
        }
    }
    return rc;
}

/* The space for the memtables was only estimated. If the estimate was too low,
 * exceed the size limit: the store must not lose acknowledged changes, or open
 * without them. */
int
lmdb_checkpoint_store(struct lmdb *lmdb)
{
    struct lmdb_batch batch;
    int rc;

    do {
        rc = lmdb_batch_begin(lmdb, &batch);
        if (rc == 0) {
            rc = lmdb_batch_commit(lmdb, &batch, 0);
        }
    } while (lmdb_capacity_exceed(lmdb, rc));
    return lmdb->unmapped || (lmdb_is_full_error(rc) && lmdb->capacity.stale)
               ? ENOMEM
               : rc;
}

static void *
checkpoint_main(void *arg)
{
    struct lmdb *lmdb = arg;
    struct lmdb_checkpoint *checkpoint = &lmdb->checkpoint;
    MDB_txn *txn = NULL;
    int rc = mdb_txn_begin(lmdb->file.env, NULL, 0, &txn);

    if (rc == 0) {
        rc = lmdb_apply_memtable(&lmdb->file.trees[checkpoint->state.tree], txn,
                                 lmdb->memtables.older,
                                 checkpoint->state.oldest_revision);
    }
    if (rc == 0) {
        rc = lmdb_txn_end(&lmdb->file, txn, checkpoint->n_prune,
                          &checkpoint->state, &checkpoint->mark, NULL);
    } else {
        mdb_txn_abort(txn);
    }
    checkpoint->rc = rc;
    common_monitor_lock(&lmdb->monitor);
    atomic_store(&checkpoint->ended, true);
    common_monitor_signal(&lmdb->monitor);
    common_monitor_unlock(&lmdb->monitor);
    return NULL;
}

/* -- starting and finishing checkpoints ------------------------------------ */

/* Return true if the memtable is due for a checkpoint. Waiting pays off,
 * because a transaction keeps the disk busy and later changes may touch the
 * same pages. */
static bool
is_due(const struct lmdb *lmdb)
{
    const struct lmdb_memtable *memtable = lmdb->memtables.newer;

    return memtable->n_versions >= memtable->limits.versions_due ||
           memtable->size >= memtable->limits.bytes_due ||
           (lmdb->options.externally_logged &&
            (common_monotonic_ms() >= memtable->due_ms ||
             lmdb_capacity_is_half_used(lmdb)));
}

bool
lmdb_checkpoint_begin(struct lmdb *lmdb, bool now)
{
    struct lmdb_checkpoint *checkpoint = &lmdb->checkpoint;

    if (lmdb->memtables.older != NULL || lmdb->memtables.newer == NULL ||
        !lmdb->memtables.newer->used || (!now && !is_due(lmdb))) {
        return false;
    }
    lmdb->memtables.older = lmdb->memtables.newer;
    checkpoint->state = lmdb->state;
    checkpoint->mark = lmdb->mark;
    checkpoint->usage = lmdb->capacity.write_back;
    checkpoint->n_prune = lmdb_capacity_prune_limit(
        lmdb, PRUNE_EXTRA + 2 * lmdb->memtables.newer->n_versions);
    if (pthread_create(&checkpoint->thread, NULL, checkpoint_main, lmdb) != 0) {
        lmdb->memtables.older = NULL;
        return false; /* the writer will commit the memtable itself */
    }
    checkpoint->running = true;
    checkpoint->txn_id++;
    lmdb->memtables.newer = NULL;
    lmdb->journal.active = 1 - lmdb->journal.active;
    return true;
}

/* Finish a successful checkpoint: drop its memtable, and publish the state
 * without it. Returns as lmdb_capacity_update() does. */
static int
checkpoint_done(struct lmdb *lmdb)
{
    struct lmdb_checkpoint *checkpoint = &lmdb->checkpoint;
    struct lmdb_usage *write_back = &lmdb->capacity.write_back;
    struct lmdb_memtable *memtable = lmdb->memtables.older;

    lmdb->state.pruned = checkpoint->state.pruned;
    write_back->pages -= checkpoint->usage.pages;
    write_back->n_changes -= checkpoint->usage.n_changes;
    write_back->bytes -= checkpoint->usage.bytes;
    write_back->contiguous -= checkpoint->usage.contiguous;
    lmdb->memtables.older = NULL;
    lmdb_publish(lmdb);
    lmdb_memtable_release(memtable);
    return lmdb_capacity_update(lmdb);
}

int
lmdb_checkpoint_wait(struct lmdb *lmdb)
{
    struct lmdb_checkpoint *checkpoint = &lmdb->checkpoint;

    if (!checkpoint->running) {
        return 0;
    }
    (void)pthread_join(checkpoint->thread, NULL);
    checkpoint->running = false;
    atomic_store(&checkpoint->ended, false);
    lmdb_capacity_record_prune(lmdb, checkpoint->n_prune, checkpoint->rc == 0);
    if (checkpoint->rc == 0) {
        return checkpoint_done(lmdb);
    }
    checkpoint->txn_id--;
    return lmdb_is_full_error(checkpoint->rc) || checkpoint->rc == ENOMEM
               ? 0
               : checkpoint->rc;
}

int
lmdb_checkpoint_poll(struct lmdb *lmdb)
{
    return lmdb->checkpoint.running && atomic_load(&lmdb->checkpoint.ended)
               ? lmdb_checkpoint_wait(lmdb)
               : 0;
}
