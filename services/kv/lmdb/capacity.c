/*
 * Reserves disk space, and decides whether a write fits. A commit must not run
 * out of disk halfway. So space is allocated (posix_fallocate) before LMDB's
 * map grows into it: the map fills up instead of the disk, and LMDB aborts the
 * transaction cleanly. Part of the space is reserved for deletions, so that a
 * full store can be emptied.
 *
 * Estimates are in pages. An estimate that is too low costs an aborted batch.
 */
#include "kv/lmdb/lmdb.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>

#define RESERVE_BYTES_MAX (UINT64_C(16) << 20)
/* The largest reserve for a cluster member, which must also apply changes that
 * were proposed before the store filled up. */
#define MEMBER_RESERVE_BYTES_MAX (UINT64_C(32) << 20)
/* The least space to allocate ahead, in bytes: see pages_ahead(). */
#define GROW_BYTES_MIN (UINT64_C(16) << 20)
/* The pages that every commit needs: the path to the state record, the free
 * list, and the roots. */
#define PAGES_BATCH 48u
/* The new pages for one put: on the paths to its key and to the end of the log,
 * which the keys of a batch partly share. */
#define PAGES_PUT 2u
#define PAGES_SPAN 6u
/* The pages for pruning one log record, which takes up to two removals. */
#define PAGES_PRUNE 4u
/* A change is estimated to fill TIMES_NEW times its size, plus BYTES_NEW bytes,
 * of new pages. The factor allows for pages that are half full. */
#define BYTES_NEW 160u
#define TIMES_NEW 3u
/* The assumed number of index pointers per page, for keys whose versions have
 * their own pages. */
#define POINTERS_PAGE 64u
/* The limit on the space allocated ahead for a transaction with many
 * changes. */
#define GATHER_BYTES_MAX (UINT64_C(64) << 20)
/* For memtables, allocate WRITE_BACK_TIMES the pages of recent transactions
 * ahead, up to this limit. A change that doesn't fit would stall the
 * writers. */
#define WRITE_BACK_BYTES_MAX (UINT64_C(128) << 20)
#define WRITE_BACK_TIMES 3u
/* Replaces GATHER_BYTES_MAX and WRITE_BACK_BYTES_MAX for a cluster member,
 * whose transactions are larger. */
#define MEMBER_BYTES_MAX (UINT64_C(1) << 30)
/* The step by which the store exceeds its limit, for acknowledged changes that
 * don't fit. */
#define EXCEED_BYTES (UINT64_C(8) << 20)
/* Such changes wait up to 5 s for a disk that rejects writes. */
#define DISK_WAIT_MS 50
#define DISK_WAITS_MAX 100u
/* The size of the page header that precedes a large record, in bytes. */
#define PAGE_HEAD 16u
/* The bytes that a deletion needs in the log and the index, besides its key.
 * The deletions in one range are adjacent, and share pages. */
#define BYTES_DELETE 96u

static uint64_t
pages_of(const struct lmdb_file *file, uint64_t bytes)
{
    return (bytes + file->page_size - 1) / file->page_size;
}

/* Return true if the address space has room for `n` more pages. */
static bool
can_map(const struct lmdb_file *file, uint64_t n)
{
    size_t size = (size_t)(n * file->page_size);
    void *map = mmap(NULL, size, PROT_READ, MAP_SHARED, file->fd, 0);

    return map != MAP_FAILED && munmap(map, size) == 0;
}

/* Map the file at its previous size, because LMDB drops the old map before it
 * makes the new one. The caller holds `map_lock`, which is released while
 * waiting for memory. */
static void
map_restore(struct lmdb *lmdb)
{
    uint64_t size = lmdb->capacity.page_end * lmdb->file.page_size;
    struct common_error error;
    bool go_on = true;

    while (go_on) {
        lmdb->unmapped =
            lmdb_file_map_again(&lmdb->file, size, &error) != RPCRT_OK;
        if (!lmdb->unmapped || error.code != RPCRT_RESOURCE_EXHAUSTED) {
            return;
        }
        (void)pthread_rwlock_unlock(&lmdb->map_lock);
        go_on = lmdb_wait_for_memory(lmdb);
        (void)pthread_rwlock_wrlock(&lmdb->map_lock);
    }
}

/* Resize LMDB's map to `page_end` pages, blocking readers during that time.
 * Returns an LMDB code. */
static int
remap(struct lmdb *lmdb, uint64_t page_end)
{
    int rc;

    if (lmdb->ready &&
        !can_map(&lmdb->file, page_end - lmdb->capacity.page_end)) {
        return ENOMEM;
    }
    (void)pthread_rwlock_wrlock(&lmdb->map_lock);
    rc = mdb_env_set_mapsize(lmdb->file.env,
                             (size_t)(page_end * lmdb->file.page_size));
    lmdb->unmapped = rc != 0;
    if (rc == ENOMEM && lmdb->ready) {
        map_restore(lmdb);
    }
    (void)pthread_rwlock_unlock(&lmdb->map_lock);
    if (rc == 0) {
        lmdb->capacity.page_end = page_end;
    }
    return rc;
}

/* Allocate disk space for `n` pages, starting at page `from`. Returns 0 or an
 * errno. */
static int
disk_allocate(const struct lmdb *lmdb, uint64_t from, uint64_t n)
{
    uint64_t page_size = lmdb->file.page_size;
    int rc;

    do {
        rc = posix_fallocate(lmdb->file.fd, (off_t)(from * page_size),
                             (off_t)(n * page_size));
    } while (rc == EINTR);
    return rc;
}

uint64_t
lmdb_page_next(const struct lmdb_file *file)
{
    MDB_envinfo info;

    (void)mdb_env_info(file->env, &info);
    return (uint64_t)info.me_last_pgno + 1;
}

int
lmdb_free_read(MDB_txn *txn, uint64_t *ret_free, uint64_t *ret_pending)
{
    MDB_cursor *cursor = NULL;
    MDB_val key;
    MDB_val pages;
    int rc = mdb_cursor_open(txn, 0, &cursor);

    *ret_free = 0;
    *ret_pending = 0;
    while (rc == 0 &&
           (rc = mdb_cursor_get(cursor, &key, &pages, MDB_NEXT)) == 0) {
        size_t id = 0;
        size_t n = 0;

        /* In LMDB's free list, the key is the transaction that freed the pages,
         * and the value begins with their count. */
        if (key.mv_size == sizeof(id) && pages.mv_size >= sizeof(n)) {
            memcpy(&id, key.mv_data, sizeof(id));
            memcpy(&n, pages.mv_data, sizeof(n));
        }
        *(id < mdb_txn_id(txn) ? ret_free : ret_pending) += n;
    }
    mdb_cursor_close(cursor);
    return rc == MDB_NOTFOUND ? 0 : rc;
}

static uint64_t
larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static uint64_t
lesser(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* Return the estimated pages for a transaction with these changes. */
static uint64_t
pages_taken(const struct lmdb *lmdb, const struct lmdb_usage *usage)
{
    const struct lmdb_capacity *capacity = &lmdb->capacity;
    uint64_t together = lesser(usage->n_changes, capacity->n_leaves) +
                        lesser(usage->n_changes, capacity->n_branches) +
                        pages_of(&lmdb->file, usage->bytes);

    return PAGES_BATCH + lesser(usage->pages, together);
}

/* Return the pages to allocate for the next batch, besides the reserve. The
 * larger the index, the more leaves a transaction with many changes copies. */
static uint64_t
pages_ahead(const struct lmdb *lmdb)
{
    const struct lmdb_capacity *capacity = &lmdb->capacity;
    bool member = lmdb->options.externally_logged;
    uint64_t gather = member ? MEMBER_BYTES_MAX : GATHER_BYTES_MAX;
    uint64_t write_back = member ? MEMBER_BYTES_MAX : WRITE_BACK_BYTES_MAX;
    uint64_t ahead =
        larger(pages_of(&lmdb->file, GROW_BYTES_MIN), capacity->page_next / 8);

    ahead = larger(
        ahead, lesser(4 * capacity->n_leaves, pages_of(&lmdb->file, gather)));
    return larger(ahead, lesser(WRITE_BACK_TIMES * capacity->n_taken,
                                pages_of(&lmdb->file, write_back)));
}

/* Count the pages of the index, and with `free_too` also the free pages.
 * Returns an LMDB code. */
static int
pages_count(struct lmdb *lmdb, bool free_too)
{
    struct lmdb_capacity *capacity = &lmdb->capacity;
    const struct lmdb_tree *tree = &lmdb->file.trees[lmdb->state.tree];
    MDB_txn *txn = NULL;
    MDB_stat index;
    int rc = mdb_txn_begin(lmdb->file.env, NULL, MDB_RDONLY, &txn);

    if (rc == 0) {
        rc = mdb_stat(txn, tree->index, &index);
    }
    if (rc == 0 && free_too) {
        rc = lmdb_free_read(txn, &capacity->free_pages,
                            &capacity->pending_pages);
    }
    mdb_txn_abort(txn);
    if (rc == 0) {
        /* LMDB's statistics omit the subtrees of keys with many versions, so
         * add a page for every POINTERS_PAGE entries. */
        capacity->n_branches = index.ms_branch_pages;
        capacity->n_leaves =
            index.ms_leaf_pages + index.ms_entries / POINTERS_PAGE;
    }
    return rc;
}

uint64_t
lmdb_disk_free(const struct lmdb_file *file)
{
    struct statvfs disk;

    return fstatvfs(file->fd, &disk) == 0
               ? (uint64_t)disk.f_bavail * disk.f_frsize
               : 0;
}

uint64_t
lmdb_file_size(const struct lmdb_file *file)
{
    struct stat stat;

    return fstat(file->fd, &stat) == 0 ? (uint64_t)stat.st_size : 0;
}

bool
lmdb_is_unlinked(const struct lmdb_file *file)
{
    struct stat on_disk;
    struct stat ours;
    char path[4096];

    (void)snprintf(path, sizeof(path), "%.4000s/data.mdb", file->directory);
    if (fstat(file->fd, &ours) != 0) {
        return false;
    }
    return stat(path, &on_disk) != 0
               ? errno == ENOENT || errno == ENOTDIR
               : on_disk.st_dev != ours.st_dev || on_disk.st_ino != ours.st_ino;
}

/* Return how many more pages the store may take from the disk, leaving
 * `disk_keep_free` bytes. */
static uint64_t
pages_available(const struct lmdb *lmdb)
{
    uint64_t kept = lmdb->options.disk_keep_free;
    uint64_t left = lmdb_disk_free(&lmdb->file);

    if (kept == 0) {
        return UINT64_MAX; /* no limit but a full disk */
    }
    return left > kept ? (left - kept) / lmdb->file.page_size : 0;
}

/* Grow the map to `wanted` pages beyond those in use, or as far as the disk and
 * the size limit allow. Returns an LMDB code, which is 0 for a full disk. */
static int
grow(struct lmdb *lmdb, uint64_t wanted)
{
    struct lmdb_capacity *capacity = &lmdb->capacity;
    uint64_t page_end = capacity->page_next + wanted;
    uint64_t step;

    page_end = lesser(page_end, capacity->page_end_max);
    if (page_end <= capacity->page_end) {
        return 0;
    }
    step = lesser(page_end - capacity->page_end, pages_available(lmdb));
    for (; step > 0; step /= 2) {
        int rc = disk_allocate(lmdb, capacity->page_end, step);

        if (!lmdb_is_full_error(rc)) {
            return rc == 0 ? remap(lmdb, capacity->page_end + step) : rc;
        }
    }
    return 0;
}

/* Return the number of allocated pages that were never used. Pages that
 * lmdb_capacity_exceed() added beyond the size limit don't count. */
static uint64_t
pages_unused(const struct lmdb *lmdb)
{
    const struct lmdb_capacity *capacity = &lmdb->capacity;
    uint64_t page_end = lesser(capacity->page_end, capacity->page_end_max);

    return page_end > capacity->page_next ? page_end - capacity->page_next : 0;
}

/* Return `rc`, unless it is a shortage that leaves the store usable. In that
 * case set `stale` and return 0. */
static int
shortage_absorb(struct lmdb *lmdb, int rc)
{
    if (!lmdb_is_shortage(rc) || lmdb->unmapped) {
        return rc;
    }
    lmdb->capacity.stale = true;
    return 0;
}

/* Pause for a disk that rejects writes although it grants space: a larger map
 * wouldn't help. Returns false if that has gone on for too long. */
static bool
disk_wait(struct lmdb_capacity *capacity)
{
    const struct timespec pause = {.tv_nsec = DISK_WAIT_MS * 1000000L};

    if (capacity->n_disk_waits == DISK_WAITS_MAX) {
        return false;
    }
    capacity->n_disk_waits++;
    (void)nanosleep(&pause, NULL);
    return true;
}

bool
lmdb_capacity_is_at_margin(const struct lmdb *lmdb)
{
    return pages_available(lmdb) < pages_of(&lmdb->file, EXCEED_BYTES);
}

bool
lmdb_capacity_exceed(struct lmdb *lmdb, int cause)
{
    uint64_t page_end = lmdb->capacity.page_end;
    uint64_t n = pages_of(&lmdb->file, EXCEED_BYTES);
    int rc;

    if (!lmdb_is_full_error(cause)) {
        return false;
    }
    rc = disk_allocate(lmdb, page_end, n);
    if (rc == 0 && cause != MDB_MAP_FULL) {
        return disk_wait(&lmdb->capacity);
    }
    if (rc == 0) {
        rc = remap(lmdb, page_end + n);
    }
    (void)shortage_absorb(lmdb, rc);
    return rc == 0;
}

bool
lmdb_capacity_overdraw(struct lmdb *lmdb)
{
    struct lmdb_capacity *capacity = &lmdb->capacity;
    uint64_t n = capacity->wanted + pages_of(&lmdb->file, EXCEED_BYTES);

    if (capacity->wanted == 0 || capacity->page_end < capacity->page_end_max) {
        return false;
    }
    if (capacity->overdraft == 0) {
        lmdb_warn(lmdb, "the store exceeds its --map-size, to keep up with its "
                        "cluster: delete something, or restart it with more");
    }
    if (capacity->page_next > capacity->page_end_max) {
        n += capacity->page_next - capacity->page_end_max;
    }
    capacity->overdraft += n;
    capacity->reserve_pages += n;
    capacity->page_end_max += n;
    return true;
}

int
lmdb_capacity_update(struct lmdb *lmdb)
{
    struct lmdb_capacity *capacity = &lmdb->capacity;
    uint64_t ahead;
    uint64_t least;
    int rc;

    capacity->stale = false;
    rc = shortage_absorb(lmdb, pages_count(lmdb, false));
    if (rc != 0) {
        return rc;
    }
    capacity->page_next = lmdb_page_next(&lmdb->file);
    capacity->n_taken = larger(pages_taken(lmdb, &capacity->usage),
                               capacity->n_taken - capacity->n_taken / 8);
    capacity->usage = capacity->write_back;
    capacity->free_pages = 0;
    ahead = pages_ahead(lmdb);
    least = capacity->reserve_pages +
            larger(ahead / 2, capacity->wanted + PAGES_BATCH);
    if (pages_unused(lmdb) >= least) {
        return 0;
    }
    rc = shortage_absorb(
        lmdb, grow(lmdb, larger(capacity->reserve_pages + ahead, least)));
    if (rc == 0 && pages_unused(lmdb) < least) {
        rc = shortage_absorb(lmdb, pages_count(lmdb, true));
    }
    return rc;
}

/* Return the file's size in pages, capped at the size limit, but no less than
 * the pages in use. */
static uint64_t
pages_present(const struct lmdb *lmdb)
{
    return larger(lmdb_page_next(&lmdb->file),
                  lesser(lmdb_file_size(&lmdb->file) / lmdb->file.page_size,
                         lmdb->capacity.page_end_max));
}

/* Allocate the file from its beginning, because LMDB may have left holes, and
 * shrink the map to the file's size. */
enum rpcrt_code
lmdb_capacity_init(struct lmdb *lmdb, struct common_error *ret_error)
{
    struct lmdb_capacity *capacity = &lmdb->capacity;
    uint64_t reserve =
        lesser(lmdb->file.map_size_max / 8, lmdb->options.externally_logged
                                                ? MEMBER_RESERVE_BYTES_MAX
                                                : RESERVE_BYTES_MAX);
    uint64_t pages;
    int rc;

    capacity->reserve_pages = reserve / lmdb->file.page_size;
    capacity->page_end_max = lmdb->file.map_size_max / lmdb->file.page_size;
    capacity->page_next_at_open = lmdb_page_next(&lmdb->file);
    pages = pages_present(lmdb);
    rc = disk_allocate(lmdb, 0, pages);
    if (rc == 0 || lmdb_is_full_error(rc)) {
        /* Even with holes and a full disk, the store is still readable. */
        rc = remap(lmdb, pages);
    }
    if (rc == 0) {
        rc = lmdb_capacity_update(lmdb);
    }
    return rc == 0 ? RPCRT_OK
                   : lmdb_error(ret_error, rc, "make room in data.mdb");
}

/* Return the pages that the current batch has left after `usage`. */
static uint64_t
pages_left(const struct lmdb *lmdb, const struct lmdb_usage *usage)
{
    uint64_t all = lmdb->capacity.free_pages + pages_unused(lmdb);
    uint64_t pages = pages_taken(lmdb, usage);

    return all > pages ? all - pages : 0;
}

/* Return the pages that a growing write must leave. Scattered free pages can't hold a large
 * record, so it may go beyond the size limit and leave them free. Such pages count against the
 * free ones, or the store would never fill up. */
static uint64_t
pages_kept(const struct lmdb_capacity *capacity)
{
    uint64_t limit =
        larger(capacity->page_end_max, capacity->page_next_at_open);

    return capacity->reserve_pages + larger(capacity->page_next, limit) - limit;
}

bool
lmdb_capacity_has_contiguous(const struct lmdb *lmdb)
{
    return lmdb->capacity.usage.contiguous <= pages_unused(lmdb);
}

bool
lmdb_capacity_is_half_used(const struct lmdb *lmdb)
{
    const struct lmdb_capacity *capacity = &lmdb->capacity;

    return pages_left(lmdb, &capacity->usage) <
           pages_kept(capacity) + pages_taken(lmdb, &capacity->usage);
}

bool
lmdb_capacity_has_recovered(const struct lmdb *lmdb)
{
    const struct lmdb_capacity *capacity = &lmdb->capacity;

    return pages_left(lmdb, &capacity->usage) >
           pages_kept(capacity) +
               (capacity->reserve_pages - capacity->overdraft) / 4;
}

/* Return the pages for those of a plan's records that span several pages, which
 * must be contiguous. */
static uint64_t
pages_contiguous(const struct lmdb *lmdb, const struct kvs_plan *plan)
{
    const struct kvs_entry *change = plan->changes;
    uint64_t pages = 0;

    for (; change != NULL; change = change->next) {
        uint64_t bytes = kvs_record_size(change) + PAGE_HEAD;

        pages +=
            bytes > lmdb->file.page_size ? pages_of(&lmdb->file, bytes) : 0;
    }
    return pages;
}

/* Add a plan to `usage`, and return the pages that the plan needs on its
 * own. */
static uint64_t
usage_add(const struct lmdb *lmdb, const struct kvs_plan *plan,
          struct lmdb_usage *usage)
{
    uint64_t n_puts = plan->n_changes - plan->n_deletes;
    uint64_t pages = n_puts * PAGES_PUT + plan->n_spans * PAGES_SPAN +
                     pages_of(&lmdb->file, plan->bytes) +
                     pages_of(&lmdb->file, 2 * BYTES_DELETE * plan->n_deletes);

    usage->pages += pages;
    usage->n_changes += plan->n_changes;
    usage->bytes += TIMES_NEW * plan->bytes + BYTES_NEW * plan->n_changes;
    usage->contiguous += pages_contiguous(lmdb, plan);
    return pages;
}

bool
lmdb_capacity_claim(struct lmdb *lmdb, const struct kvs_plan *plan)
{
    struct lmdb_capacity *capacity = &lmdb->capacity;
    uint64_t kept = plan->grows ? pages_kept(capacity) : 0;
    struct lmdb_usage usage = capacity->usage;
    uint64_t pages = usage_add(lmdb, plan, &usage);

    capacity->grows = plan->grows;
    if (pages_left(lmdb, &usage) <= kept) {
        capacity->wanted = pages;
        return false;
    }
    capacity->wanted = 0;
    capacity->usage = usage;
    return true;
}

int
lmdb_capacity_claim_memtables(struct lmdb *lmdb)
{
    const struct lmdb_memtable *memtables[] = {lmdb->memtables.older,
                                               lmdb->memtables.newer};
    struct kvs_plan all = {.n_changes = 0};
    size_t i;
    int rc;

    for (i = 0; i < 2; i++) {
        if (memtables[i] != NULL) {
            all.n_changes += memtables[i]->n_versions;
            all.bytes += memtables[i]->size;
        }
    }
    if (lmdb_capacity_claim(lmdb, &all)) {
        return 0;
    }
    rc = lmdb_capacity_update(lmdb);
    (void)usage_add(lmdb, &all, &lmdb->capacity.usage);
    return rc;
}

uint64_t
lmdb_capacity_prune_limit(struct lmdb *lmdb, uint64_t n)
{
    const struct lmdb_capacity *capacity = &lmdb->capacity;
    uint64_t possible = pages_left(lmdb, &capacity->usage) / PAGES_PRUNE;

    return lesser(n, larger(possible, capacity->n_prune_max));
}

/* Records that are pruned together were mostly written together, and need far
 * fewer pages than the estimate for each. So raise the limit after a success,
 * and reset it after a failure. */
void
lmdb_capacity_record_prune(struct lmdb *lmdb, uint64_t n, bool fitted)
{
    lmdb->capacity.n_prune_max =
        fitted ? larger(lmdb->capacity.n_prune_max, 2 * n) : 0;
}
