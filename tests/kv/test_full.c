/*
 * A store that is full refuses to grow, loses nothing, can be emptied, and
 * then grows again.
 */
#include "tests/kv/engines.h"

#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

#define FULL_SIZE (UINT64_C(16) << 20)
#define VALUE_SIZE 20000u
#define SMALL_SIZE 1000u
#define SMALL_AT_ONCE 50u
/* A value that has a page of its own, and one that takes many. */
#define MIDDLE_SIZE 2500u
#define LARGE_SIZE 100000u

/* Put some keys at once, the first of them with number n. */
static enum rpcrt_code
put_some(struct store *store, unsigned n, unsigned n_keys, size_t value_size)
{
    static uint8_t bytes[1 << 20];
    struct kvs_op ops[SMALL_AT_ONCE];
    const struct kvs_txn txn = {.then = {ops, n_keys}};
    struct kvs_write write;
    char keys[SMALL_AT_ONCE][16];
    unsigned i;

    for (i = 0; i < n_keys; i++) {
        uint8_t *value = bytes + i * value_size;

        (void)snprintf(keys[i], sizeof(keys[i]), "%05u", n + i);
        memset(value, (int)((n + i) & 255u), value_size);
        ops[i] = (struct kvs_op){.kind = KVS_OP_PUT,
                                 .key = kvs_slice_text(keys[i]),
                                 .value = {value, value_size}};
    }
    return store_write(store, &txn, &write);
}

/* Put keys "00000" and on until some are refused; returns how many went in. */
static unsigned
fill(struct store *store, size_t value_size)
{
    unsigned at_once = value_size <= SMALL_SIZE ? SMALL_AT_ONCE : 1;
    unsigned n = 0;
    enum rpcrt_code code = RPCRT_OK;

    while (code == RPCRT_OK) {
        code = put_some(store, n, at_once, value_size);
        n += code == RPCRT_OK ? at_once : 0;
        cr_assert_lt(n, 100000);
        store_pool_reset(store);
    }
    cr_assert_eq(code, RPCRT_RESOURCE_EXHAUSTED);
    return n;
}

/* All keys from first to end are there with what fill() wrote. */
static void
expect_filled(struct store *store, unsigned first, unsigned end,
              size_t value_size)
{
    char key[16];
    unsigned i;

    for (i = first; i < end; i++) {
        const struct kvs_entry *entry;

        (void)snprintf(key, sizeof(key), "%05u", i);
        entry = store_get(store, key, 0);
        cr_assert_not_null(entry, "%s is lost", key);
        cr_assert_eq(entry->value.size, value_size);
        cr_assert_eq(entry->value.data[0], i & 255u);
        cr_assert_eq(entry->value.data[value_size - 1], i & 255u);
        store_pool_reset(store);
    }
}

static void
fill_empty_and_fill(struct store *store, size_t value_size)
{
    unsigned n = fill(store, value_size);
    unsigned i;
    char key[16];

    cr_expect(store_status(store).full);
    cr_expect_gt(n * value_size, FULL_SIZE / 3, "only %u", n);
    expect_filled(store, 0, n, value_size);
    (void)snprintf(key, sizeof(key), "%05u", n / 2 - 20);
    cr_assert_eq(store_delete(store, "00000", key), n / 2 - 20);
    for (i = n / 2 - 20; i < n / 2; i++) {
        (void)snprintf(key, sizeof(key), "%05u", i);
        cr_assert_eq(store_delete(store, key, NULL), 1);
        store_pool_reset(store);
    }
    cr_expect_neq(store_put(store, "more", "again"), 0);
    cr_expect_not(store_status(store).full);
    expect_filled(store, n / 2, n, value_size);
    cr_expect_eq(store_delete(store, "00000", "99999"), n - n / 2);
    cr_expect_gt(fill(store, value_size), n * 3 / 4);
}

ENGINE_TEST_WITH(can_be_filled_and_emptied, TEST_HISTORY, FULL_SIZE)
{
    fill_empty_and_fill(store, VALUE_SIZE);
}

ENGINE_TEST_WITH(can_be_filled_with_small_values, TEST_HISTORY, FULL_SIZE)
{
    fill_empty_and_fill(store, SMALL_SIZE);
}

ENGINE_TEST_WITH(can_be_filled_without_history, 0, FULL_SIZE)
{
    fill_empty_and_fill(store, VALUE_SIZE);
}

ENGINE_TEST_WITH(gives_up_history_before_it_is_full, KVS_HISTORY_MAX, FULL_SIZE)
{
    static uint8_t bytes[100000];
    unsigned i;

    for (i = 0; i < 500; i++) {
        cr_assert_eq(store_put_bytes(store, kvs_slice_text("a"),
                                     (struct kvs_slice){bytes, sizeof(bytes)}),
                     RPCRT_OK, "write %u", i);
        store_pool_reset(store);
    }
    cr_expect_gt(store_status(store).oldest_revision, 0);
    cr_expect_gt(store->n_warnings, 0);
}

/* An operator who reads the log needs no line for each write. */
ENGINE_TEST_WITH(says_once_that_there_is_no_room_for_history, TEST_HISTORY,
                 FULL_SIZE)
{
    static uint8_t bytes[VALUE_SIZE];
    unsigned n = fill(store, VALUE_SIZE);
    unsigned i;

    cr_assert_eq(store_delete(store, "00000", NULL), 1);
    cr_assert_eq(store_delete(store, "00001", NULL), 1);
    store->n_warnings = 0;
    for (i = 0; i < 200; i++) {
        cr_assert_eq(store_put_bytes(store, kvs_slice_text("00002"),
                                     (struct kvs_slice){bytes, VALUE_SIZE}),
                     RPCRT_OK, "write %u of %u", i, n);
        store_pool_reset(store);
    }
    cr_expect_leq(store->n_warnings, 2, "%u lines", store->n_warnings);
}

ENGINE_TEST_WITH(takes_the_largest_value_when_there_is_room, 10, FULL_SIZE)
{
    unsigned n = fill(store, KVS_VALUE_SIZE_MAX);

    cr_expect_geq(n, 7);
    expect_filled(store, 0, n, KVS_VALUE_SIZE_MAX);
    cr_expect_eq(store_delete(store, "00000", NULL), 1);
    cr_expect_eq(store_delete(store, "00001", NULL), 1);
    cr_expect_eq(store_delete(store, "00002", NULL), 1);
    cr_expect_neq(store_put(store, "a", "1"), 0);
    expect_filled(store, 3, n, KVS_VALUE_SIZE_MAX);
}

/* Freed pages have no room for a value that takes several in a row: an estimate that counts
 * them finds that out when the value is answered already. */
static void
agreed_done(void *arg)
{
    atomic_store((atomic_bool *)arg, true);
}

/* Make a change that the other members of a cluster have made already. */
static enum rpcrt_code
put_agreed(struct store *store, const char *key, struct kvs_slice value)
{
    const struct kvs_op op = {
        .kind = KVS_OP_PUT, .key = kvs_slice_text(key), .value = value};
    const struct kvs_txn txn = {.space = kvs_slice_text(store->space),
                                .then = {&op, 1}};
    atomic_bool done = false;
    struct kvs_pool pool = {.blocks = NULL};
    struct kvs_write write = {.memory = kvs_pool_memory(&pool),
                              .mark = kvs_slice_text("mark"),
                              .part = 1,
                              .done = agreed_done,
                              .arg = &done};

    if (!kvs_engine_write(store->engine, &txn, &write)) {
        while (!atomic_load(&done)) {
            (void)usleep(1000);
        }
    }
    kvs_pool_reset(&pool);
    return write.error.code;
}

/* Fill the store with values of one page, and delete every other one. */
static void
scatter_free_pages(struct store *store)
{
    unsigned n = 0;
    char key[16];

    while (put_some(store, n, SMALL_AT_ONCE, MIDDLE_SIZE) == RPCRT_OK) {
        n += SMALL_AT_ONCE;
        store_pool_reset(store);
    }
    for (unsigned i = 0; i < n; i += 2) {
        (void)snprintf(key, sizeof(key), "%05u", i);
        cr_assert_eq(store_delete(store, key, NULL), 1);
        store_pool_reset(store);
    }
}

Test(full, keeps_large_values_among_freed_pages, .timeout = 120)
{
    static uint8_t bytes[LARGE_SIZE];
    const struct kvs_slice value = {bytes, sizeof(bytes)};
    enum rpcrt_code code = RPCRT_OK;
    unsigned n_larges = 0;
    unsigned i;
    char key[16];

    STORE(store, &kvs_lmdb_engine, 0, FULL_SIZE);
    scatter_free_pages(&store);
    while (code == RPCRT_OK) {
        (void)snprintf(key, sizeof(key), "large%u", n_larges);
        code = store_put_bytes(&store, kvs_slice_text(key), value);
        n_larges += code == RPCRT_OK;
        store_pool_reset(&store);
    }
    cr_expect_eq(code, RPCRT_RESOURCE_EXHAUSTED);
    store.options.externally_logged = true;
    store_reopen(&store);
    cr_expect_eq(put_agreed(&store, "agreed", value), RPCRT_OK);
    cr_expect_not_null(store_get(&store, "agreed", 0));
    store_pool_reset(&store);
    store_reopen(&store);
    for (i = 0; i < n_larges; i++) {
        (void)snprintf(key, sizeof(key), "large%u", i);
        cr_expect_not_null(store_get(&store, key, 0), "%s is lost", key);
        store_pool_reset(&store);
    }
}

/* Fill a member's store with large values that its free pages can't hold. */
static void
outgrow_limit(struct store *store)
{
    static uint8_t bytes[LARGE_SIZE];
    const struct kvs_slice value = {bytes, sizeof(bytes)};
    char key[16];

    scatter_free_pages(store);
    store->options.externally_logged = true;
    store_reopen(store);
    for (unsigned i = 0; i < FULL_SIZE / LARGE_SIZE; i++) {
        (void)snprintf(key, sizeof(key), "large%u", i);
        cr_assert_eq(put_agreed(store, key, value), RPCRT_OK);
    }
    cr_expect_eq(put_some(store, 0, 1, MIDDLE_SIZE), RPCRT_RESOURCE_EXHAUSTED);
}

Test(full, counts_large_values_beyond_its_limit, .timeout = 120)
{
    STORE(store, &kvs_lmdb_engine, 0, FULL_SIZE);
    outgrow_limit(&store);
    cr_expect(store_status(&store).full);
    cr_assert_eq(store_delete(&store, "large", "largf"),
                 FULL_SIZE / LARGE_SIZE);
    cr_expect_eq(put_some(&store, 0, 1, MIDDLE_SIZE), RPCRT_OK);
    cr_expect_not(store_status(&store).full);
}

/* A file that has outgrown its limit must stay usable. */
Test(full, opens_its_free_pages_to_writes_at_a_restart, .timeout = 120)
{
    STORE(store, &kvs_lmdb_engine, 0, FULL_SIZE);
    outgrow_limit(&store);
    store_reopen(&store);
    cr_expect_eq(put_some(&store, 0, 1, MIDDLE_SIZE), RPCRT_OK);
}

/* -- replicas -------------------------------------------------------------- */

/* Changes that a replica is to make, in its store's memory. */
struct news {
    struct kvs_memory memory;
    struct kvs_entry *first;
    struct kvs_entry **tail;
};

static bool
news_visit(void *arg, const struct kvs_entry *entry)
{
    struct news *news = arg;
    struct kvs_entry *copy =
        news->memory.copy(news->memory.arg, entry, sizeof(*entry));

    copy->next = NULL;
    cr_assert(kvs_slice_dup(&news->memory, &copy->key));
    cr_assert(kvs_slice_dup(&news->memory, &copy->value));
    *news->tail = copy;
    news->tail = &copy->next;
    return true;
}

/* Make all that a replica lacks. */
static void
follow(struct store *replica, const struct store *primary)
{
    struct news news = {.memory = store_memory(replica)};
    struct kvs_log log = {.visit = news_visit, .arg = &news};
    struct kvs_revisions next = {.revision = 0};
    struct common_error error;
    struct kvs_header header;

    do {
        log.after = store_status(replica).header.revision;
        log.bytes_max = 10 * VALUE_SIZE;
        news.first = NULL;
        news.tail = &news.first;
        cr_assert_eq(kvs_engine_log(primary->engine, &log, &error, &header),
                     RPCRT_OK, "%s", error.text);
        if (news.first != NULL) {
            next.revision = log.upto;
            next.entries = news.first;
            memcpy(next.store_id, header.store_id, sizeof(next.store_id));
            cr_assert_eq(kvs_engine_replicate_wait(replica->engine, &next,
                                                   &error, &header),
                         RPCRT_OK, "%s", error.text);
        }
        store_pool_reset(replica);
    } while (news.first != NULL);
}

/* It may have less room than the primary, as it makes the changes in other steps. */
Test(full, follows_a_primary_that_gets_full, .timeout = 120)
{
    const struct kvs_snapshot_step begin = {.kind = KVS_SNAPSHOT_BEGIN};
    struct kvs_snapshot_step end = {.kind = KVS_SNAPSHOT_END};
    enum rpcrt_code code = RPCRT_OK;
    struct common_error error;
    unsigned n = 0;

    STORE(primary, &kvs_lmdb_engine, TEST_HISTORY, FULL_SIZE);
    STORE(replica, &kvs_lmdb_engine, TEST_HISTORY, FULL_SIZE);
    end.header = store_status(&primary).header;
    cr_assert_eq(kvs_engine_replace(replica.engine, &begin, &error), RPCRT_OK);
    cr_assert_eq(kvs_engine_replace(replica.engine, &end, &error), RPCRT_OK);
    while (code == RPCRT_OK) {
        code = put_some(&primary, n++, 1, VALUE_SIZE);
        store_pool_reset(&primary);
        if (n % SMALL_AT_ONCE == 0 && code == RPCRT_OK) {
            follow(&replica, &primary);
        }
    }
    cr_expect_eq(code, RPCRT_RESOURCE_EXHAUSTED);
}
