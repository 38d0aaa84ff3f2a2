/*
 * No valid request crashes or hangs the payment service. This is no rule for other
 * servers, and runs on one engine and transport, because they all share the handlers.
 */
#include "payment/v1/charge.rpc.h"
#include "payment/v1/maintenance.rpc.h"
#include "tests/contract/payment/inside.h"
#include <rpcrt/test.h>

/* The samples get past the checks of cards, currencies and ids. */
static void
send_requests(void)
{
    struct paying *c = paying_begin();
    struct test_card card = paying_card(c, 5000, "EUR");
    Payment__V1__IssueCardRequest issue = PAYMENT__V1__ISSUE_CARD_REQUEST__INIT;
    Payment__V1__ChargeRequest charge = PAYMENT__V1__CHARGE_REQUEST__INIT;
    Payment__V1__CaptureRequest capture = PAYMENT__V1__CAPTURE_REQUEST__INIT;
    Payment__V1__RefundRequest refund = PAYMENT__V1__REFUND_REQUEST__INIT;
    Payment__V1__VoidRequest cancel = PAYMENT__V1__VOID_REQUEST__INIT;
    struct paying_request authorize;

    paying_request_init(&authorize, "authorize", &card, 100);
    issue.idempotency_key = "issue";
    charge.idempotency_key = "charge";
    capture.idempotency_key = "capture";
    refund.idempotency_key = "refund";
    cancel.idempotency_key = "void";
    issue.card = charge.card = &authorize.card;
    issue.balance = charge.amount = &authorize.money;
    capture.payment_id = refund.payment_id = paying_authorized(c, "paid").id;
    capture.minor = refund.minor = 1;
    cancel.of_case = PAYMENT__V1__VOID_REQUEST__OF_AUTHORIZE_KEY;
    cancel.authorize_key = "authorize";

    RPCRT_ASSERT_SURVIVES(paying_as(c, RED), &payment_rpc, &authorize.request,
                          &capture, &refund, &cancel);
    RPCRT_ASSERT_SURVIVES(paying_as(c, RED), &payment_direct_rpc, &charge);
    RPCRT_ASSERT_SURVIVES(paying_as(c, OPERATOR), &payment_rpc, &issue);
    RPCRT_ASSERT_SURVIVES(paying_as(c, OPERATOR), &payment_maintenance_rpc);
}

Test(payment, survives_awkward_requests, .timeout = 120)
{
    judged_try(&(struct rule){.run = send_requests}, &(struct target_cell){0},
               &(struct stack_options){.top = STACK_PAYMENT});
}
