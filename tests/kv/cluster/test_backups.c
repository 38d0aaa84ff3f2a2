/*
 * Backups that somebody makes at one member each night, whatever has become of it.
 */
#include "kv/cluster/members.h"

#include <criterion/criterion.h>
#include <dirent.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

/* Keep the latest one in the folder; returns the exit code. */
static int
backup(const struct group *group, unsigned member, const char *flag,
       struct daemon_result *result)
{
    const char *const words[] = {
        "--address", group->members[member].client_address,
        "snapshot",  "--keep=1",
        flag,        group->folder,
        NULL};

    daemon_run("KVCTL", words, NULL, result);
    return result->exit_code;
}

static unsigned
count(const struct group *group)
{
    DIR *folder = opendir(group->folder);
    const struct dirent *entry;
    unsigned n = 0;

    cr_assert_not_null(folder);
    while ((entry = readdir(folder)) != NULL) {
        n += strstr(entry->d_name, ".snapshot") != NULL;
    }
    (void)closedir(folder);
    return n;
}

static void
put(const struct group *group, const char *key)
{
    const char *const words[] = {
        "--address", group->members[0].client_address, "put", key, "1", NULL};
    struct daemon_result result;

    daemon_run("KVCTL", words, NULL, &result);
    cr_assert_eq(result.exit_code, 0, "%s", result.err);
}

/* On a busy machine an election may come between, so one good try suffices. */
Test(backups, of_a_healthy_member_have_no_warning, .timeout = 120)
{
    struct daemon_result result;
    bool is_clean = false;

    CLUSTER(group, 1, NULL);
    put(&group, "a");
    for (unsigned i = 0; i < 20 && !is_clean; i++) {
        is_clean = backup(&group, 0, "--", &result) == 0 &&
                   strstr(result.err, "warning") == NULL;
    }
    cr_expect(is_clean, "%s", result.err);
}

Test(backups, are_new_or_fail, .timeout = 120)
{
    struct daemon_result result;

    CLUSTER(group, 3, NULL);
    /* A follower has all that was acknowledged, also when it has just started. */
    group_end(&group, 2, SIGTERM);
    put(&group, "a");
    group_start(&group, 2);
    cr_assert_eq(backup(&group, 2, "--", &result), 0, "%s", result.err);
    cr_expect_not_null(strstr(result.out, "revision 1\n"), "%s", result.out);

    members_do(&group, 0, "remove", "ipc://m2.socket");
    put(&group, "b");
    cr_assert_eq(backup(&group, 0, "--", &result), 0, "%s", result.err);
    cr_expect_eq(count(&group), 1);
    cr_expect_eq(backup(&group, 2, "--", &result), 1, "%s", result.out);
    cr_expect_not_null(strstr(result.err, "was removed from its cluster"), "%s",
                       result.err);
    cr_expect_eq(count(&group), 1);
    /* It may be all that there is, and so may the others. */
    cr_expect_eq(backup(&group, 2, "--stale", &result), 0, "%s", result.err);
    cr_expect_not_null(strstr(result.err, "warning"), "%s", result.err);
    cr_expect_eq(count(&group), 2);

    /* Nobody knows what the others have done before this one started. */
    group_end(&group, 1, SIGKILL);
    group_end(&group, 0, SIGKILL);
    group_start(&group, 0);
    cr_expect_eq(backup(&group, 0, "--", &result), 1, "%s", result.out);
    cr_expect_not_null(strstr(result.err, "--stale"), "%s", result.err);
    cr_expect_eq(count(&group), 2);
}
