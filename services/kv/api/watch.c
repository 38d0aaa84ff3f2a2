/*
 * The handler of Watch. A running watch occupies no thread: its watcher lives
 * in the call's memory, and the hub's callbacks send the replies and finish the
 * call.
 */
#include "kv/api/kv.h"
#include "common/revocation.h"
#include "kv/convert/replies.h"
#include "kv/v1/kv.server.h"

#include <rpcrt/stream.h>
#include <stdlib.h>

struct watch_call {
    struct kvs_watcher watcher;
    struct rpcrt_ctx *ctx;
    size_t space_size;
    bool keys_only;
};

/* -- messages -------------------------------------------------------------- */

static void
change_fill(const struct watch_call *watch_call, const struct kvs_entry *change,
            Kv__V1__KeyValue *ret_message)
{
    struct kvs_entry shown = *change;

    shown.key = kvs_namespace_strip(change->key, watch_call->space_size);
    if (watch_call->keys_only) {
        shown.value.size = 0;
    }
    kvs_message_entry(&shown, ret_message);
}

static enum rpcrt_code
take(struct kvs_watcher *watcher, const struct kvs_watch_update *update)
{
    const struct watch_call *watch_call = (struct watch_call *)(void *)watcher;
    Kv__V1__WatchReply reply = KV__V1__WATCH_REPLY__INIT;
    Kv__V1__Staleness stale;
    Kv__V1__Header header;
    const struct kvs_entry *change;
    Kv__V1__KeyValue *messages;
    Kv__V1__KeyValue **pointers;
    enum rpcrt_code code;
    size_t n = 0;

    if (rpcrt_ctx_writable(watch_call->ctx) == 0) {
        return RPCRT_LATER;
    }
    for (change = update->changes; change != NULL; change = change->next) {
        n++;
    }
    messages = malloc(n * (sizeof(*messages) + sizeof(*pointers)) + 1);
    if (messages == NULL) {
        return RPCRT_RESOURCE_EXHAUSTED;
    }
    pointers = (Kv__V1__KeyValue **)(void *)(messages + n);
    n = 0;
    for (change = update->changes; change != NULL; change = change->next) {
        change_fill(watch_call, change, &messages[n]);
        pointers[n] = &messages[n];
        n++;
    }
    kvs_message_fill_header(&update->header, &header, &stale);
    reply.header = &header;
    reply.changes = pointers;
    reply.n_changes = n;
    reply.run_id = update->run_id;
    code = kv_watch_reply(watch_call->ctx, &reply);
    free(messages);
    return code;
}

/* Finish the call after the hub has dropped its watcher. */
static void
end(struct kvs_watcher *watcher, const struct common_error *why)
{
    struct rpcrt_ctx *ctx = ((struct watch_call *)(void *)watcher)->ctx;

    rpcrt_ctx_finish(ctx,
                     why->code == RPCRT_CANCELLED
                         ? RPCRT_OK
                         : rpcrt_ctx_fail(ctx, why->code, "%s", why->text));
}

/* -- calls ----------------------------------------------------------------- */

/* Validate the request's key range, and convert it to a span of full keys in
 * the namespace `space`. Returns OK, or fails `ctx`. */
static enum rpcrt_code
span_read(struct rpcrt_ctx *ctx, const Kv__V1__WatchRequest *request,
          struct kvs_slice space, struct kvs_span *ret_span)
{
    const struct kvs_memory memory = kvs_message_memory(ctx);
    struct kvs_range range = {.limit = 0};
    struct kvs_slice *end = &ret_span->end;
    struct common_error error;

    kvs_message_span(&request->key, &request->end, &range.span);
    if (kvs_check_range(&range, &error) != RPCRT_OK) {
        return kvs_message_error(ctx, &error);
    }
    *ret_span = range.span;
    if (!kvs_namespace_span(space, &memory, ret_span)) {
        return rpcrt_ctx_no_memory(ctx);
    }
    if (ret_span->one) {
        /* The copy ends in a zero byte, which makes it the exclusive end of a
         * one-key span. */
        end->size = ret_span->first.size + 1;
        end->data =
            rpcrt_ctx_copy(ctx, ret_span->first.data, ret_span->first.size);
    }
    return end->data != NULL ? RPCRT_OK : rpcrt_ctx_no_memory(ctx);
}

/* Wait for a cluster member's store to catch up if the watch starts beyond its
 * next revision. The client may have seen a revision that this member hasn't
 * applied yet. Returns OK, or fails `ctx`. */
static enum rpcrt_code
await_seen(const struct kvs_service *service, struct rpcrt_ctx *ctx,
           struct kvs_slice space, uint64_t revision)
{
    struct common_error error;
    struct kvs_header latest;
    enum rpcrt_code code;

    if (service->cluster == NULL || revision == 0) {
        return RPCRT_OK;
    }
    code = kvs_engine_latest(service->engine, &error, &latest);
    if (code == RPCRT_OK && revision > latest.revision + 1) {
        code = kvs_engine_confirm(service->engine, ctx, space, &error);
    }
    return code == RPCRT_OK ? code
                            : rpcrt_ctx_fail(ctx, code, "%s", error.text);
}

/* A read that precedes a watch on etcd. The hub's thread starts one watch at a
 * time, and would wait for a silent etcd long after the callers have left. This
 * read ends with its caller, and occupies no thread. */
struct etcd_probe {
    struct kvs_read read;
    struct kvs_watcher *watcher;
};

static void
probe_done(void *arg)
{
    struct etcd_probe *probe = arg;

    if (probe->read.error.code == RPCRT_OK) {
        kvs_watch_begin(probe->watcher);
    } else {
        end(probe->watcher, &probe->read.error);
    }
}

/* Start a watch once etcd has replied. Returns the handler's result. */
static enum rpcrt_code
begin_on_etcd(const struct kvs_service *service, struct watch_call *watch_call,
              struct kvs_slice space)
{
    struct rpcrt_ctx *ctx = watch_call->ctx;
    struct etcd_probe *probe = rpcrt_ctx_alloc(ctx, sizeof(*probe));

    if (probe == NULL) {
        return rpcrt_ctx_no_memory(ctx);
    }
    *probe = (struct etcd_probe){
        .read = {.space = space,
                 .range = {.span.first = kvs_slice_text("0"),
                           .keys_only = true},
                 .memory = kvs_message_memory(ctx),
                 .caller = ctx,
                 .done = probe_done,
                 .arg = probe},
        .watcher = &watch_call->watcher};
    if (kvs_engine_read(service->engine, &probe->read)) {
        probe_done(probe);
    }
    return RPCRT_LATER;
}

enum rpcrt_code
kvs_watch_service_watch(void *self, struct rpcrt_ctx *ctx,
                        const Kv__V1__WatchRequest *request)
{
    static const struct kvs_watcher_ops ops = {.take = take, .end = end};
    const struct kvs_service *service = self;
    struct kvs_slice space = {NULL, 0};
    struct watch_call *watch_call = rpcrt_ctx_alloc(ctx, sizeof(*watch_call));
    enum rpcrt_code code =
        kvs_auth_check(&service->auth, ctx, KVS_MAY_READ, &space);

    if (code == RPCRT_OK && watch_call == NULL) {
        code = rpcrt_ctx_no_memory(ctx);
    }
    if (code == RPCRT_OK) {
        code = span_read(ctx, request, space, &watch_call->watcher.span);
    }
    if (code == RPCRT_OK) {
        code = await_seen(service, ctx, space, request->revision);
    }
    if (code != RPCRT_OK) {
        return code;
    }
    watch_call->ctx = ctx;
    watch_call->space_size = space.size;
    watch_call->keys_only = request->keys_only;
    watch_call->watcher.hub = service->hub;
    watch_call->watcher.ops = &ops;
    watch_call->watcher.revision = request->revision;
    watch_call->watcher.store_id = request->store_id;
    watch_call->watcher.epoch = request->epoch;
    watch_call->watcher.run_id = request->run_id;
    watch_call->watcher.progress_ms = request->progress_ms;
    rpcrt_ctx_on_writable(ctx, kvs_watch_ready, &watch_call->watcher);
    rpcrt_ctx_on_cancel(ctx, kvs_watch_leave, &watch_call->watcher);
    common_on_revoked(ctx, kvs_watch_leave, &watch_call->watcher);
    if (kvs_etcd_of(service->engine) != NULL) {
        return begin_on_etcd(service, watch_call, space);
    }
    /* From here on the hub may end the call at any time. */
    kvs_watch_begin(&watch_call->watcher);
    return RPCRT_LATER;
}

/* -- the hub --------------------------------------------------------------- */

enum rpcrt_code
kvs_watch_serve(struct rpcrt_server *server, struct kvs_service *service)
{
    uint64_t backlog_max = service->watch_backlog == 0
                               ? KVS_WATCH_BACKLOG_DEFAULT
                               : service->watch_backlog;
    bool has_runs =
        service->cluster == NULL && kvs_etcd_of(service->engine) == NULL;
    struct common_error error;
    enum rpcrt_code code =
        service->remote != NULL
            ? kvs_remote_hub_open(service->remote, &error, &service->hub)
            : kvs_hub_open(service->engine, backlog_max, has_runs, &error,
                           &service->hub);

    (void)server;
    if (code == RPCRT_OK && service->cache.size_max > 0) {
        code = kvs_cache_open(service->engine, service->hub, &service->cache,
                              &error, &service->cached);
        service->engine = code == RPCRT_OK ? service->cached : service->engine;
    }
    return code;
}
