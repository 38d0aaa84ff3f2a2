/*
 * No valid request crashes or hangs the pet shop. This is no rule for other servers,
 * and runs on one engine and transport, because they all share the handlers.
 */
#include "tests/contract/petstore/inside.h"
#include <rpcrt/test.h>

/* The samples get past the checks of pets and cards. */
static void
send_requests(void)
{
    struct shopping *c = shopping_begin();
    struct test_card funded = shopping_card(c, 5000, "EUR");
    const char *id = shopping_pet(c, "rex", 1000);
    Petstore__V1__AddPetRequest add = PETSTORE__V1__ADD_PET_REQUEST__INIT;
    Petstore__V1__UpdatePetRequest update =
        PETSTORE__V1__UPDATE_PET_REQUEST__INIT;
    Petstore__V1__CheckoutRequest checkout =
        PETSTORE__V1__CHECKOUT_REQUEST__INIT;
    Petstore__V1__Card card = PETSTORE__V1__CARD__INIT;
    struct rpcrt_service first = petstore_rpc, rest = petstore_rpc;
    Petstore__V1__Money price;
    Petstore__V1__Pet pet;

    /* The other requests name the pet "a", so let them find one. */
    shopping_pet_init(c, "a", &pet, &price);
    add.pet = &pet;
    update.pet_id = id;
    update.price = &price;
    card.number = funded.number;
    card.expiry_month = funded.month;
    card.expiry_year = funded.year;
    checkout.idempotency_key = "checkout";
    checkout.card = &card;
    expect_done(shopping_put(c, ANN, id));

    /* Logout ends the session, so call the methods after it first. */
    first.n_methods = PETSTORE_METHOD_LOGOUT + 1;
    rest.methods += first.n_methods;
    rest.n_methods -= first.n_methods;
    RPCRT_ASSERT_SURVIVES(shopping_as(c, STAFF), &rest, &add, &update);
    RPCRT_ASSERT_SURVIVES(shopping_as(c, ANN), &rest, &checkout);
    RPCRT_ASSERT_SURVIVES(shopping_as(c, ANN), &first);
}

Test(petstore, survives_awkward_requests, .timeout = 120)
{
    judged_try(&(struct rule){.run = send_requests}, &(struct target_cell){0},
               &(struct stack_options){.top = STACK_SHOP});
}
