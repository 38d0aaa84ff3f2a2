/*
 * A caching engine, which wraps another engine: this server's own store, or a
 * remote server (remote.h).
 *
 * The cache serves single-key reads that allow stale data, and reads of stored
 * values. It forwards all other requests. Whatever age a read allows, it sees
 * every change that was acknowledged through this engine before.
 *
 *   table.c  the hash table, with LRU eviction
 *   cache.c  reads, writes and statistics
 *   fetch.c  cache misses: one fetch serves all readers of a key
 *   feed.c   watches that update the table, and probes that measure its age
 */
#ifndef KV_CACHE_CACHE_H
#define KV_CACHE_CACHE_H

#include "kv/v1/maintenance.pb-c.h"
#include "kv/watch/hub.h"

#define KVS_CACHE_SIZE_MIN (UINT64_C(64) << 10)
/* The most namespaces that are cached at once. Another namespace is cached only
 * after one of these has gone unread for a while. */
#define KVS_CACHE_SPACES_MAX 64u

struct kvs_cache_options {
    uint64_t size_max;     /* the table's size limit in bytes; at least
                              KVS_CACHE_SIZE_MIN */
    bool reject_unwatched; /* While a namespace's watch is broken, reject cache
                              misses instead of fetching them from the store. */
    const char *origin;    /* the address of the server with the store; empty:
                              this server */
};

/*
 * Create a caching engine. The caller closes it after the last request.
 *
 *  inner    the wrapped engine; must outlive the cache
 *  hub      delivers the changes of `inner`; must outlive the cache
 *  options  copied, but `origin` must outlive the cache
 *
 * Returns OK, or RESOURCE_EXHAUSTED if out of memory or threads.
 */
enum rpcrt_code kvs_cache_open(struct kvs_engine *inner, struct kvs_hub *hub,
                               const struct kvs_cache_options *options,
                               struct common_error *ret_error,
                               struct kvs_engine **ret_engine);

/* Stop serving data of the namespace `space` that is older than `header`. Call
 * this after a change that bypassed the caching engine has been
 * acknowledged. */
void kvs_cache_invalidate(struct kvs_engine *cached, struct kvs_slice space,
                          const struct kvs_header *header);

/* Fill in `reply` with the cache's statistics, age and origin. */
void kvs_cache_state(struct kvs_engine *cached, Kv__V1__CacheState *reply);

#endif
