/*
 * A member in this process, whose store or peer fails it. A stub plays the peer.
 */
#include "kv/raft/message.h"
#include "kv/raft/net/cluster.h"
#include "kv/v1/cluster.client.h"
#include "kv/v1/cluster.server.h"
#include "support/daemon.h"
#include "support/dial.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#define PEER_ID 7u

static char folder[64];
static char address[96];
static char peer_address[96];
static struct kvs_engine *store;
static struct kvs_cluster *cluster;
static struct rpcrt_server *peer;
static atomic_bool is_corrupting;
static atomic_uint n_checks; /* GetPeer calls that look for a duplicate */

static enum rpcrt_code
get_peer(void *, struct rpcrt_ctx *ctx, const Kv__V1__GetPeerRequest *,
         Kv__V1__ClusterMember *)
{
    n_checks += rpcrt_ctx_metadata(ctx, "kv-claimant-bin", NULL) != NULL;
    return RPCRT_OK;
}

static enum rpcrt_code
fetch_state(void *, struct rpcrt_ctx *ctx, const Kv__V1__FetchStateRequest *)
{
    Kv__V1__SnapshotPart part = KV__V1__SNAPSHOT_PART__INIT;

    part.last = true;
    part.checksum = kvs_raft_part_checksum(&part) ^ (is_corrupting ? 1 : 0);
    return kv_peers_fetch_state_reply(ctx, &part);
}

static void
ignore(void *, enum rpcrt_log_level, const char *)
{
}

static void
begin(void)
{
    static const struct kv_peers_service stub = {.get_peer = get_peer,
                                                 .fetch_state = fetch_state};
    char path[96];
    const struct kvs_engine_options engine = {
        .directory = path, .size_max = 16 << 20, .externally_logged = true};
    struct kvs_cluster_options options = {.directory = path,
                                          .log_size_max = 16 << 20,
                                          .listen = address,
                                          .log = ignore};
    struct common_error error;

    daemon_folder_make(folder);
    (void)snprintf(address, sizeof address, "ipc://%s/own", folder);
    (void)snprintf(peer_address, sizeof peer_address, "ipc://%s/peer", folder);
    (void)snprintf(path, sizeof path, "%s/store", folder);
    cr_assert_eq(kvs_engine_open(&kvs_lmdb_engine, &engine, &error, &store),
                 RPCRT_OK, "%s", error.text);
    (void)snprintf(path, sizeof path, "%s/log", folder);
    options.store = store;
    cr_assert_eq(kvs_cluster_open(&options, &error, &cluster), RPCRT_OK, "%s",
                 error.text);
    cr_assert_eq(rpcrt_server_new(NULL, &peer), RPCRT_OK);
    cr_assert_eq(kv_peers_serve(peer, &stub, NULL), RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(peer, peer_address, NULL), RPCRT_OK);
}

static void
start(void)
{
    struct common_error error;

    cr_assert_eq(kvs_cluster_start(cluster, &error), RPCRT_OK, "%s",
                 error.text);
}

static void
end(void)
{
    kvs_cluster_free(cluster);
    rpcrt_server_free(peer);
    kvs_engine_close(store);
    daemon_folder_remove(folder);
}

TestSuite(peers, .init = begin, .fini = end, .timeout = 60);

static enum rpcrt_code
fail_status(struct kvs_engine *, struct rpcrt_ctx *,
            struct common_error *ret_error, struct kvs_status *)
{
    return common_error_set(ret_error, RPCRT_DATA_LOSS, "a bad disk");
}

/* The leader would take the store for an empty one, and replace it. */
Test(peers, get_no_revision_from_a_store_that_fails)
{
    static const struct kvs_engine_ops ops = {.status = fail_status};
    static struct kvs_engine failing = {.ops = &ops};
    const Kv__V1__GetPeerRequest request = KV__V1__GET_PEER_REQUEST__INIT;
    const Kv__V1__ClusterMember *member;

    failing.inner = store;
    cluster->options.store = &failing;
    start();
    DIAL(call, address, NULL, 30000);
    cr_expect_eq(kv_peers_get_peer(call, &request, &member), RPCRT_DATA_LOSS);
    cr_expect_str_eq(rpcrt_call_message(call), "a bad disk");
}

Test(peers, have_sent_no_copy_if_a_part_is_corrupt_or_refused)
{
    struct kvs_copy_state copy;

    start();
    cr_assert_not_null(kvs_cluster_link(cluster, PEER_ID, peer_address, 0));
    is_corrupting = true;
    kvs_copy_fetch(cluster, PEER_ID, 1);
    kvs_copy_get_state(cluster, &copy);
    cr_expect_not_null(strstr(copy.error, "corrupted"), "%s", copy.error);
    /* The node refuses a copy that it hasn't asked for. */
    is_corrupting = false;
    kvs_copy_fetch(cluster, PEER_ID, 1);
    kvs_copy_get_state(cluster, &copy);
    cr_expect_eq(copy.n_failures, 2);
}

/* Send one message as the peer's process `number`. */
static void
exchange(uint64_t number)
{
    Kv__V1__ClusterMessage message = KV__V1__CLUSTER_MESSAGE__INIT;
    const Kv__V1__ExchangeReply *reply;

    DIAL(call, address, NULL, 30000);
    message.from = PEER_ID;
    message.start = number;
    message.address = peer_address;
    message.version = KVS_RAFT_MESSAGE_VERSION;
    message.checksum = kvs_raft_message_checksum(&message);
    kv_peers_exchange_open(call);
    cr_expect(kv_peers_exchange_send(call, &message));
    cr_expect_eq(kv_peers_exchange_finish(call, &reply), RPCRT_OK, "%s",
                 rpcrt_call_message(call));
}

/* The check can keep a member's messages waiting for seconds. */
Test(peers, are_not_checked_for_duplicates_after_a_reconnect_or_restart)
{
    start();
    exchange(1);
    exchange(1);
    exchange(3);
    cr_expect_eq(n_checks, 0);
}
