/*
 * A server that stands still while its connection lives: who keeps a lease alive
 * there goes on at the next one, before the lease ends.
 */
#include "clients/front.h"

#include "kv/v1/lease.server.h"

#include <rpcrt/rpcrt.h>
#include <stdatomic.h>
#include <stdio.h>

#define TTL_MS 4500u

/* Answers the first message of all, and none after it. */
static enum rpcrt_code
keep_silent(void *self, struct rpcrt_ctx *ctx)
{
    const Kv__V1__LeaseKeepAliveRequest *request = NULL;
    Kv__V1__LeaseKeepAliveReply reply = KV__V1__LEASE_KEEP_ALIVE_REPLY__INIT;
    atomic_uint *n_asked = self;
    enum rpcrt_code code;

    while ((code = kv_lease_keep_alive_receive(ctx, &request)) == RPCRT_OK &&
           request != NULL) {
        if (atomic_fetch_add(n_asked, 1) == 0) {
            reply.ttl_ms = TTL_MS;
            code = kv_lease_keep_alive_reply(ctx, &reply);
        }
    }
    return code;
}

/* Says what the other one can't: the lease has ended. */
static enum rpcrt_code
keep_ended(void *self, struct rpcrt_ctx *ctx)
{
    const Kv__V1__LeaseKeepAliveRequest *request = NULL;
    Kv__V1__LeaseKeepAliveReply reply = KV__V1__LEASE_KEEP_ALIVE_REPLY__INIT;
    enum rpcrt_code code;

    (void)self;
    while ((code = kv_lease_keep_alive_receive(ctx, &request)) == RPCRT_OK &&
           request != NULL) {
        code = kv_lease_keep_alive_reply(ctx, &reply);
    }
    return code;
}

static struct rpcrt_server *
serve(const struct kv_lease_service *service, void *self, const char *address)
{
    struct rpcrt_server *server = NULL;

    cr_assert_eq(rpcrt_server_new(NULL, &server), RPCRT_OK);
    cr_assert_eq(kv_lease_serve(server, service, self), RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(server, address, NULL), RPCRT_OK);
    return server;
}

Test(silent, server_is_left_for_the_next_before_a_lease_ends, .timeout = 60)
{
    static const struct kv_lease_service silent = {.keep_alive = keep_silent};
    static const struct kv_lease_service ended = {.keep_alive = keep_ended};
    struct rpcrt_server *servers[2];
    char addresses[2][FRONT_PATH_SIZE + 8];
    char list[sizeof(addresses) + 1];
    atomic_uint n_asked = 0;

    BARE_FRONT(front);
    (void)snprintf(addresses[0], sizeof(addresses[0]), "ipc://%s/0",
                   front.folder);
    (void)snprintf(addresses[1], sizeof(addresses[1]), "ipc://%s/1",
                   front.folder);
    (void)snprintf(list, sizeof(list), "%s,%s", addresses[0], addresses[1]);
    servers[0] = serve(&silent, &n_asked, addresses[0]);
    servers[1] = serve(&ended, NULL, addresses[1]);
    EXPECT_EXIT(&front, 64 + RPCRT_NOT_FOUND,
                KVCTL(&front, "--address", list, "lease", "keep", "7"));
    EXPECT_IN(front.result.err, "lease 7 has ended");
    cr_expect_eq(n_asked, 2);
    rpcrt_server_free(servers[0]);
    rpcrt_server_free(servers[1]);
}
