/*
 * Keys that were deleted: nobody sees them, and after a while nobody passes them one by
 * one either.
 */
#include "kv/lmdb/gaps.h"
#include "tests/kv/store.h"

#include <criterion/criterion.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <time.h>

#define SIZE (UINT64_C(1) << 30)

static const char *
name(unsigned number)
{
    static char names[4][16];
    static unsigned next;
    char *text = names[next++ % 4];

    (void)snprintf(text, sizeof(names[0]), "job/%06u", number);
    return text;
}

/* -- what is seen ---------------------------------------------------------- */

#define KEYS 1000u
#define STEPS 3000u

static uint32_t
random_below(uint32_t *random, uint32_t limit)
{
    *random ^= *random << 13;
    *random ^= *random >> 17;
    *random ^= *random << 5;
    return *random % limit;
}

/* Put a key, or delete many; and read a part of them. */
static const char *
step(struct store *store, uint32_t random)
{
    unsigned first = random_below(&random, KEYS);
    unsigned end = first + random_below(&random, KEYS);
    unsigned limit = 1 + random_below(&random, 4);
    const struct kvs_range range = {.limit = limit,
                                    .reverse = (random & 64) != 0};

    if (random_below(&random, 4) == 0) {
        (void)store_delete(store, name(first), name(end));
    } else {
        (void)store_put(store, name(random_below(&random, KEYS)), "here");
    }
    first = random_below(&random, KEYS);
    return store_list(store, name(first),
                      name(first + random_below(&random, KEYS)), &range);
}

/* An engine that passes each key tells the same. */
Test(gaps, hide_no_key, .timeout = 60)
{
    char expected[4096];
    uint32_t random = 17;
    unsigned i;

    STORE(lmdb, &kvs_lmdb_engine, 500, SIZE);
    STORE(memory, &kvs_memory_engine, 500, SIZE);
    for (i = 0; i < STEPS; i++) {
        (void)random_below(&random, 2);
        (void)snprintf(expected, sizeof(expected), "%s", step(&memory, random));
        cr_assert_str_eq(step(&lmdb, random), expected, "step %u", i);
        store_pool_reset(&lmdb);
        store_pool_reset(&memory);
    }
}

/* -- while others write ---------------------------------------------------- */

#define JOBS 20000u
#define WAITING 3u

struct line {
    struct store *store;
    atomic_bool ended;
    unsigned n_read;
    unsigned n_wrong;
};

static bool
first_visit(void *arg, const struct kvs_entry *entry)
{
    char *text = arg;

    memcpy(text, entry->key.data, entry->key.size);
    text[entry->key.size] = '\0';
    return false;
}

/* There always is a first job, and never one from before. */
static void *
read_main(void *arg)
{
    struct line *line = arg;
    char text[KVS_FULL_KEY_SIZE_MAX + 1];
    char before[sizeof(text)] = "";
    struct kvs_scan scan = {
        .span = {kvs_slice_text("test"), kvs_slice_text("tesu"), false},
        .visit = first_visit,
        .arg = text};
    struct common_error error;
    struct kvs_header header;

    while (!atomic_load(&line->ended)) {
        text[0] = '\0';
        line->n_wrong += kvs_engine_scan(line->store->engine, &scan, &error,
                                         &header) != RPCRT_OK ||
                         text[0] == '\0' ||
                         memcmp(text, before, sizeof("test/job/000000")) < 0;
        memcpy(before, text, sizeof(text));
        line->n_read++;
    }
    return NULL;
}

Test(gaps, hide_no_key_that_is_put_meanwhile, .timeout = 60)
{
    struct store store;
    struct line line = {.store = &store};
    pthread_t thread;
    unsigned i;

    store_init(&store, &kvs_lmdb_engine, 1000000, SIZE);
    for (i = 0; i < WAITING; i++) {
        cr_assert_neq(store_put(&store, name(i), "job"), 0);
    }
    cr_assert_eq(pthread_create(&thread, NULL, read_main, &line), 0);
    for (; i < JOBS; i++) {
        cr_assert_neq(store_put(&store, name(i), "job"), 0);
        cr_assert_eq(store_delete(&store, name(i - WAITING), NULL), 1);
        store_pool_reset(&store);
    }
    atomic_store(&line.ended, true);
    (void)pthread_join(thread, NULL);
    cr_expect_eq(line.n_wrong, 0);
    cr_expect_gt(line.n_read, 0);
    store_fini(&store);
}

/* A put of this revision, before anybody sees it. */
static void
change(struct lmdb_gaps *gaps, const char *key, uint64_t revision)
{
    struct kvs_entry entry = {
        .key = kvs_slice_text(key), .mod_revision = revision, .version = 1};
    const struct kvs_plan plan = {
        .changes = &entry, .n_changes = 1, .grows = true};

    lmdb_gaps_change(gaps, &plan);
}

/* Whether a read of the latest state passes everything from b to before m. */
static bool
is_passed(struct lmdb_gaps *gaps, uint64_t store, uint64_t revision)
{
    struct lmdb_bound end;

    return lmdb_gaps_find(gaps, store, revision, kvs_slice_text("b"), false,
                          &end) &&
           kvs_slice_compare(lmdb_bound_slice(&end), kvs_slice_text("m")) == 0;
}

/* Somebody reads at revision 5, and notes what was not there when others have gone on. */
Test(gaps, are_not_noted_where_a_key_has_come_meanwhile)
{
    static struct lmdb_gaps gaps = {.lock = PTHREAD_MUTEX_INITIALIZER};
    const struct kvs_slice first = kvs_slice_text("a");
    const struct kvs_slice end = kvs_slice_text("m");
    uint64_t store;
    unsigned i;

    lmdb_gaps_open(&gaps);
    store = atomic_load(&gaps.store);
    change(&gaps, "c", 6);
    lmdb_gaps_note(&gaps, store, 5, first, end);
    cr_expect_not(is_passed(&gaps, store, 6));
    lmdb_gaps_note(&gaps, store, 6, first, end); /* it was deleted again */
    cr_expect(is_passed(&gaps, store, 6));
    cr_expect_not(is_passed(&gaps, store, 5));
    change(&gaps, "z", 7);
    cr_expect(is_passed(&gaps, store, 7));
    change(&gaps, "a", 8);
    cr_expect_not(is_passed(&gaps, store, 8));
    /* More than anybody remembers. */
    for (i = 0; i <= LMDB_GAP_PUTS; i++) {
        change(&gaps, "z", 9 + i);
    }
    lmdb_gaps_note(&gaps, store, 8, first, end);
    cr_expect_not(is_passed(&gaps, store, 9 + i));
    lmdb_gaps_open(&gaps); /* another store: that of a snapshot */
    lmdb_gaps_note(&gaps, store, 9 + i, first, end);
    cr_expect_not(is_passed(&gaps, atomic_load(&gaps.store), 9 + i));
}

/* -- what it costs --------------------------------------------------------- */

#define DELETED 20000u
#define READS 100u

/* Of this thread alone: the store's own may still be writing. */
static double
processor_us(void)
{
    struct timespec now;

    cr_assert_eq(clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now), 0);
    return (double)now.tv_sec * 1e6 + (double)now.tv_nsec / 1e3;
}

/* Processor time of reading the first job, or the last. */
static double
first_cost(struct store *store, bool reverse)
{
    const struct kvs_range range = {.limit = 1, .reverse = reverse};
    double started = processor_us();
    unsigned i;

    for (i = 0; i < READS; i++) {
        (void)store_list(store, "job/", "job0", &range);
        store_pool_reset(store);
    }
    return (processor_us() - started) / READS;
}

static void
expect_no_cost(bool reverse)
{
    double before;
    unsigned i;

    STORE(store, &kvs_lmdb_engine, 1000000, SIZE);
    before = first_cost(&store, reverse);
    for (i = 0; i < DELETED; i++) {
        (void)store_put(&store, name(i), "job");
        store_pool_reset(&store);
    }
    for (i = 0; i < DELETED; i += KVS_DELETES_MAX) {
        cr_assert_eq(store_delete(&store, name(i), name(i + KVS_DELETES_MAX)),
                     KVS_DELETES_MAX);
        store_pool_reset(&store);
    }
    (void)first_cost(&store, reverse);
    cr_expect_lt(first_cost(&store, reverse), 10 * before + 10);
}

Test(gaps, cost_nothing_to_who_reads_again, .timeout = 60)
{
    expect_no_cost(false);
}

Test(gaps, cost_nothing_in_reverse_either, .timeout = 60)
{
    expect_no_cost(true);
}
