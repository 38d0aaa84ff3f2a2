/*
 * A store's LMDB file: its databases, its format, and its metadata records.
 */
#include "kv/lmdb/lmdb.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <zlib.h>

/* The format of a store without a journal. Format 1 had no leases, and only one
 * tree. Its data is readable unchanged, but the number is raised so that
 * programs that only support format 1 reject the store. */
#define FORMAT 2u
/* Format 2 plus a journal, whose changes a program for format 2 would lose. The
 * stored seed identifies the journal. */
#define FORMAT_JOURNAL 3u
#define FORMAT_KEY "format"
#define JOURNAL_KEY "journal"
#define STATE_KEY "state"
#define MARK_KEY "mark"
/* An empty record that exists from the start of a restore to its last commit. */
#define RESTORE_KEY "restore"
#define DATABASES_MAX 5u

/* -- metadata records ------------------------------------------------------ */

static int
record_get(const struct lmdb_file *file, MDB_txn *txn, const char *name,
           MDB_val *ret_value)
{
    MDB_val key = lmdb_val(kvs_slice_text(name));

    return mdb_get(txn, file->meta, &key, ret_value);
}

static int
record_put(const struct lmdb_file *file, MDB_txn *txn, const char *name,
           const uint8_t *bytes, size_t size)
{
    MDB_val key = lmdb_val(kvs_slice_text(name));
    MDB_val value = lmdb_val((struct kvs_slice){bytes, size});

    return mdb_put(txn, file->meta, &key, &value, 0);
}

static int
record_delete(const struct lmdb_file *file, MDB_txn *txn, const char *name)
{
    MDB_val key = lmdb_val(kvs_slice_text(name));
    int rc = mdb_del(txn, file->meta, &key, NULL);

    return rc == MDB_NOTFOUND ? 0 : rc;
}

enum rpcrt_code
lmdb_state_get(const struct lmdb_file *file, MDB_txn *txn,
               struct common_error *ret_error, struct kvs_state *ret_state)
{
    MDB_val value;
    int rc = record_get(file, txn, STATE_KEY, &value);

    if (rc != 0) {
        return lmdb_error(ret_error, rc, "read the store's state");
    }
    if (!kvs_state_read(lmdb_slice(&value), ret_state)) {
        return common_error_set(
            ret_error, RPCRT_DATA_LOSS,
            "the store's state does not match its checksum");
    }
    return RPCRT_OK;
}

int
lmdb_state_put(const struct lmdb_file *file, MDB_txn *txn,
               const struct kvs_state *state)
{
    uint8_t bytes[KVS_STATE_SIZE];

    kvs_state_write(state, bytes);
    return record_put(file, txn, STATE_KEY, bytes, sizeof(bytes));
}

static enum rpcrt_code
format_get(const struct lmdb_file *file, MDB_txn *txn,
           struct common_error *ret_error, uint32_t *ret_format)
{
    MDB_val value;
    int rc = record_get(file, txn, FORMAT_KEY, &value);
    uint32_t format;

    if (rc != 0) {
        return lmdb_error(ret_error, rc, "read the store's format");
    }
    format = value.mv_size == 4 ? kvs_get_u32(value.mv_data) : 0;
    if (format == 0 || format > FORMAT_JOURNAL) {
        return common_error_set(
            ret_error, RPCRT_FAILED_PRECONDITION,
            "the data has format %u, this program knows formats up to %u",
            format, FORMAT_JOURNAL);
    }
    *ret_format = format;
    return RPCRT_OK;
}

static int
format_put(const struct lmdb_file *file, MDB_txn *txn, uint32_t format)
{
    uint8_t bytes[4];

    kvs_put_u32(bytes, format);
    return record_put(file, txn, FORMAT_KEY, bytes, sizeof(bytes));
}

uint64_t
lmdb_journal_seed(void)
{
    uint64_t seed = 0;

    while (seed == 0) {
        randombytes_buf(&seed, sizeof(seed));
    }
    return seed;
}

int
lmdb_journal_put(const struct lmdb_file *file, MDB_txn *txn, uint64_t seed)
{
    uint8_t bytes[8];
    int rc;

    if (seed == 0) {
        rc = record_delete(file, txn, JOURNAL_KEY);
        return rc == 0 ? format_put(file, txn, FORMAT) : rc;
    }
    kvs_put_u64(bytes, seed);
    rc = record_put(file, txn, JOURNAL_KEY, bytes, sizeof(bytes));
    return rc == 0 ? format_put(file, txn, FORMAT_JOURNAL) : rc;
}

/* Load the journal's seed into `file`. Returns OK, or DATA_LOSS if the seed is
 * missing. */
static enum rpcrt_code
seed_get(struct lmdb_file *file, MDB_txn *txn, struct common_error *ret_error)
{
    MDB_val value;

    if (record_get(file, txn, JOURNAL_KEY, &value) == 0 && value.mv_size == 8) {
        file->journal_seed = kvs_get_u64(value.mv_data);
    }
    return file->journal_seed != 0
               ? RPCRT_OK
               : common_error_set(ret_error, RPCRT_DATA_LOSS,
                                  "format 3, but which journal it has is not "
                                  "known");
}

/* -- the mark: checksum (4 bytes), part (4 bytes), data -------------------- */

enum rpcrt_code
lmdb_mark_get(const struct lmdb_file *file, MDB_txn *txn,
              struct common_error *ret_error, struct kvs_mark *ret_mark)
{
    MDB_val value = {0, NULL};
    int rc = record_get(file, txn, MARK_KEY, &value);
    const uint8_t *bytes = value.mv_data;

    ret_mark->size = 0;
    ret_mark->part = 0;
    if (rc == MDB_NOTFOUND) {
        return RPCRT_OK;
    }
    if (rc != 0) {
        return lmdb_error(ret_error, rc, "read the store's mark");
    }
    if (value.mv_size < 8 || value.mv_size - 8 > KVS_MARK_SIZE_MAX ||
        kvs_get_u32(bytes) != crc32(0, bytes + 4, (uInt)value.mv_size - 4)) {
        return common_error_set(ret_error, RPCRT_DATA_LOSS,
                                "the store's mark does not match its checksum");
    }
    ret_mark->part = kvs_get_u32(bytes + 4);
    ret_mark->size = value.mv_size - 8;
    memcpy(ret_mark->bytes, bytes + 8, ret_mark->size);
    return RPCRT_OK;
}

int
lmdb_mark_put(const struct lmdb_file *file, MDB_txn *txn,
              const struct kvs_mark *mark)
{
    uint8_t bytes[8 + KVS_MARK_SIZE_MAX];
    size_t size = 8 + mark->size;

    if (mark->size == 0) {
        return 0;
    }
    kvs_put_u32(bytes + 4, mark->part);
    memcpy(bytes + 8, mark->bytes, mark->size);
    kvs_put_u32(bytes, (uint32_t)crc32(0, bytes + 4, (uInt)size - 4));
    return record_put(file, txn, MARK_KEY, bytes, size);
}

/* -- unfinished restores --------------------------------------------------- */

static int
restore_put(const struct lmdb_file *file, MDB_txn *txn)
{
    return record_put(file, txn, RESTORE_KEY, (const uint8_t *)"", 0);
}

enum rpcrt_code
lmdb_restore_guard(const struct lmdb_file *file, struct common_error *ret_error)
{
    MDB_txn *txn = NULL;
    MDB_val value;
    int rc = mdb_txn_begin(file->env, NULL, 0, &txn);

    if (rc == 0) {
        rc = record_get(file, txn, RESTORE_KEY, &value);
    }
    if (rc == MDB_NOTFOUND && file->restoring &&
        (rc = restore_put(file, txn)) == 0) {
        rc = mdb_txn_commit(txn);
        txn = NULL;
    }
    mdb_txn_abort(txn);
    if (rc == 0 && !file->restoring) {
        return common_error_set(
            ret_error, RPCRT_FAILED_PRECONDITION,
            "data directory %.100s: a restore into it did not finish: start "
            "with --restore again, or use a new directory for an empty store",
            file->directory);
    }
    return rc == 0 || rc == MDB_NOTFOUND
               ? RPCRT_OK
               : lmdb_error(ret_error, rc, "open the store");
}

int
lmdb_restore_end(const struct lmdb_file *file, MDB_txn *txn)
{
    return record_delete(file, txn, RESTORE_KEY);
}

/* -- databases ------------------------------------------------------------- */

static int
tree_open(struct lmdb_tree *tree, MDB_txn *txn, const char *log,
          const char *index, unsigned flags)
{
    int rc = mdb_dbi_open(txn, log, flags, &tree->log);

    return rc == 0 ? mdb_dbi_open(txn, index, flags | MDB_DUPSORT, &tree->index)
                   : rc;
}

/* Open all databases, and return an LMDB code. The second tree has its own
 * flags, because a store in format 1 lacks it. */
static int
databases_open(struct lmdb_file *file, MDB_txn *txn, unsigned flags,
               unsigned second_flags)
{
    int rc = mdb_dbi_open(txn, "meta", flags, &file->meta);

    if (rc == 0) {
        rc = tree_open(&file->trees[0], txn, "log", "index", flags);
    }
    return rc == 0 ? tree_open(&file->trees[1], txn, "log.1", "index.1",
                               second_flags)
                   : rc;
}

/* Create the databases and records of an empty store. */
static enum rpcrt_code
store_create(struct lmdb_file *file, MDB_txn *txn,
             struct common_error *ret_error, struct kvs_state *ret_state)
{
    struct kvs_state state = {.epoch = 1};
    int rc = databases_open(file, txn, MDB_CREATE, MDB_CREATE);

    kvs_id_make(state.store_id);
    if (rc == 0) {
        rc = format_put(file, txn, FORMAT);
    }
    if (rc == 0) {
        rc = lmdb_state_put(file, txn, &state);
    }
    if (rc == 0 && file->restoring) {
        rc = restore_put(file, txn);
    }
    if (rc != 0) {
        return lmdb_error(ret_error, rc, "make the store");
    }
    file->created = true;
    *ret_state = state;
    return RPCRT_OK;
}

static enum rpcrt_code
store_load(struct lmdb_file *file, MDB_txn *txn, bool read_only,
           struct common_error *ret_error, struct kvs_state *ret_state)
{
    int rc = databases_open(file, txn, 0, read_only ? 0 : MDB_CREATE);
    uint32_t format = FORMAT;

    if (rc == MDB_NOTFOUND || rc == MDB_INCOMPATIBLE) {
        return common_error_set(ret_error, RPCRT_FAILED_PRECONDITION,
                                "the data is not a key-value store's");
    }
    if (rc != 0) {
        return lmdb_error(ret_error, rc, "open the store");
    }
    if (format_get(file, txn, ret_error, &format) != RPCRT_OK ||
        lmdb_state_get(file, txn, ret_error, ret_state) != RPCRT_OK ||
        (format == FORMAT_JOURNAL &&
         seed_get(file, txn, ret_error) != RPCRT_OK)) {
        return ret_error->code;
    }
    /* Write the format only if it is outdated, because the disk may be full. */
    rc = read_only || format >= FORMAT ? 0 : format_put(file, txn, FORMAT);
    return rc == 0 ? RPCRT_OK : lmdb_error(ret_error, rc, "open the store");
}

static enum rpcrt_code
store_open(struct lmdb_file *file, unsigned flags,
           struct common_error *ret_error, struct kvs_state *ret_state)
{
    MDB_txn *txn = NULL;
    MDB_stat stat;
    int rc = mdb_env_stat(file->env, &stat);

    if (rc == 0) {
        rc = mdb_txn_begin(file->env, NULL, flags, &txn);
    }
    if (rc != 0) {
        return lmdb_error(ret_error, rc, "begin");
    }
    if ((stat.ms_entries == 0 ? store_create(file, txn, ret_error, ret_state)
                              : store_load(file, txn, flags == MDB_RDONLY,
                                           ret_error, ret_state)) != RPCRT_OK) {
        mdb_txn_abort(txn);
        return ret_error->code;
    }
    file->page_size = stat.ms_psize;
    rc = mdb_txn_commit(txn);
    return rc == 0 ? RPCRT_OK : lmdb_error(ret_error, rc, "commit");
}

/* -- files ----------------------------------------------------------------- */

static enum rpcrt_code
env_open(struct lmdb_file *file, unsigned flags, struct common_error *ret_error)
{
    const struct lmdb_env_options options = {
        file->directory, file->map_size_max, DATABASES_MAX, flags};

    if (lmdb_env_open(&options, ret_error, &file->env) != RPCRT_OK) {
        return ret_error->code;
    }
    (void)mdb_env_get_fd(file->env, &file->fd);
    return RPCRT_OK;
}

static enum rpcrt_code
data_fill(void *arg, MDB_env *env, struct common_error *ret_error)
{
    struct lmdb_file *file = arg;
    struct kvs_state state;
    enum rpcrt_code code;

    file->env = env;
    code = store_open(file, 0, ret_error, &state);
    file->env = NULL;
    return code;
}

/* Refuse a directory with the files of a store whose data.mdb is missing. They
 * are created only after data.mdb, so no crash leaves them alone. */
static enum rpcrt_code
remains_check(const char *directory, struct common_error *ret_error)
{
    static const char *const names[] = {"journal", "kvd.member",
                                        "log/data.mdb"};
    char path[4096];

    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        (void)snprintf(path, sizeof(path), "%s/%s", directory, names[i]);
        if (access(path, F_OK) == 0) {
            return common_error_set(
                ret_error, RPCRT_DATA_LOSS,
                "data.mdb is missing, but its '%s' is there: bring data.mdb "
                "back, or use a new directory",
                names[i]);
        }
        if (errno != ENOENT && errno != ENOTDIR) {
            return common_error_errno(ret_error, RPCRT_INTERNAL, errno,
                                      "examine %s", names[i]);
        }
    }
    return RPCRT_OK;
}

/* Check data.mdb for damage if it exists, and create it otherwise. */
static enum rpcrt_code
data_prepare(struct lmdb_file *file, uint64_t check_max,
             struct common_error *ret_error)
{
    const struct lmdb_env_options options = {
        file->directory, file->map_size_max, DATABASES_MAX, 0};
    char path[4096];

    (void)snprintf(path, sizeof(path), "%s/data.mdb", file->directory);
    if (access(path, F_OK) == 0) {
        return lmdb_check(path, check_max, ret_error, &file->index_differs);
    }
    if (errno != ENOENT) {
        return common_error_errno(ret_error, RPCRT_INTERNAL, errno,
                                  "examine data.mdb");
    }
    return remains_check(file->directory, ret_error) == RPCRT_OK
               ? lmdb_env_create(&options, data_fill, file, ret_error)
               : ret_error->code;
}

static enum rpcrt_code
file_open(struct lmdb_file *file, uint64_t check_max,
          struct common_error *ret_error, struct kvs_state *ret_state)
{
    if (file->directory == NULL) {
        return common_error_no_memory(ret_error);
    }
    if (lmdb_directory_lock(file->directory, ret_error, &file->lock_fd) !=
            RPCRT_OK ||
        data_prepare(file, check_max, ret_error) != RPCRT_OK ||
        env_open(file, 0, ret_error) != RPCRT_OK ||
        store_open(file, 0, ret_error, ret_state) != RPCRT_OK) {
        return ret_error->code;
    }
    return lmdb_directory_sync(file->directory, ret_error);
}

enum rpcrt_code
lmdb_file_open(const char *directory, uint64_t map_size_max, uint64_t check_max,
               bool restoring, struct common_error *ret_error,
               struct lmdb_file *ret_file, struct kvs_state *ret_state)
{
    struct common_error error;

    *ret_file = (struct lmdb_file){.directory = strdup(directory),
                                   .map_size_max = map_size_max,
                                   .lock_fd = -1,
                                   .restoring = restoring};
    if (file_open(ret_file, check_max, &error, ret_state) != RPCRT_OK) {
        lmdb_file_close(ret_file);
        return common_error_set(ret_error, error.code, "data directory %s: %s",
                                directory, error.text);
    }
    return RPCRT_OK;
}

enum rpcrt_code
lmdb_file_reopen(struct lmdb_file *file, struct common_error *ret_error,
                 struct kvs_state *ret_state)
{
    mdb_env_close(file->env);
    file->env = NULL;
    return env_open(file, MDB_RDONLY, ret_error) == RPCRT_OK
               ? store_open(file, MDB_RDONLY, ret_error, ret_state)
               : ret_error->code;
}

enum rpcrt_code
lmdb_file_map_again(struct lmdb_file *file, uint64_t map_size,
                    struct common_error *ret_error)
{
    struct lmdb_file again = *file;
    struct kvs_state state;

    if (lmdb_is_unlinked(file)) {
        return common_error_set(ret_error, RPCRT_FAILED_PRECONDITION,
                                "data.mdb was deleted or replaced");
    }
    again.map_size_max = map_size;
    if (env_open(&again, 0, ret_error) != RPCRT_OK) {
        return ret_error->code;
    }
    if (store_open(&again, MDB_RDONLY, ret_error, &state) != RPCRT_OK) {
        mdb_env_close(again.env);
        return ret_error->code;
    }
    mdb_env_close(file->env);
    again.map_size_max = file->map_size_max;
    *file = again;
    return RPCRT_OK;
}

void
lmdb_file_close(struct lmdb_file *file)
{
    if (file->env != NULL) {
        mdb_env_close(file->env);
    }
    if (file->lock_fd >= 0) {
        (void)close(file->lock_fd);
    }
    free(file->directory);
    *file = (struct lmdb_file){.lock_fd = -1};
}
