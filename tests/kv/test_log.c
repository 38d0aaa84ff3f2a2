/*
 * What every engine shows of its log and of all spaces at once, and how it
 * takes what another one shows: the ground of watches, replicas and snapshots.
 */
#include "tests/kv/engines.h"

#include "kv/store/model.h"

#include <stdio.h>
#include <stdlib.h>

/* What was visited, as text: "1:a=1 2:b" (deleted) ... */
struct seen {
    char text[4096];
    size_t length;
    unsigned n_max; /* end after so many; 0: never */
    unsigned n;
};

static bool
see(void *arg, const struct kvs_entry *entry)
{
    struct seen *seen = arg;
    const char *key = memchr(entry->key.data, 0, entry->key.size);
    int key_size;

    cr_assert_not_null(key);
    key++;
    key_size = (int)(entry->key.size -
                     (size_t)((const uint8_t *)key - entry->key.data));
    seen->length += (size_t)snprintf(
        seen->text + seen->length, sizeof(seen->text) - seen->length,
        "%s%llu:%.*s%s%.*s", seen->length == 0 ? "" : " ",
        (unsigned long long)entry->mod_revision, key_size, key,
        entry->version == 0 ? "" : "=", (int)entry->value.size,
        entry->value.size == 0 ? "" : (const char *)entry->value.data);
    seen->n++;
    return seen->n != seen->n_max;
}

static const char *
log_of(struct store *store, uint64_t after, size_t bytes_max, uint64_t *upto)
{
    static struct seen seen;
    struct kvs_log log = {
        .after = after, .bytes_max = bytes_max, .visit = see, .arg = &seen};
    struct common_error error;
    struct kvs_header header;

    seen = (struct seen){.n = 0};
    if (kvs_engine_log(store->engine, &log, &error, &header) != RPCRT_OK) {
        return rpcrt_code_name(error.code);
    }
    *upto = log.upto;
    return seen.text;
}

/* Two keys at one revision. */
static void
put_two(struct store *store, const char *a, const char *b)
{
    struct kvs_op ops[] = {{.kind = KVS_OP_PUT, .key = kvs_slice_text(a)},
                           {.kind = KVS_OP_PUT, .key = kvs_slice_text(b)}};
    const struct kvs_txn txn = {.then = {ops, 2}};
    struct kvs_write write;

    cr_assert_eq(store_write(store, &txn, &write), RPCRT_OK);
}

ENGINE_TEST_WITH(shows_its_log_in_order, 4, TEST_SIZE)
{
    uint64_t upto = 99;

    cr_expect_str_eq(log_of(store, 0, 1000, &upto), "");
    cr_expect_eq(upto, 0);
    store_put(store, "a", "1");
    put_two(store, "b", "c");
    store_delete(store, "a", NULL);
    store_put(store, "b", "4");
    cr_expect_str_eq(log_of(store, 0, 1000, &upto),
                     "1:a=1 2:b= 2:c= 3:a 4:b=4");
    cr_expect_eq(upto, 4);
    cr_expect_str_eq(log_of(store, 2, 1000, &upto), "3:a 4:b=4");
    cr_expect_str_eq(log_of(store, 4, 1000, &upto), "");
    cr_expect_eq(upto, 4);
    cr_expect_str_eq(log_of(store, 5, 1000, &upto), "OUT_OF_RANGE");
    store_put(store, "b", "5");
    cr_expect_str_eq(log_of(store, 0, 1000, &upto), "OUT_OF_RANGE");
    cr_expect_str_eq(log_of(store, 1, 1000, &upto),
                     "2:b= 2:c= 3:a 4:b=4 5:b=5");
}

ENGINE_TEST(ends_a_part_of_the_log_behind_a_whole_revision)
{
    uint64_t upto;

    store_put(store, "a", "1");
    put_two(store, "b", "c");
    store_put(store, "d", "3");
    cr_expect_str_eq(log_of(store, 1, 1, &upto), "2:b= 2:c=");
    cr_expect_eq(upto, 2);
    cr_expect_str_eq(log_of(store, 2, 1, &upto), "3:d=3");
    cr_expect_eq(upto, 3);
}

ENGINE_TEST_WITH(keeps_its_log_through_a_long_history, 300, TEST_SIZE)
{
    char expected[64];
    uint64_t upto;
    unsigned i;

    for (i = 1; i <= 700; i++) {
        (void)snprintf(expected, sizeof(expected), "%u", i);
        cr_assert_eq(store_put(store, "key", expected), i);
    }
    for (i = 400; i < 700; i++) {
        (void)snprintf(expected, sizeof(expected), "%u:key=%u", i + 1, i + 1);
        cr_assert_str_eq(log_of(store, i, 1, &upto), expected);
    }
    cr_expect_str_eq(log_of(store, 399, 1, &upto), "OUT_OF_RANGE");
}

static void
count_change(void *arg)
{
    atomic_uint *n = arg;

    atomic_fetch_add(n, 1);
}

ENGINE_TEST(tells_that_something_has_changed)
{
    atomic_uint n = 0;
    struct kvs_engine *engine = store->engine;

    kvs_engine_on_change(engine, count_change, &n);
    store_put(store, "a", "1");
    cr_expect_geq(atomic_load(&n), 1);
    atomic_store(&n, 0);
    store_value(store, "a", 0);
    store_delete(store, "x", NULL);
    cr_expect_eq(atomic_load(&n), 0);
    kvs_engine_on_change(engine, NULL, NULL);
}

/* -- compaction ------------------------------------------------------------ */

static enum rpcrt_code
compact(struct store *store, uint64_t revision)
{
    struct common_error error;
    struct kvs_header header;

    return kvs_engine_compact(store->engine, revision, &error, &header);
}

ENGINE_TEST(forgets_history_when_told_so)
{
    const struct kvs_range before = {.revision = 2};
    unsigned i;

    for (i = 0; i < 5; i++) {
        store_put(store, "a", "x");
    }
    cr_expect_eq(compact(store, 3), RPCRT_OK);
    cr_expect_eq(store_status(store).oldest_revision, 3);
    cr_expect_str_eq(store_list(store, "a", NULL, &before), "OUT_OF_RANGE");
    cr_expect_str_eq(store_value(store, "a", 3), "x");
    cr_expect_eq(compact(store, 2), RPCRT_OK);
    cr_expect_eq(store_status(store).oldest_revision, 3);
    cr_expect_eq(compact(store, 6), RPCRT_OUT_OF_RANGE);
    cr_expect_eq(store_status(store).header.revision, 5);
}

ENGINE_TEST_WITH(keeps_a_revision_that_is_needed, 2, TEST_SIZE)
{
    _Atomic uint64_t *pin;

    store_put(store, "a", "1");
    store_put(store, "a", "2");
    pin = kvs_engine_pin(store->engine, 1);
    cr_assert_not_null(pin);
    store_put(store, "a", "3");
    store_put(store, "a", "4");
    store_put(store, "a", "5");
    cr_expect_str_eq(store_value(store, "a", 1), "1");
    kvs_engine_unpin(pin);
    store_put(store, "a", "6");
    cr_expect_eq(store_status(store).oldest_revision, 4);
}

/* -- changes of another store -----------------------------------------------
 */

/* More than any client could ask for in one write. */
#define REVISIONS 10000u

/* Take all revisions up to one from another store, or what calls itself so. */
static enum rpcrt_code
replicate(struct store *store, const struct kvs_header *header,
          struct kvs_entry *entries)
{
    struct kvs_revisions next = {.revision = header->revision,
                                 .entries = entries};
    struct common_error error;
    struct kvs_header now;

    memcpy(next.store_id, header->store_id, sizeof(next.store_id));
    return kvs_engine_replicate_wait(store->engine, &next, &error, &now);
}

ENGINE_TEST_WITH(takes_many_revisions_at_once, REVISIONS, UINT64_C(1) << 30)
{
    static struct kvs_entry entries[REVISIONS];
    static char keys[REVISIONS][32];
    struct kvs_header header = store_status(store).header;
    unsigned i;

    for (i = 0; i < REVISIONS; i++) {
        /* The name of the namespace ends with a zero. */
        int n =
            snprintf(keys[i], sizeof(keys[i]), "%s%c%05u", store->space, 0, i);

        entries[i] = (struct kvs_entry){
            .key = {(const uint8_t *)keys[i], (size_t)n},
            .create_revision = i + 1,
            .mod_revision = i + 1,
            .version = 1,
            .next = i + 1 < REVISIONS ? &entries[i + 1] : NULL};
    }
    header.revision = REVISIONS;
    cr_assert_eq(replicate(store, &header, entries), RPCRT_OK);
    cr_expect_eq(store_status(store).header.revision, REVISIONS);
    cr_expect_eq(store_status(store).oldest_revision, 0);
    cr_expect_str_eq(store_value(store, "00000", 1), "");
}

/* -- snapshots ------------------------------------------------------------- */

/* Entries for a snapshot, in memory of the store that takes them. */
struct copying {
    struct kvs_memory memory;
    struct kvs_entry *first;
    struct kvs_entry **tail;
};

static bool
copy_entry(void *arg, const struct kvs_entry *entry)
{
    struct copying *copying = arg;
    const struct kvs_memory *memory = &copying->memory;
    struct kvs_entry *copy = memory->copy(memory->arg, entry, sizeof(*entry));

    cr_assert_not_null(copy);
    copy->next = NULL;
    copy->key.data =
        memory->copy(memory->arg, entry->key.data, entry->key.size);
    copy->value.data =
        memory->copy(memory->arg, entry->value.data, entry->value.size);
    *copying->tail = copy;
    copying->tail = &copy->next;
    return true;
}

/* All that a store has, as of its latest revision. */
static struct kvs_header
take_snapshot(struct store *store, struct copying *ret_copying)
{
    static const uint8_t last = 0xff;
    struct kvs_scan scan = {.span = {{NULL, 0}, {&last, 1}, false},
                            .visit = copy_entry,
                            .arg = ret_copying};
    struct common_error error;
    struct kvs_header header;

    *ret_copying = (struct copying){.memory = store_memory(store)};
    ret_copying->tail = &ret_copying->first;
    cr_assert_eq(kvs_engine_scan(store->engine, &scan, &error, &header),
                 RPCRT_OK, "%s", error.text);
    return header;
}

static enum rpcrt_code
step(struct store *store, enum kvs_snapshot_kind kind,
     struct kvs_entry *entries, const struct kvs_header *header)
{
    struct kvs_snapshot_step next = {.kind = kind, .entries = entries};
    struct common_error error;

    if (header != NULL) {
        next.header = *header;
    }
    return kvs_engine_replace(store->engine, &next, &error);
}

ENGINE_TEST(takes_the_place_of_another_store_by_a_snapshot)
{
    struct copying copying;
    struct kvs_header header;
    const struct kvs_range all = {.limit = 0};
    const struct kvs_entry *entry;
    uint64_t upto;

    STORE(other, &kvs_memory_engine, TEST_HISTORY, TEST_SIZE);
    store_put(&other, "a", "1");
    put_two(&other, "c", "b");
    store_put(&other, "a", "3");
    store_put(&other, "gone", "");
    store_delete(&other, "gone", NULL);
    header = take_snapshot(&other, &copying);

    store_put(store, "old", "x");
    cr_expect_eq(step(store, KVS_SNAPSHOT_ENTRIES, NULL, NULL),
                 store->ops->immediate ? RPCRT_FAILED_PRECONDITION : RPCRT_OK);
    cr_assert_eq(step(store, KVS_SNAPSHOT_BEGIN, NULL, NULL), RPCRT_OK);
    cr_assert_eq(step(store, KVS_SNAPSHOT_ENTRIES, copying.first, NULL),
                 RPCRT_OK);
    cr_expect_str_eq(store_list(store, "", store_open_end, &all), "old=x");
    cr_assert_eq(step(store, KVS_SNAPSHOT_END, NULL, &header), RPCRT_OK);
    cr_expect_str_eq(store_list(store, "", store_open_end, &all), "a=3 b= c=");
    entry = store_get(store, "a", 0);
    cr_expect_eq(entry->version, 2);
    cr_expect_eq(entry->mod_revision, 3);
    auto status = store_status(store);
    cr_expect_str_eq(status.header.store_id, header.store_id);
    cr_expect_eq(store_status(store).header.revision, 5);
    cr_expect_str_eq(log_of(store, 4, 1, &upto), "OUT_OF_RANGE");
    cr_expect_eq(store_put(store, "a", "6"), 6);
    cr_expect_str_eq(log_of(store, 5, 1, &upto), "6:a=6");
    cr_expect_eq(store_delete(store, "a", "c"), 2);
    cr_expect_str_eq(store_list(store, "", store_open_end, &all), "c=");
    if (!store->ops->immediate) {
        store_reopen(store);
        cr_expect_str_eq(store_list(store, "", store_open_end, &all), "c=");
        cr_expect_eq(store_status(store).header.revision, 7);
    }
}

ENGINE_TEST(leaves_no_trace_of_a_snapshot_that_was_not_complete)
{
    struct copying copying;
    struct kvs_header header;
    const struct kvs_range all = {.limit = 0};

    STORE(other, &kvs_memory_engine, TEST_HISTORY, TEST_SIZE);
    store_put(&other, "wrong", "1");
    (void)take_snapshot(&other, &copying);
    store_put(store, "a", "1");
    cr_assert_eq(step(store, KVS_SNAPSHOT_BEGIN, NULL, NULL), RPCRT_OK);
    cr_assert_eq(step(store, KVS_SNAPSHOT_ENTRIES, copying.first, NULL),
                 RPCRT_OK);
    if (!store->ops->immediate) {
        store_reopen(store);
    }
    cr_expect_str_eq(store_list(store, "", store_open_end, &all), "a=1");
    cr_assert_eq(step(store, KVS_SNAPSHOT_BEGIN, NULL, NULL), RPCRT_OK);
    header = store_status(store).header;
    cr_assert_eq(step(store, KVS_SNAPSHOT_END, NULL, &header), RPCRT_OK);
    cr_expect_str_eq(store_list(store, "", store_open_end, &all), "");
}

/* -- revisions of others --------------------------------------------------- */

ENGINE_TEST(follows_another_store_revision_by_revision)
{
    struct copying copying;
    struct kvs_header header;
    const struct kvs_range all = {.limit = 0};
    struct kvs_log log = {.bytes_max = 1, .visit = copy_entry, .arg = &copying};
    struct common_error error;
    uint64_t upto;

    STORE(other, &kvs_memory_engine, TEST_HISTORY, TEST_SIZE);
    header = store_status(&other).header;
    cr_assert_eq(step(store, KVS_SNAPSHOT_BEGIN, NULL, NULL), RPCRT_OK);
    cr_assert_eq(step(store, KVS_SNAPSHOT_END, NULL, &header), RPCRT_OK);
    store_put(&other, "a", "1");
    put_two(&other, "c", "b");
    cr_assert_eq(store_delete(&other, "a", "c"), 2);
    store_put(&other, "d", "4");
    store_put(&other, "d", "5");
    store_put(&other, "d", "6");
    for (log.after = 0; log.after < 6; log.after = log.upto) {
        /* One by one, then the rest at once. */
        log.bytes_max = log.after < 3 ? 1 : 1000;
        copying = (struct copying){.memory = store_memory(store)};
        copying.tail = &copying.first;
        cr_assert_eq(kvs_engine_log(other.engine, &log, &error, &header),
                     RPCRT_OK);
        header.revision = log.upto;
        cr_assert_eq(replicate(store, &header, copying.first), RPCRT_OK);
        cr_expect_eq(replicate(store, &header, copying.first),
                     RPCRT_FAILED_PRECONDITION);
    }
    cr_expect_str_eq(store_list(store, "", store_open_end, &all), "c= d=6");
    cr_expect_str_eq(log_of(store, 3, 1000, &upto), "4:d=4 5:d=5 6:d=6");
    cr_expect_eq(store_get(store, "d", 0)->version, 3);
    cr_expect_str_eq(store_value(store, "a", 2), "1");
    header.revision = 7;
    header.store_id[0] ^= 1;
    cr_expect_eq(replicate(store, &header, copying.first), RPCRT_OUT_OF_RANGE);
}
