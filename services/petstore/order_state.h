/*
 * An order's state machine, and the events that the payment service's replies
 * cause. There is no I/O and no clock.
 *
 *   state        pets       event                next state
 *   AUTHORIZING  RESERVED   AUTHORIZED           CAPTURING
 *                           CAPTURED             PAID
 *                           DECLINED             DECLINED
 *                           REJECTED, GIVEN_UP   CANCELLING
 *                           UNREACHED            CANCELLED
 *   DECLINED     RESERVED   NEW_CARD             AUTHORIZING
 *                           GIVEN_UP             CANCELLING
 *   CAPTURING    RESERVED   CAPTURED             PAID
 *                           REJECTED             CANCELLING
 *   PAID         SOLD       GIVEN_UP             REFUNDING
 *   CANCELLING   RESERVED   VOIDED               CANCELLED
 *                           TAKEN                REFUNDING
 *   REFUNDING    SOLD       REFUNDED             REFUNDED
 *   CANCELLED    AVAILABLE  (final)
 *   REFUNDED     AVAILABLE  (final)
 *
 * The state is stored in the order's record. Either sagas (saga.h) or the
 * order's actor (actors/order.h) apply the events.
 */
#ifndef PETSTORE_ORDER_STATE_H
#define PETSTORE_ORDER_STATE_H

#include "petstore/v1/petstore.pb-c.h"

#include <rpcrt/details.h>
#include <stdbool.h>
#include <stdint.h>

/* The events that change an order's state. */
enum shop_event {
    SHOP_EVENT_AUTHORIZED, /* the amount is held on the card */
    SHOP_EVENT_DECLINED,   /* the card was declined */
    SHOP_EVENT_REJECTED,   /* the payment failed, and no other card may be
                              tried */
    SHOP_EVENT_CAPTURED,   /* the shop has received the money */
    SHOP_EVENT_VOIDED,     /* no money is held, now or later */
    SHOP_EVENT_TAKEN,      /* too late to void: the money was taken */
    SHOP_EVENT_REFUNDED,   /* the money was returned */
    SHOP_EVENT_NEW_CARD,   /* the customer tries another card */
    SHOP_EVENT_GIVEN_UP,   /* the order was cancelled, or no card arrived in
                              time */
    SHOP_EVENT_UNREACHED   /* no call reached the payment service */
};
#define SHOP_EVENTS 10u

/* Look up the state that follows `event`. Returns false if the event isn't
 * allowed in `state`. */
bool shop_order_next(Petstore__V1__OrderState state, enum shop_event event,
                     Petstore__V1__OrderState *ret_next);

/* Return true if an order in `state` is unfinished, which is any state but
 * PAID, CANCELLED and REFUNDED. */
bool shop_order_open(Petstore__V1__OrderState state);
/* Return true if an order in `state` has no payment call to make: it is
 * finished, or it is DECLINED and waits for another card. */
bool shop_state_is_idle(Petstore__V1__OrderState state);

/* Return the status that an order's pets have while the order is in `state`. */
Petstore__V1__PetStatus shop_order_pets(Petstore__V1__OrderState state);

/* -- results of payment calls ---------------------------------------------- */

enum shop_result_kind {
    SHOP_RESULT_DONE,
    SHOP_RESULT_REJECTED, /* the service's handler rejected the call */
    SHOP_RESULT_UNKNOWN /* the call may have taken effect, or may do so later */
};

#define SHOP_MESSAGE_SIZE 256u

/* The result of one call to the payment service. An order's actor fills only
 * `kind`, `code`, `reason` and `captured`. */
struct shop_result {
    enum shop_result_kind kind;
    enum rpcrt_code code;
    char reason[RPCRT_REASON_SIZE_MAX + 1]; /* the error's reason in the domain
                                               payment.v1; "" if none */
    char message[SHOP_MESSAGE_SIZE];
    char payment_id[64]; /* set if the call succeeded */
    char card_last4[8];
    bool captured;     /* the money was collected, not only held */
    int64_t refunded;  /* the amount refunded so far, in minor units */
    bool may_have_run; /* false if the call certainly didn't reach the
                          service */
    uint32_t retry_ms; /* the least pause before a retry, from a RetryInfo */
};

/* Classify a call's status. A failure counts as a rejection only if it has one
 * of a few codes, and if the payment service's handler itself returned it. */
enum shop_result_kind shop_result_kind(enum rpcrt_code code,
                                       enum rpcrt_origin origin);

/* Return true if the payment service rejected the shop itself, regardless of
 * the request: the shop's token is unknown, or isn't a merchant's. */
bool shop_result_denies_access(const struct shop_result *result);

/* Return true if a Void was rejected because the money was captured, while the
 * order has no `payment_id`. The order can't switch to Refund, which needs that
 * id. Void can reverse a Charge by its key alone, but some payment servers may
 * not support that yet, so the caller repeats the Void. */
bool shop_result_is_unknown_capture(Petstore__V1__OrderState state,
                                    const char *payment_id,
                                    const struct shop_result *result);

/* Translate the result of a payment call into an event. `state` identifies the
 * call: Charge or Authorize for AUTHORIZING, Capture for CAPTURING, Void for
 * CANCELLING, and Refund for REFUNDING. Returns false if the result decides
 * nothing. */
bool shop_result_event(Petstore__V1__OrderState state,
                       const struct shop_result *result,
                       enum shop_event *ret_event);

/* The maximum number of cards that may be tried for one order. */
#define SHOP_CARDS_MAX 5u

/* Return the event for an order whose `n`th card was declined for `reason`. It
 * is normally DECLINED, which keeps the pets reserved for another card. It is
 * REJECTED for the last allowed card, and if the first card's number is
 * invalid. */
enum shop_event shop_card_event(uint32_t n, const char *reason);

#endif
