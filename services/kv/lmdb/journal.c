/*
 * Creates and removes the journal, and replays it after a crash: its changes
 * are read into memtables, and then written to LMDB. batch.c appends to the
 * journal.
 */
#include "kv/lmdb/lmdb.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define JOURNALS 2u
#define FILE_SIZE ((size_t)JOURNALS * LMDB_JOURNAL_SIZE)

static void
path_make(const struct lmdb *lmdb, char ret_path[4096])
{
    (void)snprintf(ret_path, 4096, "%s/journal", lmdb->file.directory);
}

static void
journal_remove(const struct lmdb *lmdb)
{
    char path[4096];

    path_make(lmdb, path);
    (void)unlink(path);
}

/* Commit the journal's seed to LMDB, together with any memtables; 0 means no
 * journal. Returns an LMDB code. */
static int
journal_note(struct lmdb *lmdb, uint64_t seed)
{
    struct lmdb_batch batch;
    int rc = lmdb_batch_begin(lmdb, &batch);

    if (rc != 0) {
        return rc;
    }
    rc = lmdb_journal_put(&lmdb->file, batch.txn, seed);
    if (rc != 0) {
        mdb_txn_abort(batch.txn);
        return rc;
    }
    return lmdb_batch_commit(lmdb, &batch, 0);
}

int
lmdb_journal_begin(struct lmdb *lmdb)
{
    struct lmdb_journal *journal = &lmdb->journal;
    char path[4096];
    int rc;

    if (journal->used || journal->off) {
        return 0;
    }
    path_make(lmdb, path);
    rc = lmdb_in_place_allocate(lmdb->file.directory, path, FILE_SIZE,
                                &journal->fd);
    if (lmdb_is_shortage(rc)) {
        return 0;
    }
    if (rc != 0) {
        journal->off = true;
        lmdb_warn(lmdb, "there can be no journal: writes take longer");
        return 0;
    }
    journal->seed = lmdb_journal_seed();
    rc = journal_note(lmdb, journal->seed);
    journal->used = rc == 0;
    journal->off = rc != 0 && rc != ENOMEM;
    if (rc != 0) {
        (void)close(journal->fd);
    }
    /* Keep the file after other errors: LMDB may have committed the seed, and
     * the next start would then need the file. */
    if (lmdb_is_full_error(rc) || (rc == ENOMEM && !lmdb->unmapped)) {
        journal_remove(lmdb);
        return 0;
    }
    return rc;
}

int
lmdb_journal_end(struct lmdb *lmdb)
{
    int rc;

    do {
        rc = journal_note(lmdb, 0);
    } while (lmdb_capacity_exceed(lmdb, rc));
    if (rc == 0) {
        journal_remove(lmdb);
    }
    return rc;
}

/* -- crash recovery -------------------------------------------------------- */

static struct kvs_slice
journal_of(const uint8_t *bytes, unsigned index)
{
    return (struct kvs_slice){bytes + index * (size_t)LMDB_JOURNAL_SIZE,
                              LMDB_JOURNAL_SIZE};
}

/* Read the whole journal file into `*ret_bytes`, which the caller frees.
 * Returns DATA_LOSS if the file is missing. */
static enum rpcrt_code
journal_load(const struct lmdb *lmdb, struct common_error *ret_error,
             uint8_t **ret_bytes)
{
    char path[4096];
    int rc;
    int fd;

    path_make(lmdb, path);
    fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) {
        return errno != ENOENT
                   ? lmdb_error(ret_error, errno, "open journal")
                   : common_error_set(ret_error, RPCRT_DATA_LOSS,
                                      "the file 'journal' is missing: it has "
                                      "the last changes");
    }
    *ret_bytes = calloc(1, FILE_SIZE);
    rc = *ret_bytes == NULL ? ENOMEM
                            : lmdb_in_place_read(fd, *ret_bytes, FILE_SIZE, 0);
    (void)close(fd);
    /* Accept a short file: the bytes that a crash lost stay zero. */
    return rc == 0 || rc == ENODATA ? RPCRT_OK
                                    : lmdb_error(ret_error, rc, "read journal");
}

/* Add a frame's changes to the newer memtable, and advance the state. Returns
 * an LMDB code. */
static int
frame_replay(struct lmdb *lmdb, const struct lmdb_frame *frame)
{
    struct kvs_slice versions = frame->versions;
    struct kvs_pool pool = {.blocks = NULL};
    const struct kvs_memory memory = kvs_pool_memory(&pool);
    struct kvs_plan plan = {.tail = &plan.changes};
    int rc = 0;

    while (rc == 0 && versions.size > 0) {
        struct kvs_entry *entry = memory.alloc(memory.arg, sizeof(*entry));
        struct kvs_log_pos pos;

        if (entry == NULL) {
            rc = ENOMEM;
        } else if (!lmdb_version_read(&versions, &pos, entry)) {
            rc = MDB_CORRUPTED;
        } else {
            *plan.tail = entry;
            plan.tail = &entry->next;
        }
    }
    kvs_plan_sum(&plan);
    if (rc == 0 && !lmdb_memtable_add(lmdb->memtables.newer, &plan)) {
        rc = ENOMEM;
    }
    kvs_pool_reset(&pool);
    lmdb->state.epoch = frame->state.epoch;
    lmdb->state.revision = frame->state.revision;
    lmdb->state.oldest_revision = frame->state.oldest_revision;
    return rc;
}

/* Replay a journal that follows the current state into a new memtable. Returns
 * DATA_LOSS if the journal is damaged. */
static enum rpcrt_code
journal_replay(struct lmdb *lmdb, const uint8_t *bytes, unsigned index,
               uint64_t seed, struct common_error *ret_error)
{
    /* These limits are large enough for a full journal. */
    static const struct lmdb_memtable_size limits = {
        .versions_max = LMDB_JOURNAL_SIZE / KVS_RECORD_HEAD_SIZE,
        .bytes_max = LMDB_JOURNAL_SIZE};
    const struct lmdb_journal_id id = {seed, lmdb->state.revision};
    enum lmdb_frame_kind kind = LMDB_FRAME_NONE;
    struct lmdb_frame frame = {.next = 0};
    int rc = 0;

    lmdb->memtables.older = lmdb->memtables.newer;
    lmdb->memtables.newer = lmdb_memtable_new(&limits, id);
    if (lmdb->memtables.newer == NULL) {
        return common_error_no_memory(ret_error);
    }
    lmdb->memtables.newer->used = true;
    while (rc == 0 &&
           (kind = lmdb_frame_read(journal_of(bytes, index), frame.next, id,
                                   &frame)) == LMDB_FRAME_VALID) {
        rc = frame_replay(lmdb, &frame);
    }
    if (rc != 0) {
        return lmdb_error(ret_error, rc, "take over the journal");
    }
    return kind == LMDB_FRAME_NONE
               ? RPCRT_OK
               : common_error_set(ret_error, RPCRT_DATA_LOSS,
                                  "the file 'journal' is damaged at byte %zu",
                                  index * (size_t)LMDB_JOURNAL_SIZE +
                                      frame.next);
}

/* Replay the journal that follows LMDB's state, and then the journal that
 * follows the first. A journal is begun only when its base revision is on disk,
 * so a missing base revision means DATA_LOSS. */
static enum rpcrt_code
journals_replay(struct lmdb *lmdb, const uint8_t *bytes, uint64_t seed,
                struct common_error *ret_error)
{
    uint64_t revisions[JOURNALS];
    unsigned index;
    unsigned i;

    for (i = 0; i < JOURNALS; i++) {
        revisions[i] = lmdb_frame_latest(journal_of(bytes, i), seed);
    }
    index = revisions[1] == lmdb->state.revision;
    for (i = 0; i < JOURNALS; i++, index = 1 - index) {
        if (revisions[index] > lmdb->state.revision) {
            return common_error_set(
                ret_error, RPCRT_DATA_LOSS,
                "the file 'journal' is damaged: revision %llu is missing",
                (unsigned long long)lmdb->state.revision + 1);
        }
        if (revisions[index] == lmdb->state.revision &&
            journal_replay(lmdb, bytes, index, seed, ret_error) != RPCRT_OK) {
            return ret_error->code;
        }
    }
    return RPCRT_OK;
}

enum rpcrt_code
lmdb_recover(struct lmdb *lmdb, struct common_error *ret_error)
{
    uint64_t seed = lmdb->file.journal_seed;
    uint8_t *bytes = NULL;
    enum rpcrt_code code;
    int rc;

    if (seed == 0) {
        journal_remove(lmdb);
        return RPCRT_OK;
    }
    code = journal_load(lmdb, ret_error, &bytes);
    if (code == RPCRT_OK) {
        code = journals_replay(lmdb, bytes, seed, ret_error);
    }
    free(bytes);
    if (code != RPCRT_OK) {
        return code;
    }
    rc = lmdb_capacity_claim_memtables(lmdb);
    if (rc == 0 && lmdb_checkpoint_pending(lmdb)) {
        rc = lmdb_checkpoint_store(lmdb);
    }
    if (rc == 0) {
        rc = lmdb_journal_end(lmdb);
    }
    return rc == 0 ? RPCRT_OK
                   : lmdb_error(ret_error, rc, "take over the journal");
}
