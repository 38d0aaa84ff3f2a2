/*
 * The saga of a purchase, which drives an order through the states in
 * order_state.h.
 *
 * Each step makes the payment call that the order's state requires, and writes
 * the result in one commit that expects the order to be unchanged. If several
 * drivers race, one commit wins, and the other drivers reload the order and
 * continue from there. So any number of drivers reach the same end, and each
 * may stop at any point.
 *
 * A decision is written before it is carried out. A CAPTURING order will be
 * paid unless Capture is rejected for good, and a CANCELLING or REFUNDING order
 * never will.
 */
#ifndef PETSTORE_SAGA_H
#define PETSTORE_SAGA_H

#include "petstore/cart.h"
#include "petstore/order_state.h"
#include "petstore/payment_link.h"
#include "petstore/record.pb-c.h"
#include "petstore/service.h"

#define SHOP_SAGA_TEXT_SIZE 512u

/* One driver of one order: a handler or a rescuer that takes the order's steps.
 * Before use, zero it and set `service`, `work` and `payer`. All records that
 * it reads belong to `work`. */
struct shop_saga {
    struct shop_service *service;
    struct common_work *work;
    struct shop_payer payer; /* the source of the deadline and the call id */

    /* The card to charge. This field and the next three are set only by
     * Checkout, and are otherwise NULL or 0. */
    const Petstore__V1__Card *card;
    uint32_t attempt;     /* the order's attempt that `card` is for */
    const char *once_key; /* the store key of the idempotency record */
    const Petstore__Record__Once *once;
    bool unreached; /* this driver began the attempt, and none of its calls can
                      have reached the payment service */

    /* The order as it was last read or written. */
    struct common_record order;
    struct common_record pets[SHOP_CART_MAX]; /* the pets of the order's items,
                                                 in the same order */
    bool pets_known;

    struct shop_result result;      /* the result of the last payment call */
    char text[SHOP_SAGA_TEXT_SIZE]; /* the message of the last error */
};

/* Return the order, or NULL before it has been loaded or created. */
const Petstore__Record__Order *shop_saga_order(const struct shop_saga *saga);
Petstore__V1__OrderState shop_saga_state(const struct shop_saga *saga);

/* Read the order, and the idempotency record if `once_key` is set, in one round
 * trip. Returns OK, NOT_FOUND if there is no such order, or the store's
 * error. */
enum rpcrt_code shop_saga_load(struct shop_saga *saga, const char *order_id);

/*
 * Commit `next` as the new version of the order, with its pets' new status and
 * any writes that are already queued in the work. No writes may be queued if
 * the pets change and `pets_known` is false, because the pets must be read
 * first. The saga keeps `next`, which must be allocated from the work.
 *
 * Returns OK, or ABORTED if another driver has changed the order, which must
 * then be reloaded. After any other error, the commit may or may not have
 * happened.
 */
enum rpcrt_code shop_saga_write(struct shop_saga *saga,
                                const Petstore__Record__Order *next);

/* Repeat the payment call for the order's state until the result gives an
 * event. Returns OK with `ret_event` set, or DEADLINE_EXCEEDED, CANCELLED or
 * UNAVAILABLE if it gives up first. */
enum rpcrt_code shop_saga_call_payment(struct shop_saga *saga,
                                       enum shop_event *ret_event);

/* Return true if this driver has nothing left to do: the order is PAID,
 * DECLINED, CANCELLED or REFUNDED, or this is a Checkout and the order has
 * moved on to another card. */
bool shop_saga_settled(const struct shop_saga *saga);

/*
 * Take one step with an order that isn't settled. An AUTHORIZING order is given
 * up if the saga has no card; any other step calls the payment service.
 *
 * Returns OK, or ABORTED if another driver has changed the order. Otherwise
 * returns the error of shop_saga_call_payment(), the store's error, or
 * RESOURCE_EXHAUSTED if out of memory.
 */
enum rpcrt_code shop_saga_step(struct shop_saga *saga);

/* Commit the decision to cancel or refund the order. Returns
 * FAILED_PRECONDITION if its state doesn't allow that, RESOURCE_EXHAUSTED if
 * out of memory, or else the result of shop_saga_write(). */
enum rpcrt_code shop_saga_give_up(struct shop_saga *saga);

/* Back off after ABORTED, and reload the order. `*tries` starts at 0. Returns
 * ABORTED after too many retries, and otherwise the result of
 * shop_saga_load(). */
enum rpcrt_code shop_saga_retry(struct shop_saga *saga, unsigned *tries);

/* Take steps until the order is settled. Returns OK, ABORTED after too many
 * conflicts with other drivers, or the error of a step or of reloading the
 * order. */
enum rpcrt_code shop_saga_run(struct shop_saga *saga);

/* Report the saga's failure `code` to the client, and return the code that the
 * client gets. If the payment service rejects the shop's token, also log an
 * error that names the flag to check, because customers can't fix that. */
enum rpcrt_code shop_saga_fail(const struct shop_saga *saga,
                               enum rpcrt_code code);

#endif
