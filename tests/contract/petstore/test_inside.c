/*
 * What takes the clock of the shop ahead or looks into its store, and so is no
 * rule that anybody's shop can be asked about.
 */
#include "tests/contract/petstore/inside.h"

#include "kv/v1/kv.client.h"
#include "petstore/actors/shop.pb-c.h"
#include "petstore/record.pb-c.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#define FAILED RPCRT_FAILED_PRECONDITION

static enum rpcrt_code
get_cart(struct rpcrt_call *call)
{
    Petstore__V1__GetCartRequest request = PETSTORE__V1__GET_CART_REQUEST__INIT;
    const Petstore__V1__GetCartReply *reply;

    return petstore_get_cart(call, &request, &reply);
}

static enum rpcrt_code
logout(struct rpcrt_call *call)
{
    Petstore__V1__LogoutRequest request = PETSTORE__V1__LOGOUT_REQUEST__INIT;
    const Petstore__V1__LogoutReply *reply;

    return petstore_logout(call, &request, &reply);
}

/* Ask for an order until it has a state. */
static void
await(struct shopping *c, enum shopping_who who, const char *id,
      Petstore__V1__OrderState state)
{
    const struct timespec a_while = {.tv_nsec = 10000000};
    int n;

    for (n = 0; n < 2000; n++) {
        expect_done(shopping_order(c, who, id));
        if (c->order.state == state) {
            return;
        }
        (void)nanosleep(&a_while, NULL);
    }
    expect_enum(petstore__v1__order_state, c->order.state, state);
}

/* A new user's call, in a session. */
static struct rpcrt_call *
session(struct shopping *c, const char *name)
{
    const char *user = shopping_name(c, "%s", name);
    const char *token;

    expect_done(shopping_register(c, user, "correct horse"));
    expect_done(shopping_login(c, user, "correct horse", &token));
    return rule_call(c->channel, token);
}

INSIDE(a_card_that_has_expired_is_refused)
CONTRACT(a_card_that_has_expired_is_refused)
{
    struct test_card card = shopping_card(c, 5000, "EUR");
    const char *id;

    /* Into 2099, a year after the card's. */
    stack_set_time(judged_stack(), INT64_C(4080000000000));
    id = shopping_pet(c, "a", 1000);
    expect_done(shopping_put(c, ANN, id));
    expect_rejected(FAILED, "CARD_EXPIRED",
                    shopping_checkout(c, ANN, id, &card, NULL, 0));
    expect_eq(shopping_card_left(c, &card), 5000);
}

INSIDE(a_declined_order_is_cancelled_when_its_time_is_over)
CONTRACT(a_declined_order_is_cancelled_when_its_time_is_over)
{
    struct test_card card = shopping_card(c, 5000, "EUR");
    const char *pet = shopping_declined(c, ANN, "a");
    const char *id = c->order.id;

    expect_ge(c->order.pay_until_ms, c->order.created_at_ms + PAY_WITHIN_MS);
    expect_le(c->order.pay_until_ms,
              c->order.created_at_ms + PAY_WITHIN_MS + 60000);
    stack_pass(judged_stack(), PAY_WITHIN_MS + 60001);
    await(c, ANN, id, PETSTORE__V1__ORDER_STATE__CANCELLED);
    expect_status(pet, AVAILABLE);
    /* Too late for another card; the first is refused as it was. */
    expect_rejected(
        FAILED, "ORDER_NOT_DECLINED",
        shopping_checkout(c, ANN, shopping_name(c, "k"), &card, id, 0));
    expect_rejected(FAILED, "INSUFFICIENT_FUNDS",
                    shopping_checkout(c, ANN, pet, &card, NULL, 0));
    expect_eq(shopping_card_left(c, &card), 5000);
}

/* Write a message into the store anew, behind the shop's back: `change` is told it. False:
 * there is none. */
static bool
force(const char *key, const ProtobufCMessageDescriptor *type,
      void (*change)(ProtobufCMessage *message, uint32_t state), uint32_t state)
{
    Kv__V1__RangeRequest range = KV__V1__RANGE_REQUEST__INIT;
    Kv__V1__PutRequest put = KV__V1__PUT_REQUEST__INIT;
    const Kv__V1__RangeReply *found;
    const Kv__V1__PutReply *done;
    ProtobufCMessage *message;
    struct rpcrt_call *call = rule_call(
        rule_channel(stack_address(judged_stack(), STACK_KV)), "shop");
    uint8_t packed[4096];
    char copy[128];

    (void)snprintf(copy, sizeof(copy), "%s", key);
    range.key.data = (uint8_t *)copy;
    range.key.len = strlen(copy);
    expect_call(RPCRT_OK, kv_range(call, &range, &found));
    if (found->n_entries == 0) {
        return false;
    }
    message =
        protobuf_c_message_unpack(type, NULL, found->entries[0]->value.len,
                                  found->entries[0]->value.data);
    expect_that(message != NULL, "a message", "none");
    change(message, state);
    expect_lt(protobuf_c_message_get_packed_size(message), sizeof(packed));
    put.key = range.key;
    put.value.len = protobuf_c_message_pack(message, packed);
    put.value.data = packed;
    expect_call(RPCRT_OK, kv_put(call, &put, &done));
    protobuf_c_message_free_unpacked(message, NULL);
    return true;
}

static void
record_change(ProtobufCMessage *message, uint32_t state)
{
    ((Petstore__Record__Order *)message)->state = state;
}

static void
actor_change(ProtobufCMessage *message, uint32_t state)
{
    ((Petstore__Actors__OrderState *)message)->order->state = state;
}

/* Of an order: its record, and its actor if it is one. */
static void
state_force(const char *id, Petstore__V1__OrderState state)
{
    char key[128];

    (void)snprintf(key, sizeof(key), "petstore/actor/petstore.actors.Order/%s",
                   id);
    (void)force(key, &petstore__actors__order_state__descriptor, actor_change,
                state);
    (void)snprintf(key, sizeof(key), "order/%s", id);
    expect_that(
        force(key, &petstore__record__order__descriptor, record_change, state),
        "an order", "none");
}

INSIDE(an_order_is_not_given_up_while_the_money_is_taken)
CONTRACT(an_order_is_not_given_up_while_the_money_is_taken)
{
    struct test_card card = shopping_card(c, 5000, "EUR");
    const char *pet = shopping_bought(c, ANN, "a", &card);

    state_force(c->order.id, PETSTORE__V1__ORDER_STATE__CAPTURING);
    expect_rejected(FAILED, "ORDER_BEING_PAID",
                    shopping_cancel(c, ANN, c->order.id));
    expect_status(pet, SOLD);
    expect_eq(shopping_card_left(c, &card), 4000);
}

/* -- reasons --------------------------------------------------------------- */

/* Note the reason of a refusal, which must be one of the enum. */
static void
meet(struct shopping *c, enum shopping_who who, bool *met, enum rpcrt_code code)
{
    const ProtobufCEnumDescriptor *reasons = &petstore__v1__reason__descriptor;
    const char *told = rule_reason(shopping_as(c, who), "petstore.v1");
    const ProtobufCEnumValue *value =
        protobuf_c_enum_descriptor_get_value_by_name(reasons, told);

    expect_that(code != RPCRT_OK && value != NULL, "a value of Reason",
                "'%s' with %s", told, rpcrt_code_name(code));
    met[value - reasons->values] = true;
}

/* Reasons that pets and carts have. */
static void
meet_at_pets(struct shopping *c, bool *met)
{
    Petstore__V1__ListPetsRequest request =
        PETSTORE__V1__LIST_PETS_REQUEST__INIT;
    const Petstore__V1__ListPetsReply *reply;
    Petstore__V1__SetPictureRequest picture =
        PETSTORE__V1__SET_PICTURE_REQUEST__INIT;
    const Petstore__V1__SetPictureReply *put_up;
    Petstore__V1__Pet pet;
    Petstore__V1__Money price;
    uint8_t letter = 'x';
    int i;

    shopping_pet_init(c, shopping_name(c, "rex"), &pet, &price);
    meet(c, ANN, met, shopping_add(c, ANN, &pet));
    expect_done(shopping_add(c, STAFF, &pet));
    price.minor = 5;
    meet(c, STAFF, met, shopping_add(c, STAFF, &pet));
    price.minor = 0;
    meet(c, STAFF, met, shopping_add(c, STAFF, &pet));
    picture.pet_id = pet.id;
    picture.data = (ProtobufCBinaryData){1, &letter};
    meet(c, STAFF, met,
         petstore_set_picture(shopping_as(c, STAFF), &picture, &put_up));
    meet(c, ANN, met, shopping_put(c, ANN, shopping_name(c, "nobody")));
    request.page_token = "x";
    meet(c, ANN, met,
         petstore_list_pets(shopping_as(c, ANN), &request, &reply));
    for (i = 0; i < 17; i++) {
        const char *id = shopping_pet(c, rule_text("p%d", i), 10);

        if (i < 16) {
            expect_done(shopping_put(c, ANN, id));
        }
    }
    meet(c, ANN, met, shopping_put(c, ANN, shopping_name(c, "p16")));
}

/* Pay for Bob's cart if it has exactly one pet. */
static enum rpcrt_code
checkout_pet(struct shopping *c, const struct test_card *card,
             const char *pet_id)
{
    Petstore__V1__CheckoutRequest request =
        PETSTORE__V1__CHECKOUT_REQUEST__INIT;
    Petstore__V1__Card message = PETSTORE__V1__CARD__INIT;
    const Petstore__V1__CheckoutReply *reply;

    message.number = card->number;
    message.expiry_month = card->month;
    message.expiry_year = card->year;
    request.idempotency_key = "agreed";
    request.card = &message;
    request.pet_ids = &pet_id;
    request.n_pet_ids = 1;
    return petstore_checkout(shopping_as(c, BOB), &request, &reply);
}

/* Reasons that orders have. */
static void
meet_at_orders(struct shopping *c, bool *met)
{
    struct test_card card = shopping_card(c, 5000, "EUR");
    Petstore__V1__ListCustomerOrdersRequest request =
        PETSTORE__V1__LIST_CUSTOMER_ORDERS_REQUEST__INIT;
    const Petstore__V1__ListOrdersReply *reply;
    const char *key;

    meet(c, BOB, met, shopping_checkout(c, BOB, "", &card, NULL, 0));
    meet(c, BOB, met,
         shopping_checkout(c, BOB, shopping_name(c, "k"), &card, NULL, 0));
    key = shopping_bought(c, BOB, "bought", &card);
    meet(c, BOB, met, shopping_put(c, BOB, key));
    meet(c, BOB, met, shopping_checkout(c, BOB, key, &card, NULL, 5));
    meet(c, BOB, met,
         shopping_checkout(c, BOB, shopping_name(c, "k"), &card, c->order.id,
                           0));
    state_force(c->order.id, PETSTORE__V1__ORDER_STATE__CAPTURING);
    meet(c, BOB, met, shopping_cancel(c, BOB, c->order.id));
    meet(c, BOB, met, shopping_order(c, BOB, "nobody"));
    request.user = "nobody";
    meet(
        c, STAFF, met,
        petstore_list_customer_orders(shopping_as(c, STAFF), &request, &reply));
    key = shopping_bought(c, BOB, "given-up", &card);
    expect_done(shopping_cancel(c, BOB, c->order.id));
    meet(c, BOB, met, shopping_checkout(c, BOB, key, &card, NULL, 0));
    expect_done(shopping_put(c, BOB, shopping_pet(c, "dear", 7)));
    meet(c, BOB, met,
         shopping_checkout(c, BOB, shopping_name(c, "l"), &card, NULL, 6));
    meet(c, BOB, met, checkout_pet(c, &card, shopping_name(c, "seen")));
    expect_status(shopping_name(c, "dear"), AVAILABLE);
    expect_done(checkout_pet(c, &card, shopping_name(c, "dear")));
    expect_done(checkout_pet(c, &card, shopping_name(c, "dear")));
    expect_rejected(RPCRT_ALREADY_EXISTS, "IDEMPOTENCY_KEY_REUSED",
                    checkout_pet(c, &card, shopping_name(c, "seen")));
}

INSIDE(every_reason_is_told)
CONTRACT(every_reason_is_told)
{
    const ProtobufCEnumDescriptor *reasons = &petstore__v1__reason__descriptor;
    bool met[64] = {true}; /* the first stands for none */
    Petstore__V1__GetCartRequest request = PETSTORE__V1__GET_CART_REQUEST__INIT;
    const Petstore__V1__GetCartReply *reply;
    size_t i;

    expect_le(reasons->n_values, sizeof(met));
    meet(c, NOBODY, met, shopping_register(c, STACK_STAFF, "12345678"));
    meet(c, NOBODY, met, shopping_register(c, "X", "12345678"));
    meet(c, NOBODY, met, shopping_register(c, "xyz", "1"));
    meet(c, NOBODY, met, shopping_login(c, STACK_STAFF, "12345678", NULL));
    meet(c, UNKNOWN_TOKEN, met,
         petstore_get_cart(shopping_as(c, UNKNOWN_TOKEN), &request, &reply));
    meet_at_pets(c, met);
    meet_at_orders(c, met);
    stack_pass(judged_stack(), SESSION_MS + 1);
    meet(c, ANN, met, petstore_get_cart(shopping_as(c, ANN), &request, &reply));
    for (i = 0; i < reasons->n_values; i++) {
        /* One needs a shop with a wrong token: tests/petstore has that. */
        expect_that(
            met[i] || reasons->values[i].value ==
                          PETSTORE__V1__REASON__PAYMENT_NOT_POSSIBLE,
            reasons->values[i].name,
            "no such refusal: cause one in every_reason_is_told, in " __FILE__);
    }
}

INSIDE(a_session_ends_by_itself)
CONTRACT(a_session_ends_by_itself)
{
    struct rpcrt_call *call = session(c, "anna");

    stack_pass(judged_stack(), SESSION_MS - 60000);
    expect_call(RPCRT_OK, get_cart(call));
    stack_pass(judged_stack(), 60001);
    expect_error(RPCRT_UNAUTHENTICATED, "petstore.v1", "SESSION_EXPIRED",
                 get_cart(call));
}

INSIDE(a_session_that_has_ended_opens_nothing)
CONTRACT(a_session_that_has_ended_opens_nothing)
{
    struct rpcrt_call *left = session(c, "anna");
    struct rpcrt_call *old = session(c, "otto");
    const struct access_caller callers[] = {
        {"a customer who has left", left, 0},
        {"a customer whose time is over", old, 0},
        {"a staff user whose time is over", shopping_as(c, STAFF), 0},
    };

    expect_call(RPCRT_OK, logout(left));
    stack_pass(judged_stack(), SESSION_MS + 1);
    shopping_access_check(callers, sizeof(callers) / sizeof(callers[0]));
}
