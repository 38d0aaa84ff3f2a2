/*
 * The handlers of Checkout and CancelOrder in a shop with actors: they send
 * messages to the order's actor.
 */
#include "petstore/handlers.h"

#include "common/store.h"
#include "common/ids.h"
#include "petstore/actors/client.h"
#include "petstore/actors/shop.client.h"
#include "petstore/agreed_pets.h"
#include "petstore/cart.h"
#include "petstore/money.h"
#include "petstore/order_record.h"
#include "petstore/order_state.h"
#include "petstore/payment_link.h"
#include "petstore/reject.h"
#include "petstore/session.h"

#include <rpcrt/details.h>
#include <rpcrt/message.h>
#include <sodium.h>
#include <string.h>

#define STATE(name) PETSTORE__V1__ORDER_STATE__##name

/* The state of one Checkout call. */
struct purchase {
    struct shop_service *service;
    struct rpcrt_ctx *ctx;
    struct common_work *work;
    const Petstore__V1__CheckoutRequest *request;
    const char *user;
    /* The order and the attempt that the idempotency key refers to. */
    const char *order_id;
    uint32_t attempt;
    bool changed; /* the order changed concurrently, so start again */
};

/* -- replies --------------------------------------------------------------- */

static enum rpcrt_code
reject_payment(struct rpcrt_ctx *ctx, const Petstore__Record__Order *order)
{
    return order->state == STATE(CANCELLING)
               ? shop_reject(ctx, RPCRT_FAILED_PRECONDITION,
                             PAYMENT_NOT_POSSIBLE,
                             "the shop can't take payments at present; nothing "
                             "was charged")
               : shop_reject(ctx, RPCRT_UNAVAILABLE, PAYMENT_NOT_POSSIBLE,
                             "order %s: the payment service isn't accepting it "
                             "at the moment; the order continues when it does",
                             order->id);
}

static enum rpcrt_code
reject_declined(struct rpcrt_ctx *ctx, const Petstore__Record__Order *order)
{
    Petstore__Record__Once once = PETSTORE__RECORD__ONCE__INIT;

    once.order_id = order->id;
    once.decline_code = order->decline_code;
    once.decline_reason = order->decline_reason;
    once.decline_message = order->decline_message;
    return shop_reject_declined(ctx, &once);
}

/* Convert `order` to a reply message. The order is copied to `ctx` first,
 * because it is freed with the actor call that returned it. */
static enum rpcrt_code
make_reply(const struct shop_service *service, struct rpcrt_ctx *ctx,
           const Petstore__Record__Order *order,
           Petstore__V1__Order **ret_order)
{
    const Petstore__Record__Order *copy =
        rpcrt_ctx_copy_message(ctx, &order->base);

    *ret_order = copy == NULL ? NULL : shop_order_message(service, ctx, copy);
    return *ret_order == NULL ? rpcrt_ctx_no_memory(ctx) : RPCRT_OK;
}

static enum rpcrt_code
report_result(const struct purchase *purchase,
              const Petstore__Record__Order *order,
              Petstore__V1__CheckoutReply *reply)
{
    switch ((int)order->state) {
    case STATE(PAID):
        return make_reply(purchase->service, purchase->ctx, order,
                          &reply->order);
    case STATE(DECLINED):
        return reject_declined(purchase->ctx, order);
    case STATE(CANCELLED):
    case STATE(REFUNDED):
        return shop_reject_cancelled(purchase->ctx, order);
    default:
        return reject_payment(purchase->ctx, order);
    }
}

/* -- payment --------------------------------------------------------------- */

static enum rpcrt_code
pay(struct purchase *purchase, Petstore__V1__CheckoutReply *reply)
{
    Petstore__Actors__PayRequest request = PETSTORE__ACTORS__PAY_REQUEST__INIT;
    Payment__V1__Card card = PAYMENT__V1__CARD__INIT;
    const Petstore__Actors__PayReply *paid = NULL;
    struct shop_actor actor;
    enum rpcrt_code code = shop_actor_begin(&actor, purchase->service,
                                            purchase->ctx, purchase->order_id);

    if (code != RPCRT_OK) {
        return code;
    }
    card.number = purchase->request->card->number;
    card.expiry_month = purchase->request->card->expiry_month;
    card.expiry_year = purchase->request->card->expiry_year;
    request.user = purchase->user;
    request.attempt = purchase->attempt;
    request.idempotency_key = purchase->request->idempotency_key;
    request.total = purchase->request->total;
    request.card = &card;
    request.call_id = rpcrt_ctx_call_id(purchase->ctx);
    do {
        code = shop_order_pay(actor.call, &request, &paid);
    } while (
        shop_actor_retry(&actor, code) ||
        (code == RPCRT_OK && paid->lacks_card && shop_actor_pause(&actor)));
    if (code == RPCRT_OK) {
        code = report_result(purchase, paid->order, reply);
    } else if (code == RPCRT_DEADLINE_EXCEEDED) {
        code = rpcrt_ctx_fail(purchase->ctx, code,
                              "order %s: no answer yet whether it is paid",
                              purchase->order_id);
    } else {
        purchase->changed = code == RPCRT_ABORTED;
        code = shop_actor_fail(&actor);
    }
    shop_actor_end(&actor);
    return code;
}

/* -- order creation -------------------------------------------------------- */

/* Return OK if Place succeeded. Otherwise reject the Checkout for the reason in
 * `reply`. */
static enum rpcrt_code
placed(const struct purchase *purchase,
       const Petstore__Actors__PlaceReply *reply)
{
    if (reply->missing_pet[0] != '\0') {
        return shop_reject_pet_unavailable(purchase->ctx, reply->missing_pet);
    }
    if (reply->no_pets) {
        return shop_reject_cart_empty(purchase->ctx);
    }
    if (reply->other_pets) {
        return shop_reject_cart_changed(purchase->ctx);
    }
    return reply->total == 0
               ? RPCRT_OK
               : shop_reject_total(purchase->ctx, reply->total,
                                   purchase->service->options.currency);
}

/* Derive the order's id from the user and the idempotency key, so that every
 * repeat of a purchase reaches the same actor. Returns NULL if out of
 * memory. */
static const char *
order_id_make(const struct purchase *purchase)
{
    const char *key = shop_order_once_key(purchase->work, purchase->user,
                                          purchase->request->idempotency_key);
    char *id = common_work_alloc(purchase->work, COMMON_ID_SIZE);
    uint8_t hash[crypto_hash_sha256_BYTES];

    if (key == NULL || id == NULL) {
        return NULL;
    }
    (void)crypto_hash_sha256(hash, (const uint8_t *)key, strlen(key));
    return sodium_bin2hex(id, COMMON_ID_SIZE, hash, COMMON_ID_SIZE / 2);
}

static enum rpcrt_code
place(struct purchase *purchase, const Petstore__Record__Cart *cart)
{
    Petstore__Actors__PlaceRequest request =
        PETSTORE__ACTORS__PLACE_REQUEST__INIT;
    const Petstore__Actors__PlaceReply *reply = NULL;
    char agreed[SHOP_AGREED_SIZE];
    struct shop_actor actor;
    enum rpcrt_code code;

    purchase->order_id = order_id_make(purchase);
    purchase->attempt = 1;
    request.position =
        shop_order_next_position(purchase->service, purchase->work);
    if (purchase->order_id == NULL ||
        common_work_code(purchase->work) != RPCRT_OK) {
        return common_work_fail(purchase->work, purchase->ctx);
    }
    code = shop_actor_begin(&actor, purchase->service, purchase->ctx,
                            purchase->order_id);
    if (code != RPCRT_OK) {
        return code;
    }
    request.user = purchase->user;
    shop_agreed_make(purchase->request->pet_ids, purchase->request->n_pet_ids,
                     agreed);
    request.agreed_pets = agreed;
    request.pet_ids = cart->pet_ids;
    request.n_pet_ids = cart->n_pet_ids;
    request.total = purchase->request->total;
    request.idempotency_key = purchase->request->idempotency_key;
    request.call_id = rpcrt_ctx_call_id(purchase->ctx);
    do {
        code = shop_order_place(actor.call, &request, &reply);
    } while (shop_actor_retry(&actor, code));
    if (code == RPCRT_OK) {
        code = placed(purchase, reply);
    } else {
        purchase->changed = code == RPCRT_ABORTED;
        code = shop_actor_fail(&actor);
    }
    shop_actor_end(&actor);
    return code;
}

/* -- dispatch -------------------------------------------------------------- */

/* Continue a purchase whose idempotency key is already recorded in `once`. */
static enum rpcrt_code
resume(struct purchase *purchase, const Petstore__Record__Once *once,
       Petstore__V1__CheckoutReply *reply)
{
    enum rpcrt_code code =
        shop_checkout_repeats(purchase->ctx, purchase->request, once);

    if (code != RPCRT_OK) {
        return code;
    }
    purchase->order_id = once->order_id;
    purchase->attempt = once->attempt;
    return once->decline_code == 0 ? pay(purchase, reply)
                                   : shop_reject_declined(purchase->ctx, once);
}

static enum rpcrt_code
another_card(struct purchase *purchase, const Petstore__Record__Order *order,
             Petstore__V1__CheckoutReply *reply)
{
    if (order == NULL || strcmp(order->user, purchase->user) != 0) {
        return shop_reject_order_unknown(purchase->ctx);
    }
    if (order->state == STATE(DECLINED) &&
        !shop_money_is(purchase->request->total, order->total,
                       order->currency)) {
        return shop_reject_total(purchase->ctx, order->total, order->currency);
    }
    purchase->order_id = order->id;
    purchase->attempt = order->attempt + 1;
    return pay(purchase, reply);
}

static enum rpcrt_code
buy(struct purchase *purchase, Petstore__V1__CheckoutReply *reply)
{
    const char *order_id = purchase->request->order_id;
    struct common_record once = {0};
    struct common_record order = {0};
    struct common_record cart = {0};
    enum rpcrt_code code;

    common_read(purchase->work,
                shop_order_once_key(purchase->work, purchase->user,
                                    purchase->request->idempotency_key),
                &petstore__record__once__descriptor, &once);
    if (order_id[0] != '\0') {
        shop_order_read(purchase->work, order_id, &order);
    } else {
        shop_cart_read(purchase->work, purchase->user, &cart);
    }
    if (common_read_now(purchase->work) != RPCRT_OK) {
        return common_work_fail(purchase->work, purchase->ctx);
    }
    if (once.message != NULL) {
        return resume(purchase, (const Petstore__Record__Once *)once.message,
                      reply);
    }
    if (order_id[0] != '\0') {
        return another_card(purchase, shop_order_of(&order), reply);
    }
    if (cart.message == NULL) {
        return shop_reject_cart_empty(purchase->ctx);
    }
    code = place(purchase, shop_cart_of(&cart));
    return code == RPCRT_OK ? pay(purchase, reply) : code;
}

/* -- the handlers ---------------------------------------------------------- */

static enum rpcrt_code
purchase_run(struct purchase *purchase, Petstore__V1__CheckoutReply *reply)
{
    unsigned tries = 0;
    enum rpcrt_code code;

    do {
        purchase->changed = false;
        code = buy(purchase, reply);
    } while (purchase->changed && common_retry(purchase->ctx, &tries));
    return code;
}

enum rpcrt_code
shop_actors_checkout(void *self, struct rpcrt_ctx *ctx,
                     const Petstore__V1__CheckoutRequest *request,
                     Petstore__V1__CheckoutReply *reply)
{
    struct shop_service *service = self;
    struct common_work *work = common_work_new(service->store, ctx, NULL);
    struct purchase purchase = {
        .service = service, .ctx = ctx, .work = work, .request = request};
    struct shop_user user;
    enum rpcrt_code code = shop_session_check(service, ctx, work, false, &user);

    if (code == RPCRT_OK) {
        code = shop_checkout_check(ctx, request);
    }
    if (code == RPCRT_OK && !shop_payment_enter(service->payment)) {
        code = shop_payment_reject_busy(ctx);
    } else if (code == RPCRT_OK) {
        purchase.user = user.name;
        code = purchase_run(&purchase, reply);
        shop_payment_leave(service->payment);
    }
    common_work_free(work);
    return code;
}

static enum rpcrt_code
give_up(const struct shop_service *service, struct rpcrt_ctx *ctx,
        const char *user, const char *order_id, Petstore__V1__Order **ret_order)
{
    Petstore__Actors__CancelRequest request =
        PETSTORE__ACTORS__CANCEL_REQUEST__INIT;
    const Petstore__Actors__PayReply *reply = NULL;
    struct shop_actor actor;
    enum rpcrt_code code = shop_actor_begin(&actor, service, ctx, order_id);

    if (code != RPCRT_OK) {
        return code;
    }
    request.user = user;
    do {
        code = shop_order_cancel(actor.call, &request, &reply);
    } while (shop_actor_retry(&actor, code));
    if (code != RPCRT_OK) {
        code = shop_actor_fail(&actor);
    } else if (reply->order->state == STATE(CANCELLED) ||
               reply->order->state == STATE(REFUNDED)) {
        code = make_reply(service, ctx, reply->order, ret_order);
    } else {
        code = reject_payment(ctx, reply->order);
    }
    shop_actor_end(&actor);
    return code;
}

static enum rpcrt_code
order_cancel(struct shop_service *service, struct rpcrt_ctx *ctx,
             const char *order_id, bool as_staff,
             Petstore__V1__Order **ret_order)
{
    struct common_work *work = common_work_new(service->store, ctx, NULL);
    struct shop_user user;
    enum rpcrt_code code =
        shop_session_check(service, ctx, work, as_staff, &user);

    if (code == RPCRT_OK && !common_id_ok(order_id)) {
        code = shop_reject_order_unknown(ctx);
    }
    if (code == RPCRT_OK && !shop_payment_enter(service->payment)) {
        code = shop_payment_reject_busy(ctx);
    } else if (code == RPCRT_OK) {
        code = give_up(service, ctx, as_staff ? "" : user.name, order_id,
                       ret_order);
        shop_payment_leave(service->payment);
    }
    common_work_free(work);
    return code;
}

enum rpcrt_code
shop_actors_cancel(void *self, struct rpcrt_ctx *ctx,
                   const Petstore__V1__CancelOrderRequest *request,
                   Petstore__V1__CancelOrderReply *reply)
{
    return order_cancel(self, ctx, request->order_id, false, &reply->order);
}

enum rpcrt_code
shop_actors_cancel_customer(void *self, struct rpcrt_ctx *ctx,
                            const Petstore__V1__CancelOrderRequest *request,
                            Petstore__V1__CancelOrderReply *reply)
{
    return order_cancel(self, ctx, request->order_id, true, &reply->order);
}
