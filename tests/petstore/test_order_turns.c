/*
 * An order that is an actor, and a payment service that does what a test says.
 */
#include "common/actors.h"
#include "petstore/actors/host.h"
#include "petstore/actors/shop.client.h"
#include "petstore/handlers.h"
#include "tests/petstore/customer.h"
#include "tests/support/work.h"

#include <string.h>
#include <unistd.h>

#define ORDER "0123456789abcdef0123456789abcdef"

static struct world w;

static void
start(void)
{
    struct common_error error = {.text = ""};
    struct common_link kv = {.address = NULL};
    struct common_link payment = {.address = NULL};
    const struct shop_actors_options options = {.service = &w.shop,
                                                .kv = &kv,
                                                .payment = &payment,
                                                .listen = "tcp://127.0.0.1:0"};

    world_start_direct(&w);
    w.shop.options.rescue_after_ms = 5000;
    w.shop.options.pay_within_ms = 3600000;
    kv.address = rpcrt_server_address(w.kv.server, 0);
    payment.address = rpcrt_server_address(w.pay_server, 0);
    cr_assert_eq(shop_actors_start(&options, &error), RPCRT_OK, "%s",
                 error.text);
}

static void
stop(void)
{
    shop_actors_stop(&w.shop);
    world_stop(&w);
}

TestSuite(order_turns, .init = start, .fini = stop, .timeout = 60);

static struct rpcrt_call *
call_new(const char *key, uint32_t timeout_ms)
{
    struct rpcrt_call *call = NULL;

    cr_assert_eq(common_actors_call(shop_actors_client(w.shop.actors), NULL,
                                    key, timeout_ms, &call),
                 RPCRT_OK);
    return call;
}

static void
add_pet(const char *id)
{
    Petstore__Record__Pet pet = PETSTORE__RECORD__PET__INIT;
    Petstore__Actors__PetChange change = PETSTORE__ACTORS__PET_CHANGE__INIT;
    const Petstore__Actors__Done *done;
    struct rpcrt_call *call = call_new(id, 20000);

    pet.id = id;
    pet.species = "cat";
    pet.name = "Tom";
    pet.price = WORLD_PRICE;
    pet.status = PETSTORE__V1__PET_STATUS__AVAILABLE;
    change.after = &pet;
    cr_assert_eq(shop_pet_change(call, &change, &done), RPCRT_OK);
    rpcrt_call_free(call);
}

/* Make an order of a new pet. */
static void
place(void)
{
    static const char *ids[] = {"p1"};
    Petstore__Actors__PlaceRequest request =
        PETSTORE__ACTORS__PLACE_REQUEST__INIT;
    const Petstore__Actors__PlaceReply *reply;
    struct rpcrt_call *call;

    add_pet(ids[0]);
    call = call_new(ORDER, 20000);
    request.user = "anna";
    request.pet_ids = ids;
    request.n_pet_ids = 1;
    request.idempotency_key = "k";
    cr_assert_eq(shop_order_place(call, &request, &reply), RPCRT_OK);
    cr_assert_not(reply->no_pets);
    rpcrt_call_free(call);
}

/* A cart keeps names so that it can tell which pet staff have removed. */
Test(order_turns, leave_the_other_pets_of_a_cart_their_names)
{
    const char *ids[] = {"p1", "p2"};
    const char *names[] = {"Tom", "Mia"};
    Petstore__Record__Cart empty = PETSTORE__RECORD__CART__INIT;
    Petstore__Record__Cart cart = PETSTORE__RECORD__CART__INIT;
    Petstore__Actors__CartChange change = PETSTORE__ACTORS__CART_CHANGE__INIT;
    const Petstore__Actors__Done *done;
    struct common_record record;

    CALL_OF(call, call_new("anna", 20000));
    cart.pet_ids = ids;
    cart.pet_names = names;
    cart.n_pet_ids = cart.n_pet_names = 2;
    change.before = &empty;
    change.after = &cart;
    cr_assert_eq(shop_cart_change(call, &change, &done), RPCRT_OK);
    cart.n_pet_ids = cart.n_pet_names = 1;
    cr_assert_eq(shop_cart_ordered(call, &cart, &done), RPCRT_OK);
    WORK(work, w.shop.store, "test");
    shop_cart_read(work, "anna", &record);
    cr_assert_eq(common_read_now(work), RPCRT_OK);
    cr_assert_eq(shop_cart_of(&record)->n_pet_names, 1);
    cr_expect_str_eq(shop_cart_of(&record)->pet_names[0], "Mia");
}

/* Replace the world's server, which started before the actors, with one that uses them. */
static void
serve_with_actors(void)
{
    rpcrt_channel_free(w.channel);
    rpcrt_server_free(w.shop_server);
    cr_assert_eq(rpcrt_server_new(NULL, &w.shop_server), RPCRT_OK);
    cr_assert_eq(shop_service_serve(w.shop_server, &w.shop), RPCRT_OK);
    cr_assert_eq(
        rpcrt_server_listen(w.shop_server, "inproc://actors/shop", NULL),
        RPCRT_OK);
    cr_assert_eq(rpcrt_channel_new("inproc://actors/shop", NULL, &w.channel),
                 RPCRT_OK);
}

Test(order_turns, keep_their_order_after_a_clock_was_ahead)
{
    struct common_page page;

    serve_with_actors();
    add_pet("p1");
    add_pet("p2");
    world_cart(&w, "anna", 1, 1);
    world_cart(&w, "bob", 2, 1);
    CUSTOMER(anna, &w, "anna");
    CUSTOMER(bob, &w, "bob");
    world_set_clock(60000);
    expect_checkout(&anna, RPCRT_OK, "",
                    customer_checkout(&anna, "k", FAKE_CARD, NULL));
    world_set_clock(0);
    memset(&w.shop.orders, 0, sizeof(w.shop.orders)); /* another server */
    expect_checkout(&bob, RPCRT_OK, "",
                    customer_checkout(&bob, "k", FAKE_CARD, NULL));
    WORK(work, w.shop.store, "test");
    page = world_scan(work, "orders/*/", NULL);
    cr_assert_eq(page.n_records, 2);
    cr_expect_not_null(strstr(page.records[0].key, bob.order_id));
}

Test(order_turns, are_not_counted_again_once_all_are_listed)
{
    struct common_store_stats before, after;

    serve_with_actors();
    common_store_get_stats(w.shop.store, &before);
    cr_expect_not(shop_actors_lists_tick(&w.shop));
    common_store_get_stats(w.shop.store, &after);
    cr_expect_eq(after.requests, before.requests);
}

/* Only an operator can mend the shop's token, so the customer doesn't wait for that. */
Test(order_turns, end_a_checkout_if_the_shop_is_not_accepted)
{
    static const struct fake_script unknown = {FAKE_REFUSE,
                                               RPCRT_UNAUTHENTICATED, ""};

    serve_with_actors();
    add_pet("p1");
    world_cart(&w, "anna", 1, 1);
    CUSTOMER(anna, &w, "anna");
    fake_then(&w.fake, FAKE_CHARGE, unknown);
    fake_then(&w.fake, FAKE_VOID, unknown);
    expect_checkout(&anna, RPCRT_FAILED_PRECONDITION, "PAYMENT_NOT_POSSIBLE",
                    customer_checkout(&anna, "k", FAKE_CARD, NULL));
}

/* The money was taken, the order does not know by which payment, and a server of an
 * earlier version is asked to give it back. */
Test(order_turns, give_back_what_was_taken_unseen)
{
    static const struct fake_script lost = {FAKE_LOSE_ANSWER, RPCRT_OK, ""};
    static const struct fake_script old = {
        FAKE_REFUSE, RPCRT_FAILED_PRECONDITION, "PAYMENT_CAPTURED"};
    Petstore__Actors__PayRequest pay = PETSTORE__ACTORS__PAY_REQUEST__INIT;
    Petstore__Actors__CancelRequest cancel =
        PETSTORE__ACTORS__CANCEL_REQUEST__INIT;
    Payment__V1__Card card = PAYMENT__V1__CARD__INIT;
    const Petstore__Actors__PayReply *reply = NULL;
    struct rpcrt_call *call;
    unsigned i;

    place();
    for (i = 0; i < FAKE_SCRIPTS_MAX; i++) {
        fake_then(&w.fake, FAKE_CHARGE, lost);
    }
    fake_then(&w.fake, FAKE_VOID, old);
    card.number = FAKE_CARD;
    pay.user = "anna";
    pay.attempt = 1;
    pay.idempotency_key = "k";
    pay.card = &card;
    call = call_new(ORDER, 500);
    cr_expect_eq(shop_order_pay(call, &pay, &reply), RPCRT_DEADLINE_EXCEEDED);
    rpcrt_call_free(call);
    cr_expect_gt(fake_calls(&w.fake, FAKE_CHARGE), 0);
    call = call_new(ORDER, 20000);
    cr_assert_eq(shop_order_cancel(call, &cancel, &reply), RPCRT_OK, "%s",
                 rpcrt_call_message(call));
    cr_expect_eq(reply->order->state, ORDER_STATE(CANCELLED));
    rpcrt_call_free(call);
}

/* The code of a Pay with a card that is declined. */
static enum rpcrt_code
pay_poorly(const char *user, uint32_t attempt, const char *key)
{
    Petstore__Actors__PayRequest pay = PETSTORE__ACTORS__PAY_REQUEST__INIT;
    Payment__V1__Card card = PAYMENT__V1__CARD__INIT;
    const Petstore__Actors__PayReply *reply = NULL;
    enum rpcrt_code code;

    CALL_OF(call, call_new(ORDER, 50000));
    card.number = FAKE_CARD_POOR;
    pay.user = user;
    pay.attempt = attempt;
    pay.idempotency_key = key;
    pay.card = &card;
    code = shop_order_pay(call, &pay, &reply);
    cr_expect(code != RPCRT_OK || reply->order->state == ORDER_STATE(DECLINED));
    return code;
}

Test(order_turns, measure_the_time_for_another_card)
{
    const int64_t half_ms = w.shop.options.pay_within_ms / 2;

    place();
    cr_assert_eq(pay_poorly("anna", 1, "k"), RPCRT_OK);
    world_set_clock(100 * half_ms);
    world_pass(half_ms);
    cr_assert_eq(pay_poorly("anna", 2, "k2"), RPCRT_OK);
    world_set_clock(-100 * half_ms);
    world_pass(half_ms);
    cr_assert_eq(pay_poorly("anna", 3, "k3"), RPCRT_FAILED_PRECONDITION);
}

Test(order_turns, take_no_card_of_another_customer)
{
    place();
    cr_assert_eq(pay_poorly("bob", 1, "k"), RPCRT_NOT_FOUND);
    cr_assert_eq(fake_calls(&w.fake, FAKE_CHARGE), 0);
}

/* That reply says that some payment is refunded, but the order's own isn't. */
Test(order_turns, ask_again_after_a_reply_about_another_payment)
{
    static const struct fake_script other = {FAKE_OTHER, RPCRT_OK, ""};

    serve_with_actors();
    add_pet("p1");
    world_cart(&w, "anna", 1, 1);
    CUSTOMER(anna, &w, "anna");
    expect_checkout(&anna, RPCRT_OK, "",
                    customer_checkout(&anna, "k", FAKE_CARD, NULL));
    fake_then(&w.fake, FAKE_REFUND, other);
    expect_checkout(&anna, RPCRT_OK, "", customer_cancel(&anna, anna.order_id));
    cr_expect_eq(fake_calls(&w.fake, FAKE_REFUND), 2);
}
