/*
 * Adding a member loses no data, and isn't upset by an election or a removal.
 */
#include "kv/cluster/lone.h"
#include "kv/cluster/members.h"
#include "kv/v1/cluster.client.h"
#include "support/dial.h"
#include "support/reader.h"

#include <criterion/criterion.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

/* Write to the store of a member that isn't running. */
static void
store_write(const struct group *group, unsigned member, char value)
{
    char path[128];
    const struct kvs_engine_options options = {.directory = path};
    struct kvs_engine *store = NULL;
    struct common_error error;

    group_path(group, member, "", path, sizeof(path));
    cr_assert_eq(kvs_engine_open(&kvs_lmdb_engine, &options, &error, &store),
                 RPCRT_OK, "%s", error.text);
    lone_put(store, value);
    kvs_engine_close(store);
}

/* The two stores have the same id, as a primary and its replica do. */
Test(joining, erases_a_newer_store_only_with_replace, .timeout = 60)
{
    Kv__V1__AddMemberRequest request = KV__V1__ADD_MEMBER_REQUEST__INIT;
    const Kv__V1__ClusterState *state = NULL;
    const Kv__V1__RangeReply *reply = NULL;
    struct daemon_result result;
    char paths[2][128];
    char command[512];

    IDLE_GROUP(group, 2, NULL);
    store_write(&group, 0, 'a');
    group_path(&group, 0, "", paths[0], sizeof(paths[0]));
    group_path(&group, 1, "", paths[1], sizeof(paths[1]));
    (void)snprintf(command, sizeof(command), "cp -a %s %s", paths[0], paths[1]);
    /* NOLINTNEXTLINE(cert-env33-c): the test's own paths */
    cr_assert_eq(system(command), 0);
    store_write(&group, 1, 'b');
    group_start(&group, 0);
    group_start(&group, 1);
    members_do(&group, 0, "found", NULL);

    members_run(&group, 0, "add", group.members[1].client_address, &result);
    cr_assert_eq(result.exit_code, 64 + RPCRT_FAILED_PRECONDITION, "%s",
                 result.err);
    cr_expect_not_null(strstr(result.err, "--replace"), "%s", result.err);
    DIAL(call, group.members[0].client_address, NULL, 30000);
    request.address = "ipc://m1.socket";
    cr_assert_eq(kv_cluster_add_member(call, &request, &state),
                 RPCRT_FAILED_PRECONDITION);
    cr_expect_not_null(strstr(rpcrt_call_message(call), "with 2 revisions"),
                       "%s", rpcrt_call_message(call));

    request.replace = true;
    cr_assert_eq(kv_cluster_add_member(call, &request, &state), RPCRT_OK, "%s",
                 rpcrt_call_message(call));
    READER(reader, &group, 1);
    cr_assert_eq(reader_get(&reader, "key", 0, &reply), RPCRT_OK);
    cr_assert_eq(reply->n_entries, 1);
    cr_expect_eq(reply->entries[0]->value.data[0], 'a');
}

/* -- while `cluster add` waits --------------------------------------------- */

struct addition {
    const struct group *group;
    pthread_t thread;
    struct daemon_result result;
};

static void *
add_main(void *arg)
{
    struct addition *addition = arg;
    const struct group *group = addition->group;

    members_run(group, 0, "add",
                group->members[group->n_members - 1].client_address,
                &addition->result);
    return NULL;
}

/* Begin to add the last member, and wait until it is a learner. It stays one,
 * because it reaches no other member. */
static void
addition_begin(struct addition *addition, struct group *group)
{
    unsigned last = group->n_members - 1;
    struct member_state state;

    for (unsigned i = 0; i < last; i++) {
        group_link(group, last, i, "blackhole=1", NULL);
    }
    addition->group = group;
    cr_assert_eq(pthread_create(&addition->thread, NULL, add_main, addition),
                 0);
    while (!member_state(group, 0, &state) || state.n_members <= last ||
           state.committed < state.last) {
        (void)poll(NULL, 0, 10);
    }
}

Test(joining, ends_with_a_vote_although_the_leader_changes, .timeout = 60)
{
    struct addition addition;

    FOUNDED_CLUSTER(group, 3, NULL);
    members_do(&group, 0, "add", group.members[1].client_address);
    addition_begin(&addition, &group);
    members_do(&group, 0, "transfer", NULL);
    group_link(&group, 2, 0, NULL, NULL);
    group_link(&group, 2, 1, NULL, NULL);
    cr_assert_eq(pthread_join(addition.thread, NULL), 0);
    cr_expect_eq(addition.result.exit_code, 0, "%s", addition.result.err);
    cr_expect_not_null(strstr(addition.result.out, "m2.socket\tfollower"), "%s",
                       addition.result.out);
}

Test(joining, does_not_undo_a_removal, .timeout = 60)
{
    struct addition addition;
    struct member_state state;

    FOUNDED_CLUSTER(group, 2, NULL);
    addition_begin(&addition, &group);
    members_do(&group, 0, "remove", "ipc://m1.socket");
    cr_assert_eq(pthread_join(addition.thread, NULL), 0);
    cr_expect_eq(addition.result.exit_code, 64 + RPCRT_ABORTED, "%s",
                 addition.result.err);
    cr_assert(member_state(&group, 0, &state));
    cr_expect_eq(state.n_members, 1);
}
