/*
 * The cache's table: finds, stores and evicts keys.
 */
#include "kv/cache/inner.h"

#include <sodium.h>
#include <stdlib.h>

/* The allocator's estimated overhead for each block. */
#define BLOCK_BYTES 16u
/* The table has one hash bucket for this many bytes of its size limit. */
#define BYTES_PER_BUCKET 512u
/* A value larger than 1/VALUE_PART of the table's size limit isn't cached,
 * because it would evict too many other keys. */
#define VALUE_PART 4u

static uint64_t
later(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* -- slots ----------------------------------------------------------------- */

static struct kvs_cached **
bucket_of(const struct kvs_cache *cache, struct kvs_slice key)
{
    return &cache->buckets[kvs_hash(cache->secret, key) % cache->n_buckets];
}

static struct kvs_cached *
key_find(const struct kvs_cache *cache, struct kvs_slice key)
{
    struct kvs_cached *cached = *bucket_of(cache, key);

    while (cached != NULL && !kvs_slice_equal(cached->entry.key, key)) {
        cached = cached->next;
    }
    return cached;
}

/* Free a slot's value, and mark the key's state as unknown. */
static void
value_drop(struct kvs_cache *cache, struct kvs_cached *cached)
{
    union {
        const uint8_t *in;
        void *out;
    } bytes = {cached->entry.value.data};

    if (bytes.in != NULL) {
        cache->counts.size -= cached->entry.value.size + BLOCK_BYTES;
        free(bytes.out);
        cached->entry.value = (struct kvs_slice){NULL, 0};
    }
    cached->known = KVS_KNOWN_NOTHING;
}

static void
key_drop(struct kvs_cache *cache, struct kvs_cached *cached)
{
    struct kvs_cached **link = bucket_of(cache, cached->entry.key);

    while (*link != cached) {
        link = &(*link)->next;
    }
    *link = cached->next;
    value_drop(cache, cached);
    kvs_list_remove(&cached->used);
    kvs_list_remove(&cached->list_node);
    cache->counts.size -=
        sizeof(*cached) + cached->entry.key.size + BLOCK_BYTES;
    cache->counts.entries--;
    free(cached);
}

/* Evict the least recently read keys that aren't held, until the table is
 * within its size limit. */
static void
evict(struct kvs_cache *cache)
{
    KVS_LIST_EACH(struct kvs_cached, cached, used, &cache->used)
    {
        if (cache->counts.size <= cache->counts.size_max) {
            return;
        }
        if (cached->n_held == 0) {
            key_drop(cache, cached);
            cache->counts.evicted++;
        }
    }
}

/* Set a slot to the key's state at `revision`. A NULL `entry`, or version 0,
 * means that the key is absent. If the value is too large or memory is short,
 * only the revision is recorded. */
static void
key_set(struct kvs_cache *cache, struct kvs_cached *cached,
        const struct kvs_entry *entry, uint64_t revision)
{
    struct kvs_slice key = cached->entry.key;
    uint8_t *value = NULL;

    value_drop(cache, cached);
    cached->revision = revision;
    if (entry == NULL || entry->version == 0) {
        cached->known = KVS_KNOWN_ABSENT;
        return;
    }
    if (entry->value.size <= cache->counts.size_max / VALUE_PART) {
        value = malloc(entry->value.size + 1);
    }
    if (value == NULL) {
        return;
    }
    if (entry->value.size > 0) {
        memcpy(value, entry->value.data, entry->value.size);
    }
    cached->entry = *entry;
    cached->entry.key = key;
    cached->entry.value.data = value;
    cached->entry.next = NULL;
    cached->known = KVS_KNOWN_VALUE;
    cache->counts.size += entry->value.size + BLOCK_BYTES;
}

/* -- the table ------------------------------------------------------------- */

bool
kvs_cache_init(struct kvs_cache *cache, uint64_t size_max)
{
    *cache = (struct kvs_cache){.counts = KV__V1__CACHE_STATE__INIT};
    cache->counts.size_max = size_max;
    cache->n_buckets = (size_t)(size_max / BYTES_PER_BUCKET) + 1;
    cache->buckets = calloc(cache->n_buckets, sizeof(struct kvs_cached *));
    cache->counts.size = cache->n_buckets * sizeof(struct kvs_cached *);
    kvs_list_init(&cache->used);
    kvs_list_init(&cache->spaces);
    randombytes_buf(cache->secret, sizeof(cache->secret));
    return cache->buckets != NULL;
}

void
kvs_cache_fini(struct kvs_cache *cache)
{
    free(cache->buckets);
    cache->buckets = NULL;
}

/* -- namespaces ------------------------------------------------------------ */

void
kvs_cache_add(struct kvs_cache *cache, struct kvs_cache_space *space,
              struct kvs_slice name)
{
    space->name = name;
    kvs_list_init(&space->keys);
    kvs_list_append(&cache->spaces, &space->list_node);
    cache->n_spaces++;
}

struct kvs_cache_space *
kvs_cache_space_find(const struct kvs_cache *cache, struct kvs_slice name)
{
    KVS_LIST_EACH(struct kvs_cache_space, space, list_node, &cache->spaces)
    {
        if (kvs_slice_equal(space->name, name)) {
            return space;
        }
    }
    return NULL;
}

void
kvs_cache_remove(struct kvs_cache *cache, struct kvs_cache_space *space)
{
    struct kvs_list_node *link;

    while ((link = kvs_list_first(&space->keys)) != NULL) {
        key_drop(cache, KVS_LIST_ITEM(link, struct kvs_cached, list_node));
    }
    kvs_list_remove(&space->list_node);
    cache->n_spaces--;
}

void
kvs_cache_forget_from(struct kvs_cache *cache, struct kvs_cache_space *space,
                      uint64_t revision)
{
    KVS_LIST_EACH(struct kvs_cached, cached, list_node, &space->keys)
    {
        if (cached->revision < revision) {
            continue;
        }
        if (cached->n_held == 0) {
            key_drop(cache, cached);
        } else {
            value_drop(cache, cached);
            cached->revision = 0;
            /* The running fetch may be older than an acknowledged change. */
            cached->floor = cache->written;
        }
    }
}

void
kvs_cache_forget(struct kvs_cache *cache, struct kvs_cache_space *space)
{
    kvs_cache_forget_from(cache, space, 0);
    space->following = false;
    space->position = 0;
    space->floor = 0;
    space->fresh_ms = 0;
    space->probe_ms = 0;
}

bool
kvs_cache_check(struct kvs_cache *cache, const struct kvs_header *header)
{
    struct kvs_header *history = &cache->history;
    bool same = strcmp(header->store_id, history->store_id) == 0;

    if (same && header->epoch < history->epoch) {
        return false;
    }
    if (same && header->epoch == history->epoch) {
        if (header->revision > history->revision) {
            history->revision = header->revision;
        }
        return true;
    }
    kvs_cache_restart(cache, header);
    return true;
}

void
kvs_cache_restart(struct kvs_cache *cache, const struct kvs_header *header)
{
    cache->history = *header;
    cache->written = 0;
    KVS_LIST_EACH(struct kvs_cache_space, space, list_node, &cache->spaces)
    {
        kvs_cache_forget(cache, space);
    }
}

void
kvs_cache_follow(struct kvs_cache_space *space, uint64_t revision)
{
    space->following = true;
    space->run_id = 0;
    space->start_revision = revision;
    space->position = revision;
}

void
kvs_cache_apply(struct kvs_cache *cache, struct kvs_cache_space *space,
                const struct kvs_watch_update *update)
{
    const struct kvs_entry *change;

    for (change = update->changes; change != NULL; change = change->next) {
        struct kvs_cached *cached = key_find(cache, change->key);

        if (cached != NULL && change->mod_revision > cached->revision) {
            key_set(cache, cached, change, change->mod_revision);
            cache->counts.invalidated++;
        }
    }
    evict(cache);
    if (update->header.revision >= space->position) {
        space->position = update->header.revision;
        space->run_id = update->run_id;
    }
    if (space->probe_ms != 0 && space->position >= space->probe_revision) {
        space->fresh_ms = space->probe_ms;
        space->probe_ms = 0;
    }
}

void
kvs_cache_probe(struct kvs_cache_space *space, int64_t fresh_ms,
                uint64_t revision)
{
    if (!space->following || fresh_ms <= space->fresh_ms) {
        return;
    }
    if (space->position >= revision) {
        space->fresh_ms = fresh_ms;
        space->probe_ms = 0;
    } else if (space->probe_ms == 0) {
        /* Only the first pending probe is kept. If later probes replaced it,
         * the position might never catch up. */
        space->probe_ms = fresh_ms;
        space->probe_revision = revision;
    }
}

/* -- keys ------------------------------------------------------------------ */

struct kvs_cached *
kvs_cache_find(struct kvs_cache *cache, struct kvs_slice key)
{
    struct kvs_cached *cached = key_find(cache, key);

    if (cached != NULL) {
        kvs_list_remove(&cached->used);
        kvs_list_append(&cache->used, &cached->used);
    }
    return cached;
}

struct kvs_cached *
kvs_cache_make(struct kvs_cache *cache, struct kvs_cache_space *space,
               struct kvs_slice key)
{
    struct kvs_cached **bucket = bucket_of(cache, key);
    struct kvs_cached *cached = calloc(1, sizeof(*cached) + key.size);

    if (cached == NULL) {
        return NULL;
    }
    memcpy(cached->key, key.data, key.size);
    cached->entry.key = (struct kvs_slice){cached->key, key.size};
    cached->space = space;
    /* Any change acknowledged so far may have been to this key. */
    cached->floor = cache->written;
    cached->next = *bucket;
    *bucket = cached;
    kvs_list_append(&cache->used, &cached->used);
    kvs_list_append(&space->keys, &cached->list_node);
    cache->counts.size += sizeof(*cached) + key.size + BLOCK_BYTES;
    cache->counts.entries++;
    cached->n_held++;
    evict(cache);
    cached->n_held--;
    return cached;
}

bool
kvs_cache_can_serve(const struct kvs_cache *cache,
                    const struct kvs_cached *cached, uint32_t max_age_ms,
                    int64_t now_ms, struct kvs_header *ret_header)
{
    const struct kvs_cache_space *space = cached->space;
    uint64_t revision = later(cached->revision, space->position);

    uint32_t age_ms = kvs_age(
        cached->fresh_ms > space->fresh_ms ? cached->fresh_ms : space->fresh_ms,
        now_ms);
    /* Values in the namespace with the empty name never change. So they are
     * valid at any age, unless an operator has deleted them through this
     * server. */
    bool fixed = space->name.size == 0 && cached->known == KVS_KNOWN_VALUE &&
                 cached->revision >= cached->floor;

    if (cached->known == KVS_KNOWN_NOTHING ||
        (!fixed && (age_ms > max_age_ms ||
                    revision < later(cached->floor, space->floor)))) {
        return false;
    }
    *ret_header = cache->history;
    ret_header->revision = revision;
    ret_header->stale = true;
    ret_header->age_ms = age_ms;
    ret_header->behind = cache->history.revision > revision
                             ? cache->history.revision - revision
                             : 0;
    return true;
}

void
kvs_cache_fetch_begin(struct kvs_cached *cached, int64_t now_ms,
                      struct kvs_cache_fetched *ret_fetched)
{
    cached->n_held++;
    *ret_fetched = (struct kvs_cache_fetched){.since = cached->space->position,
                                              .fresh_ms = now_ms};
}

void
kvs_cache_release(struct kvs_cache *cache, struct kvs_cached *cached)
{
    cached->n_held--;
    evict(cache);
}

void
kvs_cache_fill(struct kvs_cache *cache, struct kvs_cached *cached,
               const struct kvs_cache_fetched *fetched)
{
    const struct kvs_cache_space *space = cached->space;
    /* An older result is discarded, because the watcher may have delivered
     * later changes before the key had a slot, or during the fetch. */
    bool is_kept = fetched->revision >= fetched->since &&
                   fetched->revision >= space->start_revision &&
                   fetched->revision >= cached->revision;

    /* The newer cached state reflects every change that a discarded result
     * does. But after a broken watch, they may belong to different histories. */
    if ((is_kept || !space->resuming) && fetched->fresh_ms > cached->fresh_ms) {
        cached->fresh_ms = fetched->fresh_ms;
    }
    if (is_kept) {
        key_set(cache, cached, fetched->entry, fetched->revision);
        evict(cache);
    }
}

void
kvs_cache_raise(struct kvs_cache *cache, struct kvs_slice key,
                uint64_t revision)
{
    struct kvs_cached *cached = key_find(cache, key);

    cache->written = later(cache->written, revision);
    if (cached != NULL) {
        cached->floor = later(cached->floor, revision);
    }
}

void
kvs_cache_raise_all(struct kvs_cache *cache, struct kvs_slice name,
                    uint64_t revision)
{
    struct kvs_cache_space *space = kvs_cache_space_find(cache, name);

    cache->written = later(cache->written, revision);
    if (space != NULL) {
        space->floor = later(space->floor, revision);
    }
}
