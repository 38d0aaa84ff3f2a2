/*
 * Messages that take long on their way; and a revision that none can carry: ten thousand
 * long keys, deleted at once, with what the store keeps about their lease.
 */
#include "kv/store/model.h"
#include "kv/store/engine.h"
#include "rpcproxy/proxy.h"
#include "support/reader.h"
#include "support/stores.h"

#include <criterion/criterion.h>
#include <rpcrt/rpcrt.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define KEYS KVS_DELETES_MAX
#define BATCH 100u
#define LEASE 1u
#define LEASE_MS 3600000u
#define SPACE "default"
#define NUMBER_SIZE 8u

/* The full keys of one key: its own, and the one under its lease. */
struct keys {
    uint8_t own[sizeof(SPACE) + KVS_KEY_SIZE_MAX];
    uint8_t leased[sizeof(KVS_NAMESPACE_LEASED) + NUMBER_SIZE + sizeof(SPACE) +
                   KVS_KEY_SIZE_MAX];
};

static void
keys_fill(struct keys *keys, unsigned number)
{
    uint8_t *next = keys->leased;

    memset(keys->own, 'k', sizeof(keys->own));
    memcpy(keys->own, SPACE, sizeof(SPACE));
    kvs_put_u32(keys->own + sizeof(SPACE), number);
    memcpy(next, KVS_NAMESPACE_LEASED, sizeof(KVS_NAMESPACE_LEASED));
    next += sizeof(KVS_NAMESPACE_LEASED);
    kvs_put_u64(next, LEASE);
    memcpy(next + NUMBER_SIZE, keys->own, sizeof(keys->own));
}

static void
store_give(struct kvs_engine *engine, struct kvs_header *header,
           struct kvs_entry *entries, size_t n_entries)
{
    struct kvs_revisions next = {.revision = header->revision + 1,
                                 .entries = entries};
    struct common_error error;
    size_t i;

    memcpy(next.store_id, header->store_id, sizeof(next.store_id));
    for (i = 0; i < n_entries; i++) {
        entries[i].create_revision = entries[i].mod_revision = next.revision;
        entries[i].version = 1;
        entries[i].next = i + 1 < n_entries ? &entries[i + 1] : NULL;
    }
    cr_assert_eq(kvs_engine_replicate_wait(engine, &next, &error, header),
                 RPCRT_OK, "%s", error.text);
}

/* Give a store a lease with all its keys, BATCH in each revision. */
static void
store_fill(const char *folder)
{
    static struct keys keys[BATCH];
    uint8_t lease[sizeof(KVS_NAMESPACE_LEASES) + NUMBER_SIZE] =
        KVS_NAMESPACE_LEASES;
    uint8_t value[NUMBER_SIZE + sizeof(SPACE) - 1];
    struct kvs_entry entries[2 * BATCH] = {
        {.key = {lease, sizeof(lease)}, .value = {value, sizeof(value)}}};
    struct kvs_engine_options options = {.directory = folder};
    struct kvs_engine *engine = NULL;
    struct kvs_status status;
    struct common_error error;
    unsigned i;

    cr_assert_eq(kvs_engine_open(&kvs_lmdb_engine, &options, &error, &engine),
                 RPCRT_OK, "%s", error.text);
    cr_assert_eq(kvs_engine_status(engine, &error, &status), RPCRT_OK);
    kvs_put_u64(lease + sizeof(KVS_NAMESPACE_LEASES), LEASE);
    kvs_put_u64(value, LEASE_MS);
    memcpy(value + NUMBER_SIZE, SPACE, sizeof(SPACE) - 1);
    store_give(engine, &status.header, entries, 1);
    for (i = 0; i < KEYS; i++) {
        struct keys *key = &keys[i % BATCH];
        struct kvs_entry *entry = &entries[2 * (i % BATCH)];

        keys_fill(key, i);
        entry[0] = (struct kvs_entry){.key = {key->own, sizeof(key->own)},
                                      .lease = LEASE};
        entry[1] =
            (struct kvs_entry){.key = {key->leased, sizeof(key->leased)}};
        if (i % BATCH == BATCH - 1) {
            store_give(engine, &status.header, entries, 2 * BATCH);
        }
    }
    kvs_engine_close(engine);
}

Test(large, revisions_reach_the_replicas, .timeout = 120)
{
    Kv__V1__DeleteRangeRequest request = KV__V1__DELETE_RANGE_REQUEST__INIT;
    const Kv__V1__DeleteRangeReply *reply;
    uint8_t end = 0;
    struct reader reader;
    char folder[128];
    unsigned i;

    IDLE_GROUP(group, 3, "all");
    group_path(&group, 0, "", folder, sizeof(folder));
    cr_assert_eq(mkdir(folder, 0700), 0);
    store_fill(folder);
    for (i = 0; i < 3; i++) {
        /* As long as the reader waits: a busy machine may need it. */
        group.members[i].flags[0] = "--confirm-ms";
        group.members[i].flags[1] = "20000";
        group_start(&group, i);
    }
    group_await(&group, 0);
    reader_open(&reader, &group, 0);
    request.end = (ProtobufCBinaryData){1, &end};
    cr_assert_eq(kv_delete_range(reader.call, &request, &reply), RPCRT_OK, "%s",
                 rpcrt_call_message(reader.call));
    cr_assert_eq(reply->deleted, KEYS);
    reader_fill(&reader, "behind", 10);
    reader_close(&reader);
    group_await(&group, 0);
    stores_expect_equal(&group);
}

/* -- a slow line ----------------------------------------------------------- */

static uint8_t value[KVS_VALUE_SIZE_MAX];

/* Whether a replica has this value; its age does not matter. */
static bool
has_value(struct rpcrt_call *call, uint8_t key)
{
    Kv__V1__RangeRequest request = KV__V1__RANGE_REQUEST__INIT;
    const Kv__V1__RangeReply *reply;

    request.key = (ProtobufCBinaryData){1, &key};
    request.max_age_ms = UINT32_MAX - 1;
    return kv_range(call, &request, &reply) == RPCRT_OK &&
           reply->n_entries == 1 &&
           reply->entries[0]->value.len == sizeof(value);
}

static struct rpcrt_call *
call_new(const struct daemon *daemon, struct rpcrt_channel **ret_channel)
{
    struct rpcrt_call *call = NULL;

    cr_assert_eq(rpcrt_channel_new(daemon->address, NULL, ret_channel),
                 RPCRT_OK);
    cr_assert_eq(rpcrt_call_new(*ret_channel, 10000, &call), RPCRT_OK);
    return call;
}

static void
value_put(struct rpcrt_call *call, uint8_t key)
{
    Kv__V1__PutRequest request = KV__V1__PUT_REQUEST__INIT;
    const Kv__V1__PutReply *reply;

    request.key = (ProtobufCBinaryData){1, &key};
    request.value = (ProtobufCBinaryData){sizeof(value), value};
    cr_assert_eq(kv_put(call, &request, &reply), RPCRT_OK, "%s",
                 rpcrt_call_message(call));
}

static void
daemon_open(struct daemon *daemon, const char *folder, const char *role,
            const char *flag, const char *address, const char *ack)
{
    const char *const arguments[] = {
        "--data", folder, "--listen",  "tcp://127.0.0.1:0",
        "--role", role,   "--no-auth", flag,
        address,  ack,    NULL};

    cr_assert(daemon_start(daemon, "KVD", arguments, NULL));
}

/* Each of them takes two seconds: that is no silence. */
Test(large, values_come_to_a_replica_on_a_slow_line, .timeout = 120)
{
    struct proxy_options options = {.listen = "tcp://127.0.0.1:0"};
    struct rpcrt_channel *channels[2];
    struct rpcrt_call *calls[2];
    struct daemon daemons[2];
    struct proxy_error error;
    struct proxy *proxy = NULL;
    char folders[2][64];
    char absent[96];
    size_t i;

    options.plan.faults[PROXY_DOWN].bytes_per_s = 500000;
    for (i = 0; i < 2; i++) {
        daemon_folder_make(folders[i]);
    }
    /* An async primary also serves a replica that it doesn't list. */
    (void)snprintf(absent, sizeof(absent), "ipc://%s/absent", folders[1]);
    daemon_open(&daemons[0], folders[0], "primary", "--replica", absent,
                "--ack=async");
    calls[0] = call_new(&daemons[0], &channels[0]);
    value_put(calls[0], 'a');
    options.target = daemons[0].address;
    cr_assert_eq(proxy_start(&options, &error, &proxy), RPCRT_OK, "%s",
                 error.text);
    daemon_open(&daemons[1], folders[1], "replica", "--of",
                proxy_address(proxy), NULL);
    calls[1] = call_new(&daemons[1], &channels[1]);
    while (!has_value(calls[1], 'a')) {
    }
    value_put(calls[0], 'b');
    while (!has_value(calls[1], 'b')) {
    }
    for (i = 2; i-- > 0;) {
        rpcrt_call_free(calls[i]);
        rpcrt_channel_free(channels[i]);
        cr_assert_eq(daemon_end(&daemons[i], SIGTERM), 0);
        daemon_folder_remove(folders[i]);
    }
    proxy_stop(proxy);
}
