/*
 * Rules for Void: by payment id and by idempotency key, before and after the
 * Authorize arrives.
 */
#include "contract/payment/paying.h"

#define FAILED RPCRT_FAILED_PRECONDITION

CONTRACT(void_lets_go_what_is_held)
{
    struct test_card card = paying_card(c, 1000, "EUR");

    expect_done(
        paying_authorize(c, RED, paying_key(c, "a"), &card, 600, "EUR"));
    expect_done(paying_void(c, RED, paying_key(c, "b"), c->payment.id));
    expect_state(VOIDED);
    expect_eq(paying_balance(c, &card).available, 1000);
    expect_eq(paying_balance(c, &card).held, 0);
}

CONTRACT(void_names_a_payment_by_its_key)
{
    struct test_card card = paying_card(c, 1000, "EUR");
    const char *id;

    expect_done(
        paying_authorize(c, RED, paying_key(c, "a"), &card, 600, "EUR"));
    id = c->payment.id;
    expect_done(
        paying_void_key(c, RED, paying_key(c, "b"), paying_key(c, "a")));
    expect_text(c->payment.id, id);
    expect_state(VOIDED);
    expect_rejected(
        FAILED, "PAYMENT_VOIDED",
        paying_authorize(c, RED, paying_key(c, "a"), &card, 600, "EUR"));
    expect_eq(paying_balance(c, &card).held, 0);
}

CONTRACT(void_of_a_key_that_has_not_come_refuses_it_for_ever)
{
    struct test_card card = paying_card(c, 1000, "EUR");
    struct test_card other = paying_card(c, 1000, "EUR");
    const char *id;

    expect_done(
        paying_void_key(c, RED, paying_key(c, "b"), paying_key(c, "a")));
    expect_state(VOIDED);
    harmless(expect_text(c->payment.authorize_key, paying_key(c, "a")));
    expect_eq(c->payment.amount, 0);
    id = c->payment.id;
    expect_rejected(
        FAILED, "PAYMENT_VOIDED",
        paying_authorize(c, RED, paying_key(c, "a"), &card, 600, "EUR"));
    expect_rejected(
        FAILED, "PAYMENT_VOIDED",
        paying_authorize(c, RED, paying_key(c, "a"), &other, 10, "EUR"));
    expect_done(
        paying_void_key(c, RED, paying_key(c, "again"), paying_key(c, "a")));
    expect_text(c->payment.id, id);
    expect_done(paying_get(c, RED, id));
    expect_state(VOIDED);
    expect_eq(paying_balance(c, &card).held, 0);
    /* Idempotency keys are per merchant, so another merchant can still use the
     * voided key. */
    expect_done(
        paying_authorize(c, BLUE, paying_key(c, "a"), &card, 600, "EUR"));
}

CONTRACT(void_names_something)
{
    Payment__V1__VoidRequest request = PAYMENT__V1__VOID_REQUEST__INIT;
    const Payment__V1__VoidReply *reply;

    request.idempotency_key = paying_key(c, "a");
    expect_call(RPCRT_INVALID_ARGUMENT,
                payment_void(paying_as(c, RED), &request, &reply));
    expect_rejected(RPCRT_INVALID_ARGUMENT, "IDEMPOTENCY_KEY_INVALID",
                    paying_void_key(c, RED, paying_key(c, "a"), ""));
}

CONTRACT(void_takes_no_key_of_another_method)
{
    struct paying_payment payment = paying_authorized(c, paying_key(c, "a"));

    expect_done(paying_capture(c, RED, paying_key(c, "take"), payment.id, 0));
    expect_rejected(
        RPCRT_ALREADY_EXISTS, "IDEMPOTENCY_KEY_REUSED",
        paying_void_key(c, RED, paying_key(c, "v"), paying_key(c, "take")));
    expect_rejected(
        RPCRT_ALREADY_EXISTS, "IDEMPOTENCY_KEY_REUSED",
        paying_void_key(c, RED, paying_key(c, "v"), paying_key(c, "v")));
}
