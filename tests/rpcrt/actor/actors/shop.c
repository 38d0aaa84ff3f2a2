/*
 * Four types of actors. Each function is a turn: nothing here saves, repeats or
 * locks, and nothing but the order undoes.
 */
#include "tests/rpcrt/actor/actors/shop.h"

#include <stdlib.h>
#include <string.h>

#define HOUR_MS 3600000
#define PATIENCE_MS 600000 /* of an order whose card was lost */

/* -- a customer: has a cart ------------------------------------------------ */

static size_t
cart_find(const Shop__CustomerState *customer, const char *pet_id)
{
    size_t i;

    for (i = 0; i < customer->n_cart; i++) {
        if (strcmp(customer->cart[i]->pet_id, pet_id) == 0) {
            break;
        }
    }
    return i;
}

static enum rpcrt_code
add(struct rpcrt_actor *actor, Shop__CustomerState *customer,
    const Shop__Item *request, Shop__Done *reply)
{
    Shop__Item **cart, *item;

    (void)reply;
    if (cart_find(customer, request->pet_id) < customer->n_cart) {
        return RPCRT_OK;
    }
    cart = rpcrt_actor_alloc(actor, (customer->n_cart + 1) * sizeof *cart);
    item = rpcrt_actor_alloc(actor, sizeof *item);
    if (cart == NULL || item == NULL) {
        return RPCRT_RESOURCE_EXHAUSTED;
    }
    *item = *request;
    if (customer->n_cart > 0) {
        memcpy(cart, customer->cart, customer->n_cart * sizeof *cart);
    }
    cart[customer->n_cart++] = item;
    customer->cart = cart;
    return RPCRT_OK;
}

static enum rpcrt_code
checkout(struct rpcrt_actor *actor, Shop__CustomerState *customer,
         const Shop__CheckoutRequest *request, Shop__OrderState *reply)
{
    Shop__PlaceRequest place = SHOP__PLACE_REQUEST__INIT;
    const char *order = rpcrt_actor_format(
        actor, "%s.%s", rpcrt_actor_key(actor), request->idempotency_key);

    (void)reply;
    place.items = customer->cart;
    place.n_items = customer->n_cart;
    place.card = request->card;
    order_place_ask(actor, order, &place, 0);
    return rpcrt_actor_later(actor, order);
}

static void
cart_remove(Shop__CustomerState *customer, Shop__Item *const *items,
            size_t n_items)
{
    size_t i;

    for (i = 0; i < n_items; i++) {
        size_t place = cart_find(customer, items[i]->pet_id);

        if (place < customer->n_cart) {
            customer->cart[place] = customer->cart[--customer->n_cart];
        }
    }
}

static enum rpcrt_code
placed(struct rpcrt_actor *actor, Shop__CustomerState *customer,
       const Shop__OrderState *order)
{
    if (order != NULL && order->step == SHOP__ORDER_STATE__STEP__PAID) {
        cart_remove(customer, order->items, order->n_items);
    }
    customer_checkout_answer(actor, rpcrt_actor_from(actor), order);
    return RPCRT_OK;
}

static enum rpcrt_code
get_customer(struct rpcrt_actor *actor, Shop__CustomerState *customer,
             const Shop__Done *request, Shop__CustomerState *reply)
{
    (void)actor, (void)request;
    *reply = *customer;
    return RPCRT_OK;
}

/* -- a pet: is one order's, or nobody's ------------------------------------ */

static enum rpcrt_code
offer(struct rpcrt_actor *actor, Shop__PetState *pet,
      const Shop__OfferRequest *request, Shop__Done *reply)
{
    (void)actor, (void)reply;
    pet->price = request->price;
    return RPCRT_OK;
}

static enum rpcrt_code
reserve(struct rpcrt_actor *actor, Shop__PetState *pet,
        const Shop__ReserveRequest *request, Shop__Done *reply)
{
    (void)reply;
    if (pet->price == 0 || pet->price != request->price ||
        pet->order[0] != '\0') {
        return rpcrt_actor_refuse(actor, RPCRT_FAILED_PRECONDITION,
                                  "PET_NOT_AVAILABLE", "%s is not to be had",
                                  rpcrt_actor_key(actor));
    }
    pet->order = rpcrt_actor_from(actor);
    return RPCRT_OK;
}

static enum rpcrt_code
release(struct rpcrt_actor *actor, Shop__PetState *pet,
        const Shop__Done *request, Shop__Done *reply)
{
    (void)request, (void)reply;
    if (strcmp(pet->order, rpcrt_actor_from(actor)) == 0) {
        pet->order = "";
    }
    return RPCRT_OK;
}

static enum rpcrt_code
get_pet(struct rpcrt_actor *actor, Shop__PetState *pet,
        const Shop__Done *request, Shop__PetState *reply)
{
    (void)actor, (void)request;
    *reply = *pet;
    return RPCRT_OK;
}

/* -- a payment ------------------------------------------------------------- */

static bool
card_allows(const Bank__Card *card, int64_t amount)
{
    size_t size = card == NULL ? 0 : strlen(card->number);

    return size >= 4 && amount <= strtol(card->number + size - 4, NULL, 10);
}

static enum rpcrt_code
authorize(struct rpcrt_actor *actor, Bank__PaymentState *payment,
          const Bank__AuthorizeRequest *request, Bank__PaymentState *reply)
{
    if (payment->step == BANK__PAYMENT_STATE__STEP__NONE &&
        card_allows(request->card, request->amount)) {
        payment->amount = request->amount;
        payment->step = BANK__PAYMENT_STATE__STEP__AUTHORIZED;
    }
    if (payment->step != BANK__PAYMENT_STATE__STEP__AUTHORIZED) {
        return rpcrt_actor_refuse(actor, RPCRT_FAILED_PRECONDITION,
                                  "INSUFFICIENT_FUNDS", "the card says no");
    }
    *reply = *payment;
    return RPCRT_OK;
}

static enum rpcrt_code
capture(struct rpcrt_actor *actor, Bank__PaymentState *payment,
        const Bank__CaptureRequest *request, Bank__PaymentState *reply)
{
    (void)request;
    if (payment->step != BANK__PAYMENT_STATE__STEP__AUTHORIZED) {
        return rpcrt_actor_refuse(actor, RPCRT_FAILED_PRECONDITION,
                                  "NOT_AUTHORIZED", "nothing is held for %s",
                                  rpcrt_actor_key(actor));
    }
    payment->step = BANK__PAYMENT_STATE__STEP__CAPTURED;
    payment->captured += payment->amount;
    *reply = *payment;
    return RPCRT_OK;
}

static enum rpcrt_code
void_(struct rpcrt_actor *actor, Bank__PaymentState *payment,
      const Bank__VoidRequest *request, Bank__PaymentState *reply)
{
    (void)request;
    if (payment->step == BANK__PAYMENT_STATE__STEP__CAPTURED) {
        return rpcrt_actor_refuse(actor, RPCRT_FAILED_PRECONDITION, "CAPTURED",
                                  "%s is paid", rpcrt_actor_key(actor));
    }
    payment->step = BANK__PAYMENT_STATE__STEP__VOIDED;
    *reply = *payment;
    return RPCRT_OK;
}

static enum rpcrt_code
get_payment(struct rpcrt_actor *actor, Bank__PaymentState *payment,
            const Bank__GetRequest *request, Bank__PaymentState *reply)
{
    (void)actor, (void)request;
    *reply = *payment;
    return RPCRT_OK;
}

/* -- an order: asks for the money and the pets at once, then decides ------- */

static void
ask_for_money(struct rpcrt_actor *actor, const Shop__OrderState *order,
              Bank__Card *card)
{
    Bank__AuthorizeRequest hold = BANK__AUTHORIZE_REQUEST__INIT;
    size_t i;

    for (i = 0; i < order->n_items; i++) {
        hold.amount += order->items[i]->price;
    }
    hold.card = card;
    bank_payment_authorize_ask(actor, rpcrt_actor_key(actor), &hold, HOUR_MS);
}

static void
order_begin(struct rpcrt_actor *actor, Shop__OrderState *order,
            const Shop__PlaceRequest *request)
{
    Shop__ReserveRequest reserve = SHOP__RESERVE_REQUEST__INIT;
    size_t i;

    order->step = SHOP__ORDER_STATE__STEP__ASKING;
    order->items = request->items;
    order->n_items = request->n_items;
    order->awaited = (uint32_t)order->n_items + 1;
    for (i = 0; i < order->n_items; i++) {
        reserve.price = order->items[i]->price;
        pet_reserve_ask(actor, order->items[i]->pet_id, &reserve, 0);
    }
    ask_for_money(actor, order, request->card);
}

static enum rpcrt_code
place(struct rpcrt_actor *actor, Shop__OrderState *order,
      const Shop__PlaceRequest *request, Shop__OrderState *reply)
{
    if (order->step >= SHOP__ORDER_STATE__STEP__PAID) {
        *reply = *order; /* the customer has asked again */
        return RPCRT_OK;
    }
    if (order->step == SHOP__ORDER_STATE__STEP__NEW) {
        if (request->n_items == 0) {
            return rpcrt_actor_refuse(actor, RPCRT_FAILED_PRECONDITION,
                                      "CART_EMPTY", "there is nothing to buy");
        }
        order_begin(actor, order, request);
    } else if (order->lacks_card) {
        order->lacks_card = false;
        ask_for_money(actor, order, request->card);
    }
    return rpcrt_actor_later(actor, "");
}

static void
order_cancel(struct rpcrt_actor *actor, Shop__OrderState *order)
{
    Bank__VoidRequest undo = BANK__VOID_REQUEST__INIT;
    Shop__Done done = SHOP__DONE__INIT;
    size_t i;

    order->step = SHOP__ORDER_STATE__STEP__CANCELLED;
    bank_payment_void_tell(actor, rpcrt_actor_key(actor), &undo);
    for (i = 0; i < order->n_items; i++) {
        pet_release_tell(actor, order->items[i]->pet_id, &done);
    }
}

/* One of the answers; the last one decides. */
static enum rpcrt_code
answered(struct rpcrt_actor *actor, Shop__OrderState *order, bool yes)
{
    Bank__CaptureRequest capture = BANK__CAPTURE_REQUEST__INIT;

    if (!yes && order->refusal[0] == '\0') {
        order->refusal = rpcrt_actor_reason(actor);
    }
    if (--order->awaited > 0) {
        return RPCRT_OK;
    }
    if (order->refusal[0] != '\0') {
        order_cancel(actor, order);
    } else if (order->step == SHOP__ORDER_STATE__STEP__ASKING) {
        order->step = SHOP__ORDER_STATE__STEP__CAPTURING;
        order->awaited = 1;
        bank_payment_capture_ask(actor, rpcrt_actor_key(actor), &capture, 0);
        return RPCRT_OK;
    } else {
        order->step = SHOP__ORDER_STATE__STEP__PAID;
    }
    order_place_answer(actor, "", order);
    return RPCRT_OK;
}

static enum rpcrt_code
reserved(struct rpcrt_actor *actor, Shop__OrderState *order,
         const Shop__Done *reply)
{
    return answered(actor, order, reply != NULL);
}

/* A card is kept nowhere, so it may be lost; the customer has it still. */
static enum rpcrt_code
authorized(struct rpcrt_actor *actor, Shop__OrderState *order,
           const Bank__PaymentState *reply)
{
    const Shop__Done done = SHOP__DONE__INIT;

    if (reply == NULL && rpcrt_actor_code(actor) == RPCRT_DATA_LOSS) {
        order->lacks_card = true;
        order_place_answer(actor, "", NULL);
        order_give_up_after(actor, PATIENCE_MS, &done);
        return RPCRT_OK;
    }
    return answered(actor, order, reply != NULL);
}

static enum rpcrt_code
give_up(struct rpcrt_actor *actor, Shop__OrderState *order,
        const Shop__Done *request, Shop__Done *reply)
{
    (void)request, (void)reply;
    if (!order->lacks_card) {
        return RPCRT_OK;
    }
    order->lacks_card = false;
    if (order->refusal[0] == '\0') {
        order->refusal = "CARD_LOST";
    }
    return answered(actor, order, true);
}

static enum rpcrt_code
captured(struct rpcrt_actor *actor, Shop__OrderState *order,
         const Bank__PaymentState *reply)
{
    return answered(actor, order, reply != NULL);
}

static enum rpcrt_code
get_order(struct rpcrt_actor *actor, Shop__OrderState *order,
          const Shop__Done *request, Shop__OrderState *reply)
{
    (void)actor, (void)request;
    *reply = *order;
    return RPCRT_OK;
}

/* -- the tables ------------------------------------------------------------ */

const struct shop shop_functions = {
    .customers = {.add = add,
                  .checkout = checkout,
                  .get = get_customer,
                  .on_order_place = placed},
    .orders = {.place = place,
               .give_up = give_up,
               .get = get_order,
               .on_pet_reserve = reserved,
               .on_bank_payment_authorize = authorized,
               .on_bank_payment_capture = captured},
    .pets = {.offer = offer,
             .reserve = reserve,
             .release = release,
             .get = get_pet},
    .payments = {.authorize = authorize,
                 .capture = capture,
                 .void_ = void_,
                 .get = get_payment},
};

enum rpcrt_code
shop_host_shop(struct rpcrt_actors *actors, const struct shop *functions)
{
    const struct rpcrt_actor_options options = {.durable = true};
    enum rpcrt_code code;

    code = customer_host(actors, &functions->customers, &options, NULL);
    if (code == RPCRT_OK) {
        code = order_host(actors, &functions->orders, &options, NULL);
    }
    if (code == RPCRT_OK) {
        code = pet_host(actors, &functions->pets, &options, NULL);
    }
    return code;
}

enum rpcrt_code
shop_host_payments(struct rpcrt_actors *actors, const struct shop *functions)
{
    const struct rpcrt_actor_options options = {.durable = true};

    return bank_payment_host(actors, &functions->payments, &options, NULL);
}
