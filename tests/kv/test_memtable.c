/*
 * The log of an LMDB store as a reader sees it while the writer adds to the memtable. A version
 * is in the memtable before it is on disk, and nobody may see it until then.
 */
#include "kv/lmdb/lmdb.h"

#include <criterion/criterion.h>

#define VERSIONS 50000u

static struct lmdb_memtable *
memtable_new(void)
{
    static const struct lmdb_memtable_size room = {
        .versions_max = VERSIONS, .bytes_max = (size_t)VERSIONS * 64};
    struct lmdb_memtable *memtable =
        lmdb_memtable_new(&room, (struct lmdb_journal_id){1, 0});

    cr_assert_not_null(memtable);
    return memtable;
}

/* Fill a memtable, with one version for each revision. */
static void *
fill(void *memtable)
{
    struct kvs_entry change = {.key = kvs_slice_text("key"), .version = 1};
    const struct kvs_plan plan = {.changes = &change, .n_changes = 1};

    do {
        change.mod_revision++;
    } while (lmdb_memtable_add(memtable, &plan));
    return NULL;
}

static bool
note(void *last, const struct kvs_entry *change)
{
    *(uint64_t *)last = change->mod_revision;
    return true;
}

/* The revision of the last change in the log of a view at a revision; 0: there is none. */
static uint64_t
last_change(struct lmdb_memtable *memtable, size_t revision)
{
    const struct lmdb_view view = {.base.header.revision = revision,
                                   .memtables.newer = memtable,
                                   .n_newer = revision};
    uint64_t last = 0;
    struct kvs_log log = {.after = revision == 0 ? 0 : revision - 1,
                          .bytes_max = SIZE_MAX,
                          .visit = note,
                          .arg = &last};
    struct common_error error;

    return lmdb_view_log(&view, &log, &error) == RPCRT_OK ? last : UINT64_MAX;
}

/* The writer's count of versions may change between any two instructions of a reader. So the
 * log depends only on the view's own count, whatever the writer's is. */
Test(memtable, log_of_a_view_ignores_the_count_of_the_writer)
{
    struct lmdb_memtable *memtable = memtable_new();
    size_t count;

    (void)fill(memtable);
    for (count = 0; count <= 20; count++) {
        atomic_store(&memtable->n_versions, count);
        cr_expect_eq(last_change(memtable, 10), 10, "with %zu", count);
    }
    atomic_store(&memtable->n_versions, VERSIONS);
    lmdb_memtable_release(memtable);
}

/* The same with a real writer: a watcher never gets a change that is newer than its header. */
Test(memtable, log_of_a_view_ends_at_its_revision_beside_a_writer,
     .timeout = 60)
{
    struct lmdb_memtable *memtable = memtable_new();
    pthread_t writer;
    size_t revision;
    uint64_t last;

    cr_assert_eq(pthread_create(&writer, NULL, fill, memtable), 0);
    do {
        revision = atomic_load(&memtable->n_versions);
        last = last_change(memtable, revision);
    } while (last == revision && revision < VERSIONS);
    cr_assert_eq(pthread_join(writer, NULL), 0);
    cr_expect_eq(last, revision, "revision %zu has a change of revision %llu",
                 revision, (unsigned long long)last);
    lmdb_memtable_release(memtable);
}
