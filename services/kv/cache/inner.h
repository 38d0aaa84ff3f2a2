/*
 * Internals of the caching engine.
 *
 * [locked] means that the caller holds `engine->monitor`.
 */
#ifndef KV_CACHE_INNER_H
#define KV_CACHE_INNER_H

#include "common/monitor.h"
#include "common/ticker.h"
#include "kv/cache/cache.h"
#include "kv/store/hash.h"
#include "kv/watch/hub.h"

/* -- table ----------------------------------------------------------------- */

/*
 * The table holds cached keys and tracks how stale they may be. Its size is
 * bounded, and it evicts the least recently read key first. The table's
 * functions don't lock, read the clock or access the store: their callers do.
 *
 * Each key is cached as of some revision. The first result that is cached for a
 * namespace starts following that namespace: from then on, a watcher must
 * deliver all its changes. So the table is at least as new as the store was at
 * the namespace's `position`.
 *
 * A probe measures the age by reading the store's latest revision. Once
 * `position` reaches that revision, the table reflects every change that was
 * acknowledged before the probe.
 *
 * Stored values never change. So their namespace, which has the empty name, is
 * not followed, and its values are valid at any age.
 */

/* The state of a key's slot: no data, the key doesn't exist, or its value is
 * cached. */
enum kvs_cached_state { KVS_KNOWN_NOTHING, KVS_KNOWN_ABSENT, KVS_KNOWN_VALUE };

struct kvs_cached {
    struct kvs_cached *next;        /* the next slot in the hash bucket */
    struct kvs_list_node used;      /* the node in the cache's LRU list */
    struct kvs_list_node list_node; /* the node in `space->keys` */
    struct kvs_cache_space *space;
    void *fetch;     /* the running fetch that new reads may join; NULL: none */
    unsigned n_held; /* a reference count that prevents eviction */
    enum kvs_cached_state known;
    uint64_t revision; /* the revision at which the key had this state */
    uint64_t floor;    /* the oldest revision that may be served */
    int64_t fresh_ms;  /* monotonic time; the slot reflects all changes
                          acknowledged before it */
    struct kvs_entry entry;
    uint8_t key[]; /* the full key, including the namespace */
};

struct cache_engine;

/* A namespace, and the watcher of its changes. */
struct kvs_cache_space {
    struct kvs_slice name;
    struct kvs_list_node list_node; /* the node in `cache->spaces` */
    struct kvs_list keys;
    bool following;
    bool resuming;           /* the watch broke, and hasn't replied since */
    uint64_t start_revision; /* the revision at which following began */
    uint64_t position; /* all changes up to this revision have been applied */
    uint64_t run_id;   /* the id of the server process (run) that wrote revision
                          `position`; 0: unknown */
    uint64_t floor;    /* the oldest revision that may be served for any
                                key of the namespace */
    int64_t fresh_ms; /* monotonic time; all changes acknowledged before it have
                         been applied; 0: unknown */
    int64_t probe_ms; /* becomes `fresh_ms` when `position` reaches
                         `probe_revision`; 0: no probe is pending */
    uint64_t probe_revision;

    /* The remaining fields belong to the engine, mostly to feed.c. */
    struct kvs_watcher watcher;
    struct cache_engine *engine;
    uint8_t first[KVS_NAMESPACE_SIZE_MAX + 1]; /* the start of the namespace's
                                                  key range */
    uint8_t end[KVS_NAMESPACE_SIZE_MAX + 1];   /* the exclusive end of the key
                                                  range */
    char store_id[KVS_ID_DIGITS + 1]; /* storage for `watcher.store_id` */
    bool watching;
    bool closing; /* being evicted, or the cache is closing */
    unsigned n_fetches;
    int64_t read_ms;  /* monotonic time of the last read */
    int64_t retry_ms; /* monotonic time at which to retry the watch */
    uint32_t pause_ms;
};

struct kvs_cache {
    Kv__V1__CacheState counts; /* statistics, without `age_ms` and `origin` */
    size_t n_spaces;
    struct kvs_header history; /* the store id and epoch of all cached data, and
                                  the highest revision seen */
    uint64_t written;          /* the highest revision of a change acknowledged
                                  through this cache */
    struct kvs_list used;
    struct kvs_list spaces;
    uint8_t secret[KVS_SECRET_SIZE]; /* the hash function's key: see hash.h */
    size_t n_buckets;
    struct kvs_cached **buckets;
};

/* Initialise an empty table. `size_max` is in bytes, and includes the buckets.
 * Returns false if out of memory. */
RPCRT_MUST_CHECK bool kvs_cache_init(struct kvs_cache *cache,
                                     uint64_t size_max);

/* Free the buckets. Remove all namespaces first. */
void kvs_cache_fini(struct kvs_cache *cache);

/* -- namespaces ------------------------------------------------------------ */

/* Add a namespace, whose table fields must be zero. The bytes of `name` are
 * borrowed. */
void kvs_cache_add(struct kvs_cache *cache, struct kvs_cache_space *space,
                   struct kvs_slice name);

/* Return the namespace called `name`, or NULL if it isn't in the table. */
struct kvs_cache_space *kvs_cache_space_find(const struct kvs_cache *cache,
                                             struct kvs_slice name);

/* Remove a namespace and free its keys, none of which may be held. The caller
 * frees `space`. */
void kvs_cache_remove(struct kvs_cache *cache, struct kvs_cache_space *space);

/* Discard the data of a namespace's keys that is cached as of `revision` or a
 * later one. */
void kvs_cache_forget_from(struct kvs_cache *cache,
                           struct kvs_cache_space *space, uint64_t revision);

/* Discard the cached data of a namespace's keys, and stop following it. */
void kvs_cache_forget(struct kvs_cache *cache, struct kvs_cache_space *space);

/* Compare a header from the store with the cache's history. A different store
 * id or a higher epoch starts a new history, which discards all cached data.
 * Returns false if the header is from an earlier epoch, so that its data must
 * be ignored. */
bool kvs_cache_check(struct kvs_cache *cache, const struct kvs_header *header);

/* Discard all cached data, and adopt the history of `header`. */
void kvs_cache_restart(struct kvs_cache *cache,
                       const struct kvs_header *header);

/* Start following a namespace at `revision`. A watcher must deliver all later
 * changes. */
void kvs_cache_follow(struct kvs_cache_space *space, uint64_t revision);

/* Apply a watcher's changes to the cached keys, and advance the namespace's
 * position. Their header must have passed kvs_cache_check(). */
void kvs_cache_apply(struct kvs_cache *cache, struct kvs_cache_space *space,
                     const struct kvs_watch_update *update);

/* Record a probe's result: every change acknowledged before the time `fresh_ms`
 * has a revision of at most `revision`. */
void kvs_cache_probe(struct kvs_cache_space *space, int64_t fresh_ms,
                     uint64_t revision);

/* -- keys ------------------------------------------------------------------ */

/* Return the slot of a full key and mark it as recently used, or return NULL if
 * the key has no slot. */
struct kvs_cached *kvs_cache_find(struct kvs_cache *cache,
                                  struct kvs_slice key);

/* Create an empty slot for a full key, evicting other keys if necessary.
 * Returns NULL if out of memory. */
struct kvs_cached *kvs_cache_make(struct kvs_cache *cache,
                                  struct kvs_cache_space *space,
                                  struct kvs_slice key);

/* Return true if `cached` can serve a read that allows an age of `max_age_ms`.
 * If so, sets `*ret_header`, including the data's maximum age. */
bool kvs_cache_can_serve(const struct kvs_cache *cache,
                         const struct kvs_cached *cached, uint32_t max_age_ms,
                         int64_t now_ms, struct kvs_header *ret_header);

/* The result of fetching a key from the store. */
struct kvs_cache_fetched {
    uint64_t since;    /* the namespace's position when the fetch
                                      began; an older result isn't cached */
    int64_t fresh_ms;  /* monotonic time; the result reflects all
                                      changes acknowledged before it */
    uint64_t revision; /* the store's revision at which the key was read */
    const struct kvs_entry *entry; /* NULL: the key doesn't exist */
};

/* Begin fetching a key: initialise `ret_fetched`, and protect the slot from
 * eviction until kvs_cache_release(). */
void kvs_cache_fetch_begin(struct kvs_cached *cached, int64_t now_ms,
                           struct kvs_cache_fetched *ret_fetched);
void kvs_cache_release(struct kvs_cache *cache, struct kvs_cached *cached);

/* Store a fetch's result in `cached`, unless the result is older than changes
 * that the table has already seen. A value isn't stored if it is too large, or
 * if out of memory. */
void kvs_cache_fill(struct kvs_cache *cache, struct kvs_cached *cached,
                    const struct kvs_cache_fetched *fetched);

/* Stop serving data older than `revision` for one full key, or for all keys of
 * a namespace. Call this when a change has been acknowledged, and its header
 * has passed kvs_cache_check(). */
void kvs_cache_raise(struct kvs_cache *cache, struct kvs_slice key,
                     uint64_t revision);
void kvs_cache_raise_all(struct kvs_cache *cache, struct kvs_slice name,
                         uint64_t revision);

/* A read that finds out the store's latest revision, to measure the table's
 * age. */
struct cache_probe {
    struct kvs_read read;
    struct kvs_pool pool;
    uint8_t key[KVS_NAMESPACE_SIZE_MAX + 2];
    int64_t fresh_ms;
    bool open;
};

struct cache_engine {
    struct kvs_engine base;
    struct kvs_engine_ops ops; /* has the inner engine's `name` and
                                  `immediate` */
    struct kvs_hub *hub;
    struct kvs_cache_options options;
    struct common_ticker *ticker;

    struct common_monitor monitor; /* guards the fields below */
    struct kvs_cache table;
    struct cache_probe probe;
    unsigned n_open; /* the number of active fetches, probes and watchers */
};

/* -- fetch.c --------------------------------------------------------------- */

/* Set the result of a single-key read to `header` and a copy of `entry`, which
 * is NULL if the key doesn't exist. */
void cache_reply(struct kvs_read *read, const struct kvs_header *header,
                 const struct kvs_entry *entry);

/* Fetch a key for `read`, or join a running fetch. The read completes through
 * its `done` callback. Call with `engine->monitor` locked; this function
 * unlocks it. */
void cache_fetch(struct cache_engine *engine, struct kvs_cached *cached,
                 struct kvs_read *read, int64_t now_ms);

/* -- feed.c ---------------------------------------------------------------- */

/* Return the namespace called `name`, creating it if necessary. Returns NULL if
 * there are too many namespaces, or if out of memory. [locked] */
struct kvs_cache_space *cache_feed_find(struct cache_engine *engine,
                                        struct kvs_slice name, int64_t now_ms);

/* Return true if a fetch's result may be cached in `space`. If the namespace
 * isn't followed yet, this tries to start following it at the revision in
 * `header`. [locked] */
bool cache_feed_admits(struct kvs_cache_space *space,
                       const struct kvs_header *header);

/* Free `space` if it is closing and has no active watch or fetch. [locked] */
void cache_feed_settle(struct kvs_cache_space *space);

/* Start the ticker thread, which sends probes and restarts broken watches. */
enum rpcrt_code cache_feeds_start(struct cache_engine *engine,
                                  struct common_error *ret_error);

/* Stop the ticker and all watches, and wait until no fetch, probe or watcher is
 * active. */
void cache_feeds_end(struct cache_engine *engine);

#endif
