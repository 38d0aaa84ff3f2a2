/*
 * The handlers of Payment, Direct and Maintenance, listed by file. handlers.c
 * has their tables, and checks the caller's token. In each handler, `self` is
 * the struct pay_service.
 */
#ifndef PAYMENT_HANDLERS_H
#define PAYMENT_HANDLERS_H

#include "payment/service.h"
#include "payment/v1/charge.server.h"
#include "payment/v1/maintenance.server.h"
#include "payment/v1/payment.server.h"

/* Register the three services, and the token check, with `server`.
 * Call this after pay_secrets_register() and before the server listens.
 * `service` and everything it points to must outlive the server. Returns OK, or
 * the first registration error. */
enum rpcrt_code pay_service_serve(struct rpcrt_server *server,
                                  struct pay_service *service);

#define HANDLER(name, method)                                                  \
    enum rpcrt_code name(void *self, struct rpcrt_ctx *ctx,                    \
                         const Payment__V1__##method##Request *request,        \
                         Payment__V1__##method##Reply *reply)

HANDLER(pay_issue_card, IssueCard);       /* issue.c */
HANDLER(pay_get_balance, GetBalance);     /* balance.c */
HANDLER(pay_authorize, Authorize);        /* authorize.c */
HANDLER(pay_charge, Charge);              /* authorize.c */
HANDLER(pay_capture, Capture);            /* capture_refund.c */
HANDLER(pay_refund, Refund);              /* capture_refund.c */
HANDLER(pay_void, Void);                  /* void.c */
HANDLER(pay_get_payment, GetPayment);     /* payment_list.c */
HANDLER(pay_list_payments, ListPayments); /* payment_list.c */
HANDLER(pay_list_accounts, ListAccounts); /* accounts.c */
HANDLER(pay_repair_cards, RepairCards);   /* repair.c */

#undef HANDLER

#endif
