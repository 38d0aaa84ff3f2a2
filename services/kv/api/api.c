/*
 * Starts and stops all of kvd's services together, and relays calls to other
 * servers.
 */
#include "kv/api/kv.h"
#include "kv/api/sampler.h"

#include <rpcrt/dynamic.h>
#include <rpcrt/message.h>

/* End the streams when the server starts to drain, so that their clients move
 * to other servers. Also stop expiring leases, because clients can't renew them
 * here any more. */
static void
on_drain(void *arg)
{
    struct kvs_service *service = arg;

    /* Do this first, because the steps below take locks whose holders may be
     * waiting for the store. */
    kvs_engine_drain(service->engine);
    atomic_store(&service->draining, true);
    kvs_hub_drain(service->hub);
    if (service->leases != NULL) {
        kvs_leases_stop(service->leases);
    }
    if (service->member != NULL) {
        kvs_member_drain(service->member);
    }
    if (service->cluster != NULL) {
        kvs_cluster_drain(service->cluster);
    }
}

enum rpcrt_code
kvs_service_serve(struct rpcrt_server *server, struct kvs_service *service)
{
    static kvs_serve_fn *const parts[] = {
        kvs_kv_serve,          kvs_watch_serve,  kvs_lease_serve,
        kvs_maintenance_serve, kvs_member_serve, kvs_cluster_serve};
    enum rpcrt_code code =
        kvs_auth_install(&service->auth, service->tokens, server);
    size_t i;

    for (i = 0; code == RPCRT_OK && i < sizeof(parts) / sizeof(parts[0]); i++) {
        code = parts[i](server, service);
    }
    return code == RPCRT_OK ? rpcrt_server_on_goaway(server, on_drain, service)
                            : code;
}

void
kvs_service_fini(struct kvs_service *service)
{
    kvs_sampler_stop(service->sampler);
    service->sampler = NULL;
    kvs_leases_free(service->leases);
    service->leases = NULL;
    if (service->cached != NULL) {
        service->engine = service->cached->inner;
        kvs_engine_close(service->cached);
        service->cached = NULL;
    }
    kvs_etcd_stop_log(kvs_etcd_of(service->engine));
    kvs_hub_close(service->hub);
    service->hub = NULL;
}

enum rpcrt_code
kvs_relay(struct rpcrt_ctx *ctx, struct rpcrt_call *call,
          const struct rpcrt_method *method, const ProtobufCMessage *request,
          ProtobufCMessage *reply)
{
    const ProtobufCMessage *remote_reply = NULL;
    enum rpcrt_code code;

    rpcrt_call_set_parent(call, ctx);
    code = rpcrt_call_unary(call, method, request, &remote_reply);
    if (code == RPCRT_OK) {
        remote_reply = rpcrt_ctx_copy_message(ctx, remote_reply);
        code = remote_reply == NULL ? RPCRT_RESOURCE_EXHAUSTED : RPCRT_OK;
    }
    if (code == RPCRT_OK) {
        memcpy(reply, remote_reply, remote_reply->descriptor->sizeof_message);
    }
    return code;
}
