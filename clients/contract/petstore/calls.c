/*
 * Helpers that each build one pet shop request and send it. See shopping.h.
 */
#include "contract/petstore/shopping.h"

#include <string.h>

/* -- users ----------------------------------------------------------------- */

enum rpcrt_code
shopping_register(struct shopping *c, const char *user, const char *password)
{
    Petstore__V1__RegisterRequest request =
        PETSTORE__V1__REGISTER_REQUEST__INIT;
    const Petstore__V1__RegisterReply *reply;

    request.user = user;
    request.password = password;
    return petstore_register(shopping_as(c, NOBODY), &request, &reply);
}

enum rpcrt_code
shopping_login(struct shopping *c, const char *user, const char *password,
               const char **ret_token)
{
    Petstore__V1__LoginRequest request = PETSTORE__V1__LOGIN_REQUEST__INIT;
    const Petstore__V1__LoginReply *reply;
    enum rpcrt_code code;

    request.user = user;
    request.password = password;
    code = petstore_login(shopping_as(c, NOBODY), &request, &reply);
    if (code == RPCRT_OK && ret_token != NULL) {
        *ret_token = rule_text("%s", reply->token);
    }
    return code;
}

/* -- pets ------------------------------------------------------------------ */

void
shopping_pet_init(struct shopping *c, const char *id,
                  Petstore__V1__Pet *ret_pet, Petstore__V1__Money *ret_price)
{
    Petstore__V1__Pet pet = PETSTORE__V1__PET__INIT;
    Petstore__V1__Money price = PETSTORE__V1__MONEY__INIT;

    price.minor = 1000;
    price.currency = "EUR";
    *ret_price = price;
    pet.id = id;
    pet.species = c->prefix;
    pet.name = "Rex";
    pet.description = "Barks.";
    pet.price = ret_price;
    *ret_pet = pet;
}

enum rpcrt_code
shopping_add(struct shopping *c, enum shopping_who who, Petstore__V1__Pet *pet)
{
    Petstore__V1__AddPetRequest request = PETSTORE__V1__ADD_PET_REQUEST__INIT;
    const Petstore__V1__AddPetReply *reply;

    request.pet = pet;
    return petstore_add_pet(shopping_as(c, who), &request, &reply);
}

enum rpcrt_code
shopping_remove(struct shopping *c, enum shopping_who who, const char *id)
{
    Petstore__V1__RemovePetRequest request =
        PETSTORE__V1__REMOVE_PET_REQUEST__INIT;
    const Petstore__V1__RemovePetReply *reply;

    request.pet_id = id;
    return petstore_remove_pet(shopping_as(c, who), &request, &reply);
}

Petstore__V1__PetStatus
shopping_status(struct shopping *c, const char *id)
{
    Petstore__V1__GetPetRequest request = PETSTORE__V1__GET_PET_REQUEST__INIT;
    const Petstore__V1__GetPetReply *reply;
    enum rpcrt_code code;

    request.pet_id = id;
    code = petstore_get_pet(shopping_as(c, STAFF), &request, &reply);
    if (code == RPCRT_NOT_FOUND) {
        return PETSTORE__V1__PET_STATUS__PET_STATUS_UNSPECIFIED;
    }
    expect_done(code);
    return reply->pet->status;
}

/* -- the cart -------------------------------------------------------------- */

enum rpcrt_code
shopping_put(struct shopping *c, enum shopping_who who, const char *id)
{
    Petstore__V1__AddToCartRequest request =
        PETSTORE__V1__ADD_TO_CART_REQUEST__INIT;
    const Petstore__V1__AddToCartReply *reply;

    request.pet_id = id;
    return petstore_add_to_cart(shopping_as(c, who), &request, &reply);
}

enum rpcrt_code
shopping_take_out(struct shopping *c, enum shopping_who who, const char *id)
{
    Petstore__V1__RemoveFromCartRequest request =
        PETSTORE__V1__REMOVE_FROM_CART_REQUEST__INIT;
    const Petstore__V1__RemoveFromCartReply *reply;

    request.pet_id = id;
    return petstore_remove_from_cart(shopping_as(c, who), &request, &reply);
}

const char *
shopping_cart(struct shopping *c, enum shopping_who who, int64_t *ret_total)
{
    Petstore__V1__GetCartRequest request = PETSTORE__V1__GET_CART_REQUEST__INIT;
    const Petstore__V1__GetCartReply *reply;
    size_t skip = strlen(c->prefix) + 1;
    const char *text = "";
    size_t i;

    expect_done(petstore_get_cart(shopping_as(c, who), &request, &reply));
    for (i = 0; i < reply->cart->n_pets; i++) {
        const char *id = reply->cart->pets[i]->id;

        text = rule_text("%s%s%s", text, i == 0 ? "" : " ",
                         strlen(id) > skip ? id + skip : "?");
    }
    harmless_if_absent(reply->cart->total->currency[0],
                       expect_text(reply->cart->total->currency, "EUR"));
    *ret_total = reply->cart->total->minor;
    return text;
}

/* -- orders ---------------------------------------------------------------- */

/* Call a method whose reply has an order, and return the status. On success,
 * copy the order to `c->order`. */
static enum rpcrt_code
order_invoke(struct shopping *c, enum shopping_who who, size_t method,
             const ProtobufCMessage *request)
{
    const void *first = NULL;
    enum rpcrt_code code = rule_invoke(
        shopping_as(c, who), &petstore_rpc.methods[method], request, &first);
    const Petstore__V1__Order *order = first;
    struct shopping_order *to = &c->order;
    size_t i;

    if (code != RPCRT_OK) {
        return code;
    }
    *to = (struct shopping_order){
        .state = order->state,
        .total = order->total->minor,
        .currency = rule_text("%s", order->total->currency),
        .attempts = order->attempts,
        .created_at_ms = order->created_at_ms,
        .pay_until_ms = order->pay_until_ms,
        .n_items = order->n_items,
        .id = rule_text("%s", order->id),
        .user = rule_text("%s", order->user),
        .items = "",
        .payment_id = rule_text("%s", order->payment_id),
        .last4 = rule_text("%s", order->card_last4),
        .decline_reason = rule_text("%s", order->decline_reason)};
    for (i = 0; i < order->n_items; i++) {
        to->items = rule_text("%s%s%s=%lld", to->items, i == 0 ? "" : " ",
                              order->items[i]->pet_id,
                              (long long)order->items[i]->price->minor);
    }
    return RPCRT_OK;
}

enum rpcrt_code
shopping_checkout(struct shopping *c, enum shopping_who who, const char *key,
                  const struct test_card *card, const char *order_id,
                  int64_t total)
{
    Petstore__V1__CheckoutRequest request =
        PETSTORE__V1__CHECKOUT_REQUEST__INIT;
    Petstore__V1__Card part = PETSTORE__V1__CARD__INIT;
    Petstore__V1__Money money = PETSTORE__V1__MONEY__INIT;

    part.number = card->number;
    part.expiry_month = card->month;
    part.expiry_year = card->year;
    money.minor = total;
    money.currency = "EUR";
    request.idempotency_key = key;
    request.card = &part;
    request.order_id = order_id == NULL ? "" : order_id;
    request.total = total == 0 ? NULL : &money;
    return order_invoke(c, who, PETSTORE_METHOD_CHECKOUT, &request.base);
}

enum rpcrt_code
shopping_order(struct shopping *c, enum shopping_who who, const char *id)
{
    Petstore__V1__GetOrderRequest request =
        PETSTORE__V1__GET_ORDER_REQUEST__INIT;

    request.order_id = id;
    return order_invoke(c, who, PETSTORE_METHOD_GET_ORDER, &request.base);
}

enum rpcrt_code
shopping_cancel(struct shopping *c, enum shopping_who who, const char *id)
{
    Petstore__V1__CancelOrderRequest request =
        PETSTORE__V1__CANCEL_ORDER_REQUEST__INIT;

    request.order_id = id;
    return order_invoke(c, who, PETSTORE_METHOD_CANCEL_ORDER, &request.base);
}

enum rpcrt_code
shopping_customer_order(struct shopping *c, enum shopping_who who,
                        const char *id)
{
    Petstore__V1__GetOrderRequest request =
        PETSTORE__V1__GET_ORDER_REQUEST__INIT;

    request.order_id = id;
    return order_invoke(c, who, PETSTORE_METHOD_GET_CUSTOMER_ORDER,
                        &request.base);
}

enum rpcrt_code
shopping_customer_cancel(struct shopping *c, enum shopping_who who,
                         const char *id)
{
    Petstore__V1__CancelOrderRequest request =
        PETSTORE__V1__CANCEL_ORDER_REQUEST__INIT;

    request.order_id = id;
    return order_invoke(c, who, PETSTORE_METHOD_CANCEL_CUSTOMER_ORDER,
                        &request.base);
}
