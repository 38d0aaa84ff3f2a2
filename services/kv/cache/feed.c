/*
 * Keeps each cached namespace up to date with a watch, and measures its age
 * with probes.
 *
 * A broken watch is resumed at its last revision; meanwhile the cached keys
 * stay, and grow older. If the watch can't resume there, the namespace's keys
 * are dropped, and a later fetch starts a new watch. They are also dropped if it
 * resumes without a run id (store/runs.h).
 */
#include "common/ids.h"
#include "kv/cache/inner.h"
#include "core/lock.h"

#include <stdlib.h>

/* The interval between probes. It is roughly the table's age when changes are
 * few and the round-trip time is short. */
#define PROBE_EVERY_MS 50u
#define PROGRESS_MS 50u
/* How long a namespace must go unread before it no longer triggers probes, and
 * can be evicted for another namespace. */
#define UNREAD_MS 10000
#define PAUSE_MS_MIN 50u
#define PAUSE_MS_MAX 2000u

/* -- namespaces ------------------------------------------------------------ */

void
cache_feed_settle(struct kvs_cache_space *space)
{
    RPCRT__HOLDS(&space->engine->monitor.lock);
    if (space->closing && !space->watching && space->n_fetches == 0) {
        kvs_cache_remove(&space->engine->table, space);
        free(space);
    }
}

/* Start evicting the least recently read namespace, if it has been unread for
 * UNREAD_MS and no eviction is in progress. It is freed once its watch and
 * fetches have ended. */
static void
space_evict(struct cache_engine *engine, int64_t now_ms)
{
    struct kvs_cache_space *oldest = NULL;

    KVS_LIST_EACH(struct kvs_cache_space, space, list_node,
                  &engine->table.spaces)
    {
        if (space->closing) {
            return;
        }
        if (oldest == NULL || space->read_ms < oldest->read_ms) {
            oldest = space;
        }
    }
    if (oldest != NULL && now_ms - oldest->read_ms >= UNREAD_MS) {
        oldest->closing = true;
        if (oldest->watching) {
            kvs_watch_leave(&oldest->watcher);
        }
        cache_feed_settle(oldest);
    }
}

struct kvs_cache_space *
cache_feed_find(struct cache_engine *engine, struct kvs_slice name,
                int64_t now_ms)
{
    struct kvs_cache_space *space = kvs_cache_space_find(&engine->table, name);

    RPCRT__HOLDS(&engine->monitor.lock);
    if (space != NULL) {
        return space;
    }
    if (engine->table.n_spaces >= KVS_CACHE_SPACES_MAX) {
        space_evict(engine, now_ms);
        return NULL;
    }
    space = calloc(1, sizeof(*space));
    if (space == NULL) {
        return NULL;
    }
    space->engine = engine;
    space->read_ms = now_ms;
    space->pause_ms = PAUSE_MS_MIN;
    (void)kvs_slice_copy(space->first, name);
    (void)kvs_slice_copy(space->end, name);
    space->end[name.size] = 1;
    kvs_cache_add(&engine->table, space,
                  (struct kvs_slice){space->first, name.size});
    return space;
}

/* -- watching -------------------------------------------------------------- */

/* Drop the keys that the store may have lost while the watch was broken. `first`
 * is the resumed watch's first update. [locked] */
static void
unverified_drop(struct kvs_cache_space *space,
                const struct kvs_watch_update *first)
{
    struct kvs_cache *table = &space->engine->table;

    RPCRT__HOLDS(&space->engine->monitor.lock);
    if (space->run_id != 0 && first->run_id != 0) {
        /* The store has verified its history only up to the position. */
        kvs_cache_forget_from(table, space, space->position + 1);
    } else {
        /* Keep following the store, or the age would stay unknown. */
        kvs_cache_forget(table, space);
        kvs_cache_follow(space, first->header.revision);
    }
}

static enum rpcrt_code
take(struct kvs_watcher *watcher, const struct kvs_watch_update *update)
{
    struct kvs_cache_space *space =
        KVS_LIST_ITEM(watcher, struct kvs_cache_space, watcher);
    struct cache_engine *engine = space->engine;
    enum rpcrt_code code = RPCRT_OK;

    common_monitor_lock(&engine->monitor);
    if (space->resuming || update->is_resumed) {
        unverified_drop(space, update);
    }
    if (kvs_cache_check(&engine->table, &update->header) && space->following) {
        kvs_cache_apply(&engine->table, space, update);
        space->resuming = false;
        space->pause_ms = PAUSE_MS_MIN;
    } else {
        code = RPCRT_ABORTED; /* the history has changed: end this watch */
    }
    common_monitor_unlock(&engine->monitor);
    return code;
}

static void
end(struct kvs_watcher *watcher, const struct common_error *why)
{
    struct kvs_cache_space *space =
        KVS_LIST_ITEM(watcher, struct kvs_cache_space, watcher);
    struct cache_engine *engine = space->engine;

    common_monitor_lock(&engine->monitor);
    space->watching = false;
    space->resuming = true;
    space->retry_ms = common_monotonic_ms() + space->pause_ms;
    space->pause_ms =
        space->pause_ms < PAUSE_MS_MAX / 2 ? space->pause_ms * 2 : PAUSE_MS_MAX;
    if (why->code == RPCRT_OUT_OF_RANGE) {
        kvs_cache_forget(&engine->table, space);
    }
    cache_feed_settle(space);
    engine->n_open--;
    common_monitor_signal(&engine->monitor);
    common_monitor_unlock(&engine->monitor);
}

/* Start watching the namespace's changes after `space->position`. [locked] */
static void
feed_watch(struct kvs_cache_space *space)
{
    static const struct kvs_watcher_ops ops = {.take = take, .end = end};
    struct cache_engine *engine = space->engine;

    RPCRT__HOLDS(&space->engine->monitor.lock);
    memcpy(space->store_id, engine->table.history.store_id,
           sizeof(space->store_id));
    space->watcher =
        (struct kvs_watcher){.hub = engine->hub,
                             .ops = &ops,
                             .span = {{space->first, space->name.size + 1},
                                      {space->end, space->name.size + 1},
                                      false},
                             .revision = space->position + 1,
                             .store_id = space->store_id,
                             .epoch = engine->table.history.epoch,
                             .run_id = space->run_id,
                             .progress_ms = PROGRESS_MS};
    space->watching = true;
    engine->n_open++;
    kvs_watch_begin(&space->watcher);
}

bool
cache_feed_admits(struct kvs_cache_space *space,
                  const struct kvs_header *header)
{
    RPCRT__HOLDS(&space->engine->monitor.lock);
    if (space->following || space->name.size == 0) {
        return true;
    }
    if (space->watching || space->closing ||
        common_monotonic_ms() < space->retry_ms) {
        return false;
    }
    kvs_cache_follow(space, header->revision);
    space->resuming = false;
    feed_watch(space);
    return true;
}

/* -- probes ---------------------------------------------------------------- */

static void
probe_end(void *arg)
{
    struct cache_engine *engine = arg;
    struct cache_probe *probe = &engine->probe;
    const struct kvs_header *header = &probe->read.header;

    common_monitor_lock(&engine->monitor);
    if (probe->read.error.code == RPCRT_OK &&
        kvs_cache_check(&engine->table, header)) {
        int64_t fresh_ms =
            probe->fresh_ms - (header->stale ? (int64_t)header->age_ms : 0);

        KVS_LIST_EACH(struct kvs_cache_space, space, list_node,
                      &engine->table.spaces)
        {
            /* After a broken watch, the probed revision may belong to a
             * different history. */
            if (!space->resuming) {
                kvs_cache_probe(space, fresh_ms, header->revision);
            }
        }
    }
    kvs_pool_reset(&probe->pool);
    probe->open = false;
    engine->n_open--;
    common_monitor_signal(&engine->monitor);
    common_monitor_unlock(&engine->monitor);
}

/* Prepare a probe: a read of an arbitrary key of `space`, of which only the
 * revision in the header matters. A replica may reply too, because its header
 * gives the age. [locked] */
static void
probe_begin(const struct kvs_cache_space *space, int64_t now_ms)
{
    struct cache_engine *engine = space->engine;
    struct cache_probe *probe = &engine->probe;
    size_t size = space->name.size;

    RPCRT__HOLDS(&space->engine->monitor.lock);
    memcpy(probe->key, space->first, size + 1);
    probe->key[size + 1] = 0;
    probe->fresh_ms = now_ms;
    probe->open = true;
    probe->read = (struct kvs_read){
        .space = {probe->key, size},
        .range = {.span = {.first = {probe->key, size + 2}, .one = true},
                  .keys_only = true,
                  .max_age_ms = KVS_AGE_UNKNOWN - 1},
        .memory = kvs_pool_memory(&probe->pool),
        .done = probe_end,
        .arg = engine};
    engine->n_open++;
}

/* Restart the broken watches that are due, and send a probe if a namespace was
 * read recently. This is the ticker's callback. */
static bool
tick(void *arg)
{
    struct cache_engine *engine = arg;
    int64_t now_ms = common_monotonic_ms();
    const struct kvs_cache_space *probe_space = NULL;

    common_monitor_lock(&engine->monitor);
    KVS_LIST_EACH(struct kvs_cache_space, space, list_node,
                  &engine->table.spaces)
    {
        if (!space->following || space->closing) {
            continue;
        }
        if (!space->watching && now_ms >= space->retry_ms) {
            feed_watch(space);
        }
        if (now_ms - space->read_ms < UNREAD_MS) {
            probe_space = space;
        }
    }
    if (engine->probe.open) {
        probe_space = NULL;
    }
    if (probe_space != NULL) {
        probe_begin(probe_space, now_ms);
    }
    common_monitor_unlock(&engine->monitor);
    if (probe_space != NULL && engine->base.inner->ops->read(
                                   engine->base.inner, &engine->probe.read)) {
        probe_end(engine);
    }
    return false;
}

enum rpcrt_code
cache_feeds_start(struct cache_engine *engine, struct common_error *ret_error)
{
    return common_ticker_start(PROBE_EVERY_MS, tick, engine, ret_error,
                               &engine->ticker);
}

void
cache_feeds_end(struct cache_engine *engine)
{
    common_ticker_stop(engine->ticker);
    common_monitor_lock(&engine->monitor);
    KVS_LIST_EACH(struct kvs_cache_space, space, list_node,
                  &engine->table.spaces)
    {
        space->closing = true;
        if (space->watching) {
            kvs_watch_leave(&space->watcher);
        }
        cache_feed_settle(space);
    }
    while (engine->n_open > 0) {
        (void)common_monitor_wait(&engine->monitor, UNREAD_MS);
    }
    common_monitor_unlock(&engine->monitor);
}
