/*
 * What a store keeps beside changes that others make too says which of them it
 * has: one too many, and after a crash that change would be missing for ever.
 */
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

/* A change that finds no room here was made by others. What comes behind it
 * would fit, but must wait until there is more room for both. */
Test(marks, end_before_a_change_that_found_no_room, .timeout = 60)
{
    uint8_t *value = calloc(1, VALUE_SIZE);
    atomic_uint n_done = 0;
    struct marked *all;

    cr_assert(value);
    STORE(store, &kvs_lmdb_engine, 1000, UINT64_C(16) << 20);
    store.options.externally_logged = true;
    store_reopen(&store);
    all = writes_queue(&store, (struct kvs_slice){value, VALUE_SIZE}, &n_done);
    while (atomic_load(&n_done) < WRITES) {
        (void)expect_marked(&store);
    }
    store.options.size_max = UINT64_C(1) << 30;
    store_reopen(&store);
    cr_expect_lt(expect_marked(&store), WRITES);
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
    atomic_store(&store.engine->ending, true);
    count_wait(&n_done, WRITES);
    store_reopen(&store);
    cr_expect_leq(expect_marked(&store), 9);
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
