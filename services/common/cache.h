/*
 * A cache of records as this process last saw them. Other processes may change
 * a record at any time, so a cached value is only an assumption until a commit
 * has checked it (store.h).
 *
 * The cache is set-associative: each key hashes to a set of a few slots, and a
 * new key replaces the oldest entry if the set is full. The size is therefore
 * bounded, no cleanup is needed, and keys in use rarely evict each other.
 */
#ifndef SERVICES_COMMON_CACHE_H
#define SERVICES_COMMON_CACHE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The size of the largest value that is cached, in bytes. */
#define COMMON_CACHED_MAX 1024u

struct common_cache;

/* A copy of a cached value. */
struct common_cached {
    uint64_t revision; /* revision of the last write; 0: the key doesn't
                          exist */
    size_t size;
    uint8_t value[COMMON_CACHED_MAX];
};

/* Identifies the state of a store at the time of a read or commit. */
struct common_store_version {
    const char *store_id;
    uint64_t epoch;
    uint64_t revision;
};

/* Create an empty cache. Returns NULL if out of memory. */
struct common_cache *common_cache_new(void);
/* Free `cache`, which may be NULL. */
void common_cache_free(struct common_cache *cache);

/* Any thread may call the following functions. */

/* Cache the value that `key` had at version `at`, unless the cache has a later
 * value for it. If `at` names a different store or epoch than before, the cache
 * is cleared first. A value above COMMON_CACHED_MAX only removes the key from
 * the cache. */
void common_cache_put(struct common_cache *cache,
                      const struct common_store_version *at, const char *key,
                      uint64_t revision, const uint8_t *value, size_t size);

/* Record that `key` didn't exist at version `at`, but only if the key is
 * already cached: most deleted keys are never read again. */
void common_cache_put_absent(struct common_cache *cache,
                             const struct common_store_version *at,
                             const char *key);

void common_cache_forget(struct common_cache *cache, const char *key);

/* Copy the cached value of `key` to `ret_cached`. Returns false if the key
 * isn't cached. */
bool common_cache_get(struct common_cache *cache, const char *key,
                      struct common_cached *ret_cached);

#endif
