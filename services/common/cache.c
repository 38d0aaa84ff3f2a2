#include "common/cache.h"
#include "core/lock.h"

#include <pthread.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define N_SLOTS 32768u
#define N_WAYS 8u /* the slots in one set */
#define STORE_ID_SIZE 64u

struct entry {
    uint64_t seen;     /* the store's revision when this was cached */
    uint64_t revision; /* revision of the last write; 0: the key doesn't
                          exist */
    size_t key_size;   /* including the terminating zero */
    size_t size;
    uint8_t bytes[]; /* the key, followed by the value */
};

struct common_cache {
    /* The key for hashing. It is random, so that clients can't choose record
     * keys that collide. */
    uint8_t hash_key[crypto_shorthash_KEYBYTES];

    pthread_mutex_t lock; /* guards what follows */
    char store_id[STORE_ID_SIZE];
    uint64_t epoch;
    struct entry *slots[N_SLOTS];
};

struct common_cache *
common_cache_new(void)
{
    struct common_cache *cache = calloc(1, sizeof(*cache));

    if (cache != NULL && pthread_mutex_init(&cache->lock, NULL) != 0) {
        free(cache);
        return NULL;
    }
    if (cache != NULL) {
        crypto_shorthash_keygen(cache->hash_key);
    }
    return cache;
}

/* [locked] */
static void
clear(struct common_cache *cache)
{
    size_t i;

    for (i = 0; i < N_SLOTS; i++) {
        free(cache->slots[i]);
        cache->slots[i] = NULL;
    }
}

void
common_cache_free(struct common_cache *cache)
{
    if (cache != NULL) {
        clear(cache);
        (void)pthread_mutex_destroy(&cache->lock);
        free(cache);
    }
}

/* Return the first of the N_WAYS slots that may hold `key`. */
static struct entry **
set_of(struct common_cache *cache, const char *key)
{
    uint8_t hash[crypto_shorthash_BYTES];
    uint32_t number;

    (void)crypto_shorthash(hash, (const uint8_t *)key, strlen(key),
                           cache->hash_key);
    memcpy(&number, hash, sizeof(number));
    return &cache->slots[(size_t)(number % (N_SLOTS / N_WAYS)) * N_WAYS];
}

static bool
has_key(const struct entry *entry, const char *key)
{
    return entry != NULL && strcmp((const char *)entry->bytes, key) == 0;
}

/* [locked] Return the slot that has `key`. If none has it, return an empty
 * slot, or else the one with the oldest entry. */
static struct entry **
slot_in(struct entry **set, const char *key)
{
    struct entry **spare = set;

    for (size_t i = 0; i < N_WAYS; i++) {
        if (has_key(set[i], key)) {
            return &set[i];
        }
        if (*spare != NULL &&
            (set[i] == NULL || set[i]->seen < (*spare)->seen)) {
            spare = &set[i];
        }
    }
    return spare;
}

/* [locked] */
static void
adopt_store(struct common_cache *cache, const struct common_store_version *at)
{
    RPCRT__HOLDS(&cache->lock);
    if (at->epoch == cache->epoch &&
        strcmp(at->store_id, cache->store_id) == 0) {
        return;
    }
    clear(cache);
    cache->epoch = at->epoch;
    (void)snprintf(cache->store_id, STORE_ID_SIZE, "%s", at->store_id);
}

/* Put `entry` into its slot, unless the slot has a later value for `key`, and
 * free whichever entry loses. With `if_known`, only replace an entry for the
 * same key. If `entry` is NULL, forget the key. */
static void
entry_store(struct common_cache *cache, const struct common_store_version *at,
            const char *key, struct entry *entry, bool if_known)
{
    struct entry **set = set_of(cache, key);
    struct entry **slot;
    struct entry *out = entry;
    bool known;

    if (entry == NULL) {
        common_cache_forget(cache, key);
        return;
    }
    (void)pthread_mutex_lock(&cache->lock);
    adopt_store(cache, at);
    slot = slot_in(set, key);
    known = has_key(*slot, key);
    if (known ? (*slot)->seen <= entry->seen : !if_known) {
        out = *slot;
        *slot = entry;
    }
    (void)pthread_mutex_unlock(&cache->lock);
    free(out);
}

static struct entry *
entry_new(const struct common_store_version *at, const char *key,
          uint64_t revision, const uint8_t *value, size_t size)
{
    size_t key_size = strlen(key) + 1;
    struct entry *entry = malloc(sizeof(*entry) + key_size + size);

    if (entry != NULL) {
        *entry = (struct entry){.seen = at->revision,
                                .revision = revision,
                                .key_size = key_size,
                                .size = size};
        memcpy(entry->bytes, key, key_size);
        if (size > 0) {
            memcpy(entry->bytes + key_size, value, size);
        }
    }
    return entry;
}

void
common_cache_put(struct common_cache *cache,
                 const struct common_store_version *at, const char *key,
                 uint64_t revision, const uint8_t *value, size_t size)
{
    entry_store(cache, at, key,
                size > COMMON_CACHED_MAX
                    ? NULL
                    : entry_new(at, key, revision, value, size),
                false);
}

void
common_cache_put_absent(struct common_cache *cache,
                        const struct common_store_version *at, const char *key)
{
    entry_store(cache, at, key, entry_new(at, key, 0, NULL, 0), true);
}

void
common_cache_forget(struct common_cache *cache, const char *key)
{
    struct entry **set = set_of(cache, key);
    struct entry **slot;
    struct entry *out = NULL;

    (void)pthread_mutex_lock(&cache->lock);
    slot = slot_in(set, key);
    if (has_key(*slot, key)) {
        out = *slot;
        *slot = NULL;
    }
    (void)pthread_mutex_unlock(&cache->lock);
    free(out);
}

bool
common_cache_get(struct common_cache *cache, const char *key,
                 struct common_cached *ret_cached)
{
    struct entry **set = set_of(cache, key);
    struct entry **slot;
    bool known;

    (void)pthread_mutex_lock(&cache->lock);
    slot = slot_in(set, key);
    known = has_key(*slot, key);
    if (known) {
        ret_cached->revision = (*slot)->revision;
        ret_cached->size = (*slot)->size;
        memcpy(ret_cached->value, (*slot)->bytes + (*slot)->key_size,
               (*slot)->size);
    }
    (void)pthread_mutex_unlock(&cache->lock);
    return known;
}
