/*
 * The record of an unfinished restore exists from the store's first commit until the
 * restore's last.
 */
#include "tests/kv/engines.h"

#include "kv/lmdb/lmdb.h"

#include <stdio.h>
#include <unistd.h>

static enum rpcrt_code
open_plainly(struct store *store)
{
    struct common_error error;

    store->options.restoring = false;
    return kvs_engine_open(store->ops, &store->options, &error, &store->engine);
}

static void
close_store(struct store *store)
{
    kvs_engine_close(store->engine);
    store->engine = NULL;
}

/* Only an empty store is checked for the record, so the copy must be empty. */
Test(restoring, ends_with_the_last_step_of_a_copy, .timeout = 60)
{
    const struct kvs_snapshot_step begin = {.kind = KVS_SNAPSHOT_BEGIN};
    struct kvs_snapshot_step end = {.kind = KVS_SNAPSHOT_END};
    struct common_error error;

    STORE(store, &kvs_lmdb_engine, TEST_HISTORY, TEST_SIZE);
    store.options.restoring = true;
    store_reopen(&store);
    end.header = store_status(&store).header;
    cr_assert_eq(kvs_engine_replace(store.engine, &begin, &error), RPCRT_OK);
    cr_assert_eq(kvs_engine_replace(store.engine, &end, &error), RPCRT_OK);
    close_store(&store);
    cr_expect_eq(open_plainly(&store), RPCRT_OK);
}

/* The process may be killed as soon as the file exists. */
Test(restoring, begins_with_the_creation_of_the_file, .timeout = 60)
{
    struct common_error error;
    struct kvs_state state;
    struct lmdb_file file;
    char path[128];

    STORE(store, &kvs_lmdb_engine, TEST_HISTORY, TEST_SIZE);
    close_store(&store);
    (void)snprintf(path, sizeof path, "%s/data.mdb", store.directory);
    cr_assert_eq(unlink(path), 0);
    cr_assert_eq(lmdb_file_open(store.directory, TEST_SIZE, TEST_SIZE, true,
                                &error, &file, &state),
                 RPCRT_OK, "%s", error.text);
    lmdb_file_close(&file);
    cr_expect_eq(open_plainly(&store), RPCRT_FAILED_PRECONDITION);
}

/* That step drops an earlier copy that has failed. */
Test(restoring, takes_the_first_step_of_a_copy_in_a_full_store, .timeout = 60)
{
    static const uint8_t bytes[1000];
    const struct kvs_snapshot_step begin = {.kind = KVS_SNAPSHOT_BEGIN};
    const struct kvs_slice value = {bytes, sizeof bytes};
    struct common_error error;
    unsigned n = 0;
    char key[16];

    STORE(store, &kvs_lmdb_engine, 0, UINT64_C(16) << 20);
    do {
        (void)snprintf(key, sizeof key, "%u", n++);
    } while (store_put_bytes(&store, kvs_slice_text(key), value) == RPCRT_OK);
    cr_expect_eq(kvs_engine_replace(store.engine, &begin, &error), RPCRT_OK,
                 "%s", error.text);
}
