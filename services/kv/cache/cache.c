#include "common/ids.h"
#include "kv/access/access.h"
#include "kv/cache/inner.h"
#include "core/lock.h"

#include <stdlib.h>

/* A request that is forwarded to the inner engine, with a hook to inspect its
 * result. */
struct forwarded {
    struct kvs_hook base;
    struct cache_engine *engine;
    struct kvs_read *read;
    struct kvs_write *write; /* either `read` or `write` is set */
    struct kvs_range range;  /* the read's original range, for a retry */
};

static struct cache_engine *
engine_of(struct kvs_engine *engine)
{
    return (struct cache_engine *)(void *)engine;
}

/* -- forwarded requests ---------------------------------------------------- */

/* Return true if a read's result is stale, and older than a change that was
 * acknowledged through this engine. A replica can return such a result. */
static bool
lacks_changes(struct cache_engine *engine, const struct kvs_read *read)
{
    bool lacks;

    if (read->error.code != RPCRT_OK || !read->header.stale) {
        return false;
    }
    common_monitor_lock(&engine->monitor);
    lacks = read->header.revision < engine->table.written;
    common_monitor_unlock(&engine->monitor);
    return lacks;
}

static void write_note(struct cache_engine *engine,
                       const struct kvs_write *write);

/* Process the result of a forwarded request. A write invalidates cached keys,
 * and a read that is too stale is repeated for the latest state. Returns true
 * if the request is done. */
static bool
forward_end(const struct forwarded *forwarded)
{
    struct cache_engine *engine = forwarded->engine;
    struct kvs_read *read = forwarded->read;

    kvs_hook_remove(&forwarded->base);
    if (read == NULL) {
        write_note(engine, forwarded->write);
        return true;
    }
    if (!lacks_changes(engine, read)) {
        return true;
    }
    read->range = forwarded->range;
    read->range.max_age_ms = 0;
    read->result = (struct kvs_result){.n_entries = 0};
    return engine->base.inner->ops->read(engine->base.inner, read);
}

static void
on_inner_done(void *arg)
{
    const struct forwarded *forwarded = arg;
    const struct kvs_request *request = forwarded->base.request;

    if (forward_end(forwarded)) {
        request->done(request->arg);
    }
}

static bool
read_forward(struct cache_engine *engine, struct kvs_read *read)
{
    struct forwarded *forwarded;

    if (read->range.max_age_ms == 0) {
        return engine->base.inner->ops->read(engine->base.inner, read);
    }
    forwarded =
        kvs_hook_install(&read->request, sizeof(*forwarded), on_inner_done);
    if (forwarded == NULL) {
        return true;
    }
    forwarded->engine = engine;
    forwarded->read = read;
    forwarded->range = read->range;
    return engine->base.inner->ops->read(engine->base.inner, read) &&
           forward_end(forwarded);
}

/* -- cacheable reads ------------------------------------------------------- */

static bool
is_cacheable(const struct kvs_read *read)
{
    const struct kvs_range *range = &read->range;

    return range->span.one && range->revision == 0 &&
           (range->store_id == NULL || range->store_id[0] == '\0') &&
           (range->max_age_ms > 0 || read->space.size == 0);
}

/* Find or create the table slot for the key of `read`. Returns NULL if the key
 * can't be cached now. [locked] */
static struct kvs_cached *
slot_find(struct cache_engine *engine, const struct kvs_read *read,
          int64_t now_ms)
{
    struct kvs_slice key = read->range.span.first;
    struct kvs_cached *cached = kvs_cache_find(&engine->table, key);
    struct kvs_cache_space *space;

    RPCRT__HOLDS(&engine->monitor.lock);
    if (cached == NULL) {
        space = cache_feed_find(engine, read->space, now_ms);
        if (space != NULL) {
            cached = kvs_cache_make(&engine->table, space, key);
        }
    }
    if (cached != NULL) {
        cached->space->read_ms = now_ms;
    }
    return cached;
}

/* Fail a cache miss with UNAVAILABLE, and return true, if the namespace's watch
 * is broken and `reject_unwatched` is set. [locked] */
static bool
read_reject(const struct cache_engine *engine, const struct kvs_cached *cached,
            struct kvs_read *read)
{
    const struct kvs_cache_space *space = cached->space;

    RPCRT__HOLDS(&engine->monitor.lock);
    if (!engine->options.reject_unwatched || !space->following ||
        space->watching) {
        return false;
    }
    (void)common_error_set(
        &read->error, RPCRT_UNAVAILABLE,
        "this cache has no data that recent, and can't get updates from %.150s",
        kvs_may_see_addresses(read->caller) ? engine->options.origin
                                            : "its store");
    return true;
}

static bool
cache_read(struct kvs_engine *base, struct kvs_read *read)
{
    struct cache_engine *engine = engine_of(base);
    struct kvs_cached *cached;
    struct kvs_header header;
    int64_t now_ms;
    bool done;

    if (!is_cacheable(read)) {
        return read_forward(engine, read);
    }
    common_monitor_lock(&engine->monitor);
    now_ms = common_monotonic_ms();
    cached = slot_find(engine, read, now_ms);
    if (cached == NULL) {
        common_monitor_unlock(&engine->monitor);
        return read_forward(engine, read);
    }
    done = kvs_cache_can_serve(&engine->table, cached, read->range.max_age_ms,
                               now_ms, &header);
    if (done) {
        engine->table.counts.hits++;
        cache_reply(read, &header,
                    cached->known == KVS_KNOWN_VALUE ? &cached->entry : NULL);
    } else {
        engine->table.counts.misses++;
        done = read_reject(engine, cached, read);
    }
    if (done) {
        common_monitor_unlock(&engine->monitor);
    } else {
        cache_fetch(engine, cached, read, now_ms);
    }
    return done;
}

/* -- writes ---------------------------------------------------------------- */

void
kvs_cache_invalidate(struct kvs_engine *cached, struct kvs_slice space,
                     const struct kvs_header *header)
{
    struct cache_engine *engine = engine_of(cached);

    common_monitor_lock(&engine->monitor);
    if (kvs_cache_check(&engine->table, header)) {
        kvs_cache_raise_all(&engine->table, space, header->revision);
    }
    common_monitor_unlock(&engine->monitor);
}

/* Invalidate the cached keys that an acknowledged operation may have changed.
 * [locked] */
static void
op_note(struct cache_engine *engine, const struct kvs_write *write,
        const struct kvs_op *op)
{
    uint64_t revision = write->header.revision;

    RPCRT__HOLDS(&engine->monitor.lock);
    if (op->kind == KVS_OP_PUT) {
        kvs_cache_raise(&engine->table, op->key, revision);
    } else if (op->kind == KVS_OP_DELETE && op->range.span.one) {
        kvs_cache_raise(&engine->table, op->range.span.first, revision);
    } else if (op->kind != KVS_OP_RANGE) {
        kvs_cache_raise_all(&engine->table, write->txn.space, revision);
    }
}

static void
write_note(struct cache_engine *engine, const struct kvs_write *write)
{
    const struct kvs_ops *then = &write->txn.then;
    const struct kvs_ops *otherwise = &write->txn.otherwise;
    size_t i;

    if (write->error.code != RPCRT_OK) {
        return;
    }
    common_monitor_lock(&engine->monitor);
    if (kvs_cache_check(&engine->table, &write->header)) {
        /* Both branches are invalidated, because an earlier attempt whose reply
         * was lost may have taken the other branch. */
        for (i = 0; i < then->n_items; i++) {
            op_note(engine, write, &then->items[i]);
        }
        for (i = 0; i < otherwise->n_items; i++) {
            op_note(engine, write, &otherwise->items[i]);
        }
    }
    common_monitor_unlock(&engine->monitor);
}

static bool
cache_write(struct kvs_engine *base, struct kvs_write *write)
{
    struct cache_engine *engine = engine_of(base);
    struct forwarded *forwarded;

    if (write->kind != KVS_WRITE_TXN) {
        return kvs_engine_forward(engine->base.inner, write);
    }
    forwarded =
        kvs_hook_install(&write->request, sizeof(*forwarded), on_inner_done);
    if (forwarded == NULL) {
        return true;
    }
    forwarded->engine = engine;
    forwarded->write = write;
    return kvs_engine_forward(engine->base.inner, write) &&
           forward_end(forwarded);
}

/* -- statistics ------------------------------------------------------------ */

/* Return the greatest age, in milliseconds, among the followed (watched)
 * namespaces, or KVS_AGE_UNKNOWN if there is none. [locked] */
static uint32_t
age_of(const struct cache_engine *engine)
{
    int64_t now_ms = common_monotonic_ms();
    uint32_t age_ms = 0;

    RPCRT__HOLDS(&engine->monitor.lock);
    KVS_LIST_EACH(struct kvs_cache_space, space, list_node,
                  &engine->table.spaces)
    {
        if (space->following && kvs_age(space->fresh_ms, now_ms) > age_ms) {
            age_ms = kvs_age(space->fresh_ms, now_ms);
        }
    }
    return age_ms == 0 ? KVS_AGE_UNKNOWN : age_ms;
}

void
kvs_cache_state(struct kvs_engine *cached, Kv__V1__CacheState *reply)
{
    struct cache_engine *engine = engine_of(cached);

    common_monitor_lock(&engine->monitor);
    *reply = engine->table.counts;
    reply->age_ms = age_of(engine);
    reply->origin = engine->options.origin;
    common_monitor_unlock(&engine->monitor);
}

/* -- opening and closing --------------------------------------------------- */

static void
cache_close(struct kvs_engine *base)
{
    struct cache_engine *engine = engine_of(base);

    cache_feeds_end(engine);
    kvs_cache_fini(&engine->table);
    common_monitor_fini(&engine->monitor);
    free(engine);
}

enum rpcrt_code
kvs_cache_open(struct kvs_engine *inner, struct kvs_hub *hub,
               const struct kvs_cache_options *options,
               struct common_error *ret_error, struct kvs_engine **ret_engine)
{
    struct cache_engine *engine = calloc(1, sizeof(*engine));

    if (engine == NULL || !common_monitor_init(&engine->monitor)) {
        free(engine);
        return common_error_no_memory(ret_error);
    }
    engine->ops = (struct kvs_engine_ops){.name = inner->ops->name,
                                          .immediate = inner->ops->immediate,
                                          .close = cache_close,
                                          .read = cache_read,
                                          .write = cache_write};
    engine->base.ops = &engine->ops;
    engine->base.inner = inner;
    engine->hub = hub;
    engine->options = *options;
    if (!kvs_cache_init(&engine->table, options->size_max)) {
        (void)common_error_no_memory(ret_error);
    } else if (cache_feeds_start(engine, ret_error) == RPCRT_OK) {
        *ret_engine = &engine->base;
        return RPCRT_OK;
    }
    cache_close(&engine->base);
    return ret_error->code;
}
