/*
 * Stores on their way: a snapshot shows one revision whatever happens
 * meanwhile, and makes the same store out of another one, on every engine.
 */
#include "tests/kv/engines.h"
#include "tests/support/damage.h"

#include "kv/maintenance/maintenance.h"
#include "kv/v1/snapshot.pb-c.h"

#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <zlib.h>

#define WARNING_SIZE 1024u

#define SMALL_SIZE (UINT64_C(16) << 20)

/* -- comparing stores ------------------------------------------------------ */

struct digest {
    uint32_t sum;
    unsigned n;
};

static void
digest_add(struct digest *digest, const void *bytes, size_t size)
{
    digest->sum = size == 0
                      ? digest->sum
                      : (uint32_t)crc32(digest->sum, bytes, (unsigned)size);
}

static bool
digest_visit(void *arg, const struct kvs_entry *entry)
{
    struct digest *digest = arg;
    const uint64_t numbers[] = {entry->key.size,        entry->value.size,
                                entry->create_revision, entry->mod_revision,
                                entry->version,         entry->lease};

    digest_add(digest, entry->key.data, entry->key.size);
    digest_add(digest, entry->value.data, entry->value.size);
    digest_add(digest, numbers, sizeof(numbers));
    digest->n++;
    return true;
}

/* Everything that the latest revision has, of all namespaces. */
static struct digest
digest_of(struct store *store)
{
    static const uint8_t last = 0xff;
    static const uint8_t first = 0;
    struct digest digest = {.n = 0};
    struct kvs_scan scan = {.span = {{&first, 1}, {&last, 1}, false},
                            .visit = digest_visit,
                            .arg = &digest};
    struct common_error error;
    struct kvs_header header;

    cr_assert_eq(kvs_engine_scan(store->engine, &scan, &error, &header),
                 RPCRT_OK, "%s", error.text);
    return digest;
}

/* -- copying --------------------------------------------------------------- */

/* Put all of a store into another one, and return the status. */
static enum rpcrt_code
copy_try(struct store *from, struct store *to, struct common_error *ret_error)
{
    struct kvs_snapshot snapshot;
    struct kvs_receiver receiver;
    enum rpcrt_code code = kvs_receiver_begin(&receiver, to->engine, ret_error);

    cr_assert_eq(code, RPCRT_OK, "%s", ret_error->text);
    cr_assert_eq(kvs_snapshot_init(&snapshot, from->engine, ret_error),
                 RPCRT_OK);
    while (code == RPCRT_OK && !snapshot.part.last) {
        cr_assert_eq(kvs_snapshot_next(&snapshot, ret_error), RPCRT_OK, "%s",
                     ret_error->text);
        code = kvs_receiver_add(&receiver, &snapshot.part, ret_error);
    }
    kvs_snapshot_fini(&snapshot);
    return code == RPCRT_OK
               ? kvs_receiver_end(&receiver, &receiver.header, ret_error)
               : code;
}

static void
copy(struct store *from, struct store *to)
{
    struct common_error error = {.text = ""};

    cr_assert_eq(copy_try(from, to, &error), RPCRT_OK, "%s", error.text);
}

static void
keep_index_warning(void *arg, const char *line)
{
    if (strstr(line, "the index") != NULL) {
        (void)snprintf(arg, WARNING_SIZE, "%s", line);
    }
}

/* A snapshot goes into the tree that isn't in use, and makes that the active
 * one. Only the active tree is checked, and the second gets only a warning. */
Test(snapshot, leaves_a_store_whose_index_is_checked_at_the_start,
     .timeout = 60)
{
    char warning[WARNING_SIZE] = "";

    STORE(from, &kvs_memory_engine, TEST_HISTORY, TEST_SIZE);
    STORE(to, &kvs_lmdb_engine, TEST_HISTORY, TEST_SIZE);
    to.options.warn = keep_index_warning;
    to.options.warn_arg = warning;
    store_put(&from, "a", "1");
    kvs_engine_close(to.engine);
    to.engine = NULL;
    damage_put(to.directory, "index.1", "stray", "x", 1);
    store_reopen(&to);
    copy(&from, &to);
    store_reopen(&to);
    cr_expect_str_eq(store_value(&to, "a", 0), "1");
    kvs_engine_close(to.engine);
    to.engine = NULL;
    damage_remove(to.directory, "index.1", "test\0a", 6);
    cr_expect_str_empty(warning);
    store_reopen(&to);
    cr_expect_not_null(strstr(warning, to.directory), "%s", warning);
    cr_expect_not_null(strstr(warning, "/data.mdb: "), "%s", warning);
    cr_expect_not_null(strstr(warning, "may seem absent"), "%s", warning);
    cr_expect_not_null(strstr(warning, "troubleshooting.md"), "%s", warning);
}

/* A lease, keys with and without it, large values, keys written again. */
static void
fill(struct store *store)
{
    static uint8_t value[400000];
    char key[16];
    unsigned i;

    store_grant(store, 7);
    for (i = 0; i < 900; i++) {
        const struct kvs_slice some = {value, i % 100 == 0 ? sizeof(value) : i};

        (void)snprintf(key, sizeof(key), "%04u", i * 3 % 700);
        store_put_leased(store, key, some, i % 3 == 0 ? 7 : 0);
        store_pool_reset(store);
    }
    store_delete(store, "0003", "0030");
}

ENGINE_TEST(makes_the_same_store_on_every_engine)
{
    const struct kvs_engine_ops *const engines[] = {&kvs_memory_engine,
                                                    &kvs_lmdb_engine};
    struct digest before;
    struct digest after;
    size_t i;

    fill(store);
    before = digest_of(store);
    cr_assert_gt(before.n, 2 * KVS_PART_ENTRIES_MAX);
    for (i = 0; i < 2; i++) {
        STORE(other, engines[i], TEST_HISTORY, TEST_SIZE);
        copy(store, &other);
        after = digest_of(&other);
        cr_expect_eq(after.n, before.n);
        cr_expect_eq(after.sum, before.sum);
        cr_expect_eq(store_status(&other).header.revision,
                     store_status(store).header.revision);
        cr_expect_neq(store_put(&other, "0031", "goes on"), 0);
    }
}

/* -- files ----------------------------------------------------------------- */

/* Write a message with its size in front. */
static void
message_write(FILE *file, crypto_hash_sha256_state *hash,
              const ProtobufCMessage *message)
{
    size_t size = protobuf_c_message_get_packed_size(message);
    uint8_t *bytes = malloc(size + 4);
    size_t n = 0;
    size_t left = size;

    cr_assert_not_null(bytes);
    for (; left >= 0x80; left >>= 7) {
        bytes[n++] = (uint8_t)(left | 0x80);
    }
    bytes[n++] = (uint8_t)left;
    n += protobuf_c_message_pack(message, bytes + n);
    cr_assert_eq(fwrite(bytes, 1, n, file), n);
    (void)crypto_hash_sha256_update(hash, bytes, n);
    free(bytes);
}

/* Keep a store in a file, as 'kvctl snapshot'. */
static void
file_write(struct store *from, const char *path)
{
    Kv__V1__SnapshotBegin begin = KV__V1__SNAPSHOT_BEGIN__INIT;
    Kv__V1__SnapshotEnd end = KV__V1__SNAPSHOT_END__INIT;
    uint8_t sum[crypto_hash_sha256_BYTES];
    crypto_hash_sha256_state hash;
    crypto_hash_sha256_state whole;
    struct kvs_snapshot snapshot;
    struct common_error error;
    FILE *file = fopen(path, "wb");

    cr_assert_not_null(file);
    (void)crypto_hash_sha256_init(&hash);
    begin.what = "rpcrt kv snapshot";
    begin.format = 1;
    message_write(file, &hash, &begin.base);
    cr_assert_eq(kvs_snapshot_init(&snapshot, from->engine, &error), RPCRT_OK);
    while (!snapshot.part.last) {
        cr_assert_eq(kvs_snapshot_next(&snapshot, &error), RPCRT_OK);
        message_write(file, &hash, &snapshot.part.base);
    }
    kvs_snapshot_fini(&snapshot);
    whole = hash;
    (void)crypto_hash_sha256_final(&whole, sum);
    end.sha256 = (ProtobufCBinaryData){sizeof(sum), sum};
    message_write(file, &hash, &end.base);
    cr_assert_eq(fclose(file), 0);
}

/* With one for every few keys a large store would take hours. */
Test(lmdb, takes_few_commits_to_restore_or_copy, .timeout = 60)
{
    struct common_error error = {.text = ""};
    char path[96];
    char key[16];
    unsigned i;

    STORE(from, &kvs_memory_engine, 0, TEST_SIZE);
    STORE(to, &kvs_lmdb_engine, 0, TEST_SIZE);
    for (i = 0; i < 20000; i++) {
        (void)snprintf(key, sizeof(key), "%05u", i);
        cr_assert_neq(store_put(&from, key, "a"), 0);
        store_pool_reset(&from);
    }
    (void)snprintf(path, sizeof(path), "%s/snapshot", from.directory);
    file_write(&from, path);
    cr_assert_eq(kvs_restore(to.engine, path, 0, NULL, NULL, &error, NULL),
                 RPCRT_OK, "%s", error.text);
    cr_expect_eq(unlink(path), 0);
    cr_expect_eq(digest_of(&to).sum, digest_of(&from).sum);
    cr_expect_leq(store_status(&to).sync.commits, 10);
    copy(&from, &to); /* as a new member or replica does */
    cr_expect_eq(digest_of(&to).sum, digest_of(&from).sum);
    cr_expect_leq(store_status(&to).sync.commits, 20);
}

/* A backup needs no larger store than the one that it was made of. */
Test(lmdb, has_room_for_the_snapshot_of_one_that_was_full, .timeout = 60)
{
    static uint8_t value[100];
    struct common_error error = {.text = ""};
    unsigned n = 0;
    char path[96];
    char key[16];
    enum rpcrt_code code = RPCRT_OK;

    STORE(from, &kvs_lmdb_engine, 0, SMALL_SIZE);
    STORE(to, &kvs_lmdb_engine, 0, SMALL_SIZE);
    while (code == RPCRT_OK) {
        (void)snprintf(key, sizeof(key), "%05u", n++);
        code = store_put_bytes(&from, kvs_slice_text(key),
                               (struct kvs_slice){value, sizeof(value)});
        store_pool_reset(&from);
    }
    cr_assert_eq(code, RPCRT_RESOURCE_EXHAUSTED);
    (void)snprintf(key, sizeof(key), "%05u", n / 10);
    cr_assert_eq(store_delete(&from, "00000", key), n / 10);
    (void)snprintf(path, sizeof(path), "%s/snapshot", from.directory);
    file_write(&from, path);
    cr_assert_eq(kvs_restore(to.engine, path, 0, NULL, NULL, &error, NULL),
                 RPCRT_OK, "%s", error.text);
    cr_expect_eq(unlink(path), 0);
    cr_expect_eq(digest_of(&to).sum, digest_of(&from).sum);
}

ENGINE_TEST(copies_an_empty_store_too)
{
    STORE(other, &kvs_memory_engine, TEST_HISTORY, TEST_SIZE);
    store_put(&other, "old", "");
    copy(store, &other);
    cr_expect_eq(digest_of(&other).n, 0);
    cr_expect_eq(store_status(&other).header.revision, 0);
}

/* -- while others write ---------------------------------------------------- */

#define KEYS 1000u

/* Write the next so many revisions; key r % KEYS has r. */
static void
write_more(struct store *store, unsigned n)
{
    uint64_t revision = store_status(store).header.revision;
    char key[16];
    char value[16];
    unsigned i;

    for (i = 0; i < n; i++) {
        revision++;
        (void)snprintf(key, sizeof(key), "%04u", (unsigned)(revision % KEYS));
        (void)snprintf(value, sizeof(value), "%llu",
                       (unsigned long long)revision);
        cr_assert_eq(store_put(store, key, value), revision);
    }
    store_pool_reset(store);
}

ENGINE_TEST_WITH(shows_one_revision_while_others_write, 3, TEST_SIZE)
{
    struct kvs_header header;
    struct kvs_snapshot snapshot;
    struct common_error error = {.text = ""};
    uint64_t n = 0;
    size_t i;

    write_more(store, KEYS + 500);
    cr_assert_eq(kvs_snapshot_init(&snapshot, store->engine, &error), RPCRT_OK);
    do {
        write_more(store, 300);
        cr_assert_eq(kvs_engine_compact(store->engine,
                                        store_status(store).header.revision,
                                        &error, &header),
                     RPCRT_OK);
        cr_assert_eq(kvs_snapshot_next(&snapshot, &error), RPCRT_OK, "%s",
                     error.text);
        cr_assert_eq(snapshot.part.header->revision, KEYS + 500);
        for (i = 0; i < snapshot.part.n_entries; i++) {
            uint64_t written = n < 500 + 1 ? KEYS + n : n;

            cr_assert_eq(snapshot.part.entries[i]->mod_revision, written);
            n++;
        }
    } while (!snapshot.part.last);
    cr_expect_eq(n, KEYS);
    cr_expect_eq(snapshot.part.total, KEYS);
    kvs_snapshot_fini(&snapshot);
    write_more(store, 1);
    cr_expect_eq(store_status(store).oldest_revision,
                 store_status(store).header.revision - 3);
}

struct writer {
    struct store store;
    atomic_bool ended;
};

static void *
writer_main(void *arg)
{
    struct writer *writer = arg;

    while (!atomic_load(&writer->ended)) {
        write_more(&writer->store, 10);
    }
    return NULL;
}

/* Wait until others have made some. */
static void
await_revisions(struct store *store, uint64_t n)
{
    uint64_t end = store_status(store).header.revision + n;

    while (store_status(store).header.revision < end) {
        (void)sched_yield();
    }
}

static bool
visit_one(void *arg, const struct kvs_entry *entry)
{
    bool *visited = arg;
    bool first = !*visited;

    (void)entry;
    *visited = true;
    return first;
}

/* Without any history a revision is lost with the next one, unless the walk
 * holds it from its first moment. */
ENGINE_TEST_WITH(holds_its_revision_from_the_start, 0, TEST_SIZE)
{
    struct writer writer = {.store = *store};
    struct common_error error = {.text = ""};
    struct kvs_walk walk;
    pthread_t thread;
    unsigned i;

    writer.store.pool = (struct kvs_pool){.blocks = NULL};
    write_more(store, 10);
    cr_assert_eq(pthread_create(&thread, NULL, writer_main, &writer), 0);
    for (i = 0; i < 100; i++) {
        bool visited = false;

        /* What is being written at the start knows nothing of the walk, and has
         * been written at the first part. */
        await_revisions(store, 2);
        cr_assert_eq(kvs_walk_init(&walk, store->engine, &error), RPCRT_OK);
        await_revisions(store, 2);
        cr_assert_eq(kvs_walk_part(&walk, visit_one, &visited, &error),
                     RPCRT_OK, "%s", error.text);
        kvs_walk_fini(&walk);
    }
    atomic_store(&writer.ended, true);
    cr_assert_eq(pthread_join(thread, NULL), 0);
}

ENGINE_TEST_WITH(ends_when_the_store_needs_its_room, 1000, SMALL_SIZE)
{
    static uint8_t value[900000];
    struct kvs_walk walk;
    struct common_error error;
    bool visited = false;
    unsigned i;

    write_more(store, 10);
    cr_assert_eq(kvs_walk_init(&walk, store->engine, &error), RPCRT_OK);
    cr_assert_eq(kvs_walk_part(&walk, visit_one, &visited, &error), RPCRT_OK);
    for (i = 0; i < 40; i++) {
        cr_assert_eq(store_put_bytes(store, kvs_slice_text("0001"),
                                     (struct kvs_slice){value, sizeof(value)}),
                     RPCRT_OK);
        store_pool_reset(store);
    }
    visited = false;
    cr_expect_eq(kvs_walk_part(&walk, visit_one, &visited, &error),
                 RPCRT_ABORTED);
    cr_expect_not_null(strstr(error.text, "revision 10 is lost"), "%s",
                       error.text);
    kvs_walk_fini(&walk);
}

/* Read a part without advancing, as a client that is still there does. */
static enum rpcrt_code
walk_touch(struct kvs_walk *walk)
{
    struct common_error error;
    bool visited = true;

    return kvs_walk_part(walk, visit_one, &visited, &error);
}

/* Return a key for a number. It is long, so that its deletion takes room. */
static const char *
long_key(unsigned number)
{
    static char key[251];

    (void)snprintf(key, sizeof(key), "%0250u", number);
    return key;
}

static enum rpcrt_code
put_sized(struct store *store, unsigned number, size_t size)
{
    static uint8_t value[900000];
    enum rpcrt_code code =
        store_put_bytes(store, kvs_slice_text(long_key(number)),
                        (struct kvs_slice){value, size});

    store_pool_reset(store);
    return code;
}

/* Fill a store until it rejects a put, and return the number of keys. */
static unsigned
fill_up(struct store *store, size_t size)
{
    unsigned n = 0;

    while (put_sized(store, n, size) == RPCRT_OK) {
        n++;
    }
    cr_assert(store_status(store).full);
    return n;
}

/* Begin a walk in a full store, and free room that the walk still reads. */
static void
walk_full_store(struct store *store, struct kvs_walk *walk)
{
    struct common_error error;

    (void)fill_up(store, 100000);
    cr_assert_eq(kvs_walk_init(walk, store->engine, &error), RPCRT_OK);
    for (unsigned i = 0; i < 10; i++) {
        cr_assert_eq(walk_touch(walk), RPCRT_OK);
        cr_assert_eq(store_delete(store, long_key(i), NULL), 1);
    }
}

ENGINE_TEST_WITH(outlives_the_history_before_it, 1000, SMALL_SIZE)
{
    struct common_error error;
    struct kvs_walk walk;

    for (unsigned i = 0; i < 10; i++) {
        cr_assert_eq(put_sized(store, 0, 900000), RPCRT_OK);
    }
    cr_assert_eq(kvs_walk_init(&walk, store->engine, &error), RPCRT_OK);
    while (store_status(store).oldest_revision < walk.header.revision) {
        cr_assert_eq(put_sized(store, 0, 900000), RPCRT_OK);
        cr_assert_eq(walk_touch(&walk), RPCRT_OK);
    }
    kvs_walk_fini(&walk);
}

ENGINE_TEST_WITH(goes_before_the_puts_of_a_full_store, 1000, SMALL_SIZE)
{
    struct kvs_walk walk;

    walk_full_store(store, &walk);
    cr_expect_eq(put_sized(store, 0, 100000), RPCRT_RESOURCE_EXHAUSTED);
    cr_expect_eq(walk_touch(&walk), RPCRT_OK);
    kvs_walk_fini(&walk);
    cr_expect_eq(put_sized(store, 0, 100000), RPCRT_OK);
}

ENGINE_TEST_WITH(gives_way_to_puts_once_it_stalls, 1000, SMALL_SIZE)
{
    struct kvs_walk walk;

    walk_full_store(store, &walk);
    while (put_sized(store, 0, 100000) != RPCRT_OK) {
        (void)poll(NULL, 0, 200);
    }
    cr_expect_eq(walk_touch(&walk), RPCRT_ABORTED);
    kvs_walk_fini(&walk);
}

ENGINE_TEST_WITH(gives_way_to_puts_once_the_store_has_recovered, 1000,
                 SMALL_SIZE)
{
    unsigned n = fill_up(store, 100000);
    struct common_error error;
    struct kvs_walk walk;

    for (unsigned i = 0; i < n; i++) {
        cr_assert_eq(store_delete(store, long_key(i), NULL), 1);
    }
    cr_assert_eq(put_sized(store, 0, 100000), RPCRT_OK);
    cr_assert_eq(kvs_walk_init(&walk, store->engine, &error), RPCRT_OK);
    while (walk_touch(&walk) == RPCRT_OK) {
        cr_assert_eq(put_sized(store, 0, 100000), RPCRT_OK);
    }
    kvs_walk_fini(&walk);
}

ENGINE_TEST_WITH(gives_way_to_deletes_that_use_up_the_reserve, 100000,
                 SMALL_SIZE)
{
    unsigned n = fill_up(store, 8);
    struct common_error error;
    struct kvs_walk walk;

    cr_assert_eq(kvs_walk_init(&walk, store->engine, &error), RPCRT_OK);
    for (unsigned i = 0; walk_touch(&walk) == RPCRT_OK; i++) {
        cr_assert_lt(i, n);
        cr_assert_eq(store_delete(store, long_key(i), NULL), 1);
        store_pool_reset(store);
    }
    kvs_walk_fini(&walk);
}

/* Make it look as if the walk had read its last part `ms` earlier. */
static void
walk_pause(struct kvs_walk *walk, int64_t ms)
{
    struct kvs_engine *engine = walk->engine;

    atomic_fetch_sub(&engine->firm_until_ms[walk->pin - engine->pins], ms);
}

ENGINE_TEST_WITH(keeps_the_history_only_while_it_moves, 3, TEST_SIZE)
{
    struct common_error error;
    struct kvs_walk walk;

    write_more(store, 10);
    cr_assert_eq(kvs_walk_init(&walk, store->engine, &error), RPCRT_OK);
    for (unsigned i = 0; i < 3; i++) {
        walk_pause(&walk, 70000);
        write_more(store, 10);
        cr_assert_eq(walk_touch(&walk), RPCRT_OK);
    }
    walk_pause(&walk, 120000);
    write_more(store, 1);
    cr_expect_eq(store_status(store).oldest_revision,
                 store_status(store).header.revision - 3);
    cr_expect_eq(walk_touch(&walk), RPCRT_ABORTED);
    kvs_walk_fini(&walk);
}

/* Expect that a large copy fails with `cause` in its message, each time without
 * keeping any room, and that a small one then arrives. */
static void
expect_no_fit(struct store *to, const char *cause)
{
    uint64_t file_size = 0;
    struct common_error error;

    STORE(from, &kvs_memory_engine, 0, 4 * SMALL_SIZE);
    STORE(small, &kvs_memory_engine, 0, SMALL_SIZE);
    /* Keys in random order take more pages than the store estimates. */
    for (unsigned i = 0; i < 40000; i++) {
        cr_assert_eq(put_sized(&from, i * 7919 % 40000, 8), RPCRT_OK);
    }
    for (unsigned i = 0; i < 2; i++) {
        cr_assert_eq(copy_try(&from, to, &error), RPCRT_RESOURCE_EXHAUSTED);
        cr_expect(strstr(error.text, cause) != NULL &&
                      strstr(error.text, "a copy needs room") != NULL,
                  "%s", error.text);
        cr_expect_lt(store_status(to).size, SMALL_SIZE / 8);
        cr_expect(i == 0 || store_status(to).file_size == file_size);
        file_size = store_status(to).file_size;
    }
    cr_expect_str_eq(store_value(to, "old", 0), "1");
    store_put(&small, "new", "2");
    copy(&small, to);
    cr_expect_str_eq(store_value(to, "new", 0), "2");
}

Test(lmdb, frees_a_copy_that_its_map_cannot_hold, .timeout = 60)
{
    STORE(to, &kvs_lmdb_engine, 0, SMALL_SIZE);
    store_put(&to, "old", "1");
    expect_no_fit(&to, "--map-size");
}

Test(lmdb, frees_a_copy_that_a_members_disk_cannot_hold, .timeout = 60)
{
    struct common_error error;

    STORE(to, &kvs_lmdb_engine, 0, SMALL_SIZE);
    store_put(&to, "old", "1");
    to.options.externally_logged = true;
    to.options.size_max = 16 * SMALL_SIZE;
    to.options.disk_keep_free = UINT64_MAX; /* the file can't grow */
    store_reopen(&to);
    cr_assert_eq(
        kvs_engine_set_mark(to.engine, kvs_slice_text("mark"), 0, &error),
        RPCRT_OK, "%s", error.text);
    expect_no_fit(&to, "room on its disk");
    cr_expect_leq(store_status(&to).file_size, SMALL_SIZE);
}

ENGINE_TEST(ends_when_another_store_takes_the_place)
{
    struct kvs_walk walk;
    struct common_error error;
    bool visited = false;

    STORE(other, &kvs_memory_engine, TEST_HISTORY, TEST_SIZE);
    write_more(store, 10);
    write_more(&other, 10);
    cr_assert_eq(kvs_walk_init(&walk, store->engine, &error), RPCRT_OK);
    cr_assert_eq(kvs_walk_part(&walk, visit_one, &visited, &error), RPCRT_OK);
    copy(&other, store);
    visited = false;
    cr_expect_eq(kvs_walk_part(&walk, visit_one, &visited, &error),
                 RPCRT_ABORTED);
    kvs_walk_fini(&walk);
}

ENGINE_TEST(lets_so_many_read_the_past_at_once)
{
    struct kvs_walk walks[KVS_PINS_MAX + 1];
    struct common_error error;
    unsigned i;

    for (i = 0; i < KVS_PINS_MAX; i++) {
        cr_assert_eq(kvs_walk_init(&walks[i], store->engine, &error), RPCRT_OK);
    }
    cr_expect_eq(kvs_walk_init(&walks[i], store->engine, &error),
                 RPCRT_RESOURCE_EXHAUSTED);
    kvs_walk_fini(&walks[i]);
    kvs_walk_fini(&walks[0]);
    cr_expect_eq(kvs_walk_init(&walks[i], store->engine, &error), RPCRT_OK);
    for (i = 1; i <= KVS_PINS_MAX; i++) {
        kvs_walk_fini(&walks[i]);
    }
}

ENGINE_TEST(finds_room_however_many_read)
{
    _Atomic uint64_t *pins[KVS_PINS_MAX];
    struct kvs_walk walk;
    struct common_error error;
    size_t n = 0;

    while ((pins[n] = kvs_engine_pin_read(store->engine, 1)) != NULL) {
        n++;
    }
    cr_expect_gt(n, 0);
    cr_expect_eq(kvs_walk_init(&walk, store->engine, &error), RPCRT_OK);
    kvs_walk_fini(&walk);
    while (n > 0) {
        kvs_engine_unpin(pins[--n]);
    }
}

/* -- what is no snapshot --------------------------------------------------- */

/* A part with one key, which a test spoils. */
struct offer {
    Kv__V1__SnapshotPart part;
    Kv__V1__Header header;
    Kv__V1__KeyValue entry;
    Kv__V1__KeyValue *entries[1];
    char key[32];
    char id[KVS_ID_DIGITS + 1];
};

static void
offer_init(struct offer *offer, const char *key)
{
    kv__v1__snapshot_part__init(&offer->part);
    kv__v1__header__init(&offer->header);
    kv__v1__key_value__init(&offer->entry);
    (void)snprintf(offer->key, sizeof(offer->key), "red-%s", key);
    offer->key[3] = '\0';
    memset(offer->id, 'a', KVS_ID_DIGITS);
    offer->id[KVS_ID_DIGITS] = '\0';
    offer->header.store_id = offer->id;
    offer->header.epoch = 1;
    offer->header.revision = 5;
    offer->entry.key =
        (ProtobufCBinaryData){4 + strlen(key), (uint8_t *)offer->key};
    offer->entry.create_revision = 2;
    offer->entry.mod_revision = 3;
    offer->entry.version = 2;
    offer->entries[0] = &offer->entry;
    offer->part.header = &offer->header;
    offer->part.entries = offer->entries;
    offer->part.n_entries = 1;
}

/* What becomes of a part behind one with the key "b". */
static const char *
offer_make(struct store *store, struct offer *offer)
{
    static struct common_error error;
    struct kvs_receiver receiver;
    struct offer first;

    offer_init(&first, "b");
    cr_assert_eq(kvs_receiver_begin(&receiver, store->engine, &error),
                 RPCRT_OK);
    cr_assert_eq(kvs_receiver_add(&receiver, &first.part, &error), RPCRT_OK);
    if (kvs_receiver_add(&receiver, &offer->part, &error) == RPCRT_OK) {
        kvs_receiver_fini(&receiver);
        return kvs_receiver_end(&receiver, &receiver.header, &error) == RPCRT_OK
                   ? "taken"
                   : error.text;
    }
    cr_expect_eq(error.code, RPCRT_INVALID_ARGUMENT);
    return error.text;
}

#define EXPECT_REFUSED(store, offer, why)                                      \
    do {                                                                       \
        const char *text_ = offer_make(store, offer);                          \
        cr_expect_not_null(strstr(text_, why), "'%s' instead of '%s'", text_,  \
                           why);                                               \
    } while (0)

ENGINE_TEST(takes_no_parts_that_can_not_be_a_snapshot)
{
    struct offer offer;

    store_put(store, "old", "x");
    offer_init(&offer, "a");
    EXPECT_REFUSED(store, &offer, "not in order");
    offer_init(&offer, "b");
    EXPECT_REFUSED(store, &offer, "not in order");
    offer_init(&offer, "c");
    offer.entry.key.len = 0;
    EXPECT_REFUSED(store, &offer, "can't be one");
    offer.entry.key.len = 3;
    EXPECT_REFUSED(store, &offer, "can't be one");
    offer_init(&offer, "c");
    offer.entry.mod_revision = 6;
    EXPECT_REFUSED(store, &offer, "impossible revisions");
    offer_init(&offer, "c");
    offer.entry.version = 0;
    EXPECT_REFUSED(store, &offer, "impossible revisions");
    offer_init(&offer, "c");
    offer.id[0] = 'b';
    EXPECT_REFUSED(store, &offer, "do not belong together");
    offer.part.header = NULL;
    EXPECT_REFUSED(store, &offer, "does not say");
    offer_init(&offer, "c");
    EXPECT_REFUSED(store, &offer, "not complete");
    offer.part.last = true;
    offer.part.total = 3;
    EXPECT_REFUSED(store, &offer, "not complete");
    cr_expect_str_eq(store_value(store, "old", 0), "x");
    offer.part.total = 2;
    EXPECT_REFUSED(store, &offer, "taken");
    cr_expect_str_eq(store_value(store, "old", 0), "-");
}
