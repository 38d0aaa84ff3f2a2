/*
 * What only an engine with a disk promises: everything is there again, what is
 * damaged is noticed, and a disk that fails stops the store.
 */
#include "tests/kv/engines.h"
#include "tests/support/damage.h"

#include "kv/store/model.h"
#include "kv/lmdb/lmdb.h"
#include "kv/lmdb/record.h"
#include "server/calls/ctx.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

static const struct kvs_range all = {.limit = 0};

static void
path_of(const struct store *store, const char *name, char ret_path[128])
{
    (void)snprintf(ret_path, 128, "%s/%s", store->directory, name);
}

static enum rpcrt_code
open_code(struct store *store, struct common_error *ret_error)
{
    enum rpcrt_code code =
        kvs_engine_open(store->ops, &store->options, ret_error, &store->engine);

    if (code == RPCRT_OK) {
        ret_error->text[0] = '\0';
    }
    return code;
}

static void
close_store(struct store *store)
{
    kvs_engine_close(store->engine);
    store->engine = NULL;
}

/* -- across a restart ------------------------------------------------------ */

Test(lmdb, finds_everything_again, .timeout = 60)
{
    struct kvs_status before;
    struct kvs_status after;

    STORE(store, &kvs_lmdb_engine, TEST_HISTORY, TEST_SIZE);
    store_put(&store, "a", "1");
    store_put(&store, "a", "2");
    store_put(&store, "b", "1");
    store_delete(&store, "b", NULL);
    before = store_status(&store);
    store_reopen(&store);
    after = store_status(&store);
    cr_expect_str_eq(after.header.store_id, before.header.store_id);
    cr_expect_eq(after.header.epoch, before.header.epoch);
    cr_expect_eq(after.header.revision, 4);
    cr_expect_str_eq(store_list(&store, "", store_open_end, &all), "a=2");
    cr_expect_str_eq(store_value(&store, "a", 1), "1");
    cr_expect_str_eq(store_value(&store, "b", 3), "1");
    cr_expect_eq(store_put(&store, "b", "2"), 5);
}

Test(memory, is_another_store_after_a_restart, .timeout = 60)
{
    struct kvs_status before;

    STORE(store, &kvs_memory_engine, TEST_HISTORY, TEST_SIZE);
    before = store_status(&store);
    store_put(&store, "a", "1");
    store_reopen(&store);
    auto after = store_status(&store);
    cr_expect_str_neq(after.header.store_id, before.header.store_id);
    cr_expect_eq(store_status(&store).header.revision, 0);
}

Test(lmdb, cuts_a_history_that_became_shorter, .timeout = 60)
{
    struct kvs_range old = {.revision = 1};
    unsigned i;

    STORE(store, &kvs_lmdb_engine, TEST_HISTORY, TEST_SIZE);
    for (i = 0; i < 100; i++) {
        store_put(&store, "a", "1");
    }
    store.options.history = 2;
    store_reopen(&store);
    store_put(&store, "a", "2");
    cr_expect_eq(store_status(&store).oldest_revision, 99);
    cr_expect_str_eq(store_list(&store, "a", NULL, &old), "OUT_OF_RANGE");
    old.revision = 99;
    cr_expect_str_eq(store_list(&store, "a", NULL, &old), "a=1");
}

static void
count_done(void *arg)
{
    unsigned *n = arg;

    (*n)++;
}

Test(lmdb, finishes_what_is_queued_before_it_closes, .timeout = 60)
{
    struct kvs_write writes[50];
    struct kvs_op ops[50];
    struct kvs_pool pools[50] = {
        {.blocks = NULL}}; /* the engine's thread uses them, too */
    char keys[50][8];
    unsigned n_done = 0;
    unsigned i;

    STORE(store, &kvs_lmdb_engine, TEST_HISTORY, TEST_SIZE);
    for (i = 0; i < 50; i++) {
        (void)snprintf(keys[i], sizeof(keys[i]), "%02u", i);
        ops[i] =
            (struct kvs_op){.kind = KVS_OP_PUT, .key = kvs_slice_text(keys[i])};
        writes[i] = (struct kvs_write){.memory = kvs_pool_memory(&pools[i]),
                                       .done = count_done,
                                       .arg = &n_done};
    }
    for (i = 0; i < 50; i++) {
        const struct kvs_txn txn = {.space = kvs_slice_text("test"),
                                    .then = {&ops[i], 1}};

        cr_assert_not(kvs_engine_write(store.engine, &txn, &writes[i]));
    }
    close_store(&store);
    cr_expect_eq(n_done, 50);
    for (i = 0; i < 50; i++) {
        cr_expect_eq(writes[i].error.code, RPCRT_OK);
        kvs_pool_reset(&pools[i]);
    }
    store_reopen(&store);
    cr_expect_eq(store_status(&store).header.revision, 50);
}

/* -- who may open what ----------------------------------------------------- */

/* Its client may have written something newer since. */
Test(lmdb, makes_no_change_that_nobody_waits_for, .timeout = 60)
{
    static struct rpcrt_ctx call;
    const struct kvs_op put = {.kind = KVS_OP_PUT,
                               .key = kvs_slice_text("a"),
                               .value = kvs_slice_text("old")};
    const struct kvs_txn txn = {.space = kvs_slice_text("test"),
                                .then = {&put, 1}};
    struct kvs_write write;

    STORE(store, &kvs_lmdb_engine, TEST_HISTORY, TEST_SIZE);
    write = (struct kvs_write){.memory = store_memory(&store), .caller = &call};
    cr_expect_eq(kvs_engine_write_wait(store.engine, &txn, &write), RPCRT_OK);
    atomic_store(&call.parent.cancelled, true);
    cr_expect_eq(kvs_engine_write_wait(store.engine, &txn, &write),
                 RPCRT_CANCELLED);
    cr_expect_eq(store_status(&store).header.revision, 1);
}

/* As /proc, some file systems have folders that can't be synced. */
Test(lmdb, needs_no_folder_that_can_be_synced)
{
    struct common_error error = {.text = ""};

    cr_expect_eq(lmdb_directory_sync("/proc", &error), RPCRT_OK, "%s",
                 error.text);
}

Test(lmdb, belongs_to_one_process_at_a_time, .timeout = 60)
{
    struct kvs_engine *second = NULL;
    struct common_error error;
    char owner[32];

    STORE(store, &kvs_lmdb_engine, TEST_HISTORY, TEST_SIZE);
    cr_expect_eq(kvs_engine_open(store.ops, &store.options, &error, &second),
                 RPCRT_FAILED_PRECONDITION);
    (void)snprintf(owner, sizeof(owner), "pid %ld", (long)getpid());
    cr_expect_not_null(strstr(error.text, store.directory), "%s", error.text);
    cr_expect_not_null(strstr(error.text, owner), "%s", error.text);
    store_put(&store, "a", "1");
}

Test(lmdb, refuses_a_format_it_does_not_know, .timeout = 60)
{
    const uint8_t next[4] = {0, 0, 0, 4};
    const uint8_t known[4] = {0, 0, 0, 2};
    struct common_error error;

    STORE(store, &kvs_lmdb_engine, TEST_HISTORY, TEST_SIZE);
    store_put(&store, "a", "1");
    close_store(&store);
    damage_put(store.directory, "meta", "format", next, sizeof(next));
    cr_expect_eq(open_code(&store, &error), RPCRT_FAILED_PRECONDITION);
    cr_expect_not_null(strstr(error.text, "format 4"), "%s", error.text);
    damage_put(store.directory, "meta", "format", known, sizeof(known));
    cr_expect_eq(open_code(&store, &error), RPCRT_OK);
    cr_expect_str_eq(store_value(&store, "a", 0), "1");
}

/* A state as format 1 wrote it: without the last field. */
static void
state_write_1(const struct kvs_status *status, uint8_t *bytes)
{
    struct kvs_state state = {.epoch = status->header.epoch,
                              .revision = status->header.revision,
                              .oldest_revision = status->oldest_revision};
    uint8_t now[KVS_STATE_SIZE];
    size_t size = KVS_STATE_SIZE - 1;

    memcpy(state.store_id, status->header.store_id, sizeof(state.store_id));
    kvs_state_write(&state, now);
    memcpy(bytes, now, size - 4);
    kvs_put_u32(bytes + size - 4, (uint32_t)crc32(0, bytes, (uInt)size - 4));
}

Test(lmdb, takes_over_what_format_1_has_written, .timeout = 60)
{
    const uint8_t one[4] = {0, 0, 0, 1};
    uint8_t state[KVS_STATE_SIZE - 1];
    struct kvs_status status;
    struct common_error error;

    STORE(store, &kvs_lmdb_engine, TEST_HISTORY, TEST_SIZE);
    store_put(&store, "a", "1");
    store_put(&store, "a", "2");
    status = store_status(&store);
    state_write_1(&status, state);
    close_store(&store);
    damage_put(store.directory, "meta", "format", one, sizeof(one));
    damage_put(store.directory, "meta", "state", state, sizeof(state));
    cr_assert_eq(open_code(&store, &error), RPCRT_OK, "%s", error.text);
    cr_expect_str_eq(store_value(&store, "a", 1), "1");
    cr_expect_eq(store_put(&store, "a", "3"), 3);
    store_reopen(&store);
    cr_expect_str_eq(store_value(&store, "a", 0), "3");
}

Test(lmdb, refuses_a_state_that_is_damaged, .timeout = 60)
{
    const uint8_t state[4] = {0, 0, 0, 2};
    struct common_error error;

    STORE(store, &kvs_lmdb_engine, TEST_HISTORY, TEST_SIZE);
    close_store(&store);
    damage_put(store.directory, "meta", "state", state, sizeof(state));
    cr_expect_eq(open_code(&store, &error), RPCRT_DATA_LOSS);
}

Test(lmdb, refuses_the_data_of_another_program, .timeout = 60)
{
    struct common_error error;
    char path[128];

    STORE(store, &kvs_lmdb_engine, TEST_HISTORY, TEST_SIZE);
    close_store(&store);
    path_of(&store, "data.mdb", path);
    cr_assert_eq(unlink(path), 0);
    damage_put(store.directory, "stuff", "key", "value", 5);
    cr_expect_eq(open_code(&store, &error), RPCRT_FAILED_PRECONDITION);
    cr_expect_not_null(strstr(error.text, "not a key-value store"), "%s",
                       error.text);
}

Test(lmdb, makes_no_store_beside_the_files_of_another, .timeout = 60)
{
    static const char *const names[] = {"journal", "kvd.member",
                                        "log/data.mdb"};
    struct common_error error;
    char data[128];
    char path[128];

    STORE(store, &kvs_lmdb_engine, TEST_HISTORY, TEST_SIZE);
    close_store(&store);
    path_of(&store, "data.mdb", data);
    path_of(&store, "log", path);
    cr_assert_eq(mkdir(path, 0700), 0);
    for (size_t i = 0; i < 3; i++) {
        path_of(&store, names[i], path);
        cr_assert_eq(rename(data, path), 0);
        cr_assert_eq(open_code(&store, &error), RPCRT_DATA_LOSS);
        cr_expect_not_null(strstr(error.text, names[i]), "%s", error.text);
        cr_expect_neq(access(data, F_OK), 0);
        cr_assert_eq(rename(path, data), 0);
    }
    path_of(&store, "log", path);
    cr_assert_eq(rmdir(path), 0);
    /* A crash during the first start leaves this file. */
    path_of(&store, "new.mdb", path);
    cr_assert_eq(rename(data, path), 0);
    cr_expect_eq(open_code(&store, &error), RPCRT_OK, "%s", error.text);
}

Test(lmdb, stays_closed_after_a_restore_that_did_not_finish, .timeout = 60)
{
    struct common_error error;

    STORE(store, &kvs_lmdb_engine, TEST_HISTORY, TEST_SIZE);
    store.options.restoring = true;
    store_reopen(&store);
    close_store(&store);
    store.options.restoring = false;
    cr_assert_eq(open_code(&store, &error), RPCRT_FAILED_PRECONDITION);
    cr_expect_not_null(strstr(error.text, "--restore"), "%s", error.text);
}

Test(lmdb, refuses_a_file_that_is_no_database, .timeout = 60)
{
    struct common_error error;
    char path[128];
    char text[16384];
    int fd;

    STORE(store, &kvs_lmdb_engine, TEST_HISTORY, TEST_SIZE);
    close_store(&store);
    path_of(&store, "data.mdb", path);
    memset(text, 'x', sizeof(text));
    fd = open(path, O_WRONLY | O_TRUNC);
    cr_assert_geq(fd, 0);
    cr_assert_eq(write(fd, text, sizeof(text)), (ssize_t)sizeof(text));
    close(fd);
    cr_expect_eq(open_code(&store, &error), RPCRT_DATA_LOSS);
    cr_expect_not_null(strstr(error.text, "data.mdb"), "%s", error.text);
}

Test(lmdb, refuses_a_file_that_lost_its_end, .timeout = 60)
{
    struct common_error error;
    char path[128];
    unsigned i;

    STORE(store, &kvs_lmdb_engine, TEST_HISTORY, TEST_SIZE);
    for (i = 0; i < 100; i++) {
        store_put(&store, "a", "1");
    }
    close_store(&store);
    path_of(&store, "data.mdb", path);
    cr_assert_eq(truncate(path, 5 * 4096), 0);
    cr_expect_eq(open_code(&store, &error), RPCRT_DATA_LOSS);
    cr_expect_not_null(strstr(error.text, "lost its end"), "%s", error.text);
}

/* Make an LMDB file with one entry, and return the offset of its key. */
static off_t
needle_make(const char *path)
{
    static char bytes[8 * 32768];
    static char needle[] = "needle";
    MDB_val key = {strlen(needle), needle};
    MDB_val value = {1, needle};
    MDB_env *env;
    MDB_txn *txn;
    MDB_dbi dbi;
    ssize_t size;
    off_t at = 0;
    int fd;

    cr_assert(mdb_env_create(&env) == 0 && mdb_env_set_maxdbs(env, 1) == 0 &&
              mdb_env_open(env, path, MDB_NOSUBDIR | MDB_NOLOCK, 0600) == 0);
    cr_assert(mdb_txn_begin(env, NULL, 0, &txn) == 0 &&
              mdb_dbi_open(txn, "keys", MDB_CREATE, &dbi) == 0 &&
              mdb_put(txn, dbi, &key, &value, 0) == 0 &&
              mdb_txn_commit(txn) == 0);
    mdb_env_close(env);
    fd = open(path, O_RDONLY);
    size = read(fd, bytes, sizeof(bytes));
    (void)close(fd);
    while (memcmp(bytes + at, needle, key.mv_size) != 0) {
        at++;
        cr_assert_lt(at + (off_t)key.mv_size, size);
    }
    return at;
}

/* The check must stop at such a node, before it reads the key or the value. Of the
 * node's four 16-bit words, the first has the value's size, and the last the key's. */
Test(lmdb, refuses_a_node_that_reaches_beyond_its_page, .timeout = 60)
{
    static const uint16_t too_large = 0x7f7f;
    struct common_error error;
    char path[128];

    STORE(store, &kvs_memory_engine, TEST_HISTORY, TEST_SIZE);
    path_of(&store, "data.mdb", path);
    for (off_t before_key = 2; before_key <= 8; before_key += 6) {
        off_t at = needle_make(path) - before_key;
        int fd = open(path, O_WRONLY);

        cr_assert_eq(lmdb_pages_check(path, UINT64_MAX, NULL, NULL, &error),
                     RPCRT_OK, "%s", error.text);
        cr_assert_eq(pwrite(fd, &too_large, 2, at), 2);
        (void)close(fd);
        cr_assert_eq(lmdb_pages_check(path, UINT64_MAX, NULL, NULL, &error),
                     RPCRT_DATA_LOSS);
        cr_expect_not_null(strstr(error.text, "has lost a part"), "%s",
                           error.text);
        cr_assert_eq(unlink(path), 0);
    }
}

Test(lmdb, names_a_directory_that_can_not_be_used, .timeout = 60)
{
    struct kvs_engine_options options = {.directory = "/dev/null/data"};
    struct kvs_engine_options none = {.directory = NULL};
    struct kvs_engine_options small = {.directory = "/tmp", .size_max = 1000};
    struct kvs_engine *engine = NULL;
    struct common_error error;

    cr_expect_neq(kvs_engine_open(&kvs_lmdb_engine, &options, &error, &engine),
                  RPCRT_OK);
    cr_expect_not_null(strstr(error.text, "/dev/null/data"), "%s", error.text);
    cr_expect_eq(kvs_engine_open(&kvs_lmdb_engine, &none, &error, &engine),
                 RPCRT_INVALID_ARGUMENT);
    cr_expect_eq(kvs_engine_open(&kvs_lmdb_engine, &small, &error, &engine),
                 RPCRT_INVALID_ARGUMENT);
}

Test(lmdb, names_the_flag_if_its_map_exceeds_the_address_space, .timeout = 60)
{
    struct common_error error;

    STORE(store, &kvs_lmdb_engine, TEST_HISTORY, TEST_SIZE);
    close_store(&store);
    store.options.size_max = UINT64_C(1) << 60;
    cr_expect_eq(open_code(&store, &error), RPCRT_RESOURCE_EXHAUSTED);
    cr_expect_not_null(strstr(error.text, "lower --map-size"), "%s",
                       error.text);
}

/* -- damage ---------------------------------------------------------------- */

static enum rpcrt_code
get_code(struct store *store, const char *key, bool keys_only)
{
    struct kvs_read read = {
        .range = {.span.first = kvs_slice_text(key), .keys_only = keys_only}};

    return store_read(store, &read);
}

Test(lmdb, notices_a_damaged_value, .timeout = 60)
{
    struct kvs_op ops[] = {
        {.kind = KVS_OP_PUT, .key = kvs_slice_text("c")},
        {.kind = KVS_OP_RANGE, .range.span.first = kvs_slice_text("a")}};
    const struct kvs_txn txn = {.then = {ops, 2}};
    struct kvs_write write;

    STORE(store, &kvs_lmdb_engine, TEST_HISTORY, TEST_SIZE);
    store_put(&store, "a", "precious value");
    store_put(&store, "b", "another one");
    close_store(&store);
    cr_assert_gt(damage_flip(store.directory, "precious value"), 0);
    store_reopen(&store);
    cr_expect_eq(get_code(&store, "a", false), RPCRT_DATA_LOSS);
    cr_expect_eq(get_code(&store, "a", true), RPCRT_OK);
    cr_expect_eq(get_code(&store, "b", false), RPCRT_OK);
    cr_expect_eq(store_write(&store, &txn, &write), RPCRT_DATA_LOSS);
    cr_expect_str_eq(store_value(&store, "c", 0), "-");
    cr_expect_neq(store_put(&store, "a", "a new one"), 0);
    cr_expect_str_eq(store_value(&store, "a", 0), "a new one");
}

Test(lmdb, notices_a_damaged_key, .timeout = 60)
{
    struct kvs_range range = {.limit = 0};

    STORE(store, &kvs_lmdb_engine, TEST_HISTORY, TEST_SIZE);
    store_put(&store, "a-key-of-length", "x");
    close_store(&store);
    cr_assert_gt(damage_flip(store.directory, "a-key-of-length"), 0);
    store_reopen(&store);
    cr_expect_str_eq(store_list(&store, "", store_open_end, &range),
                     "DATA_LOSS");
}

Test(lmdb, goes_on_cutting_behind_a_damaged_record, .timeout = 60)
{
    unsigned i;

    STORE(store, &kvs_lmdb_engine, 5, TEST_SIZE);
    store_put(&store, "a-key-of-length", "x");
    close_store(&store);
    cr_assert_gt(damage_flip(store.directory, "a-key-of-length"), 0);
    store_reopen(&store);
    for (i = 0; i < 100; i++) {
        cr_assert_neq(store_put(&store, "b", "1"), 0);
    }
    cr_expect_eq(store_status(&store).oldest_revision, 96);
}

Test(lmdb, looks_for_damage_in_no_more_than_it_is_told, .timeout = 60)
{
    struct common_error error;

    STORE(store, &kvs_lmdb_engine, TEST_HISTORY, TEST_SIZE);
    store_put(&store, "a", "1");
    close_store(&store);
    cr_assert_gt(damage_flip(store.directory, "index"), 0);
    cr_expect_eq(open_code(&store, &error), RPCRT_DATA_LOSS);
    cr_expect_not_null(strstr(error.text, "index"), "%s", error.text);
    store.options.check_max = 1;
    cr_expect_eq(open_code(&store, &error), RPCRT_FAILED_PRECONDITION);
}

/* -- a disk that fails ----------------------------------------------------- */

Test(lmdb, stops_when_the_disk_fails, .timeout = 60)
{
    struct kvs_op op = {.kind = KVS_OP_PUT, .key = kvs_slice_text("b")};
    const struct kvs_txn txn = {.then = {&op, 1}};
    struct kvs_write write;

    STORE(store, &kvs_lmdb_engine, TEST_HISTORY, TEST_SIZE);
    store_put(&store, "a", "1");
    damage_disk();
    cr_expect_eq(store_write(&store, &txn, &write), RPCRT_INTERNAL);
    cr_expect_eq(store_write(&store, &txn, &write), RPCRT_UNAVAILABLE);
    cr_expect_not_null(strstr(write.error.text, "stopped"));
    cr_expect_neq(store_status(&store).stopped[0], '\0');
    cr_expect_str_eq(store_value(&store, "a", 0), "1");
    cr_expect_gt(store.n_warnings, 0);
    store_reopen(&store);
    cr_expect_str_eq(store_value(&store, "a", 0), "1");
    cr_expect_eq(store_put(&store, "c", "1"), 2);
}

/* -- a disk that is full --------------------------------------------------- */

static void
limit_files(uint64_t bytes)
{
    struct rlimit limit = {bytes, bytes};

    signal(SIGXFSZ, SIG_IGN);
    cr_assert_eq(setrlimit(RLIMIT_FSIZE, &limit), 0);
}

Test(lmdb, takes_a_full_disk_as_a_full_store, .timeout = 60)
{
    static uint8_t value[30000];
    char key[16];
    unsigned n = 0;
    unsigned i;

    STORE(store, &kvs_lmdb_engine, TEST_HISTORY, UINT64_C(1) << 30);
    limit_files(UINT64_C(40) << 20);
    for (;;) {
        enum rpcrt_code code;

        (void)snprintf(key, sizeof(key), "%05u", n);
        code = store_put_bytes(&store, kvs_slice_text(key),
                               (struct kvs_slice){value, sizeof(value)});
        if (code != RPCRT_OK) {
            cr_expect_eq(code, RPCRT_RESOURCE_EXHAUSTED);
            break;
        }
        n++;
        store_pool_reset(&store);
    }
    cr_expect_gt(n, 300);
    auto status = store_status(&store);
    cr_expect_str_eq(status.stopped, "");
    cr_expect(status.full);
    store_reopen(&store);
    for (i = 0; i < n; i++) {
        (void)snprintf(key, sizeof(key), "%05u", i);
        cr_assert_not_null(store_get(&store, key, 0), "%s is lost", key);
        store_pool_reset(&store);
    }
    for (i = 0; i < n; i += 2) {
        (void)snprintf(key, sizeof(key), "%05u", i);
        cr_assert_eq(store_delete(&store, key, NULL), 1);
        store_pool_reset(&store);
    }
    cr_expect_eq(store_put_bytes(&store, kvs_slice_text("new"),
                                 (struct kvs_slice){value, sizeof(value)}),
                 RPCRT_OK);
    status = store_status(&store);
    cr_expect_str_eq(status.stopped, "");
}
