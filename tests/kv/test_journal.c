/*
 * What the lmdb engine has answered and LMDB does not have yet: it is shown
 * while the store is open, and there again when its process was killed.
 */
#include "support/trial.h"
#include "tests/kv/engines.h"
#include "tests/support/damage.h"

#include "kv/lmdb/lmdb.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/resource.h>
#include <unistd.h>

/* -- bytes ----------------------------------------------------------------- */

#define BYTES 4096u

static const struct lmdb_journal_id journal_id = {0x5eed5eed5eedu, 7};

/* Write a frame with one version of a key; returns where the next begins. */
static size_t
frame_put(uint8_t *bytes, size_t at, struct lmdb_journal_id id,
          uint64_t revision)
{
    const struct kvs_state state = {.epoch = 1, .revision = revision};
    const struct kvs_entry entry = {.key = kvs_slice_text("key"),
                                    .value = kvs_slice_text("value"),
                                    .create_revision = revision,
                                    .mod_revision = revision,
                                    .version = 1};
    const struct kvs_log_pos place = {revision, 0};
    size_t end = lmdb_frame_open(at);

    end += lmdb_version_write(&entry, place, bytes + end);
    return lmdb_frame_close(bytes, at, end, id, &state);
}

static enum lmdb_frame_kind
frame_kind(const uint8_t *bytes, size_t at, struct lmdb_journal_id id)
{
    struct lmdb_frame frame;

    return lmdb_frame_read((struct kvs_slice){bytes, BYTES}, at, id, &frame);
}

Test(frame, is_read_as_it_was_written, .timeout = 60)
{
    static uint8_t bytes[BYTES];
    struct kvs_slice journal = {bytes, BYTES};
    struct lmdb_frame frame;
    struct kvs_log_pos place;
    struct kvs_entry entry;
    size_t next = frame_put(bytes, 0, journal_id, 8);

    (void)frame_put(bytes, next, journal_id, 9);
    cr_assert_eq(lmdb_frame_read(journal, next, journal_id, &frame),
                 LMDB_FRAME_VALID);
    cr_expect_eq(frame.state.revision, 9);
    cr_assert(lmdb_version_read(&frame.versions, &place, &entry));
    cr_expect_eq(place.revision, 9);
    cr_expect_eq(kvs_slice_compare(entry.value, kvs_slice_text("value")), 0);
    cr_expect_eq(frame.versions.size, 0);
    cr_expect_eq(frame_kind(bytes, frame.next, journal_id), LMDB_FRAME_NONE);
}

/* Whichever bit it is: the last frame is a torn end, those before are not. */
Test(frame, is_missed_if_others_follow, .timeout = 60)
{
    static uint8_t bytes[BYTES];
    size_t next = frame_put(bytes, 0, journal_id, 8);
    size_t end = frame_put(bytes, next, journal_id, 9);
    size_t i;

    for (i = 0; i < end - 8; i++) {
        bytes[i] ^= 1;
        cr_expect_neq(frame_kind(bytes, i < next ? 0 : next, journal_id),
                      i < next ? LMDB_FRAME_NONE : LMDB_FRAME_DAMAGED, "%zu",
                      i);
        bytes[i] ^= 1;
    }
}

Test(frame, of_another_journal_is_none, .timeout = 60)
{
    static uint8_t bytes[BYTES];
    const struct lmdb_journal_id later = {journal_id.seed, 8};
    const struct lmdb_journal_id other = {journal_id.seed + 1, 7};
    size_t next = frame_put(bytes, 0, journal_id, 8);

    (void)frame_put(bytes, next, journal_id, 9);
    cr_expect_eq(frame_kind(bytes, 0, later), LMDB_FRAME_NONE);
    cr_expect_eq(frame_kind(bytes, 0, other), LMDB_FRAME_NONE);
    cr_expect_eq(frame_kind(bytes, 8, journal_id), LMDB_FRAME_DAMAGED);
}

/* -- a process that is killed ---------------------------------------------- */

#define WRITES 3u

static enum trial_end
write_run(void *arg, char ret_text[TRIAL_TEXT_SIZE])
{
    struct store *store = arg;
    unsigned i;

    store_reopen(store);
    for (i = 0; i < WRITES; i++) {
        if (store_put(store, "key", "value") == 0) {
            (void)snprintf(ret_text, TRIAL_TEXT_SIZE, "write %u failed", i);
            return TRIAL_WRONG;
        }
    }
    return TRIAL_RIGHT;
}

/* Leave a closed store to a process that does something, and ends. */
static void
kill_after(struct store *store,
           enum trial_end (*run)(void *arg, char ret_text[TRIAL_TEXT_SIZE]))
{
    const struct trial trial = {run, store, 30, false};
    char text[TRIAL_TEXT_SIZE];

    kvs_engine_close(store->engine);
    store->engine = NULL;
    cr_assert_eq(trial_run(&trial, text), TRIAL_RIGHT, "%s", text);
}

static void
store_killed(struct store *ret_store)
{
    store_init(ret_store, &kvs_lmdb_engine, TEST_HISTORY, TEST_SIZE);
    kill_after(ret_store, write_run);
}

#define KILLED_STORE(...) OPEN_AS(store, store_killed, store_fini, __VA_ARGS__)

static const char *
journal_path(const struct store *store)
{
    static char path[128];

    (void)snprintf(path, sizeof(path), "%s/journal", store->directory);
    return path;
}

/* Turn a bit of what a write has put there, the first one or a later. */
static void
journal_flip(const struct store *store, unsigned n)
{
    static const char text[] = "keyvalue";
    char bytes[BYTES];
    int fd = open(journal_path(store), O_RDWR);
    size_t i = 0;

    cr_assert_eq(pread(fd, bytes, sizeof(bytes), 0), (ssize_t)sizeof(bytes));
    for (;; i++) {
        cr_assert_lt(i, sizeof(bytes) - sizeof(text));
        if (memcmp(bytes + i, text, sizeof(text) - 1) == 0 && n-- == 0) {
            break;
        }
    }
    bytes[i] ^= 1;
    cr_assert_eq(pwrite(fd, bytes + i, 1, (off_t)i), 1);
    (void)close(fd);
}

static enum rpcrt_code
open_code(struct store *store, struct common_error *ret_error)
{
    return kvs_engine_open(store->ops, &store->options, ret_error,
                           &store->engine);
}

/* A reader of format 2 knows nothing of a journal. */
Test(journal, is_there_only_while_others_refuse_the_store, .timeout = 60)
{
    KILLED_STORE(store);
    cr_expect_eq(damage_get(store.directory, "meta", "format"), 3);
    cr_expect_eq(access(journal_path(&store), F_OK), 0);
    store_reopen(&store);
    cr_expect_eq(store_status(&store).header.revision, WRITES);
    cr_expect_eq(store_put(&store, "key", "value"), WRITES + 1);
    kvs_engine_close(store.engine);
    store.engine = NULL;
    cr_expect_eq(damage_get(store.directory, "meta", "format"), 2);
    cr_expect_neq(access(journal_path(&store), F_OK), 0);
}

Test(journal, is_missed, .timeout = 60)
{
    struct common_error error;

    KILLED_STORE(store);
    cr_assert_eq(unlink(journal_path(&store)), 0);
    cr_expect_eq(open_code(&store, &error), RPCRT_DATA_LOSS);
    cr_expect_not_null(strstr(error.text, "'journal' is missing"), "%s",
                       error.text);
}

Test(journal, tells_where_it_is_damaged, .timeout = 60)
{
    struct common_error error;

    KILLED_STORE(store);
    journal_flip(&store, 0);
    cr_expect_eq(open_code(&store, &error), RPCRT_DATA_LOSS);
    cr_expect_not_null(strstr(error.text, "'journal' is damaged at byte 0"),
                       "%s", error.text);
}

/* Nobody can tell whether the last write of all was ever complete. */
Test(journal, ends_where_it_is_torn, .timeout = 60)
{
    KILLED_STORE(store);
    journal_flip(&store, WRITES - 1);
    store_reopen(&store);
    cr_expect_eq(store_status(&store).header.revision, WRITES - 1);
    cr_expect_eq(store_put(&store, "key", "value"), WRITES);
}

/* The journal followed revision 0 of another history. */
static enum trial_end
replace_run(void *arg, char ret_text[TRIAL_TEXT_SIZE])
{
    struct store *store = arg;
    struct kvs_snapshot_step step = {.kind = KVS_SNAPSHOT_BEGIN};
    struct common_error error;

    if (write_run(store, ret_text) != TRIAL_RIGHT ||
        kvs_engine_replace(store->engine, &step, &error) != RPCRT_OK) {
        return TRIAL_WRONG;
    }
    step.kind = KVS_SNAPSHOT_END;
    step.header.epoch = 1;
    kvs_id_make(step.header.store_id);
    return kvs_engine_replace(store->engine, &step, &error) == RPCRT_OK
               ? TRIAL_RIGHT
               : TRIAL_WRONG;
}

Test(journal, of_a_store_that_was_replaced_is_forgotten, .timeout = 60)
{
    STORE(store, &kvs_lmdb_engine, TEST_HISTORY, TEST_SIZE);
    kill_after(&store, replace_run);
    store_reopen(&store);
    cr_expect_eq(store_status(&store).header.revision, 0);
    cr_expect_str_eq(store_value(&store, "key", 0), "-");
}

/* -- reading meanwhile ----------------------------------------------------- */

#define PAIRS 50u
#define PAIR_WRITES 6000u

/* Who reads while pairs of keys get the same values, again and again. */
struct reading {
    struct store *store;
    atomic_bool ended;
    unsigned n_wrong;
    uint64_t revision; /* that the log was followed to */
};

/* Which revisions wrote the keys of each half, in the order of keys. */
struct halves {
    uint64_t revisions[2][PAIRS];
    size_t n[2];
};

static bool
half_visit(void *arg, const struct kvs_entry *entry)
{
    struct halves *halves = arg;
    unsigned half = entry->key.data[sizeof("test")] == 'b';

    if (halves->n[half] < PAIRS) {
        halves->revisions[half][halves->n[half]++] = entry->mod_revision;
    }
    return true;
}

/* Keys have turns: all were written by the last revisions, one by each. */
static bool
halves_are_latest(const struct halves *halves, uint64_t revision)
{
    uint64_t n = revision < PAIRS ? revision : PAIRS;
    size_t i;

    for (i = 0; i < halves->n[0]; i++) {
        if (halves->revisions[0][i] + n <= revision) {
            return false;
        }
    }
    return halves->n[0] == n &&
           memcmp(halves->revisions[0], halves->revisions[1],
                  sizeof(halves->revisions[0])) == 0;
}

static bool
log_visit(void *arg, const struct kvs_entry *entry)
{
    struct reading *reading = arg;

    reading->n_wrong += entry->mod_revision != reading->revision &&
                        entry->mod_revision != reading->revision + 1;
    reading->revision = entry->mod_revision;
    return true;
}

static void
read_once(struct reading *reading)
{
    static const uint8_t first[] = "test";
    static const uint8_t end[] = "test\1";
    struct halves halves = {.n = {0, 0}};
    const struct kvs_scan scan = {
        .span = {{first, sizeof(first)}, {end, sizeof(end) - 1}, false},
        .visit = half_visit,
        .arg = &halves};
    struct kvs_log log = {.after = reading->revision,
                          .bytes_max = 1u << 16,
                          .visit = log_visit,
                          .arg = reading};
    struct common_error error;
    struct kvs_header header;

    reading->n_wrong += kvs_engine_scan(reading->store->engine, &scan, &error,
                                        &header) != RPCRT_OK ||
                        !halves_are_latest(&halves, header.revision);
    reading->n_wrong += kvs_engine_log(reading->store->engine, &log, &error,
                                       &header) != RPCRT_OK ||
                        log.upto != reading->revision;
}

static void *
read_main(void *arg)
{
    struct reading *reading = arg;

    while (!atomic_load(&reading->ended)) {
        read_once(reading);
    }
    return NULL;
}

static void
pair_write(struct store *store, unsigned number)
{
    static uint8_t value[300];
    char a[16];
    char b[16];
    struct kvs_op ops[2] = {{.kind = KVS_OP_PUT}, {.kind = KVS_OP_PUT}};
    const struct kvs_txn txn = {.then = {ops, 2}};
    struct kvs_write write;

    (void)snprintf(a, sizeof(a), "a%02u", number % PAIRS);
    (void)snprintf(b, sizeof(b), "b%02u", number % PAIRS);
    ops[0].key = kvs_slice_text(a);
    ops[1].key = kvs_slice_text(b);
    ops[0].value = ops[1].value = (struct kvs_slice){value, sizeof(value)};
    cr_assert_eq(store_write(store, &txn, &write), RPCRT_OK);
    store_pool_reset(store);
}

/* So much that the journal is emptied some times. */
ENGINE_TEST_WITH(shows_whole_revisions_while_others_are_made, 10000, TEST_SIZE)
{
    struct reading reading = {.store = store};
    pthread_t thread;
    unsigned i;

    cr_assert_eq(pthread_create(&thread, NULL, read_main, &reading), 0);
    for (i = 0; i < PAIR_WRITES; i++) {
        pair_write(store, i);
    }
    atomic_store(&reading.ended, true);
    (void)pthread_join(thread, NULL);
    read_once(&reading);
    cr_expect_eq(reading.n_wrong, 0);
    cr_expect_gt(reading.revision, 0);
}

/* -- trouble --------------------------------------------------------------- */

#ifndef __SANITIZE_ADDRESS__
#ifndef __SANITIZE_THREAD__
/* Bytes of address space. */
static rlim_t
memory_used(void)
{
    FILE *file = fopen("/proc/self/statm", "r");
    unsigned long pages = 0;

    cr_assert_not_null(file);
    cr_assert_eq(fscanf(file, "%lu", &pages), 1);
    (void)fclose(file);
    return (rlim_t)pages * (rlim_t)sysconf(_SC_PAGESIZE);
}

/* The map fails to grow after the commit that announces the journal. */
Test(journal, takes_writes_while_the_map_cannot_grow, .timeout = 60)
{
    struct rlimit limit;
    struct rlimit none;
    struct lmdb *lmdb;

    STORE(store, &kvs_lmdb_engine, 0, 0);
    lmdb = (struct lmdb *)(void *)store.engine;
    (void)pthread_mutex_lock(&lmdb->write_lock);
    lmdb->capacity.wanted = lmdb->capacity.page_end;
    (void)pthread_mutex_unlock(&lmdb->write_lock);
    cr_assert_eq(getrlimit(RLIMIT_AS, &limit), 0);
    none = limit;
    none.rlim_cur = memory_used() + (4u << 20);
    cr_assert_eq(setrlimit(RLIMIT_AS, &none), 0);
    cr_expect_eq(store_put(&store, "key", "first"), 1);
    cr_expect(lmdb->journal.used);
    cr_assert_eq(setrlimit(RLIMIT_AS, &limit), 0);
    cr_expect_eq(store_put(&store, "key", "second"), 2);
    store_reopen(&store);
    cr_expect_str_eq(store_value(&store, "key", 0), "second");
}
#endif
#endif
