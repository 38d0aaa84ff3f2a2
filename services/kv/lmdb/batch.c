/*
 * Applies a batch of writes: plans each one, and syncs them together, either to
 * the journal or in one LMDB transaction.
 */
#include "kv/lmdb/lmdb.h"
#include "common/ids.h"
#include "kv/store/runs.h"

#include <errno.h>

/* The maximum number of writes in one write-back batch. */
#define WRITE_BACK_MAX 1024u
/* The free bytes that a memtable needs for a new batch to begin. */
#define WRITE_BACK_MIN 1024u
/* The bytes to allow for each page that a transaction frees: twice its entry in
 * LMDB's free list. */
#define FREED_BYTES 16u

void
lmdb_set_full(struct lmdb *lmdb, bool full)
{
    bool changed;

    common_monitor_lock(&lmdb->monitor);
    changed = lmdb->full != full;
    lmdb->full = full;
    common_monitor_unlock(&lmdb->monitor);
    if (changed) {
        lmdb_warn(lmdb, full ? "the store is full: it refuses to grow"
                             : "the store has room again");
    }
}

/* -- beginning a batch ----------------------------------------------------- */

int
lmdb_batch_begin(struct lmdb *lmdb, struct lmdb_batch *batch)
{
    int rc = lmdb_checkpoint_wait(lmdb);

    *batch = (struct lmdb_batch){.state = lmdb->state, .tail = &batch->first};
    if (rc == 0) {
        rc = mdb_txn_begin(lmdb->file.env, NULL, 0, &batch->txn);
    }
    if (rc == 0) {
        rc = lmdb_checkpoint_all(lmdb, batch->txn, &batch->n_changes);
        if (rc != 0) {
            mdb_txn_abort(batch->txn);
        }
    }
    return rc;
}

/* Ensure that there is a memtable for new changes. Returns false if it is full
 * or can't be allocated. */
static bool
memtable_ensure(struct lmdb *lmdb, MDB_txn *txn)
{
    struct lmdb_journal_id id = {lmdb->journal.seed, lmdb->state.revision};

    if (lmdb->memtables.newer == NULL) {
        lmdb->memtables.newer = lmdb_memtable_new(&lmdb->limits, id);
        if (lmdb->memtables.older == NULL) {
            lmdb->checkpoint.txn_id = mdb_txn_id(txn);
        }
    }
    return lmdb->memtables.newer != NULL &&
           lmdb->memtables.newer->size <
               lmdb->limits.bytes_max - WRITE_BACK_MIN;
}

/* Begin a write-back batch. Returns false if the caller must use a write
 * transaction instead, which then reports any error. */
static bool
write_back_begin(struct lmdb *lmdb, struct lmdb_batch *batch)
{
    if (mdb_txn_begin(lmdb->file.env, NULL, MDB_RDONLY, &batch->txn) != 0) {
        return false;
    }
    if (!memtable_ensure(lmdb, batch->txn)) {
        mdb_txn_abort(batch->txn);
        return false;
    }
    batch->write_back = true;
    batch->state = lmdb->state;
    batch->at = lmdb->memtables.newer->size;
    if (!lmdb->options.externally_logged) {
        lmdb->memtables.newer->size = lmdb_frame_open(batch->at);
    }
    return true;
}

/* -- filling a batch ------------------------------------------------------- */

/* Return true if this kind of write can be applied through write-back. */
static bool
is_plain(const struct lmdb *lmdb, const struct kvs_write *write)
{
    switch (write->kind) {
    case KVS_WRITE_TXN:
    case KVS_WRITE_REVISIONS:
        return lmdb->options.externally_logged || write->mark.size == 0;
    case KVS_WRITE_FLUSH:
        return true;
    case KVS_WRITE_COMPACTION:
        return lmdb->options.externally_logged; /* a journal can't record a
                                                   compaction */
    default:
        return false;
    }
}

/* Set up the view for the batch's next write, which includes the changes of the
 * earlier ones. */
static void
view_make(struct lmdb *lmdb, const struct lmdb_batch *batch,
          struct lmdb_view *ret_view)
{
    lmdb_view_init(ret_view, &lmdb->file, batch->txn, &batch->state);
    ret_view->base.has_quotas = atomic_load(&lmdb->base.has_quotas);
    if (batch->write_back) {
        ret_view->memtables = lmdb->memtables;
        ret_view->n_newer = lmdb->memtables.newer->n_versions;
        ret_view->gaps = &lmdb->gaps;
        ret_view->gaps_store = atomic_load(&lmdb->gaps.store);
    }
}

/* Claim pages for a plan, and return true if it fits. If it doesn't even fit
 * into an empty batch, fail the batch with MDB_MAP_FULL. */
static bool
has_capacity(struct lmdb *lmdb, struct lmdb_batch *batch,
             const struct kvs_plan *plan)
{
    bool fits = lmdb_capacity_claim(lmdb, plan);

    if (!fits && batch->n_changes == 0) {
        batch->rc = MDB_MAP_FULL;
    }
    return fits;
}

/* Apply a plan's changes to the batch. Returns false if they don't fit, if
 * memory runs out, or if LMDB fails. */
static bool
plan_apply(struct lmdb *lmdb, struct lmdb_batch *batch,
           const struct kvs_plan *plan)
{
    struct lmdb_usage usage = lmdb->capacity.usage;

    if (!has_capacity(lmdb, batch, plan)) {
        return false;
    }
    lmdb_gaps_change(&lmdb->gaps, plan);
    if (!batch->write_back) {
        batch->rc = lmdb_apply(&lmdb->file, batch->txn, plan, &batch->state);
        return batch->rc == 0;
    }
    if (!lmdb_capacity_has_contiguous(lmdb) ||
        !lmdb_memtable_add(lmdb->memtables.newer, plan)) {
        lmdb->capacity.usage = usage;
        return false;
    }
    lmdb->capacity.write_back = lmdb->capacity.usage;
    return true;
}

/* Advance the oldest revision so that the history keeps its configured length,
 * plus any pinned revisions. */
static void
keep_history(struct lmdb *lmdb, struct kvs_state *state)
{
    uint64_t history = lmdb->options.history;
    uint64_t oldest = state->revision > history ? state->revision - history : 0;

    oldest = kvs_engine_oldest(&lmdb->base, oldest);
    if (oldest > state->oldest_revision) {
        state->oldest_revision = oldest;
        lmdb->warned = false;
    }
}

/* Return true if a write failed for a reason that is local to this store. The
 * other members apply that write successfully, so this store must not apply any
 * later one. */
static bool
is_local_failure(const struct kvs_write *write)
{
    enum rpcrt_code code = write->error.code;

    return write->failed || code == RPCRT_DATA_LOSS || code == RPCRT_INTERNAL ||
           code == RPCRT_UNAVAILABLE;
}

/* Add the record of this process's run (runs.h) to its first write. A batch may
 * be rolled back, so check again until the record is committed. A full store
 * postpones the record, because deletes need the reserve. Returns false on
 * failure. */
static bool
run_record(struct lmdb *lmdb, struct kvs_plan *plan)
{
    uint64_t first_revision = 0;

    if (lmdb->run_recorded || !lmdb->options.records_runs ||
        lmdb->file.created || plan->write->kind != KVS_WRITE_TXN ||
        (lmdb->full && !plan->grows)) {
        return true;
    }
    if (lmdb->run_id == 0) {
        lmdb->run_id = kvs_run_id_make();
    }
    if (!kvs_plan_run(plan, lmdb->run_id, &first_revision)) {
        return false;
    }
    lmdb->run_recorded = first_revision <= lmdb->state.revision;
    return true;
}

static bool
batch_change(struct lmdb *lmdb, struct lmdb_batch *batch,
             struct lmdb_view *view, struct kvs_write *write)
{
    struct kvs_plan plan;
    enum rpcrt_code code = kvs_plan_write(&view->base, write, &plan);

    write->failed |= view->no_memory;
    if (write->mark.size > 0 && is_local_failure(write)) {
        batch->rc = write->failed ? ENOMEM : MDB_CORRUPTED;
        return false;
    }
    if (code != RPCRT_OK || plan.n_changes == 0 || !run_record(lmdb, &plan)) {
        return true;
    }
    if (plan.has_quotas) {
        atomic_store(&lmdb->base.has_quotas, true);
    }
    write->used_reserve = plan.grows && batch->urgent;
    plan.grows = plan.grows && !batch->urgent;
    if (!plan_apply(lmdb, batch, &plan)) {
        return false;
    }
    batch->state.revision = write->header.revision;
    batch->state.epoch = write->header.epoch;
    batch->n_changes += plan.n_changes;
    keep_history(lmdb, &batch->state);
    if (plan.grows && lmdb->full) {
        lmdb_set_full(lmdb, false);
    }
    return true;
}

static bool
batch_step(struct lmdb *lmdb, struct lmdb_batch *batch,
           const struct kvs_snapshot_step *step)
{
    struct kvs_plan plan = {.changes = step->entries};

    kvs_plan_sum(&plan);
    plan.grows = !batch->urgent;
    if (plan.has_quotas) {
        atomic_store(&lmdb->base.has_quotas, true);
    }
    /* The first step drops a failed snapshot, so it must work in a full store.
     * The others leave the room that this takes. */
    plan.bytes += FREED_BYTES * lmdb->capacity.page_next;
    if (step->kind == KVS_SNAPSHOT_BEGIN) {
        lmdb->capacity.wanted = 0;
    } else if (!has_capacity(lmdb, batch, &plan)) {
        return false;
    }
    if (step->kind == KVS_SNAPSHOT_END) {
        atomic_store(&lmdb->gaps.store, 0);
    }
    batch->rc = lmdb_tree_step(&lmdb->file, batch->txn, step, &batch->state);
    if (batch->rc == 0 && step->kind == KVS_SNAPSHOT_END &&
        lmdb->journal.used) {
        /* Change the seed, because an old journal may be based on the same
         * revision number as the snapshot. */
        batch->seed = lmdb_journal_seed();
        batch->rc = lmdb_journal_put(&lmdb->file, batch->txn, batch->seed);
    }
    batch->n_changes++;
    /* A member may have used its reserve, so its writer counts the pages. */
    if (batch->rc == 0 && step->kind == KVS_SNAPSHOT_END && lmdb->full &&
        !lmdb->options.externally_logged) {
        lmdb_set_full(lmdb, false); /* The whole snapshot did fit, in smaller
                                       steps. */
    }
    return batch->rc == 0;
}

/* Discard the history before a compaction's revision, as far as pins allow. */
static void
batch_compact(struct lmdb *lmdb, struct lmdb_batch *batch,
              const struct kvs_view *view, struct kvs_write *write)
{
    uint64_t revision = write->compaction.revision;
    uint64_t oldest = kvs_engine_oldest(&lmdb->base, revision);

    if (kvs_plan_check_compact(view, revision, &write->error) == RPCRT_OK &&
        oldest > batch->state.oldest_revision) {
        batch->state.oldest_revision = oldest;
        batch->n_changes++;
    }
}

/* Plan a write and apply its changes. Returns false if it can't be part of this
 * batch. */
static bool
batch_write(struct lmdb *lmdb, struct lmdb_batch *batch,
            struct kvs_write *write)
{
    struct lmdb_view view;

    if (batch->write_back && !is_plain(lmdb, write)) {
        return false;
    }
    view_make(lmdb, batch, &view);
    if (write->kind == KVS_WRITE_TXN || write->kind == KVS_WRITE_REVISIONS) {
        return batch_change(lmdb, batch, &view, write);
    }
    write->error.code = RPCRT_OK;
    if (write->kind == KVS_WRITE_SNAPSHOT &&
        !batch_step(lmdb, batch, write->step)) {
        return false;
    }
    if (write->kind == KVS_WRITE_COMPACTION) {
        batch_compact(lmdb, batch, &view.base, write);
    }
    lmdb_header(&batch->state, &write->header);
    return true;
}

/* Free a write's plan and results. Otherwise its retries would use up the
 * memory that they wait for. */
static void
plan_drop(struct kvs_write *write)
{
    if (write->pool != NULL) {
        kvs_pool_rewind(write->pool, write->pool_position);
        write->results = NULL;
        write->n_results = 0;
    }
}

void
lmdb_batch_fill(struct lmdb *lmdb, struct lmdb_batch *batch,
                struct kvs_write **writes, size_t n_max)
{
    struct kvs_write *write;
    size_t n;

    for (n = 0; n < n_max && *writes != NULL; n++) {
        write = *writes;
        if (write->pool != NULL) {
            write->pool_position = kvs_pool_position(write->pool);
        }
        if (!batch_write(lmdb, batch, write)) {
            plan_drop(write);
            return;
        }
        *writes = write->next;
        write->next = NULL;
        *batch->tail = write;
        batch->tail = &write->next;
        if (write->mark.size > 0) {
            batch->marked = write;
            batch->n_changes++;
        }
    }
}

/* -- ending a batch -------------------------------------------------------- */

void
lmdb_batch_put_back(struct lmdb_batch *batch, struct kvs_write **writes)
{
    struct kvs_write *write;

    for (write = batch->first; write != NULL; write = write->next) {
        plan_drop(write);
    }
    *batch->tail = *writes;
    *writes = batch->first;
}

int
lmdb_batch_commit(struct lmdb *lmdb, struct lmdb_batch *batch, uint64_t n_prune)
{
    uint64_t n =
        lmdb_capacity_prune_limit(lmdb, n_prune + 2 * batch->n_changes);
    struct kvs_mark mark = lmdb->mark;
    int rc;

    if (batch->marked != NULL) {
        kvs_mark_from_write(&mark, batch->marked);
    }
    rc = lmdb_txn_end(&lmdb->file, batch->txn, n, &batch->state, &mark,
                      &lmdb->syncs);
    lmdb_capacity_record_prune(lmdb, n, rc == 0);
    if (rc == 0) {
        lmdb->state = batch->state;
        lmdb->mark = mark;
        lmdb->capacity.n_disk_waits = 0;
        lmdb->journal.seed =
            batch->seed != 0 ? batch->seed : lmdb->journal.seed;
        lmdb_checkpoint_drop_memtables(lmdb);
        rc = lmdb_capacity_update(lmdb);
    }
    return rc;
}

/* Write a batch's frame to the journal, and return 0 or an errno. A cluster
 * member skips this, because its Raft log has the changes. */
static int
frame_write(struct lmdb *lmdb, const struct lmdb_batch *batch)
{
    struct lmdb_memtable *memtable = lmdb->memtables.newer;
    int64_t started_us;
    int rc;

    if (lmdb->options.externally_logged) {
        return 0;
    }
    memtable->size =
        lmdb_frame_close(memtable->bytes, batch->at, memtable->size,
                         memtable->id, &batch->state);
    started_us = kvs_now_us(CLOCK_MONOTONIC);
    rc = lmdb_in_place_write(
        lmdb->journal.fd, memtable->bytes + batch->at,
        memtable->size - batch->at,
        lmdb->journal.active * (uint64_t)LMDB_JOURNAL_SIZE + batch->at);
    lmdb_sync_end(&lmdb->syncs, started_us);
    return rc;
}

/* Make a write-back batch durable and visible. If the disk is too full for its
 * frame, commit it to LMDB instead. Returns an LMDB code. */
static int
write_back_end(struct lmdb *lmdb, const struct lmdb_batch *batch)
{
    struct lmdb_memtable *memtable = lmdb->memtables.newer;
    int stored;
    int rc;

    mdb_txn_abort(batch->txn);
    if (batch->n_changes == 0) {
        memtable->size = batch->at;
        return 0;
    }
    rc = frame_write(lmdb, batch);
    if (rc != 0 && !lmdb_is_full_error(rc)) {
        return rc;
    }
    lmdb->state = batch->state;
    if (batch->marked != NULL) {
        kvs_mark_from_write(&lmdb->mark, batch->marked);
    }
    if (!memtable->used) {
        memtable->used = true;
        memtable->due_ms = common_monotonic_ms() + LMDB_MEMBER_MS;
    }
    if (rc == 0) {
        lmdb_publish(lmdb);
        return 0;
    }
    /* Don't return ENOMEM: the memtable has the writes, so they can be neither
     * retried nor rejected. */
    stored = lmdb_checkpoint_store(lmdb);
    return stored == ENOMEM ? rc : stored;
}

/* Return true if the last checkpoint failed, and left its memtable behind. */
static bool
has_failed(const struct lmdb *lmdb)
{
    return lmdb->memtables.older != NULL && !lmdb->checkpoint.running;
}

int
lmdb_write_back(struct lmdb *lmdb, struct kvs_write **writes,
                struct lmdb_batch *batch)
{
    *batch = (struct lmdb_batch){.tail = &batch->first};
    if (lmdb->full || !is_plain(lmdb, *writes)) {
        return 0;
    }
    if (!lmdb->options.externally_logged) {
        int rc = lmdb_journal_begin(lmdb);

        if (!lmdb->journal.used) {
            return rc;
        }
    }
    if (lmdb->journal.off || has_failed(lmdb) ||
        !write_back_begin(lmdb, batch)) {
        return 0;
    }
    lmdb_batch_fill(lmdb, batch, writes, WRITE_BACK_MAX);
    return write_back_end(lmdb, batch);
}

struct kvs_write *
lmdb_apply_committed(struct kvs_engine *engine, struct kvs_write *writes)
{
    struct lmdb *lmdb = (struct lmdb *)(void *)engine;
    struct lmdb_batch batch;
    uint64_t revision;
    bool changed;

    if (pthread_mutex_trylock(&lmdb->write_lock) != 0) {
        return writes;
    }
    revision = lmdb->state.revision;
    if (lmdb->ready) {
        (void)lmdb_write_back(lmdb, &writes,
                              &batch); /* can't fail without a journal */
        (void)lmdb_checkpoint_begin(lmdb, false);
    }
    changed = lmdb->state.revision > revision;
    (void)pthread_mutex_unlock(&lmdb->write_lock);
    if (changed) {
        kvs_engine_changed(engine);
    }
    return writes;
}
