/*
 * Registers the Lease service, and has its handlers for the server that times
 * the leases.
 */
#include "kv/api/kv.h"
#include "kv/convert/replies.h"

static enum rpcrt_code
reply_grant(struct kvs_job *job)
{
    KVS_JOB_REPLY(job, Kv__V1__LeaseGrantReply)->id = job->lease.id;
    return RPCRT_OK;
}

static enum rpcrt_code
grant(void *self, struct rpcrt_ctx *ctx,
      const Kv__V1__LeaseGrantRequest *request, Kv__V1__LeaseGrantReply *reply)
{
    const struct kvs_service *service = self;
    struct kvs_job *job;
    enum rpcrt_code code = kvs_job_begin(self, ctx, KVS_MAY_CHANGE,
                                         &reply->header, reply_grant, &job);

    if (code != RPCRT_OK) {
        return code;
    }
    job->lease.space = job->space;
    job->lease.ttl_ms = request->ttl_ms;
    return kvs_job_code(job, kvs_leases_grant(service->leases, &job->lease));
}

static enum rpcrt_code
reply_revoke(struct kvs_job *job)
{
    KVS_JOB_REPLY(job, Kv__V1__LeaseRevokeReply)->deleted = job->lease.deleted;
    return RPCRT_OK;
}

static enum rpcrt_code
revoke(void *self, struct rpcrt_ctx *ctx,
       const Kv__V1__LeaseRevokeRequest *request,
       Kv__V1__LeaseRevokeReply *reply)
{
    const struct kvs_service *service = self;
    struct kvs_job *job;
    enum rpcrt_code code = kvs_job_begin(self, ctx, KVS_MAY_CHANGE,
                                         &reply->header, reply_revoke, &job);

    if (code != RPCRT_OK) {
        return code;
    }
    job->lease.space = job->space;
    job->lease.id = request->id;
    return kvs_job_code(job, kvs_leases_revoke(service->leases, &job->lease));
}

/* Interrupt a KeepAlive stream when this server stops timing leases, so that
 * the client tries another server. */
static void
on_stopped(void *arg)
{
    rpcrt_ctx_interrupt(arg, RPCRT_UNAVAILABLE,
                        "this server no longer tracks leases");
}

enum rpcrt_code
kvs_lease_renew(const struct kvs_service *service, struct rpcrt_ctx *ctx,
                struct kvs_slice space, uint64_t id,
                struct common_error *ret_error, uint32_t *ret_ttl_ms)
{
    enum rpcrt_code code =
        kvs_leases_renew(service->leases, space, id, ret_error, ret_ttl_ms);

    /* Another server may have taken over the leases, and wouldn't see this
     * renewal. Confirming that no takeover has happened yet guarantees the time
     * to live in the reply. */
    return code == RPCRT_OK && !service->engine->ops->immediate
               ? kvs_engine_confirm(service->engine, ctx, space, ret_error)
               : code;
}

enum rpcrt_code
kvs_lease_renew_each(const struct kvs_service *service, struct rpcrt_ctx *ctx,
                     kvs_renew_fn *renew, void *arg)
{
    const Kv__V1__LeaseKeepAliveRequest *request = NULL;
    struct common_error error;
    enum rpcrt_code code = kv_lease_keep_alive_receive(ctx, &request);

    while (code == RPCRT_OK && request != NULL) {
        Kv__V1__LeaseKeepAliveReply reply =
            KV__V1__LEASE_KEEP_ALIVE_REPLY__INIT;

        reply.id = request->id;
        if (atomic_load(&service->draining)) {
            return rpcrt_ctx_fail(ctx, RPCRT_UNAVAILABLE, "the server ends");
        }
        if (renew(arg, request->id, &error, &reply.ttl_ms) != RPCRT_OK) {
            return kvs_message_error(ctx, &error);
        }
        code = kv_lease_keep_alive_reply(ctx, &reply);
        if (code == RPCRT_OK) {
            code = kv_lease_keep_alive_receive(ctx, &request);
        }
    }
    return code;
}

/* The state of a client's KeepAlive stream. */
struct keep_alive_stream {
    const struct kvs_service *service;
    struct rpcrt_ctx *ctx;
    struct kvs_slice space;
};

static enum rpcrt_code
renew(void *arg, uint64_t id, struct common_error *ret_error,
      uint32_t *ret_ttl_ms)
{
    const struct keep_alive_stream *keep_alive_stream = arg;

    return kvs_lease_renew(keep_alive_stream->service, keep_alive_stream->ctx,
                           keep_alive_stream->space, id, ret_error, ret_ttl_ms);
}

static enum rpcrt_code
keep_alive(void *self, struct rpcrt_ctx *ctx)
{
    struct keep_alive_stream keep_alive_stream = {.service = self, .ctx = ctx};
    struct kvs_leases *leases = keep_alive_stream.service->leases;
    struct kvs_lease_keeper keeper = {.stopped = on_stopped, .arg = ctx};
    struct common_error error;
    enum rpcrt_code code =
        kvs_auth_check(&keep_alive_stream.service->auth, ctx, KVS_MAY_CHANGE,
                       &keep_alive_stream.space);

    if (code != RPCRT_OK) {
        return code;
    }
    if (kvs_leases_join(leases, &keeper, &error) != RPCRT_OK) {
        return kvs_message_error(ctx, &error);
    }
    code = kvs_lease_renew_each(keep_alive_stream.service, ctx, renew,
                                &keep_alive_stream);
    kvs_leases_leave(leases, &keeper);
    return code;
}

static enum rpcrt_code
get(void *self, struct rpcrt_ctx *ctx, const Kv__V1__LeaseGetRequest *request,
    Kv__V1__LeaseGetReply *reply)
{
    const struct kvs_service *service = self;
    struct kvs_slice space = {NULL, 0};
    struct kvs_lease_state state = {.n_keys = 0};
    struct common_error error = {.code = RPCRT_OK};
    enum rpcrt_code code =
        kvs_auth_check(&service->auth, ctx, KVS_MAY_READ, &space);

    if (code != RPCRT_OK) {
        return code;
    }
    error.code =
        kvs_leases_get(service->leases, space, request->id, &error, &state);
    reply->ttl_ms = state.ttl_ms;
    reply->left_ms = state.left_ms;
    reply->keys = state.n_keys;
    return kvs_message_header_or_error(ctx, &error, &state.header,
                                       &reply->header);
}

const struct kv_lease_service kvs_lease_local = {
    .grant = grant, .keep_alive = keep_alive, .revoke = revoke, .get = get};

enum rpcrt_code
kvs_lease_serve(struct rpcrt_server *server, struct kvs_service *service)
{
    const struct kv_lease_service *handlers =
        kvs_etcd_of(service->engine) != NULL ? &kvs_lease_in_etcd
        : service->remote != NULL || service->cluster != NULL
            ? &kvs_lease_forwarded
            : &kvs_lease_local;
    struct common_error error;
    enum rpcrt_code code = kv_lease_serve(server, handlers, service);

    if (code == RPCRT_OK &&
        (handlers == &kvs_lease_local || service->cluster != NULL)) {
        code = kvs_leases_new(service->engine, NULL, &error, &service->leases);
    }
    /* Other members get the local handlers, so that their calls aren't relayed
     * again. */
    if (code == RPCRT_OK && service->cluster != NULL) {
        code =
            kv_lease_serve(service->cluster->server, &kvs_lease_local, service);
    }
    if (code == RPCRT_OK && handlers == &kvs_lease_local &&
        service->member == NULL) {
        kvs_leases_start(service->leases);
    }
    return code;
}
