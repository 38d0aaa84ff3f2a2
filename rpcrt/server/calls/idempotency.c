#include "server/calls/idempotency.h"

#include "core/alloc.h"
#include "core/random.h"
#include "server/calls/cached_reply.h"
#include "server/sessions/session.h"

#include <rpcrt/retry.h>
#include <stdlib.h>
#include <string.h>

/* -- entries --------------------------------------------------------------- */

/* Added to the age that a retry without a stamp reports, for its time in transit. */
#define AGE_SLACK_MS RPCRT_STALL_TIMEOUT_MS
/* A reply isn't cached if it is larger than once_bytes_max divided by this. */
#define REPLY_SIZE_DIVISOR 4u

struct rpcrt__idempotency_entry {
    struct rpcrt__idnode by_id;
    uint64_t id; /* second hash of caller, method and key; `by_id` has the
                       first */
    uint64_t credentials; /* of a named caller, from hash_credentials() */
    uint64_t request;
    struct rpcrt__idnode by_request; /* in `requests`, unless its id is 0 */
    struct rpcrt__list node;         /* in the cache's `done` list */
    struct rpcrt__list waiting;      /* retries, from rpcrt__turns_park() */
    uint64_t started_ns;
    uint64_t stamp; /* 0 if its method may run twice */
    struct rpcrt__cached_reply cached;
    uint8_t *block; /* holds the bytes of `cached`; NULL: no reply is cached */
    bool is_running;
    bool was_awaited; /* `waiting` may have calls */
    bool is_early;    /* hashed with `early_keys` */
    bool by_retry;    /* a retry added it, so the first attempt may yet come */
};

void
rpcrt__idempotency_init(struct rpcrt__idempotency *idempotency)
{
    (void)pthread_mutex_init(&idempotency->lock, NULL);
    idempotency->has_keys =
        rpcrt__random_fill(idempotency->keys, sizeof idempotency->keys) == 0;
    atomic_init(&idempotency->settled, idempotency->has_keys);
    for (unsigned i = 0; i < 4 && !idempotency->has_keys; i++) {
        idempotency->early_keys[i / 2].words[i % 2] = rpcrt__random();
    }
    rpcrt__idmap_init(&idempotency->entries);
    rpcrt__idmap_init(&idempotency->requests);
    rpcrt__list_init(&idempotency->done);
}

/* -- eviction [cache's lock] ----------------------------------------------- */

static size_t
size_of(const struct rpcrt__idempotency_entry *key_entry)
{
    return sizeof *key_entry + (key_entry->block == NULL
                                    ? 0
                                    : rpcrt__cached_size(&key_entry->cached));
}

static void
drop(struct rpcrt__idempotency *idempotency,
     struct rpcrt__idempotency_entry *key_entry)
{
    (void)rpcrt__idmap_remove(&idempotency->entries, key_entry->by_id.id);
    if (key_entry->by_request.id != 0) {
        rpcrt__idmap_unlink(&idempotency->requests, &key_entry->by_request);
    }
    rpcrt__list_remove(&key_entry->node);
    idempotency->n--;
    idempotency->n_early -= key_entry->is_early;
    idempotency->bytes -= size_of(key_entry);
    rpcrt__free(key_entry->block);
    rpcrt__free(key_entry);
}

/* Return the entry that finished first, or NULL if none has finished. */
static struct rpcrt__idempotency_entry *
oldest(const struct rpcrt__idempotency *idempotency)
{
    return rpcrt__list_empty(&idempotency->done)
               ? NULL
               : RPCRT__ELEMENT(idempotency->done.next,
                                struct rpcrt__idempotency_entry, node);
}

static void
note_eviction(struct rpcrt__forgotten *forgotten,
              const struct rpcrt__idempotency_entry *key_entry)
{
    if (key_entry->stamp > forgotten->stamp) {
        forgotten->stamp = key_entry->stamp;
        forgotten->ns = key_entry->started_ns;
    }
}

/* Evict finished entries that have expired, and then more until `n` further
 * entries and `size` further bytes fit. Returns false if they still don't
 * fit. */
static bool
evict_for(struct rpcrt_server *server, uint64_t now_ns, size_t n, size_t size)
{
    const struct rpcrt_server_options *options = &server->options;
    struct rpcrt__idempotency *idempotency = &server->idempotency;
    struct rpcrt__idempotency_entry *key_entry;

    RPCRT__HOLDS(&idempotency->lock);
    while ((key_entry = oldest(idempotency)) != NULL) {
        bool old =
            now_ns - key_entry->started_ns >= options->once_ms * RPCRT__MS;
        bool full = idempotency->n + n > options->once_count_max ||
                    idempotency->bytes + size > options->once_bytes_max;

        if (!old && !full) {
            break;
        }
        note_eviction(&idempotency->forgotten, key_entry);
        if (key_entry->by_retry) {
            note_eviction(&idempotency->forgotten_retry, key_entry);
        }
        drop(idempotency, key_entry);
    }
    return idempotency->n + n <= options->once_count_max &&
           idempotency->bytes + size <= options->once_bytes_max;
}

void
rpcrt__idempotency_fini(struct rpcrt__idempotency *idempotency)
{
    struct rpcrt__idempotency_entry *key_entry;

    while ((key_entry = oldest(idempotency)) != NULL) {
        drop(idempotency, key_entry);
    }
    rpcrt__idmap_fini(&idempotency->entries);
    rpcrt__idmap_fini(&idempotency->requests);
    (void)pthread_mutex_destroy(&idempotency->lock);
}

/* -- matching calls -------------------------------------------------------- */

/* Return the call's idempotency key, or NULL if it has none or its method
 * doesn't use keys. */
static const char *
key_of(const struct rpcrt_ctx *ctx)
{
    return (ctx->served->method->flags & RPCRT_METHOD_ONCE) == 0
               ? NULL
               : rpcrt__metadata_get(&ctx->metadata, RPCRT_IDEMPOTENCY_KEY,
                                     NULL);
}

static uint64_t
hash_text(const struct rpcrt__hash_key *key, const char *text)
{
    return rpcrt__hash(key, text, strlen(text));
}

/* The bit of a `by_request` id that says that the caller has a name. */
#define NAMED 1u

/* Return true if the cache has a call with the same method, key and request that may
 * be this caller's, because at least one of the two has no name. [cache's lock] */
static bool
may_repeat(const struct rpcrt__idempotency *cache, uint64_t request_id)
{
    return rpcrt__idmap_find(&cache->requests, request_id ^ NAMED) != NULL ||
           ((request_id & NAMED) == 0 &&
            rpcrt__idmap_find(&cache->requests, request_id) != NULL);
}

/* Enter a call in `requests`. Of many named callers with one key and request, the
 * newest stands for all. [cache's lock] */
static void
add_request(struct rpcrt__idempotency *cache, struct rpcrt__idnode *by_request)
{
    struct rpcrt__idnode *older =
        rpcrt__idmap_remove(&cache->requests, by_request->id);

    if (older != NULL) {
        older->id = 0;
    }
    rpcrt__idmap_add(&cache->requests, by_request, by_request->id);
}

/* Return true if a call must not run twice. */
static bool
needs_key(const struct rpcrt_ctx *ctx)
{
    return (ctx->served->method->flags &
            (RPCRT_METHOD_IDEMPOTENT | RPCRT_METHOD_NO_SIDE_EFFECTS)) == 0;
}

/* Hash all by which a handler may tell its callers apart: their tokens, cookies and
 * Unix user. Returns 0 if the caller's name is enough. */
static uint64_t
hash_credentials(const struct rpcrt_ctx *ctx, const struct rpcrt__hash_key *key)
{
    static const char *const names[] = {"authorization", "x-api-key", "cookie"};
    const struct rpcrt__session *session = ctx->session;
    uint64_t words[4];

    if (atomic_load(&ctx->caller) != NULL ||
        (ctx->server->options.once_any_token &&
         rpcrt_ctx_peer_name(ctx) != NULL)) {
        return 0;
    }
    for (size_t i = 0; i < 3; i++) {
        const char *value = rpcrt__metadata_get(&ctx->metadata, names[i], NULL);

        words[i] = value != NULL ? hash_text(key, value) : 0;
    }
    words[3] = session->process_known ? session->process.uid : UINT64_MAX;
    return rpcrt__hash(key, words, sizeof words);
}

/* Hash a call's caller, method and idempotency key. Two such hashes with
 * different `hash_key`s identify the call. A named caller's credentials are left
 * out, because others may mean the same client with a renewed token. */
static uint64_t
hash_identity(const struct rpcrt_ctx *ctx,
              const struct rpcrt__hash_key *hash_key, const char *key)
{
    const char *name = rpcrt_ctx_caller(ctx, NULL);
    const uint64_t words[] = {name != NULL,
                              name != NULL ? hash_text(hash_key, name)
                                           : hash_credentials(ctx, hash_key),
                              hash_text(hash_key, ctx->served->method->path),
                              hash_text(hash_key, key)};

    return rpcrt__hash(hash_key, words, sizeof words);
}

/* Put a call's hashes into `ret_entry`, and return its id in the cache. */
static uint64_t
hash_call(const struct rpcrt_ctx *ctx, const struct rpcrt__hash_key keys[2],
          const char *key, struct rpcrt__idempotency_entry *ret_entry)
{
    ret_entry->id = hash_identity(ctx, &keys[1], key);
    ret_entry->request =
        rpcrt__hash(&keys[0], ctx->input.bytes, ctx->input.size) +
        ctx->input.json; /* a retry must use the cached reply's format */
    if ((ctx->input.json & RPCRT__JSON_ROUTE) != 0 &&
        ctx->input.reply_field != NULL) {
        ret_entry->request += (uint64_t)ctx->input.reply_field->id << 16;
    }
    if (rpcrt_ctx_caller(ctx, NULL) != NULL) {
        ret_entry->credentials = hash_credentials(ctx, &keys[0]);
    }
    if (needs_key(ctx)) {
        const uint64_t words[] = {(uintptr_t)ctx->served,
                                  hash_text(&keys[1], key), ret_entry->request};

        ret_entry->by_request.id =
            rpcrt__hash(&keys[1], words, sizeof words) << 1 |
            (rpcrt_ctx_caller(ctx, NULL) != NULL ? NAMED : 0);
    }
    return hash_identity(ctx, &keys[0], key);
}

/* Do the same in a server that started before the kernel's seed. Once there is
 * one, only a repeat of an earlier call keeps the early keys. [cache's lock] */
static uint64_t
hash_unsettled(const struct rpcrt_ctx *ctx, const char *key,
               struct rpcrt__idempotency_entry *ret_entry)
{
    struct rpcrt__idempotency *cache = &ctx->server->idempotency;
    uint64_t early_id = hash_call(ctx, cache->early_keys, key, ret_entry);

    RPCRT__HOLDS(&cache->lock);
    cache->has_keys = cache->has_keys ||
                      rpcrt__random_fill(cache->keys, sizeof cache->keys) == 0;
    if (cache->has_keys && cache->n_early == 0) {
        atomic_store(&cache->settled, true);
    }
    ret_entry->is_early =
        !cache->has_keys ||
        rpcrt__idmap_find(&cache->entries, early_id) != NULL ||
        may_repeat(cache, ret_entry->by_request.id);
    return ret_entry->is_early ? early_id
                               : hash_call(ctx, cache->keys, key, ret_entry);
}

/* -- unknown keys [cache's lock] ------------------------------------------- */

static const char *
age_of(const struct rpcrt_ctx *ctx)
{
    return rpcrt__metadata_get(&ctx->metadata, RPCRT_FIRST_ATTEMPT, NULL);
}

static bool
is_retry(const struct rpcrt_ctx *ctx)
{
    return (ctx->input.stamp_flags & RPCRT__RETRY) != 0 || age_of(ctx) != NULL;
}

/* Estimate when a call began. This assumes that the client's clock runs, that a
 * retry travels for less than AGE_SLACK_MS, and that it doesn't overtake the first
 * attempt on the way. */
static uint64_t
estimate_start_ns(const struct rpcrt_ctx *ctx, uint64_t now_ns)
{
    const char *age = age_of(ctx);
    uint64_t arrived_ns = ctx->served->may_block || ctx->server->uses_event_loop
                              ? ctx->handling.queued_ns
                              : now_ns;
    unsigned long long age_ms;
    uint64_t age_ns;

    if (age == NULL) {
        return arrived_ns;
    }
    age_ms = strtoull(age, NULL, 10);
    age_ns = age_ms < UINT32_MAX ? (age_ms + AGE_SLACK_MS) * RPCRT__MS
                                 : RPCRT__NEVER;
    return age_ns < arrived_ns ? arrived_ns - age_ns : 0;
}

/* Return true if the call's own key may be among the `forgotten` ones. */
static bool
may_be_among(const struct rpcrt__forgotten *forgotten,
             const struct rpcrt_ctx *ctx, uint64_t now_ns)
{
    if ((ctx->input.stamp_flags & RPCRT__STAMPED) != 0) {
        /* A stamp that this cache hasn't issued proves nothing. */
        if (ctx->input.stamp < forgotten->stamp ||
            ctx->input.stamp >
                rpcrt__idempotency_stamp(&ctx->server->idempotency)) {
            return true;
        }
        /* Without RPCRT__RETRY, an age is that of an earlier call. */
        if ((ctx->input.stamp_flags & RPCRT__RETRY) != 0 ||
            age_of(ctx) == NULL) {
            return false;
        }
    }
    return forgotten->stamp != 0 &&
           forgotten->ns >= estimate_start_ns(ctx, now_ns);
}

/* -- starting and finishing calls ------------------------------------------ */

static enum rpcrt__idempotency_action
reject(struct rpcrt_ctx *ctx, enum rpcrt_code code, bool executed,
       const char *why)
{
    ctx->failure.origin = RPCRT_ORIGIN_RUNTIME;
    ctx->handling.refused = !executed;
    (void)rpcrt__error_set(&ctx->result, code, "%s: %s",
                           ctx->served->method->path, why);
    ctx->result.cause =
        rpcrt__busy_if(code == RPCRT_RESOURCE_EXHAUSTED && !executed);
    return RPCRT__IDEMPOTENCY_REJECT;
}

/* The other credentials may be another client's, or this one's before a renewal. */
static enum rpcrt__idempotency_action
reject_credentials(struct rpcrt_ctx *ctx)
{
    return reject(ctx, RPCRT_FAILED_PRECONDITION, true,
                  "the call may have been executed: the idempotency key was "
                  "used with another token, cookie or Unix user");
}

static enum rpcrt__idempotency_action
replay(struct rpcrt_ctx *ctx, const struct rpcrt__cached_reply *cached)
{
    struct rpcrt__error why;

    return rpcrt__cached_to_call(cached, ctx, &why) == RPCRT_OK
               ? RPCRT__IDEMPOTENCY_REPLAY
               : reject(ctx, why.code, true, why.text);
}

/* Return RUN if a call whose key isn't in the cache may run, or reject it.
 * [cache's lock] */
static enum rpcrt__idempotency_action
check_unknown(struct rpcrt_ctx *ctx, uint64_t now_ns)
{
    const struct rpcrt__idempotency *idempotency = &ctx->server->idempotency;

    if (needs_key(ctx) && is_retry(ctx) &&
        may_be_among(&idempotency->forgotten, ctx, now_ns)) {
        return reject(ctx, RPCRT_FAILED_PRECONDITION, false,
                      "the call may have been executed: the server has "
                      "forgotten keys that are as old");
    }
    /* Only its own retry can run before a first attempt. A client that gets this
     * answer has sent none, so it may send the call again. */
    if (needs_key(ctx) &&
        may_be_among(&idempotency->forgotten_retry, ctx, now_ns)) {
        return reject(ctx, RPCRT_UNAVAILABLE, false,
                      "the call was not executed: the server has forgotten a "
                      "newer retry, which may have been this call's");
    }
    if (rpcrt__metadata_get(&ctx->metadata, RPCRT_REPLAY_ONLY, NULL) != NULL) {
        return reject(ctx, RPCRT_FAILED_PRECONDITION, true,
                      "the call may have been executed: this server process "
                      "doesn't have its idempotency key");
    }
    /* The timer may be late. */
    if (ctx->parent.deadline_ns <= now_ns) {
        return reject(ctx, RPCRT_DEADLINE_EXCEEDED, false, RPCRT__TIMED_OUT);
    }
    return RPCRT__IDEMPOTENCY_RUN;
}

/* Add the entry for a call whose key isn't in the cache. Returns RUN, or REJECT
 * if the call must not run or the cache is full. [cache's lock] */
static enum rpcrt__idempotency_action
add(struct rpcrt_ctx *ctx, uint64_t id,
    struct rpcrt__idempotency_entry *key_entry, uint64_t now_ns)
{
    struct rpcrt__idempotency *idempotency = &ctx->server->idempotency;
    uint64_t request_id = key_entry->by_request.id;

    RPCRT__HOLDS(&idempotency->lock);
    if (may_repeat(idempotency, request_id)) {
        return reject_credentials(ctx);
    }
    if (check_unknown(ctx, now_ns) != RPCRT__IDEMPOTENCY_RUN) {
        return RPCRT__IDEMPOTENCY_REJECT;
    }
    if (!evict_for(ctx->server, now_ns, 1, sizeof *key_entry)) {
        return reject(ctx, RPCRT_RESOURCE_EXHAUSTED, false,
                      "the server has no room for another idempotency key "
                      "(once_count_max, once_bytes_max)");
    }
    rpcrt__idmap_add(&idempotency->entries, &key_entry->by_id, id);
    if (request_id != 0) {
        add_request(idempotency, &key_entry->by_request);
    }
    rpcrt__list_init(&key_entry->waiting);
    rpcrt__list_init(&key_entry->node);
    key_entry->is_running = true;
    key_entry->started_ns = now_ns;
    key_entry->stamp =
        needs_key(ctx) ? atomic_fetch_add(&idempotency->stamp, 1) + 1 : 0;
    key_entry->by_retry = is_retry(ctx);
    idempotency->n++;
    idempotency->n_early += key_entry->is_early;
    idempotency->bytes += sizeof *key_entry;
    ctx->handling.key_entry = key_entry;
    return RPCRT__IDEMPOTENCY_RUN;
}

/* Park a repeat until the first call has finished, unless its client has left.
 * [cache's lock] */
static enum rpcrt__idempotency_action
await_reply(struct rpcrt__idempotency_entry *key_entry, struct rpcrt_ctx *ctx)
{
    struct rpcrt__session *session = ctx->session;
    bool waits;

    pthread_mutex_lock(&session->lock);
    waits = !ctx->released;
    if (waits) {
        key_entry->was_awaited = true;
        rpcrt__turns_park(ctx, &key_entry->waiting);
    }
    pthread_mutex_unlock(&session->lock);
    return waits ? RPCRT__IDEMPOTENCY_WAIT
                 : reject(ctx, RPCRT_CANCELLED, true, RPCRT__CLIENT_LEFT);
}

/* Decide what to do with a call whose key is in the cache already. `wanted` has
 * the hashes of the new call. [cache's lock] */
static enum rpcrt__idempotency_action
handle_duplicate(struct rpcrt__idempotency_entry *key_entry,
                 const struct rpcrt__idempotency_entry *wanted,
                 struct rpcrt_ctx *ctx)
{
    RPCRT__HOLDS(&ctx->server->idempotency.lock);
    if (key_entry->credentials != wanted->credentials) {
        return reject_credentials(ctx);
    }
    if (key_entry->id != wanted->id || key_entry->request != wanted->request) {
        return reject(ctx, RPCRT_INVALID_ARGUMENT, false,
                      "the idempotency key belongs to another request");
    }
    if (key_entry->is_running) {
        return await_reply(key_entry, ctx);
    }
    if (key_entry->block == NULL) {
        return reject(ctx, RPCRT_FAILED_PRECONDITION, true,
                      "the call was executed before, but its answer was not "
                      "kept");
    }
    return replay(ctx, &key_entry->cached);
}

enum rpcrt__idempotency_action
rpcrt__idempotency_begin(struct rpcrt_ctx *ctx)
{
    struct rpcrt_server *server = ctx->server;
    struct rpcrt__idempotency *idempotency = &server->idempotency;
    const char *key = key_of(ctx);
    struct rpcrt__idnode *node;
    struct rpcrt__idempotency_entry *key_entry;
    uint64_t now_ns;
    uint64_t id;
    enum rpcrt__idempotency_action action;

    if (key == NULL) {
        return RPCRT__IDEMPOTENCY_RUN;
    }
    if (key[0] == '\0') {
        return reject(ctx, RPCRT_INVALID_ARGUMENT, false,
                      "the idempotency key is empty");
    }
    key_entry = rpcrt__calloc(1, sizeof *key_entry);
    if (key_entry == NULL) {
        return reject(ctx, RPCRT_RESOURCE_EXHAUSTED, false,
                      "no memory for an idempotency key");
    }
    if (atomic_load_explicit(&idempotency->settled, memory_order_acquire)) {
        id = hash_call(ctx, idempotency->keys, key, key_entry);
        pthread_mutex_lock(&idempotency->lock);
    } else {
        pthread_mutex_lock(&idempotency->lock);
        id = hash_unsettled(ctx, key, key_entry);
    }
    now_ns = rpcrt__now_ns(); /* read under the lock, so that no entry is
                                 newer */
    (void)evict_for(ctx->server, now_ns, 0, 0);
    node = rpcrt__idmap_find(&idempotency->entries, id);
    if (idempotency->closed) {
        action =
            reject(ctx, RPCRT_UNAVAILABLE, false, RPCRT__SAYS_SHUTTING_DOWN);
    } else if (node == NULL) {
        action = add(ctx, id, key_entry, now_ns);
    } else {
        action = handle_duplicate(
            RPCRT__ELEMENT(node, struct rpcrt__idempotency_entry, by_id),
            key_entry, ctx);
    }
    pthread_mutex_unlock(&idempotency->lock);
    if (action != RPCRT__IDEMPOTENCY_RUN) {
        rpcrt__free(key_entry);
    }
    return action;
}

/* Send the first call's result to each retry in `waiting`. */
static void
reply_to_waiters(struct rpcrt__list *waiting,
                 const struct rpcrt__cached_reply *cached, bool refused)
{
    struct rpcrt__list *node;

    while ((node = rpcrt__list_take(waiting)) != NULL) {
        struct rpcrt_ctx *other =
            RPCRT__ELEMENT(node, struct rpcrt_ctx, task.node);

        if (replay(other, cached) == RPCRT__IDEMPOTENCY_REPLAY) {
            other->handling.refused = refused;
            rpcrt__ctx_complete(other);
        } else {
            rpcrt__ctx_serialize(other, other->result.code);
        }
        rpcrt__session_send_reply(other);
    }
}

void
rpcrt__idempotency_end(struct rpcrt_ctx *ctx)
{
    struct rpcrt_server *server = ctx->server;
    struct rpcrt__idempotency *idempotency = &server->idempotency;
    struct rpcrt__idempotency_entry *key_entry = ctx->handling.key_entry;
    struct rpcrt__cached_reply cached = rpcrt__cached_from_call(ctx);
    struct rpcrt__cached_reply kept = cached;
    uint8_t *block = rpcrt__cached_copy(
        &cached, server->options.once_bytes_max / REPLY_SIZE_DIVISOR, &kept);
    size_t size = rpcrt__cached_size(&cached);
    struct rpcrt__list waiting;

    ctx->handling.key_entry = NULL;
    rpcrt__list_init(&waiting);
    pthread_mutex_lock(&idempotency->lock);
    if (key_entry->was_awaited) {
        rpcrt__turns_unpark(server, &key_entry->waiting, &waiting);
    }
    key_entry->is_running = false;
    if (ctx->handling.refused) {
        drop(idempotency, key_entry); /* the call didn't run, so a retry may
                                         run */
    } else {
        if (block != NULL && evict_for(server, rpcrt__now_ns(), 0, size)) {
            key_entry->cached = kept;
            key_entry->block = block;
            idempotency->bytes += size;
            block = NULL;
        }
        rpcrt__list_append(&idempotency->done, &key_entry->node);
    }
    pthread_mutex_unlock(&idempotency->lock);
    rpcrt__free(block);
    reply_to_waiters(&waiting, &cached, ctx->handling.refused);
}

bool
rpcrt__ctx_has_key(const struct rpcrt_ctx *ctx)
{
    return key_of(ctx) != NULL;
}

void
rpcrt__idempotency_close(struct rpcrt__idempotency *idempotency)
{
    pthread_mutex_lock(&idempotency->lock);
    idempotency->closed = true;
    pthread_mutex_unlock(&idempotency->lock);
}
