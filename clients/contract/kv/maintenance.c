/*
 * Rules for the Maintenance service, which needs an operator's token.
 */
#include "contract/kv/keeping.h"

#include "kv/v1/maintenance.client.h"

#define kv_maintenance_inspect(...)                                            \
    RULE_RECORD(kv_maintenance_inspect, __VA_ARGS__)
#define kv_maintenance_compact(...)                                            \
    RULE_RECORD(kv_maintenance_compact, __VA_ARGS__)
#define kv_maintenance_snapshot_open(call, request)                            \
    RULE_SEND("Snapshot", kv_maintenance_snapshot_open, call, request)
#define kv_maintenance_snapshot_next(call, part)                               \
    RULE_NEXT(kv_maintenance_snapshot_next, call, part)
#define kv_maintenance_snapshot_finish(call)                                   \
    rule_record_end(call, kv_maintenance_snapshot_finish(call))
#define kv_maintenance_check_open(call, request)                               \
    RULE_SEND("Check", kv_maintenance_check_open, call, request)
#define kv_maintenance_check_next(call, reply)                                 \
    RULE_NEXT(kv_maintenance_check_next, call, reply)
#define kv_maintenance_check_finish(call)                                      \
    rule_record_end(call, kv_maintenance_check_finish(call))

#include <stdio.h>
#include <string.h>

#define LARGE_SIZE 900000u
#define LARGE_KEYS 16u

/* Return the status that an operator should get from Compact, Snapshot and
 * Check: UNIMPLEMENTED if the server is a cache of another server or keeps its
 * data in etcd, and otherwise OK. */
static enum rpcrt_code
expected_of(struct keeping *c)
{
    Kv__V1__InspectRequest request = KV__V1__INSPECT_REQUEST__INIT;
    const Kv__V1__InspectReply *reply;
    struct rpcrt_call *call = keeping_call(c, OPERATOR);

    expect_call(RPCRT_OK, kv_maintenance_inspect(call, &request, &reply));
    return (reply->cache == NULL || reply->cache->origin[0] == '\0') &&
                   strcmp(reply->store->engine, "etcd") != 0
               ? RPCRT_OK
               : RPCRT_UNIMPLEMENTED;
}

/* Skip the rule, at no cost in points, if the server has no store of its
 * own. */
static void
need_store(struct keeping *c)
{
    if (expected_of(c) != RPCRT_OK) {
        rule_excuse("the server has no store of its own");
    }
}

/* -- access control -------------------------------------------------------- */

static enum rpcrt_code
snapshot_code(struct rpcrt_call *call)
{
    Kv__V1__SnapshotRequest request = KV__V1__SNAPSHOT_REQUEST__INIT;
    const Kv__V1__SnapshotPart *part;

    kv_maintenance_snapshot_open(call, &request);
    while (kv_maintenance_snapshot_next(call, &part)) {
    }
    return kv_maintenance_snapshot_finish(call);
}

static enum rpcrt_code
check_code(struct rpcrt_call *call)
{
    Kv__V1__CheckRequest request = KV__V1__CHECK_REQUEST__INIT;
    const Kv__V1__CheckReply *reply;

    kv_maintenance_check_open(call, &request);
    while (kv_maintenance_check_next(call, &reply)) {
    }
    return kv_maintenance_check_finish(call);
}

static void
expect_all(struct keeping *c, enum keeping_who who, uint64_t revision,
           enum rpcrt_code of_inspect, enum rpcrt_code expected)
{
    Kv__V1__InspectRequest inspect = KV__V1__INSPECT_REQUEST__INIT;
    Kv__V1__CompactRequest compact = KV__V1__COMPACT_REQUEST__INIT;
    const Kv__V1__InspectReply *inspected;
    const Kv__V1__CompactReply *compacted;
    struct rpcrt_call *call = keeping_call(c, who);

    compact.revision = revision;
    expect_call(of_inspect, kv_maintenance_inspect(call, &inspect, &inspected));
    expect_call(expected, kv_maintenance_compact(call, &compact, &compacted));
    expect_call(expected, snapshot_code(call));
    expect_call(expected, check_code(call));
}

static void
expect_rejected(struct keeping *c, enum keeping_who who, uint64_t revision,
                enum rpcrt_code code)
{
    expect_all(c, who, revision, code, code);
}

CONTRACT(only_an_operator_looks_after_the_server)
{
    uint64_t revision = keeping_put(c, "a", "1");
    uint64_t latest = keeping_put(c, "a", "2");

    expect_rejected(c, NOBODY, latest, RPCRT_UNAUTHENTICATED);
    expect_rejected(c, UNKNOWN_TOKEN, latest, RPCRT_UNAUTHENTICATED);
    expect_rejected(c, OWNER, latest, RPCRT_PERMISSION_DENIED);
    expect_rejected(c, READER, latest, RPCRT_PERMISSION_DENIED);
    expect_text(keeping_state(c, revision), "a=1");
    expect_all(c, OPERATOR, latest, RPCRT_OK, expected_of(c));
}

/* -- Inspect --------------------------------------------------------------- */

CONTRACT(inspect_tells_more_than_status)
{
    Kv__V1__InspectRequest request = KV__V1__INSPECT_REQUEST__INIT;
    const Kv__V1__InspectReply *reply;
    struct rpcrt_call *call = keeping_call(c, OPERATOR);
    uint64_t revision = keeping_put(c, "a", "1");

    expect_call(RPCRT_OK, kv_maintenance_inspect(call, &request, &reply));
    expect_ge(reply->store->header->revision, revision);
    expect_other_text(reply->store->engine, "");
    if (strcmp(reply->store->engine, "lmdb") == 0) {
        expect_gt(reply->commits, 0);
        expect_gt(reply->sync_max_us, 0);
        expect_ge(reply->sync_max_us, reply->sync_p99_us);
        expect_ge(reply->sync_p99_us, reply->sync_p50_us);
        expect_gt(reply->disk_free, 0);
    }
}

/* -- history --------------------------------------------------------------- */

/* Compact the history before `revision`, and expect the status `expected`.
 * Returns the oldest remaining revision, or 0 if `expected` is an error. */
static uint64_t
compact(struct rpcrt_call *call, uint64_t revision, enum rpcrt_code expected)
{
    Kv__V1__CompactRequest request = KV__V1__COMPACT_REQUEST__INIT;
    const Kv__V1__CompactReply *reply;

    request.revision = revision;
    expect_call(expected, kv_maintenance_compact(call, &request, &reply));
    return expected == RPCRT_OK ? reply->oldest_revision : 0;
}

CONTRACT(compact_forgets_what_is_before_a_revision)
{
    struct rpcrt_call *call = keeping_call(c, OPERATOR);
    Kv__V1__RangeRequest range = KV__V1__RANGE_REQUEST__INIT;
    const Kv__V1__RangeReply *page;
    uint64_t first = keeping_put(c, "a", "1");
    uint64_t second = keeping_put(c, "a", "2");
    uint64_t third = keeping_put(c, "a", "3");

    need_store(c);
    keeping_expect_next(compact(call, second, RPCRT_OK), second, 0);
    range.key = keeping_key(c, "a");
    range.revision = first;
    expect_call(RPCRT_OUT_OF_RANGE, kv_range(c->call, &range, &page));
    expect_text(keeping_state(c, second), "a=2");
    keeping_expect_next(compact(call, first, RPCRT_OK), second, 0);
    (void)compact(call, third + 1000000, RPCRT_OUT_OF_RANGE);
    (void)compact(call, 0, RPCRT_INVALID_ARGUMENT);
    expect_text(keeping_state(c, second), "a=2");
    keeping_expect_next(compact(call, third, RPCRT_OK), third, 0);
    expect_text(keeping_state(c, 0), "a=3");
}

/* -- snapshots ------------------------------------------------------------- */

/* Append the rule's own entries in `part` to `text`, each as "a=1 ". Only the
 * first byte of each value is included. */
static void
part_text(struct keeping *c, const Kv__V1__SnapshotPart *part, char *text,
          size_t size)
{
    size_t skip = strlen(c->prefix);
    size_t i;

    for (i = 0; i < part->n_entries; i++) {
        const Kv__V1__KeyValue *entry = part->entries[i];
        const uint8_t *end = entry->key.len == 0
                                 ? NULL
                                 : memchr(entry->key.data, 0, entry->key.len);
        size_t length = strlen(text);
        size_t rest;

        expect_that(end != NULL, "a namespace before each key", "none");
        rest = entry->key.len - (size_t)(end + 1 - entry->key.data);
        if (rest > skip && memcmp(end + 1, c->prefix, skip) == 0) {
            (void)snprintf(text + length, size - length, "%.*s=%.*s ",
                           (int)(rest - skip), (const char *)end + 1 + skip,
                           entry->value.len > 0 ? 1 : 0,
                           (const char *)entry->value.data);
        }
    }
}

CONTRACT(a_snapshot_has_all_namespaces_in_order)
{
    Kv__V1__SnapshotRequest request = KV__V1__SNAPSHOT_REQUEST__INIT;
    const Kv__V1__SnapshotPart *part;
    struct rpcrt_call *call = keeping_call(c, OPERATOR);
    struct rpcrt_call *owner = c->call;
    char text[256] = "";
    uint64_t revision;
    uint64_t n = 0;
    bool last = false;

    need_store(c);
    keeping_put(c, "b", "1");
    keeping_put(c, "a", "2");
    keeping_put(c, "gone", "3");
    keeping_delete(c, "gone", NULL);
    c->call = keeping_call(c, OTHER);
    revision = keeping_put(c, "a", "4");
    kv_maintenance_snapshot_open(call, &request);
    while (kv_maintenance_snapshot_next(call, &part)) {
        expect_false(last);
        keeping_expect_next(part->header->revision, revision, 0);
        n += part->n_entries;
        last = part->last;
        expect_eq(part->total, last ? n : 0);
        part_text(c, part, text, sizeof(text));
    }
    expect_call(RPCRT_OK, kv_maintenance_snapshot_finish(call));
    expect_true(last);
    keeping_delete(c, "a", NULL);
    c->call = owner;
    /* The order of the two namespaces depends on their names. On this project's
     * test servers, the other namespace sorts first. */
    if (rule_server()->alone || text[2] == '4') {
        expect_text(text, "a=4 a=2 b=1 ");
    } else {
        expect_text(text, "a=2 b=1 a=4 ");
    }
}

/* Write LARGE_KEYS keys, each with a value of LARGE_SIZE bytes that begins with
 * `letter`. */
static void
put_large(struct keeping *c, char letter)
{
    static uint8_t value[LARGE_SIZE];
    Kv__V1__PutRequest request = KV__V1__PUT_REQUEST__INIT;
    const Kv__V1__PutReply *reply;
    char name[2] = "a";
    unsigned i;

    value[0] = (uint8_t)letter;
    request.value = (ProtobufCBinaryData){sizeof(value), value};
    for (i = 0; i < LARGE_KEYS; i++) {
        name[0] = (char)('a' + i);
        request.key = keeping_key(c, name);
        expect_call(RPCRT_OK, kv_put(c->call, &request, &reply));
    }
}

/* Flow control holds back most of the snapshot, so most of it is read after
 * every key has been overwritten. */
CONTRACT(a_snapshot_shows_the_state_of_one_moment)
{
    Kv__V1__SnapshotRequest request = KV__V1__SNAPSHOT_REQUEST__INIT;
    const Kv__V1__SnapshotPart *part;
    struct rpcrt_call *call = keeping_call(c, OPERATOR);
    char text[512] = "";
    unsigned n_old = 0;
    const char *at;

    need_store(c);
    put_large(c, 'x');
    kv_maintenance_snapshot_open(call, &request);
    expect_that(kv_maintenance_snapshot_next(call, &part),
                "a part of the snapshot", "%s", rpcrt_call_message(call));
    part_text(c, part, text, sizeof(text));
    put_large(c, 'y');
    while (kv_maintenance_snapshot_next(call, &part)) {
        expect_true(part->last == (part->total > 0));
        part_text(c, part, text, sizeof(text));
    }
    expect_call(RPCRT_OK, kv_maintenance_snapshot_finish(call));
    for (at = text; (at = strstr(at, "=x")) != NULL; at++) {
        n_old++;
    }
    expect_eq(n_old, LARGE_KEYS);
}

/* -- checks ---------------------------------------------------------------- */

CONTRACT(a_check_reads_everything_and_finds_nothing)
{
    Kv__V1__CheckRequest request = KV__V1__CHECK_REQUEST__INIT;
    const Kv__V1__CheckReply *reply;
    struct rpcrt_call *call = keeping_call(c, OPERATOR);
    uint64_t versions = 0;
    bool last = false;
    unsigned i;

    need_store(c);
    for (i = 0; i < 20; i++) {
        keeping_put(c, "a", "value");
    }
    kv_maintenance_check_open(call, &request);
    while (kv_maintenance_check_next(call, &reply)) {
        expect_false(last);
        expect_ge(reply->versions, versions);
        expect_eq(reply->n_damages, 0);
        versions = reply->versions;
        last = reply->last;
    }
    expect_call(RPCRT_OK, kv_maintenance_check_finish(call));
    expect_true(last);
    expect_ge(versions, 20);
}
