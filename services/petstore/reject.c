#include "petstore/reject.h"
#include "petstore/v1/petstore.rpc.h"
#include "text/truncate.h"

#include <inttypes.h>
#include <rpcrt/details.h>
#include <rpcrt/limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

enum rpcrt_code
shop_reject_for(struct rpcrt_ctx *ctx, enum rpcrt_code code,
                Petstore__V1__Reason reason, const char *format, ...)
{
    char text[RPCRT_TEXT_SIZE];
    va_list arguments;

    va_start(arguments, format);
    (void)rpcrt__text_fit(text, sizeof(text),
                          vsnprintf(text, sizeof(text), format, arguments));
    va_end(arguments);
    return rpcrt_ctx_refuse(ctx, code, SHOP_DOMAIN,
                            petstore__v1__reason__name(reason), "%s", text);
}

enum rpcrt_code
shop_reject_pet_unknown(struct rpcrt_ctx *ctx, const char *id)
{
    return shop_reject(ctx, RPCRT_NOT_FOUND, PET_UNKNOWN,
                       "there is no pet '%.64s'", id);
}

enum rpcrt_code
shop_reject_order_unknown(struct rpcrt_ctx *ctx)
{
    return shop_reject(ctx, RPCRT_NOT_FOUND, ORDER_UNKNOWN, "no such order");
}

/* -- Checkout errors ------------------------------------------------------- */

enum rpcrt_code
shop_reject_cart_empty(struct rpcrt_ctx *ctx)
{
    return shop_reject(ctx, RPCRT_FAILED_PRECONDITION, CART_EMPTY,
                       "the cart is empty");
}

enum rpcrt_code
shop_reject_cart_changed(struct rpcrt_ctx *ctx)
{
    return shop_reject(ctx, RPCRT_FAILED_PRECONDITION, CART_CHANGED,
                       "the cart has other pets now: check it, and pay again");
}

enum rpcrt_code
shop_reject_pet_unavailable(struct rpcrt_ctx *ctx, const char *pet_id)
{
    enum rpcrt_code code =
        shop_reject(ctx, RPCRT_FAILED_PRECONDITION, PET_NOT_AVAILABLE,
                    "pet '%s' is not available any more", pet_id);

    rpcrt_ctx_refuse_with(ctx, "pet_id", pet_id);
    return code;
}

enum rpcrt_code
shop_reject_total(struct rpcrt_ctx *ctx, int64_t total, const char *currency)
{
    char minor[24];
    enum rpcrt_code code = shop_reject(
        ctx, RPCRT_FAILED_PRECONDITION, TOTAL_CHANGED,
        "the order costs %" PRId64 " minor units of %s", total, currency);

    (void)snprintf(minor, sizeof(minor), "%" PRId64, total);
    rpcrt_ctx_refuse_with(ctx, "total_minor", minor);
    rpcrt_ctx_refuse_with(ctx, "total_currency", currency);
    return code;
}

enum rpcrt_code
shop_reject_declined(struct rpcrt_ctx *ctx, const Petstore__Record__Once *once)
{
    enum rpcrt_code code =
        rpcrt_ctx_refuse(ctx, (enum rpcrt_code)once->decline_code, SHOP_DOMAIN,
                         once->decline_reason, "%s", once->decline_message);

    rpcrt_ctx_refuse_with(ctx, "order_id", once->order_id);
    return code;
}

enum rpcrt_code
shop_reject_cancelled(struct rpcrt_ctx *ctx,
                      const Petstore__Record__Order *order)
{
    const char *why = order->decline_message;
    enum rpcrt_code code;

    if (strcmp(order->decline_reason, "PAYMENT_NOT_POSSIBLE") == 0) {
        code = shop_reject(ctx, RPCRT_FAILED_PRECONDITION, PAYMENT_NOT_POSSIBLE,
                           "%s", why);
    } else {
        code = shop_reject(ctx, RPCRT_ABORTED, ORDER_CANCELLED,
                           "the order was cancelled%s%s",
                           why[0] == '\0' ? "" : ": ", why);
    }
    rpcrt_ctx_refuse_with(ctx, "order_id", order->id);
    return code;
}
