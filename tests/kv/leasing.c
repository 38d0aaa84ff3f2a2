/*
 * Short names for leases by a clock that tests set: see leasing.h.
 */
#include "tests/kv/leasing.h"

#include "kv/store/model.h"

#include <criterion/criterion.h>

_Atomic int64_t leasing_now_ms = 1000;

static int64_t
clock_now(void)
{
    return leasing_now_ms;
}

struct kvs_leases *
leasing_open(struct kvs_engine *engine)
{
    struct kvs_leases *leases = NULL;
    struct common_error error;

    cr_assert_eq(kvs_leases_new(engine, clock_now, &error, &leases), RPCRT_OK);
    kvs_leases_start(leases);
    return leases;
}

void
leasing_pass(struct kvs_leases *leases, int64_t ms)
{
    leasing_now_ms += ms;
    kvs_leases_work(leases);
}

static void
request_done(void *done)
{
    (void)sem_post(done);
}

void
leasing_request(struct store *store, struct kvs_lease_request *request,
                sem_t *done)
{
    *request = (struct kvs_lease_request){.space = kvs_slice_text(store->space),
                                          .memory = store_memory(store),
                                          .done = request_done,
                                          .arg = done};
    cr_assert_eq(sem_init(done, 0, 0), 0);
}

uint64_t
leasing_try(struct store *store, struct kvs_leases *leases, uint32_t ttl_ms,
            enum rpcrt_code *ret_code)
{
    struct kvs_lease_request request;
    sem_t done;

    leasing_request(store, &request, &done);
    request.ttl_ms = ttl_ms;
    if (!kvs_leases_grant(leases, &request)) {
        cr_assert_eq(sem_wait(&done), 0);
    }
    *ret_code = request.error.code;
    return request.error.code == RPCRT_OK ? request.id : 0;
}

uint64_t
leasing_grant(struct store *store, struct kvs_leases *leases, uint32_t ttl_ms)
{
    enum rpcrt_code code;
    uint64_t id = leasing_try(store, leases, ttl_ms, &code);

    cr_assert_neq(id, 0, "%s", rpcrt_code_name(code));
    return id;
}

enum rpcrt_code
leasing_revoke(struct store *store, struct kvs_leases *leases, uint64_t id,
               uint64_t *ret_deleted)
{
    struct kvs_lease_request request;
    sem_t done;

    leasing_request(store, &request, &done);
    request.id = id;
    if (!kvs_leases_revoke(leases, &request)) {
        kvs_leases_work(leases);
        cr_assert_eq(sem_trywait(&done), 0, "not told");
    }
    *ret_deleted = request.deleted;
    return request.error.code;
}

uint32_t
leasing_keep(struct store *store, struct kvs_leases *leases, uint64_t id)
{
    struct common_error error;
    uint32_t ttl_ms = 1;

    cr_assert_eq(kvs_leases_renew(leases, kvs_slice_text(store->space), id,
                                  &error, &ttl_ms),
                 RPCRT_OK, "%s", error.text);
    return ttl_ms;
}

enum rpcrt_code
leasing_get(struct store *store, struct kvs_leases *leases, uint64_t id,
            struct kvs_lease_state *ret_state)
{
    struct common_error error;

    return kvs_leases_get(leases, kvs_slice_text(store->space), id, &error,
                          ret_state);
}

void
leasing_put(struct store *store, const char *key, uint64_t lease)
{
    struct kvs_op op = {
        .kind = KVS_OP_PUT, .key = kvs_slice_text(key), .lease = lease};
    const struct kvs_txn txn = {.then = {&op, 1}};
    struct kvs_write write;

    cr_assert_eq(store_write(store, &txn, &write), RPCRT_OK, "%s",
                 write.error.text);
}

const char *
leasing_list(struct store *store)
{
    const struct kvs_range all = {.limit = 0};

    return store_list(store, "", store_open_end, &all);
}

void
leasing_write(struct store *store, unsigned n_leases, uint64_t ttl_ms)
{
    const char *space = store->space;
    uint8_t value[12] = {[8] = 't', 'e', 's', 't'};
    struct kvs_op ops[KVS_OPS_MAX];
    uint8_t keys[KVS_OPS_MAX][8];
    unsigned n = 0;
    unsigned i;

    kvs_put_u64(value, ttl_ms);
    store->space = KVS_NAMESPACE_LEASES;
    while (n < n_leases) {
        struct kvs_txn many = {.then = {ops, 0}};
        struct kvs_write write;

        for (i = 0; i < KVS_OPS_MAX && n < n_leases; i++, n++) {
            kvs_put_u64(keys[i], n + 1);
            ops[i] = (struct kvs_op){.kind = KVS_OP_PUT,
                                     .key = {keys[i], sizeof(keys[i])},
                                     .value = {value, sizeof(value)}};
            many.then.n_items++;
        }
        cr_assert_eq(store_write(store, &many, &write), RPCRT_OK);
        store_pool_reset(store);
    }
    store->space = space;
}
