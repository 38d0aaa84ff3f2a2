/*
 * A restore of a good snapshot that must fail leaves the store empty.
 */
#include "tests/kv/engines.h"

#include "kv/maintenance/maintenance.h"
#include "kv/v1/snapshot.pb-c.h"
#include "support/daemon.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

static char folder[64];
static char path[96];

/* Append a message and its size to the `size` bytes in `out`. Returns the new size. */
static size_t
append(uint8_t *out, size_t size, const ProtobufCMessage *message)
{
    cr_assert_lt(protobuf_c_message_get_packed_size(message), 128);
    out[size] = (uint8_t)protobuf_c_message_pack(message, out + size + 1);
    return size + 1 + out[size];
}

/* Write a snapshot of a store with one revision. */
static void
begin(void)
{
    Kv__V1__SnapshotBegin first = KV__V1__SNAPSHOT_BEGIN__INIT;
    Kv__V1__SnapshotEnd last = KV__V1__SNAPSHOT_END__INIT;
    uint8_t bytes[3 * 128], sum[crypto_hash_sha256_BYTES];
    struct kvs_snapshot snapshot;
    struct common_error error;
    size_t size;
    FILE *file;

    STORE(store, &kvs_memory_engine, TEST_HISTORY, TEST_SIZE);
    cr_assert_eq(
        store_put_bytes(&store, kvs_slice_text("a"), kvs_slice_text("1")),
        RPCRT_OK);
    cr_assert_eq(kvs_snapshot_init(&snapshot, store.engine, &error), RPCRT_OK);
    cr_assert_eq(kvs_snapshot_next(&snapshot, &error), RPCRT_OK);
    first.what = "rpcrt kv snapshot";
    first.format = 1;
    size = append(bytes, append(bytes, 0, &first.base), &snapshot.part.base);
    kvs_snapshot_fini(&snapshot);
    (void)crypto_hash_sha256(sum, bytes, size);
    last.sha256 = (ProtobufCBinaryData){sizeof sum, sum};
    size = append(bytes, size, &last.base);
    daemon_folder_make(folder);
    (void)snprintf(path, sizeof path, "%s/snapshot", folder);
    file = fopen(path, "wb");
    cr_assert_not_null(file);
    cr_assert_eq(fwrite(bytes, size, 1, file), 1);
    cr_assert_eq(fclose(file), 0);
}

static void
end(void)
{
    daemon_folder_remove(folder);
}

TestSuite(refused_restores, .init = begin, .fini = end, .timeout = 60);

static void
expect_refused(struct kvs_engine *engine, uint64_t bump, const char *why)
{
    struct common_error error = {.text = ""};

    cr_expect_neq(kvs_restore(engine, path, bump, NULL, NULL, &error, NULL),
                  RPCRT_OK);
    cr_expect_not_null(strstr(error.text, why), "%s", error.text);
}

static bool
refuse_begin(struct kvs_engine *engine, struct kvs_write *write)
{
    if (write->step->kind != KVS_SNAPSHOT_BEGIN) {
        return engine->inner->ops->write(engine->inner, write);
    }
    (void)common_error_set(&write->error, RPCRT_UNAVAILABLE, "not now");
    return true;
}

Test(refused_restores, stop_if_the_store_refuses_the_first_step)
{
    static const struct kvs_engine_ops ops = {.write = refuse_begin};
    static struct kvs_engine refusing = {.ops = &ops};

    STORE(store, &kvs_memory_engine, TEST_HISTORY, TEST_SIZE);
    refusing.inner = store.engine;
    expect_refused(&refusing, 0, "not now");
    cr_expect_eq(store_status(&store).header.revision, 0);
}

/* A restore may skip a billion revisions more than it was asked to. */
Test(refused_restores, keep_the_revision_within_63_bits)
{
    STORE(store, &kvs_memory_engine, TEST_HISTORY, TEST_SIZE);
    expect_refused(store.engine, INT64_MAX - 1000000000, "too large");
    cr_expect_eq(store_status(&store).header.revision, 0);
}
