/*
 * The memory engine: all versions of all keys, under one lock. An ordered map
 * leads from each key to its versions, newest first. The versions are also
 * linked in revision order, for watches and for pruning old history. Nothing
 * survives the process, so each start creates a new store.
 */
#include "kv/store/engine.h"
#include "kv/store/plan.h"
#include "kv/store/skiplist.h"

#include <pthread.h>
#include <stdlib.h>

#define SIZE_MAX_DEFAULT (UINT64_C(1) << 30)
#define SIZE_MAX_MIN (UINT64_C(4) << 20)
/* An eighth of the size limit, up to this many bytes, is reserved for
 * deletions. */
#define RESERVE_MAX (UINT64_C(64) << 20)

/* -- versions -------------------------------------------------------------- */

#define FIRSTS_MIN 64u

/* One version of a key; `data` is its value. */
struct version {
    struct version *older; /* previous version of the same key */
    struct version *newer;
    struct version *next_log; /* next version in revision order */
    struct kvs_skipnode *node;
    uint64_t create_revision;
    uint64_t mod_revision;
    uint64_t version; /* 0: the key is deleted */
    uint64_t lease;
    size_t value_size;
    uint8_t data[];
};

struct versions {
    struct kvs_view view;     /* the view that plans read; must be first */
    uint64_t size;            /* bytes allocated for versions and key nodes */
    struct kvs_skiplist keys; /* maps each key to its newest struct version */
    /* The result of the last lookup, or NULL. It is cached because a key is
     * usually read and then changed. */
    struct kvs_skipnode *found;
    /* The nodes of the prefetched keys that exist, in request order.
     * `prefetched_at` is the index of the next one to be used. */
    struct kvs_skipnode *prefetched[KVS_PREFETCH_MAX];
    size_t n_prefetched;
    size_t prefetched_at;
    struct version *log; /* versions newer than the oldest revision */
    struct version **log_tail;
    /* The first version of each revision in `log`, indexed by the revision's
     * low bits. */
    struct version **firsts;
    size_t n_firsts; /* a power of two */
};

static void
versions_fini(struct versions *versions)
{
    struct kvs_skipnode *node = versions->keys.first[0];

    for (; node != NULL; node = node->next[0]) {
        struct version *version = node->value;

        while (version != NULL) {
            struct version *older = version->older;

            free(version);
            version = older;
        }
    }
    kvs_skiplist_fini(&versions->keys);
    free(versions->firsts);
}

static uint64_t
version_size(const struct version *version)
{
    return sizeof(*version) + version->value_size;
}

/* Return an upper bound on the memory for `n_changes` changes that have `bytes`
 * of keys and values. */
static uint64_t
versions_bytes(size_t n_changes, size_t bytes)
{
    return bytes +
           n_changes * (sizeof(struct version) + sizeof(struct kvs_skipnode) +
                        KVS_SKIPLIST_LEVELS_MAX * sizeof(void *));
}

/* -- reading --------------------------------------------------------------- */

static struct kvs_entry
entry_of(const struct version *version)
{
    return (struct kvs_entry){
        .key = version->node->key,
        .value = {version->data, version->value_size},
        .create_revision = version->create_revision,
        .mod_revision = version->mod_revision,
        .version = version->version,
        .lease = version->lease,
    };
}

static bool
has_key(const struct kvs_skipnode *node, struct kvs_slice key)
{
    return node != NULL && kvs_slice_equal(node->key, key);
}

static struct kvs_skipnode *
find(struct versions *versions, struct kvs_slice key)
{
    if (has_key(versions->found, key)) {
        return versions->found;
    }
    if (versions->prefetched_at < versions->n_prefetched &&
        has_key(versions->prefetched[versions->prefetched_at], key)) {
        versions->found = versions->prefetched[versions->prefetched_at++];
    } else {
        versions->found = kvs_skiplist_find(&versions->keys, key);
    }
    return versions->found;
}

/* Get the latest version of a key. Returns false if the key doesn't exist. */
static bool
versions_get(struct versions *versions, struct kvs_slice key,
             struct kvs_entry *ret_entry)
{
    const struct kvs_skipnode *node = find(versions, key);
    const struct version *latest = node == NULL ? NULL : node->value;

    if (latest == NULL || latest->version == 0) {
        return false;
    }
    *ret_entry = entry_of(latest);
    return true;
}

/* Visit a key's version at the scan's revision, if the key existed then.
 * Returns false to stop the scan. */
static bool
visit_node(const struct kvs_skipnode *node, const struct kvs_scan *scan)
{
    const struct version *version = node->value;
    struct kvs_entry entry;

    while (version != NULL && version->mod_revision > scan->revision) {
        version = version->older;
    }
    if (version == NULL || version->version == 0) {
        return true;
    }
    entry = entry_of(version);
    return scan->visit(scan->arg, &entry);
}

static enum rpcrt_code
view_scan(struct kvs_view *view, const struct kvs_scan *scan,
          struct common_error *ret_error)
{
    struct versions *versions = (struct versions *)(void *)view;
    const struct kvs_span *span = &scan->span;
    struct kvs_skiplist *keys = &versions->keys;
    const struct kvs_skipnode *node;

    (void)ret_error;
    if (span->one) {
        node = find(versions, span->first);
        if (node != NULL) {
            (void)visit_node(node, scan);
        }
    } else if (scan->reverse) {
        node = kvs_skiplist_find_before(keys, span->end);
        while (node != NULL && kvs_slice_compare(node->key, span->first) >= 0 &&
               visit_node(node, scan)) {
            node = node->prev;
        }
    } else {
        node = kvs_skiplist_find_from(keys, span->first);
        while (node != NULL && kvs_slice_compare(node->key, span->end) < 0 &&
               visit_node(node, scan)) {
            node = node->next[0];
        }
    }
    return RPCRT_OK;
}

/* Initialise an empty store. Returns false if out of memory. */
static bool
versions_init(struct versions *versions)
{
    *versions =
        (struct versions){.view.scan = view_scan, .n_firsts = FIRSTS_MIN};
    versions->log_tail = &versions->log;
    versions->firsts = calloc(FIRSTS_MIN, sizeof(struct version *));
    if (versions->firsts == NULL || !kvs_skiplist_init(&versions->keys)) {
        free(versions->firsts);
        versions->firsts = NULL;
        return false;
    }
    return true;
}

static struct version **
first_of(const struct versions *versions, uint64_t revision)
{
    return &versions->firsts[revision & (versions->n_firsts - 1)];
}

/* Visit the changes after `log->after`, which must be a readable revision. See
 * kvs_engine_log(). */
static void
versions_log(const struct versions *versions, struct kvs_log *log)
{
    const struct version *version = log->after < versions->view.header.revision
                                        ? *first_of(versions, log->after + 1)
                                        : NULL;
    size_t bytes = 0;

    while (version != NULL) {
        struct kvs_entry entry = entry_of(version);

        if (!log->visit(log->arg, &entry)) {
            return;
        }
        bytes += entry.key.size + entry.value.size;
        version = version->next_log;
        if (version == NULL || version->mod_revision != entry.mod_revision) {
            log->upto = entry.mod_revision;
            if (bytes >= log->bytes_max) {
                return;
            }
        }
    }
}

/* Audit the next part. Memory has no checksums, so this only counts versions
 * and bytes. */
static void
versions_audit(struct versions *versions, struct kvs_audit *audit)
{
    const struct kvs_slice from = {audit->key, audit->key_size};
    const struct kvs_skipnode *node =
        kvs_skiplist_find_from(&versions->keys, from);
    uint64_t end = audit->versions + KVS_PART_ENTRIES_MAX;

    for (; node != NULL && audit->versions < end; node = node->next[0]) {
        const struct version *version = node->value;

        for (; version != NULL; version = version->older) {
            audit->versions++;
            audit->bytes += node->key.size + version->value_size;
        }
    }
    audit->ended = node == NULL;
    if (node != NULL) {
        audit->key_size = node->key.size;
        memcpy(audit->key, node->key.data, node->key.size);
    }
}

/* -- prefetching ----------------------------------------------------------- */

/* The assumed size of a cache line, in bytes. */
#define LINE 64u

static void
prefetch_range(const void *start, size_t size)
{
    size_t at;

    for (at = 0; at < size; at += LINE) {
        __builtin_prefetch((const char *)start + at, 1);
    }
}

/* Prefetch the versions that leave the history when `n_puts` revisions are
 * added. */
static void
prefetch_expiring(const struct versions *versions, size_t n_puts)
{
    struct version *const *first;
    size_t i;

    if (versions->view.header.revision - versions->view.oldest_revision <
        n_puts) {
        return;
    }
    for (i = 1; i <= n_puts; i++) {
        prefetch_range(*first_of(versions, versions->view.oldest_revision + i),
                       2 * LINE);
    }
    for (i = 1; i <= n_puts; i++) {
        first = first_of(versions, versions->view.oldest_revision + i);
        /* The older version will be freed, and its memory reused for a new
         * one. */
        prefetch_range((*first)->older, 3 * LINE);
    }
}

/* Return the first node in a bucket's chain that has `hash`, or NULL. */
static struct kvs_skipnode *
chain_find(struct kvs_skipnode *node, uint64_t hash)
{
    while (node != NULL && node->hash != hash) {
        node = node->next_hashed;
    }
    return node;
}

/* Prefetch the nodes and versions of up to KVS_PREFETCH_MAX keys that are about
 * to be read or put. */
static void
versions_prefetch(struct versions *versions, const struct kvs_prefetch *keys,
                  size_t n)
{
    struct kvs_skipnode *nodes[KVS_PREFETCH_MAX];
    uint64_t hashes[KVS_PREFETCH_MAX];
    uint8_t bytes[KVS_FULL_KEY_SIZE_MAX];
    size_t n_puts = 0;
    size_t i;

    /* Each loop does one step for all keys, so that their cache misses
     * overlap. */
    for (i = 0; i < n; i++) {
        hashes[i] =
            kvs_hash(versions->keys.secret,
                     kvs_namespace_put(keys[i].space, keys[i].key, bytes));
        __builtin_prefetch(kvs_skiplist_bucket(&versions->keys, hashes[i]));
        n_puts += keys[i].put;
    }
    for (i = 0; i < n; i++) {
        nodes[i] = *kvs_skiplist_bucket(&versions->keys, hashes[i]);
        prefetch_range(nodes[i], nodes[i] == NULL ? 0 : 2 * LINE);
    }
    versions->prefetched_at = 0;
    versions->n_prefetched = 0;
    for (i = 0; i < n; i++) {
        nodes[i] = chain_find(nodes[i], hashes[i]);
        if (nodes[i] != NULL) {
            prefetch_range(nodes[i]->value, 3 * LINE);
            versions->prefetched[versions->n_prefetched++] = nodes[i];
        }
    }
    prefetch_expiring(versions, n_puts);
}

/* -- history --------------------------------------------------------------- */

static void
version_free(struct versions *versions, struct version *version)
{
    versions->size -= version_size(version);
    free(version);
}

/* Free a deletion that has left the history, and the key's node if it has no
 * newer version. */
static void
node_forget(struct versions *versions, struct version *version)
{
    struct kvs_skipnode *node = version->node;
    bool last = version->newer == NULL;

    if (!last) {
        version->newer->older = NULL;
    }
    version_free(versions, version);
    if (last) {
        versions->found = NULL;
        versions->n_prefetched = 0;
        kvs_skiplist_remove(&versions->keys, node);
        versions->size -= kvs_skiplist_node_size(node);
        free(node);
    }
}

/* Raise the oldest readable revision to `revision`, if it is lower, and free
 * the versions that only earlier revisions could see. */
static void
versions_prune(struct versions *versions, uint64_t revision)
{
    if (versions->view.oldest_revision < revision) {
        versions->view.oldest_revision = revision;
    }
    while (versions->log != NULL && versions->log->mod_revision <= revision) {
        struct version *version = versions->log;

        versions->log = version->next_log;
        if (version->older != NULL) {
            version_free(versions, version->older);
            version->older = NULL;
        }
        if (version->version == 0) {
            node_forget(versions, version);
        }
    }
    if (versions->log == NULL) {
        versions->log_tail = &versions->log;
    } else {
        /* The next call frees old versions, which are unlikely to be in the
         * cache. */
        __builtin_prefetch(versions->log->older, 1);
        __builtin_prefetch(versions->log->next_log, 1);
    }
}

/* -- changing -------------------------------------------------------------- */

/* Allocate the version for a change, or return NULL if out of memory. For a new
 * key, also allocate a node, which has no value and is not in the map yet. */
static struct version *
version_new(struct versions *versions, const struct kvs_entry *change)
{
    struct version *version = malloc(sizeof(*version) + change->value.size);
    struct kvs_skipnode *node = find(versions, change->key);

    if (version != NULL && node == NULL) {
        node = kvs_skiplist_node_new(&versions->keys, change->key);
    }
    if (version == NULL || node == NULL) {
        free(version);
        return NULL;
    }
    *version = (struct version){
        .node = node,
        .create_revision = change->create_revision,
        .mod_revision = change->mod_revision,
        .version = change->version,
        .lease = change->lease,
        .value_size = change->value.size,
    };
    if (change->value.size > 0) {
        memcpy(version->data, change->value.data, change->value.size);
    }
    return version;
}

/* Free a list of uncommitted versions, and the nodes that were allocated for
 * them. */
static void
versions_drop(struct version *version)
{
    while (version != NULL) {
        struct version *next = version->next_log;

        if (version->node->value == NULL) {
            free(version->node);
        }
        free(version);
        version = next;
    }
}

/* Make a version the newest of its key. This can't fail. */
static void
commit(struct versions *versions, struct version *version)
{
    struct kvs_skipnode *node = version->node;

    version->older = node->value;
    if (version->older != NULL) {
        version->older->newer = version;
    } else {
        versions->size += kvs_skiplist_node_size(node);
        kvs_skiplist_insert(&versions->keys, node);
    }
    versions->size += version_size(version);
    node->value = version;
}

/* Ensure that `firsts` has a slot for one more revision. Returns false if out
 * of memory. */
static bool
firsts_reserve(struct versions *versions)
{
    struct versions larger = *versions;
    uint64_t revision;

    if (versions->view.header.revision - versions->view.oldest_revision <
        versions->n_firsts) {
        return true;
    }
    larger.n_firsts *= 2;
    larger.firsts = calloc(larger.n_firsts, sizeof(struct version *));
    if (larger.firsts == NULL) {
        return false;
    }
    for (revision = versions->view.oldest_revision + 1;
         revision <= versions->view.header.revision; revision++) {
        *first_of(&larger, revision) = *first_of(versions, revision);
    }
    free(versions->firsts);
    versions->firsts = larger.firsts;
    versions->n_firsts = larger.n_firsts;
    return true;
}

/* Apply the next revision's changes, which are at the head of `*changes`, and
 * advance `*changes` past them. Returns false, with nothing applied, if out of
 * memory. */
static bool
versions_apply(struct versions *versions, const struct kvs_entry **changes)
{
    const struct kvs_entry *change = *changes;
    uint64_t revision = change->mod_revision;
    struct version *first = NULL;
    struct version **tail = &first;
    struct version *version;

    if (!firsts_reserve(versions)) {
        return false;
    }
    for (; change != NULL && change->mod_revision == revision;
         change = change->next) {
        *tail = version_new(versions, change);
        if (*tail == NULL) {
            versions_drop(first);
            return false;
        }
        tail = &(*tail)->next_log;
    }
    for (version = first; version != NULL; version = version->next_log) {
        commit(versions, version);
    }
    versions->view.header.revision++;
    *first_of(versions, versions->view.header.revision) = first;
    *versions->log_tail = first;
    versions->log_tail = tail;
    *changes = change;
    return true;
}

/* Add a snapshot's entries, without history. Their keys must not exist yet.
 * Returns false if out of memory. */
static bool
versions_fill(struct versions *versions, const struct kvs_entry *entries)
{
    const struct kvs_entry *entry;

    for (entry = entries; entry != NULL; entry = entry->next) {
        struct version *version = version_new(versions, entry);

        if (version == NULL) {
            return false;
        }
        commit(versions, version);
    }
    return true;
}

/* -- the engine ------------------------------------------------------------ */

struct memory {
    struct kvs_engine base;
    struct kvs_engine_options options;
    uint64_t size_max;
    uint64_t reserve;

    pthread_mutex_t lock; /* guards the fields below */
    struct versions versions;
    struct versions incoming; /* The snapshot being received; all zero if there
                                 is none. */
    bool full;
    bool was_full; /* the store filled up, and hasn't recovered since */
    /* The warning about dropped history was logged. Cleared when the history
     * has its full length again. */
    bool warned;
    struct kvs_mark mark;
};

/* -- reading --------------------------------------------------------------- */

static bool
memory_read(struct kvs_engine *engine, struct kvs_read *read)
{
    struct memory *memory = (struct memory *)(void *)engine;

    (void)pthread_mutex_lock(&memory->lock);
    kvs_plan_read(&memory->versions.view, read);
    (void)pthread_mutex_unlock(&memory->lock);
    return true;
}

/* Implement kvs_engine_get(), the fast path for most reads. */
static bool
memory_get(struct kvs_engine *engine, struct kvs_slice key,
           const struct kvs_memory *memory, struct common_error *ret_error,
           struct kvs_entry *ret_entry, struct kvs_header *ret_header)
{
    struct memory *store = (struct memory *)(void *)engine;
    struct kvs_slice *value = &ret_entry->value;

    ret_error->code = RPCRT_OK;
    ret_entry->version = 0;
    (void)pthread_mutex_lock(&store->lock);
    *ret_header = store->versions.view.header;
    if (versions_get(&store->versions, key, ret_entry) && value->size > 0) {
        value->data = memory->copy(memory->arg, value->data, value->size);
        if (value->data == NULL) {
            (void)common_error_no_memory(ret_error);
        }
    }
    (void)pthread_mutex_unlock(&store->lock);
    return true;
}

static enum rpcrt_code
memory_scan(struct kvs_engine *engine, const struct kvs_scan *scan,
            struct common_error *ret_error, struct kvs_header *ret_header)
{
    struct memory *memory = (struct memory *)(void *)engine;
    enum rpcrt_code code;

    (void)pthread_mutex_lock(&memory->lock);
    code = kvs_plan_scan(&memory->versions.view, scan, ret_error);
    *ret_header = memory->versions.view.header;
    (void)pthread_mutex_unlock(&memory->lock);
    return code;
}

static enum rpcrt_code
memory_log(struct kvs_engine *engine, struct kvs_log *log,
           struct common_error *ret_error, struct kvs_header *ret_header)
{
    struct memory *memory = (struct memory *)(void *)engine;
    enum rpcrt_code code;

    (void)pthread_mutex_lock(&memory->lock);
    code = kvs_plan_check_log(&memory->versions.view, log->after, ret_error);
    if (code == RPCRT_OK) {
        versions_log(&memory->versions, log);
    }
    *ret_header = memory->versions.view.header;
    (void)pthread_mutex_unlock(&memory->lock);
    return code;
}

static enum rpcrt_code
memory_audit(struct kvs_engine *engine, struct kvs_audit *audit,
             struct common_error *ret_error)
{
    struct memory *memory = (struct memory *)(void *)engine;

    (void)ret_error;
    (void)pthread_mutex_lock(&memory->lock);
    versions_audit(&memory->versions, audit);
    (void)pthread_mutex_unlock(&memory->lock);
    return RPCRT_OK;
}

/* -- writing --------------------------------------------------------------- */

static void
warn(const struct memory *memory, const char *line)
{
    if (memory->options.warn != NULL) {
        memory->options.warn(memory->options.warn_arg, line);
    }
}

/* Return true if `bytes` more fit in the store. With `grows`, the reserve is off
 * limits. */
static bool
fits(const struct memory *memory, uint64_t bytes, bool grows)
{
    return memory->versions.size + bytes <=
           memory->size_max - (grows ? memory->reserve : 0);
}

/* Drop the history before `revision` to make room. */
static void
history_drop(struct memory *memory, uint64_t revision)
{
    const struct version *first = memory->versions.log;

    if (first == NULL || first->mod_revision > revision) {
        return;
    }
    if (!memory->warned) {
        warn(memory, "there is little room: the history is given up");
    }
    memory->warned = true;
    versions_prune(&memory->versions, revision);
}

/* Like fits(), but drop the history if necessary, as kvs_engine_set_firm()
 * describes. */
static bool
has_capacity(struct memory *memory, uint64_t bytes, bool grows)
{
    uint64_t latest = memory->versions.view.header.revision;

    if (fits(memory, bytes, grows)) {
        return true;
    }
    history_drop(memory, kvs_engine_oldest_firm(&memory->base, latest));
    if (!fits(memory, bytes, grows) && (!memory->was_full || !grows)) {
        history_drop(memory, latest);
    }
    return fits(memory, bytes, grows);
}

static void
set_full(struct memory *memory, bool full)
{
    if (full != memory->full) {
        warn(memory, full ? "the store is full: it refuses to grow"
                          : "the store has room again");
    }
    memory->full = full;
}

/* Discard the revisions before `revision`, except those that kvs_engine_pin()
 * or kvs_engine_hold() keeps. */
static void
history_prune(struct memory *memory, uint64_t revision)
{
    versions_prune(&memory->versions,
                   kvs_engine_oldest(&memory->base, revision));
}

/* Apply a plan's changes, and set `ret_error` on failure. With
 * `may_use_reserve`, even a plan that grows the store may use the reserve.
 * Returns true if such a plan had to. */
static bool
plan_apply(struct memory *memory, const struct kvs_plan *plan,
           bool may_use_reserve, struct common_error *ret_error)
{
    const struct kvs_entry *changes = plan->changes;
    const struct kvs_view *view = &memory->versions.view;
    uint64_t history = memory->options.history;
    uint64_t bytes = versions_bytes(plan->n_changes, plan->bytes);
    bool used_reserve = false;

    /* Make space first, because pruning would invalidate pointers into the
     * map. */
    if (!has_capacity(memory, bytes, plan->grows)) {
        set_full(memory, true);
        memory->was_full = true;
        if (!may_use_reserve || !has_capacity(memory, bytes, false)) {
            (void)common_error_set(
                ret_error, RPCRT_RESOURCE_EXHAUSTED,
                "the store is full: keep all with 'kvctl snapshot', then "
                "delete something, or have it start with more than %llu bytes "
                "(--map-size) and --restore",
                (unsigned long long)memory->size_max);
            return false;
        }
        used_reserve = true;
    } else {
        set_full(memory, memory->full && !plan->grows);
    }
    while (changes != NULL) {
        if (!versions_apply(&memory->versions, &changes)) {
            (void)common_error_no_memory(ret_error);
            break;
        }
    }
    if (memory->full && !plan->grows &&
        has_capacity(memory, memory->reserve / 4, true)) {
        set_full(memory, false);
    }
    memory->was_full =
        memory->was_full && !fits(memory, memory->reserve / 4, true);
    if (view->header.revision > view->oldest_revision + history) {
        memory->warned = false;
        history_prune(memory, view->header.revision - history);
    }
    return used_reserve;
}

/* If `has_quotas` is set, make all later writes check for quotas. */
static void
quotas_note(struct memory *memory, struct versions *versions, bool has_quotas)
{
    if (has_quotas) {
        versions->view.has_quotas = true;
        atomic_store(&memory->base.has_quotas, true);
    }
}

static void
write_plan(struct memory *memory, struct kvs_write *write,
           const struct kvs_plan *plan)
{
    struct kvs_header *header = &memory->versions.view.header;
    uint64_t before = header->revision;

    write->used_reserve =
        plan_apply(memory, plan, write->mark.size > 0, &write->error);
    write->failed = write->error.code != RPCRT_OK;
    if (header->revision > before) {
        header->epoch = write->header.epoch;
        quotas_note(memory, &memory->versions, plan->has_quotas);
    }
}

/* -- snapshots ------------------------------------------------------------- */

static enum rpcrt_code
snapshot_fill(struct memory *memory, struct kvs_entry *entries,
              struct common_error *ret_error)
{
    struct kvs_plan plan = {.changes = entries};

    kvs_plan_sum(&plan);
    quotas_note(memory, &memory->incoming, plan.has_quotas);
    if (!versions_fill(&memory->incoming, entries)) {
        return common_error_no_memory(ret_error);
    }
    return memory->incoming.size <= memory->size_max
               ? RPCRT_OK
               : common_error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                  "the snapshot has more than the %llu bytes "
                                  "that the store may hold (--map-size)",
                                  (unsigned long long)memory->size_max);
}

static enum rpcrt_code
snapshot_step(struct memory *memory, const struct kvs_snapshot_step *step,
              struct common_error *ret_error)
{
    struct versions *incoming = &memory->incoming;

    if (step->kind == KVS_SNAPSHOT_BEGIN) {
        versions_fini(incoming);
        return versions_init(incoming) ? RPCRT_OK
                                       : common_error_no_memory(ret_error);
    }
    if (incoming->firsts == NULL) {
        return common_error_set(ret_error, RPCRT_FAILED_PRECONDITION,
                                "no snapshot was begun");
    }
    if (step->kind == KVS_SNAPSHOT_ENTRIES) {
        return snapshot_fill(memory, step->entries, ret_error);
    }
    incoming->view.header = step->header;
    incoming->view.oldest_revision = step->header.revision;
    versions_fini(&memory->versions);
    memory->versions = *incoming;
    memory->versions.log_tail = &memory->versions.log;
    *incoming = (struct versions){.firsts = NULL};
    return RPCRT_OK;
}

/* -- dispatching writes ---------------------------------------------------- */

/* Apply a write that needs no plan, such as a snapshot step or a compaction. */
static void
maintain(struct memory *memory, struct kvs_write *write)
{
    struct common_error *error = &write->error;

    error->code = RPCRT_OK;
    if (write->kind == KVS_WRITE_SNAPSHOT) {
        (void)snapshot_step(memory, write->step, error);
    } else if (write->kind == KVS_WRITE_COMPACTION &&
               kvs_plan_check_compact(&memory->versions.view,
                                      write->compaction.revision,
                                      error) == RPCRT_OK) {
        history_prune(memory, write->compaction.revision);
    }
    write->header = memory->versions.view.header;
}

static enum rpcrt_code
memory_mark(struct kvs_engine *engine, struct common_error *ret_error,
            struct kvs_header *ret_header, struct kvs_mark *ret_mark)
{
    struct memory *memory = (struct memory *)(void *)engine;

    (void)ret_error;
    (void)pthread_mutex_lock(&memory->lock);
    *ret_header = memory->versions.view.header;
    *ret_mark = memory->mark;
    (void)pthread_mutex_unlock(&memory->lock);
    return RPCRT_OK;
}

static bool
memory_write(struct kvs_engine *engine, struct kvs_write *write)
{
    struct memory *memory = (struct memory *)(void *)engine;
    struct kvs_plan plan = {.n_changes = 0};

    (void)pthread_mutex_lock(&memory->lock);
    if (write->kind != KVS_WRITE_TXN && write->kind != KVS_WRITE_REVISIONS) {
        maintain(memory, write);
    } else if (kvs_plan_write(&memory->versions.view, write, &plan) ==
                   RPCRT_OK &&
               plan.n_changes > 0) {
        write_plan(memory, write, &plan);
    }
    if (!write->failed && write->mark.size > 0) {
        kvs_mark_from_write(&memory->mark, write);
    }
    (void)pthread_mutex_unlock(&memory->lock);
    if (write->kind != KVS_WRITE_TXN || plan.n_changes > 0) {
        kvs_engine_changed(engine);
    }
    return true;
}

/* Implement kvs_engine_put(), the fast path for most writes. */
static bool
memory_put(struct kvs_engine *engine, struct kvs_slice key,
           struct kvs_slice value, struct common_error *ret_error,
           struct kvs_header *ret_header)
{
    struct memory *memory = (struct memory *)(void *)engine;
    struct kvs_entry change = {.key = key, .value = value};
    struct kvs_plan plan;
    bool planned;

    (void)pthread_mutex_lock(&memory->lock);
    planned = kvs_plan_single_put(&memory->versions.view, &change, &plan);
    if (planned) {
        ret_error->code = RPCRT_OK;
        /* Copy the header before the write. Copying it afterwards would read
         * the revision that was just stored, and stall the CPU until all
         * earlier stores finish. */
        *ret_header = memory->versions.view.header;
        (void)plan_apply(memory, &plan, false, ret_error);
        ret_header->revision = memory->versions.view.header.revision;
    }
    (void)pthread_mutex_unlock(&memory->lock);
    if (planned) {
        kvs_engine_changed(engine);
    }
    return planned;
}

static void
memory_prefetch(struct kvs_engine *engine, const struct kvs_prefetch *keys,
                size_t n)
{
    struct memory *memory = (struct memory *)(void *)engine;

    (void)pthread_mutex_lock(&memory->lock);
    versions_prefetch(&memory->versions, keys, n);
    (void)pthread_mutex_unlock(&memory->lock);
}

/* -- opening and closing --------------------------------------------------- */

static enum rpcrt_code
memory_status(struct kvs_engine *engine, struct rpcrt_ctx *caller,
              struct common_error *ret_error, struct kvs_status *ret_status)
{
    struct memory *memory = (struct memory *)(void *)engine;

    (void)caller;
    (void)ret_error;
    (void)pthread_mutex_lock(&memory->lock);
    *ret_status = (struct kvs_status){
        .header = memory->versions.view.header,
        .oldest_revision = memory->versions.view.oldest_revision,
        .history = memory->options.history,
        .size = memory->versions.size,
        .size_max = memory->size_max,
        .full = memory->full,
    };
    (void)pthread_mutex_unlock(&memory->lock);
    return RPCRT_OK;
}

static enum rpcrt_code
memory_open(const struct kvs_engine_options *options,
            struct common_error *ret_error, struct kvs_engine **ret_engine)
{
    struct memory *memory;

    if (options->size_max != 0 && options->size_max < SIZE_MAX_MIN) {
        return common_error_set(
            ret_error, RPCRT_INVALID_ARGUMENT,
            "the store needs at least %llu bytes (--map-size)",
            (unsigned long long)SIZE_MAX_MIN);
    }
    memory = calloc(1, sizeof(*memory));
    if (memory == NULL || !versions_init(&memory->versions)) {
        free(memory);
        return common_error_no_memory(ret_error);
    }
    (void)pthread_mutex_init(&memory->lock, NULL);
    memory->base.ops = &kvs_memory_engine;
    memory->options = *options;
    memory->options.directory = NULL;
    memory->size_max =
        options->size_max == 0 ? SIZE_MAX_DEFAULT : options->size_max;
    memory->reserve = memory->size_max / 8;
    if (memory->reserve > RESERVE_MAX) {
        memory->reserve = RESERVE_MAX;
    }
    memory->versions.view.header.epoch = 1;
    kvs_id_make(memory->versions.view.header.store_id);
    *ret_engine = &memory->base;
    return RPCRT_OK;
}

static void
memory_close(struct kvs_engine *engine)
{
    struct memory *memory = (struct memory *)(void *)engine;

    versions_fini(&memory->versions);
    versions_fini(&memory->incoming);
    (void)pthread_mutex_destroy(&memory->lock);
    free(memory);
}

const struct kvs_engine_ops kvs_memory_engine = {
    .name = "memory",
    .immediate = true,
    .open = memory_open,
    .close = memory_close,
    .read = memory_read,
    .write = memory_write,
    .put = memory_put,
    .get = memory_get,
    .prefetch = memory_prefetch,
    .status = memory_status,
    .scan = memory_scan,
    .log = memory_log,
    .audit = memory_audit,
    .mark = memory_mark,
};
