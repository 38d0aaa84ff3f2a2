/*
 * A turn that ends its actor can't reply later, so its caller gets ABORTED.
 */
#include "tests/rpcrt/actor/actors/system.h"

/* The amount of account_do_pay_for(). */
#define LAST_PAYMENT 5

/* Pay as usual, but end the account for LAST_PAYMENT. With a receipt, also
 * write more than a turn may. */
static enum rpcrt_code
pay(struct rpcrt_actor *actor, Test__Actors__AccountState *state,
    const Test__Actors__PayRequest *request, Test__Actors__AccountState *reply)
{
    static char large[3 << 20];

    if (request->amount != LAST_PAYMENT) {
        return accounts.pay(actor, state, request, reply);
    }
    if (request->receipt[0] != '\0') {
        rpcrt_actor_put(actor, request->receipt, large, sizeof large);
    }
    rpcrt_actor_end(actor);
    return rpcrt_actor_later(actor, "never");
}

static enum rpcrt_code
host(struct rpcrt_actors *actors, const struct plan *plan)
{
    static struct account_actor functions;

    functions = accounts;
    functions.pay = pay;
    return account_host(actors, &functions, plan->options, NULL);
}

static const struct rpcrt_actor_options durable = {.durable = true};
static const struct plan in_memory = {.name = "test", .host = host};
static const struct plan stored = {
    .name = "test", .host = host, .options = &durable};

Test(ending, aborts_a_client_or_an_actor_that_would_wait, .timeout = 60)
{
    Test__Actors__SendRequest send = TEST__ACTORS__SEND_REQUEST__INIT;

    NODE_WITH(node, NULL, &in_memory);
    cr_expect_eq(account_do_pay(node.channel, "ada", LAST_PAYMENT, NULL),
                 RPCRT_ABORTED);
    send.to = "ben";
    send.count = 1;
    send.amount = LAST_PAYMENT;
    send.ask = true;
    cr_assert_eq(account_do_send(node.channel, "ada", &send), RPCRT_OK);
    cr_expect_str_eq(account_notes(node.channel, "ada", 1), "ABORTED");
}

/* The actor does end, and a repeat leaves its successor alone. */
Test(ending, aborts_a_repeat_too, .timeout = 60)
{
    Test__Actors__PayRequest request = TEST__ACTORS__PAY_REQUEST__INIT;
    const Test__Actors__AccountState *reply;

    MEMORY_STORE(stack, "inproc");
    NODE_WITH(node, stack_address(stack, STACK_KV), &stored);
    ACTOR_CALL(call, node.channel, "ada", 50000);
    cr_assert_eq(rpcrt_call_set_metadata_text(call, "idempotency-key", "1"),
                 RPCRT_OK);
    request.amount = LAST_PAYMENT;
    for (int i = 0; i < 2; i++) {
        cr_assert_eq(account_do_pay(node.channel, "ada", 7, NULL), RPCRT_OK);
        cr_expect_eq(account_pay(call, &request, &reply), RPCRT_ABORTED);
        cr_expect_eq(account_balance(node.channel, "ada"), i == 0 ? 0 : 7);
    }
}

Test(ending, fails_like_any_turn_if_it_writes_too_much, .timeout = 60)
{
    MEMORY_STORE(stack, "inproc");
    NODE_WITH(node, stack_address(stack, STACK_KV), &stored);
    cr_assert_eq(account_do_pay(node.channel, "ada", 7, NULL), RPCRT_OK);
    cr_expect_eq(account_do_pay_for(node.channel, "ada", "receipt"),
                 RPCRT_RESOURCE_EXHAUSTED);
    cr_expect_eq(account_balance(node.channel, "ada"), 7);
}
