/*
 * The Lease service of a server that has no store of its own, or is in a
 * cluster. Calls are relayed to the server that times the leases. In a cluster
 * that is the leader, so each call first checks whether this member leads.
 */
#include "kv/api/kv.h"
#include "common/ids.h"
#include "kv/convert/replies.h"
#include "kv/remote/remote.h"
#include "kv/v1/lease.client.h"
#include "kv/v1/lease.server.h"

#include <rpcrt/dynamic.h>
#include <poll.h>

/* Create a call to the server that times the leases, as a child of `ctx`.
 * Returns OK, UNAVAILABLE if there is no leader, or RESOURCE_EXHAUSTED. */
static enum rpcrt_code
call_new(const struct kvs_service *service, struct rpcrt_ctx *ctx,
         struct kvs_slice space, struct common_error *ret_error,
         struct rpcrt_call **ret_call)
{
    struct rpcrt_call *call = NULL;
    enum rpcrt_code code;

    if (service->cluster == NULL) {
        code = kvs_remote_call(service->remote, space, 0, &call);
    } else {
        code = kvs_cluster_leader_call(service->cluster, 0, &call);
        code = code == RPCRT_OK ? kvs_call_set_namespace(call, space) : code;
    }
    if (code != RPCRT_OK) {
        return code == RPCRT_UNAVAILABLE
                   ? common_error_set(ret_error, code,
                                      "no leader to manage leases")
                   : common_error_no_memory(ret_error);
    }
    rpcrt_call_set_parent(call, ctx);
    *ret_call = call;
    return RPCRT_OK;
}

/* Return true if error messages for `ctx` may name the other server. A
 * cluster's members are public, but the server behind a cache is hidden from
 * ordinary clients. */
static bool
may_see_address(const struct kvs_service *service, struct rpcrt_ctx *ctx)
{
    return service->remote == NULL || kvs_may_see_addresses(ctx);
}

/* Check the caller's rights, and relay a unary Lease call to the server that
 * times the leases. Sets `*ret_space` to the caller's namespace. */
static enum rpcrt_code
relay(const struct kvs_service *service, struct rpcrt_ctx *ctx,
      enum kv_lease_method method, const ProtobufCMessage *request,
      struct kvs_slice *ret_space, ProtobufCMessage *reply)
{
    bool changes = method != KV_LEASE_METHOD_GET;
    struct common_error error = {.code = RPCRT_OK};
    struct rpcrt_call *call = NULL;
    enum rpcrt_code code =
        kvs_auth_check(&service->auth, ctx,
                       changes ? KVS_MAY_CHANGE : KVS_MAY_READ, ret_space);

    if (code != RPCRT_OK) {
        return code;
    }
    if (call_new(service, ctx, *ret_space, &error, &call) == RPCRT_OK &&
        kvs_relay(ctx, call, &kv_lease_rpc.methods[method], request, reply) !=
            RPCRT_OK) {
        (void)kvs_remote_fail(call, may_see_address(service, ctx), &error);
        if (changes) {
            kvs_remote_correct(call, &error);
        }
    }
    rpcrt_call_free(call);
    return kvs_message_error(ctx, &error);
}

/* Return true if this server is its cluster's leader, and so times the leases
 * itself. */
static bool
is_leader(const struct kvs_service *service)
{
    return service->cluster != NULL &&
           kvs_node_leads(service->cluster->node) != 0;
}

static enum rpcrt_code
grant(void *self, struct rpcrt_ctx *ctx,
      const Kv__V1__LeaseGrantRequest *request, Kv__V1__LeaseGrantReply *reply)
{
    struct kvs_slice space;

    return is_leader(self) ? kvs_lease_local.grant(self, ctx, request, reply)
                           : relay(self, ctx, KV_LEASE_METHOD_GRANT,
                                   &request->base, &space, &reply->base);
}

/* Handle Revoke. After a relayed call, invalidate the namespace in the cache,
 * because the lease's keys have been deleted. */
static enum rpcrt_code
revoke(void *self, struct rpcrt_ctx *ctx,
       const Kv__V1__LeaseRevokeRequest *request,
       Kv__V1__LeaseRevokeReply *reply)
{
    const struct kvs_service *service = self;
    struct kvs_header header;
    struct kvs_slice space;
    enum rpcrt_code code;

    if (is_leader(service)) {
        return kvs_lease_local.revoke(self, ctx, request, reply);
    }
    code = relay(service, ctx, KV_LEASE_METHOD_REVOKE, &request->base, &space,
                 &reply->base);
    if (code == RPCRT_OK && service->cached != NULL &&
        kvs_header_of(reply->header, &header)) {
        kvs_cache_invalidate(service->cached, space, &header);
    }
    return code;
}

static enum rpcrt_code
get(void *self, struct rpcrt_ctx *ctx, const Kv__V1__LeaseGetRequest *request,
    Kv__V1__LeaseGetReply *reply)
{
    struct kvs_slice space;

    return is_leader(self) ? kvs_lease_local.get(self, ctx, request, reply)
                           : relay(self, ctx, KV_LEASE_METHOD_GET,
                                   &request->base, &space, &reply->base);
}

/* -- streams --------------------------------------------------------------- */

/* How long a renewal is retried while it is UNAVAILABLE: long enough for an
 * election. After that, the client can try other servers. */
#define RETRY_TIMEOUT_MS 2000
#define PAUSE_MS 50

/* A client's KeepAlive stream, and the stream that relays it to the server that
 * times the leases. */
struct relay {
    const struct kvs_service *service;
    struct rpcrt_ctx *ctx;
    struct kvs_slice space;
    struct rpcrt_call *call; /* the outgoing stream; NULL: not open */
    uint64_t leader;         /* the leader's id when `call` was opened */
};

/* Return the leader's id, or 0 if it is unknown or there is no cluster. */
static uint64_t
leader_of(const struct kvs_service *service)
{
    struct kvs_node_state state = {.core.leader = 0};

    if (service->cluster != NULL) {
        kvs_node_get_state(service->cluster->node, &state);
    }
    return state.core.leader;
}

static void
relay_close(struct relay *relay)
{
    rpcrt_call_free(relay->call);
    relay->call = NULL;
}

/* Wait for the next reply on the outgoing stream. Returns false if another
 * member becomes the leader first, because a frozen leader would never
 * reply. */
static bool
relay_await(const struct relay *relay)
{
    while (rpcrt_call_wait_next(relay->call, PAUSE_MS) != RPCRT_OK) {
        uint64_t leader = leader_of(relay->service);

        if (leader != 0 && leader != relay->leader) {
            return false;
        }
    }
    return true;
}

/* Renew a lease at the other server, opening the outgoing stream if necessary.
 * A failure closes that stream. */
static enum rpcrt_code
relay_renew(struct relay *relay, uint64_t id, struct common_error *ret_error,
            uint32_t *ret_ttl_ms)
{
    Kv__V1__LeaseKeepAliveRequest request =
        KV__V1__LEASE_KEEP_ALIVE_REQUEST__INIT;
    const Kv__V1__LeaseKeepAliveReply *reply = NULL;

    if (relay->call == NULL) {
        relay->leader = leader_of(relay->service);
        if (call_new(relay->service, relay->ctx, relay->space, ret_error,
                     &relay->call) != RPCRT_OK) {
            return ret_error->code;
        }
        kv_lease_keep_alive_open(relay->call);
    }
    request.id = id;
    if (kv_lease_keep_alive_send(relay->call, &request) &&
        !relay_await(relay)) {
        relay_close(relay);
        return common_error_set(ret_error, RPCRT_UNAVAILABLE,
                                "another member leads by now");
    }
    if (kv_lease_keep_alive_next(relay->call, &reply)) {
        *ret_ttl_ms = reply->ttl_ms;
        return RPCRT_OK;
    }
    if (kv_lease_keep_alive_finish(relay->call) == RPCRT_OK) {
        (void)common_error_set(ret_error, RPCRT_UNAVAILABLE,
                               "%.100s has ended the stream",
                               rpcrt_call_peer(relay->call));
    } else {
        (void)kvs_remote_fail(relay->call,
                              may_see_address(relay->service, relay->ctx),
                              ret_error);
    }
    relay_close(relay);
    return ret_error->code;
}

/* Make one attempt to renew a lease: locally if this member leads, otherwise at
 * the other server. */
static enum rpcrt_code
renew_once(struct relay *relay, uint64_t id, struct common_error *ret_error,
           uint32_t *ret_ttl_ms)
{
    const struct kvs_service *service = relay->service;
    uint64_t term =
        service->cluster == NULL ? 0 : kvs_node_leads(service->cluster->node);
    enum rpcrt_code code;

    if (term == 0) {
        return relay_renew(relay, id, ret_error, ret_ttl_ms);
    }
    relay_close(relay);
    code = kvs_lease_renew(service, relay->ctx, relay->space, id, ret_error,
                           ret_ttl_ms);
    return code != RPCRT_OK || kvs_node_leads(service->cluster->node) == term
               ? code
               : common_error_set(ret_error, RPCRT_UNAVAILABLE,
                                  "this member is no longer the leader");
}

static enum rpcrt_code
renew(void *arg, uint64_t id, struct common_error *ret_error,
      uint32_t *ret_ttl_ms)
{
    struct relay *relay = arg;
    int64_t failed_ms = 0;
    enum rpcrt_code code;

    while ((code = renew_once(relay, id, ret_error, ret_ttl_ms)) ==
               RPCRT_UNAVAILABLE &&
           !rpcrt_ctx_cancelled(relay->ctx) &&
           !atomic_load(&relay->service->draining)) {
        int64_t now_ms = common_monotonic_ms();

        failed_ms = failed_ms == 0 ? now_ms : failed_ms;
        if (now_ms - failed_ms >= RETRY_TIMEOUT_MS) {
            break;
        }
        (void)poll(NULL, 0, PAUSE_MS);
    }
    return code;
}

static enum rpcrt_code
keep_alive(void *self, struct rpcrt_ctx *ctx)
{
    struct relay relay = {.service = self, .ctx = ctx};
    enum rpcrt_code code;

    if (is_leader(self)) {
        return kvs_lease_local.keep_alive(self, ctx);
    }
    code =
        kvs_auth_check(&relay.service->auth, ctx, KVS_MAY_CHANGE, &relay.space);
    if (code == RPCRT_OK) {
        code = kvs_lease_renew_each(self, ctx, renew, &relay);
    }
    relay_close(&relay);
    return code;
}

const struct kv_lease_service kvs_lease_forwarded = {
    .grant = grant, .keep_alive = keep_alive, .revoke = revoke, .get = get};
