/*
 * kvctl lease and kvctl lock, while no server times the leases. The same with a
 * real cluster is in tests/kv/cluster/test_leases.c.
 */
#include "clients/front.h"
#include "kv/v1/kv.server.h"
#include "kv/v1/lease.server.h"
#include "support/probe.h"

#include <limits.h>
#include <stdio.h>

/* -- a store with one lease, number 7 -------------------------------------- */

struct store {
    unsigned period; /* only the last of this many lease calls is served */
    atomic_uint n_calls;
};

static Kv__V1__Header header = KV__V1__HEADER__INIT;

static enum rpcrt_code
lease_find(struct store *store, struct rpcrt_ctx *ctx, uint64_t id)
{
    if (++store->n_calls % store->period != 0) {
        return rpcrt_ctx_fail(ctx, RPCRT_UNAVAILABLE, "no leader");
    }
    return id == 7 ? RPCRT_OK : RPCRT_NOT_FOUND;
}

static enum rpcrt_code
lease_grant(void *self, struct rpcrt_ctx *ctx,
            const Kv__V1__LeaseGrantRequest *request,
            Kv__V1__LeaseGrantReply *reply)
{
    (void)request;
    reply->header = &header;
    reply->id = 7;
    return lease_find(self, ctx, reply->id);
}

static enum rpcrt_code
lease_get(void *self, struct rpcrt_ctx *ctx,
          const Kv__V1__LeaseGetRequest *request, Kv__V1__LeaseGetReply *reply)
{
    reply->header = &header;
    return lease_find(self, ctx, request->id);
}

static enum rpcrt_code
lease_revoke(void *self, struct rpcrt_ctx *ctx,
             const Kv__V1__LeaseRevokeRequest *request,
             Kv__V1__LeaseRevokeReply *reply)
{
    reply->header = &header;
    reply->deleted = 2;
    return lease_find(self, ctx, request->id);
}

static enum rpcrt_code
lease_keep(void *self, struct rpcrt_ctx *ctx)
{
    Kv__V1__LeaseKeepAliveReply reply = KV__V1__LEASE_KEEP_ALIVE_REPLY__INIT;
    const Kv__V1__LeaseKeepAliveRequest *request = NULL;
    enum rpcrt_code code = kv_lease_keep_alive_receive(ctx, &request);

    if (code != RPCRT_OK || request == NULL) {
        return code;
    }
    reply.ttl_ms = 9000;
    code = lease_find(self, ctx, request->id);
    return code == RPCRT_OK ? kv_lease_keep_alive_reply(ctx, &reply) : code;
}

static enum rpcrt_code
lock_take(void *self, struct rpcrt_ctx *ctx, const Kv__V1__TxnRequest *request,
          Kv__V1__TxnReply *reply)
{
    (void)self, (void)ctx, (void)request;
    reply->header = &header;
    reply->succeeded = true;
    return RPCRT_OK;
}

static enum rpcrt_code
serve(struct rpcrt_server *server, void *self)
{
    static const struct kv_service keys = {.txn = lock_take};
    static const struct kv_lease_service leases = {.grant = lease_grant,
                                                   .keep_alive = lease_keep,
                                                   .revoke = lease_revoke,
                                                   .get = lease_get};
    enum rpcrt_code code = kv_serve(server, &keys, self);

    header.revision = 1;
    return code == RPCRT_OK ? kv_lease_serve(server, &leases, self) : code;
}

/* -- tests ----------------------------------------------------------------- */

#define KVCTL_AT(front, address, ...)                                          \
    KVCTL(front, "--address", address, "--timeout", "1h", __VA_ARGS__)

static void
expect_all_commands_work(struct front *front, const char *address)
{
    EXPECT_EXIT(front, 0, KVCTL_AT(front, address, "lease", "grant", "9s"));
    EXPECT_OUT(front, "7\n");
    EXPECT_EXIT(front, 0, KVCTL_AT(front, address, "lease", "get", "7"));
    EXPECT_EXIT(front, 0,
                KVCTL_AT(front, address, "lease", "keep", "--once", "7"));
    EXPECT_OUT(front, "ttl_ms 9000\n");
    EXPECT_EXIT(front, 0, KVCTL_AT(front, address, "lease", "revoke", "7"));
    EXPECT_OUT(front, "deleted 2\n");
    EXPECT_EXIT(
        front, 0,
        KVCTL_AT(front, address, "lock", "--ttl", "1h", "a", "--", "true"));
    cr_expect_str_empty(front->result.err);
}

Test(lease, commands_wait_for_a_leader, .timeout = 60)
{
    struct store store = {.period = 3};

    BARE_FRONT(front);
    BED_WITH(bed, "ipc", serve, &store);
    expect_all_commands_work(&front, bed.address);
    EXPECT_EXIT(&front, 64 + RPCRT_NOT_FOUND,
                KVCTL_AT(&front, bed.address, "lease", "get", "8"));
    /* A failed attempt may have revoked it. */
    EXPECT_EXIT(&front, 0,
                KVCTL_AT(&front, bed.address, "lease", "revoke", "8"));
    EXPECT_IN(front.result.err, "lease 8 has ended");
}

Test(lease, commands_leave_a_member_that_is_cut_off, .timeout = 60)
{
    struct store cut_off = {.period = UINT_MAX};
    struct store leader = {.period = 1};
    char list[2 * RPCRT_ADDRESS_SIZE];

    BARE_FRONT(front);
    BED_WITH(first, "tcp", serve, &cut_off);
    BED_WITH(second, "tcp", serve, &leader);
    (void)snprintf(list, sizeof(list), "%s,%s", first.address, second.address);
    expect_all_commands_work(&front, list);
    EXPECT_EXIT(&front, 64 + RPCRT_NOT_FOUND,
                KVCTL_AT(&front, second.address, "lease", "revoke", "8"));
}

/* Without a server, they don't wait at all. */
Test(lease, commands_give_up_at_the_timeout, .timeout = 60)
{
    struct store store = {.period = UINT_MAX};
    char text[FRONT_PATH_SIZE];
    int exit_code = 0;

    BARE_FRONT(front);
    BED_WITH(bed, "ipc", serve, &store);
    for (unsigned ms = 300;
         store.n_calls < 2 || exit_code == 64 + RPCRT_DEADLINE_EXCEEDED;
         ms *= 2) {
        store.n_calls = 0;
        (void)snprintf(text, sizeof(text), "%ums", ms);
        exit_code = KVCTL(&front, "--address", bed.address, "--timeout", text,
                          "lease", "get", "7");
    }
    cr_expect_eq(exit_code, 64 + RPCRT_UNAVAILABLE);
    EXPECT_IN(front.result.err, "no leader");
    (void)snprintf(text, sizeof(text), "ipc://%s/none", front.folder);
    EXPECT_EXIT(&front, 64 + RPCRT_UNAVAILABLE,
                KVCTL_AT(&front, text, "lease", "get", "7"));
}
