/*
 * What a turn promises: it holds as a whole, or nothing of it.
 */
#include "tests/rpcrt/actor/actors/system.h"

#include "actor/turn.h"
#include "kv/v1/kv.client.h"

#include <criterion/redirect.h>
#include <stdio.h>
#include <string.h>

static const struct rpcrt_actor_options durable = {.durable = true};

Test(turns, keep_a_state_for_each_key, .timeout = 30)
{
    int64_t balance = 0;

    NODE_ON(node, NULL, NULL, 0);
    cr_expect_eq(account_do_pay(node.channel, "ada", 5, &balance), RPCRT_OK);
    cr_expect_eq(account_do_pay(node.channel, "ada", 7, &balance), RPCRT_OK);
    cr_expect_eq(balance, 12);
    cr_expect_eq(account_balance(node.channel, "ben"), 0);
}

Test(turns, are_told_not_to_free_their_system, .timeout = 30,
     .init = cr_redirect_stderr)
{
    struct node node;

    node_start(&node, NULL, NULL, 0);
    atomic_store(&account_frees, node.actors);
    cr_expect_eq(account_do_hold(node.channel, "ada", 1), RPCRT_OK);
    node_stop(&node);
    cr_expect_stderr_eq_str("rpcrt: rpcrt_actors_free() does nothing in a "
                            "turn, for which it would wait\n");
}

Test(turns, hold_nothing_but_the_refusal, .timeout = 30)
{
    NODE_ON(node, NULL, NULL, 0);
    cr_expect_eq(account_do_pay(node.channel, "ada", 5, NULL), RPCRT_OK);
    cr_expect_eq(account_do_pay(node.channel, "ada", -6, NULL),
                 RPCRT_FAILED_PRECONDITION);
    cr_expect_eq(account_balance(node.channel, "ada"), 5);
}

Test(turns, ask_others_and_answer_later, .timeout = 30)
{
    NODE_ON(node, NULL, NULL, 0);
    cr_expect_eq(account_do_pay(node.channel, "ada", 5, NULL), RPCRT_OK);
    cr_expect_eq(account_do_move(node.channel, "ada", "ben", 3), RPCRT_OK);
    cr_expect_eq(account_balance(node.channel, "ada"), 2);
    cr_expect_eq(account_balance(node.channel, "ben"), 3);
}

Test(turns, may_answer_later_without_a_name, .timeout = 30)
{
    Test__Actors__MoveRequest move = TEST__ACTORS__MOVE_REQUEST__INIT;
    Test__Actors__GetRequest get = TEST__ACTORS__GET_REQUEST__INIT;
    const Test__Actors__AccountState *reply;

    NODE_ON(node, NULL, NULL, 0);
    cr_assert_eq(account_do_pay(node.channel, "ada", 5, NULL), RPCRT_OK);
    ACTOR_CALL(waiting, node.channel, "ada", 20000);
    move.to = "limbo";
    move.amount = 3;
    account_move_start(waiting, &move, NULL, NULL);
    while (account_balance(node.channel, "ada") != 2) {
    }
    ACTOR_CALL(closing, node.channel, "ada", 20000);
    cr_expect_eq(account_close(closing, &get, &reply), RPCRT_OK);
    cr_assert_eq(rpcrt_call_wait(waiting, -1), RPCRT_OK);
    cr_expect_eq(rpcrt_call_code(waiting), RPCRT_ABORTED);
}

Test(turns, of_durable_actors_outlast_their_process, .timeout = 30)
{
    MEMORY_STORE(stack, "inproc");
    NODE_ON(node, stack, &durable, 0);
    cr_expect_eq(account_do_pay(node.channel, "ada", 5, NULL), RPCRT_OK);
    cr_expect_eq(account_do_move(node.channel, "ada", "ben", 3), RPCRT_OK);
    node_stop(&node);
    node_start(&node, stack, &durable, 0);
    cr_expect_eq(account_balance(node.channel, "ada"), 2);
    cr_expect_eq(account_balance(node.channel, "ben"), 3);
}

/* Call an account twice with the same idempotency key. */
static void
expect_once(struct node *node, const char *to)
{
    Test__Actors__PayRequest pay = TEST__ACTORS__PAY_REQUEST__INIT;
    Test__Actors__MoveRequest move = TEST__ACTORS__MOVE_REQUEST__INIT;
    const Test__Actors__AccountState *reply;
    int i;

    ACTOR_CALL(call, node->channel, "ada", 5000);
    cr_assert_eq(rpcrt_call_set_metadata_text(call, "idempotency-key",
                                              to == NULL ? "pay" : "move"),
                 RPCRT_OK);
    pay.amount = 5;
    move.amount = 3;
    move.to = to;
    for (i = 0; i < 2; i++) {
        cr_expect_eq(to == NULL ? account_pay(call, &pay, &reply)
                                : account_move(call, &move, &reply),
                     RPCRT_OK, "%s", rpcrt_call_message(call));
        cr_expect_eq(reply->balance, to == NULL ? 5 : 2);
    }
}

Test(turns, are_not_repeated_for_the_same_idempotency_key, .timeout = 30)
{
    MEMORY_STORE(stack, "inproc");

    NODE_ON(node, stack, &durable, 0);
    expect_once(&node, NULL);
    expect_once(&node, "ben");
    cr_expect_eq(account_balance(node.channel, "ben"), 3);
}

/* Whether a payment to an account with this idempotency key is made. */
static bool
pay_once(struct node *node, const char *key, const char *once)
{
    Test__Actors__PayRequest pay = TEST__ACTORS__PAY_REQUEST__INIT;
    int64_t before = account_balance(node->channel, key);
    const Test__Actors__AccountState *reply;
    struct rpcrt_call *call;

    pay.amount = 1;
    call = actor_call(node->channel, key, 5000);
    cr_assert_eq(rpcrt_call_set_metadata_text(call, "idempotency-key", once),
                 RPCRT_OK);
    cr_expect_eq(account_pay(call, &pay, &reply), RPCRT_OK);
    rpcrt_call_free(call);
    return account_balance(node->channel, key) != before;
}

Test(turns, of_one_actor_are_no_repeats_of_another_ones, .timeout = 30)
{
    MEMORY_STORE(stack, "inproc");

    NODE_ON(node, stack, &durable, 0);
    cr_expect(pay_once(&node, "a", "b/c"));
    cr_expect(pay_once(&node, "a/b", "c"));
    cr_expect(pay_once(&node, "a/b", "c d"));
    cr_expect(pay_once(&node, "a", "b/c d"));
    cr_expect_not(pay_once(&node, "a/b", "c"));
}

/* A call that was answered before an update, and is made again after it. */
Test(turns, are_no_repeats_across_versions, .timeout = 30)
{
    static char key[] = "test/once/test.actors.Account/a/b/c";
    MEMORY_STORE(stack, "inproc");
    Kv__V1__PutRequest kept = KV__V1__PUT_REQUEST__INIT;
    const Kv__V1__PutReply *reply;
    struct rpcrt_channel *store;
    struct rpcrt_call *call;

    cr_assert_eq(
        rpcrt_channel_new(stack_address(stack, STACK_KV), NULL, &store),
        RPCRT_OK);
    call = owner_call(store, 5000);
    kept.key = (ProtobufCBinaryData){strlen(key), (uint8_t *)key};
    cr_assert_eq(kv_put(call, &kept, &reply), RPCRT_OK);
    rpcrt_call_free(call);
    rpcrt_channel_free(store);
    NODE_ON(node, stack, &durable, 0);
    cr_expect_not(pay_once(&node, "a", "b/c"));
    cr_expect(pay_once(&node, "a", "b/d"));
}

/* One message for each who watches: more than a turn can send. */
Test(turns, that_are_too_large_end, .timeout = 60)
{
    Test__Actors__SendRequest watch = TEST__ACTORS__SEND_REQUEST__INIT;
    Test__Actors__GetRequest request = TEST__ACTORS__GET_REQUEST__INIT;
    const Test__Actors__AccountState *reply;
    char name[16];
    unsigned i;

    NODE_ON(node, NULL, NULL, 0);
    watch.to = "ben";
    watch.watch = true;
    for (i = 0; i <= RPCRT_ACTOR_SENDS_MAX; i++) {
        (void)snprintf(name, sizeof name, "watcher-%u", i);
        cr_expect_eq(account_do_send(node.channel, name, &watch), RPCRT_OK);
    }
    ACTOR_CALL(call, node.channel, "ben", 20000);
    cr_expect_eq(account_close(call, &request, &reply),
                 RPCRT_RESOURCE_EXHAUSTED, "%s", rpcrt_call_message(call));
}

/* Two actors want to write the same key: one does. */
Test(turns, hold_only_if_the_store_is_as_they_expect, .timeout = 30)
{
    MEMORY_STORE(stack, "inproc");
    Test__Actors__SendRequest send = TEST__ACTORS__SEND_REQUEST__INIT;

    NODE_ON(node, stack, &durable, 0);
    cr_expect_eq(account_do_pay_for(node.channel, "ada", "receipt/1"),
                 RPCRT_OK);
    cr_expect_eq(account_do_pay_for(node.channel, "ben", "receipt/1"),
                 RPCRT_ABORTED);
    cr_expect_eq(account_do_pay_for(node.channel, "ada", "receipt/1"),
                 RPCRT_ABORTED);
    cr_expect_eq(account_do_pay_for(node.channel, "ben", "receipt/2"),
                 RPCRT_OK);
    send.to = "ben";
    send.count = 2;
    send.amount = 1;
    send.ask = true;
    send.receipt = "receipt/3";
    cr_expect_eq(account_do_send(node.channel, "eve", &send), RPCRT_OK);
    cr_expect_str_eq(account_notes(node.channel, "eve", 2), "paid,ABORTED");
    cr_expect_eq(account_balance(node.channel, "ada"), 5);
    cr_expect_eq(account_balance(node.channel, "ben"), 6);
}

/* Neither what the store refuses nor what can't be sent there keeps a client, or the
 * actor. */
Test(turns, with_too_much_to_write_end, .timeout = 60)
{
    static char text[(3 << 19) + 1];
    Test__Actors__SendRequest request = TEST__ACTORS__SEND_REQUEST__INIT;
    MEMORY_STORE(stack, "inproc");

    NODE_ON(node, stack, &durable, 0);
    memset(text, 'x', sizeof text - 1);
    request.to = "ben";
    request.receipt = text;
    for (request.count = 1; request.count <= 3; request.count++) {
        cr_expect_eq(account_do_send(node.channel, "ada", &request),
                     RPCRT_RESOURCE_EXHAUSTED);
        cr_expect_eq(account_balance(node.channel, "ada"), 0);
    }
}

static atomic_size_t n_spare;

/* Use up the turn's memory, except for `n_spare` bytes. */
static void
use_up_memory(struct rpcrt_actor *actor)
{
    unsigned char *end;
    unsigned char **at = rpcrt__arena_cursor(&actor->arena.allocator, &end);

    actor->arena.size_max = actor->arena.size;
    if ((size_t)(end - *at) > n_spare) {
        (void)rpcrt_actor_alloc(actor, (size_t)(end - *at) - n_spare);
    }
}

/* A turn that leaves too little memory for its transaction fails, wherever the
 * memory runs out, and its client is told. */
Test(turns, without_memory_for_their_transaction_end, .timeout = 60,
     .init = cr_redirect_stderr)
{
    const struct rpcrt_actor_options once = {.durable = true, .tries_max = 1};
    enum rpcrt_code code;
    MEMORY_STORE(stack, "inproc");

    NODE_ON(node, stack, &once, 0);
    account_on_pay = use_up_memory;
    while ((code = account_do_pay(node.channel, "ada", 5, NULL)) != RPCRT_OK) {
        cr_assert_eq(code, RPCRT_RESOURCE_EXHAUSTED, "%s with %zu bytes",
                     rpcrt_code_name(code), (size_t)n_spare);
        cr_assert_lt(n_spare, 4096);
        n_spare += 16;
    }
    cr_expect_gt(n_spare, 0);
    cr_expect_eq(account_balance(node.channel, "ada"), 5);
}
