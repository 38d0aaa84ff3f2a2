/*
 * Systems of several processes: any of them can be called, and each actor is on one.
 * Processes are killed and frozen; what an actor has done stays done, once.
 */
#include "tests/rpcrt/actor/actors/system.h"

#include "rpcproxy/proxy.h"
#include "server/server.h"
#include "support/first_commit.h"
#include "support/suspension.h"

#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define ACCOUNTS 20
#define LEASE_MS 900u

static const struct rpcrt_actor_options durable = {.durable = true};
static const struct plan plan = {.name = "test",
                                 .host = host_accounts,
                                 .options = &durable,
                                 .lease_ms = LEASE_MS};

static const char *
name_of(int i, char ret_name[16])
{
    (void)snprintf(ret_name, 16, "account-%d", i);
    return ret_name;
}

/* Everything that there is, also what is on its way. */
static int64_t
sum(struct rpcrt_channel *channel)
{
    char name[16];
    int64_t all = 0;
    int i;

    for (i = 0; i < ACCOUNTS; i++) {
        all += account_balance(channel, name_of(i, name));
    }
    return all;
}

Test(processes, share_the_actors_and_pass_calls_on, .timeout = 60)
{
    MEMORY_STORE(stack, "inproc");
    struct rpcrt_channel *channels[2];
    struct node nodes[2];
    char names[2][16];
    int i;

    for (i = 0; i < 2; i++) {
        node_start(&nodes[i], stack, &durable, LEASE_MS);
        channels[i] = nodes[i].channel;
    }
    for (i = 0; i < ACCOUNTS; i++) {
        cr_expect(account_surely(&channels[i % 2], 1, name_of(i, names[0]),
                                 NULL, 10));
    }
    (void)usleep(LEASE_MS * 1000); /* the first gives half of them back */
    for (i = 0; i < ACCOUNTS; i++) {
        cr_expect(account_surely(&channels[i % 2], 1, name_of(i, names[0]),
                                 name_of((i * 7 + 1) % ACCOUNTS, names[1]), 3));
    }
    cr_expect_eq(sum(channels[0]), 10 * ACCOUNTS);
    cr_expect_eq(sum(channels[1]), 10 * ACCOUNTS);
    node_stop(&nodes[0]);
    cr_expect_eq(sum(channels[1]), 10 * ACCOUNTS);
    node_stop(&nodes[1]);
}

static void *
send_slowly(void *arg)
{
    Test__Actors__SendRequest request = TEST__ACTORS__SEND_REQUEST__INIT;

    request.to = "ben";
    request.count = 3;
    request.hold_ms = 200;
    (void)account_do_send(arg, "ada", &request);
    return NULL;
}

/* Its actors are another process's before the turn has ended. */
Test(processes, leave_in_the_middle_of_a_turn_and_all_it_sends_arrives,
     .timeout = 60)
{
    MEMORY_STORE(stack, "inproc");
    struct node nodes[2];
    pthread_t thread;

    /* The lease outlasts the turn, also on a busy machine: leaving ends it. */
    node_start(&nodes[0], stack, &durable, 20 * LEASE_MS);
    cr_assert_eq(pthread_create(&thread, NULL, send_slowly, nodes[0].channel),
                 0);
    /* Wait for the attempt that commits. */
    while (atomic_load(&account_n_holds) < (first_commit_fails() ? 2 : 1)) {
        (void)usleep(1000);
    }
    (void)rpcrt_server_drain(nodes[0].server, 5000);
    (void)pthread_join(thread, NULL);
    node_stop(&nodes[0]);
    node_start(&nodes[1], stack, &durable, LEASE_MS);
    cr_expect_str_eq(account_notes(nodes[1].channel, "ben", 3),
                     "ada 1,ada 2,ada 3");
    node_stop(&nodes[1]);
}

/* Three processes, killed one after the other; clients say everything until it is
 * answered. */
Test(processes, do_everything_once_though_they_are_killed, .timeout = 120)
{
    struct child children[3];
    struct rpcrt_channel *channels[3];
    char name[16];
    int i, n_paid = 0;

    for (i = 0; i < 3; i++) {
        child_fork(&children[i], &plan);
    }
    MEMORY_STORE(stack, "ipc");
    for (i = 0; i < 3; i++) {
        child_start(&children[i], stack_address(stack, STACK_KV));
        channels[i] = children[i].channel;
    }
    for (i = 0; i < 300; i++) {
        if (i == 100 || i == 200) {
            child_kill(&children[i / 100 - 1]);
        }
        n_paid +=
            account_surely(channels, 3, name_of(i % ACCOUNTS, name), NULL, 1);
    }
    cr_expect_eq(n_paid, 300);
    cr_expect_eq(sum(channels[2]), 300);
    for (i = 0; i < 3; i++) {
        rpcrt_channel_free(channels[i]);
        child_kill(&children[i]);
    }
}

/* -- a message that kills -------------------------------------------------- */

#define VICTIMS 3

/* One process after the other gets it, until it has killed as many as may fail with it:
 * the next one puts it aside, and tells who has asked. */
Test(processes, are_not_killed_by_one_message_for_ever, .timeout = 60)
{
    static const struct rpcrt_actor_options careful = {.durable = true,
                                                       .tries_max = VICTIMS};
    static const struct plan short_lived = {.name = "test",
                                            .host = host_accounts,
                                            .options = &careful,
                                            .lease_ms = 2000};
    Test__Actors__SendRequest request = TEST__ACTORS__SEND_REQUEST__INIT;
    struct child children[VICTIMS + 1];
    struct child *last = &children[VICTIMS];
    int i;

    for (i = 0; i <= VICTIMS; i++) {
        child_fork(&children[i], &short_lived);
    }
    MEMORY_STORE(stack, "ipc");
    child_start(&children[0], stack_address(stack, STACK_KV));
    request.to = "ben";
    request.count = 1;
    request.amount = ACCOUNT_DEADLY;
    request.ask = true;
    (void)account_do_send(children[0].channel, "ada", &request);
    rpcrt_channel_free(children[0].channel);
    cr_expect_eq(child_wait(&children[0]), SIGKILL);
    for (i = 1; i < VICTIMS; i++) {
        child_tell(&children[i], stack_address(stack, STACK_KV));
        cr_expect_eq(child_wait(&children[i]), SIGKILL);
    }
    child_start(last, stack_address(stack, STACK_KV));
    cr_expect_str_eq(account_notes(last->channel, "ada", 1), "INTERNAL");
    rpcrt_channel_free(last->channel);
    child_kill(last);
}

/* -- a store that loses its answers ---------------------------------------- */

#define MOVERS 4

struct mover {
    pthread_t thread;
    struct rpcrt_channel *channels[2];
    unsigned number;
};

static void *
move_about(void *arg)
{
    struct mover *mover = arg;
    char from[16], to[16];
    int i;

    for (i = 0; i < 25; i++) {
        int one = (int)(mover->number * 7 + (unsigned)i * 3) % ACCOUNTS;

        (void)account_surely(mover->channels, 2, name_of(one, from),
                             name_of((one + 5) % ACCOUNTS, to), 1 + i % 3);
    }
    return NULL;
}

/* Connections to the store break all the time, so that nobody knows which of its
 * changes were made. */
Test(processes, lose_and_double_nothing_while_answers_are_lost, .timeout = 120)
{
    MEMORY_STORE(stack, "ipc");
    struct proxy_options proxied = {.listen = "ipc:///tmp/x"};
    struct mover movers[MOVERS];
    struct proxy_error error;
    struct proxy *proxy;
    struct node nodes[2];
    char listen[64], name[16];
    unsigned i;

    (void)snprintf(listen, sizeof listen, "ipc:///tmp/actors-%d",
                   (int)getpid());
    proxied.listen = listen;
    proxied.target = stack_address(stack, STACK_KV);
    cr_assert_eq(proxy_start(&proxied, &error, &proxy), RPCRT_OK, "%s",
                 error.text);
    for (i = 0; i < 2; i++) {
        node_start_at(&nodes[i], proxy_address(proxy), &durable, 2000);
    }
    for (i = 0; i < ACCOUNTS; i++) {
        cr_expect(account_surely(&nodes[0].channel, 1, name_of((int)i, name),
                                 NULL, 10));
    }
    for (i = 0; i < MOVERS; i++) {
        movers[i].number = i;
        movers[i].channels[0] = nodes[i % 2].channel;
        movers[i].channels[1] = nodes[(i + 1) % 2].channel;
        cr_assert_eq(
            pthread_create(&movers[i].thread, NULL, move_about, &movers[i]), 0);
    }
    for (i = 0; i < 30; i++) {
        (void)usleep(50000);
        (void)proxy_reset(proxy, false);
    }
    for (i = 0; i < MOVERS; i++) {
        (void)pthread_join(movers[i].thread, NULL);
    }
    cr_expect_eq(sum(nodes[0].channel), 10 * ACCOUNTS);
    for (i = 0; i < 2; i++) {
        node_stop(&nodes[i]);
    }
    proxy_stop(proxy);
}

/* -- a process that sleeps ------------------------------------------------- */

/* It wakes and still believes to have its actors; what it then wants to write, the
 * store refuses. */
Test(processes, that_were_frozen_write_nothing_any_more, .timeout = 120)
{
    struct child children[2];
    struct rpcrt_channel *channels[2];
    char name[16];
    int i, j, n_paid = 0;

    for (i = 0; i < 2; i++) {
        child_fork(&children[i], &plan);
    }
    MEMORY_STORE(stack, "ipc");
    for (i = 0; i < 2; i++) {
        child_start(&children[i], stack_address(stack, STACK_KV));
        channels[i] = children[i].channel;
    }
    for (i = 0; i < 4; i++) {
        (void)kill(children[i % 2].pid, SIGSTOP);
        for (j = 0; j < ACCOUNTS; j++) {
            n_paid += account_surely(&channels[1 - i % 2], 1, name_of(j, name),
                                     NULL, 1);
        }
        (void)kill(children[i % 2].pid, SIGCONT);
        for (j = 0; j < ACCOUNTS; j++) {
            n_paid +=
                account_surely(&channels[i % 2], 1, name_of(j, name), NULL, 1);
        }
    }
    cr_expect_eq(n_paid, 8 * ACCOUNTS);
    cr_expect_eq(sum(channels[0]), 8 * ACCOUNTS);
    for (i = 0; i < 2; i++) {
        rpcrt_channel_free(channels[i]);
        child_kill(&children[i]);
    }
}

/* -- a process without a store --------------------------------------------- */

/* Others have its actors since its lease has ended: its memory of them may be old, and
 * answers nobody. Then it ends, though calls of its own wait for the store. */
Test(processes, that_are_cut_off_answer_nothing_old, .timeout = 60)
{
    MEMORY_STORE(stack, "ipc");
    Test__Actors__GetRequest request = TEST__ACTORS__GET_REQUEST__INIT;
    const Test__Actors__AccountState *reply;
    struct proxy_options proxied = {0};
    struct proxy_error error;
    struct rpcrt_call *call;
    struct proxy *proxy;
    struct node nodes[2];
    char listen[64];

    (void)snprintf(listen, sizeof listen, "ipc:///tmp/cut-%d", (int)getpid());
    proxied.listen = listen;
    proxied.target = stack_address(stack, STACK_KV);
    cr_assert_eq(proxy_start(&proxied, &error, &proxy), RPCRT_OK, "%s",
                 error.text);
    node_start_at(&nodes[0], listen, &durable, LEASE_MS);
    cr_expect(account_surely(&nodes[0].channel, 1, "ada", NULL, 5));
    cr_expect(account_surely(&nodes[0].channel, 1, "ben", NULL, 5));
    proxy_stop(proxy);
    node_start(&nodes[1], stack, &durable, LEASE_MS);
    /* The first one may have asked the other process, and have made ben busy there. */
    cr_expect(account_surely(&nodes[1].channel, 1, "ben", NULL, 3));
    cr_expect(account_surely(&nodes[1].channel, 1, "ada", NULL, 3));
    call = actor_call(nodes[0].channel, "ada", 500);
    cr_expect_neq(account_get(call, &request, &reply), RPCRT_OK);
    rpcrt_call_free(call);
    node_stop(&nodes[0]);
    node_stop(&nodes[1]);
}

/* The lease runs out while the machine sleeps, although its next renewal seems far away. */
Test(processes, that_wake_from_a_suspension_answer_nothing_old, .timeout = 60)
{
    MEMORY_STORE(stack, "ipc");
    Test__Actors__GetRequest request = TEST__ACTORS__GET_REQUEST__INIT;
    const Test__Actors__AccountState *reply;
    struct proxy_options proxied = {0};
    struct proxy_error error;
    struct proxy *proxy;
    char listen[64];

    (void)snprintf(listen, sizeof listen, "ipc:///tmp/asleep-%d",
                   (int)getpid());
    proxied.listen = listen;
    proxied.target = stack_address(stack, STACK_KV);
    cr_assert_eq(proxy_start(&proxied, &error, &proxy), RPCRT_OK, "%s",
                 error.text);
    NODE_AT(node, listen, &durable, 600000);
    cr_assert(account_surely(&node.channel, 1, "ada", NULL, 5));
    proxy_stop(proxy);
    cr_assert_eq(account_balance(node.channel, "ada"), 5,
                 "within its lease, it needs no store");
    suspend_for_s(900);
    ACTOR_CALL(call, node.channel, "ada", 500);
    cr_expect_neq(account_get(call, &request, &reply), RPCRT_OK);
}

/* -- another store --------------------------------------------------------- */

/* A store in memory is empty after its start: so are the actors, and they go on. */
Test(processes, begin_anew_with_a_store_that_lost_everything, .timeout = 60)
{
    const struct stack_options options = {.engine = "memory",
                                          .transport = "ipc"};
    struct stack *stack = stack_start(&options);
    struct proxy_options proxied = {0};
    struct proxy_error error;
    struct proxy *proxy;
    char listen[64];
    struct node node;

    (void)snprintf(listen, sizeof listen, "ipc:///tmp/anew-%d", (int)getpid());
    proxied.listen = listen;
    proxied.target = stack_address(stack, STACK_KV);
    cr_assert_eq(proxy_start(&proxied, &error, &proxy), RPCRT_OK, "%s",
                 error.text);
    node_start_at(&node, listen, &durable, LEASE_MS);
    cr_expect(account_surely(&node.channel, 1, "ada", NULL, 5));
    proxy_stop(proxy);
    (void)unlink(listen + strlen("ipc://"));
    stack_stop(stack);
    stack = stack_start(&options);
    proxied.target = stack_address(stack, STACK_KV);
    cr_assert_eq(proxy_start(&proxied, &error, &proxy), RPCRT_OK, "%s",
                 error.text);
    cr_expect(account_surely(&node.channel, 1, "ada", NULL, 3));
    cr_expect_eq(account_balance(node.channel, "ada"), 3);
    node_stop(&node);
    proxy_stop(proxy);
    stack_stop(stack);
}
