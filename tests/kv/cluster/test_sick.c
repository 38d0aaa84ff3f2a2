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
#include <rpcrt/health.h>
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
fitness_await(struct reader *reader, enum rpcrt_health_status expected)
{
    int64_t until_ms = common_monotonic_ms() + AWAIT_MS;
    enum rpcrt_health_status status = RPCRT_HEALTH_UNKNOWN;

    rpcrt_call_set_timeout(reader->call, AWAIT_MS);
    while (rpcrt_health_check(reader->call, "fitness", &status) != RPCRT_OK ||
           status != expected) {
        cr_assert_lt(common_monotonic_ms(), until_ms, "the status stays %d",
                     (int)status);
        (void)poll(NULL, 0, 20);
    }
}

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
    fitness_await(&reader, RPCRT_HEALTH_NOT_SERVING);
    expect_error(&reader, reader_put(&reader, "rejected", "1"),
                 "so ask another: nothing was changed");
    expect_error(&reader, reader_get(&reader, "rejected", 0, &reply),
                 "so ask another");
    cr_expect_geq(metric_get(group, sick, "kvd_cluster_term"), 1);
    cr_expect_not_null(strstr(page_get(group, sick, "/healthz"), " 200 "));
    faults_trouble(group, sick, trouble, false);
    members_await(group);
    fitness_await(&reader, RPCRT_HEALTH_SERVING);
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

/* Return how many lines of a member's log contain `text`. */
static unsigned
times_logged(const struct group *group, unsigned member, const char *text)
{
    char line[1024];
    unsigned n = 0;
    FILE *log;

    group_path(group, member, "../log", line, sizeof(line));
    log = fopen(line, "r");
    cr_assert_not_null(log);
    while (fgets(line, sizeof(line), log) != NULL) {
        n += strstr(line, text) != NULL;
    }
    (void)fclose(log);
    return n;
}

Test(sick, add_prints_the_error_of_a_joiner_that_backs_off)
{
    static char value[1u << 20];
    struct daemon_result result;
    char key[] = "a";

    IDLE_GROUP(group, 2, NULL);
    group.members[1].flags[0] = "--map-size=16M";
    group_start(&group, 0);
    group_start(&group, 1);
    members_do(&group, 0, "found", NULL);
    READER(reader, &group, 0);
    memset(value, 'x', sizeof(value) - 1);
    for (; key[0] <= 't'; key[0]++) {
        cr_assert_eq(reader_put(&reader, key, value), RPCRT_OK);
    }
    members_run(&group, 0, "add", group.members[1].client_address, &result);
    expect_gave_up(&result, "it can't copy the store: ");
    cr_expect_not_null(strstr(result.err, " MB of the store\n"), "%s",
                       result.err);
    /* Six copies take over 15 s of backoff. */
    cr_expect_leq(times_logged(&group, 1, "can't get the store"), 5);
}
