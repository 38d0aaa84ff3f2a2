/*
 * A repeated turn sees nothing that an earlier attempt has changed.
 */
#include "tests/rpcrt/actor/actors/system.h"

#include "support/first_commit.h"

#include <rpcrt/limits.h>
#include <string.h>

static atomic_int n_attempts;

/* Note the turn's inputs in the state, and then overwrite them, as a program does
 * through a state that points to them. Fail the first attempt. */
static enum rpcrt_code
scribble(struct rpcrt_actor *actor, Test__Actors__AccountState *state,
         const char *body)
{
    const char *inputs[] = {body, rpcrt_actor_key(actor),
                            rpcrt_actor_from(actor), rpcrt_actor_reason(actor),
                            rpcrt_actor_message(actor)};

    state->notes = rpcrt_actor_alloc(actor, sizeof inputs);
    for (size_t i = 0; i < sizeof inputs / sizeof *inputs; i++) {
        state->notes[state->n_notes++] =
            rpcrt_actor_format(actor, "%s", inputs[i]);
        if (inputs[i][0] != '\0' && strcmp(inputs[i], "OK") != 0) {
            *(char *)(uintptr_t)inputs[i] = '#';
        }
    }
    return n_attempts++ == 0 ? RPCRT_INTERNAL : RPCRT_OK;
}

static enum rpcrt_code
pay(struct rpcrt_actor *actor, Test__Actors__AccountState *state,
    const Test__Actors__PayRequest *request, Test__Actors__AccountState *reply)
{
    return request->amount < 0 ? accounts.pay(actor, state, request, reply)
                               : scribble(actor, state, request->receipt);
}

static enum rpcrt_code
on_pay(struct rpcrt_actor *actor, Test__Actors__AccountState *state,
       const Test__Actors__AccountState *reply)
{
    (void)reply;
    return scribble(actor, state, "");
}

static enum rpcrt_code
host(struct rpcrt_actors *actors, const struct plan *plan)
{
    static struct account_actor functions;

    functions = accounts;
    functions.pay = pay;
    functions.on_account_pay = on_pay;
    return account_host(actors, &functions, plan->options, NULL);
}

static const struct plan scribblers = {.name = "test", .host = host};

Test(repeats, get_the_request_as_the_client_sent_it, .timeout = 60)
{
    NODE_WITH(node, NULL, &scribblers);
    cr_assert_eq(account_do_pay_for(node.channel, "ada", "tea"), RPCRT_OK);
    cr_expect_str_eq(account_notes(node.channel, "ada", 0), "tea,ada,,OK,");
    cr_expect_eq(n_attempts, first_commit_fails() ? 3 : 2);
}

Test(repeats, get_the_message_as_the_actor_sent_it, .timeout = 60)
{
    Test__Actors__SendRequest send = TEST__ACTORS__SEND_REQUEST__INIT;

    NODE_WITH(node, NULL, &scribblers);
    send.to = "ben";
    send.count = 1;
    send.receipt = "tea";
    cr_assert_eq(account_do_send(node.channel, "ada", &send), RPCRT_OK);
    cr_expect_str_eq(account_notes(node.channel, "ben", 1), "tea,ben,ada,OK,");
}

Test(repeats, get_the_error_of_an_ask_unchanged, .timeout = 60)
{
    Test__Actors__SendRequest send = TEST__ACTORS__SEND_REQUEST__INIT;

    NODE_WITH(node, NULL, &scribblers);
    send.to = "ben";
    send.count = 1;
    send.amount = -1;
    send.ask = true;
    cr_assert_eq(account_do_send(node.channel, "ada", &send), RPCRT_OK);
    cr_expect_str_eq(account_notes(node.channel, "ada", 1),
                     ",ada,ben,TOO_LITTLE,ben has 0");
}

static void
allocate_nearly_all(struct rpcrt_actor *actor)
{
    (void)rpcrt_actor_alloc(actor, RPCRT_DEFAULT_ARENA_SIZE_MAX - (1u << 19));
}

/* The copy of a client's request doesn't count against the turn's memory. */
Test(repeats, cost_a_turn_none_of_its_memory, .timeout = 60)
{
    static char text[1 << 20];
    Test__Actors__PayRequest request = TEST__ACTORS__PAY_REQUEST__INIT;
    const Test__Actors__AccountState *reply;

    NODE_ON(node, NULL, NULL, 0);
    ACTOR_CALL(call, node.channel, "ada", 50000);
    request.secret = memset(text, 'x', sizeof text - 1);
    account_on_pay = allocate_nearly_all;
    cr_expect_eq(account_pay(call, &request, &reply), RPCRT_OK);
}
