/*
 * Mailboxes have an end: what happens there is the type's choice.
 */
#include "tests/rpcrt/actor/actors/system.h"

#include <pthread.h>
#include <string.h>
#include <unistd.h>

#define CALLERS 8

struct caller {
    pthread_t thread;
    struct rpcrt_channel *channel;
    enum rpcrt_code code;
};

static atomic_int n_told;

static void *
pay_ben(void *arg)
{
    struct caller *caller = arg;

    caller->code = account_do_pay(caller->channel, "ben", 1, NULL);
    (void)atomic_fetch_add(&n_told, 1);
    return NULL;
}

static void *
hold_ben(void *arg)
{
    (void)account_do_hold(arg, "ben", 0);
    return NULL;
}

/* Have a thread keep the account busy until it is released. */
static pthread_t
hold_start(struct rpcrt_channel *channel)
{
    pthread_t thread;

    cr_assert_eq(pthread_create(&thread, NULL, hold_ben, channel), 0);
    while (!atomic_load(&account_held)) {
        (void)usleep(1000);
    }
    return thread;
}

static void
hold_end(pthread_t thread)
{
    atomic_store(&account_release, true);
    (void)pthread_join(thread, NULL);
}

/* Have so many pay an account at once that is busy and has room for three; returns how
 * many could. */
static int
crowd(enum rpcrt_actor_full full, int64_t *ret_balance)
{
    const struct rpcrt_actor_options options = {.full = full, .mailbox_max = 3};
    struct caller callers[CALLERS];
    pthread_t holder;
    int i, n = 0;

    NODE_ON(node, NULL, &options, 0);
    holder = hold_start(node.channel);
    for (i = 0; i < CALLERS; i++) {
        callers[i].channel = node.channel;
        cr_assert_eq(
            pthread_create(&callers[i].thread, NULL, pay_ben, &callers[i]), 0);
        (void)usleep(10000);
    }
    /* All are there, or were refused. */
    while (full != RPCRT_ACTOR_WAIT && atomic_load(&n_told) < CALLERS - 3) {
        (void)usleep(1000);
    }
    (void)usleep(full == RPCRT_ACTOR_WAIT ? 200000 : 0);
    atomic_store(&account_release, true);
    for (i = 0; i < CALLERS; i++) {
        (void)pthread_join(callers[i].thread, NULL);
        cr_expect(callers[i].code == RPCRT_OK ||
                  callers[i].code == RPCRT_RESOURCE_EXHAUSTED);
        n += callers[i].code == RPCRT_OK;
    }
    hold_end(holder);
    *ret_balance = account_balance(node.channel, "ben");
    return n;
}

Test(mailboxes, refuse_what_is_too_much, .timeout = 30)
{
    int64_t balance;

    cr_expect_eq(crowd(RPCRT_ACTOR_REFUSE, &balance), 3);
    cr_expect_eq(balance, 3);
}

Test(mailboxes, let_others_wait, .timeout = 30)
{
    int64_t balance;

    cr_expect_eq(crowd(RPCRT_ACTOR_WAIT, &balance), CALLERS);
    cr_expect_eq(balance, CALLERS);
}

/* A client leaves who was in the mailbox: the next one has its place. */
Test(mailboxes, let_others_wait_only_while_they_are_full, .timeout = 30)
{
    const struct rpcrt_actor_options options = {.full = RPCRT_ACTOR_WAIT,
                                                .mailbox_max = 1};
    Test__Actors__PayRequest request = TEST__ACTORS__PAY_REQUEST__INIT;
    struct caller caller;
    pthread_t holder;

    NODE_ON(node, NULL, &options, 0);
    holder = hold_start(node.channel);
    caller.channel = node.channel;
    ACTOR_CALL(call, node.channel, "ben", 500);
    account_pay_start(call, &request, NULL, NULL);
    (void)usleep(100000);
    cr_assert_eq(pthread_create(&caller.thread, NULL, pay_ben, &caller), 0);
    cr_expect_eq(rpcrt_call_wait(call, -1), RPCRT_OK);
    cr_expect_eq(rpcrt_call_code(call), RPCRT_DEADLINE_EXCEEDED);
    (void)usleep(1000000); /* the mailbox is swept */
    hold_end(holder);
    (void)pthread_join(caller.thread, NULL);
    cr_expect_eq(caller.code, RPCRT_OK);
}

Test(mailboxes, drop_the_oldest, .timeout = 30)
{
    int64_t balance;

    cr_expect_eq(crowd(RPCRT_ACTOR_DROP, &balance), 3);
    cr_expect_eq(balance, 3);
}

/* A durable sender's messages wait in the store, and all come. */
Test(mailboxes, that_are_full_lose_no_durable_message, .timeout = 30)
{
    const struct rpcrt_actor_options options = {.durable = true,
                                                .mailbox_max = 1};
    MEMORY_STORE(stack, "inproc");
    Test__Actors__SendRequest request = TEST__ACTORS__SEND_REQUEST__INIT;
    char from[2] = "a";
    pthread_t holder;

    NODE_ON(node, stack, &options, 0);
    holder = hold_start(node.channel);
    request.to = "ben";
    request.count = 5;
    for (; from[0] < 'g'; from[0]++) {
        cr_expect_eq(account_do_send(node.channel, from, &request), RPCRT_OK);
    }
    hold_end(holder);
    (void)account_notes(node.channel, "ben", 30);
    cr_expect_eq(account_balance(node.channel, "ben"), 6 * (1 + 2 + 3 + 4 + 5));
}

/* Too much to send: customers are told to come back. */
Test(mailboxes, hold_customers_back_while_too_much_is_unsent, .timeout = 30)
{
    MEMORY_STORE(stack, "inproc");
    const struct rpcrt_actor_options options = {.durable = true};
    Test__Actors__SendRequest request = TEST__ACTORS__SEND_REQUEST__INIT;
    pthread_t holder;

    node_limit = 50;
    NODE_ON(node, stack, &options, 0);
    holder = hold_start(node.channel);
    request.to = "ben";
    request.count = 60;
    cr_expect_eq(account_do_send(node.channel, "ada", &request), RPCRT_OK);
    cr_expect_eq(account_do_pay(node.channel, "eve", 1, NULL),
                 RPCRT_RESOURCE_EXHAUSTED);
    hold_end(holder);
    (void)account_notes(node.channel, "ben", 60);
    request.after_ms = 600000; /* not to be sent yet */
    cr_expect_eq(account_do_send(node.channel, "ada", &request), RPCRT_OK);
    cr_expect_eq(account_do_pay(node.channel, "eve", 1, NULL), RPCRT_OK);
}

/* A question that is in no store is withdrawn, too, and its asker is told why. */
Test(mailboxes, let_no_question_in_whose_time_is_over, .timeout = 30)
{
    Test__Actors__SendRequest request = TEST__ACTORS__SEND_REQUEST__INIT;
    pthread_t holder;

    NODE_ON(node, NULL, NULL, 0);
    holder = hold_start(node.channel);
    request.to = "ben";
    request.count = 1;
    request.ask = true;
    request.timeout_ms = 50;
    cr_assert_eq(account_do_send(node.channel, "ada", &request), RPCRT_OK);
    (void)usleep(100000);
    hold_end(holder);
    cr_expect_str_eq(account_notes(node.channel, "ada", 1),
                     "DEADLINE_EXCEEDED");
    cr_expect_eq(account_balance(node.channel, "ben"), 0);
}

static void *
move_to_ben(void *arg)
{
    struct caller *caller = arg;

    caller->code = account_do_move(caller->channel, "ada", "ben", 3);
    return NULL;
}

/* A client that waits for a later turn gets ABORTED when the actor ends. */
Test(mailboxes, tell_waiting_clients_that_the_actor_has_ended, .timeout = 60)
{
    Test__Actors__GetRequest request = TEST__ACTORS__GET_REQUEST__INIT;
    const Test__Actors__AccountState *reply;
    struct caller mover;
    pthread_t holder;

    NODE_ON(node, NULL, NULL, 0);
    cr_assert_eq(account_do_pay(node.channel, "ada", 5, NULL), RPCRT_OK);
    holder = hold_start(node.channel);
    mover.channel = node.channel;
    cr_assert_eq(pthread_create(&mover.thread, NULL, move_to_ben, &mover), 0);
    while (account_balance(node.channel, "ada") != 2) {
        (void)usleep(1000);
    }
    ACTOR_CALL(call, node.channel, "ada", 20000);
    cr_expect_eq(account_close(call, &request, &reply), RPCRT_OK);
    (void)pthread_join(mover.thread, NULL);
    cr_expect_eq(mover.code, RPCRT_ABORTED, "%s", rpcrt_code_name(mover.code));
    hold_end(holder);
}
