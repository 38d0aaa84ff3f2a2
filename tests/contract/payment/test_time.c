/*
 * What takes the clock of the payment service ahead, and so is no rule that
 * anybody's server can be asked about.
 */
#include "tests/contract/payment/inside.h"

#include <string.h>

#define FAILED RPCRT_FAILED_PRECONDITION

INSIDE(an_authorization_expires_and_holds_nothing_then)
CONTRACT(an_authorization_expires_and_holds_nothing_then)
{
    struct test_card card = paying_card(c, 1000, "EUR");
    const char *id;

    expect_done(
        paying_authorize(c, RED, paying_key(c, "a"), &card, 600, "EUR"));
    id = c->payment.id;
    expect_eq(c->payment.expires_at_ms - c->payment.created_at_ms, HOLD_MS);
    stack_pass(judged_stack(), HOLD_MS - 60000);
    expect_done(paying_get(c, RED, id));
    expect_state(AUTHORIZED);
    stack_pass(judged_stack(), 60001);
    expect_rejected(FAILED, "PAYMENT_EXPIRED",
                    paying_capture(c, RED, paying_key(c, "b"), id, 0));
    expect_rejected(
        FAILED, "PAYMENT_EXPIRED",
        paying_authorize(c, RED, paying_key(c, "a"), &card, 600, "EUR"));
    expect_rejected(FAILED, "PAYMENT_NOT_CAPTURED",
                    paying_refund(c, RED, paying_key(c, "d"), id, 0));
    expect_done(paying_void(c, RED, paying_key(c, "c"), id));
    expect_state(EXPIRED);
    expect_eq(paying_balance(c, &card).held, 0);
    expect_eq(paying_balance(c, &card).available, 1000);
}

INSIDE(what_is_captured_does_not_expire)
CONTRACT(what_is_captured_does_not_expire)
{
    struct paying_payment payment = paying_authorized(c, paying_key(c, "a"));

    expect_done(paying_capture(c, RED, paying_key(c, "b"), payment.id, 0));
    stack_pass(judged_stack(), 2 * HOLD_MS);
    expect_done(paying_get(c, RED, payment.id));
    expect_state(CAPTURED);
    expect_done(paying_refund(c, RED, paying_key(c, "c"), payment.id, 0));
}

INSIDE(a_card_is_valid_until_the_end_of_its_month)
CONTRACT(a_card_is_valid_until_the_end_of_its_month)
{
    const int64_t day_ms = INT64_C(86400000);
    struct test_card card;

    test_card_make("4", 16, &card);
    /* The clock of the stack stands at 2026-02-15 12:00 UTC. */
    stack_set_time(judged_stack(), INT64_C(1771156800000));
    card.month = 2;
    card.year = 2026;
    expect_done(
        paying_issue(c, OPERATOR, paying_key(c, "i"), &card, 1000, "EUR"));
    stack_pass(judged_stack(), 13 * day_ms + day_ms / 2 - 1000);
    expect_done(paying_authorize(c, RED, paying_key(c, "a"), &card, 5, "EUR"));
    stack_pass(judged_stack(), 1000);
    expect_rejected(
        FAILED, "CARD_EXPIRED",
        paying_authorize(c, RED, paying_key(c, "b"), &card, 5, "EUR"));
}

/* -- reasons --------------------------------------------------------------- */

/* Note the reason of a refusal, which must be one of the enum. */
static void
meet(struct paying *c, enum paying_who who, bool *met, enum rpcrt_code code)
{
    const ProtobufCEnumDescriptor *reasons = &payment__v1__reason__descriptor;
    const char *told = rule_reason(paying_as(c, who), "payment.v1");
    const ProtobufCEnumValue *value =
        protobuf_c_enum_descriptor_get_value_by_name(reasons, told);

    expect_that(code != RPCRT_OK && value != NULL, "a value of Reason",
                "'%s' with %s", told, rpcrt_code_name(code));
    met[value - reasons->values] = true;
}

/* Reasons that a card has. */
static void
meet_at_cards(struct paying *c, bool *met)
{
    struct test_card card = paying_card(c, 10, "EUR");
    struct test_card other = card;

    meet(c, OPERATOR, met,
         paying_issue(c, OPERATOR, paying_key(c, "a"), &card, 1, "EUR"));
    meet(c, RED, met, paying_authorize(c, RED, "", &card, 1, "EUR"));
    meet(c, RED, met,
         paying_authorize(c, RED, paying_key(c, "b"), &card, 0, "EUR"));
    meet(c, RED, met,
         paying_authorize(c, RED, paying_key(c, "b"), &card, 1, "eur"));
    meet(c, RED, met,
         paying_authorize(c, RED, paying_key(c, "b"), &card, 1, "USD"));
    meet(c, RED, met,
         paying_authorize(c, RED, paying_key(c, "c"), &card, 11, "EUR"));
    other.month = 13;
    meet(c, RED, met,
         paying_authorize(c, RED, paying_key(c, "d"), &other, 1, "EUR"));
    other.month = 11;
    meet(c, RED, met,
         paying_authorize(c, RED, paying_key(c, "e"), &other, 1, "EUR"));
    other.number[0] = '0';
    meet(c, RED, met,
         paying_authorize(c, RED, paying_key(c, "f"), &other, 1, "EUR"));
    test_card_make("4", 16, &other);
    meet(c, RED, met,
         paying_authorize(c, RED, paying_key(c, "g"), &other, 1, "EUR"));
    other.year = 2020;
    (void)paying_issue(c, OPERATOR, paying_key(c, "h"), &other, 10, "EUR");
    meet(c, RED, met,
         paying_authorize(c, RED, paying_key(c, "i"), &other, 1, "EUR"));
}

/* Reasons that a payment has; leaves the clock ahead. */
static void
meet_at_payments(struct paying *c, bool *met)
{
    struct paying_payment held = paying_authorized(c, paying_key(c, "held"));
    struct paying_payment taken = paying_authorized(c, paying_key(c, "taken"));

    meet(c, RED, met, paying_get(c, RED, "0123456789abcdef0123456789abcdef"));
    meet(c, RED, met,
         paying_capture(c, RED, paying_key(c, "j"), taken.id, 1001));
    meet(c, RED, met, paying_refund(c, RED, paying_key(c, "k"), taken.id, 0));
    expect_done(paying_capture(c, RED, paying_key(c, "l"), taken.id, 0));
    meet(c, RED, met, paying_capture(c, RED, paying_key(c, "l"), held.id, 0));
    meet(c, RED, met, paying_void(c, RED, paying_key(c, "m"), taken.id));
    expect_done(
        paying_void_key(c, RED, paying_key(c, "n"), paying_key(c, "c")));
    meet(c, RED, met,
         paying_capture(c, RED, paying_key(c, "o"), c->payment.id, 0));
    expect_done(
        paying_void_key(c, RED, paying_key(c, "p"), paying_key(c, "q")));
    meet(c, RED, met,
         paying_capture(c, RED, paying_key(c, "r"), c->payment.id, 0));
    stack_pass(judged_stack(), 2 * HOLD_MS);
    meet(c, RED, met, paying_capture(c, RED, paying_key(c, "s"), held.id, 0));
}

INSIDE(every_reason_is_told)
CONTRACT(every_reason_is_told)
{
    const ProtobufCEnumDescriptor *reasons = &payment__v1__reason__descriptor;
    bool met[64] = {true}; /* the first stands for none */
    size_t i;

    expect_le(reasons->n_values, sizeof(met));
    meet_at_cards(c, met);
    meet_at_payments(c, met);
    for (i = 0; i < reasons->n_values; i++) {
        expect_that(
            met[i], reasons->values[i].name,
            "no such refusal: cause one in every_reason_is_told, in " __FILE__);
    }
}
