/*
 * A member that waits for its disk or for the others blocks no thread and no
 * caller. The suite `illness` checks what the shop's users see.
 */
#include "common/ids.h"
#include "kv/cluster/members.h"
#include "support/pages.h"
#include "support/preload/trouble.h"
#include "support/reader.h"

#include <criterion/criterion.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define AWAIT_MS 60000
#define HASTY_MS 100u
/* How long a member lets calls wait for a majority. */
#define GIVE_UP_MS 10000

TestSuite(sick, .init = faults_prepare, .timeout = 180);

static const char *const pages[] = {PAGES_FLAG, NULL};

static void
expect_error(const struct reader *reader, enum rpcrt_code code,
             const char *text)
{
    cr_expect_eq(code, RPCRT_UNAVAILABLE, "%s", rpcrt_code_name(code));
    cr_expect_not_null(strstr(rpcrt_call_message(reader->call), text), "%s",
                       rpcrt_call_message(reader->call));
}

/* Check that a sick member answers its pages and rejects calls, and that it
 * serves again after `trouble`, without the write that it rejected. */
static void
expect_rejection(struct group *group, unsigned sick, const char *trouble)
{
    const Kv__V1__RangeReply *reply = NULL;

    READER(reader, group, sick);
    reader_await_fitness(&reader, RPCRT_HEALTH_NOT_SERVING);
    expect_error(&reader, reader_put(&reader, "rejected", "1"),
                 "so ask another: nothing was changed");
    expect_error(&reader, reader_get(&reader, "rejected", 0, &reply),
                 "so ask another");
    cr_expect_geq(metric_get(group, sick, "kvd_cluster_term"), 1);
    cr_expect_not_null(strstr(page_get(group, sick, "/healthz"), " 200 "));
    faults_trouble(group, sick, trouble, false);
    members_await(group);
    reader_await_fitness(&reader, RPCRT_HEALTH_SERVING);
    cr_assert_eq(reader_get(&reader, "rejected", 0, &reply), RPCRT_OK);
    cr_expect_eq(reply->n_entries, 0);
}

Test(sick, leader_hands_over_and_answers_while_it_saves_its_vote)
{
    struct member_state state;
    unsigned leader;

    CLUSTER(group, 3, pages);
    leader = members_leader(&group, 0);
    cr_assert(member_state(&group, leader, &state));
    READER(reader, &group, leader);
    cr_assert_eq(reader_put(&reader, "key", "1"), RPCRT_OK);
    faults_trouble(&group, leader, TROUBLE_STILL_DISK, true);
    expect_error(&reader, reader_put(&reader, "key", "2"),
                 "the change may be made or not");
    cr_expect_neq(members_leader(&group, state.term), leader);
    expect_rejection(&group, leader, TROUBLE_STILL_DISK);
}

/* A member reads its store's status with its lock held. */
Test(sick, member_answers_while_the_disk_holds_its_lock)
{
    unsigned sick;

    CLUSTER(group, 3, pages);
    sick = (members_leader(&group, 0) + 1) % 3;
    faults_trouble(&group, sick, TROUBLE_STILL_READS, true);
    expect_rejection(&group, sick, TROUBLE_STILL_READS);
}

/* The leader keeps its role for a minute without a majority. */
Test(sick, reads_end_with_their_callers)
{
    static const char *const flags[] = {PAGES_FLAG, "--election-ms=60000",
                                        NULL};
    const Kv__V1__RangeReply *reply = NULL;
    int64_t started_ms;

    CLUSTER(group, 2, flags);
    READER(reader, &group, 0);
    group_pause(&group, 1);
    started_ms = common_monotonic_ms();
    rpcrt_call_set_timeout(reader.call, HASTY_MS);
    do {
        (void)reader_get(&reader, "key", 0, &reply);
    } while (rpcrt_call_code(reader.call) == RPCRT_OK ||
             metric_get(&group, 0, RUNNING("Kv/Range")) < 0);
    cr_expect_eq(reader_get(&reader, "key", 0, &reply),
                 RPCRT_DEADLINE_EXCEEDED);
    metric_await(&group, 0, RUNNING("Kv/Range"), 0, 0);
    group_expect_in_time("ending the reads", common_monotonic_ms() - started_ms,
                         GIVE_UP_MS / 2);
    group_resume(&group, 1);
}

/* Nobody commits, so the write stays in flight. */
Test(sick, writes_end_with_their_callers)
{
    int64_t started_ms;

    CLUSTER(group, 2, pages);
    READER(reader, &group, 0);
    cr_assert_eq(reader_put(&reader, "key", "1"), RPCRT_OK);
    faults_trouble(&group, 1, TROUBLE_STILL_DISK, true);
    started_ms = common_monotonic_ms();
    rpcrt_call_set_timeout(reader.call, 5 * HASTY_MS);
    cr_expect_eq(reader_put(&reader, "key", "2"), RPCRT_DEADLINE_EXCEEDED);
    metric_await(&group, 0, RUNNING("Kv/Put"), 0, 0);
    group_expect_in_time("ending the write", common_monotonic_ms() - started_ms,
                         GIVE_UP_MS / 2);
    faults_trouble(&group, 1, TROUBLE_STILL_DISK, false);
    rpcrt_call_set_timeout(reader.call, AWAIT_MS);
    cr_expect_eq(reader_put(&reader, "key", "3"), RPCRT_OK);
}

/* -- full members ---------------------------------------------------------- */

/* Put `n` values of a megabyte at a member, under the keys "A", "B" and so on. */
static void
megabytes_put(const struct group *group, unsigned member, unsigned n)
{
    static char value[1u << 20];
    char key[] = "A";

    READER(reader, group, member);
    rpcrt_call_set_timeout(reader.call, AWAIT_MS);
    memset(value, 'x', sizeof(value) - 1);
    for (; n > 0; n--, key[0]++) {
        enum rpcrt_code code;

        /* The cluster is full for a moment, while a full leader hands over. */
        while ((code = reader_put(&reader, key, value)) != RPCRT_OK) {
            cr_assert(code == RPCRT_RESOURCE_EXHAUSTED ||
                          code == RPCRT_UNAVAILABLE,
                      "%s", rpcrt_call_message(reader.call));
            (void)poll(NULL, 0, 100);
        }
    }
}

static void
kvctl_do(const struct group *group, unsigned member, const char *command,
         const char *first, const char *second)
{
    struct daemon_result result;

    daemon_run("KVCTL",
               (const char *const[]){
                   "--address", group->members[member].client_address,
                   "--timeout", "60s", command, first, second, NULL},
               NULL, &result);
    cr_assert_eq(result.exit_code, 0, "%s", result.err);
}

/* Start three members, of which the first leads and has a small map. The others
 * get `flag`, which may be NULL. */
static void
small_leader_start(struct group *group, const char *flag)
{
    for (unsigned i = 0; i < 3; i++) {
        group->members[i].flags[0] = i == 0 ? "--map-size=16M" : flag;
        group_start(group, i);
    }
    members_do(group, 0, "found", NULL);
    members_do(group, 0, "add", group->members[1].client_address);
    members_do(group, 0, "add", group->members[2].client_address);
}

/* Delete all keys, and check that the small member then takes puts again. */
static void
expect_return_after_deleting(const struct group *group)
{
    char key[] = "A";

    READER(reader, group, 0);
    reader_await_fitness(&reader, RPCRT_HEALTH_NOT_SERVING);
    for (; key[0] <= 'Z'; key[0]++) {
        kvctl_do(group, 1, "del", key, NULL);
    }
    reader_await_fitness(&reader, RPCRT_HEALTH_SERVING);
    kvctl_do(group, 0, "put", "small", "1");
    cr_expect_gt(group_times_logged(group, 0, "exceeds its --map-size"), 0);
    cr_expect_eq(group_times_logged(group, 0, "has stopped"), 0);
}

Test(sick, full_leader_keeps_up_and_returns_after_deleting)
{
    IDLE_GROUP(group, 3, NULL);
    small_leader_start(&group, NULL);
    megabytes_put(&group, 1, 26);
    members_await(&group);
    expect_return_after_deleting(&group);
}

Test(sick, full_member_takes_a_copy_that_exceeds_its_map_size)
{
    IDLE_GROUP(group, 3, NULL);
    small_leader_start(&group, "--log-size=16M");
    megabytes_put(&group, 0, 8);
    group_end(&group, 0, SIGTERM);
    megabytes_put(&group, 1, 26);
    group_start(&group, 0);
    members_await(&group);
    cr_expect_gt(group_times_logged(&group, 0, "is far behind"), 0);
    expect_return_after_deleting(&group);
}

Test(sick, member_waits_for_a_full_disk_through_a_restart)
{
    char path[128];
    unsigned sick;

    CLUSTER(group, 3, NULL);
    sick = (members_leader(&group, 0) + 1) % 3;
    faults_trouble(&group, sick, TROUBLE_FULL_STORE, true);
    megabytes_put(&group, (sick + 1) % 3, 60);
    group_log_await(&group, sick, "the disk is full");
    group_end(&group, sick, SIGTERM);
    group_start(&group, sick);
    READER(reader, &group, sick);
    reader_await_fitness(&reader, RPCRT_HEALTH_NOT_SERVING);
    group_log_await(&group, sick, "Its disk is full");
    group_path(&group, sick, "../rescue", path, sizeof(path));
    kvctl_do(&group, sick, "snapshot", "--stale", path);
    faults_trouble(&group, sick, TROUBLE_FULL_STORE, false);
    members_await(&group);
    reader_await_fitness(&reader, RPCRT_HEALTH_SERVING);
    kvctl_do(&group, sick, "put", "back", "1");
}

/* A full cluster proposes no put, so no write shows that there is room again. */
Test(sick, lone_member_takes_puts_again_once_its_disk_has_room)
{
    static char value[1u << 20];
    char key[] = "A";

    CLUSTER(group, 1, NULL);
    READER(reader, &group, 0);
    faults_trouble(&group, 0, TROUBLE_FULL_STORE, true);
    memset(value, 'x', sizeof(value) - 1);
    for (; reader_put(&reader, key, value) == RPCRT_OK; key[0]++) {
        cr_assert_neq(key[0], '~');
    }
    cr_assert_eq(rpcrt_call_code(reader.call), RPCRT_RESOURCE_EXHAUSTED);
    faults_trouble(&group, 0, TROUBLE_FULL_STORE, false);
    megabytes_put(&group, 0, 1);
}

/* -- joiners --------------------------------------------------------------- */

static void
expect_gave_up(const struct daemon_result *result, const char *why)
{
    cr_expect_eq(result->exit_code, 64 + RPCRT_DEADLINE_EXCEEDED);
    cr_expect(strstr(result->err, why) != NULL &&
                  strstr(result->err, "Run this command again") != NULL,
              "%s", result->err);
}

Test(sick, add_keeps_to_the_timeout_and_can_be_continued)
{
    struct daemon_result result;

    FOUNDED_CLUSTER(group, 2, NULL);
    faults_trouble(&group, 1, TROUBLE_STILL_DISK, true);
    daemon_run("KVCTL",
               (const char *const[]){"--address",
                                     group.members[0].client_address,
                                     "--timeout", "3s", "cluster", "add",
                                     group.members[1].client_address, NULL},
               NULL, &result);
    expect_gave_up(&result, "has no vote yet");
    faults_trouble(&group, 1, TROUBLE_STILL_DISK, false);
    members_do(&group, 0, "add", group.members[1].client_address);
}

Test(sick, add_prints_the_error_of_a_joiner_that_backs_off)
{
    struct daemon_result result;

    IDLE_GROUP(group, 2, NULL);
    group.members[1].flags[0] = "--map-size=16M";
    group_start(&group, 0);
    group_start(&group, 1);
    members_do(&group, 0, "found", NULL);
    megabytes_put(&group, 0, 20);
    members_run(&group, 0, "add", group.members[1].client_address, &result);
    expect_gave_up(&result, "it can't copy the store: ");
    cr_expect_not_null(strstr(result.err, " MB of the store\n"), "%s",
                       result.err);
    /* Six copies take over 15 s of backoff. */
    cr_expect_leq(group_times_logged(&group, 1, "can't get the store"), 5);
}
