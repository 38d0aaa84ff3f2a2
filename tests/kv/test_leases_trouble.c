/*
 * Leases that can't end, or be made, as they should: the store is full, or
 * fails for a while.
 */
#include "tests/kv/engines.h"
#include "tests/kv/leasing.h"

#include "kv/store/model.h"

#include <stdio.h>

/* -- a store that is full -------------------------------------------------- */

/* Put as many keys under a lease as there is room for. */
static void
fill(struct store *store, uint64_t lease)
{
    static uint8_t value[1000];
    enum rpcrt_code code = RPCRT_OK;
    unsigned n = 0;
    unsigned i;

    while (code == RPCRT_OK) {
        struct kvs_op ops[KVS_OPS_MAX];
        struct kvs_txn many = {.then = {ops, KVS_OPS_MAX}};
        struct kvs_write write;
        char keys[KVS_OPS_MAX][16];

        for (i = 0; i < KVS_OPS_MAX; i++, n++) {
            (void)snprintf(keys[i], sizeof(keys[i]), "%06u", n);
            ops[i] = (struct kvs_op){.kind = KVS_OP_PUT,
                                     .key = kvs_slice_text(keys[i]),
                                     .value = {value, sizeof(value)},
                                     .lease = lease};
        }
        code = store_write(store, &many, &write);
        store_pool_reset(store);
    }
    cr_assert_eq(code, RPCRT_RESOURCE_EXHAUSTED);
}

ENGINE_TEST_WITH(ends_a_lease_that_fills_the_store, 0, UINT64_C(16) << 20)
{
    struct kvs_range one = {.limit = 1};

    LEASES(leases, store->engine);
    fill(store, leasing_grant(store, leases, TTL_MS));
    leasing_pass(leases, TTL_MS + 1);
    cr_expect_str_eq(store_list(store, "", store_open_end, &one), "");
}

/* -- a store that fails ---------------------------------------------------- */

/* An engine that refuses on demand, before another one or behind it. */
struct moody {
    struct kvs_engine base;
    struct kvs_engine *engine;
    enum rpcrt_code mood; /* OK: it does what it is told */
    bool writes_first;
    unsigned n_writes;
    void (*meanwhile)(struct kvs_leases *leases); /* done before a write */
    struct kvs_leases *leases;
};

static bool
moody_write(struct kvs_engine *engine, struct kvs_write *write)
{
    struct moody *moody = (struct moody *)(void *)engine;

    moody->n_writes++;
    if (moody->meanwhile != NULL) {
        moody->meanwhile(moody->leases);
        moody->meanwhile = NULL;
    }
    if (moody->mood == RPCRT_OK || moody->writes_first) {
        cr_assert(kvs_engine_forward(moody->engine, write));
    }
    if (moody->mood != RPCRT_OK) {
        (void)common_error_set(&write->error, moody->mood, "in a mood");
    }
    return true;
}

static enum rpcrt_code
moody_scan(struct kvs_engine *engine, const struct kvs_scan *scan,
           struct common_error *ret_error, struct kvs_header *ret_header)
{
    const struct moody *moody = (struct moody *)(void *)engine;

    if (moody->mood != RPCRT_OK) {
        return common_error_set(ret_error, moody->mood, "in a mood");
    }
    return moody->engine->ops->scan(moody->engine, scan, ret_error, ret_header);
}

static const struct kvs_engine_ops moody_ops = {
    .name = "moody", .write = moody_write, .scan = moody_scan};

static void
moody_open(struct store *store, struct moody *moody)
{
    store_init(store, &kvs_memory_engine, TEST_HISTORY, TEST_SIZE);
    *moody =
        (struct moody){.base = {.ops = &moody_ops}, .engine = store->engine};
}

#define MOODY_STORE(...) OPEN_AS(store, moody_open, store_fini, __VA_ARGS__)

Test(leases, end_as_soon_as_the_store_allows_it, .timeout = 60)
{
    static const enum rpcrt_code moods[] = {RPCRT_UNAVAILABLE, RPCRT_INTERNAL,
                                            RPCRT_RESOURCE_EXHAUSTED};
    size_t i;

    for (i = 0; i < sizeof(moods) / sizeof(moods[0]); i++) {
        struct moody moody;
        uint64_t deleted;
        uint64_t id;

        MOODY_STORE(store, &moody);
        LEASES(leases, &moody.base);
        id = leasing_grant(&store, leases, TTL_MS);
        leasing_put(&store, "a", id);
        moody.mood = moods[i];
        leasing_pass(leases, TTL_MS + 1);
        cr_expect_str_eq(leasing_list(&store), "a=");
        cr_expect_eq(leasing_keep(&store, leases, id), 0, "ended and alive");
        moody.n_writes = 0;
        leasing_pass(leases, RETRY_MS - 1);
        cr_expect_eq(moody.n_writes, 0, "no pause");
        leasing_pass(leases, 2);
        cr_expect_eq(moody.n_writes, 1);
        cr_expect_str_eq(leasing_list(&store), "a=");
        moody.mood = RPCRT_OK;
        leasing_pass(leases, RETRY_MS + 1);
        cr_expect_str_eq(leasing_list(&store), "");
        cr_expect_eq(leasing_revoke(&store, leases, id, &deleted),
                     RPCRT_NOT_FOUND);
    }
}

Test(leases, are_revoked_in_the_end_if_it_fails_at_first, .timeout = 60)
{
    struct moody moody;
    uint64_t deleted = 0;
    uint64_t id;

    MOODY_STORE(store, &moody);
    LEASES(leases, &moody.base);
    id = leasing_grant(&store, leases, TTL_MS);
    leasing_put(&store, "a", id);
    moody.mood = RPCRT_UNAVAILABLE;
    cr_expect_eq(leasing_revoke(&store, leases, id, &deleted),
                 RPCRT_UNAVAILABLE);
    cr_expect_eq(leasing_keep(&store, leases, id), 0);
    moody.mood = RPCRT_OK;
    leasing_now_ms += RETRY_MS + 1;
    cr_expect_eq(leasing_revoke(&store, leases, id, &deleted), RPCRT_OK);
    cr_expect_eq(deleted, 1);
    cr_expect_str_eq(leasing_list(&store), "");
}

/* Leases that the store has. */
static const char *
list_leases(struct store *store)
{
    const char *leases;

    store->space = KVS_NAMESPACE_LEASES;
    leases = leasing_list(store);
    store->space = "test";
    return leases;
}

Test(leases, that_may_have_been_granted_are_ended, .timeout = 60)
{
    struct moody moody;
    enum rpcrt_code code;
    unsigned i;

    MOODY_STORE(store, &moody);
    LEASES(leases, &moody.base);
    moody.mood = RPCRT_INTERNAL;
    moody.writes_first = true;
    cr_expect_eq(leasing_try(&store, leases, TTL_MS, &code), 0);
    cr_expect_eq(code, RPCRT_INTERNAL);
    cr_expect_str_neq(list_leases(&store), "");

    /* While none can be ended, none is made. */
    moody.writes_first = false;
    kvs_leases_work(leases);
    moody.n_writes = 0;
    for (i = 0; i < 100; i++) {
        cr_expect_eq(leasing_try(&store, leases, TTL_MS, &code), 0);
        cr_expect_eq(code, RPCRT_INTERNAL);
    }
    cr_expect_eq(moody.n_writes, 0);
    moody.mood = RPCRT_OK;
    leasing_pass(leases, RETRY_MS + 1);
    cr_expect_str_eq(list_leases(&store), "");
    cr_expect_neq(leasing_try(&store, leases, TTL_MS, &code), 0);
}

Test(leases, are_read_again_if_that_failed, .timeout = 60)
{
    struct kvs_lease_state state;
    struct moody moody;

    MOODY_STORE(store, &moody);
    leasing_write(&store, 1, TTL_MS);
    moody.mood = RPCRT_DATA_LOSS;
    LEASES(leases, &moody.base);
    cr_expect_eq(leasing_get(&store, leases, 1, &state), RPCRT_DATA_LOSS);
    moody.mood = RPCRT_OK;
    leasing_pass(leases, RETRY_MS);
    cr_expect_eq(leasing_keep(&store, leases, 1), TTL_MS);
}

static void *
no_alloc(void *arg, size_t size)
{
    (void)arg;
    (void)size;
    return NULL;
}

Test(leases, are_not_counted_if_memory_was_short, .timeout = 60)
{
    struct kvs_lease_request request;
    sem_t done;

    STORE(store, &kvs_memory_engine, TEST_HISTORY, TEST_SIZE);
    LEASES(leases, store.engine);
    leasing_request(&store, &request, &done);
    request.ttl_ms = TTL_MS;
    request.memory.alloc = no_alloc;
    cr_expect(kvs_leases_grant(leases, &request));
    cr_expect_eq(request.error.code, RPCRT_RESOURCE_EXHAUSTED);
    cr_expect_eq(leasing_keep(&store, leases, request.id), 0);
}

/* -- stopping while a lease is being ended --------------------------------- */

Test(leases, begin_anew_if_their_end_failed_before_a_stop, .timeout = 60)
{
    struct moody moody;
    uint64_t id;

    MOODY_STORE(store, &moody);
    moody.leases = leasing_open(&moody.base);
    id = leasing_grant(&store, moody.leases, TTL_MS);
    leasing_put(&store, "a", id);
    moody.mood = RPCRT_UNAVAILABLE;
    moody.meanwhile = kvs_leases_stop;
    leasing_pass(moody.leases, TTL_MS + 1);
    moody.mood = RPCRT_OK;
    leasing_pass(moody.leases, RETRY_MS + 1);
    kvs_leases_start(moody.leases);
    cr_expect_eq(leasing_keep(&store, moody.leases, id), TTL_MS);
    cr_expect_str_eq(leasing_list(&store), "a=");
    kvs_leases_free(moody.leases);
}

static void
start_again(struct kvs_leases *leases)
{
    kvs_leases_stop(leases);
    kvs_leases_start(leases);
}

Test(leases, end_though_counting_begins_anew_meanwhile, .timeout = 60)
{
    struct moody moody;
    uint64_t id;

    MOODY_STORE(store, &moody);
    moody.leases = leasing_open(&moody.base);
    id = leasing_grant(&store, moody.leases, TTL_MS);
    leasing_put(&store, "a", id);
    moody.meanwhile = start_again;
    leasing_pass(moody.leases, TTL_MS + 1);
    cr_expect_eq(leasing_keep(&store, moody.leases, id), 0);
    cr_expect_str_eq(leasing_list(&store), "");
    kvs_leases_free(moody.leases);
}
