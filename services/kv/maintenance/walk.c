/*
 * Visits all keys of a store at one revision, in parts.
 */
#include "kv/maintenance/maintenance.h"

enum rpcrt_code
kvs_walk_init(struct kvs_walk *walk, struct kvs_engine *engine,
              struct common_error *ret_error)
{
    struct kvs_status status;

    /* Start at a single zero byte, which no full key sorts before. */
    *walk = (struct kvs_walk){.engine = engine, .key_size = 1};
    walk->pin = kvs_engine_pin(engine, 0);
    if (walk->pin == NULL) {
        return common_error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                "%u snapshots and the like are under way: "
                                "wait for one of them",
                                KVS_PINS_MAX);
    }
    kvs_engine_set_firm(engine, walk->pin, true);
    /* Wait for running writes, which may discard history without seeing the
     * pin. A failed flush is harmless, because a stopped store discards
     * nothing. */
    kvs_engine_flush(engine);
    if (kvs_engine_status(engine, ret_error, &status) != RPCRT_OK) {
        return ret_error->code;
    }
    walk->header = status.header;
    walk->ended = status.header.revision == 0;
    kvs_engine_repin(walk->pin, status.header.revision);
    return RPCRT_OK;
}

void
kvs_walk_fini(struct kvs_walk *walk)
{
    kvs_engine_set_firm(walk->engine, walk->pin, false);
    kvs_engine_unpin(walk->pin);
    walk->pin = NULL;
}

/* The state of one kvs_walk_part() call. */
struct part {
    struct kvs_walk *walk;
    kvs_visit_fn *visit;
    void *arg;
    bool full;
};

/* Pass an entry to the caller's visitor, and record where to resume: at this
 * key if the visitor rejects it, and otherwise just after it. */
static bool
part_visit(void *arg, const struct kvs_entry *entry)
{
    struct part *part = arg;
    struct kvs_walk *walk = part->walk;

    memcpy(walk->key, entry->key.data, entry->key.size);
    walk->key_size = entry->key.size;
    part->full = !part->visit(part->arg, entry);
    if (!part->full) {
        walk->key[walk->key_size++] = 0;
    }
    return !part->full;
}

enum rpcrt_code
kvs_walk_part(struct kvs_walk *walk, kvs_visit_fn *visit, void *arg,
              struct common_error *ret_error)
{
    static const uint8_t after_all = 0xff;
    struct part part = {.walk = walk, .visit = visit, .arg = arg};
    uint8_t first[sizeof(walk->key)];
    struct kvs_scan scan = {
        .span = {{first, walk->key_size}, {&after_all, 1}, false},
        .revision = walk->header.revision,
        .keys_only = walk->keys_only,
        .lenient = walk->lenient,
        .visit = part_visit,
        .arg = &part};
    struct kvs_header now;
    enum rpcrt_code code;

    if (walk->ended) {
        return RPCRT_OK;
    }
    kvs_engine_set_firm(walk->engine, walk->pin, true);
    memcpy(first, walk->key, walk->key_size);
    code = kvs_engine_scan(walk->engine, &scan, ret_error, &now);
    if (code == RPCRT_OUT_OF_RANGE ||
        (code == RPCRT_OK &&
         strcmp(now.store_id, walk->header.store_id) != 0)) {
        return common_error_set(
            ret_error, RPCRT_ABORTED,
            "revision %llu is lost: the store needed its room, or nothing was "
            "read for two minutes. Try again; if that repeats, give the store "
            "more room, read faster or pause the writers",
            (unsigned long long)walk->header.revision);
    }
    walk->ended = code == RPCRT_OK && !part.full;
    return code;
}
