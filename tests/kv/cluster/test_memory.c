/*
 * A member whose store stays out of memory says so, and still shuts down.
 */
#include "kv/cluster/faults.h"
#include "kv/cluster/members.h"
#include "support/preload/trouble.h"

#include <criterion/criterion.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>

/* A run of kvctl. */
struct client {
    const char *address;
    const char *words[3];
    struct daemon_result result;
};

static void *
client_run(void *arg)
{
    struct client *client = arg;
    const char *const arguments[] = {
        "--address",      client->address,  "--timeout",      "60s",
        client->words[0], client->words[1], client->words[2], NULL};

    daemon_run("KVCTL", arguments, NULL, &client->result);
    return NULL;
}

/* Run a client while a member is out of memory. Once the member has logged
 * `text`, shut it down and restart it with memory. */
static void
starve_and_restart(struct group *group, unsigned member, const char *trouble,
                   struct client *client, const char *text)
{
    pthread_t thread;

    faults_trouble(group, member, trouble, true);
    cr_assert_eq(pthread_create(&thread, NULL, client_run, client), 0);
    group_log_await(group, member, text);
    group_end(group, member, SIGTERM);
    faults_trouble(group, member, trouble, false);
    group_start(group, member);
    cr_assert_eq(pthread_join(thread, NULL), 0);
}

Test(memory, shutdown_with_a_put_in_flight, .timeout = 90)
{
    struct client put = {.words = {"put", "key", "value"}};
    struct client get = {.words = {"get", "key"}};

    faults_prepare();
    CLUSTER(group, 1, NULL);
    put.address = get.address = group.members[0].client_address;
    /* Open the session, so that the next entry is the Put's. */
    (void)client_run(&put);
    put.words[2] = "later";
    starve_and_restart(&group, 0, TROUBLE_NO_TXN, &put,
                       "read here. It is out of memory");
    cr_expect_neq(put.result.exit_code, 0);
    members_await(&group);
    (void)client_run(&get);
    cr_expect(strstr(get.result.out, "later"), "%s", get.result.err);
}

/* The member holds the node's lock while it waits for its store. */
Test(memory, shutdown_while_receiving_a_snapshot, .timeout = 90)
{
    struct client put = {.words = {"put", "key", "value"}};
    struct client add = {.words = {"cluster", "add"}};

    faults_prepare();
    FOUNDED_CLUSTER(group, 2, NULL);
    put.address = add.address = group.members[0].client_address;
    add.words[2] = group.members[1].client_address;
    (void)client_run(&put);
    cr_assert_eq(put.result.exit_code, 0, "%s", put.result.err);
    starve_and_restart(&group, 1, TROUBLE_NO_CURSOR, &add,
                       "the store is out of memory");
    members_await(&group);
}
