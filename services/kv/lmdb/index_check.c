/*
 * Compares a store's index with its log, while pages.c walks the file.
 *
 * In a store, every version in the log must also be in the index under its key,
 * and vice versa. Otherwise a key with a flipped bit would seem not to exist.
 * So both sides sum hashes of key, position and kind, and the sums must be
 * equal. The key of a damaged record is unknown, but reading that record fails
 * anyway. The record and its index entry are therefore left out of the sums,
 * which takes a second pass. A store has two pairs of log and index, and only
 * the active pair is compared: the other one is dropped at the start. A
 * difference in the second pair is only reported to the caller, because a store
 * may have been in use with it, and must still open.
 */
#include "kv/lmdb/lmdb.h"

/* The maximum number of damaged records that the check tolerates. */
#define DAMAGED_MAX 64u

struct tally {
    uint64_t log;
    uint64_t index;
    size_t n_damaged; /* number of damaged log records */
    struct kvs_log_pos damaged[DAMAGED_MAX];
    size_t n_left_out; /* index entries that point to damaged records */
};

struct tallies {
    struct tally trees[2];
    unsigned active; /* the index in `trees` that the store's state names */
};

/* Scramble a number, so that sums over different sets of numbers are equal only
 * by chance. */
static uint64_t
mix(uint64_t number)
{
    number = (number ^ number >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    number = (number ^ number >> 27) * UINT64_C(0x94d049bb133111eb);
    return number ^ number >> 31;
}

static uint64_t
version_hash(struct kvs_slice key, struct kvs_log_pos pos, bool deleted)
{
    uint64_t hash = mix((uint64_t)key.size << 33 | (uint64_t)pos.number << 1 |
                        (deleted ? 1 : 0));
    size_t at;

    hash = mix(hash ^ pos.revision);
    for (at = 0; at < key.size; at += sizeof(hash)) {
        size_t left = key.size - at;
        uint64_t word = 0;

        memcpy(&word, key.data + at, left < sizeof(word) ? left : sizeof(word));
        hash = mix(hash ^ word);
    }
    return hash;
}

static bool
is_damaged(const struct tally *tally, struct kvs_log_pos pos)
{
    size_t i;

    for (i = 0; i < tally->n_damaged && i < DAMAGED_MAX; i++) {
        if (tally->damaged[i].revision == pos.revision &&
            tally->damaged[i].number == pos.number) {
            return true;
        }
    }
    return false;
}

static void
log_visit(struct tally *tally, struct kvs_slice key, struct kvs_slice value)
{
    struct kvs_log_pos pos = {0, 0};
    struct kvs_entry entry;

    if (kvs_log_pos_read(key, &pos) &&
        kvs_record_read(value, pos, true, &entry)) {
        tally->log += version_hash(entry.key, pos, entry.version == 0);
    } else if (!is_damaged(tally, pos)) {
        tally->damaged[tally->n_damaged % DAMAGED_MAX] = pos;
        tally->n_damaged++;
    }
}

static void
index_visit(struct tally *tally, struct kvs_slice key, struct kvs_slice value)
{
    struct kvs_log_pos pos = {0, 0};
    bool deleted = false;

    if (!kvs_pointer_read(value, &pos, &deleted)) {
        tally->index++;
    } else if (is_damaged(tally, pos)) {
        tally->n_left_out++;
    } else {
        tally->index += version_hash(key, pos, deleted);
    }
}

static bool
is_named(struct kvs_slice name, const char *text)
{
    return kvs_slice_equal(name, kvs_slice_text(text));
}

static void
entry_tally(void *arg, struct kvs_slice database, struct kvs_slice key,
            struct kvs_slice value)
{
    struct tallies *tallies = arg;
    struct kvs_state state;

    if (is_named(database, "log") || is_named(database, "log.1")) {
        log_visit(&tallies->trees[is_named(database, "log.1")], key, value);
    } else if (is_named(database, "index") || is_named(database, "index.1")) {
        index_visit(&tallies->trees[is_named(database, "index.1")], key, value);
    } else if (is_named(database, "meta") && is_named(key, "state") &&
               kvs_state_read(value, &state)) {
        tallies->active = state.tree;
    }
}

enum rpcrt_code
lmdb_check(const char *path, uint64_t size_max, struct common_error *ret_error,
           bool *ret_index_differs)
{
    struct tallies tallies = {0};
    enum rpcrt_code code =
        lmdb_pages_check(path, size_max, entry_tally, &tallies, ret_error);
    struct tally *tally = &tallies.trees[tallies.active];

    if (code == RPCRT_OK && tally->n_damaged > 0) {
        tally->log = tally->index = tally->n_left_out = 0;
        code =
            lmdb_pages_check(path, size_max, entry_tally, &tallies, ret_error);
    }
    if (code != RPCRT_OK) {
        return code;
    }
    *ret_index_differs =
        tally->log != tally->index || tally->n_damaged != tally->n_left_out;
    return *ret_index_differs && tallies.active == 0
               ? common_error_set(ret_error, RPCRT_DATA_LOSS,
                                  "the index does not go with the log")
               : RPCRT_OK;
}
