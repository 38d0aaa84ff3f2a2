/*
 * The writer thread. It takes all queued writes, appends them to the journal
 * (lmdb.h), syncs once, and completes them. So a disk that syncs 200 times a
 * second can take thousands of writes. Writes that can't go into the journal
 * use an LMDB transaction.
 *
 * A write that doesn't fit first waits for the next batch. Then the history is
 * dropped, last the part that snapshots read (kvs_engine_set_firm()). Then the
 * write is rejected, unless other servers have already applied it, in which
 * case it uses the reserve: a replica that rejected it could never reach the
 * deletions that follow. For the same reason a cluster member then exceeds its
 * size limit, or waits until its disk has room.
 *
 * A step that runs out of memory applies none of its writes (lmdb.h). A member
 * repeats it, because it can't skip a committed write. Any other store rejects
 * the writes.
 *
 * If the disk fails, the store stops, and accepts no writes until it is
 * reopened.
 */
#include "kv/lmdb/lmdb.h"
#include "common/ids.h"

#include <errno.h>
#include <rpcrt/ctx.h>
#include <stdio.h>
#include <time.h>

/* The maximum number of writes in one transaction. */
#define BATCH_MAX 1024u
/* The log records to prune in a transaction without writes (PRUNE_IDLE), and in
 * one with writes (PRUNE_MAX), besides two for each change. */
#define PRUNE_IDLE 512u
#define PRUNE_MAX 4096u
/* The idle time after the last write that triggers a checkpoint, except in a
 * cluster member. */
#define CHECKPOINT_MS 250
/* The timeout for the writer's wait when no task is scheduled. */
#define NO_TASK_MS 3600000
/* The pause before a step that lacked memory or a thread is retried. */
#define RETRY_MS 50
/* The pause before a write that lacked disk space is retried. */
#define SPACE_RETRY_MS 250
/* The interval at which a full member looks whether its disk has room again. */
#define FULL_CHECK_MS 1000
/* The pauses for memory after which a write fails during a shutdown. */
#define ENDING_WAITS (1000 / RETRY_MS)
/* The number of pages freed by the last commit that justifies another commit to
 * make them reusable. */
#define PENDING_MIN 64u

/* How much of the history was dropped to make room for a write. */
enum dropped { DROPPED_NONE, DROPPED_TO_FIRM_PINS, DROPPED_ALL };

/* The writer thread's private state. `first` is the list of writes still to
 * apply. */
struct work {
    struct kvs_write *first;
    struct kvs_write *done; /* writes whose callbacks are due */
    struct kvs_write **done_tail;
    size_t n_max; /* limit for the next batch; halved when one doesn't fit */
    enum dropped dropped; /* what was dropped for the first write */
    bool was_full;        /* the store filled up, and hasn't recovered since */
    bool urgent;          /* the first write may use the reserve */
    bool checkpoint_requested; /* start a checkpoint now */
    bool idle; /* the wait for writes has timed out, or is to be skipped */
    int64_t wait_ms;   /* time until the next background task */
    bool prune_failed; /* the last background task made no progress */
    bool no_memory;    /* the last step ran out of memory */
    bool no_space;     /* the last step must wait for disk space */
};

void
lmdb_warn(const struct lmdb *lmdb, const char *line)
{
    if (lmdb->options.warn != NULL) {
        lmdb->options.warn(lmdb->options.warn_arg, line);
    }
}

/* -- stopping -------------------------------------------------------------- */

/* Return the lowest revision that LMDB may have, which is the one that the
 * memtables follow. */
static uint64_t
stored_revision(const struct lmdb *lmdb)
{
    const struct lmdb_memtable *first = lmdb_memtables_first(lmdb->memtables);

    return first == NULL ? lmdb->state.revision : first->id.revision;
}

/* Reopen the file read-only if necessary: after the last step of a commit
 * fails, LMDB can't even read until then. Readers then see the last
 * acknowledged state, or errors. */
static void
keep_reading(struct lmdb *lmdb)
{
    struct common_error error;
    struct kvs_state state;
    MDB_txn *txn = NULL;

    /* Without its map, LMDB can't even begin a transaction. */
    if (!lmdb->unmapped &&
        mdb_txn_begin(lmdb->file.env, NULL, MDB_RDONLY, &txn) != MDB_PANIC) {
        mdb_txn_abort(txn);
        return;
    }
    (void)pthread_rwlock_wrlock(&lmdb->map_lock);
    lmdb->unmapped =
        lmdb_file_reopen(&lmdb->file, &error, &state) != RPCRT_OK ||
        state.revision < stored_revision(lmdb) ||
        state.revision > lmdb->state.revision;
    (void)pthread_rwlock_unlock(&lmdb->map_lock);
}

/* Stop accepting writes after the error `rc`, because the disk can't be
 * trusted. */
static void
writer_stop(struct lmdb *lmdb, int rc)
{
    struct common_error error;
    char line[COMMON_ERROR_SIZE + 32];

    (void)lmdb_error(&error, rc, "write");
    common_monitor_lock(&lmdb->monitor);
    memcpy(lmdb->stopped, error.text, sizeof(lmdb->stopped));
    common_monitor_unlock(&lmdb->monitor);
    lmdb->ready = false;
    (void)snprintf(line, sizeof(line), "the store has stopped: %s", error.text);
    lmdb_warn(lmdb, line);
    (void)lmdb_checkpoint_wait(lmdb);
    keep_reading(lmdb);
}

/* -- completing writes ----------------------------------------------------- */

/* Queue a list of writes for completion, which happens after `write_lock` is
 * released. */
static void
work_complete(struct work *work, struct kvs_write *writes)
{
    *work->done_tail = writes;
    while (*work->done_tail != NULL) {
        work->done_tail = &(*work->done_tail)->next;
    }
}

/* Run the callbacks of all finished writes. The callbacks may submit new
 * writes. */
static void
complete_all(struct work *work)
{
    struct kvs_write *write = work->done;

    if (write == NULL) {
        return;
    }
    work->done = NULL;
    work->done_tail = &work->done;
    rpcrt_thread_cork();
    while (write != NULL) {
        struct kvs_write *next = write->next;

        write->done(write->arg);
        write = next;
    }
    rpcrt_thread_uncork();
}

/* Reset the remedies for a full store, so that the next write starts afresh. */
static void
work_reset(struct work *work)
{
    work->n_max = BATCH_MAX;
    work->dropped = DROPPED_NONE;
    work->urgent = false;
    work->prune_failed = false;
}

/* Fail all writes that are not applied yet. */
static void
fail_all(struct work *work, enum rpcrt_code code, const char *text)
{
    struct kvs_write *write;

    for (write = work->first; write != NULL; write = write->next) {
        write->failed = true;
        (void)common_error_set(&write->error, code, "%s", text);
        write->error.is_unchanged = code == RPCRT_RESOURCE_EXHAUSTED;
    }
    work_complete(work, work->first);
    work->first = NULL;
}

/* Complete, without applying them, the transactions whose clients have stopped
 * waiting, or that are shed. A slow disk can leave many of these. */
static void
drop_abandoned(struct work *work)
{
    struct kvs_write **link = &work->first;

    while (*link != NULL) {
        struct kvs_write *write = *link;

        if (write->kind == KVS_WRITE_TXN &&
            (kvs_request_is_cancelled(&write->request, KVS_UNCHANGED) ||
             kvs_write_is_shed(write))) {
            *link = write->next;
            write->next = NULL;
            work_complete(work, write);
        } else {
            link = &write->next;
        }
    }
    complete_all(work);
}

/* -- a lack of memory ------------------------------------------------------ */

static bool
is_closing(struct lmdb *lmdb)
{
    bool closing;

    common_monitor_lock(&lmdb->monitor);
    closing = lmdb->closing;
    common_monitor_unlock(&lmdb->monitor);
    return closing;
}

bool
lmdb_wait_for_memory(struct lmdb *lmdb)
{
    const struct timespec pause = {.tv_nsec = RETRY_MS * 1000000L};
    unsigned n_waits = atomic_fetch_add(&lmdb->base.n_memory_waits, 1) + 1;

    (void)nanosleep(&pause, NULL);
    return !is_closing(lmdb) &&
           (n_waits < ENDING_WAITS || !atomic_load(&lmdb->base.ending));
}

/* Handle a step that ran out of memory. Returns false if the store must stop,
 * so that a member that is shutting down applies no later write. */
static bool
work_no_memory(struct lmdb *lmdb, struct work *work)
{
    bool member = lmdb->options.externally_logged;

    if (!work->no_memory) {
        lmdb_warn(lmdb, member ? "the store is out of memory: changes wait"
                               : "the store is out of memory: writes may fail");
    }
    /* Release the pages that the aborted batch had claimed. */
    lmdb->capacity.usage = lmdb->capacity.write_back;
    work_reset(work);
    if (member) {
        return work->first == NULL || lmdb_wait_for_memory(lmdb);
    }
    fail_all(work, RPCRT_RESOURCE_EXHAUSTED,
             "the store is out of memory: nothing was changed");
    return true;
}

/* -- freeing space --------------------------------------------------------- */

/* Prune some versions in a transaction of their own, after raising the oldest
 * revision to `oldest_revision`. Sets `*ret_progress` if pruning advanced.
 * Returns an LMDB code, which is 0 if the store is full. */
static int
prune_some(struct lmdb *lmdb, uint64_t oldest_revision, bool *ret_progress)
{
    struct kvs_log_pos before = lmdb->state.pruned;
    struct lmdb_batch batch;
    int rc = lmdb_batch_begin(lmdb, &batch);

    if (rc == 0) {
        if (batch.state.oldest_revision < oldest_revision) {
            batch.state.oldest_revision = oldest_revision;
        }
        rc = lmdb_batch_commit(lmdb, &batch, PRUNE_IDLE);
    }
    *ret_progress = before.revision != lmdb->state.pruned.revision ||
                    before.number != lmdb->state.pruned.number;
    return lmdb_is_full_error(rc) ? 0 : rc;
}

/* Drop the history before `revision` to free its pages, and return an LMDB
 * code. Two extra commits follow, because pages freed in one transaction can't
 * be reused in the next. */
static int
drop_history(struct lmdb *lmdb, uint64_t revision)
{
    bool progress = true;
    int rc = 0;
    int i;

    if (lmdb->state.oldest_revision < revision && !lmdb->warned) {
        lmdb->warned = true;
        lmdb_warn(lmdb, "there is little room: the history is given up");
    }
    while (rc == 0 && progress) {
        rc = prune_some(lmdb, revision, &progress);
        if (rc == 0 && lmdb->capacity.stale) {
            return ENOMEM; /* without a page count, pruning would end early */
        }
        progress = progress && lmdb_prune_pending(&lmdb->state);
    }
    for (i = 0; i < 2 && rc == 0; i++) {
        rc = prune_some(lmdb, revision, &progress);
    }
    return rc;
}

/* Return true if dropping the history before `revision` could free any
 * pages. */
static bool
has_history(const struct lmdb *lmdb, uint64_t revision)
{
    return lmdb->state.oldest_revision < revision ||
           lmdb_prune_pending(&lmdb->state) ||
           lmdb->capacity.pending_pages > PENDING_MIN;
}

/* -- a full store ---------------------------------------------------------- */

/* Recount the pages. Returns an LMDB code, which is ENOMEM if the count can't
 * be trusted. */
static int
pages_recount(struct lmdb *lmdb)
{
    int rc = lmdb_capacity_update(lmdb);

    return rc == 0 && lmdb->capacity.stale ? ENOMEM : rc;
}

/* Reject the first write, because the store is full. */
static void
reject_first(const struct lmdb *lmdb, struct work *work)
{
    struct kvs_write *rest = work->first->next;
    char why[COMMON_ERROR_SIZE];
    char cure[112];

    if (lmdb->capacity.page_end < lmdb->capacity.page_end_max) {
        (void)snprintf(cure, sizeof(cure),
                       "make room on its disk (%llu MiB free), or raise any "
                       "quota or limit on file sizes",
                       (unsigned long long)(lmdb_disk_free(&lmdb->file) >> 20));
    } else {
        (void)snprintf(cure, sizeof(cure),
                       "have it start with more than %llu bytes (--map-size), "
                       "if its disk has them",
                       (unsigned long long)lmdb->file.map_size_max);
    }
    (void)snprintf(why, sizeof(why), "the store is full: %s%s", cure,
                   work->first->kind != KVS_WRITE_SNAPSHOT
                       ? "; or keep all with 'kvctl snapshot', then delete "
                         "something, in small steps"
                   : lmdb->state.revision > 0
                       ? "; a copy needs room beside the store that it replaces"
                       : "");
    work->first->next = NULL;
    fail_all(work, RPCRT_RESOURCE_EXHAUSTED, why);
    work->first = rest;
}

/* Return true for a write from a member's log. */
static bool
is_committed(const struct kvs_write *write)
{
    return write->mark.size > 0 && (write->kind == KVS_WRITE_TXN ||
                                    write->kind == KVS_WRITE_COMPACTION);
}

/* Handle a single write that doesn't fit, though the history is gone. If other
 * servers have applied it, use the reserve and then grow the map. Otherwise
 * reject it. Takes and returns codes as work_no_space() does. */
static int
work_full(struct lmdb *lmdb, struct work *work, int cause)
{
    const struct kvs_write *write = work->first;
    /* A member can't do without its leader's snapshot, but a joiner can. */
    bool needed = is_committed(write) ||
                  (write->kind == KVS_WRITE_SNAPSHOT && lmdb->mark.size > 0);
    bool applied = write->mark.size > 0 || write->kind == KVS_WRITE_REVISIONS;
    /* A snapshot may still fail, so it must leave the log's share of the disk. */
    bool at_margin = write->kind == KVS_WRITE_SNAPSHOT &&
                     write->step->kind == KVS_SNAPSHOT_ENTRIES &&
                     lmdb_capacity_is_at_margin(lmdb);

    lmdb_set_full(lmdb, true);
    work->was_full = true;
    if (!work->urgent && (needed || applied)) {
        work->urgent = true;
        return 0;
    }
    /* There are enough pages, but they aren't contiguous. */
    if ((needed || applied) && !at_margin && lmdb->capacity.wanted == 0 &&
        lmdb_capacity_exceed(lmdb, cause)) {
        return 0;
    }
    if (lmdb->capacity.stale) {
        return ENOMEM;
    }
    if (needed && lmdb_capacity_overdraw(lmdb)) {
        return pages_recount(lmdb);
    }
    if (is_committed(write)) {
        work->no_space = !is_closing(lmdb) && !atomic_load(&lmdb->base.ending);
        return work->no_space ? 0 : ENOSPC;
    }
    work->urgent = false;
    reject_first(lmdb, work);
    return 0;
}

/* Complete the flushes in a list of writes. Returns the list's new tail. */
static struct kvs_write **
flushes_complete(struct work *work, struct kvs_write **link)
{
    while (*link != NULL) {
        struct kvs_write *write = *link;

        if (write->kind == KVS_WRITE_FLUSH) {
            *link = write->next;
            write->next = NULL;
            write->error.code = RPCRT_OK;
            work_complete(work, write);
        } else {
            link = &write->next;
        }
    }
    return link;
}

/* Pause before the first write is tried again on a full disk. */
static void
work_wait_for_space(struct lmdb *lmdb, struct work *work)
{
    if (!atomic_exchange(&lmdb->base.lacks_space, true)) {
        lmdb_warn(lmdb, "the disk is full: the cluster's changes wait until it "
                        "has room");
    }
    (void)flushes_complete(work, &work->first);
    common_monitor_lock(&lmdb->monitor);
    (void)common_monitor_wait(&lmdb->monitor, SPACE_RETRY_MS);
    lmdb->queue_tail = flushes_complete(work, &lmdb->queue);
    common_monitor_unlock(&lmdb->monitor);
}

/* Handle a batch that didn't fit. Each call tries the next remedy: commit the
 * memtables separately, halve the batch, drop the history, and finally call
 * work_full(). `cause` is the batch's LMDB code. Returns 0, ENOMEM, or an LMDB
 * code that must stop the store. */
static int
work_no_space(struct lmdb *lmdb, struct work *work, int cause)
{
    uint64_t latest = lmdb->state.revision;
    uint64_t firm = kvs_engine_oldest_firm(&lmdb->base, latest);
    int rc;

    if (lmdb->capacity.stale) {
        return pages_recount(lmdb);
    }
    if (lmdb_checkpoint_pending(lmdb)) {
        rc = lmdb_checkpoint_store(lmdb);
        if (!lmdb_is_full_error(rc)) {
            return rc;
        }
    }
    rc = pages_recount(lmdb);
    if (rc != 0) {
        return rc;
    }
    if (work->n_max > 1) {
        work->n_max /= 2;
        return 0;
    }
    if (work->dropped == DROPPED_NONE && has_history(lmdb, firm)) {
        work->dropped = firm < latest ? DROPPED_TO_FIRM_PINS : DROPPED_ALL;
        return drop_history(lmdb, firm);
    }
    if (work->dropped != DROPPED_ALL && has_history(lmdb, latest) &&
        (firm == latest || !work->was_full || !lmdb->capacity.grows)) {
        work->dropped = DROPPED_ALL;
        return drop_history(lmdb, latest);
    }
    work->dropped = DROPPED_NONE;
    return work_full(lmdb, work, cause);
}

/* Clear `full` if there is enough space again, and return an LMDB code. A member
 * must check this itself, because a cluster proposes no growing writes while a
 * store is full. */
static int
space_regain(struct lmdb *lmdb)
{
    uint64_t firm = kvs_engine_oldest_firm(&lmdb->base, lmdb->state.revision);
    int rc = lmdb->capacity.stale ? pages_recount(lmdb) : 0;

    if (rc == 0 && !lmdb_capacity_has_recovered(lmdb) &&
        has_history(lmdb, firm)) {
        rc = drop_history(lmdb, firm);
    }
    if (rc == 0 && lmdb_capacity_has_recovered(lmdb)) {
        lmdb_set_full(lmdb, false);
    }
    return rc == 0 && lmdb->capacity.stale ? ENOMEM : rc;
}

/* Empty the inactive tree, which holds a replaced store or an incomplete
 * snapshot. If this fails, the next snapshot or start retries. */
static void
drop_other_tree(struct lmdb *lmdb)
{
    const struct lmdb_tree *tree = &lmdb->file.trees[1 - lmdb->state.tree];
    MDB_txn *txn = NULL;
    MDB_stat stat = {.ms_entries = 0};

    if (mdb_txn_begin(lmdb->file.env, NULL, 0, &txn) != 0) {
        return;
    }
    if (mdb_stat(txn, tree->log, &stat) != 0 || stat.ms_entries == 0 ||
        lmdb_tree_drop(&lmdb->file, txn, &lmdb->state) != 0) {
        mdb_txn_abort(txn);
        return;
    }
    if (mdb_txn_commit(txn) == 0) {
        (void)lmdb_capacity_update(lmdb);
    }
}

/* -- the writer's loop ----------------------------------------------------- */

/* Apply writes through write-back, and set `*ret_any` if there were any.
 * Returns 0, ENOMEM, or an LMDB code that must stop the store. */
static int
work_write_back(struct lmdb *lmdb, struct work *work, bool *ret_any)
{
    uint64_t revision = lmdb->state.revision;
    struct lmdb_batch batch;
    int rc = lmdb_checkpoint_poll(lmdb);

    if (rc != 0) {
        return rc;
    }
    rc = lmdb_write_back(lmdb, &work->first, &batch);
    if (rc != 0) {
        lmdb_batch_put_back(&batch, &work->first);
        return rc;
    }
    if (lmdb->state.revision > revision) {
        kvs_engine_changed(&lmdb->base);
    }
    if (batch.first != NULL) {
        *ret_any = true;
        work_reset(work);
        work_complete(work, batch.first);
        (void)lmdb_checkpoint_begin(lmdb, false);
    }
    return 0;
}

/* Wait for a member's running checkpoint and start the next, so that a write
 * that didn't fit gets an empty memtable; lmdb_apply_committed() can't wait for
 * this. Returns false if the write needs a transaction, or if `*ret_rc` is an
 * error. */
static bool
work_checkpoint(struct lmdb *lmdb, int *ret_rc)
{
    if (!lmdb->options.externally_logged || !lmdb_checkpoint_pending(lmdb)) {
        return false;
    }
    *ret_rc = lmdb_checkpoint_wait(lmdb);
    return *ret_rc == 0 && lmdb_checkpoint_begin(lmdb, true);
}

/* Apply the first writes in an LMDB transaction, and queue them for completion.
 * Returns 0, ENOMEM, or an LMDB code that must stop the store. */
static int
work_some(struct lmdb *lmdb, struct work *work)
{
    unsigned tree = lmdb->state.tree;
    struct lmdb_batch batch;
    int rc = lmdb_batch_begin(lmdb, &batch);

    if (rc != 0) {
        return lmdb_is_full_error(rc) ? work_no_space(lmdb, work, rc) : rc;
    }
    /* A full member spares itself the remedies for each entry. */
    batch.urgent = work->urgent || (lmdb->full && is_committed(work->first));
    lmdb_batch_fill(lmdb, &batch, &work->first, work->n_max);
    if (batch.rc != 0 || batch.n_changes == 0) {
        mdb_txn_abort(batch.txn);
        rc = batch.rc;
    } else {
        rc = lmdb_batch_commit(lmdb, &batch, PRUNE_MAX);
    }
    if (rc != 0) {
        lmdb_batch_put_back(&batch, &work->first);
        return lmdb_is_full_error(rc) ? work_no_space(lmdb, work, rc) : rc;
    }
    if (batch.n_changes > 0) {
        kvs_engine_changed(&lmdb->base);
    }
    if (batch.state.tree != tree) {
        lmdb_gaps_open(&lmdb->gaps);
        drop_other_tree(lmdb);
    }
    work_complete(work, batch.first);
    work_reset(work);
    atomic_store(&lmdb->base.lacks_space, false);
    return lmdb->full && lmdb->options.externally_logged ? space_regain(lmdb)
                                                         : 0;
}

/* Wait for a write or another task, then take all queued writes. Returns false
 * if the engine is closing and no write is left. */
static bool
work_take(struct lmdb *lmdb, struct work *work)
{
    bool go_on;

    common_monitor_lock(&lmdb->monitor);
    while (lmdb->queue == NULL && !lmdb->closing &&
           !lmdb->checkpoint_requested &&
           !atomic_load(&lmdb->checkpoint.ended) && !work->idle) {
        work->idle =
            !common_monitor_wait(&lmdb->monitor, (uint32_t)work->wait_ms);
    }
    work->checkpoint_requested = lmdb->checkpoint_requested;
    lmdb->checkpoint_requested = false;
    work->first = lmdb->queue;
    lmdb->queue = NULL;
    lmdb->queue_tail = &lmdb->queue;
    go_on = work->first != NULL || !lmdb->closing;
    common_monitor_unlock(&lmdb->monitor);
    return go_on;
}

/* Do a background task: start or retry a checkpoint, or prune the history.
 * Returns 0, ENOMEM, or an LMDB code that must stop the store. */
static int
work_idle(struct lmdb *lmdb, struct work *work)
{
    bool progress = false;
    int rc = lmdb_checkpoint_poll(lmdb);

    if (rc != 0 || lmdb_checkpoint_begin(lmdb, work->checkpoint_requested) ||
        !work->idle || lmdb->checkpoint.running) {
        return rc;
    }
    if (lmdb->full && lmdb->options.externally_logged) {
        /* The disk may have more room now, or a reader may have released the
         * history. */
        rc = pages_recount(lmdb);
        rc = rc == 0 ? space_regain(lmdb) : rc;
        if (rc != 0) {
            return rc;
        }
    }
    if (lmdb->memtables.older == NULL &&
        (lmdb_checkpoint_pending(lmdb) ? lmdb->options.externally_logged
                                       : !lmdb_prune_pending(&lmdb->state))) {
        return 0; /* no task is due */
    }
    if (lmdb->memtables.older != NULL) { /* the last checkpoint failed */
        rc = lmdb_checkpoint_store(lmdb);
        work->prune_failed = rc != 0;
        return lmdb_is_full_error(rc) ? 0 : rc;
    }
    rc = prune_some(lmdb, 0, &progress);
    work->prune_failed = !progress;
    return rc;
}

/* Apply some writes, or do a background task if there are none. Returns 0,
 * ENOMEM, or an LMDB code that must stop the store. */
static int
work_do(struct lmdb *lmdb, struct work *work)
{
    bool done = false;
    int rc;

    if (work->first == NULL) {
        return work_idle(lmdb, work);
    }
    rc = work_write_back(lmdb, work, &done);
    return rc != 0 || done || work_checkpoint(lmdb, &rc) || rc != 0
               ? rc
               : work_some(lmdb, work);
}

/* Schedule the next background task. A member's changes bypass the queue, so
 * its writer must wake up regularly to check for them. */
static void
work_plan(struct lmdb *lmdb, struct work *work)
{
    bool stopped = lmdb->stopped[0] != '\0';
    bool pending = lmdb_checkpoint_pending(lmdb) && !stopped;

    work->idle = !pending && !stopped && !work->prune_failed &&
                 !work->no_memory && lmdb_prune_pending(&lmdb->state);
    work->wait_ms = lmdb->options.externally_logged ? LMDB_MEMBER_MS
                    : pending                       ? CHECKPOINT_MS
                                                    : NO_TASK_MS;
    if (lmdb->memtables.older != NULL) {
        /* A running checkpoint wakes the writer when it ends. One that failed
         * is retried after a delay. */
        work->wait_ms = lmdb->checkpoint.running ? NO_TASK_MS : CHECKPOINT_MS;
    } else if (work->no_memory) {
        work->wait_ms = CHECKPOINT_MS;
    } else if (lmdb->options.externally_logged && lmdb->full && !stopped) {
        work->wait_ms = FULL_CHECK_MS;
    } else if (lmdb->options.externally_logged &&
               lmdb->memtables.newer != NULL && lmdb->memtables.newer->used) {
        work->wait_ms = lmdb->memtables.newer->due_ms - common_monotonic_ms();
        work->wait_ms = work->wait_ms > 0 ? work->wait_ms : RETRY_MS;
    }
}

/* Stop the store after the error `rc`, and fail the writes. */
static void
work_stop(struct lmdb *lmdb, struct work *work, int rc)
{
    writer_stop(lmdb, rc);
    atomic_store(&lmdb->base.lacks_space, false);
    /* A member's log still has the writes, so their fate isn't in doubt. */
    fail_all(work, RPCRT_INTERNAL,
             lmdb->options.externally_logged ? lmdb->stopped
             : rc == ENOMEM ? "out of memory: this may be kept or not"
                            : "the disk failed: this may be kept or not");
}

/* Apply and complete all writes in `work`, or do one background task if there
 * are none. */
static void
work_all(struct lmdb *lmdb, struct work *work)
{
    bool go_on = true;
    int rc;

    while (go_on) {
        /* Count the retries after a lack of memory or space as one step. */
        if (!kvs_engine_lacks_memory(&lmdb->base) &&
            !kvs_engine_lacks_space(&lmdb->base)) {
            atomic_store(&lmdb->step_ms, common_monotonic_ms());
        }
        (void)pthread_mutex_lock(&lmdb->write_lock);
        rc = lmdb->stopped[0] != '\0' ? 0
             : lmdb->unmapped         ? ENOMEM
                                      : work_do(lmdb, work);
        if (rc == 0 && lmdb->unmapped && lmdb->stopped[0] == '\0') {
            rc = ENOMEM; /* a remapping failed during this step */
        }
        work->no_memory =
            rc == ENOMEM && !lmdb->unmapped && work_no_memory(lmdb, work);
        if (rc != 0 && !work->no_memory) {
            work_stop(lmdb, work, rc);
        } else if (lmdb->stopped[0] != '\0') {
            fail_all(work, RPCRT_UNAVAILABLE, "the store has stopped");
        }
        work->was_full = work->was_full && !lmdb_capacity_has_recovered(lmdb);
        go_on = work->first != NULL;
        work_plan(lmdb, work);
        (void)pthread_mutex_unlock(&lmdb->write_lock);
        if (!go_on || work->done != NULL) {
            atomic_store(&lmdb->step_ms, 0);
            atomic_store(&lmdb->base.n_memory_waits, 0);
        }
        if (work->no_space) {
            work->no_space = false;
            work_wait_for_space(lmdb, work);
        }
        if (work->done != NULL) {
            complete_all(work);
            drop_abandoned(work);
        }
    }
}

void *
lmdb_writer_main(void *arg)
{
    struct lmdb *lmdb = arg;
    struct work work = {.n_max = BATCH_MAX, .done_tail = &work.done};

    (void)pthread_mutex_lock(&lmdb->write_lock);
    drop_other_tree(lmdb);
    lmdb_gaps_open(&lmdb->gaps);
    lmdb->ready = true;
    work_plan(lmdb, &work);
    (void)pthread_mutex_unlock(&lmdb->write_lock);
    while (work_take(lmdb, &work)) {
        drop_abandoned(&work);
        work_all(lmdb, &work);
    }
    if (lmdb->stopped[0] == '\0' && !lmdb->unmapped &&
        (lmdb->journal.used || lmdb_checkpoint_pending(lmdb))) {
        (void)lmdb_journal_end(lmdb);
    }
    return NULL;
}
