/*
 * Writes changes into LMDB and prunes the history, inside a transaction. A new
 * version goes to the end of the log, and to the front of its key's versions in
 * the index. Pruning walks the log to find and remove the versions that no
 * readable revision needs.
 *
 * A snapshot is received into the inactive tree, over many transactions, and
 * the last one makes that tree active. Until then readers see the old store,
 * which also survives a crash: the partial snapshot is dropped at the next
 * start.
 */
#include "kv/lmdb/lmdb.h"

#include <errno.h>

int
lmdb_cursors_open(const struct lmdb_tree *tree, MDB_txn *txn,
                  struct lmdb_cursors *ret_cursors)
{
    int rc;

    *ret_cursors = (struct lmdb_cursors){NULL, NULL};
    rc = mdb_cursor_open(txn, tree->log, &ret_cursors->log);
    return rc == 0 ? mdb_cursor_open(txn, tree->index, &ret_cursors->index)
                   : rc;
}

void
lmdb_cursors_close(const struct lmdb_cursors *cursors)
{
    mdb_cursor_close(cursors->index);
    mdb_cursor_close(cursors->log);
}

/* -- pruning the history --------------------------------------------------- */

bool
lmdb_prune_pending(const struct kvs_state *state)
{
    return state->pruned.revision <= state->oldest_revision &&
           state->oldest_revision > 0;
}

/* Find the first log record at or after `*pos`, and set `*pos` to its position.
 * Returns an LMDB code. */
static int
record_find(MDB_cursor *log, struct kvs_log_pos *pos,
            struct kvs_slice *ret_record)
{
    uint8_t bytes[KVS_LOG_POS_SIZE];
    MDB_val pos_val = {sizeof(bytes), bytes};
    MDB_val record;
    int rc;

    kvs_log_pos_write(*pos, bytes);
    rc = mdb_cursor_get(log, &pos_val, &record, MDB_SET_RANGE);
    if (rc != 0) {
        return rc;
    }
    *ret_record = lmdb_slice(&record);
    return kvs_log_pos_read(lmdb_slice(&pos_val), pos) ? 0 : MDB_CORRUPTED;
}

/* Remove a key's newest version that is not newer than `revision`. With
 * `deleted_only`, remove it only if it is a deletion. Returns an LMDB code. */
static int
version_prune(const struct lmdb_cursors *cursors, struct kvs_slice key,
              uint64_t revision, bool deleted_only)
{
    uint8_t pointer_bytes[KVS_POINTER_SIZE];
    uint8_t pos_bytes[KVS_LOG_POS_SIZE];
    struct kvs_log_pos pos = {revision, 0};
    MDB_val key_val = lmdb_val(key);
    MDB_val pointer = {sizeof(pointer_bytes), pointer_bytes};
    MDB_val pos_val = {sizeof(pos_bytes), pos_bytes};
    MDB_val record;
    bool deleted = false;
    int rc;

    kvs_pointer_write(pos, false, pointer_bytes);
    rc = mdb_cursor_get(cursors->index, &key_val, &pointer, MDB_GET_BOTH_RANGE);
    if (rc == 0 && (!kvs_pointer_read(lmdb_slice(&pointer), &pos, &deleted) ||
                    (deleted_only && !deleted))) {
        return 0;
    }
    if (rc == 0) {
        rc = mdb_cursor_del(cursors->index, 0);
    }
    if (rc == 0) {
        kvs_log_pos_write(pos, pos_bytes);
        rc = mdb_cursor_get(cursors->log, &pos_val, &record, MDB_SET);
    }
    if (rc == 0) {
        rc = mdb_cursor_del(cursors->log, 0);
    }
    return rc == MDB_NOTFOUND ? 0 : rc;
}

/* Remove what a record at or before the oldest readable revision makes
 * obsolete: the previous version of its key, and the record itself if it is a
 * deletion. A damaged record is skipped, so its previous version stays, unused.
 * Returns an LMDB code. */
static int
record_prune(const struct lmdb_cursors *cursors, struct kvs_slice record,
             struct kvs_log_pos pos)
{
    uint8_t bytes[KVS_FULL_KEY_SIZE_MAX];
    struct kvs_entry entry;
    struct kvs_slice key;
    int rc = 0;

    if (!kvs_record_read(record, pos, true, &entry)) {
        return 0;
    }
    /* Copy the key, because removals may move the record. */
    key = kvs_slice_copy(bytes, entry.key);
    /* Version 1 has no predecessor: any earlier deletion has already been
     * removed. */
    if (entry.version != 1) {
        rc = version_prune(cursors, key, pos.revision - 1, false);
    }
    if (rc == 0 && entry.version == 0) {
        rc = version_prune(cursors, key, pos.revision, true);
    }
    return rc;
}

/* Remove obsolete versions, examining at most `n_max` log records. Returns an
 * LMDB code. */
static int
history_prune(const struct lmdb_file *file, MDB_txn *txn, uint64_t n_max,
              struct kvs_state *state)
{
    struct lmdb_cursors cursors;
    int rc;

    if (!lmdb_prune_pending(state) || n_max == 0) {
        return 0;
    }
    rc = lmdb_cursors_open(&file->trees[state->tree], txn, &cursors);
    while (rc == 0 && n_max-- > 0) {
        struct kvs_log_pos pos = state->pruned;
        struct kvs_slice record;

        rc = record_find(cursors.log, &pos, &record);
        if (rc == MDB_NOTFOUND ||
            (rc == 0 && pos.revision > state->oldest_revision)) {
            state->pruned = (struct kvs_log_pos){state->oldest_revision + 1, 0};
            rc = 0;
            break;
        }
        if (rc == 0) {
            rc = record_prune(&cursors, record, pos);
        }
        if (rc == 0) {
            state->pruned = (struct kvs_log_pos){pos.revision, pos.number + 1};
        }
    }
    lmdb_cursors_close(&cursors);
    return rc;
}

/* Commit, and return an LMDB code. ENOMEM means that nothing was committed. It
 * may come from writing or syncing the data pages. A retry is safe even then:
 * no meta page refers to them, and the retry writes all of its pages again.
 *
 * Only a failed write of the meta page leaves the outcome open. Detect that by
 * beginning a transaction, which LMDB then rejects. This allocates nothing. */
static int
txn_commit(const struct lmdb_file *file, MDB_txn *txn)
{
    MDB_txn *next = NULL;
    int rc = mdb_txn_commit(txn);

    if (rc == ENOMEM && mdb_txn_begin(file->env, NULL, 0, &next) != 0) {
        return MDB_PANIC;
    }
    mdb_txn_abort(next);
    return rc;
}

int
lmdb_txn_end(const struct lmdb_file *file, MDB_txn *txn, uint64_t n_prune,
             struct kvs_state *state, const struct kvs_mark *mark,
             struct lmdb_syncs *syncs)
{
    int rc = history_prune(file, txn, n_prune, state);
    int64_t started_us;

    if (rc == 0) {
        rc = lmdb_state_put(file, txn, state);
    }
    if (rc == 0) {
        rc = lmdb_mark_put(file, txn, mark);
    }
    if (rc != 0) {
        mdb_txn_abort(txn);
        return rc;
    }
    started_us = kvs_now_us(CLOCK_MONOTONIC);
    rc = txn_commit(file, txn);
    if (syncs != NULL) {
        lmdb_sync_end(syncs, started_us);
    }
    return rc;
}

/* -- new versions ---------------------------------------------------------- */

static int
index_put(const struct lmdb_cursors *cursors, const struct kvs_entry *entry,
          struct kvs_log_pos pos)
{
    uint8_t bytes[KVS_POINTER_SIZE];
    MDB_val pointer = {sizeof(bytes), bytes};
    MDB_val key = lmdb_val(entry->key);

    kvs_pointer_write(pos, entry->version == 0, bytes);
    return mdb_cursor_put(cursors->index, &key, &pointer, 0);
}

/* Put a record into the log, and return an LMDB code. With MDB_RESERVE, only
 * allocate its space and point `record` at it. */
static int
log_put(const struct lmdb_cursors *cursors, struct kvs_log_pos pos,
        unsigned flags, MDB_val *record)
{
    uint8_t bytes[KVS_LOG_POS_SIZE];
    MDB_val pos_val = {sizeof(bytes), bytes};

    kvs_log_pos_write(pos, bytes);
    return mdb_cursor_put(cursors->log, &pos_val, record, flags);
}

static int
entry_put(const struct lmdb_cursors *cursors, const struct kvs_entry *entry,
          struct kvs_log_pos pos, unsigned flags)
{
    MDB_val record = {kvs_record_size(entry), NULL};
    int rc = log_put(cursors, pos, MDB_RESERVE | flags, &record);

    if (rc != 0) {
        return rc;
    }
    kvs_record_write(entry, pos, record.mv_data);
    return index_put(cursors, entry, pos);
}

int
lmdb_apply(const struct lmdb_file *file, MDB_txn *txn,
           const struct kvs_plan *plan, const struct kvs_state *state)
{
    const struct kvs_entry *change = plan->changes;
    struct kvs_log_pos pos = {0, 0};
    struct lmdb_cursors cursors;
    int rc = lmdb_cursors_open(&file->trees[state->tree], txn, &cursors);

    for (; rc == 0 && change != NULL; change = change->next, pos.number++) {
        if (change->mod_revision != pos.revision) {
            pos = (struct kvs_log_pos){change->mod_revision, 0};
        }
        rc = entry_put(&cursors, change, pos, MDB_APPEND);
    }
    lmdb_cursors_close(&cursors);
    return rc;
}

/* -- memtables ------------------------------------------------------------- */

/* Return true if no readable revision can see `version`, because `newer` has
 * replaced it. Deletions are kept, because pruning them removes the key's older
 * versions from LMDB: see record_prune(). */
static bool
is_obsolete(const struct lmdb_version *version,
            const struct lmdb_version *newer, uint64_t oldest_revision)
{
    return newer != NULL && newer->pos.revision <= oldest_revision &&
           version->entry.version > 0 &&
           kvs_slice_equal(newer->entry.key, version->entry.key);
}

/* Fill the index in key order and the log in revision order, so that each page
 * is copied only once. */
int
lmdb_apply_memtable(const struct lmdb_tree *tree, MDB_txn *txn,
                    struct lmdb_memtable *memtable, uint64_t oldest_revision)
{
    const struct lmdb_version *newer = NULL;
    struct lmdb_version *version;
    struct lmdb_cursors cursors;
    int rc = lmdb_cursors_open(tree, txn, &cursors);
    size_t i;

    lmdb_memtable_order(memtable);
    for (version = atomic_load(&memtable->first[0]); version != NULL && rc == 0;
         version = atomic_load(&version->next[0])) {
        version->obsolete = is_obsolete(version, newer, oldest_revision);
        rc = version->obsolete
                 ? 0
                 : index_put(&cursors, &version->entry, version->pos);
        newer = version;
    }
    for (i = 0; i < memtable->n_versions && rc == 0; i++) {
        MDB_val record = lmdb_val(memtable->log[i]->record);

        rc =
            memtable->log[i]->obsolete
                ? 0
                : log_put(&cursors, memtable->log[i]->pos, MDB_APPEND, &record);
    }
    lmdb_cursors_close(&cursors);
    return rc;
}

/* -- receiving a snapshot -------------------------------------------------- */

int
lmdb_tree_drop(const struct lmdb_file *file, MDB_txn *txn,
               const struct kvs_state *state)
{
    const struct lmdb_tree *tree = &file->trees[1 - state->tree];
    int rc = mdb_drop(txn, tree->log, 0);

    return rc == 0 ? mdb_drop(txn, tree->index, 0) : rc;
}

/* Find the first unused log position in `revision`, and return an LMDB code. A
 * snapshot arrives in key order, so the keys of one revision are spread over
 * it. */
static int
pos_find(MDB_cursor *log, uint64_t revision, struct kvs_log_pos *ret_pos)
{
    struct kvs_log_pos last = {revision + 1, 0};
    struct kvs_slice ignored;
    MDB_val val;
    MDB_val record;
    int rc = record_find(log, &last, &ignored);

    *ret_pos = (struct kvs_log_pos){revision, 0};
    rc = mdb_cursor_get(log, &val, &record, rc == 0 ? MDB_PREV : MDB_LAST);
    if (rc == 0 && kvs_log_pos_read(lmdb_slice(&val), &last) &&
        last.revision == revision) {
        ret_pos->number = last.number + 1;
    }
    return rc == MDB_NOTFOUND ? 0 : rc;
}

static int
tree_fill(const struct lmdb_tree *tree, MDB_txn *txn,
          const struct kvs_entry *entry)
{
    struct lmdb_cursors cursors;
    int rc = lmdb_cursors_open(tree, txn, &cursors);

    for (; rc == 0 && entry != NULL; entry = entry->next) {
        struct kvs_log_pos pos;

        rc = pos_find(cursors.log, entry->mod_revision, &pos);
        if (rc == 0) {
            rc = entry_put(&cursors, entry, pos, 0);
        }
    }
    lmdb_cursors_close(&cursors);
    return rc;
}

int
lmdb_tree_step(const struct lmdb_file *file, MDB_txn *txn,
               const struct kvs_snapshot_step *step, struct kvs_state *state)
{
    const struct kvs_header *header = &step->header;

    switch (step->kind) {
    case KVS_SNAPSHOT_BEGIN:
        return lmdb_tree_drop(file, txn, state);
    case KVS_SNAPSHOT_ENTRIES:
        return tree_fill(&file->trees[1 - state->tree], txn, step->entries);
    case KVS_SNAPSHOT_END:
        *state = (struct kvs_state){.epoch = header->epoch,
                                    .revision = header->revision,
                                    .oldest_revision = header->revision,
                                    .pruned = {header->revision + 1, 0},
                                    .tree = 1 - state->tree};
        memcpy(state->store_id, header->store_id, sizeof(state->store_id));
        return lmdb_restore_end(file, txn);
    }
    return 0;
}
