/*
 * Payments in one step: what charge.proto promises.
 */
#include "tests/payment/till.h"

static struct till till;
static struct rpcrt_call *red;

static void
charge_begin(void)
{
    till_open(&till, NULL);
    till_issue_rich(&till);
    red = till_call(&till, 0, "red");
}

static void
charge_end(void)
{
    rpcrt_call_free(red);
    till_close(&till);
}

TestSuite(charge, .init = charge_begin, .fini = charge_end, .timeout = 60);

#define expect_ok(expression) till_expect(red, (expression), RPCRT_OK, "")
#define expect_no(expression, reason)                                          \
    till_expect(red, (expression), RPCRT_FAILED_PRECONDITION, (reason))

static void
expect_money(int64_t card, int64_t merchant)
{
    cr_expect_eq(till_card(&till, TILL_NUMBER).posted, card);
    cr_expect_eq(till_card(&till, TILL_NUMBER).held, 0);
    cr_expect_eq(till_merchant(&till, "red").posted, merchant);
    till_check_books(&till);
}

Test(charge, takes_the_amount_once)
{
    char again[TILL_ID_SIZE];
    char id[TILL_ID_SIZE];

    expect_ok(till_charge(red, "a", TILL_NUMBER, 3000, id));
    cr_expect_eq(till_state(&till, id), PAYMENT__V1__STATE__CAPTURED);
    expect_money(7000, 3000);
    expect_ok(till_charge(red, "a", TILL_NUMBER, 3000, again));
    cr_expect_str_eq(again, id);
    till_expect(red, till_charge(red, "a", TILL_NUMBER, 3001, NULL),
                RPCRT_ALREADY_EXISTS, "IDEMPOTENCY_KEY_REUSED");
    expect_no(till_charge(red, "b", TILL_NUMBER, 7001, NULL),
              "INSUFFICIENT_FUNDS");
    expect_money(7000, 3000);
}

Test(charge, is_given_back_by_a_void)
{
    char id[TILL_ID_SIZE];

    expect_ok(till_charge(red, "a", TILL_NUMBER, 3000, id));
    expect_ok(till_void_key(red, "v", "a"));
    cr_expect_eq(till_state(&till, id), PAYMENT__V1__STATE__VOIDED);
    expect_money(10000, 0);
    expect_ok(till_void_key(red, "v", "a"));
    expect_ok(till_void(red, "w", id));
    expect_no(till_charge(red, "a", TILL_NUMBER, 3000, NULL), "PAYMENT_VOIDED");
    expect_money(10000, 0);
}

Test(charge, is_refused_after_its_void)
{
    expect_ok(till_void_key(red, "v", "a"));
    expect_no(till_charge(red, "a", TILL_NUMBER, 3000, NULL), "PAYMENT_VOIDED");
    expect_money(10000, 0);
}

Test(charge, is_refunded_as_any_payment)
{
    char id[TILL_ID_SIZE];

    expect_ok(till_charge(red, "a", TILL_NUMBER, 3000, id));
    expect_ok(till_refund(red, "r", id, 1000));
    expect_no(till_void_key(red, "v", "a"), "PAYMENT_CAPTURED");
    expect_money(8000, 2000);
    expect_ok(till_refund(red, "s", id, 0));
    expect_money(10000, 0);
}

/* Two steps stay two steps. */
Test(charge, does_not_take_what_was_authorized_before)
{
    char id[TILL_ID_SIZE];

    expect_ok(till_authorize(red, "a", TILL_NUMBER, 3000, id));
    expect_ok(till_charge(red, "a", TILL_NUMBER, 3000, NULL));
    cr_expect_eq(till_state(&till, id), PAYMENT__V1__STATE__AUTHORIZED);
    expect_ok(till_capture(red, "c", id, 0));
    expect_no(till_void_key(red, "v", "a"), "PAYMENT_CAPTURED");
    expect_money(7000, 3000);
}
