/*
 * Tests that fail on purpose. check.py runs each, and checks what it leaves.
 */
#include "support/group.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

/* check.py shortens this for the tests that hang. */
TestSuite(failing, .timeout = 120);

static int
kvctl(const char *address, const char *verb, const char *argument)
{
    const char *const arguments[] = {"--address", address,  "--timeout", "60s",
                                     verb,        argument, NULL};
    struct daemon_result result;

    daemon_run("KVCTL", arguments, NULL, &result);
    return result.exit_code;
}

/* Start a kvd, and wait until it answers. `log` may be NULL. */
static struct daemon
start(const char *log)
{
    const char *const arguments[] = {"--engine",          "memory",
                                     "--no-auth",         "--listen",
                                     "tcp://127.0.0.1:0", NULL};
    struct daemon kvd;

    cr_assert(daemon_start(&kvd, "KVD", arguments,
                           &(struct daemon_options){.log = log}));
    (void)kvctl(kvd.address, "get", "key");
    return kvd;
}

static void
crash(const struct daemon *kvd)
{
    siginfo_t info;

    cr_assert_eq(kill(kvd->pid, SIGABRT), 0);
    cr_assert_eq(waitid(P_PID, (id_t)kvd->pid, &info, WEXITED | WNOWAIT), 0);
}

Test(failing, assertion)
{
    (void)start(NULL);
    cr_assert_fail("on purpose");
}

Test(failing, timeout)
{
    (void)start(NULL);
    (void)pause();
}

Test(failing, own_crash)
{
    (void)start(NULL);
    (void)raise(SIGKILL);
}

Test(failing, crash_before_kill)
{
    struct daemon kvd = start(NULL);

    crash(&kvd);
    (void)daemon_end(&kvd, SIGKILL);
}

Test(failing, crash_unnoticed)
{
    struct daemon kvd = start(NULL);

    crash(&kvd);
}

Test(failing, report)
{
    char log[128];
    struct daemon kvd;

    DAEMON_FOLDER(folder);
    (void)snprintf(log, sizeof(log), "%s/log", folder);
    daemon_file_write(log, "a.c:1:1: runtime error: on purpose\n");
    kvd = start(log);
    (void)daemon_end(&kvd, SIGKILL);
}

/* -- missed time limits ---------------------------------------------------- */

/* Start a Raft member, and miss a time limit. check.py removes the folder after a hang. */
static void
late_open(struct group *group, bool founds)
{
    group_init(group, 1, NULL);
    (void)fprintf(stderr, "folder: %s\n", group->folder);
    group_start(group, 0);
    cr_assert(!founds ||
              kvctl(group->members[0].client_address, "cluster", "found") == 0);
    group_expect_in_time("a step", 2, 1);
}
#define LATE_GROUP(...) OPEN_AS(group, late_open, group_close, __VA_ARGS__)

Test(failing, late)
{
    LATE_GROUP(group, true);
}

Test(failing, late_frozen)
{
    LATE_GROUP(group, true);
    group_pause(&group, 0);
}

/* This member has no cluster, so it answers no read. It does end at SIGTERM. */
Test(failing, late_unreadable)
{
    LATE_GROUP(group, false);
}

Test(failing, late_crashed)
{
    LATE_GROUP(group, true);
    crash(&group.members[0].daemon);
}

Test(failing, late_lost)
{
    LATE_GROUP(group, true);
    cr_expect_eq(kvctl(group.members[0].client_address, "get", "key"), 0,
                 "the key is lost");
}
