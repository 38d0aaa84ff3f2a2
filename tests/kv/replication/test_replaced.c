/*
 * A primary that was replaced never serves again, even if its disk can't take
 * the new role. An async primary needs nobody's confirmation, so nothing else
 * would stop it. The doctor reports one that can't learn of its successor.
 */
#include "support/reader.h"

#include <criterion/criterion.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Longer than a primary needs to look for a successor twice. */
#define WATCH_MS 1500
#define PAUSE_MS 50

TestSuite(replaced, .timeout = 120);

/* Let no new state file be made, as on a full disk. */
static void
state_cramp(const struct group *group)
{
    char path[128];

    group_path(group, 0, "kvd.member.new", path, sizeof(path));
    cr_assert_eq(mkdir(path, 0700), 0);
}

static void
file_rename(const struct group *group, const char *from, const char *to)
{
    char paths[2][128];

    group_path(group, 0, from, paths[0], sizeof(paths[0]));
    group_path(group, 0, to, paths[1], sizeof(paths[1]));
    cr_assert_eq(rename(paths[0], paths[1]), 0);
}

static void
replica_promote(const struct group *group)
{
    struct group_promotion promotion = {
        .member = 0, .acknowledge = "async", .accept_loss = true};

    cr_assert(group_promote(group, &promotion), "%s", promotion.why);
    cr_assert_eq(promotion.winner, 1);
}

static void
expect_no_service(const struct group *group)
{
    const Kv__V1__RangeReply *reply;

    READER(reader, group, 0);
    for (int ms = 0; ms < WATCH_MS; ms += PAUSE_MS) {
        cr_assert_eq(reader_put(&reader, "lost", "1"), RPCRT_UNAVAILABLE);
        cr_assert_eq(reader_get(&reader, "lost", 0, &reply), RPCRT_UNAVAILABLE);
        (void)poll(NULL, 0, PAUSE_MS);
    }
}

/* It would win the tie, if it had confirmed its seal. */
Test(replaced, full_primary_stops_at_its_seal)
{
    GROUP(group, 2, "async");
    state_cramp(&group);
    group_link(&group, 0, 1, "blackhole=1", "blackhole=1");
    replica_promote(&group);
    expect_no_service(&group);
}

Test(replaced, full_primary_stays_out_after_a_restart)
{
    GROUP(group, 2, "async");
    state_cramp(&group);
    group_end(&group, 0, SIGKILL);
    cr_assert(group_promote(
        &group, &(struct group_promotion){.member = 1, .accept_loss = true}));
    group_start(&group, 0);
    group_await(&group, 1);
    group_end(&group, 1, SIGTERM);
    group_end(&group, 0, SIGKILL);
    group_start(&group, 0);
    expect_no_service(&group);
    cr_expect_eq(group_times_logged(&group, 0, "replaced by"), 1);
}

Test(replaced, primary_that_can_save_nothing_remembers_its_successor)
{
    struct group_state state;

    GROUP(group, 2, "async");
    state_cramp(&group);
    file_rename(&group, "kvd.member", "away");
    replica_promote(&group);
    group_log_await(&group, 0, "replaced by");
    group_log_await(&group, 0, "msg=\"write ");
    group_end(&group, 1, SIGTERM);
    expect_no_service(&group);
    cr_expect_eq(group_times_logged(&group, 0, "replaced by"), 1);
    /* One line is for the seal, and one for the first attempt to step down. */
    cr_expect_eq(group_times_logged(&group, 0, "msg=\"write "), 2);
    /* It saves the role once it can, although the successor is away. */
    file_rename(&group, "away", "kvd.member");
    while (!group_state(&group, 0, &state) || state.promised_epoch == 1) {
        (void)poll(NULL, 0, PAUSE_MS);
    }
    cr_expect(!state.primary);
}

/* Run the doctor on two members. Returns true if it reports two primaries. */
static bool
doctor_finds_two(const struct group *group, unsigned first, unsigned second,
                 struct daemon_result *ret_result)
{
    char list[2 * DAEMON_ADDRESS_SIZE];

    (void)snprintf(list, sizeof(list), "%s,%s",
                   group->members[first].client_address,
                   group->members[second].client_address);
    daemon_run("KVCTL", (const char *[]){"--address", list, "doctor", NULL},
               NULL, ret_result);
    return strstr(ret_result->out, "Two servers are primaries") != NULL;
}

Test(replaced, primary_fails_the_doctor_until_it_reaches_its_replica)
{
    struct daemon_result result;

    GROUP(group, 2, "async");
    cr_expect_not(doctor_finds_two(&group, 0, 1, &result), "%s", result.out);
    cr_expect_not(doctor_finds_two(&group, 0, 0, &result), "%s", result.out);
    group_end(&group, 0, SIGKILL);
    cr_assert(group_promote(
        &group, &(struct group_promotion){.member = 1, .accept_loss = true}));
    group_link(&group, 0, 1, "blackhole=1", "blackhole=1");
    group_start(&group, 0);
    cr_expect(doctor_finds_two(&group, 1, 0, &result), "%s", result.out);
    cr_expect_eq(result.exit_code, 1);
    cr_expect_not_null(strstr(result.out, "this one in epoch 1, and"), "%s",
                       result.out);
    cr_expect_not_null(strstr(result.out, "the lower epoch"), "%s", result.out);
    group_link(&group, 0, 1, NULL, NULL);
    group_await(&group, 1);
    cr_expect_not(doctor_finds_two(&group, 1, 0, &result), "%s", result.out);
}
