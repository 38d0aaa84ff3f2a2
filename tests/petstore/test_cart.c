/*
 * What carts cost the store, their removed pets, and carts that many change.
 * What else they hold is tested in tests/contract/petstore.
 */
#include "petstore/cart.h"
#include "tests/petstore/town.h"
#include "tests/support/work.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Pets p0, p1, ... */
static void
pets_put(struct shop *shop, unsigned n)
{
    Petstore__Record__Pet pet = PETSTORE__RECORD__PET__INIT;
    char id[16];

    pet.id = id;
    pet.species = "cat";
    pet.name = "Mia";
    pet.price = 100;
    pet.status = PETSTORE__V1__PET_STATUS__AVAILABLE;
    while (n-- > 0) {
        (void)snprintf(id, sizeof(id), "p%u", n);
        shop_put(shop, &pet);
    }
}

static enum rpcrt_code
cart_add(struct rpcrt_call *call, const char *id)
{
    Petstore__V1__AddToCartRequest request =
        PETSTORE__V1__ADD_TO_CART_REQUEST__INIT;
    const Petstore__V1__AddToCartReply *reply;

    request.pet_id = id;
    return petstore_add_to_cart(call, &request, &reply);
}

static enum rpcrt_code
cart_remove(struct rpcrt_call *call, const char *id)
{
    Petstore__V1__RemoveFromCartRequest request =
        PETSTORE__V1__REMOVE_FROM_CART_REQUEST__INIT;
    const Petstore__V1__RemoveFromCartReply *reply;

    request.pet_id = id;
    return petstore_remove_from_cart(call, &request, &reply);
}

/* "p1 p2 = 200", or "p1 (p2:Mia) = 100" after staff have removed p2. */
static const char *
cart_text(struct rpcrt_call *call)
{
    static char text[512];
    Petstore__V1__GetCartRequest request = PETSTORE__V1__GET_CART_REQUEST__INIT;
    const Petstore__V1__GetCartReply *reply;
    size_t size = 0;
    size_t i;

    expect_ok(call, petstore_get_cart(call, &request, &reply));
    for (i = 0; i < reply->cart->n_pets; i++) {
        size += (size_t)snprintf(text + size, sizeof(text) - size, "%s ",
                                 reply->cart->pets[i]->id);
    }
    for (i = 0; i < reply->cart->n_removed_pets; i++) {
        size += (size_t)snprintf(text + size, sizeof(text) - size, "(%s:%s) ",
                                 reply->cart->removed_pets[i]->id,
                                 reply->cart->removed_pets[i]->name);
    }
    cr_assert_str_eq(reply->cart->total->currency, "EUR");
    (void)snprintf(text + size, sizeof(text) - size, "= %d",
                   (int)reply->cart->total->minor);
    return text;
}

struct scene {
    struct town town;
    struct shop shop;
    struct rpcrt_call *call;
};

static void
scene_open(struct scene *scene, unsigned n_pets)
{
    town_open(&scene->town);
    shop_open(&scene->shop, &scene->town, "red");
    pets_put(&scene->shop, n_pets);
    scene->call = shop_call(&scene->shop, TOWN_CUSTOMER);
}

static void
scene_close(struct scene *scene)
{
    rpcrt_call_free(scene->call);
    shop_close(&scene->shop);
    town_close(&scene->town);
}

#define SCENE(...) OPEN(scene, __VA_ARGS__)

/* With the one that finds the session, unless it is known from before. */
Test(cart, takes_few_requests_to_the_store, .timeout = 30)
{
    uint64_t before;

    SCENE(scene, 2);
    before = shop_requests(&scene.shop);
    cr_assert_str_eq(cart_text(scene.call), "= 0");
    cr_assert_eq(shop_requests(&scene.shop) - before, 2);
    before = shop_requests(&scene.shop);
    expect_ok(scene.call, cart_add(scene.call, "p0"));
    cr_assert_eq(shop_requests(&scene.shop) - before, 2);
    before = shop_requests(&scene.shop);
    expect_ok(scene.call, cart_add(scene.call, "p1"));
    cr_assert_eq(shop_requests(&scene.shop) - before, 2);
    before = shop_requests(&scene.shop);
    cr_assert_str_eq(cart_text(scene.call), "p0 p1 = 200");
    cr_assert_eq(shop_requests(&scene.shop) - before, 3);
}

Test(cart, lists_removed_pets_until_it_changes, .timeout = 30)
{
    Petstore__V1__RemovePetRequest request =
        PETSTORE__V1__REMOVE_PET_REQUEST__INIT;
    const Petstore__V1__RemovePetReply *reply;
    struct rpcrt_call *staff;

    SCENE(scene, 2);
    expect_ok(scene.call, cart_add(scene.call, "p0"));
    expect_ok(scene.call, cart_add(scene.call, "p1"));
    staff = shop_call(&scene.shop, TOWN_STAFF);
    request.pet_id = "p0";
    expect_ok(staff, petstore_remove_pet(staff, &request, &reply));
    rpcrt_call_free(staff);
    cr_assert_str_eq(cart_text(scene.call), "p1 (p0:Mia) = 100");
    expect_ok(scene.call, cart_remove(scene.call, "p7"));
    cr_assert_str_eq(cart_text(scene.call), "p1 (p0:Mia) = 100");
    expect_ok(scene.call, cart_remove(scene.call, "p0"));
    cr_assert_str_eq(cart_text(scene.call), "p1 = 100");
}

/* 0.4.0 stored only ids. */
Test(cart, lists_removed_pets_without_names, .timeout = 30)
{
    Petstore__Record__Cart cart = PETSTORE__RECORD__CART__INIT;
    const char *ids[] = {"p0", "p1"};
    struct common_record record;

    SCENE(scene, 1);
    WORK(work, scene.shop.service.store, "test");
    cart.pet_ids = ids;
    cart.n_pet_ids = 2;
    shop_cart_read(work, TOWN_CUSTOMER, &record);
    cr_assert_eq(common_read_now(work), RPCRT_OK);
    common_expect(work, &record);
    common_put(work, record.key, &cart.base);
    cr_assert_eq(common_commit(work), RPCRT_OK);
    cr_assert_str_eq(cart_text(scene.call), "p0 (p1:) = 100");
}

/* -- many at once ---------------------------------------------------------- */

#define THREADS 8u

struct shopper {
    pthread_t thread;
    struct rpcrt_call *call;
    unsigned number;
    bool failed;
};

static void *
shopper_run(void *arg)
{
    struct shopper *shopper = arg;
    char id[16];
    unsigned i;

    for (i = 0; i < 2; i++) {
        (void)snprintf(id, sizeof(id), "p%u", 2 * shopper->number + i);
        shopper->failed =
            cart_add(shopper->call, id) != RPCRT_OK || shopper->failed;
    }
    return NULL;
}

Test(cart, nothing_is_lost_when_many_change_it, .timeout = 60)
{
    struct shopper shoppers[THREADS];
    const char *text;
    unsigned i;

    SCENE(scene, 2 * THREADS);
    SHOP(second, &scene.town, "red");
    for (i = 0; i < THREADS; i++) {
        shoppers[i] = (struct shopper){.number = i};
        shoppers[i].call =
            shop_call(i % 2 == 0 ? &scene.shop : &second, TOWN_CUSTOMER);
        cr_assert_eq(pthread_create(&shoppers[i].thread, NULL, shopper_run,
                                    &shoppers[i]),
                     0);
    }
    for (i = 0; i < THREADS; i++) {
        cr_assert_eq(pthread_join(shoppers[i].thread, NULL), 0);
        cr_assert_not(shoppers[i].failed, "%s",
                      rpcrt_call_message(shoppers[i].call));
        rpcrt_call_free(shoppers[i].call);
    }
    text = cart_text(scene.call);
    cr_assert_not_null(strstr(text, "= 1600"), "%s", text);
}

/* -- deadlines among others ------------------------------------------------ */

static void *
hasty_run(void *arg)
{
    struct shopper *shopper = arg;
    char id[16];
    unsigned i;

    for (i = 0; i < 150; i++) {
        (void)snprintf(id, sizeof(id), "p%u", (i + shopper->number) % 12);
        rpcrt_call_set_timeout(shopper->call, 1 + i % 6);
        if (i % 2 == 0) {
            (void)cart_add(shopper->call, id);
        } else {
            (void)cart_remove(shopper->call, id);
        }
    }
    return NULL;
}

/* A try that was overtaken may find no time for the next. */
Test(cart, survives_deadlines_between_tries, .timeout = 60)
{
    struct scene scene;
    struct shopper shoppers[THREADS];
    unsigned i;

    scene_open(&scene, 12);
    for (i = 0; i < THREADS; i++) {
        shoppers[i] = (struct shopper){.number = i};
        shoppers[i].call = shop_call(&scene.shop, TOWN_CUSTOMER);
        cr_assert_eq(
            pthread_create(&shoppers[i].thread, NULL, hasty_run, &shoppers[i]),
            0);
    }
    for (i = 0; i < THREADS; i++) {
        cr_assert_eq(pthread_join(shoppers[i].thread, NULL), 0);
        rpcrt_call_free(shoppers[i].call);
    }
    cr_assert_eq(rpcrt_server_drain(scene.shop.server, BED_TIMEOUT_MS),
                 RPCRT_OK);
    rpcrt_call_free(scene.call);
    shop_close(&scene.shop);
    town_close(&scene.town);
}
