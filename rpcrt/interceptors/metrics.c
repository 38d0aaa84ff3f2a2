/*
 * The interceptors that count calls for rpcrt/metrics.h. metrics_print.c prints
 * the counts.
 */
#include "interceptors/metrics_series.h"

#include "core/alloc.h"
#include "core/hash.h"
#include "core/observer.h"
#include <stdio.h>
#include <string.h>

/* -- creation and destruction ---------------------------------------------- */

static void
side_init(struct rpcrt__metrics_side *side, const char *name)
{
    side->name = name;
    (void)snprintf(side->other.method, sizeof side->other.method,
                   RPCRT__OTHER_METHOD);
    atomic_init(&side->other.kind, "unary");
}

static void
side_fini(struct rpcrt__metrics_side *side)
{
    for (size_t i = 0; i < RPCRT_METRICS_METHODS_MAX; i++) {
        rpcrt__free(atomic_load(&side->series[i]));
    }
}

enum rpcrt_code
rpcrt_metrics_new(struct rpcrt_metrics **ret_metrics)
{
    struct rpcrt_metrics *metrics = rpcrt__calloc(1, sizeof *metrics);

    if (metrics == NULL) {
        return RPCRT_RESOURCE_EXHAUSTED;
    }
    side_init(&metrics->server, "server");
    side_init(&metrics->client, "client");
    *ret_metrics = metrics;
    return RPCRT_OK;
}

void
rpcrt_metrics_free(struct rpcrt_metrics *metrics)
{
    if (metrics != NULL) {
        side_fini(&metrics->server);
        side_fini(&metrics->client);
        rpcrt__free(metrics);
    }
}

/* -- finding a series ------------------------------------------------------ */

/* Find a method's series in the hash table, with linear probing. If it is
 * missing, return NULL, or add it if `make` is set. With `make`, returns
 * side->other if the table is full or memory runs out. */
static struct rpcrt__series *
find(struct rpcrt__metrics_side *side, const char *method, bool make)
{
    static const struct rpcrt__hash_key no_key;
    uint32_t start = (uint32_t)rpcrt__hash(&no_key, method, strlen(method));
    struct rpcrt__series *fresh = NULL;
    struct rpcrt__series *found = NULL;

    for (uint32_t i = 0; i < RPCRT_METRICS_METHODS_MAX; i++) {
        _Atomic(struct rpcrt__series *) *slot =
            &side->series[(start + i) % RPCRT_METRICS_METHODS_MAX];

        found = atomic_load(slot);
        if (found == NULL && make && fresh == NULL) {
            fresh = rpcrt__calloc(1, sizeof *fresh);
            if (fresh != NULL) {
                (void)snprintf(fresh->method, sizeof fresh->method, "%s",
                               method);
            }
        }
        if (found == NULL && (fresh == NULL || atomic_compare_exchange_strong(
                                                   slot, &found, fresh))) {
            return fresh != NULL || !make ? fresh : &side->other;
        }
        if (strcmp(found->method, method) == 0) {
            break;
        }
        found = NULL;
    }
    rpcrt__free(fresh);
    return found != NULL || !make ? found : &side->other;
}

/* Find or add a method's series. This runs for each call, so it first tries a
 * cache that is indexed by the address of `method`, which avoids hashing. */
static struct rpcrt__series *
find_cached(struct rpcrt__metrics_side *side, const char *method)
{
    _Atomic(struct rpcrt__series *) *slot =
        &side->cache[((uintptr_t)method >> 3) % RPCRT__METRICS_CACHE_SIZE];
    struct rpcrt__series *series = atomic_load(slot);

    if (series == NULL || strcmp(series->method, method) != 0) {
        series = find(side, method, true);
        atomic_store(slot, series);
    }
    return series;
}

/* -- counting -------------------------------------------------------------- */

/* The most common transports come first, because the search is linear. */
const char *const rpcrt__metrics_transports[RPCRT__METRICS_TRANSPORTS] = {
    "tcp", "tls+tcp", "ipc", "inproc", "http", "https", "unix", "other"};

/* Return true if `address` begins with `name` and a colon. */
static bool
has_scheme(const char *address, const char *name)
{
    while (*name != '\0' && *address == *name) {
        address++;
        name++;
    }
    return *name == '\0' && *address == ':';
}

/* Return a series' counters for the transport in the address `peer`. */
static struct rpcrt__call_counts *
counts_of(struct rpcrt__series *series, const char *peer)
{
    unsigned i = 0;

    while (i < RPCRT__METRICS_TRANSPORTS - 1 &&
           !has_scheme(peer, rpcrt__metrics_transports[i])) {
        i++;
    }
    return &series->by_transport[i];
}

static void
add(atomic_ullong *counter)
{
    atomic_fetch_add_explicit(counter, 1, memory_order_relaxed);
}

/* Return the series of a served method, which then knows its kind. */
static struct rpcrt__series *
find_served(struct rpcrt_metrics *metrics, const char *method, const char *kind)
{
    struct rpcrt__series *series = method[0] == '/'
                                       ? find_cached(&metrics->server, method)
                                       : &metrics->server.other;

    if (atomic_load_explicit(&series->kind, memory_order_relaxed) == NULL) {
        atomic_store(&series->kind, kind);
    }
    return series;
}

static struct rpcrt__series *
series_of(struct rpcrt_metrics *metrics, const struct rpcrt_ctx *ctx)
{
    return find_served(metrics, rpcrt_ctx_method(ctx), rpcrt_ctx_kind(ctx));
}

static enum rpcrt_code
begin_served(void *arg, struct rpcrt_ctx *ctx)
{
    struct rpcrt__series *series = series_of(arg, ctx);
    uint64_t queued_us = rpcrt_ctx_queued_us(ctx);

    if (queued_us > 0) {
        rpcrt__histogram_add(&series->waits, queued_us);
    }
    add(&counts_of(series, rpcrt_ctx_peer(ctx))->n_started);
    return RPCRT_OK;
}

static void
count_served(void *arg, const struct rpcrt__outcome *outcome)
{
    const struct rpcrt_call_record *record = &outcome->record;
    struct rpcrt__series *series =
        find_served(arg, record->method, outcome->kind);
    struct rpcrt__call_counts *counts = counts_of(series, record->peer);

    if (!outcome->has_begun) {
        add(&counts->n_started);
    } else if (outcome->outlives_client) {
        atomic_fetch_add_explicit(&series->n_outliving, 1,
                                  memory_order_relaxed);
    }
    add(&counts->n_codes[record->code]);
    rpcrt__histogram_add(&series->times, record->duration_us);
}

static void
count_returned(void *arg, struct rpcrt_ctx *ctx)
{
    atomic_fetch_sub_explicit(&series_of(arg, ctx)->n_outliving, 1,
                              memory_order_relaxed);
}

static void
count_message(void *arg, struct rpcrt_ctx *ctx, bool is_reply)
{
    struct rpcrt__call_counts *counts =
        counts_of(series_of(arg, ctx), rpcrt_ctx_peer(ctx));

    add(is_reply ? &counts->n_streamed_out : &counts->n_streamed_in);
}

/* Only a program that wraps the interceptor calls this. */
static void
end_served(void *arg, struct rpcrt_ctx *ctx,
           const struct rpcrt_call_record *record)
{
    const struct rpcrt__outcome outcome = {
        .record = *record, .kind = rpcrt_ctx_kind(ctx), .has_begun = true};
    struct rpcrt__series *series =
        find_served(arg, record->method, outcome.kind);
    struct rpcrt__call_counts *counts = counts_of(series, record->peer);

    count_served(arg, &outcome);
    if (rpcrt__series_streams(series, "client_stream")) {
        atomic_fetch_add(&counts->n_streamed_in, record->n_requests);
    }
    if (rpcrt__series_streams(series, "server_stream")) {
        atomic_fetch_add(&counts->n_streamed_out, record->n_replies);
    }
}

/* Return the counters for a client's calls, which aren't split by transport. */
static struct rpcrt__call_counts *
client_counts(struct rpcrt__series *series)
{
    return &series->by_transport[RPCRT__METRICS_TRANSPORTS - 1];
}

static enum rpcrt_code
begin_called(void *arg, struct rpcrt_call *call, const char *method)
{
    struct rpcrt_metrics *metrics = arg;

    (void)call;
    add(&client_counts(find_cached(&metrics->client, method))->n_started);
    return RPCRT_OK;
}

static void
end_called(void *arg, struct rpcrt_call *call, const char *method)
{
    struct rpcrt_metrics *metrics = arg;
    struct rpcrt__series *series = find_cached(&metrics->client, method);

    add(&client_counts(series)->n_codes[rpcrt_call_code(call)]);
    rpcrt__histogram_add(&series->times, rpcrt_call_duration_us(call));
}

struct rpcrt_server_interceptor
rpcrt_metrics_server(struct rpcrt_metrics *metrics)
{
    static const struct rpcrt__observer observer = {.begin = begin_served,
                                                    .end = end_served,
                                                    .count = count_served,
                                                    .count_message =
                                                        count_message,
                                                    .returned = count_returned};

    return rpcrt__observer_interceptor(&observer, metrics);
}

struct rpcrt_client_interceptor
rpcrt_metrics_client(struct rpcrt_metrics *metrics)
{
    return (struct rpcrt_client_interceptor){
        .begin = begin_called, .end = end_called, .arg = metrics};
}

uint64_t
rpcrt_metrics_quantile_us(struct rpcrt_metrics *metrics, bool server,
                          const char *method, double share)
{
    struct rpcrt__series *series =
        find(server ? &metrics->server : &metrics->client, method, false);
    double count;

    if (series == NULL || rpcrt__histogram_total(&series->times) == 0) {
        return 0;
    }
    count = share * (double)rpcrt__histogram_total(&series->times);
    return rpcrt__histogram_bound_us(&series->times,
                                     count < 1 ? 1 : (uint64_t)(count + 0.5));
}
