/*
 * What a cluster does for a new member without kvctl's help, and whom it doesn't add.
 */
#include "kv/cluster/members.h"
#include "kv/raft/message.h"
#include "kv/raft/net/cluster.h"
#include "kv/v1/cluster.client.h"
#include "support/dial.h"

#include <criterion/criterion.h>
#include <poll.h>
#include <string.h>

static unsigned
count_voters(const struct group *group)
{
    Kv__V1__GetClusterRequest request = KV__V1__GET_CLUSTER_REQUEST__INIT;
    const Kv__V1__ClusterState *state;
    unsigned n = 0;

    DIAL(call, group->members[0].client_address, NULL, 30000);
    request.alone = true;
    cr_assert_eq(kv_cluster_get_cluster(call, &request, &state), RPCRT_OK);
    for (size_t i = 0; i < state->n_members; i++) {
        n += state->members[i]->member->voter ? 1 : 0;
    }
    return n;
}

static unsigned
count_members(const struct group *group)
{
    struct member_state state;

    cr_assert(member_state(group, 0, &state));
    return state.n_members;
}

TestSuite(learners, .timeout = 60);

Test(learners, get_their_vote_after_the_call_has_ended)
{
    Kv__V1__AddMemberRequest request = KV__V1__ADD_MEMBER_REQUEST__INIT;

    FOUNDED_CLUSTER(group, 2, NULL);
    group_link(&group, 1, 0, "blackhole=1", NULL);
    {
        DIAL(call, group.members[0].client_address, NULL, 60000);
        request.address = "ipc://m1.socket";
        kv_cluster_add_member_start(call, &request, NULL, NULL);
        while (count_members(&group) < 2) {
            (void)poll(NULL, 0, 20);
        }
    }
    /* No handler survives a restart. */
    group_end(&group, 0, SIGTERM);
    group_start(&group, 0);
    cr_assert_eq(count_voters(&group), 1);
    group_link(&group, 1, 0, NULL, NULL);
    while (count_voters(&group) < 2) {
        (void)poll(NULL, 0, 20);
    }
}

/* A member that has moved announces itself with this metadata. It may have been removed. */
Test(learners, are_not_made_of_servers_that_only_announce_a_move)
{
    Kv__V1__AddMemberRequest request = KV__V1__ADD_MEMBER_REQUEST__INIT;
    const Kv__V1__ClusterState *state;

    FOUNDED_CLUSTER(group, 2, NULL);
    DIAL(call, group.members[0].client_address, NULL, 30000);
    request.address = "ipc://m1.socket";
    cr_assert_eq(rpcrt_call_set_metadata_text(call, KVS_MOVED_METADATA, "true"),
                 RPCRT_OK);
    cr_expect_neq(kv_cluster_add_member(call, &request, &state), RPCRT_OK);
    cr_expect_eq(count_members(&group), 1);
}

Test(learners, are_not_made_of_addresses_where_nobody_answers)
{
    Kv__V1__AddMemberRequest request = KV__V1__ADD_MEMBER_REQUEST__INIT;
    const Kv__V1__ClusterState *state;

    FOUNDED_CLUSTER(group, 1, NULL);
    DIAL(call, group.members[0].client_address, NULL, 30000);
    request.address = "ipc://nobody";
    cr_expect_neq(kv_cluster_add_member(call, &request, &state), RPCRT_OK);
    cr_expect_not_null(strstr(rpcrt_call_message(call), "ipc://nobody"), "%s",
                       rpcrt_call_message(call));
    cr_expect_eq(count_members(&group), 1);
}

/* The first message of a stream says who sends it, and from where. */
Test(learners, are_not_heard_if_their_first_message_is_damaged)
{
    Kv__V1__ClusterMessage message = KV__V1__CLUSTER_MESSAGE__INIT;
    const Kv__V1__ExchangeReply *reply;

    FOUNDED_CLUSTER(group, 1, NULL);
    DIAL(call, group.members[0].peer_address, NULL, 30000);
    message.from = 1;
    message.address = "ipc://nobody";
    message.version = KVS_RAFT_MESSAGE_VERSION;
    for (unsigned i = 0; i < 2; i++) {
        message.checksum = i == 0 ? 0 : kvs_raft_message_checksum(&message) ^ 1;
        kv_peers_exchange_open(call);
        cr_expect(kv_peers_exchange_send(call, &message));
        cr_expect_eq(kv_peers_exchange_finish(call, &reply), RPCRT_DATA_LOSS);
    }
}

/* A voter's new address is taken without a leader. Success would promise a vote here. */
Test(learners, are_not_reported_as_added_without_a_leader, .timeout = 120)
{
    Kv__V1__AddMemberRequest request = KV__V1__ADD_MEMBER_REQUEST__INIT;
    const Kv__V1__ClusterState *reply;
    struct member_state state;

    FOUNDED_CLUSTER(group, 3, NULL);
    members_do(&group, 0, "add", group.members[1].client_address);
    group_link(&group, 2, 0, "blackhole=1", NULL);
    group_link(&group, 2, 1, "blackhole=1", NULL);
    request.address = "ipc://m2.socket";
    while (count_members(&group) < 3) {
        DIAL(first, group.members[0].client_address, NULL, 1000);
        cr_assert_neq(kv_cluster_add_member(first, &request, &reply), RPCRT_OK);
        (void)poll(NULL, 0, 20);
    }
    group_end(&group, 1, SIGKILL);
    while (!member_state(&group, 0, &state) || state.leader != 0) {
        (void)poll(NULL, 0, 50);
    }
    DIAL(call, group.members[0].client_address, NULL, 60000);
    cr_expect_eq(kv_cluster_add_member(call, &request, &reply),
                 RPCRT_UNAVAILABLE, "%s", rpcrt_call_message(call));
}
