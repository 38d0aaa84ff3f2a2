/*
 * Members that come back, with their data or without, and members that are
 * exchanged.
 */
#include "kv/cluster/members.h"
#include "common/ids.h"
#include "support/reader.h"
#include "support/stores.h"
#include "support/writers.h"

#include <criterion/criterion.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

static void
expect_filled(const struct group *group, unsigned member, const char *key)
{
    const Kv__V1__RangeReply *reply = NULL;

    READER(reader, group, member);
    cr_assert_eq(reader_get(&reader, key, 0, &reply), RPCRT_OK, "%s",
                 rpcrt_call_message(reader.call));
    cr_assert_eq(reply->n_entries, 1, "member %u has no %s", member, key);
}

/* Nobody else has to be asked: if reads waited for the next heartbeat instead,
 * these would take longer than the test may. */
Test(members, alone_answer_reads_at_once, .timeout = 60)
{
    static const char *const flags[] = {"--heartbeat-ms", "2000",
                                        "--election-ms", "10000", NULL};
    const Kv__V1__RangeReply *reply = NULL;
    unsigned i;

    CLUSTER(group, 1, flags);
    READER(reader, &group, 0);
    reader_fill(&reader, "key", 1);
    for (i = 0; i < 100; i++) {
        cr_assert_eq(reader_get(&reader, "key/0", 0, &reply), RPCRT_OK);
    }
}

/* End a member, and lose its disk. */
static void
disk_lose(struct group *group, unsigned member)
{
    char data[128];

    group_end(group, member, SIGKILL);
    group_path(group, member, "", data, sizeof(data));
    daemon_folder_remove(data);
}

/* Who votes alone leads as soon as it starts, and has somebody to tell. */
Test(members, alone_with_one_that_learns_come_back, .timeout = 60)
{
    struct daemon_result result;
    struct member_state state;
    struct reader reader;
    struct group group;
    const char *const add[] = {"--address",
                               group.members[0].client_address,
                               "--timeout",
                               "2s",
                               "cluster",
                               "add",
                               group.members[1].client_address,
                               NULL};

    members_open(&group, 2, NULL);
    members_do(&group, 0, "remove", "ipc://m1.socket");
    disk_lose(&group, 1);
    group_start(&group, 1);
    group_link(&group, 1, 0, "blackhole=1", "blackhole=1");
    daemon_run("KVCTL", add, NULL, &result);
    cr_assert_eq(result.exit_code, 64 + RPCRT_DEADLINE_EXCEEDED, "%s",
                 result.err);

    group_end(&group, 0, SIGKILL);
    group_start(&group, 0);
    reader_open(&reader, &group, 0);
    cr_assert_eq(reader_put(&reader, "key", "value"), RPCRT_OK, "%s",
                 rpcrt_call_message(reader.call));
    reader_close(&reader);
    cr_assert(member_state(&group, 0, &state));
    cr_assert_eq(state.n_members, 2);
    group_link(&group, 1, 0, NULL, NULL);
    members_await(&group);
    group_close(&group);
}

Test(members, killed_at_once_come_back_with_their_data, .timeout = 120)
{
    struct reader reader;
    unsigned i;

    CLUSTER(group, 3, NULL);
    reader_open(&reader, &group, 1);
    reader_fill(&reader, "kept", 30);
    reader_close(&reader);
    for (i = 0; i < 3; i++) {
        group_end(&group, i, SIGKILL);
    }
    for (i = 0; i < 3; i++) {
        group_start(&group, i);
    }
    for (i = 0; i < 3; i++) {
        expect_filled(&group, i, "kept/29");
    }
    members_await(&group);
    stores_expect_equal(&group);
}

/* A member without its data has forgotten for whom it voted and what it has
 * acknowledged: it must not count as the one that it was. */
Test(members, without_their_data_are_others, .timeout = 120)
{
    struct member_state before;
    struct member_state after;
    int64_t until_ms;

    CLUSTER(group, 3, NULL);
    cr_assert(member_state(&group, 2, &before));
    disk_lose(&group, 2);
    group_start(&group, 2);
    cr_assert(member_state(&group, 2, &after));
    cr_assert_neq(after.id, before.id);
    cr_assert_eq(after.n_members, 0);

    /* With it there would be a majority. */
    group_end(&group, 1, SIGKILL);
    READER(reader, &group, 0);
    cr_assert_eq(reader_put(&reader, "key", "of one"), RPCRT_UNAVAILABLE);
    group_start(&group, 1);
    /* Until there is a leader again it is refused at once. */
    until_ms = common_monotonic_ms() + 30000;
    while (reader_put(&reader, "key", "of two") != RPCRT_OK) {
        cr_assert_lt(common_monotonic_ms(), until_ms, "%s",
                     rpcrt_call_message(reader.call));
        (void)poll(NULL, 0, 50);
    }
}

/* Their leaders would have the same terms. */
Test(members, of_another_cluster_are_not_added, .timeout = 60)
{
    struct daemon_result result;

    CLUSTER(group, 2, NULL);
    members_do(&group, 0, "remove", "ipc://m1.socket");
    disk_lose(&group, 1);
    group_start(&group, 1);
    members_do(&group, 1, "found", NULL);
    members_run(&group, 0, "add", group.members[1].client_address, &result);
    cr_assert_eq(result.exit_code, 64 + RPCRT_FAILED_PRECONDITION, "%s",
                 result.err);
    READER(reader, &group, 0);
    cr_assert_eq(reader_put(&reader, "key", "value"), RPCRT_OK);
}

/* Each is taken out and comes back as a new one, the leader too. */
Test(members, are_exchanged_one_by_one_while_clients_write, .timeout = 120)
{
    struct writers_count count;
    struct member_state state;
    unsigned i;

    CLUSTER(group, 3, NULL);
    WRITERS_ON(writers, &group, 2, WRITERS_ANYWHERE);
    for (i = 0; i < 3; i++) {
        char address[32];

        writers_await(writers, 20);
        (void)snprintf(address, sizeof(address), "ipc://m%u.socket", i);
        members_do(&group, (i + 1) % 3, "remove", address);
        writers_await(writers, 20);
        disk_lose(&group, i);
        group_start(&group, i);
        members_do(&group, (i + 1) % 3, "add", group.members[i].client_address);
        cr_assert(member_state(&group, i, &state));
        cr_assert_eq(state.n_members, 3);
    }
    writers_await(writers, 20);
    writers_stop(writers);
    members_await(&group);
    stores_expect_equal(&group);
    count = writers_count(writers, &group, 0);
    cr_assert_eq(count.lost, 0, "%u of %u lost", count.lost,
                 count.acknowledged);
}

/* If it removed itself, nobody would lead until the others hold an election. */
Test(members, that_lead_hand_over_before_they_are_removed, .timeout = 60)
{
    struct daemon_result result;
    struct member_state state;
    unsigned leader;

    CLUSTER(group, 3, NULL);
    leader = members_leader(&group, 0);
    cr_assert(member_state(&group, leader, &state));
    members_run(&group, (leader + 1) % 3, "remove", state.address, &result);
    cr_assert_eq(result.exit_code, 0, "%s", result.err);
    cr_assert_not_null(strstr(result.out, "\tleader\t"), "%s", result.out);
    cr_assert_null(strstr(result.out, state.address), "%s", result.out);
}

/* With one that lives and one that is dead there would be no majority, ever. */
Test(members, are_kept_while_the_others_are_dead, .timeout = 60)
{
    static const char *const flags[] = {"--election-ms", "1000", NULL};
    struct daemon_result result;

    CLUSTER(group, 3, flags);
    group_end(&group, 2, SIGKILL);
    (void)poll(NULL, 0, 6000);
    members_run(&group, 0, "remove", "ipc://m1.socket", &result);
    cr_assert_eq(result.exit_code, 64 + RPCRT_FAILED_PRECONDITION, "%s",
                 result.err);
    members_do(&group, 0, "remove", "ipc://m2.socket");
    members_do(&group, 0, "remove", "ipc://m1.socket");
    READER(reader, &group, 0);
    cr_assert_eq(reader_put(&reader, "key", "value"), RPCRT_OK, "%s",
                 rpcrt_call_message(reader.call));
}

/* -- changes at a member that is removed ----------------------------------- */

struct refused {
    struct reader reader;
    pthread_t thread;
    int64_t longest_ms; /* that a change took */
};

static void *
write_until_refused(void *arg)
{
    struct refused *refused = arg;
    enum rpcrt_code code = RPCRT_OK;

    while (code == RPCRT_OK) {
        int64_t began_ms = common_monotonic_ms();
        int64_t took_ms;

        code = reader_put(&refused->reader, "key", "value");
        took_ms = common_monotonic_ms() - began_ms;
        if (took_ms > refused->longest_ms) {
            refused->longest_ms = took_ms;
        }
    }
    return NULL;
}

/* It would wait for a leader for 10 s, and never see what becomes of the change. */
Test(members, that_are_removed_say_so_to_clients_that_wait, .timeout = 120)
{
    struct refused refused = {.longest_ms = 0};
    struct member_state state;
    char line[128];

    CLUSTER(group, 3, NULL);
    cr_assert(member_state(&group, 2, &state));
    reader_open(&refused.reader, &group, 2);
    cr_assert_eq(
        pthread_create(&refused.thread, NULL, write_until_refused, &refused),
        0);
    members_do(&group, 0, "remove", "ipc://m2.socket");
    cr_assert_eq(pthread_join(refused.thread, NULL), 0);
    cr_expect_not_null(strstr(rpcrt_call_message(refused.reader.call),
                              "removed from its cluster"),
                       "%s", rpcrt_call_message(refused.reader.call));
    group_expect_in_time("the slowest call", refused.longest_ms, 8000);
    reader_close(&refused.reader);
    (void)snprintf(line, sizeof(line), "%016llx at ipc://m2.socket removed",
                   (unsigned long long)state.id);
    group_log_await(&group, 0, line);
    group_log_await(&group, 1, line);
}

/* Member 0 has no stream from member 1, but can ask it. So it finds that member 2,
 * which has a copy of the data, is not member 1 at a new address. */
Test(members, refuse_a_clone_while_the_original_is_not_connected, .timeout = 60)
{
    char paths[2][128];
    char command[512];

    FOUNDED_CLUSTER(group, 3, NULL);
    members_do(&group, 0, "add", group.members[1].client_address);
    for (unsigned i = 3; i > 0; i--) {
        group_end(&group, i - 1, SIGTERM);
    }
    group_path(&group, 1, "", paths[0], sizeof(paths[0]));
    group_path(&group, 2, "", paths[1], sizeof(paths[1]));
    (void)snprintf(command, sizeof(command), "rm -r %s && cp -a %s %s",
                   paths[1], paths[0], paths[1]);
    cr_assert_eq(system(command),
                 0); /* NOLINT(cert-env33-c): the test's own paths */
    group_link(&group, 1, 0, "blackhole=1", NULL);
    for (unsigned i = 0; i < 3; i++) {
        group_start(&group, i);
    }
    group_log_await(&group, 0, "the one at ipc://m2.socket is refused");
}
