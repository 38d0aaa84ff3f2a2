/*
 * What is told of a cluster in which not all is well: by kvctl doctor, by
 * health, and by what kvctl refuses to do.
 */
#include "kv/cluster/faults.h"
#include "kv/cluster/members.h"
#include "common/ids.h"
#include "support/dial.h"
#include "support/preload/trouble.h"
#include "common/daemon.h"

#include <criterion/criterion.h>
#include <poll.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>

#define LOOK_MS 100

/* Run kvctl at an address, or several; returns the exit code. */
static int
run(const char *address, const char *const *words, struct daemon_result *result)
{
    const char *arguments[12] = {"--address", address, "--timeout", "30s"};
    size_t n = 4;

    while (*words != NULL) {
        arguments[n++] = *words++;
    }
    daemon_run("KVCTL", arguments, NULL, result);
    return result->exit_code;
}

#define RUN(address, result, ...)                                              \
    run(address, (const char *const[]){__VA_ARGS__, NULL}, result)
#define AT(group, member) (group)->members[member].client_address

/* Ask the doctor until he says this. */
static void
await_finding(const char *address, const char *text)
{
    struct daemon_result result;

    do {
        (void)poll(NULL, 0, LOOK_MS);
        (void)RUN(address, &result, "doctor");
    } while (strstr(result.out, text) == NULL);
    cr_expect_eq(result.exit_code, 1, "%s", result.out);
}

static enum rpcrt_health_status
health(const char *address, const char *service)
{
    enum rpcrt_health_status status = RPCRT_HEALTH_UNKNOWN;

    DIAL(call, address, NULL, 20000);
    cr_assert_eq(rpcrt_health_check(call, service, &status), RPCRT_OK);
    return status;
}

/* Start a member anew, with the store of a snapshot. */
static void
restore(struct group *group, unsigned member, const char *snapshot)
{
    char data[128];

    group_end(group, member, SIGTERM);
    group_path(group, member, "", data, sizeof(data));
    data[strlen(data) - 1] = '\0';
    daemon_folder_remove(data);
    group->members[member].flags[0] = "--restore";
    group->members[member].flags[1] = snapshot;
    group->members[member].flags[2] = "--restore-wait-ms=0";
    group_start(group, member);
    group->members[member].flags[0] = NULL;
}

Test(doctor, knows_what_ails_a_cluster, .timeout = 120)
{
    struct daemon_result result;
    char snapshot[128];
    char both[2 * DAEMON_ADDRESS_SIZE];

    FOUNDED_CLUSTER(group, 3, NULL);
    (void)snprintf(snapshot, sizeof(snapshot), "%s/snapshot", group.folder);
    (void)snprintf(both, sizeof(both), "%s,%s", AT(&group, 1), AT(&group, 0));

    /* One that belongs to no cluster: nothing is lost by asking it first. */
    await_finding(AT(&group, 1), "belongs to no cluster yet");
    cr_expect_eq(health(AT(&group, 1), "kv.v1.Kv"), RPCRT_HEALTH_NOT_SERVING);
    cr_assert_eq(RUN(both, &result, "put", "key", "1"), 0, "%s", result.err);
    cr_assert_eq(RUN(both, &result, "get", "key"), 0, "%s", result.err);

    /* A store that was just restored is not given up for an empty one. */
    cr_assert_eq(RUN(AT(&group, 0), &result, "snapshot", snapshot), 0, "%s",
                 result.err);
    restore(&group, 2, snapshot);
    cr_expect_eq(RUN(AT(&group, 0), &result, "cluster", "add", AT(&group, 2)),
                 64 + RPCRT_FAILED_PRECONDITION);
    cr_expect_not_null(strstr(result.err, "--replace"), "%s", result.err);
    cr_expect_eq(RUN(AT(&group, 2), &result, "status"), 0);
    cr_expect_null(strstr(result.out, "\nrevision\t0\n"), "%s", result.out);
    members_do(&group, 0, "add", AT(&group, 1));

    /* Two members survive no failure, which is a note and no finding. */
    while (RUN(both, &result, "doctor") != 0) {
        (void)poll(NULL, 0, LOOK_MS);
    }
    cr_expect_not_null(strstr(result.out, "Note: The cluster has two members"),
                       "%s", result.out);
    cr_assert_eq(RUN(AT(&group, 0), &result, "cluster", "add", AT(&group, 2),
                     "--replace"),
                 0, "%s", result.err);
    members_await(&group);
    cr_expect_eq(RUN(AT(&group, 1), &result, "doctor"), 0, "%s", result.out);
    cr_expect_str_eq(result.out, "All is well.\n");

    /* One is dead, then two. */
    group_end(&group, 2, SIGKILL);
    await_finding(AT(&group, 0), "2 of 3 voters are left, and 2 are needed");
    cr_expect_eq(health(AT(&group, 0), COMMON_READINESS), RPCRT_HEALTH_SERVING);
    group_end(&group, 1, SIGKILL);
    await_finding(AT(&group, 0), "No leader answers");
    await_finding(AT(&group, 0), "\"The majority is lost for good\"");
    /* The member names its dead leader until it has forgotten it. */
    do {
        (void)poll(NULL, 0, LOOK_MS);
        (void)RUN(AT(&group, 0), &result, "cluster", "remove",
                  "ipc://m2.socket");
    } while (strstr(result.err, "\"The majority is lost for good\"") == NULL);
    cr_expect_eq(result.exit_code, 64 + RPCRT_UNAVAILABLE, "%s", result.err);
    cr_expect_eq(health(AT(&group, 0), COMMON_READINESS),
                 RPCRT_HEALTH_NOT_SERVING);
    cr_expect_eq(health(AT(&group, 0), "kv.v1.Kv"), RPCRT_HEALTH_SERVING);
}

/* Its disk does nothing any more, and all else works: it lacks a single entry. One whose disk is
 * only slow gets on. */
Test(doctor, knows_a_member_that_does_not_get_on, .timeout = 120)
{
    struct daemon_result result;
    int64_t began_ms;

    faults_prepare();
    CLUSTER(group, 3, NULL);
    faults_trouble(&group, 1, TROUBLE_SLOW_DISK, true);
    faults_trouble(&group, 2, TROUBLE_STILL_DISK, true);
    cr_assert_eq(RUN(AT(&group, 0), &result, "put", "key", "1"), 0, "%s",
                 result.err);
    began_ms = common_monotonic_ms();
    await_finding(AT(&group, 0), "does not get on: it has been at entry");
    cr_expect_null(strstr(result.out, "m1.socket"), "%s", result.out);
    /* It takes 10 s on an idle machine. */
    group_expect_in_time("the finding", common_monotonic_ms() - began_ms,
                         20000);
    while (health(AT(&group, 2), COMMON_READINESS) !=
           RPCRT_HEALTH_NOT_SERVING) {
        (void)poll(NULL, 0, LOOK_MS);
    }
    cr_expect_eq(health(AT(&group, 1), COMMON_READINESS), RPCRT_HEALTH_SERVING);

    faults_trouble(&group, 2, TROUBLE_STILL_DISK, false);
    while (RUN(AT(&group, 0), &result, "doctor") != 0 ||
           health(AT(&group, 2), COMMON_READINESS) != RPCRT_HEALTH_SERVING) {
        (void)poll(NULL, 0, LOOK_MS);
    }
    cr_expect_eq(RUN(AT(&group, 2), &result, "get", "key"), 0, "%s",
                 result.err);
}

/* The others send it nothing any more, not even that. */
Test(doctor, knows_a_member_that_was_removed, .timeout = 120)
{
    CLUSTER(group, 3, NULL);
    members_do(&group, 0, "remove", "ipc://m2.socket");
    await_finding(AT(&group, 2), "was removed from its cluster");
    cr_expect_eq(health(AT(&group, 2), "kv.v1.Kv"), RPCRT_HEALTH_NOT_SERVING);
    group_end(&group, 2, SIGKILL);
    group_start(&group, 2);
    await_finding(AT(&group, 2), "was removed from its cluster");
}
