/*
 * What a store keeps beside changes that others make too says which of them it
 * has: one too many, and after a crash that change would be missing for ever.
 */
#include "common/ids.h"
#include "kv/raft/applied.h"
#include "kv/store/list.h"
#include "tests/kv/store.h"

#include <criterion/criterion.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define WRITES 60u
#define VALUE_SIZE (1u << 20)

struct marked {
    struct kvs_write write;
    struct kvs_pool pool; /* its own: the engine's thread takes of it, too */
    char key[8];
    atomic_uint *n_done;
};

/* The write with this `part` gets no memory on the engine's thread; 0: none. */
static atomic_uint starved_part;
static atomic_uint n_starved;
static _Thread_local bool is_test_thread;

static void *
marked_alloc(void *arg, size_t size)
{
    const struct marked *marked = KVS_LIST_ITEM(arg, struct marked, pool);

    if (!is_test_thread && marked->write.part == atomic_load(&starved_part)) {
        (void)atomic_fetch_add(&n_starved, 1);
        return NULL;
    }
    return kvs_pool_memory(arg).alloc(arg, size);
}

static void
marked_done(void *arg)
{
    struct marked *marked = arg;

    (void)atomic_fetch_add(marked->n_done, 1);
}

/* One change each, so that the n-th has revision n. The last is a small one. */
static struct marked *
writes_queue(struct store *store, struct kvs_slice value, atomic_uint *n_done)
{
    struct marked *all = calloc(WRITES, sizeof(*all));
    struct kvs_op op;
    const struct kvs_txn txn = {.space = kvs_slice_text("space"),
                                .then = {&op, 1}};
    unsigned i;

    cr_assert(all);
    is_test_thread = true;
    for (i = 0; i < WRITES; i++) {
        struct marked *marked = &all[i];

        marked->n_done = n_done;
        (void)snprintf(marked->key, sizeof(marked->key), "%u", i);
        op = (struct kvs_op){
            .kind = KVS_OP_PUT,
            .key = kvs_slice_text(marked->key),
            .value = {value.data, i + 1 < WRITES ? value.size : 1}};
        marked->write =
            (struct kvs_write){.memory = kvs_pool_memory(&marked->pool),
                               .mark = kvs_slice_text("mark"),
                               .part = i + 1,
                               .done = marked_done,
                               .arg = marked};
        marked->write.memory.alloc = marked_alloc;
        cr_assert_not(kvs_engine_write(store->engine, &txn, &marked->write));
    }
    return all;
}

/* After the last is done. */
static void
writes_free(struct marked *all)
{
    for (size_t i = 0; i < WRITES; i++) {
        kvs_pool_reset(&all[i].pool);
    }
    free(all);
}

/* Returns how many changes are there. */
static uint64_t
expect_marked(const struct store *store)
{
    struct common_error error;
    struct kvs_header header;
    struct kvs_mark mark;

    cr_assert_eq(kvs_engine_mark(store->engine, &error, &header, &mark),
                 RPCRT_OK, "%s", error.text);
    cr_assert_eq(header.revision, mark.size == 0 ? 0 : mark.part);
    return header.revision;
}

Test(marks, name_the_last_change_that_is_there, .timeout = 60)
{
    uint8_t *value = calloc(1, VALUE_SIZE);
    atomic_uint n_done = 0;
    struct marked *all;
    unsigned n_looks = 0;

    cr_assert(value);
    STORE(store, &kvs_lmdb_engine, 1000, UINT64_C(1) << 30);
    store.options.externally_logged = true;
    store_reopen(&store);
    all = writes_queue(&store, (struct kvs_slice){value, VALUE_SIZE}, &n_done);
    while (atomic_load(&n_done) < WRITES) {
        (void)expect_marked(&store);
        n_looks++;
    }
    cr_expect_gt(n_looks, 10);
    writes_free(all);
    free(value);
}

/* A change that finds no room here was made by others. The store makes it all the
 * same, stays full, and opens again with its limit. */
Test(marks, go_on_beyond_the_size_limit, .timeout = 60)
{
    uint8_t *value = calloc(1, VALUE_SIZE);
    atomic_uint n_done = 0;
    struct common_error error;
    struct kvs_status status;
    struct marked *all;

    cr_assert(value);
    STORE(store, &kvs_lmdb_engine, 1000, UINT64_C(16) << 20);
    store.options.externally_logged = true;
    store_reopen(&store);
    all = writes_queue(&store, (struct kvs_slice){value, VALUE_SIZE}, &n_done);
    while (atomic_load(&n_done) < WRITES) {
        (void)expect_marked(&store);
    }
    cr_assert_eq(kvs_engine_status(store.engine, &error, &status), RPCRT_OK);
    cr_expect(status.full);
    cr_expect_str_empty(status.stopped);
    store_reopen(&store);
    cr_expect_eq(expect_marked(&store), WRITES);
    writes_free(all);
    free(value);
}

static void
count_wait(const atomic_uint *count, unsigned n)
{
    const struct timespec pause = {.tv_nsec = 1000000};

    while (atomic_load(count) < n) {
        (void)nanosleep(&pause, NULL);
    }
}

/* Queue the writes in a member's store, and wait until it has retried the
 * tenth, which gets no memory. */
static struct marked *
writes_starve(struct store *store, atomic_uint *n_done)
{
    struct marked *all;

    store->options.externally_logged = true;
    store_reopen(store);
    atomic_store(&starved_part, 10);
    all = writes_queue(store, kvs_slice_text("value"), n_done);
    count_wait(&n_starved, 8);
    cr_expect_eq(expect_marked(store), 9);
    return all;
}

/* A member neither skips a change for lack of memory, nor applies it twice. */
Test(marks, wait_for_a_change_that_found_no_memory, .timeout = 60)
{
    atomic_uint n_done = 0;
    struct marked *all;

    STORE(store, &kvs_lmdb_engine, 1000, 0);
    all = writes_starve(&store, &n_done);
    atomic_store(&starved_part, 0);
    count_wait(&n_done, WRITES);
    cr_expect_eq(expect_marked(&store), WRITES);
    writes_free(all);
}

/* A member can shut down during a shortage, and applies no later change. */
Test(marks, end_before_a_change_that_was_given_up, .timeout = 60)
{
    atomic_uint n_done = 0;
    struct marked *all;

    STORE(store, &kvs_lmdb_engine, 1000, 0);
    all = writes_starve(&store, &n_done);
    kvs_engine_drain(store.engine);
    count_wait(&n_done, WRITES);
    store_reopen(&store);
    cr_expect_leq(expect_marked(&store), 9);
    writes_free(all);
}

/* Writes that share a pool, like those of a Raft entry. */
struct log_entry {
    struct kvs_engine *engine;
    struct kvs_pool pool;
    struct kvs_write writes[3];
    const char *plans; /* one character for each plan; 'x': it gets no memory */
    atomic_uint n_done;
};

/* Each plan calls this once, after it has allocated its results. */
static void *
entry_copy(void *arg, const void *data, size_t size)
{
    struct log_entry *entry = KVS_LIST_ITEM(arg, struct log_entry, pool);

    return *entry->plans != '\0' && *entry->plans++ == 'x'
               ? NULL
               : kvs_pool_memory(arg).copy(arg, data, size);
}

/* Queue the later writes on the store's thread, so that they form one batch. */
static void
entry_done(void *arg)
{
    struct log_entry *entry = arg;

    if (atomic_fetch_add(&entry->n_done, 1) == 0 &&
        (kvs_engine_forward(entry->engine, &entry->writes[1]) ||
         kvs_engine_forward(entry->engine, &entry->writes[2]))) {
        abort();
    }
}

/* Apply three writes that read a key and put another, and check their results.
 * Returns the position of their pool. */
static size_t
entry_apply(const char *plans, bool draining)
{
    const struct kvs_op ops[] = {
        {.kind = KVS_OP_RANGE, .range.span.first = kvs_slice_text("old")},
        {.kind = KVS_OP_PUT, .key = kvs_slice_text("new")}};
    struct log_entry entry = {.plans = plans};
    struct kvs_txn txn = {.then = {ops, 2}};
    char value[3000] = "";
    size_t position;

    STORE(store, &kvs_lmdb_engine, 1000, 0);
    cr_assert(store_put(&store, "old", memset(value, 'v', sizeof(value) - 1)));
    store.options.externally_logged = true;
    store_reopen(&store);
    if (draining) {
        kvs_engine_drain(store.engine);
    }
    entry.engine = store.engine;
    txn.space = kvs_slice_text(store.space);
    for (unsigned i = 0; i < 3; i++) {
        struct kvs_write *write = &entry.writes[i];

        *write = (struct kvs_write){.memory = kvs_pool_memory(&entry.pool),
                                    .pool = &entry.pool,
                                    .mark = kvs_slice_text("mark"),
                                    .part = i + 2,
                                    .done = entry_done,
                                    .arg = &entry};
        cr_assert(kvs_namespace_txn(&txn, &write->memory, &write->txn));
        write->memory.copy = entry_copy;
    }
    cr_assert_not(kvs_engine_forward(store.engine, &entry.writes[0]));
    count_wait(&entry.n_done, 3);
    cr_assert_eq(expect_marked(&store), 4);
    cr_expect_str_empty(entry.plans);
    for (unsigned i = 0; i < 3; i++) {
        cr_expect_eq(
            kvs_slice_compare(entry.writes[i].results[0].entries->value,
                              kvs_slice_text(value)),
            0);
    }
    position = kvs_pool_position(&entry.pool);
    kvs_pool_reset(&entry.pool);
    return position;
}

/* The first write succeeds, and the second fails before a checkpoint. In each
 * "x.x", it then fails in a write-back batch, and succeeds in a transaction that
 * the third write aborts. */
Test(marks, retry_without_using_more_memory, .timeout = 60)
{
    size_t usual = entry_apply("...", false);
    size_t used = entry_apply(".xx.xx.xx.xx.xx.xx.xx.xx.xx.xx.xx.xx.x", false);

    cr_expect_eq(used, usual, "%zu bytes instead of %zu", used, usual);
}

Test(marks, outlast_a_brief_shortage_during_a_shutdown, .timeout = 60)
{
    (void)entry_apply("xxxxxx", true);
}

Test(marks, count_retries_as_one_stalled_write, .timeout = 60)
{
    struct common_error error;
    struct kvs_status status;
    atomic_uint n_done = 0;
    struct marked *all;
    int64_t waited_ms;
    int64_t began_ms;

    STORE(store, &kvs_lmdb_engine, 1000, 0);
    all = writes_starve(&store, &n_done);
    began_ms = common_monotonic_ms();
    count_wait(&n_starved, atomic_load(&n_starved) + 8);
    waited_ms = common_monotonic_ms() - began_ms;
    cr_assert_eq(kvs_engine_status(store.engine, &error, &status), RPCRT_OK);
    cr_expect_geq(status.still_ms, waited_ms);
    cr_expect(kvs_engine_lacks_memory(store.engine));
    atomic_store(&starved_part, 0);
    count_wait(&n_done, WRITES);
    cr_expect_not(kvs_engine_lacks_memory(store.engine));
    writes_free(all);
}

/* Marks are decoded in a buffer of fixed size. */
Test(marks, hold_the_largest_cluster)
{
    struct kvs_applied applied = {.index = 1,
                                  .configuration.n = KVS_MEMBERS_MAX,
                                  .n_sessions = KVS_SESSIONS_MAX};
    struct kvs_mark mark;

    for (size_t i = 0; i < KVS_MEMBERS_MAX; i++) {
        applied.configuration.members[i].id = i + 1;
        memset(applied.configuration.members[i].address, 'a',
               KVS_ADDRESS_SIZE - 1);
    }
    mark.size = kvs_applied_encode(&applied, mark.bytes);
    cr_expect(kvs_applied_of_mark(&mark, &applied));
}
