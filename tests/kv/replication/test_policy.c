/*
 * A policy that can't be read is an error. Taking it for async would lose writes in a
 * failover.
 */
#include "kv/replica/member.h"

#include <criterion/criterion.h>
#include <string.h>

static struct kvs_engine *store;
static struct kvs_engine_ops ops;
static unsigned n_scans;
static unsigned failing; /* the scan that fails, from 1; 0: none */

static struct kvs_ack_policy policy = {
    .mode = KVS_ACK_SEMI_SYNC, .wanted = KVS_ACK_ALL, .n_wanted = 2};

static enum rpcrt_code
scan_or_fail(struct kvs_engine *engine, const struct kvs_scan *scan,
             struct common_error *ret_error, struct kvs_header *ret_header)
{
    return ++n_scans == failing
               ? common_error_set(ret_error, RPCRT_INTERNAL,
                                  "failed by the test")
               : kvs_memory_engine.scan(engine, scan, ret_error, ret_header);
}

static void
begin(void)
{
    const struct kvs_engine_options options = {.directory = NULL};
    struct common_error error;

    cr_assert_eq(kvs_engine_open(&kvs_memory_engine, &options, &error, &store),
                 RPCRT_OK, "%s", error.text);
    ops = kvs_memory_engine;
    ops.scan = scan_or_fail;
    store->ops = &ops;
    cr_assert(kvs_ack_policy_add(&policy, "ipc://replica"));
}

static void
end(void)
{
    kvs_engine_close(store);
}

TestSuite(policy, .init = begin, .fini = end, .timeout = 60);

Test(policy, is_saved_and_loaded_whole_or_not_at_all)
{
    struct kvs_ack_policy loaded;
    struct common_error error;
    enum rpcrt_code code;

    do {
        failing++;
        n_scans = 0;
        code = kvs_policy_save(store, &policy, &error);
        cr_assert_eq(code != RPCRT_OK, n_scans >= failing, "scan %u", failing);
    } while (code != RPCRT_OK);
    failing = 0;
    do {
        failing++;
        n_scans = 0;
        code = kvs_policy_load(store, &error, &loaded);
    } while (code != RPCRT_OK);
    cr_expect_eq(loaded.mode, KVS_ACK_SEMI_SYNC);
    cr_expect_eq(loaded.wanted, KVS_ACK_ALL);
    cr_expect_eq(loaded.n_wanted, 2);
}

Test(policy, with_an_unknown_mode_is_not_loaded)
{
    static const char key[] = KVS_NAMESPACE_CONFIG "\0replicas";
    struct kvs_entry entry = {.key = {(const uint8_t *)key, sizeof key - 1},
                              .value = kvs_slice_text("quorum ipc://replica"),
                              .create_revision = 1,
                              .mod_revision = 1,
                              .version = 1};
    struct kvs_revisions next = {.entries = &entry, .revision = 1};
    struct common_error error;
    struct kvs_status status;

    cr_assert_eq(kvs_engine_status(store, &error, &status), RPCRT_OK);
    memcpy(next.store_id, status.header.store_id, sizeof next.store_id);
    cr_assert_eq(
        kvs_engine_replicate_wait(store, &next, &error, &status.header),
        RPCRT_OK, "%s", error.text);
    cr_expect_eq(kvs_policy_load(store, &error, &policy), RPCRT_DATA_LOSS);
}
