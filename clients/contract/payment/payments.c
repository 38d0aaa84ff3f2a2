/*
 * Rules for a payment's life cycle, as drawn in payment.proto: the transitions
 * from each state except EXPIRED, the amounts held and moved, and the isolation
 * between merchants.
 */
#include "contract/payment/paying.h"

#include <stdio.h>

#define FAILED RPCRT_FAILED_PRECONDITION

/* -- payments as records --------------------------------------------------- */

CONTRACT(a_payment_tells_what_it_is)
{
    struct test_card card = paying_card(c, 1000, "EUR");
    struct paying_payment first;

    expect_done(
        paying_authorize(c, RED, paying_key(c, "a"), &card, 600, "EUR"));
    first = c->payment;
    expect_id(c->payment.id);
    expect_other_text(first.merchant, "");
    expect_enum(payment__v1__state, first.state,
                PAYMENT__V1__STATE__AUTHORIZED);
    expect_eq(first.amount, 600);
    expect_text(first.currency, "EUR");
    expect_eq(first.captured_minor, 0);
    expect_eq(first.refunded_minor, 0);
    expect_text(first.card_last4, card.number + 12);
    expect_text(first.card_scheme, "visa");
    expect_text(first.authorize_key, paying_key(c, "a"));
    expect_text(first.reference, "order 7");
    expect_gt(first.created_at_ms, INT64_C(1600000000000));
    expect_gt(first.expires_at_ms, first.created_at_ms);
    expect_enum(payment__v1__reason, first.decline_reason,
                PAYMENT__V1__REASON__REASON_UNSPECIFIED);
    expect_done(paying_get(c, RED, first.id));
    paying_expect_same(c, &first);
}

CONTRACT(what_was_declined_is_kept_with_its_reason)
{
    Payment__V1__ListPaymentsRequest request =
        PAYMENT__V1__LIST_PAYMENTS_REQUEST__INIT;
    const Payment__V1__ListPaymentsReply *reply;
    struct test_card card = paying_card(c, 1000, "EUR");
    const Payment__V1__PaymentRecord *record;

    expect_rejected(
        FAILED, "INSUFFICIENT_FUNDS",
        paying_authorize(c, RED, paying_key(c, "a"), &card, 1001, "EUR"));
    request.page_size = 1;
    expect_done(payment_list_payments(paying_as(c, RED), &request, &reply));
    expect_eq(reply->n_payments, 1);
    record = reply->payments[0];
    expect_text(record->authorize_key, paying_key(c, "a"));
    expect_enum(payment__v1__state, record->state,
                PAYMENT__V1__STATE__DECLINED);
    expect_enum(payment__v1__reason, record->decline_reason,
                PAYMENT__V1__REASON__INSUFFICIENT_FUNDS);
}

/* -- money ----------------------------------------------------------------- */

CONTRACT(an_authorization_holds_and_a_capture_moves)
{
    struct test_card card = paying_card(c, 1000, "EUR");
    int64_t before = paying_earned(c, RED, "EUR");

    expect_done(
        paying_authorize(c, RED, paying_key(c, "a"), &card, 600, "EUR"));
    paying_expect_balance(c, &card, 1000, 600);
    expect_done(paying_capture(c, RED, paying_key(c, "b"), c->payment.id, 0));
    paying_expect_balance(c, &card, 400, 0);
    expect_eq(paying_earned(c, RED, "EUR"), before + 600);
    harmless(expect_state(CAPTURED));
    harmless(expect_eq(c->payment.captured_minor, 600));
}

CONTRACT(capturing_a_part_lets_the_rest_go)
{
    struct test_card card = paying_card(c, 1000, "EUR");

    expect_done(
        paying_authorize(c, RED, paying_key(c, "a"), &card, 600, "EUR"));
    expect_rejected(
        FAILED, "AMOUNT_TOO_LARGE",
        paying_capture(c, RED, paying_key(c, "b"), c->payment.id, 601));
    expect_done(paying_capture(c, RED, paying_key(c, "c"), c->payment.id, 1));
    paying_expect_balance(c, &card, 999, 0);
    harmless(expect_eq(c->payment.amount, 600));
    harmless(expect_eq(c->payment.captured_minor, 1));
}

CONTRACT(money_comes_back_in_parts_up_to_what_was_captured)
{
    struct test_card card = paying_card(c, 1000, "EUR");
    int64_t before = paying_earned(c, RED, "EUR");
    const char *id;

    expect_done(
        paying_authorize(c, RED, paying_key(c, "a"), &card, 600, "EUR"));
    id = c->payment.id;
    expect_done(paying_capture(c, RED, paying_key(c, "b"), id, 500));
    expect_rejected(FAILED, "AMOUNT_TOO_LARGE",
                    paying_refund(c, RED, paying_key(c, "c"), id, 501));
    expect_done(paying_refund(c, RED, paying_key(c, "d"), id, 200));
    expect_state(CAPTURED);
    expect_field(c->payment.refunded_minor, 200);
    expect_rejected(FAILED, "AMOUNT_TOO_LARGE",
                    paying_refund(c, RED, paying_key(c, "e"), id, 301));
    expect_done(paying_refund(c, RED, paying_key(c, "f"), id, 0));
    expect_state(REFUNDED);
    expect_field(c->payment.captured_minor, 500);
    expect_field(c->payment.refunded_minor, 500);
    expect_eq(paying_balance(c, &card).available, 1000);
    expect_eq(paying_earned(c, RED, "EUR"), before);
}

CONTRACT(parts_that_are_no_amounts_are_refused)
{
    static const struct {
        int64_t minor;
        bool all;
    } wrong[] = {{0, false},           {-1, false}, {INT64_MIN, false},
                 {-AMOUNT_MAX, false}, {1, true},   {-1, true}};
    struct paying_payment held = paying_authorized(c, paying_key(c, "held"));
    struct paying_payment taken = paying_authorized(c, paying_key(c, "taken"));
    size_t i;

    expect_done(paying_capture(c, RED, paying_key(c, "t"), taken.id, 0));
    for (i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        expect_rejected(RPCRT_INVALID_ARGUMENT, "AMOUNT_INVALID",
                        paying_capture_as(c, RED, paying_key(c, "b"), held.id,
                                          wrong[i].minor, wrong[i].all));
        expect_rejected(RPCRT_INVALID_ARGUMENT, "AMOUNT_INVALID",
                        paying_refund_as(c, RED, paying_key(c, "c"), taken.id,
                                         wrong[i].minor, wrong[i].all));
    }
    expect_rejected(
        FAILED, "AMOUNT_TOO_LARGE",
        paying_capture(c, RED, paying_key(c, "d"), held.id, AMOUNT_MAX));
    expect_rejected(
        FAILED, "AMOUNT_TOO_LARGE",
        paying_refund(c, RED, paying_key(c, "e"), taken.id, AMOUNT_MAX));
}

/* -- state transitions ----------------------------------------------------- */

/* The expected result of each method in each payment state: an error reason, or
 * "" for OK. `authorize` is a retry of the original Authorize, and `cancel` is
 * Void. */
static const struct transitions {
    Payment__V1__State state;
    const char *authorize;
    const char *capture;
    const char *cancel;
    const char *refund;
} states[] = {
    {PAYMENT__V1__STATE__AUTHORIZED, "", "", "", "PAYMENT_NOT_CAPTURED"},
    {PAYMENT__V1__STATE__DECLINED, "INSUFFICIENT_FUNDS", "PAYMENT_DECLINED", "",
     "PAYMENT_NOT_CAPTURED"},
    {PAYMENT__V1__STATE__CAPTURED, "", "PAYMENT_CAPTURED", "PAYMENT_CAPTURED",
     ""},
    {PAYMENT__V1__STATE__REFUNDED, "", "PAYMENT_CAPTURED", "PAYMENT_CAPTURED",
     "AMOUNT_TOO_LARGE"},
    {PAYMENT__V1__STATE__VOIDED, "PAYMENT_VOIDED", "PAYMENT_VOIDED", "",
     "PAYMENT_NOT_CAPTURED"},
};

#define N_STATES (sizeof(states) / sizeof(states[0]))

/* Create a payment on `card` and bring it to `state`. Returns the payment's
 * id. */
static const char *
lead_to(struct paying *c, const struct test_card *card,
        Payment__V1__State state)
{
    int64_t minor = state == PAYMENT__V1__STATE__DECLINED ? 1001 : 1000;
    const char *id;

    if (state == PAYMENT__V1__STATE__DECLINED) {
        expect_call(FAILED, paying_authorize(c, RED, paying_key(c, "way"), card,
                                             minor, "EUR"));
        expect_done(paying_void_key(c, RED, paying_key(c, "way.find"),
                                    paying_key(c, "way")));
    } else {
        expect_done(
            paying_authorize(c, RED, paying_key(c, "way"), card, minor, "EUR"));
    }
    id = c->payment.id;
    if (state == PAYMENT__V1__STATE__CAPTURED ||
        state == PAYMENT__V1__STATE__REFUNDED) {
        expect_done(paying_capture(c, RED, paying_key(c, "way.take"), id, 0));
    }
    if (state == PAYMENT__V1__STATE__REFUNDED) {
        expect_done(paying_refund(c, RED, paying_key(c, "way.back"), id, 0));
    } else if (state == PAYMENT__V1__STATE__VOIDED) {
        expect_done(paying_void(c, RED, paying_key(c, "way.void"), id));
    }
    expect_done(paying_get(c, RED, id));
    expect_enum(payment__v1__state, c->payment.state, state);
    return id;
}

/* Expect `code` to be OK if `reason` is "", and otherwise FAILED_PRECONDITION
 * with that reason. */
static void
expect_step(const char *reason, enum rpcrt_code code)
{
    if (reason[0] == '\0') {
        expect_call(RPCRT_OK, code);
    } else {
        expect_rejected(FAILED, reason, code);
    }
}

/* Check each of the four methods in the state `transitions->state`, each on a
 * new payment. */
static void
steps_from(struct paying *c, const struct transitions *transitions)
{
    char prefix[sizeof(c->prefix)];
    const char *id;
    int step;

    (void)snprintf(prefix, sizeof(prefix), "%s", c->prefix);
    for (step = 0; step < 4; step++) {
        struct test_card card;

        (void)snprintf(c->prefix, sizeof(c->prefix), "%.14s%c%c", prefix,
                       '0' + (int)transitions->state, '0' + step);
        card = paying_card(c, 1000, "EUR");
        id = lead_to(c, &card, transitions->state);
        if (step == 0) {
            expect_step(transitions->authorize,
                        paying_authorize(c, RED, paying_key(c, "way"), &card,
                                         transitions->state ==
                                                 PAYMENT__V1__STATE__DECLINED
                                             ? 1001
                                             : 1000,
                                         "EUR"));
        } else if (step == 1) {
            expect_step(transitions->capture,
                        paying_capture(c, RED, paying_key(c, "s"), id, 0));
        } else if (step == 2) {
            expect_step(transitions->cancel,
                        paying_void(c, RED, paying_key(c, "s"), id));
        } else {
            expect_step(transitions->refund,
                        paying_refund(c, RED, paying_key(c, "s"), id, 5));
        }
    }
    (void)snprintf(c->prefix, sizeof(c->prefix), "%s", prefix);
}

CONTRACT(no_other_step_is_taken_than_those_of_the_picture)
{
    size_t i;

    /* The table omits two states: STATE_UNSPECIFIED, and EXPIRED, which takes
     * too long to reach. */
    expect_that(N_STATES + 2 == payment__v1__state__descriptor.n_values,
                "a row for each state in `states`, in " __FILE__, "%zu ways",
                N_STATES);
    for (i = 0; i < N_STATES; i++) {
        steps_from(c, &states[i]);
    }
}

/* -- retries of rejected requests ------------------------------------------ */

CONTRACT(what_the_card_does_not_allow_is_refused_for_ever)
{
    struct test_card card = paying_card(c, 1000, "EUR");
    struct test_card bad = {"4111111111111112", 12, 2098};
    struct test_card later;

    expect_done(
        paying_authorize(c, RED, paying_key(c, "hold"), &card, 600, "EUR"));
    expect_rejected(
        FAILED, "INSUFFICIENT_FUNDS",
        paying_authorize(c, RED, paying_key(c, "a"), &card, 600, "EUR"));
    expect_done(
        paying_void_key(c, RED, paying_key(c, "void"), paying_key(c, "hold")));
    expect_rejected(
        FAILED, "INSUFFICIENT_FUNDS",
        paying_authorize(c, RED, paying_key(c, "a"), &card, 600, "EUR"));
    test_card_make("4", 16, &later);
    expect_rejected(
        FAILED, "CARD_UNKNOWN",
        paying_authorize(c, RED, paying_key(c, "b"), &later, 5, "EUR"));
    expect_done(
        paying_issue(c, OPERATOR, paying_key(c, "issue"), &later, 10, "EUR"));
    expect_rejected(
        FAILED, "CARD_UNKNOWN",
        paying_authorize(c, RED, paying_key(c, "b"), &later, 5, "EUR"));
    expect_rejected(
        RPCRT_INVALID_ARGUMENT, "CARD_NUMBER_INVALID",
        paying_authorize(c, RED, paying_key(c, "c"), &bad, 5, "EUR"));
    expect_rejected(
        RPCRT_ALREADY_EXISTS, "IDEMPOTENCY_KEY_REUSED",
        paying_authorize(c, RED, paying_key(c, "c"), &later, 5, "EUR"));
}

CONTRACT(a_request_that_breaks_another_rule_is_not_kept)
{
    struct test_card card = paying_card(c, 1000, "EUR");

    expect_rejected(
        RPCRT_INVALID_ARGUMENT, "AMOUNT_INVALID",
        paying_authorize(c, RED, paying_key(c, "a"), &card, 0, "EUR"));
    expect_rejected(
        RPCRT_INVALID_ARGUMENT, "CURRENCY_INVALID",
        paying_authorize(c, RED, paying_key(c, "a"), &card, 5, "eur"));
    expect_done(paying_authorize(c, RED, paying_key(c, "a"), &card, 5, "EUR"));
}

/* -- merchants ------------------------------------------------------------- */

CONTRACT(payments_of_others_are_not_found)
{
    struct paying_payment payment = paying_authorized(c, paying_key(c, "a"));

    expect_rejected(RPCRT_NOT_FOUND, "PAYMENT_UNKNOWN",
                    paying_get(c, BLUE, payment.id));
    expect_rejected(RPCRT_NOT_FOUND, "PAYMENT_UNKNOWN",
                    paying_capture(c, BLUE, paying_key(c, "b"), payment.id, 0));
    expect_rejected(RPCRT_NOT_FOUND, "PAYMENT_UNKNOWN",
                    paying_void(c, BLUE, paying_key(c, "c"), payment.id));
    expect_done(
        paying_void_key(c, BLUE, paying_key(c, "d"), paying_key(c, "a")));
    expect_other_text(c->payment.id, payment.id);
    expect_done(paying_capture(c, RED, paying_key(c, "e"), payment.id, 0));
    expect_rejected(RPCRT_NOT_FOUND, "PAYMENT_UNKNOWN",
                    paying_refund(c, BLUE, paying_key(c, "f"), payment.id, 0));
    expect_done(paying_get(c, RED, payment.id));
    expect_state(CAPTURED);
}

/* Expect NOT_FOUND, or INVALID_ARGUMENT as for a malformed payment id. */
static void
expect_none(enum rpcrt_code code)
{
    if (code != RPCRT_INVALID_ARGUMENT) {
        expect_call(RPCRT_NOT_FOUND, code);
    }
}

CONTRACT(payments_that_never_were_are_not_found)
{
    static const char *const ids[] = {"",
                                      "x",
                                      "0123456789abcdef0123456789abcdef",
                                      "../../card/x",
                                      "0123456789ABCDEF0123456789ABCDEF",
                                      "%s%s%n"};
    size_t i;

    for (i = 0; i < sizeof(ids) / sizeof(ids[0]); i++) {
        expect_none(paying_get(c, RED, ids[i]));
        expect_none(paying_capture(c, RED, paying_key(c, "a"), ids[i], 0));
    }
    expect_rejected(RPCRT_NOT_FOUND, "PAYMENT_UNKNOWN",
                    paying_get(c, RED, ids[2]));
}
