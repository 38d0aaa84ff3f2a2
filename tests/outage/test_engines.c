/*
 * Whichever allocation or file operation of a storage engine fails, a request
 * reports an error or has its usual result. A change is there whole or not at all,
 * also after a restart, and the engine then serves the next request.
 */
#include "tests/outage/fault.h"
#include "tests/support/daemon.h"
#include "tests/support/image.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#define TEXT_SIZE 512u
#define BLOCKS_MAX 1024u
#define OLD "a=1 b=2 c=3 "
#define NEW "a=4 c=3 d=5 "

struct ground {
    const struct kvs_engine_ops *ops;
    struct kvs_engine_options options;
    struct kvs_engine *engine;
    char folder[64];
    struct kvs_memory memory;
    void *blocks[BLOCKS_MAX];
    atomic_size_t n_blocks;
};

/* Give each piece of a request's memory a malloc() of its own, so that each can fail. */
static void *
block_alloc(void *arg, size_t size)
{
    struct ground *ground = arg;
    size_t i = atomic_fetch_add(&ground->n_blocks, 1);

    cr_assert_lt(i, BLOCKS_MAX);
    ground->blocks[i] = calloc(1, size + 1);
    return ground->blocks[i];
}

static void *
block_copy(void *arg, const void *data, size_t size)
{
    void *block = block_alloc(arg, size);

    return block == NULL || size == 0 ? block : memcpy(block, data, size);
}

static struct kvs_op
put(const char *key, const char *value)
{
    return (struct kvs_op){.kind = KVS_OP_PUT,
                           .key = kvs_slice_text(key),
                           .value = kvs_slice_text(value)};
}

static struct kvs_range
all_keys(void)
{
    return (struct kvs_range){
        .span = {.first = kvs_slice_text("a"), .end = kvs_slice_text("z")}};
}

static void
entries_print(const struct kvs_entry *entry, char ret_text[TEXT_SIZE])
{
    ret_text[0] = '\0';
    for (; entry != NULL; entry = entry->next) {
        size_t size = strlen(ret_text);

        (void)snprintf(ret_text + size, TEXT_SIZE - size, "%.*s=%.*s ",
                       (int)entry->key.size, (const char *)entry->key.data,
                       (int)entry->value.size, (const char *)entry->value.data);
    }
}

/* -- requests, each of which writes the keys that it has seen --------------- */

typedef enum rpcrt_code request_fn(struct ground *ground,
                                   char ret_text[TEXT_SIZE]);

static enum rpcrt_code
ops_write(struct ground *ground, const struct kvs_op *ops, size_t n_ops,
          char ret_text[TEXT_SIZE])
{
    const struct kvs_txn txn = {.space = kvs_slice_text("red"),
                                .then = {ops, n_ops}};
    struct kvs_write write = {.memory = ground->memory};
    enum rpcrt_code code = kvs_engine_write_wait(ground->engine, &txn, &write);

    entries_print(code == RPCRT_OK ? write.results[n_ops - 1].entries : NULL,
                  ret_text);
    return code;
}

static enum rpcrt_code
change(struct ground *ground, char ret_text[TEXT_SIZE])
{
    const struct kvs_op ops[] = {
        put("a", "4"),
        {.kind = KVS_OP_DELETE, .range.span.first = kvs_slice_text("b")},
        put("d", "5"),
        {.kind = KVS_OP_RANGE, .range = all_keys()}};

    return ops_write(ground, ops, 4, ret_text);
}

static enum rpcrt_code
list(struct ground *ground, char ret_text[TEXT_SIZE])
{
    struct kvs_read read = {.memory = ground->memory,
                            .space = kvs_slice_text("red"),
                            .range = all_keys()};
    enum rpcrt_code code = kvs_engine_read_wait(ground->engine, &read);

    entries_print(code == RPCRT_OK ? read.result.entries : NULL, ret_text);
    return code;
}

static struct kvs_entry
entry_of(const char full_key[6], const char *value, uint64_t revision,
         struct kvs_entry *next)
{
    return (struct kvs_entry){.key = {(const uint8_t *)full_key, 5},
                              .value = kvs_slice_text(value),
                              .create_revision = revision,
                              .mod_revision = revision,
                              .version = value[0] != '\0',
                              .next = next};
}

/* Make the same change as a replica does. */
static enum rpcrt_code
replicate(struct ground *ground, char ret_text[TEXT_SIZE])
{
    struct kvs_revisions revisions;
    struct kvs_entry entries[3];
    struct common_error error;
    struct kvs_header header;
    enum rpcrt_code code = kvs_engine_latest(ground->engine, &error, &header);

    if (code != RPCRT_OK) {
        return code;
    }
    memcpy(revisions.store_id, header.store_id, sizeof(header.store_id));
    revisions.revision = header.revision + 1;
    revisions.entries = entries;
    entries[0] = entry_of("red\0a", "4", revisions.revision, &entries[1]);
    entries[1] = entry_of("red\0b", "", revisions.revision, &entries[2]);
    entries[2] = entry_of("red\0d", "5", revisions.revision, NULL);
    code =
        kvs_engine_replicate_wait(ground->engine, &revisions, &error, &header);
    return code == RPCRT_OK ? list(ground, ret_text) : code;
}

/* Make the same change by replacing the store with a snapshot. */
static enum rpcrt_code
replace(struct ground *ground, char ret_text[TEXT_SIZE])
{
    struct kvs_entry entries[3];
    struct kvs_snapshot_step step = {.header = {.epoch = 1, .revision = 9}};
    struct common_error error;
    enum rpcrt_code code = RPCRT_OK;

    kvs_id_make(step.header.store_id);
    entries[0] = entry_of("red\0a", "4", 7, &entries[1]);
    entries[1] = entry_of("red\0c", "3", 8, &entries[2]);
    entries[2] = entry_of("red\0d", "5", 9, NULL);
    for (int kind = KVS_SNAPSHOT_BEGIN;
         kind <= KVS_SNAPSHOT_END && code == RPCRT_OK; kind++) {
        step.kind = (enum kvs_snapshot_kind)kind;
        step.entries = kind == KVS_SNAPSHOT_ENTRIES ? entries : NULL;
        code = kvs_engine_replace(ground->engine, &step, &error);
    }
    return code == RPCRT_OK ? list(ground, ret_text) : code;
}

static enum rpcrt_code
restart(struct ground *ground, char ret_text[TEXT_SIZE])
{
    struct common_error error;
    enum rpcrt_code code;

    kvs_engine_close(ground->engine);
    ground->engine = NULL;
    code =
        kvs_engine_open(ground->ops, &ground->options, &error, &ground->engine);
    return code == RPCRT_OK ? list(ground, ret_text) : code;
}

/* Read the mark, from which a member of a cluster resumes. */
static enum rpcrt_code
resume(struct ground *ground, char ret_text[TEXT_SIZE])
{
    struct common_error error;
    struct kvs_mark mark;
    enum rpcrt_code code =
        kvs_engine_stored_mark(ground->engine, &error, &mark);

    return code == RPCRT_OK ? list(ground, ret_text) : code;
}

/* -- the sweep ------------------------------------------------------------- */

static void
ground_open(struct ground *ground, const struct kvs_engine_ops *ops)
{
    const struct kvs_op puts[] = {put("a", "1"), put("b", "2"), put("c", "3")};
    char text[TEXT_SIZE];

    *ground = (struct ground){
        .ops = ops,
        .options = {.directory = ground->folder,
                    .history = 10,
                    .size_max = 16 << 20},
        .memory = {.alloc = block_alloc, .copy = block_copy, .arg = ground}};
    image_folder_make(ground->folder);
    cr_assert_eq(restart(ground, text), RPCRT_OK);
    cr_assert_eq(ops_write(ground, puts, 3, text), RPCRT_OK);
}

static void
ground_close(struct ground *ground)
{
    kvs_engine_close(ground->engine);
    daemon_folder_remove(ground->folder);
    for (size_t i = 0; i < ground->n_blocks; i++) {
        free(ground->blocks[i]);
    }
}

/* Fail allocation `n` of a request that leaves the keys `after`. Returns false if
 * the request has fewer allocations. */
static bool
starve(const struct kvs_engine_ops *ops, request_fn *request, const char *after,
       unsigned n)
{
    char answer[TEXT_SIZE], kept[TEXT_SIZE], restarted[TEXT_SIZE];
    enum rpcrt_code code;
    bool has_struck;

    OPEN(ground, ground, ops);
    fault_arm(FAULT_MEMORY, n);
    code = request(&ground, answer);
    has_struck = fault_disarm();
    cr_assert(code == RPCRT_OK || has_struck, "%s", rpcrt_code_name(code));
    cr_assert_eq((ground.engine == NULL ? restart : list)(&ground, kept),
                 RPCRT_OK, "allocation %u", n);
    if (code == RPCRT_OK) {
        /* A transaction reads the state before its writes. */
        cr_assert_str_eq(answer, request == change ? OLD : after,
                         "allocation %u: it answers %s", n, answer);
    }
    cr_assert(strcmp(kept, after) == 0 ||
                  (code != RPCRT_OK && strcmp(kept, OLD) == 0),
              "allocation %u: %s, and it keeps %s", n, rpcrt_code_name(code),
              kept);
    /* RESOURCE_EXHAUSTED promises a writer that nothing has changed. */
    cr_assert(request != change || code != RPCRT_RESOURCE_EXHAUSTED ||
                  strcmp(kept, OLD) == 0,
              "allocation %u", n);
    if (!ops->immediate) {
        cr_assert_eq(restart(&ground, restarted), RPCRT_OK, "allocation %u", n);
        cr_assert_str_eq(restarted, kept, "allocation %u: a restart finds %s",
                         n, restarted);
    }
    cr_assert_eq(change(&ground, answer), RPCRT_OK, "allocation %u", n);
    cr_assert_eq(list(&ground, answer), RPCRT_OK, "allocation %u", n);
    cr_assert_str_eq(answer, NEW, "allocation %u", n);
    return has_struck;
}

#define SWEEP(engine, request, after)                                          \
    Test(engines, engine##_lacks_memory_to_##request, .timeout = 120)          \
    {                                                                          \
        unsigned n = 0;                                                        \
                                                                               \
        while (starve(&kvs_##engine##_engine, request, after, n)) {            \
            n++;                                                               \
        }                                                                      \
        cr_assert_gt(n, 0);                                                    \
    }

SWEEP(memory, change, NEW)
SWEEP(memory, list, OLD)
SWEEP(memory, replicate, NEW)
SWEEP(memory, replace, NEW)
SWEEP(lmdb, change, NEW)
SWEEP(lmdb, list, OLD)
SWEEP(lmdb, replicate, NEW)
SWEEP(lmdb, replace, NEW)
SWEEP(lmdb, restart, OLD)

/* Fail file operation `n` of a request that leaves the keys `after`. Returns false
 * if the request has fewer operations. */
static bool
break_disk(request_fn *request, const char *after, unsigned n)
{
    char answer[TEXT_SIZE], kept[TEXT_SIZE];
    const char *vital;
    enum rpcrt_code code;
    bool has_struck;

    OPEN(ground, ground, &kvs_lmdb_engine);
    if (request == restart) {
        /* Close first, because a close can't report its errors. */
        kvs_engine_close(ground.engine);
        ground.engine = NULL;
    } else {
        const struct kvs_op same = put("c", "3");

        /* Move the keys into LMDB's file. The next write then makes the journal,
         * which the store can do without. */
        cr_assert_eq(restart(&ground, kept), RPCRT_OK);
        cr_assert_eq(ops_write(&ground, &same, 1, kept), RPCRT_OK);
        cr_assert_eq(ops_write(&ground, &same, 1, kept), RPCRT_OK);
    }
    fault_arm(FAULT_DISK, n);
    code = request(&ground, answer);
    has_struck = fault_disarm();
    cr_assert(code == RPCRT_OK || has_struck, "%s", rpcrt_code_name(code));
    vital = fault_vital_function();
    /* A store that can't read its quotas as it opens assumes that it has some. */
    cr_expect(code != RPCRT_OK || vital == NULL ||
                  (request == restart && strncmp(vital, "mdb_", 4) == 0),
              "operation %u, %s(), isn't reported", n, vital);
    if (code == RPCRT_OK) {
        cr_assert_str_eq(answer, request == change ? OLD : after,
                         "operation %u: it answers %s", n, answer);
    }
    cr_assert_eq(restart(&ground, kept), RPCRT_OK, "operation %u", n);
    cr_assert(strcmp(kept, after) == 0 ||
                  (code != RPCRT_OK && strcmp(kept, OLD) == 0),
              "operation %u: %s, and it keeps %s", n, rpcrt_code_name(code),
              kept);
    cr_assert_eq(change(&ground, answer), RPCRT_OK, "operation %u", n);
    return has_struck;
}

#define DISK_SWEEP(request, after)                                             \
    Test(engines, lmdb_has_no_disk_to_##request, .timeout = 120)               \
    {                                                                          \
        unsigned n = 0;                                                        \
                                                                               \
        while (break_disk(request, after, n)) {                                \
            n++;                                                               \
        }                                                                      \
        cr_assert_gt(n, 0);                                                    \
    }

DISK_SWEEP(change, NEW)
DISK_SWEEP(replicate, NEW)
DISK_SWEEP(replace, NEW)
DISK_SWEEP(restart, OLD)
DISK_SWEEP(resume, OLD)
