/*
 * Reads keys and the log from one LMDB transaction, merged with the memtables.
 * The index points to records in the log, and each record is verified against
 * its checksum.
 */
#include "kv/lmdb/lmdb.h"

/* The state of a running scan. */
struct scan {
    struct lmdb_view *view;
    const struct kvs_scan *request;
    struct common_error *error;
    MDB_cursor *keys;     /* steps from key to key */
    MDB_cursor *versions; /* searches the versions of one key */
    bool alive;           /* the last key existed, or may have */
    bool ended;           /* the visitor has stopped the scan */
};

/* Read the entry that an index pointer leads to, leaving `ret_entry` unchanged
 * for a deletion. Returns DATA_LOSS if the record is missing or damaged. */
static enum rpcrt_code
entry_get(const struct scan *scan, struct kvs_slice key,
          struct kvs_slice pointer, struct kvs_entry *ret_entry)
{
    uint8_t bytes[KVS_LOG_POS_SIZE];
    MDB_val pos_val = {sizeof(bytes), bytes};
    MDB_val record;
    struct kvs_log_pos pos;
    bool deleted;
    int rc;

    if (!kvs_pointer_read(pointer, &pos, &deleted)) {
        return common_error_set(scan->error, RPCRT_DATA_LOSS,
                                "an index entry is damaged");
    }
    if (deleted) {
        return RPCRT_OK;
    }
    kvs_log_pos_write(pos, bytes);
    rc = mdb_get(scan->view->txn, scan->view->tree->log, &pos_val, &record);
    if (rc != 0 && rc != MDB_NOTFOUND) {
        return lmdb_error(scan->error, rc, "read");
    }
    if (rc == MDB_NOTFOUND ||
        !kvs_record_read(lmdb_slice(&record), pos, scan->request->keys_only,
                         ret_entry) ||
        !kvs_slice_equal(ret_entry->key, key)) {
        return common_error_set(
            scan->error, RPCRT_DATA_LOSS, "what revision %llu wrote is %s",
            (unsigned long long)pos.revision,
            rc == MDB_NOTFOUND ? "missing" : "damaged: wrong checksum");
    }
    return RPCRT_OK;
}

/* Read a key from LMDB at the scan's revision. The entry's `version` is 0 if
 * the key didn't exist. */
static enum rpcrt_code
stored_get(const struct scan *scan, struct kvs_slice key,
           struct kvs_entry *ret_entry)
{
    uint8_t bytes[KVS_POINTER_SIZE];
    MDB_val key_val = lmdb_val(key);
    MDB_val pointer = {sizeof(bytes), bytes};
    int rc;

    ret_entry->version = 0;
    if (scan->versions == NULL) {
        /* The latest version needs no cursor, because it is the key's first
         * value. */
        rc = mdb_get(scan->view->txn, scan->view->tree->index, &key_val,
                     &pointer);
    } else {
        kvs_pointer_write((struct kvs_log_pos){scan->request->revision, 0},
                          false, bytes);
        rc = mdb_cursor_get(scan->versions, &key_val, &pointer,
                            MDB_GET_BOTH_RANGE);
    }
    if (rc != 0) {
        return rc == MDB_NOTFOUND ? RPCRT_OK
                                  : lmdb_error(scan->error, rc, "read");
    }
    return entry_get(scan, key, lmdb_slice(&pointer), ret_entry);
}

/* Visit a key if it existed at the scan's revision. `stored` means that no
 * memtable has the key. Returns OK or the read error. */
static enum rpcrt_code
visit_key(struct scan *scan, struct kvs_slice key, bool stored)
{
    const struct kvs_scan *request = scan->request;
    const struct lmdb_version *memtable =
        stored ? NULL
               : lmdb_memtables_find(scan->view->memtables, key,
                                     request->revision);
    const struct kvs_entry *entry;
    struct kvs_entry found;

    if (memtable == NULL && stored_get(scan, key, &found) != RPCRT_OK) {
        if (!request->lenient || scan->error->code != RPCRT_DATA_LOSS) {
            return scan->error->code;
        }
        scan->error->code = RPCRT_OK;
        scan->alive = true; /* a damaged key may exist */
        return RPCRT_OK;
    }
    entry = memtable == NULL ? &found : &memtable->entry;
    scan->alive = entry->version > 0;
    scan->ended = scan->alive && !request->visit(request->arg, entry);
    return RPCRT_OK;
}

/* -- merging LMDB and the memtables ---------------------------------------- */

/* Move to the first key in LMDB from `bound` on, or in a reverse scan to the last
 * one before it. Returns an LMDB code, which is MDB_NOTFOUND if there is none. */
static int
key_seek(const struct scan *scan, struct kvs_slice bound, MDB_val *key)
{
    MDB_val data;
    int rc;

    *key = lmdb_val(bound);
    rc = mdb_cursor_get(scan->keys, key, &data, MDB_SET_RANGE);
    if (!scan->request->reverse || (rc != 0 && rc != MDB_NOTFOUND)) {
        return rc;
    }
    return mdb_cursor_get(scan->keys, key, &data,
                          rc == 0 ? MDB_PREV_NODUP : MDB_LAST);
}

static bool
key_inside(const struct scan *scan, struct kvs_slice key)
{
    return scan->request->reverse
               ? kvs_slice_compare(key, scan->request->span.first) >= 0
               : kvs_slice_compare(key, scan->request->span.end) < 0;
}

/* The position of a scan: its next key in LMDB, and its next key in the
 * memtables. */
struct pos {
    MDB_val key;
    int rc; /* MDB_NOTFOUND: LMDB has no more keys */
    const struct lmdb_version *memtable;
};

/* Position a scan as if its span began, or in reverse ended, at `bound`. */
static void
pos_seek(const struct scan *scan, struct kvs_slice bound, struct pos *pos)
{
    pos->rc = key_seek(scan, bound, &pos->key);
    pos->memtable = lmdb_memtables_next(scan->view->memtables, bound, true,
                                        scan->request->reverse);
}

/* Return which key the scan reaches first: a negative number for LMDB's, a
 * positive number for the memtables', or 0 if they are equal. */
static int
pos_order(const struct scan *scan, const struct pos *pos)
{
    int order;

    if (pos->memtable == NULL || pos->rc != 0) {
        return pos->memtable == NULL ? -1 : 1;
    }
    order = kvs_slice_compare(lmdb_slice(&pos->key), pos->memtable->entry.key);
    return scan->request->reverse ? -order : order;
}

/* Advance past the key that comes first, given the result of pos_order(). */
static void
pos_next(const struct scan *scan, struct pos *pos, int order)
{
    MDB_cursor_op step =
        scan->request->reverse ? MDB_PREV_NODUP : MDB_NEXT_NODUP;
    MDB_val data;

    if (order <= 0) {
        pos->rc = mdb_cursor_get(scan->keys, &pos->key, &data, step);
    }
    if (order >= 0) {
        pos->memtable =
            lmdb_memtables_next(scan->view->memtables, pos->memtable->entry.key,
                                false, scan->request->reverse);
    }
}

/* -- skipping deleted keys ------------------------------------------------- */

/* The number of consecutive deleted keys that is worth recording as a gap. */
#define STREAK_MIN 64u

struct streak {
    size_t n;
    struct lmdb_bound
        start; /* the gap's bound on the side that the scan left */
};

/* Return true if a scan can use gaps, which apply only to the latest state. */
static bool
streak_applies(const struct scan *scan)
{
    return scan->view->gaps != NULL &&
           scan->request->revision == scan->view->base.header.revision;
}

/* Set `ret_bound` to the side of `key` at which the scan arrives. */
static void
bound_before(const struct scan *scan, struct kvs_slice key,
             struct lmdb_bound *ret_bound)
{
    lmdb_bound_set(ret_bound, key);
    if (scan->request->reverse) {
        ret_bound->bytes[ret_bound->size++] = 0;
    }
}

/* End a streak of deleted keys before `key`, or with NULL where the span ends.
 * Record it as a gap if it is long enough. */
static void
streak_end(const struct scan *scan, struct streak *streak,
           const struct kvs_slice *key)
{
    const struct kvs_scan *request = scan->request;

    if (streak->n >= STREAK_MIN) {
        struct kvs_slice start = lmdb_bound_slice(&streak->start);
        struct kvs_slice stop =
            request->reverse ? request->span.first : request->span.end;
        struct lmdb_bound bound;

        if (key != NULL) {
            bound_before(scan, *key, &bound);
            stop = lmdb_bound_slice(&bound);
        }
        lmdb_gaps_note(scan->view->gaps, scan->view->gaps_store,
                       request->revision, request->reverse ? stop : start,
                       request->reverse ? start : stop);
    }
    streak->n = 0;
}

/* Add a deleted key to the streak, and search the known gaps once in STREAK_MIN
 * keys. Returns true if `pos` has jumped over a gap. */
static bool
streak_add(const struct scan *scan, struct streak *streak, struct kvs_slice key,
           struct pos *pos)
{
    const struct lmdb_view *view = scan->view;
    struct lmdb_bound bound;

    if (streak->n == 0) {
        bound_before(scan, key, &streak->start);
    }
    if (streak->n++ % STREAK_MIN != 0 ||
        !lmdb_gaps_find(view->gaps, view->gaps_store, scan->request->revision,
                        key, scan->request->reverse, &bound)) {
        return false;
    }
    pos_seek(scan, lmdb_bound_slice(&bound), pos);
    return true;
}

static enum rpcrt_code
scan_keys(struct scan *scan)
{
    const struct kvs_span *span = &scan->request->span;
    struct pos pos;
    struct streak streak = {.n = 0};

    lmdb_memtable_order(scan->view->memtables.newer);
    lmdb_memtable_order(scan->view->memtables.older);
    pos_seek(scan, scan->request->reverse ? span->end : span->first, &pos);
    while (pos.rc == 0 || (pos.rc == MDB_NOTFOUND && pos.memtable != NULL)) {
        int order = pos_order(scan, &pos);
        struct kvs_slice key =
            order <= 0 ? lmdb_slice(&pos.key) : pos.memtable->entry.key;

        if (!key_inside(scan, key)) {
            break;
        }
        if (visit_key(scan, key, order < 0) != RPCRT_OK) {
            return scan->error->code;
        }
        if (scan->alive) {
            streak_end(scan, &streak, &key);
        } else if (streak_applies(scan) &&
                   streak_add(scan, &streak, key, &pos)) {
            continue;
        }
        if (scan->ended) {
            return RPCRT_OK;
        }
        pos_next(scan, &pos, order);
    }
    if (pos.rc != 0 && pos.rc != MDB_NOTFOUND) {
        return lmdb_error(scan->error, pos.rc, "read");
    }
    streak_end(scan, &streak, NULL);
    return RPCRT_OK;
}

static enum rpcrt_code
view_scan(struct kvs_view *base, const struct kvs_scan *request,
          struct common_error *ret_error)
{
    struct lmdb_view *view = (struct lmdb_view *)(void *)base;
    struct scan scan = {.view = view, .request = request, .error = ret_error};
    enum rpcrt_code code;
    int rc;

    if (request->span.one && request->revision == base->header.revision) {
        return visit_key(&scan, request->span.first, false);
    }
    rc = mdb_cursor_open(view->txn, view->tree->index, &scan.versions);
    if (rc == 0) {
        rc = mdb_cursor_open(view->txn, view->tree->index, &scan.keys);
    }
    view->no_memory |= lmdb_is_shortage(rc);
    code = rc != 0             ? lmdb_error(ret_error, rc, "read")
           : request->span.one ? visit_key(&scan, request->span.first, false)
                               : scan_keys(&scan);
    mdb_cursor_close(scan.keys);
    mdb_cursor_close(scan.versions);
    return code;
}

/* -- the log --------------------------------------------------------------- */

/* The state of a read of the log. */
struct walk {
    struct kvs_log *log;
    uint64_t revision; /* the revision being visited */
    size_t visited;    /* record bytes visited so far */
    bool ended;        /* stopped by the visitor or by `bytes_max` */
};

/* Move to a version's `revision`, and return true if the walk continues.
 * `bytes_max` is checked only between revisions. */
static bool
walk_enter(struct walk *walk, uint64_t revision)
{
    if (revision != walk->revision) {
        walk->log->upto = walk->revision;
        walk->revision = revision;
        walk->ended = walk->visited >= walk->log->bytes_max;
    }
    return !walk->ended;
}

static void
walk_visit(struct walk *walk, const struct kvs_entry *entry, size_t size)
{
    walk->ended = !walk->log->visit(walk->log->arg, entry);
    walk->visited += size;
}

/* Visit the records in LMDB's log after `log->after`. Returns OK or the read
 * error. */
static enum rpcrt_code
walk_stored(struct walk *walk, MDB_cursor *cursor,
            struct common_error *ret_error)
{
    uint8_t bytes[KVS_LOG_POS_SIZE];
    struct kvs_log_pos pos = {walk->log->after + 1, 0};
    MDB_val pos_val = {sizeof(bytes), bytes};
    struct kvs_entry entry;
    MDB_val record;
    int rc;

    kvs_log_pos_write(pos, bytes);
    rc = mdb_cursor_get(cursor, &pos_val, &record, MDB_SET_RANGE);
    while (rc == 0 && kvs_log_pos_read(lmdb_slice(&pos_val), &pos)) {
        if (!walk_enter(walk, pos.revision)) {
            return RPCRT_OK;
        }
        if (!kvs_record_read(lmdb_slice(&record), pos, false, &entry)) {
            return common_error_set(ret_error, RPCRT_DATA_LOSS,
                                    "what revision %llu wrote is damaged",
                                    (unsigned long long)pos.revision);
        }
        walk_visit(walk, &entry, record.mv_size);
        if (walk->ended) {
            return RPCRT_OK;
        }
        rc = mdb_cursor_get(cursor, &pos_val, &record, MDB_NEXT);
    }
    return rc == MDB_NOTFOUND
               ? RPCRT_OK
               : lmdb_error(ret_error, rc == 0 ? MDB_CORRUPTED : rc, "read");
}

/* Visit those of a memtable's first `n` versions that are newer than the walk's
 * revision. The writer may be adding more, which are not on disk yet.
 * `memtable` may be NULL if `n` is 0. */
static void
walk_memtable(struct walk *walk, const struct lmdb_memtable *memtable, size_t n)
{
    size_t i = lmdb_memtable_count(memtable, n, walk->revision);

    for (; i < n && !walk->ended; i++) {
        const struct lmdb_version *version = memtable->log[i];

        if (walk_enter(walk, version->pos.revision)) {
            walk_visit(walk, &version->entry, version->record.size);
        }
    }
}

enum rpcrt_code
lmdb_view_log(const struct lmdb_view *view, struct kvs_log *log,
              struct common_error *ret_error)
{
    const struct lmdb_memtable *first = lmdb_memtables_first(view->memtables);
    const struct lmdb_memtable *older = view->memtables.older;
    struct walk walk = {.log = log, .revision = log->after};
    MDB_cursor *cursor = NULL;
    enum rpcrt_code code = RPCRT_OK;

    if (first == NULL || log->after < first->id.revision) {
        int rc = mdb_cursor_open(view->txn, view->tree->log, &cursor);

        if (rc != 0) {
            return lmdb_error(ret_error, rc, "read");
        }
        code = walk_stored(&walk, cursor, ret_error);
        mdb_cursor_close(cursor);
    }
    if (code == RPCRT_OK) {
        walk_memtable(&walk, older, older == NULL ? 0 : older->n_versions);
        walk_memtable(&walk, view->memtables.newer, view->n_newer);
    }
    if (code == RPCRT_OK && !walk.ended) {
        log->upto = view->base.header.revision;
    }
    return code;
}

void
lmdb_header(const struct kvs_state *state, struct kvs_header *ret_header)
{
    *ret_header =
        (struct kvs_header){.epoch = state->epoch, .revision = state->revision};
    memcpy(ret_header->store_id, state->store_id, sizeof(state->store_id));
}

void
lmdb_view_init(struct lmdb_view *view, const struct lmdb_file *file,
               MDB_txn *txn, const struct kvs_state *state)
{
    *view = (struct lmdb_view){.tree = &file->trees[state->tree], .txn = txn};
    view->base.scan = view_scan;
    view->base.oldest_revision = state->oldest_revision;
    lmdb_header(state, &view->base.header);
}
