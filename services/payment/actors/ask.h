/*
 * Sends payment steps from handlers to actors. The handler reads the records
 * first, and the actor performs the step only if they are unchanged.
 *
 * The message has the idempotency key to write. If the payment, that key or the
 * list of secrets has changed, the handler reads again. So a key takes effect
 * once, even with different cards. The handler itself writes a payment without
 * a card, such as one with a wrong number.
 */
#ifndef PAYMENT_ACTORS_ASK_H
#define PAYMENT_ACTORS_ASK_H

#include "payment/actors/bank.client.h"
#include "payment/ledger.h"

/* The type of the generated client functions, such as pay_card_void(). */
typedef enum rpcrt_code pay_ask_fn(struct rpcrt_call *call,
                                   const Payment__Actors__Step *request,
                                   const Payment__Actors__Done **ret_reply);

/*
 * Ask a card's actor to perform a step of the ledger's payment. The actor's
 * commit includes the expectations and writes queued in `ledger->work`.
 *
 *  step        the method's own arguments; this function fills in
 *              `ticket`, `change` and `payment`
 *  ret_reason  REASON_UNSPECIFIED if the step was performed; the ledger's
 *              payment is then up to date
 *
 * Returns OK; ABORTED if a record has changed and must be read again; or
 * another error, with which `ledger->ctx` has been failed unless it is NULL.
 */
enum rpcrt_code pay_ask_card(struct pay_ledger *ledger, const char *card_key,
                             pay_ask_fn *fn, Payment__Actors__Step *step,
                             Payment__V1__Reason *ret_reason);

/* Like pay_ask_card(), but ask the actor of the payment's merchant account. */
enum rpcrt_code pay_ask_till(struct pay_ledger *ledger, pay_ask_fn *fn,
                             Payment__Actors__Step *step,
                             Payment__V1__Reason *ret_reason);

#endif
