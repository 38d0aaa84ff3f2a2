/*
 * The handlers of Payment, by the files that have them; service.c puts them
 * into one table. self is the struct pay_service.
 */
#ifndef PAYMENT_HANDLERS_H
#define PAYMENT_HANDLERS_H

#include "payment/v1/charge.server.h"
#include "payment/v1/payment.server.h"

#define HANDLER(name, method)                                                  \
    enum rpcrt_code name(void *self, struct rpcrt_ctx *ctx,                    \
                         const Payment__V1__##method##Request *request,        \
                         Payment__V1__##method##Reply *reply)

HANDLER(pay_issue_card, IssueCard);       /* issue.c */
HANDLER(pay_get_balance, GetBalance);     /* balance.c */
HANDLER(pay_authorize, Authorize);        /* authorize.c */
HANDLER(pay_charge, Charge);              /* the same */
HANDLER(pay_capture, Capture);            /* capture_refund.c */
HANDLER(pay_refund, Refund);              /* the same */
HANDLER(pay_void, Void);                  /* void.c */
HANDLER(pay_get_payment, GetPayment);     /* payment_list.c */
HANDLER(pay_list_payments, ListPayments); /* the same */
HANDLER(pay_list_accounts, ListAccounts); /* accounts.c */

#undef HANDLER

#endif
