/*
 * The connection to the store: its options, the pool of calls that all works
 * share, and shutdown. store_request.c sends the requests. [locked] means the
 * store's monitor.
 */
#include "common/store_inner.h"

#include "common/ids.h"
#include "core/lock.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

/* -- retrying after conflicts ---------------------------------------------- */

/* The most retries after conflicts. The framework's retries don't fit here:
 * they resend the same request, whereas the next commit depends on a new
 * read. */
#define TRIES_MAX 50u

void
common_failure_clear(struct rpcrt_ctx *ctx)
{
    if (ctx != NULL) {
        (void)rpcrt_ctx_fail(ctx, RPCRT_OK, "%s", "");
    }
}

bool
common_retry(struct rpcrt_ctx *ctx, unsigned *tries)
{
    uint32_t max_us = 200u << (*tries < 8 ? *tries : 8);
    struct timespec wait = {0, 0};

    if (*tries >= TRIES_MAX) {
        if (ctx != NULL) {
            (void)rpcrt_ctx_fail(
                ctx, RPCRT_ABORTED,
                "too many concurrent changes to the same record: try again");
        }
        return false;
    }
    common_failure_clear(ctx);
    ++*tries;
    wait.tv_nsec = (long)randombytes_uniform(max_us) * 1000;
    (void)nanosleep(&wait, NULL);
    return true;
}

enum rpcrt_code
common_store_update(struct common_store *store, const char *call_id,
                    common_update_fn *fn, void *arg,
                    struct common_error *ret_error)
{
    struct common_work *work = common_work_new(store, NULL, call_id);
    unsigned tries = 0;
    enum rpcrt_code code;

    if (work == NULL) {
        return common_error_no_memory(ret_error);
    }
    do {
        code = fn(work, arg, ret_error);
    } while (code == RPCRT_ABORTED && common_retry(NULL, &tries));
    common_work_free(work);
    return code;
}

/* -- the store ------------------------------------------------------------- */

#define TRY_MS 2000u
#define PATIENCE_MS 10000u
/* The reconnection backoff is short, so that a restarted store is found
 * quickly. */
#define BACKOFF_MS_MIN 10u
#define BACKOFF_MS_MAX 200u
/* How often common_store_stop() repeats its cancellation, since a call may not
 * have started yet. */
#define STOP_AGAIN_MS 5u

/* -- opening --------------------------------------------------------------- */

enum rpcrt_code
common_store_open(const struct common_store_options *options,
                  struct common_error *ret_error,
                  struct common_store **ret_store)
{
    const struct rpcrt_channel_options channel = {
        .backoff_ms_min = BACKOFF_MS_MIN,
        .backoff_ms_max = BACKOFF_MS_MAX,
        COMMON_STORE_CHANNEL,
    };
    struct common_store *store = calloc(1, sizeof(*store));

    if (store == NULL || sodium_init() < 0 ||
        !common_monitor_init(&store->monitor)) {
        free(store);
        return common_error_no_memory(ret_error);
    }
    store->cache = common_cache_new();
    if (store->cache == NULL) {
        common_store_close(store);
        return common_error_no_memory(ret_error);
    }
    store->try_ms = options->try_ms == 0 ? TRY_MS : options->try_ms;
    store->patience_ms =
        options->patience_ms == 0 ? PATIENCE_MS : options->patience_ms;
    if (common_peer_open(options->address, options->tls, options->token_file,
                         &channel, ret_error, &store->peer) != RPCRT_OK) {
        common_store_close(store);
        return ret_error->code;
    }
    *ret_store = store;
    return RPCRT_OK;
}

struct rpcrt_channel *
common_store_channel(const struct common_store *store)
{
    return store->peer.channel;
}

void
common_store_close(struct common_store *store)
{
    if (store == NULL) {
        return;
    }
    while (store->pool != NULL) {
        struct common_store_call *pooled = store->pool;

        store->pool = pooled->next;
        rpcrt_call_free(pooled->call);
        free(pooled);
    }
    common_peer_close(&store->peer);
    common_cache_free(store->cache);
    common_monitor_fini(&store->monitor);
    free(store);
}

/* -- the pool of calls ----------------------------------------------------- */

static struct common_store_call *
pooled_new(struct common_store *store)
{
    struct common_store_call *pooled = calloc(1, sizeof(*pooled));

    if (pooled == NULL) {
        return NULL;
    }
    if (common_peer_call(&store->peer, store->try_ms, &pooled->call) !=
        RPCRT_OK) {
        free(pooled);
        return NULL;
    }
    return pooled;
}

struct common_store_call *
common_store_call_get(struct common_store *store)
{
    struct common_store_call *pooled;

    common_monitor_lock(&store->monitor);
    for (pooled = store->pool; pooled != NULL && pooled->busy;
         pooled = pooled->next) {
    }
    if (pooled != NULL) {
        pooled->busy = true;
    }
    common_monitor_unlock(&store->monitor);
    if (pooled != NULL) {
        return pooled;
    }
    pooled = pooled_new(store);
    if (pooled != NULL) {
        pooled->busy = true;
        common_monitor_lock(&store->monitor);
        pooled->next = store->pool;
        store->pool = pooled;
        common_monitor_unlock(&store->monitor);
    }
    return pooled;
}

void
common_store_call_put(struct common_store *store,
                      struct common_store_call *pooled)
{
    rpcrt_call_set_parent(pooled->call, NULL);
    common_monitor_lock(&store->monitor);
    pooled->busy = false;
    common_monitor_signal(&store->monitor);
    common_monitor_unlock(&store->monitor);
}

/* -- shutdown -------------------------------------------------------------- */

bool
common_store_stopped(struct common_store *store)
{
    bool stopped;

    common_monitor_lock(&store->monitor);
    stopped = store->stopped;
    common_monitor_unlock(&store->monitor);
    return stopped;
}

void
common_store_pause(struct common_store *store, uint32_t pause_ms)
{
    int64_t until_ms = common_monotonic_ms() + (int64_t)pause_ms;
    int64_t left_ms = pause_ms;

    common_monitor_lock(&store->monitor);
    while (!store->stopped && left_ms > 0) {
        (void)common_monitor_wait(&store->monitor, (uint32_t)left_ms);
        left_ms = until_ms - common_monotonic_ms();
    }
    common_monitor_unlock(&store->monitor);
}

/* Cancel the calls that are in use. Returns false if there are none.
 * [locked] */
static bool
cancel_all(struct common_store *store)
{
    struct common_store_call *pooled;
    bool any = false;

    RPCRT__HOLDS(&store->monitor.lock);
    for (pooled = store->pool; pooled != NULL; pooled = pooled->next) {
        if (pooled->busy) {
            any = true;
            rpcrt_call_cancel(pooled->call);
        }
    }
    return any;
}

void
common_store_stop(struct common_store *store)
{
    common_monitor_lock(&store->monitor);
    store->stopped = true;
    common_monitor_signal(&store->monitor);
    /* Cancel repeatedly, because a call that was about to start misses the
     * cancellation. */
    while (cancel_all(store)) {
        (void)common_monitor_wait(&store->monitor, STOP_AGAIN_MS);
    }
    common_monitor_unlock(&store->monitor);
}

uint32_t
common_store_try_ms(const struct common_store *store)
{
    return store->try_ms;
}

void
common_store_get_stats(const struct common_store *store,
                       struct common_store_stats *ret_stats)
{
    *ret_stats = (struct common_store_stats){
        .requests = atomic_load(&store->n_requests),
        .changes = atomic_load(&store->n_changes),
        .repeats = atomic_load(&store->n_repeats),
    };
}
