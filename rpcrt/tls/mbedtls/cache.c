/*
 * The cache of TLS sessions; see cache.h. "[locked]" means that the caller
 * holds cache->lock.
 */
#include "tls/mbedtls/cache.h"

#include "core/alloc.h"

#include <mbedtls/platform_util.h>
#include <string.h>

/* A session and its parts in one block. */
struct entry {
    struct rpcrt__tls_session session;
    struct rpcrt__idnode by_key;
    struct rpcrt__list by_age;
    size_t size; /* size of the whole block, in bytes */
    uint8_t parts[];
};

/* Copy a session into a new entry. Returns NULL if out of memory. The parts fit
 * into a handshake, so their total size can't overflow. */
static struct entry *
entry_new(const struct rpcrt__tls_session *session)
{
    size_t size = sizeof(struct entry);
    struct entry *entry;
    uint8_t *to;

    for (size_t i = 0; i < RPCRT__TLS_PARTS; i++) {
        size += session->parts[i].size;
    }
    entry = rpcrt__alloc(size);
    if (entry == NULL) {
        return NULL;
    }
    entry->session = *session;
    entry->size = size;
    to = entry->parts;
    for (size_t i = 0; i < RPCRT__TLS_PARTS; i++) {
        struct rpcrt__tls_bytes *part = &entry->session.parts[i];

        if (part->size > 0) {
            memcpy(to, part->bytes, part->size);
        }
        part->bytes = to;
        to += part->size;
    }
    return entry;
}

void
rpcrt__tls_session_free(struct rpcrt__tls_session *session)
{
    if (session != NULL) {
        struct entry *entry = RPCRT__ELEMENT(session, struct entry, session);

        mbedtls_platform_zeroize(entry, entry->size);
        rpcrt__free(entry);
    }
}

static uint64_t
id_of(const uint8_t key[RPCRT__TLS_KEY_SIZE])
{
    uint64_t id;

    memcpy(&id, key, sizeof id);
    return id;
}

/* Return the entry whose key has the same first 8 bytes as `key`, or NULL.
 * [locked] */
static struct entry *
find(struct rpcrt__tls_cache *cache, const uint8_t key[RPCRT__TLS_KEY_SIZE])
{
    struct rpcrt__idnode *node = rpcrt__idmap_find(&cache->by_key, id_of(key));

    return node != NULL ? RPCRT__ELEMENT(node, struct entry, by_key) : NULL;
}

/* Remove and free an entry. NULL does nothing. [locked] */
static void
evict(struct rpcrt__tls_cache *cache, struct entry *entry)
{
    if (entry != NULL) {
        (void)rpcrt__idmap_remove(&cache->by_key, entry->by_key.id);
        rpcrt__list_remove(&entry->by_age);
        cache->size -= entry->size;
        rpcrt__tls_session_free(&entry->session);
    }
}

/* Evict the oldest entries until the oldest one left hasn't expired, and the
 * cache is within its size limit. [locked] */
static void
trim(struct rpcrt__tls_cache *cache, uint64_t now_ns)
{
    RPCRT__EACH(struct entry, entry, by_age, &cache->by_age)
    {
        if (now_ns < entry->session.expires_ns &&
            cache->size <= RPCRT__TLS_CACHE_SIZE_MAX) {
            break;
        }
        evict(cache, entry);
    }
}

void
rpcrt__tls_cache_init(struct rpcrt__tls_cache *cache)
{
    (void)pthread_mutex_init(&cache->lock, NULL);
    rpcrt__idmap_init(&cache->by_key);
    rpcrt__list_init(&cache->by_age);
    cache->size = 0;
    cache->epoch = 0;
}

void
rpcrt__tls_cache_clear(struct rpcrt__tls_cache *cache)
{
    (void)pthread_mutex_lock(&cache->lock);
    trim(cache, UINT64_MAX);
    cache->epoch++;
    (void)pthread_mutex_unlock(&cache->lock);
}

unsigned
rpcrt__tls_cache_epoch(struct rpcrt__tls_cache *cache)
{
    unsigned epoch;

    (void)pthread_mutex_lock(&cache->lock);
    epoch = cache->epoch;
    (void)pthread_mutex_unlock(&cache->lock);
    return epoch;
}

void
rpcrt__tls_cache_fini(struct rpcrt__tls_cache *cache)
{
    rpcrt__tls_cache_clear(cache);
    rpcrt__idmap_fini(&cache->by_key);
    (void)pthread_mutex_destroy(&cache->lock);
}

bool
rpcrt__tls_cache_put(struct rpcrt__tls_cache *cache,
                     const struct rpcrt__tls_session *session, uint64_t now_ns)
{
    struct entry *entry = entry_new(session);

    if (entry == NULL) {
        return false;
    }
    (void)pthread_mutex_lock(&cache->lock);
    if (session->epoch != cache->epoch) {
        (void)pthread_mutex_unlock(&cache->lock);
        rpcrt__tls_session_free(&entry->session);
        return false;
    }
    evict(cache, find(cache, session->key));
    rpcrt__idmap_add(&cache->by_key, &entry->by_key, id_of(session->key));
    rpcrt__list_append(&cache->by_age, &entry->by_age);
    cache->size += entry->size;
    trim(cache, now_ns);
    (void)pthread_mutex_unlock(&cache->lock);
    return true;
}

struct rpcrt__tls_session *
rpcrt__tls_cache_get(struct rpcrt__tls_cache *cache,
                     const uint8_t key[RPCRT__TLS_KEY_SIZE], uint64_t now_ns)
{
    struct entry *copy = NULL;
    const struct entry *entry;

    (void)pthread_mutex_lock(&cache->lock);
    entry = find(cache, key);
    if (entry != NULL && now_ns < entry->session.expires_ns &&
        memcmp(entry->session.key, key, RPCRT__TLS_KEY_SIZE) == 0) {
        copy = entry_new(&entry->session);
    }
    (void)pthread_mutex_unlock(&cache->lock);
    return copy != NULL ? &copy->session : NULL;
}

void
rpcrt__tls_cache_remove(struct rpcrt__tls_cache *cache,
                        const uint8_t key[RPCRT__TLS_KEY_SIZE])
{
    (void)pthread_mutex_lock(&cache->lock);
    evict(cache, find(cache, key));
    (void)pthread_mutex_unlock(&cache->lock);
}
