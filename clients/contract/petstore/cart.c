/*
 * Rules for carts: AddToCart, RemoveFromCart and GetCart.
 */
#include "contract/petstore/shopping.h"

static void
expect_cart(struct shopping *c, enum shopping_who who, const char *pets,
            int64_t total)
{
    int64_t came;

    expect_text(shopping_cart(c, who, &came), pets);
    expect_field(came, total);
}

CONTRACT(a_cart_keeps_pets_in_the_order_in_which_they_came)
{
    const char *a = shopping_pet(c, "a", 100);
    const char *b = shopping_pet(c, "b", 20);
    const char *d = shopping_pet(c, "d", 3);

    expect_cart(c, ANN, "", 0);
    expect_done(shopping_put(c, ANN, b));
    expect_done(shopping_put(c, ANN, d));
    expect_done(shopping_put(c, ANN, a));
    expect_cart(c, ANN, "b d a", 123);
    expect_done(shopping_put(c, ANN, b));
    expect_cart(c, ANN, "b d a", 123);
    expect_done(shopping_take_out(c, ANN, d));
    expect_cart(c, ANN, "b a", 120);
    expect_done(shopping_take_out(c, ANN, d));
    expect_done(shopping_take_out(c, ANN, shopping_name(c, "nobody")));
    expect_cart(c, ANN, "b a", 120);
}

CONTRACT(a_cart_reserves_nothing)
{
    const char *a = shopping_pet(c, "a", 100);

    expect_done(shopping_put(c, ANN, a));
    expect_done(shopping_put(c, BOB, a));
    expect_status(a, AVAILABLE);
    expect_done(shopping_take_out(c, ANN, a));
    expect_cart(c, ANN, "", 0);
    expect_cart(c, BOB, "a", 100);
}

CONTRACT(a_cart_tells_pets_as_they_are_now)
{
    Petstore__V1__GetCartRequest request = PETSTORE__V1__GET_CART_REQUEST__INIT;
    const Petstore__V1__GetCartReply *reply;
    struct test_card card = shopping_card(c, 5000, "EUR");
    const char *a = shopping_pet(c, "a", 100);
    const char *gone = shopping_pet(c, "gone", 7);
    const char *b = shopping_pet(c, "b", 20);

    expect_done(shopping_put(c, ANN, a));
    expect_done(shopping_put(c, ANN, gone));
    expect_done(shopping_put(c, ANN, b));
    expect_done(shopping_remove(c, STAFF, gone));
    expect_cart(c, ANN, "a b", 120);
    expect_done(shopping_put(c, BOB, a));
    expect_done(
        shopping_checkout(c, BOB, shopping_name(c, "k"), &card, NULL, 0));
    expect_cart(c, ANN, "a b", 20);
    expect_done(petstore_get_cart(shopping_as(c, ANN), &request, &reply));
    expect_eq(reply->cart->n_pets, 2);
    expect_enum(petstore__v1__pet_status, reply->cart->pets[0]->status,
                PETSTORE__V1__PET_STATUS__SOLD);
    expect_enum(petstore__v1__pet_status, reply->cart->pets[1]->status,
                PETSTORE__V1__PET_STATUS__AVAILABLE);
}

CONTRACT(a_cart_holds_16_pets)
{
    int i;

    for (i = 0; i < 17; i++) {
        const char *id = shopping_pet(c, rule_text("p%d", i), PRICE_MAX);

        if (i < 16) {
            expect_done(shopping_put(c, ANN, id));
        }
    }
    expect_rejected(RPCRT_RESOURCE_EXHAUSTED, "CART_FULL",
                    shopping_put(c, ANN, shopping_name(c, "p16")));
    expect_done(shopping_put(c, ANN, shopping_name(c, "p3")));
    expect_done(shopping_take_out(c, ANN, shopping_name(c, "p0")));
    expect_done(shopping_put(c, ANN, shopping_name(c, "p16")));
    /* A pet that was removed from the shop doesn't count against the cart's
     * limit. */
    expect_done(shopping_remove(c, STAFF, shopping_name(c, "p1")));
    expect_done(shopping_put(c, ANN, shopping_name(c, "p0")));
    expect_cart(c, ANN,
                "p2 p3 p4 p5 p6 p7 p8 p9 p10 p11 p12 p13 p14 p15 p16 p0",
                16 * PRICE_MAX);
}

CONTRACT(what_is_no_pet_is_not_put_in)
{
    static const char *const ids[] = {"", "a b", "%s%n", "../cart/ann",
                                      "\xc3\xa9"};
    size_t i;

    expect_rejected(RPCRT_NOT_FOUND, "PET_UNKNOWN",
                    shopping_put(c, ANN, shopping_name(c, "nobody")));
    for (i = 0; i < sizeof(ids) / sizeof(ids[0]); i++) {
        expect_rejected(RPCRT_NOT_FOUND, "PET_UNKNOWN",
                        shopping_put(c, ANN, ids[i]));
    }
    expect_cart(c, ANN, "", 0);
}
