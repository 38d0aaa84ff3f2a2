/*
 * `kvctl cluster add` with a leader of 0.3.23, which checks no joiner's store, and gives
 * the vote only during a call. Stubs play the leader and the joiner.
 */
#include "clients/front.h"

#include "kv/v1/cluster.server.h"
#include "kv/v1/kv.server.h"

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
static atomic_uint revision; /* of the joiner's store */
static atomic_uint
    catch_up_at;               /* the poll after which the joiner has the log */
static atomic_uint leaderless; /* this many polls find no leader */
static atomic_bool is_listed;  /* the leader has the joiner as a member */
static atomic_bool is_refusing; /* the leader fails GetCluster */
static atomic_bool is_promoted; /* the joiner votes once it has the log */

/* What has happened. */
static atomic_uint joiner_last; /* the last entry in its log */
static atomic_uint n_additions; /* calls of AddMember */
static atomic_uint n_polls;     /* GetCluster calls after the first of those */
static atomic_bool was_early; /* a repeat came before the joiner had the log */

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
    /* A follower may not have the joiner's entry yet. */
    if (n_polls > 1 && n_polls <= 1 + leaderless) {
        reply->role = KV__V1__CLUSTER_ROLE__FOLLOWER;
        reply->n_members = 0;
    }
    return RPCRT_OK;
}

/* Lose the lead in the first call, and give the vote in the second. */
static enum rpcrt_code
leader_add(void *self, struct rpcrt_ctx *ctx,
           const Kv__V1__AddMemberRequest *request, Kv__V1__ClusterState *reply)
{
    (void)self;
    (void)request;
    is_listed = true;
    if (++n_additions == 1) {
        return rpcrt_ctx_fail(ctx, RPCRT_UNAVAILABLE, "the leader has changed");
    }
    was_early = was_early || joiner_last < COMMITTED;
    leader_describe(reply);
    return RPCRT_OK;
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
    reply->role = is_promoted && joiner_last > 0
                      ? KV__V1__CLUSTER_ROLE__FOLLOWER
                      : KV__V1__CLUSTER_ROLE__LEARNER;
    reply->committed = joiner_last;
    reply->address = "ipc://joiner";
    reply->last = joiner_last;
    return RPCRT_OK;
}

static enum rpcrt_code
joiner_status(void *self, struct rpcrt_ctx *ctx,
              const Kv__V1__StatusRequest *request, Kv__V1__StatusReply *reply)
{
    static Kv__V1__Header header = KV__V1__HEADER__INIT;

    (void)self;
    (void)ctx;
    (void)request;
    header.revision = revision;
    reply->header = &header;
    return RPCRT_OK;
}

static void
begin(void)
{
    static const struct kv_cluster_service stubs[] = {
        {.get_cluster = leader_get, .add_member = leader_add},
        {.get_cluster = joiner_get}};
    static const struct kv_service store = {.status = joiner_status};

    front_folder(&front);
    for (unsigned i = 0; i < 2; i++) {
        (void)snprintf(addresses[i], sizeof addresses[i], "ipc://%s/%u.socket",
                       front.folder, i);
        cr_assert_eq(rpcrt_server_new(NULL, &servers[i]), RPCRT_OK);
        cr_assert_eq(kv_cluster_serve(servers[i], &stubs[i], NULL), RPCRT_OK);
        cr_assert_eq(kv_serve(servers[i], &store, NULL), RPCRT_OK);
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

/* An earlier repeat could undo a removal. */
Test(add_member, is_repeated_once_the_learner_has_caught_up)
{
    catch_up_at = 3;
    EXPECT_EXIT(&front, 0, add());
    cr_expect_eq(n_additions, 2);
    cr_expect_not(was_early);
}

Test(add_member, takes_no_followers_word_for_a_removal)
{
    leaderless = 1;
    EXPECT_EXIT(&front, 0, add());
}

/* The server at --address may never see a leader again. */
Test(add_member, ends_when_the_joiner_knows_of_its_vote)
{
    leaderless = 1000;
    is_promoted = true;
    EXPECT_EXIT(&front, 0, add());
    cr_expect_eq(n_additions, 1);
}

Test(add_member, is_not_called_for_a_server_with_a_store)
{
    revision = 5;
    EXPECT_EXIT(&front, 1, add());
    EXPECT_IN(front.result.err, "--replace");
    is_refusing = true;
    EXPECT_EXIT(&front, 64 + RPCRT_PERMISSION_DENIED, add());
    cr_expect_eq(n_additions, 0);
}

Test(add_member, is_called_again_for_a_learner_with_a_store)
{
    revision = 5;
    is_listed = true;
    n_additions = 1;
    EXPECT_EXIT(&front, 0, add());
}

Test(add_member, reports_its_own_error_if_the_leader_then_tells_nothing)
{
    is_refusing = true;
    EXPECT_EXIT(&front, 64 + RPCRT_UNAVAILABLE, add());
    EXPECT_IN(front.result.err, "the leader has changed");
}
