/*
 * A full mailbox tells other people's clients to try again.
 */
#include "tests/rpcrt/actor/actors/system.h"

#include "core/busy.h"
#include "text/phrases.h"
#include "actor/node.client.h"
#include "actor/system.h"
#include <pthread.h>
#include <rpcrt/details.h>
#include <unistd.h>

static void *
hold_ben(void *channel)
{
    (void)account_do_hold(channel, "ben", 0);
    return NULL;
}

/* Deliver a message as another process does, and expect it to be refused with `phrase`. */
static void
expect_refusal(const struct node *node, const char *service, const char *phrase)
{
    static const char secret[] = "0123456789abcdef0123456789abcdef";
    Rpcrt__Actor__V1__Message request = RPCRT__ACTOR__V1__MESSAGE__INIT;
    Rpcrt__Actor__V1__Address address = RPCRT__ACTOR__V1__ADDRESS__INIT;
    const Rpcrt__Actor__V1__Delivered *reply;

    CALL(call, node->channel);
    atomic_store(&node->actors->secret,
                 secret); /* it has none without a store */
    address.service = service;
    address.key = "ben";
    request.to = request.from = &address;
    cr_assert_eq(rpcrt_call_set_metadata_text(call, RPCRT__NODE_SECRET, secret),
                 RPCRT_OK);
    cr_expect_neq(actor_node_deliver(call, &request, &reply), RPCRT_OK);
    cr_expect_str_eq(rpcrt_call_message(call), phrase);
}

Test(try_later, is_the_advice_of_a_full_mailbox, .timeout = 60)
{
    const struct rpcrt_actor_options options = {.full = RPCRT_ACTOR_REFUSE,
                                                .mailbox_max = 1};
    Test__Actors__PayRequest request = TEST__ACTORS__PAY_REQUEST__INIT;
    uint64_t delay_ms = 0;
    pthread_t holder;

    NODE_ON(node, NULL, &options, 0);
    ACTOR_CALL(first, node.channel, "ben", 60000);
    ACTOR_CALL(second, node.channel, "ben", 60000);
    struct rpcrt_call *refused = first;

    cr_assert_eq(pthread_create(&holder, NULL, hold_ben, node.channel), 0);
    while (!atomic_load(&account_held)) {
        (void)usleep(1000);
    }
    /* Either call may get the mailbox's one place. */
    request.amount = 1;
    account_pay_start(first, &request, NULL, NULL);
    account_pay_start(second, &request, NULL, NULL);
    while (rpcrt_call_wait(refused, 10) != RPCRT_OK) {
        refused = refused == first ? second : first;
    }
    cr_expect_eq(rpcrt_call_code(refused), RPCRT_RESOURCE_EXHAUSTED);
    cr_expect(rpcrt_call_retry_info(refused, &delay_ms), "%s",
              rpcrt_call_message(refused));
    cr_expect_eq(delay_ms, RPCRT__BUSY_MS);
    /* The other processes know these refusals by their words. */
    expect_refusal(&node, "test.actors.Account", RPCRT__SAYS_MAILBOX_IS_FULL);
    expect_refusal(&node, "test.actors.Absent", RPCRT__SAYS_NOT_THE_HOST);
    atomic_store(&account_release, true);
    (void)pthread_join(holder, NULL);
}
