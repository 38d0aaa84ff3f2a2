/*
 * The packed messages inside the runtime's own records are hidden from printers, but stored.
 */
#include "tests/rpcrt/actor/actors/system.h"

#include "actor/node.rpc.h"

#include <rpcrt/print.h>

Test(envelopes, hide_their_contents_from_a_logging_hook)
{
    Rpcrt__Actor__V1__Message message = RPCRT__ACTOR__V1__MESSAGE__INIT;
    Rpcrt__Actor__V1__Outcome outcome = RPCRT__ACTOR__V1__OUTCOME__INIT;
    uint8_t secret[] = "swordfish";
    char text[100];

    message.method = "Pay";
    message.body = outcome.reply = (ProtobufCBinaryData){sizeof secret, secret};
    (void)rpcrt_print(&message.base, actor_node_rpc.file, text, sizeof text);
    cr_expect_str_eq(text, "method: \"Pay\" body: [redacted]");
    (void)rpcrt_print(&outcome.base, actor_node_rpc.file, text, sizeof text);
    cr_expect_str_eq(text, "reply: [redacted]");
}

/* Pay with a fixed idempotency key, and return the balance in the reply. */
static int64_t
pay_once(struct rpcrt_channel *channel)
{
    Test__Actors__PayRequest request = TEST__ACTORS__PAY_REQUEST__INIT;
    const Test__Actors__AccountState *reply;

    ACTOR_CALL(call, channel, "ada", 30000);
    request.amount = 5;
    cr_assert_eq(rpcrt_call_set_metadata_text(call, "idempotency-key", "first"),
                 RPCRT_OK);
    expect_ok(call, account_pay(call, &request, &reply));
    return reply->balance;
}

Test(envelopes, keep_their_contents_through_a_crash, .timeout = 120)
{
    static const struct rpcrt_actor_options durable = {.durable = true};
    static const struct plan plan = {
        .name = "test", .host = host_accounts, .options = &durable};
    Test__Actors__SendRequest timer = TEST__ACTORS__SEND_REQUEST__INIT;
    struct child child;

    child_fork(&child, &plan);
    MEMORY_STORE(stack, "ipc");
    child_start(&child, stack_address(stack, STACK_KV));
    cr_assert_eq(pay_once(child.channel), 5);
    timer.count = 1;
    timer.amount = 37;
    timer.after_ms = 1000;
    cr_assert_eq(account_do_send(child.channel, "ada", &timer), RPCRT_OK);
    child_kill(&child);
    rpcrt_channel_free(child.channel);

    NODE_ON(node, stack, &durable, 0);
    cr_assert(account_surely(&node.channel, 1, "ada", NULL, 100));
    cr_expect_str_eq(account_notes(node.channel, "ada", 1), "ada 37");
    cr_expect_eq(pay_once(node.channel), 5);
    cr_expect_eq(account_balance(node.channel, "ada"), 142);
}
