/*
 * Reads and writes the data.mdb in a log's directory, and converts a log of
 * format 1, which was stored in that file. The file has two LMDB databases.
 * Sizes below are in bytes. "meta" has two records:
 *
 *    format -> format number 4
 *    member -> id 8, term 8, vote 8, first index 8, CRC-32 of those 4
 *
 * "entries" has each entry in one or more parts:
 *
 *    index 8, part number 2 -> a part of the entry
 *
 * An entry is a header followed by the data. The header has term 8, kind 1,
 * data size 4 and a CRC-32 4, which covers the index, the rest of the header
 * and the data.
 */
#include "kv/raft/log/log_inner.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <zlib.h>

#define FORMAT_KEY "format"
#define MEMBER_KEY "member"
#define MEMBER_SIZE 36u
#define KEY_SIZE 10u
#define HEAD_SIZE 17u
#define DATABASES_MAX 2u
#define MAP_SIZE (UINT64_C(1) << 20)
/* The largest file that is checked for damage before it is opened, in bytes.
 * The check takes about a second at this size, or five if the file isn't
 * cached. */
#define CHECK_MAX (UINT64_C(256) << 20)
/* The limits on the bytes and entries that one write copies. The last entry may
 * exceed the byte limit. */
#define COPY_MAX (UINT64_C(4) << 20)
#define COPY_ENTRIES_MAX 1024u

struct format1_file {
    MDB_env *env;
    MDB_txn *txn;
    MDB_dbi meta;
    MDB_dbi entries;
};

/* -- opening --------------------------------------------------------------- */

static int
databases_open(struct format1_file *file, unsigned flags)
{
    int rc = mdb_dbi_open(file->txn, "meta", flags, &file->meta);

    return rc == 0 ? mdb_dbi_open(file->txn, "entries", flags, &file->entries)
                   : rc;
}

static void
format1_close(struct format1_file *file)
{
    if (file->txn != NULL) {
        mdb_txn_abort(file->txn);
    }
    if (file->env != NULL) {
        mdb_env_close(file->env);
    }
}

/* Open data.mdb with a read-only transaction, so that a file from another
 * version stays unchanged. Returns FAILED_PRECONDITION if the file isn't a
 * member's log. */
static enum rpcrt_code
format1_open(const char *directory, uint64_t size,
             struct common_error *ret_error, struct format1_file *ret_file)
{
    const struct lmdb_env_options options = {directory, size + MAP_SIZE,
                                             DATABASES_MAX, 0};
    int rc;

    *ret_file = (struct format1_file){.env = NULL};
    if (lmdb_env_open(&options, ret_error, &ret_file->env) != RPCRT_OK) {
        return ret_error->code;
    }
    rc = mdb_txn_begin(ret_file->env, NULL, MDB_RDONLY, &ret_file->txn);
    if (rc == 0) {
        rc = databases_open(ret_file, 0);
    }
    if (rc == 0) {
        return RPCRT_OK;
    }
    format1_close(ret_file);
    return rc == MDB_NOTFOUND || rc == MDB_INCOMPATIBLE
               ? common_error_set(ret_error, RPCRT_FAILED_PRECONDITION,
                                  "the data is not a member's log")
               : lmdb_error(ret_error, rc, "open the log");
}

/* -- records --------------------------------------------------------------- */

/* Get a mandatory record from the "meta" database. Returns an error if it is
 * missing, and DATA_LOSS if it doesn't have `size` bytes. */
static enum rpcrt_code
record_get(const struct format1_file *file, const char *name, size_t size,
           struct common_error *ret_error, const uint8_t **ret_bytes)
{
    MDB_val key = lmdb_val(kvs_slice_text(name));
    MDB_val value;
    int rc = mdb_get(file->txn, file->meta, &key, &value);

    if (rc != 0) {
        return lmdb_error(ret_error, rc, name);
    }
    if (value.mv_size != size) {
        return common_error_set(ret_error, RPCRT_DATA_LOSS,
                                "the record \"%s\" is damaged", name);
    }
    *ret_bytes = value.mv_data;
    return RPCRT_OK;
}

static enum rpcrt_code
member_get(const struct format1_file *file, struct common_error *ret_error,
           struct kvs_log_saved *ret_saved)
{
    const uint8_t *bytes = NULL;

    if (record_get(file, MEMBER_KEY, MEMBER_SIZE, ret_error, &bytes) !=
        RPCRT_OK) {
        return ret_error->code;
    }
    *ret_saved = (struct kvs_log_saved){.member = kvs_get_u64(bytes),
                                        .term = kvs_get_u64(bytes + 8),
                                        .vote = kvs_get_u64(bytes + 16),
                                        .first = kvs_get_u64(bytes + 24)};
    return kvs_get_u32(bytes + 32) == (uint32_t)crc32(0, bytes, 32)
               ? RPCRT_OK
               : common_error_set(ret_error, RPCRT_DATA_LOSS,
                                  "the record of term and vote is damaged");
}

/* -- entries --------------------------------------------------------------- */

struct copier {
    const struct format1_file *file;
    struct log_journal *journal;
    uint8_t *bytes; /* buffer large enough for any entry */
    size_t n_parts; /* number of parts read so far */
};

static enum rpcrt_code
damaged(struct common_error *ret_error, uint64_t index)
{
    return common_error_set(ret_error, RPCRT_DATA_LOSS,
                            "entry %llu of the log is damaged",
                            (unsigned long long)index);
}

/* Assemble the parts of entry `index` in copier->bytes. Returns the entry's
 * size, or 0 if a part is missing or malformed. */
static size_t
parts_get(struct copier *copier, uint64_t index)
{
    uint8_t *bytes = copier->bytes;
    size_t wanted = HEAD_SIZE;
    size_t size = 0;
    uint8_t name[KEY_SIZE];
    unsigned part;

    kvs_put_u64(name, index);
    for (part = 0; size < wanted; part++) {
        MDB_val key = {sizeof(name), name};
        MDB_val value;

        name[8] = (uint8_t)(part >> 8);
        name[9] = (uint8_t)part;
        if (mdb_get(copier->file->txn, copier->file->entries, &key, &value) !=
                0 ||
            value.mv_size == 0 || (part == 0 && value.mv_size < HEAD_SIZE) ||
            value.mv_size > HEAD_SIZE + LOG_DATA_SIZE_MAX - size) {
            return 0;
        }
        memcpy(bytes + size, value.mv_data, value.mv_size);
        size += value.mv_size;
        wanted = HEAD_SIZE + (size_t)kvs_get_u32(bytes + 9);
        copier->n_parts++;
    }
    return size == wanted ? size : 0;
}

static enum rpcrt_code
entry_get(struct copier *copier, uint64_t index, struct common_error *ret_error,
          struct kvs_log_entry **ret_entry)
{
    const uint8_t *bytes = copier->bytes;
    size_t size = parts_get(copier, index);
    uint8_t name[8];
    uLong sum;

    if (size == 0) {
        return damaged(ret_error, index);
    }
    kvs_put_u64(name, index);
    sum = crc32(0, name, sizeof(name));
    sum = crc32(sum, bytes, HEAD_SIZE - 4);
    sum = crc32_z(sum, bytes + HEAD_SIZE, size - HEAD_SIZE);
    if (kvs_get_u32(bytes + 13) != (uint32_t)sum ||
        bytes[8] > KVS_LOG_CONFIGURATION) {
        return damaged(ret_error, index);
    }
    *ret_entry = kvs_log_entry_new(
        (enum kvs_log_entry_kind)bytes[8], kvs_get_u64(bytes), index,
        (struct kvs_slice){bytes + HEAD_SIZE, size - HEAD_SIZE});
    return *ret_entry == NULL ? common_error_no_memory(ret_error) : RPCRT_OK;
}

/* -- copying --------------------------------------------------------------- */

/* Copy the next batch of entries to the journal with one write, and advance
 * `*index` past them. `n_parts` is the total number of parts in the old log. */
static enum rpcrt_code
batch_copy(struct copier *copier, size_t n_parts, uint64_t *index,
           struct common_error *ret_error)
{
    struct kvs_log_entry *entries[COPY_ENTRIES_MAX];
    enum rpcrt_code code = RPCRT_OK;
    uint64_t bytes = 0;
    size_t n = 0;
    int rc;

    while (code == RPCRT_OK && copier->n_parts < n_parts &&
           n < COPY_ENTRIES_MAX && bytes < COPY_MAX) {
        code = entry_get(copier, *index, ret_error, &entries[n]);
        if (code == RPCRT_OK) {
            bytes += entries[n++]->size;
            ++*index;
        }
    }
    if (code == RPCRT_OK) {
        rc = log_journal_write(copier->journal, entries, n, 0);
        code = rc == 0 ? RPCRT_OK
                       : lmdb_error(ret_error, rc, "copy the earlier log");
    }
    while (n > 0) {
        kvs_log_entry_free(entries[--n]);
    }
    return code;
}

static enum rpcrt_code
log_copy(const struct format1_file *file, const char *directory,
         struct common_error *ret_error)
{
    struct copier copier = {.file = file};
    struct kvs_log_saved saved;
    MDB_stat stat = {.ms_entries = 0};
    enum rpcrt_code code = RPCRT_OK;

    if (member_get(file, ret_error, &saved) != RPCRT_OK ||
        log_journal_create(directory, &saved, ret_error) != RPCRT_OK ||
        log_journal_open(directory, UINT64_MAX, ret_error, &copier.journal) !=
            RPCRT_OK) {
        return ret_error->code;
    }
    copier.bytes = malloc(HEAD_SIZE + LOG_DATA_SIZE_MAX);
    if (copier.bytes == NULL) {
        code = common_error_no_memory(ret_error);
    }
    (void)mdb_stat(file->txn, file->entries, &stat);
    while (code == RPCRT_OK && copier.n_parts < stat.ms_entries) {
        code = batch_copy(&copier, stat.ms_entries, &saved.first, ret_error);
    }
    free(copier.bytes);
    log_journal_close(copier.journal);
    return code;
}

/* -- format number --------------------------------------------------------- */

enum rpcrt_code
log_format_read(const char *directory, struct common_error *ret_error,
                uint32_t *ret_format)
{
    const uint8_t *bytes = NULL;
    struct format1_file file;
    struct stat status;
    char path[4096];

    (void)snprintf(path, sizeof(path), "%s/data.mdb", directory);
    *ret_format = 0;
    if (stat(path, &status) != 0) {
        return errno == ENOENT ? RPCRT_OK
                               : common_error_errno(ret_error, RPCRT_INTERNAL,
                                                    errno, "examine data.mdb");
    }
    if (lmdb_pages_check(path, CHECK_MAX, NULL, NULL, ret_error) != RPCRT_OK ||
        format1_open(directory, (uint64_t)status.st_size, ret_error, &file) !=
            RPCRT_OK) {
        return ret_error->code;
    }
    ret_error->code = record_get(&file, FORMAT_KEY, 4, ret_error, &bytes);
    if (ret_error->code == RPCRT_OK) {
        *ret_format = kvs_get_u32(bytes);
        if (*ret_format == 1) {
            ret_error->code = log_copy(&file, directory, ret_error);
        }
    }
    format1_close(&file);
    return ret_error->code;
}

static enum rpcrt_code
format_fill(void *arg, MDB_env *env, struct common_error *ret_error)
{
    MDB_val key = lmdb_val(kvs_slice_text(FORMAT_KEY));
    struct format1_file file = {.env = env};
    MDB_val value;
    uint8_t format[4];
    int rc = mdb_txn_begin(env, NULL, 0, &file.txn);

    (void)arg;
    kvs_put_u32(format, LOG_FORMAT);
    value = lmdb_val((struct kvs_slice){format, sizeof(format)});
    if (rc != 0) {
        return lmdb_error(ret_error, rc, "make the log");
    }
    rc = databases_open(&file, MDB_CREATE);
    if (rc == 0) {
        rc = mdb_put(file.txn, file.meta, &key, &value, 0);
    }
    if (rc == 0) {
        rc = mdb_txn_commit(file.txn);
    } else {
        mdb_txn_abort(file.txn);
    }
    return rc == 0 ? RPCRT_OK : lmdb_error(ret_error, rc, "make the log");
}

enum rpcrt_code
log_format_write(const char *directory, struct common_error *ret_error)
{
    const struct lmdb_env_options options = {directory, MAP_SIZE, DATABASES_MAX,
                                             0};

    return lmdb_env_create(&options, format_fill, NULL, ret_error) == RPCRT_OK
               ? lmdb_directory_sync(directory, ret_error)
               : ret_error->code;
}
