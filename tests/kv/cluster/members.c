/*
 * Making a cluster of a group, and looking at it: see members.h.
 */
#include "kv/cluster/members.h"

#include "common/ids.h"
#include "kv/v1/cluster.client.h"
#include "support/dial.h"

#include <criterion/criterion.h>
#include <poll.h>
#include <stdio.h>

#define ASK_MS 2000u
#define AWAIT_MS 60000
#define LOOK_MS 10

void
members_run(const struct group *group, unsigned member, const char *verb,
            const char *argument, struct daemon_result *ret_result)
{
    const char *const arguments[] = {
        "--address", group->members[member].client_address,
        "--timeout", "30s",
        "cluster",   verb,
        argument,    NULL};

    daemon_run("KVCTL", arguments, NULL, ret_result);
}

void
members_do(const struct group *group, unsigned member, const char *verb,
           const char *argument)
{
    struct daemon_result result;

    members_run(group, member, verb, argument, &result);
    cr_assert_eq(result.exit_code, 0, "cluster %s %s: %s", verb,
                 argument == NULL ? "" : argument, result.err);
}

void
members_found(struct group *group, unsigned n_members, const char *const *flags)
{
    unsigned i;
    size_t j;

    group_init(group, n_members, NULL);
    for (i = 0; i < n_members; i++) {
        for (j = 0; flags != NULL && flags[j] != NULL; j++) {
            group->members[i].flags[j] = flags[j];
        }
        group_start(group, i);
    }
    members_do(group, 0, "found", NULL);
}

void
members_open(struct group *group, unsigned n_members, const char *const *flags)
{
    unsigned i;

    members_found(group, n_members, flags);
    for (i = 1; i < n_members; i++) {
        members_do(group, 0, "add", group->members[i].client_address);
    }
    members_await(group);
}

/* -- looking --------------------------------------------------------------- */

static void
state_fill(const Kv__V1__ClusterState *reply, struct member_state *state)
{
    size_t i;

    *state = (struct member_state){.id = reply->id,
                                   .leads = reply->role ==
                                            KV__V1__CLUSTER_ROLE__LEADER,
                                   .term = reply->term,
                                   .leader = reply->leader,
                                   .last = reply->last,
                                   .committed = reply->committed,
                                   .n_members = (unsigned)reply->n_members};
    (void)snprintf(state->address, sizeof(state->address), "%s",
                   reply->address);
    for (i = 0; i < reply->n_members; i++) {
        if (reply->members[i]->member->id == reply->id) {
            state->applied = reply->members[i]->applied;
        }
    }
}

bool
member_state(const struct group *group, unsigned member,
             struct member_state *ret_state)
{
    Kv__V1__GetClusterRequest request = KV__V1__GET_CLUSTER_REQUEST__INIT;
    const Kv__V1__ClusterState *reply = NULL;
    bool ok;

    request.alone = true;
    DIAL(call, group->members[member].client_address, NULL, ASK_MS);
    ok = kv_cluster_get_cluster(call, &request, &reply) == RPCRT_OK;
    if (ok) {
        state_fill(reply, ret_state);
    }
    return ok;
}

/* Who of those that live says that it leads, in the latest term; false: nobody.
 */
static bool
leader_find(const struct group *group, struct member_state *leader)
{
    struct member_state state;
    unsigned i;

    *leader = (struct member_state){.term = 0};
    for (i = 0; i < group->n_members; i++) {
        if (group->members[i].alive && member_state(group, i, &state) &&
            state.leads && state.term > leader->term) {
            *leader = state;
        }
    }
    return leader->leads;
}

/* Whether all that live follow one leader, and have what it had when it was
 * asked before. */
static bool
all_level(const struct group *group)
{
    struct member_state leader;
    struct member_state state;
    bool level = leader_find(group, &leader);
    unsigned i;

    for (i = 0; i < group->n_members && level; i++) {
        level = !group->members[i].alive ||
                (member_state(group, i, &state) && state.leader == leader.id &&
                 state.term == leader.term && state.applied >= leader.last);
    }
    return level;
}

void
members_await(const struct group *group)
{
    int64_t until_ms = common_monotonic_ms() + AWAIT_MS;

    while (!all_level(group)) {
        cr_assert_lt(common_monotonic_ms(), until_ms,
                     "the members do not come together");
        (void)poll(NULL, 0, LOOK_MS);
    }
}

unsigned
members_leader(const struct group *group, uint64_t after)
{
    int64_t until_ms = common_monotonic_ms() + AWAIT_MS;
    struct member_state state;
    unsigned i = 0;

    while (!group->members[i].alive || !member_state(group, i, &state) ||
           !state.leads || state.term <= after) {
        i = (i + 1) % group->n_members;
        cr_assert_lt(common_monotonic_ms(), until_ms, "nobody leads");
        (void)poll(NULL, 0, i == 0 ? LOOK_MS : 0);
    }
    return i;
}
