/*
 * What operators do to a cluster at a bad moment.
 */
#include "kv/cluster/members.h"
#include "support/reader.h"
#include "support/stores.h"
#include "support/writers.h"

#include <criterion/criterion.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Others who follow such an address would reach themselves. */
Test(operators, are_told_that_nobody_would_find_a_member, .timeout = 60)
{
    char folder[64];
    const char *const arguments[] = {"--engine",
                                     "raft",
                                     "--data",
                                     folder,
                                     "--no-auth",
                                     "--listen",
                                     "tcp://127.0.0.1:0",
                                     "--peer-listen",
                                     "tcp://0.0.0.0:0",
                                     "--strict=false",
                                     "--insecure-plaintext",
                                     NULL};
    struct daemon_result result;

    daemon_folder_make(folder);
    daemon_run("KVD", arguments, NULL, &result);
    cr_expect_neq(result.exit_code, 0);
    cr_expect_not_null(strstr(result.err, "--advertise"), "%s", result.err);
    daemon_folder_remove(folder);
}

/* One that is dead has all entries too, if nothing was written since. */
Test(operators, let_somebody_lead_who_lives, .timeout = 60)
{
    unsigned leader;
    unsigned dead;

    CLUSTER(group, 3, NULL);
    leader = members_leader(&group, 0);
    dead = leader == 0 ? 1 : 0; /* the first one that could be chosen */
    group_end(&group, dead, SIGKILL);
    (void)poll(NULL, 0, 1000); /* the others are heard of meanwhile */
    members_do(&group, leader, "transfer", NULL);
    cr_expect_eq(members_leader(&group, 0), 3 - leader - dead);
}

/* A script reads there who leads now. */
Test(operators, are_shown_the_new_leader, .timeout = 120)
{
    struct daemon_result result;
    unsigned i;

    CLUSTER(group, 3, NULL);
    for (i = 0; i < 6; i++) {
        members_run(&group, i % 3, "transfer", NULL, &result);
        cr_assert_eq(result.exit_code, 0, "%s", result.err);
        cr_expect_not_null(strstr(result.out, "leader"), "%s", result.out);
        cr_expect_null(strstr(result.out, "never"), "%s", result.out);
    }
}

/* The leader is asked first. If it does not answer, the member that was asked does. */
Test(operators, see_a_cluster_whose_leader_stands_still, .timeout = 60)
{
    struct daemon_result result;
    unsigned leader;
    unsigned other;

    CLUSTER(group, 3, NULL);
    leader = members_leader(&group, 0);
    other = leader == 0 ? 1 : 0;
    group_pause(&group, leader);
    members_run(&group, other, "status", NULL, &result);
    cr_expect_eq(result.exit_code, 0, "%s", result.err);
    cr_expect_not(group_times_logged(&group, other, "rpcrt_ctx_fail()"));
    group_resume(&group, leader);
}

/* -- two at once ----------------------------------------------------------- */

struct addition {
    const struct group *group;
    unsigned member;
    struct daemon_result result;
};

static void *
add_main(void *arg)
{
    struct addition *addition = arg;

    members_run(addition->group, 0, "add",
                addition->group->members[addition->member].client_address,
                &addition->result);
    return NULL;
}

Test(operators, who_add_two_members_at_once_get_both, .timeout = 120)
{
    struct addition additions[2];
    pthread_t threads[2];
    unsigned i;

    FOUNDED_CLUSTER(group, 3, NULL);
    for (i = 0; i < 2; i++) {
        additions[i] = (struct addition){.group = &group, .member = i + 1};
        cr_assert_eq(pthread_create(&threads[i], NULL, add_main, &additions[i]),
                     0);
    }
    for (i = 0; i < 2; i++) {
        (void)pthread_join(threads[i], NULL);
        cr_expect_eq(additions[i].result.exit_code, 0, "%s",
                     additions[i].result.err);
    }
    members_await(&group);
}

/* -- while much is written ------------------------------------------------- */

/* Its store is on its way until eight times as much was written as the log
 * keeps, and then for another second or more: the member must not have to begin
 * anew each time. */
Test(operators, add_a_member_while_more_is_written_than_the_log_keeps,
     .timeout = 120)
{
    static const char *const flags[] = {"--log-entries", "50", NULL};
    struct addition addition = {.member = 1};
    struct writers *writers;
    struct reader reader;
    pthread_t thread;

    FOUNDED_CLUSTER(group, 2, flags);
    reader_open(&reader, &group, 0);
    reader_fill(&reader, "key", 2000);
    reader_close(&reader);
    writers = writers_start(&group, 4, 0);
    writers_await(writers, 20);
    group_link(&group, 1, 0, NULL, "bytes-per-s=20000");
    addition.group = &group;
    cr_assert_eq(pthread_create(&thread, NULL, add_main, &addition), 0);
    writers_await(writers, 400);
    group_link(&group, 1, 0, NULL, "bytes-per-s=100000");
    (void)pthread_join(thread, NULL);
    cr_expect_eq(addition.result.exit_code, 0, "%s", addition.result.err);
    writers_stop(writers);
    writers_free(writers);
    group_link(&group, 1, 0, NULL, NULL);
    members_await(&group);
    stores_expect_equal(&group);
}

/* A thousandth of the entries that a log may have, and all of its room. */
Test(operators, write_large_values_for_longer_than_the_log_has_room,
     .timeout = 120)
{
    static const char *const flags[] = {"--log-size", "16M", NULL};
    char *value = malloc(100001);
    unsigned n_refused = 0;
    unsigned i;

    cr_assert(value);
    memset(value, 'v', 100000);
    value[100000] = '\0';
    FOUNDED_CLUSTER(group, 1, flags);
    READER(reader, &group, 0);
    for (i = 0; i < 400; i++) {
        enum rpcrt_code code = reader_put(&reader, "key", value);

        /* A slow disk may need longer to cut the log than a write waits. */
        n_refused += code == RPCRT_RESOURCE_EXHAUSTED;
        cr_assert(code == RPCRT_OK ||
                      (code == RPCRT_RESOURCE_EXHAUSTED && n_refused < 20),
                  "%u: %s", i, rpcrt_call_message(reader.call));
    }
    free(value);
}
