/*
 * `kvctl cluster add` when the leader changes during the call. Stubs play the leader
 * and the joiner.
 */
#include "clients/front.h"

#include "kv/v1/cluster.server.h"

#include <rpcrt/rpcrt.h>
#include <stdatomic.h>
#include <stdio.h>

#define LEADER_ID 1u
#define JOINER_ID 2u
#define COMMITTED 10u

static struct front front;
static struct rpcrt_server *servers[2];
static char addresses[2][FRONT_PATH_SIZE];

/* What a test sets. */
static atomic_uint leaderless;  /* this many polls find no leader */
static atomic_bool is_listed;   /* the leader has the joiner as a member */
static atomic_bool is_refusing; /* the leader fails GetCluster */
static atomic_uint catch_up_at; /* the poll after which the joiner votes */
static atomic_uint remove_at;   /* the poll that removes it; 0: none */

/* What has happened. */
static atomic_uint joiner_last; /* the last entry in its log */
static atomic_uint n_additions; /* calls of AddMember */
static atomic_uint n_polls;     /* GetCluster calls after the first of those */

static void
leader_describe(Kv__V1__ClusterState *reply)
{
    static Kv__V1__ClusterMember member = KV__V1__CLUSTER_MEMBER__INIT;
    static Kv__V1__ClusterMemberState state =
        KV__V1__CLUSTER_MEMBER_STATE__INIT;
    static Kv__V1__ClusterMemberState *states[] = {&state};

    if (state.member == NULL) {
        member.id = JOINER_ID;
        state.member = &member;
    }
    reply->id = LEADER_ID;
    reply->role = KV__V1__CLUSTER_ROLE__LEADER;
    reply->committed = COMMITTED;
    reply->members = states;
    reply->n_members = is_listed ? 1 : 0;
}

static enum rpcrt_code
leader_get(void *self, struct rpcrt_ctx *ctx,
           const Kv__V1__GetClusterRequest *request,
           Kv__V1__ClusterState *reply)
{
    (void)self;
    (void)request;
    if (is_refusing) {
        return rpcrt_ctx_fail(ctx, RPCRT_PERMISSION_DENIED, "not for you");
    }
    leader_describe(reply);
    if (n_additions > 0 && ++n_polls >= catch_up_at) {
        joiner_last = COMMITTED;
    }
    if (remove_at > 0 && n_polls >= remove_at) {
        reply->n_members = 0;
    }
    /* A follower may not have the joiner's entry yet. */
    if (n_polls > 1 && n_polls <= 1 + leaderless) {
        reply->role = KV__V1__CLUSTER_ROLE__FOLLOWER;
        reply->n_members = 0;
    }
    return RPCRT_OK;
}

/* Add the learner, and then lose the lead. */
static enum rpcrt_code
leader_add(void *self, struct rpcrt_ctx *ctx,
           const Kv__V1__AddMemberRequest *request, Kv__V1__ClusterState *reply)
{
    (void)self;
    (void)request;
    (void)reply;
    is_listed = true;
    n_additions++;
    return rpcrt_ctx_fail(ctx, RPCRT_UNAVAILABLE, "the leader has changed");
}

static enum rpcrt_code
leaderless_transfer(void *, struct rpcrt_ctx *ctx,
                    const Kv__V1__TransferLeadershipRequest *,
                    Kv__V1__ClusterState *)
{
    return rpcrt_ctx_fail(ctx, RPCRT_UNAVAILABLE, "this member does not lead");
}

static enum rpcrt_code
joiner_get(void *self, struct rpcrt_ctx *ctx,
           const Kv__V1__GetClusterRequest *request,
           Kv__V1__ClusterState *reply)
{
    (void)self;
    (void)ctx;
    (void)request;
    reply->id = JOINER_ID;
    reply->role = joiner_last > 0 ? KV__V1__CLUSTER_ROLE__FOLLOWER
                                  : KV__V1__CLUSTER_ROLE__LEARNER;
    reply->committed = joiner_last;
    reply->address = "ipc://joiner";
    reply->last = joiner_last;
    return RPCRT_OK;
}

static void
begin(void)
{
    static const struct kv_cluster_service stubs[] = {
        {.get_cluster = leader_get,
         .add_member = leader_add,
         .transfer_leadership = leaderless_transfer},
        {.get_cluster = joiner_get}};

    front_folder(&front);
    for (unsigned i = 0; i < 2; i++) {
        (void)snprintf(addresses[i], sizeof addresses[i], "ipc://%s/%u.socket",
                       front.folder, i);
        cr_assert_eq(rpcrt_server_new(NULL, &servers[i]), RPCRT_OK);
        cr_assert_eq(kv_cluster_serve(servers[i], &stubs[i], NULL), RPCRT_OK);
        cr_assert_eq(rpcrt_server_listen(servers[i], addresses[i], NULL),
                     RPCRT_OK);
    }
}

static void
end(void)
{
    rpcrt_server_free(servers[0]);
    rpcrt_server_free(servers[1]);
    front_close(&front);
}

static int
add(void)
{
    return KVCTL(&front, "--address", addresses[0], "cluster", "add",
                 addresses[1]);
}

TestSuite(add_member, .init = begin, .fini = end, .timeout = 120);

/* A repeat could undo a removal. */
Test(add_member, waits_for_the_vote_without_a_repeat)
{
    catch_up_at = 3;
    EXPECT_EXIT(&front, 0, add());
    cr_expect_eq(n_additions, 1);
}

/* The server at --address may never see a leader again. */
Test(add_member, takes_no_followers_word_for_a_removal)
{
    catch_up_at = 3;
    leaderless = 1000;
    EXPECT_EXIT(&front, 0, add());
}

Test(add_member, stops_waiting_for_a_learner_that_is_removed)
{
    catch_up_at = 5;
    remove_at = 2;
    EXPECT_EXIT(&front, 64 + RPCRT_ABORTED, add());
    EXPECT_IN(front.result.err, "was removed before it got its vote");
}

Test(add_member, reports_its_own_error_if_the_leader_then_tells_nothing)
{
    is_refusing = true;
    EXPECT_EXIT(&front, 64 + RPCRT_UNAVAILABLE, add());
    EXPECT_IN(front.result.err, "the leader has changed");
}

Test(transfer, says_what_to_do_without_a_leader, .init = begin, .fini = end,
     .timeout = 120)
{
    EXPECT_EXIT(
        &front, 64 + RPCRT_UNAVAILABLE,
        KVCTL(&front, "--address", addresses[0], "cluster", "transfer"));
    EXPECT_IN(front.result.err, "an election needs more than half");
}
