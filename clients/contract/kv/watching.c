/*
 * The model is a hash table of keys. A deleted key stays in the table, with
 * version 0.
 */
#include "contract/kv/watching.h"

#include <rpcrt/fnv.inc>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The model's state for one key. The entry remains after the key is deleted. */
struct watching_key {
    struct watching_key *next;
    uint64_t create_revision;
    uint64_t mod_revision;
    uint64_t version; /* 0 if the key doesn't exist */
    uint64_t value_hash;
    bool seen; /* the current comparison found the key in the store */
    size_t size;
    uint8_t bytes[];
};

static bool wrong(struct watching *watching, const char *format, ...)
    RPCRT_PRINTF(2, 3);

static bool
wrong(struct watching *watching, const char *format, ...)
{
    va_list args;

    if (watching->wrong[0] == '\0') {
        va_start(args, format);
        (void)vsnprintf(watching->wrong, sizeof(watching->wrong), format, args);
        va_end(args);
    }
    return false;
}

/* -- the model ------------------------------------------------------------- */

static uint64_t
hash_of(const ProtobufCBinaryData *bytes)
{
    return rpcrt__fnv64(RPCRT__FNV64_START, bytes->data, bytes->len);
}

/* Return the model's entry for a key, adding an entry with version 0 if there
 * is none. Returns NULL if out of memory. */
static struct watching_key *
key_find(struct watching *watching, const ProtobufCBinaryData *bytes)
{
    struct watching_key **link =
        &watching->keys[hash_of(bytes) % WATCHING_BUCKETS];

    while (*link != NULL &&
           ((*link)->size != bytes->len ||
            memcmp((*link)->bytes, bytes->data, bytes->len) != 0)) {
        link = &(*link)->next;
    }
    if (*link == NULL) {
        *link = calloc(1, sizeof(**link) + bytes->len);
        if (*link != NULL) {
            (*link)->size = bytes->len;
            memcpy((*link)->bytes, bytes->data, bytes->len);
        }
    }
    return *link;
}

static void
key_set(struct watching_key *key, const Kv__V1__KeyValue *entry)
{
    key->create_revision = entry->create_revision;
    key->mod_revision = entry->mod_revision;
    key->version = entry->version;
    key->value_hash = hash_of(&entry->value);
}

void
watching_reset(struct watching *watching)
{
    size_t i;

    for (i = 0; i < WATCHING_BUCKETS; i++) {
        while (watching->keys[i] != NULL) {
            struct watching_key *next = watching->keys[i]->next;

            free(watching->keys[i]);
            watching->keys[i] = next;
        }
    }
    watching->revision = 0;
    watching->epoch = 0;
    watching->store_id[0] = '\0';
}

/* -- the state of the store ------------------------------------------------ */

typedef bool entry_fn(struct watching *watching, const Kv__V1__KeyValue *entry);

/* Read the interval page by page at `revision`, and pass each entry to `fn`. A
 * `revision` of 0 reads the latest, and makes it the model's revision. Returns
 * a failed Range's status, INTERNAL for a malformed page, or OK. */
static enum rpcrt_code
pages_read(struct watching *watching, struct rpcrt_call *call,
           uint64_t revision, entry_fn *fn)
{
    Kv__V1__RangeRequest request = KV__V1__RANGE_REQUEST__INIT;
    const Kv__V1__RangeReply *reply;
    uint8_t bound[512];
    enum rpcrt_code code;
    size_t i;

    request.key = watching->key;
    request.end = watching->end;
    request.revision = revision;
    do {
        code = kv_range(call, &request, &reply);
        if (code != RPCRT_OK) {
            return code;
        }
        if (reply->header == NULL) {
            (void)wrong(watching, "a page without a header");
            return RPCRT_INTERNAL;
        }
        if (request.revision == 0) {
            (void)snprintf(watching->store_id, sizeof(watching->store_id), "%s",
                           reply->header->store_id);
            watching->epoch = reply->header->epoch;
            watching->revision = reply->header->revision;
            request.revision = watching->revision;
        }
        for (i = 0; i < reply->n_entries && fn(watching, reply->entries[i]);
             i++) {
            request.key = reply->entries[i]->key;
        }
        if (reply->more &&
            (reply->n_entries == 0 || request.key.len >= sizeof(bound))) {
            (void)wrong(watching, "a page that nothing can come behind");
            return RPCRT_INTERNAL;
        }
        if (reply->more) {
            memcpy(bound, request.key.data, request.key.len);
            bound[request.key.len] = 0;
            request.key = (ProtobufCBinaryData){request.key.len + 1, bound};
        }
    } while (reply->more && watching->wrong[0] == '\0');
    return RPCRT_OK;
}

static bool
entry_keep(struct watching *watching, const Kv__V1__KeyValue *entry)
{
    struct watching_key *key = key_find(watching, &entry->key);

    if (key == NULL) {
        return wrong(watching, "no memory");
    }
    key_set(key, entry);
    return true;
}

enum rpcrt_code
watching_read(struct watching *watching, struct rpcrt_call *call)
{
    watching_reset(watching);
    return pages_read(watching, call, 0, entry_keep);
}

static bool
entry_compare(struct watching *watching, const Kv__V1__KeyValue *entry)
{
    struct watching_key *key = key_find(watching, &entry->key);

    if (key == NULL) {
        return wrong(watching, "no memory");
    }
    if (key->version != entry->version ||
        key->create_revision != entry->create_revision ||
        key->mod_revision != entry->mod_revision ||
        key->value_hash != hash_of(&entry->value)) {
        return wrong(watching,
                     "at revision %llu '%.*s' has version %llu of revision "
                     "%llu, the watch had %llu of %llu",
                     (unsigned long long)watching->revision,
                     (int)entry->key.len, (const char *)entry->key.data,
                     (unsigned long long)entry->version,
                     (unsigned long long)entry->mod_revision,
                     (unsigned long long)key->version,
                     (unsigned long long)key->mod_revision);
    }
    key->seen = true;
    return true;
}

enum rpcrt_code
watching_compare(struct watching *watching, struct rpcrt_call *call)
{
    enum rpcrt_code code =
        watching->revision == 0
            ? RPCRT_OK
            : pages_read(watching, call, watching->revision, entry_compare);
    struct watching_key *key;
    size_t i;

    for (i = 0; i < WATCHING_BUCKETS; i++) {
        for (key = watching->keys[i]; key != NULL; key = key->next) {
            if (code == RPCRT_OK && key->version > 0 && !key->seen) {
                (void)wrong(watching,
                            "at revision %llu '%.*s' is gone, and the watch "
                            "had no deletion",
                            (unsigned long long)watching->revision,
                            (int)key->size, (const char *)key->bytes);
            }
            key->seen = false;
        }
    }
    return code;
}

/* -- changes --------------------------------------------------------------- */

/* Return true if `change` is a valid next change for `key` in the model. */
static bool
change_fits(const struct watching_key *key, const Kv__V1__KeyValue *change)
{
    if (change->version == 0) {
        return key->version > 0;
    }
    return change->version == key->version + 1 &&
           change->create_revision == (key->version == 0
                                           ? change->mod_revision
                                           : key->create_revision);
}

static bool
change_apply(struct watching *watching, const Kv__V1__KeyValue *change,
             uint64_t last, uint64_t upto)
{
    struct watching_key *key = key_find(watching, &change->key);
    unsigned long long revision = change->mod_revision;

    if (key == NULL) {
        return wrong(watching, "no memory");
    }
    if (revision <= watching->revision || revision < last || revision > upto) {
        return wrong(watching,
                     "a change of revision %llu after %llu, in a reply that "
                     "follows %llu and ends with %llu",
                     revision, (unsigned long long)last,
                     (unsigned long long)watching->revision,
                     (unsigned long long)upto);
    }
    if (watching->gapless && revision > last + 1) {
        return wrong(watching, "nothing of the revisions between %llu and %llu",
                     (unsigned long long)last, revision);
    }
    if (!change_fits(key, change)) {
        return wrong(watching,
                     "'%.*s' has version %llu at revision %llu, it had %llu at "
                     "%llu: something is missing",
                     (int)key->size, (const char *)key->bytes,
                     (unsigned long long)change->version, revision,
                     (unsigned long long)key->version,
                     (unsigned long long)key->mod_revision);
    }
    key_set(key, change);
    watching->n_changes++;
    return true;
}

static bool
reply_check(struct watching *watching, const Kv__V1__WatchReply *reply)
{
    const Kv__V1__Header *header = reply->header;
    uint64_t last = watching->revision;
    size_t i;

    if (header == NULL || header->revision < watching->revision ||
        header->epoch < watching->epoch ||
        strcmp(header->store_id, watching->store_id) != 0) {
        return wrong(watching, "a reply of an earlier state, or another store");
    }
    for (i = 0; i < reply->n_changes; i++) {
        if (!change_apply(watching, reply->changes[i], last,
                          header->revision)) {
            return false;
        }
        last = reply->changes[i]->mod_revision;
    }
    if (watching->gapless && last != header->revision) {
        return wrong(watching, "nothing of the revisions between %llu and %llu",
                     (unsigned long long)last,
                     (unsigned long long)header->revision);
    }
    watching->revision = header->revision;
    watching->epoch = header->epoch;
    return true;
}

void
watching_open(const struct watching *watching, struct rpcrt_call *call)
{
    Kv__V1__WatchRequest request = KV__V1__WATCH_REQUEST__INIT;

    request.key = watching->key;
    request.end = watching->end;
    request.revision = watching->revision + 1;
    request.store_id = watching->store_id;
    request.epoch = watching->epoch;
    request.progress_ms = watching->progress_ms;
    kv_watch_open(call, &request);
}

bool
watching_next(struct watching *watching, struct rpcrt_call *call)
{
    const Kv__V1__WatchReply *reply;

    return kv_watch_next(call, &reply) && reply_check(watching, reply);
}

bool
watching_until(struct watching *watching, struct rpcrt_call *call,
               uint64_t revision)
{
    while (watching->revision < revision) {
        if (!watching_next(watching, call)) {
            return false;
        }
    }
    return true;
}
