#include "petstore/payment_request.h"

#include <stdio.h>

static void
key_make(const Petstore__Record__Order *order, const char *call,
         char ret_key[SHOP_PAYMENT_KEY_SIZE])
{
    (void)snprintf(ret_key, SHOP_PAYMENT_KEY_SIZE, "%s.%u%s", order->id,
                   order->attempt, call);
}

void
shop_charge_key(const Petstore__Record__Order *order,
                char ret_key[SHOP_PAYMENT_KEY_SIZE])
{
    key_make(order, "", ret_key);
}

void
shop_charge_request(const Petstore__Record__Order *order,
                    Payment__V1__Card *card,
                    struct shop_payment_request *ret_request)
{
    shop_charge_key(order, ret_request->key);
    payment__v1__money__init(&ret_request->amount);
    ret_request->amount.minor = order->total;
    ret_request->amount.currency = order->currency;
    payment__v1__charge_request__init(&ret_request->charge);
    ret_request->charge.idempotency_key = ret_request->key;
    ret_request->charge.card = card;
    ret_request->charge.amount = &ret_request->amount;
    ret_request->charge.reference = order->id;
}

bool
shop_payment_request(const Petstore__Record__Order *order,
                     Petstore__V1__OrderState state,
                     struct shop_payment_request *ret_request)
{
    switch ((int)state) {
    case PETSTORE__V1__ORDER_STATE__CAPTURING:
        ret_request->method = PAYMENT_METHOD_CAPTURE;
        key_make(order, ".capture", ret_request->key);
        payment__v1__capture_request__init(&ret_request->capture);
        ret_request->capture.idempotency_key = ret_request->key;
        ret_request->capture.payment_id = order->payment_id;
        /* Not `all`: the keys that are already recorded name this amount. */
        ret_request->capture.minor = order->total;
        return true;
    case PETSTORE__V1__ORDER_STATE__CANCELLING:
        /* The Void names the Charge by its key, because the Charge may still be
         * in transit. */
        ret_request->method = PAYMENT_METHOD_VOID;
        key_make(order, ".void", ret_request->key);
        shop_charge_key(order, ret_request->charge_key);
        payment__v1__void_request__init(&ret_request->void_);
        ret_request->void_.idempotency_key = ret_request->key;
        ret_request->void_.of_case =
            PAYMENT__V1__VOID_REQUEST__OF_AUTHORIZE_KEY;
        ret_request->void_.authorize_key = ret_request->charge_key;
        return true;
    case PETSTORE__V1__ORDER_STATE__REFUNDING:
        ret_request->method = PAYMENT_METHOD_REFUND;
        (void)snprintf(ret_request->key, SHOP_PAYMENT_KEY_SIZE, "%s.refund",
                       order->id);
        payment__v1__refund_request__init(&ret_request->refund);
        ret_request->refund.idempotency_key = ret_request->key;
        ret_request->refund.payment_id = order->payment_id;
        /* Not the total: after a merchant's partial refund, that is too large,
         * and the order would count as refunded. */
        ret_request->refund.all = true;
        return true;
    default:
        return false;
    }
}
