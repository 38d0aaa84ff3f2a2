/*
 * Reads a snapshot out of a store, and receives one into a store, part by part.
 */
#include "kv/maintenance/maintenance.h"

#include <stdlib.h>

/* -- taking a snapshot ----------------------------------------------------- */

enum rpcrt_code
kvs_snapshot_init(struct kvs_snapshot *snapshot, struct kvs_engine *engine,
                  struct common_error *ret_error)
{
    *snapshot = (struct kvs_snapshot){.total = 0};
    return kvs_walk_init(&snapshot->walk, engine, ret_error);
}

void
kvs_snapshot_fini(struct kvs_snapshot *snapshot)
{
    kvs_walk_fini(&snapshot->walk);
    kvs_changes_reset(&snapshot->entries);
}

static bool
part_add(void *arg, const struct kvs_entry *entry)
{
    const struct kvs_changes *entries = arg;

    return entries->n_entries < KVS_PART_ENTRIES_MAX &&
           entries->size < KVS_PART_BYTES_MAX && kvs_changes_add(arg, entry);
}

enum rpcrt_code
kvs_snapshot_next(struct kvs_snapshot *snapshot, struct common_error *ret_error)
{
    Kv__V1__SnapshotPart *part = &snapshot->part;
    struct kvs_changes *entries = &snapshot->entries;

    kvs_changes_reset(entries);
    if (kvs_walk_part(&snapshot->walk, part_add, entries, ret_error) !=
        RPCRT_OK) {
        return ret_error->code;
    }
    if (!kvs_changes_finish(entries)) {
        return common_error_no_memory(ret_error);
    }
    kv__v1__snapshot_part__init(part);
    kvs_message_fill_header(&snapshot->walk.header, &snapshot->header, NULL);
    part->header = &snapshot->header;
    part->entries = entries->messages;
    part->n_entries = entries->n_entries;
    snapshot->total += part->n_entries;
    part->last = snapshot->walk.ended;
    part->total = part->last ? snapshot->total : 0;
    return RPCRT_OK;
}

/* -- receiving a snapshot -------------------------------------------------- */

/* Parts are joined up to this many entries, or KVS_PART_BYTES_MAX. Entries come in
 * the order of their keys, but the log is in the order of revisions, so a small
 * commit writes several pages for each entry. */
#define HELD_MAX 8192u

static const struct kvs_snapshot_step begin = {.kind = KVS_SNAPSHOT_BEGIN};

enum rpcrt_code
kvs_receiver_begin(struct kvs_receiver *receiver, struct kvs_engine *engine,
                   struct common_error *ret_error)
{
    *receiver = (struct kvs_receiver){.engine = engine};
    return kvs_engine_replace(engine, &begin, ret_error);
}

void
kvs_receiver_fini(struct kvs_receiver *receiver)
{
    kvs_changes_reset(&receiver->held);
}

/* Drop a snapshot that has failed with `code` for lack of room, so that the old
 * store can use that room. If this fails too, the next snapshot or start drops
 * it. Returns `code`. */
static enum rpcrt_code
room_return(struct kvs_receiver *receiver, enum rpcrt_code code)
{
    struct common_error ignored;

    if (code == RPCRT_RESOURCE_EXHAUSTED) {
        receiver->complete = false;
        (void)kvs_engine_replace(receiver->engine, &begin, &ignored);
    }
    return code;
}

static enum rpcrt_code
reject(struct common_error *ret_error, const char *why)
{
    return common_error_set(ret_error, RPCRT_INVALID_ARGUMENT,
                            "not a snapshot of a store: %s", why);
}

/* Check that a part has the same header as the first part. Returns OK or
 * INVALID_ARGUMENT. */
static enum rpcrt_code
header_check(struct kvs_receiver *receiver, const Kv__V1__Header *message,
             struct common_error *ret_error)
{
    struct kvs_header *first = &receiver->header;
    struct kvs_header header;

    if (!kvs_header_of(message, &header) || header.epoch == 0) {
        return reject(ret_error, "a part does not say what it shows");
    }
    if (first->epoch == 0) {
        *first = header;
    }
    return strcmp(first->store_id, header.store_id) == 0 &&
                   first->epoch == header.epoch &&
                   first->revision == header.revision
               ? RPCRT_OK
               : reject(ret_error, "its parts do not belong together");
}

/* Check the invariants that engines rely on. Returns what is wrong with
 * `entry`, or NULL. */
static const char *
entry_error(const struct kvs_receiver *receiver, const struct kvs_entry *entry)
{
    const struct kvs_slice before = {receiver->key, receiver->key_size};

    if (entry->key.size == 0 || entry->key.size > KVS_FULL_KEY_SIZE_MAX ||
        memchr(entry->key.data, 0, entry->key.size) == NULL ||
        entry->value.size > KVS_VALUE_SIZE_MAX) {
        return "a key or a value can't be one";
    }
    if (kvs_slice_compare(before, entry->key) >= 0) {
        return "its keys are not in order";
    }
    if (entry->version == 0 || entry->create_revision == 0 ||
        entry->create_revision > entry->mod_revision ||
        entry->mod_revision > receiver->header.revision) {
        return "a key has impossible revisions";
    }
    return NULL;
}

/* Validate a part's entries, and copy them to `receiver->held`. */
static enum rpcrt_code
entries_hold(struct kvs_receiver *receiver, const Kv__V1__SnapshotPart *part,
             struct common_error *ret_error)
{
    for (size_t i = 0; i < part->n_entries; i++) {
        struct kvs_entry entry = kvs_entry_of(part->entries[i]);
        const char *fault = entry_error(receiver, &entry);

        if (fault != NULL) {
            return reject(ret_error, fault);
        }
        if (!kvs_changes_add(&receiver->held, &entry)) {
            return common_error_no_memory(ret_error);
        }
        memcpy(receiver->key, entry.key.data, entry.key.size);
        receiver->key_size = entry.key.size;
    }
    return RPCRT_OK;
}

/* Write entries to the store, and return the status. If more than
 * KVS_PART_ENTRIES_MAX don't fit at once, split them into smaller steps. */
static enum rpcrt_code
entries_store(struct kvs_engine *engine, struct kvs_entry *entries, size_t n,
              struct common_error *ret_error)
{
    const struct kvs_snapshot_step step = {.kind = KVS_SNAPSHOT_ENTRIES,
                                           .entries = entries};
    enum rpcrt_code code = kvs_engine_replace(engine, &step, ret_error);
    size_t half = n / 2;

    if (code != RPCRT_RESOURCE_EXHAUSTED || n <= KVS_PART_ENTRIES_MAX) {
        return code;
    }
    entries[half - 1].next = NULL;
    code = entries_store(engine, entries, half, ret_error);
    return code == RPCRT_OK
               ? entries_store(engine, entries + half, n - half, ret_error)
               : code;
}

static enum rpcrt_code
held_store(struct kvs_receiver *receiver, struct common_error *ret_error)
{
    struct kvs_changes *held = &receiver->held;
    size_t n = held->n_entries;
    struct kvs_entry *entries =
        kvs_changes_finish(held) ? calloc(n, sizeof(*entries)) : NULL;
    enum rpcrt_code code;

    if (entries == NULL) {
        return common_error_no_memory(ret_error);
    }
    for (size_t i = 0; i < n; i++) {
        entries[i] = kvs_entry_of(held->messages[i]);
        entries[i].next = i + 1 < n ? &entries[i + 1] : NULL;
    }
    code = entries_store(receiver->engine, entries, n, ret_error);
    free(entries);
    return code;
}

enum rpcrt_code
kvs_receiver_add(struct kvs_receiver *receiver,
                 const Kv__V1__SnapshotPart *part,
                 struct common_error *ret_error)
{
    struct kvs_changes *held = &receiver->held;
    enum rpcrt_code code = header_check(receiver, part->header, ret_error);
    bool is_due;

    if (code == RPCRT_OK) {
        code = entries_hold(receiver, part, ret_error);
    }
    is_due = part->last || held->n_entries >= HELD_MAX ||
             held->size >= KVS_PART_BYTES_MAX;
    if (code == RPCRT_OK && is_due && held->n_entries > 0) {
        code = room_return(receiver, held_store(receiver, ret_error));
    }
    if (code != RPCRT_OK || is_due) {
        kvs_changes_reset(held);
    }
    receiver->total += part->n_entries;
    receiver->complete =
        code == RPCRT_OK && part->last && part->total == receiver->total;
    return code;
}

enum rpcrt_code
kvs_receiver_end(struct kvs_receiver *receiver, const struct kvs_header *header,
                 struct common_error *ret_error)
{
    const struct kvs_snapshot_step end = {.kind = KVS_SNAPSHOT_END,
                                          .header = *header,
                                          .mark = receiver->mark,
                                          .part = receiver->part};

    if (!receiver->complete) {
        return reject(ret_error, "it is not complete");
    }
    if (kvs_engine_replace(receiver->engine, &end, ret_error) != RPCRT_OK) {
        return room_return(receiver, ret_error->code);
    }
    /* The old store may have had quotas, while the snapshot has none. */
    kvs_engine_detect_quotas(receiver->engine);
    return RPCRT_OK;
}
