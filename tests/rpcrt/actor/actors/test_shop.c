/*
 * The shop of shop.c on the runtime: two systems, shop and bank, whose processes are killed while
 * customers buy. Planted bugs show that the check of the books can fail.
 */
#include "tests/rpcrt/actor/actors/system.h"

#include "tests/rpcrt/actor/actors/books.h"
#include "actor/payment.client.h"
#include "actor/shop.client.h"

#include <pthread.h>
#include <rpcrt/actor_gen.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define CUSTOMERS 6
#define ROUNDS 4
#define PETS 16
#define SHOPS 6 /* processes, of which two run at a time */
#define BANKS 3 /* of which one does */
#define PRICE 100
#define LEASE_MS 900u

static struct child shops[SHOPS], banks[BANKS];
static char shop_addresses[SHOPS * 64], bank_addresses[BANKS * 64];
static struct rpcrt_channel *shop_channel, *bank_channel;
static char pets[PETS][16];
static const char *pet_names[PETS];
static struct purchase purchases[CUSTOMERS * ROUNDS];
static char names[CUSTOMERS * ROUNDS][2][48];

static enum rpcrt_code
host_bank(struct rpcrt_actors *actors, const struct plan *plan)
{
    (void)plan;
    return shop_host_payments(actors, &shop_functions);
}

static enum rpcrt_code
host_shop(struct rpcrt_actors *actors, const struct plan *plan)
{
    struct rpcrt_channel *channel;

    if (rpcrt_channel_new(plan->elsewhere, NULL, &channel) != RPCRT_OK ||
        rpcrt_actors_connect(actors, "bank.Payment", channel) != RPCRT_OK) {
        return RPCRT_INTERNAL;
    }
    return shop_host_shop(actors, &shop_functions);
}

/* -- customers ------------------------------------------------------------- */

/* Call an actor until it answers; the call is to be freed. */
static struct rpcrt_call *
call_surely(struct rpcrt_channel *channel, const struct rpcrt_service *service,
            uint32_t method, const char *key, const ProtobufCMessage *request,
            const ProtobufCMessage **ret_reply)
{
    struct rpcrt_call *call;
    enum rpcrt_code code;
    int tries = 0;

    call = actor_call(channel, key, 2000);
    do {
        code = rpcrt_call_unary(call, &service->methods[method], request,
                                ret_reply);
        if (code != RPCRT_OK) {
            *ret_reply = NULL;
            (void)usleep(50000);
        }
    } while (code != RPCRT_OK && code != RPCRT_FAILED_PRECONDITION &&
             tries++ < 400);
    return call;
}

/* Buy two pets, which others may want, too. */
static void
buy(struct purchase *purchase, char names_[2][48], unsigned customer,
    unsigned round)
{
    Shop__Item item = SHOP__ITEM__INIT;
    Shop__CheckoutRequest checkout = SHOP__CHECKOUT_REQUEST__INIT;
    Bank__Card card = BANK__CARD__INIT;
    const ProtobufCMessage *reply;
    const Shop__OrderState *order;
    char key[16];
    unsigned i;
    int tries;

    (void)snprintf(names_[0], 48, "customer-%u", customer);
    (void)snprintf(key, sizeof key, "%u", round);
    (void)snprintf(names_[1], 48, "customer-%u.%s", customer, key);
    purchase->customer = names_[0];
    purchase->order = names_[1];
    for (i = 0; i < 2; i++) {
        item.pet_id = pets[(customer * 5 + round * 3 + i * 8) % PETS];
        item.price = PRICE;
        rpcrt_call_free(call_surely(shop_channel, &customer_rpc,
                                    CUSTOMER_METHOD_ADD, names_[0], &item.base,
                                    &reply));
    }
    card.number = round % 3 == 2 ? "4111111111110001" : "4111111111119999";
    checkout.idempotency_key = key;
    checkout.card = &card;
    for (tries = 0; purchase->told == TOLD_NOTHING && tries < 400; tries++) {
        CALL_OF(call, call_surely(shop_channel, &customer_rpc,
                                  CUSTOMER_METHOD_CHECKOUT, names_[0],
                                  &checkout.base, &reply));
        order = (const Shop__OrderState *)reply;
        if (order != NULL) {
            purchase->told = order->step == SHOP__ORDER_STATE__STEP__PAID
                                 ? TOLD_PAID
                                 : TOLD_CANCELLED;
        } else if (rpcrt_call_code(call) == RPCRT_FAILED_PRECONDITION) {
            purchase->told = TOLD_REFUSED;
        } else {
            (void)usleep(50000);
        }
    }
}

static void *
shopping(void *arg)
{
    unsigned customer = *(const unsigned *)arg, i;

    for (i = 0; i < ROUNDS; i++) {
        unsigned n = customer * ROUNDS + i;

        buy(&purchases[n], names[n], customer, i);
    }
    return NULL;
}

/* -- the books ------------------------------------------------------------- */

/* Calls whose replies the books are made of. */
static struct rpcrt_call *asked[1000];
static unsigned n_asked;

static const void *
ask(void *arg, const struct rpcrt_service *service, uint32_t method,
    const char *key)
{
    Shop__Done nothing = SHOP__DONE__INIT;
    Bank__GetRequest get = BANK__GET_REQUEST__INIT;
    bool bank = service == &bank_payment_rpc;
    const ProtobufCMessage *reply;
    struct rpcrt_call *call;

    (void)arg;
    call = call_surely(bank ? bank_channel : shop_channel, service, method, key,
                       bank ? &get.base : &nothing.base, &reply);
    cr_assert_not_null(reply, "%s", rpcrt_call_message(call));
    cr_assert_lt(n_asked, sizeof asked / sizeof asked[0]);
    asked[n_asked++] = call;
    return reply;
}

static void
offer_pets(void)
{
    Shop__OfferRequest offer = SHOP__OFFER_REQUEST__INIT;
    const ProtobufCMessage *reply;
    unsigned i;

    offer.price = PRICE;
    for (i = 0; i < PETS; i++) {
        (void)snprintf(pets[i], sizeof pets[i], "pet-%u", i);
        pet_names[i] = pets[i];
        rpcrt_call_free(call_surely(shop_channel, &pet_rpc, PET_METHOD_OFFER,
                                    pets[i], &offer.base, &reply));
    }
}

static void
open_shop(const char *store)
{
    child_start(&banks[0], store);
    child_start(&shops[0], store);
    child_start(&shops[1], store);
    cr_assert_eq(rpcrt_channel_new(shop_addresses, NULL, &shop_channel),
                 RPCRT_OK);
    cr_assert_eq(rpcrt_channel_new(bank_addresses, NULL, &bank_channel),
                 RPCRT_OK);
    offer_pets();
}

static void
fork_all(void)
{
    static struct plan bank = {
        .name = "bank", .host = host_bank, .lease_ms = LEASE_MS};
    static struct plan shop = {.name = "shop",
                               .host = host_shop,
                               .elsewhere = bank_addresses,
                               .lease_ms = LEASE_MS};
    unsigned i;

    for (i = 0; i < BANKS; i++) {
        child_fork(&banks[i], &bank);
        (void)strcat(strcat(bank_addresses, i == 0 ? "" : ","),
                     banks[i].address);
    }
    for (i = 0; i < SHOPS; i++) {
        child_fork(&shops[i], &shop);
        (void)strcat(strcat(shop_addresses, i == 0 ? "" : ","),
                     shops[i].address);
    }
}

Test(shop, has_right_books_after_its_processes_were_killed, .timeout = 180)
{
    struct books books = {.ask = ask,
                          .pets = pet_names,
                          .n_pets = PETS,
                          .purchases = purchases,
                          .n_purchases = CUSTOMERS * ROUNDS};
    pthread_t threads[CUSTOMERS];
    unsigned numbers[CUSTOMERS], i, n_paid = 0;
    const char *store, *wrong = "";

    fork_all();
    MEMORY_STORE(stack, "ipc");
    store = stack_address(stack, STACK_KV);
    open_shop(store);
    for (i = 0; i < CUSTOMERS; i++) {
        numbers[i] = i;
        cr_assert_eq(pthread_create(&threads[i], NULL, shopping, &numbers[i]),
                     0);
    }
    for (i = 2; i < SHOPS; i++) {
        (void)usleep(150000);
        child_kill(&shops[i - 2]);
        if (i % 2 == 0) {
            child_kill(&banks[i / 2 - 1]);
            child_start(&banks[i / 2], store);
        }
        child_start(&shops[i], store);
    }
    for (i = 0; i < CUSTOMERS; i++) {
        (void)pthread_join(threads[i], NULL);
    }
    /* What is released or voided may still be on its way. */
    for (i = 0; i < 50 && wrong != NULL; i++) {
        (void)usleep(i * 20000);
        wrong = books_check(&books);
        while (n_asked > 0) {
            rpcrt_call_free(asked[--n_asked]);
        }
    }
    cr_expect_null(wrong, "%s", wrong);
    for (i = 0; i < CUSTOMERS * ROUNDS; i++) {
        cr_expect_neq(purchases[i].told, TOLD_NOTHING);
        n_paid += purchases[i].told == TOLD_PAID;
    }
    cr_expect_gt(n_paid, 2);
    rpcrt_channel_free(shop_channel);
    rpcrt_channel_free(bank_channel);
    for (i = 0; i < SHOPS; i++) {
        child_kill(&shops[i]);
        rpcrt_channel_free(shops[i].channel);
    }
    for (i = 0; i < BANKS; i++) {
        child_kill(&banks[i]);
        rpcrt_channel_free(banks[i].channel);
    }
}

/* -- planted bugs ---------------------------------------------------------- */

static struct shop planted;
static atomic_bool loses_messages;

/* Make the runtime lose one-way messages, with the linker's --wrap. */
__typeof__(rpcrt_actor_tell) __real_rpcrt_actor_tell, __wrap_rpcrt_actor_tell;
void
__wrap_rpcrt_actor_tell(struct rpcrt_actor *actor,
                        const struct rpcrt_service *service, uint32_t method,
                        const char *key, const ProtobufCMessage *request)
{
    if (!atomic_load(&loses_messages)) {
        __real_rpcrt_actor_tell(actor, service, method, key, request);
    }
}

static enum rpcrt_code
reserve_even_if_sold(struct rpcrt_actor *actor, Shop__PetState *pet,
                     const Shop__ReserveRequest *request, Shop__Done *reply)
{
    pet->order = "";
    return shop_functions.pets.reserve(actor, pet, request, reply);
}

static enum rpcrt_code
capture_twice(struct rpcrt_actor *actor, Bank__PaymentState *payment,
              const Bank__CaptureRequest *request, Bank__PaymentState *reply)
{
    payment->captured += payment->amount;
    return shop_functions.payments.capture(actor, payment, request, reply);
}

static enum rpcrt_code
host_planted(struct rpcrt_actors *actors, const struct plan *plan)
{
    enum rpcrt_code code = shop_host_shop(actors, &planted);

    (void)plan;
    return code == RPCRT_OK ? shop_host_payments(actors, &planted) : code;
}

/* Let two customers order the same pets, one after the other, and return what
 * books_check() finds. `until_right` repeats the check until it finds nothing,
 * because the second order's payment is voided after its reply. */
static const char *
check_two_orders(bool until_right)
{
    const struct plan plan = {
        .name = "shop", .host = host_planted, .lease_ms = 60000};
    const struct books books = {.ask = ask,
                                .pets = pet_names,
                                .n_pets = PETS,
                                .purchases = purchases,
                                .n_purchases = 2};
    const char *wrong;

    MEMORY_STORE(stack, "inproc");
    NODE_WITH(node, stack_address(stack, STACK_KV), &plan);
    shop_channel = bank_channel = node.channel;
    offer_pets();
    buy(&purchases[0], names[0], 0, 0);
    buy(&purchases[1], names[1], 1, 1);
    do {
        wrong = books_check(&books);
        while (n_asked > 0) {
            rpcrt_call_free(asked[--n_asked]);
        }
    } while (wrong != NULL && until_right);
    return wrong == NULL ? "" : wrong;
}

static void
plant_nothing(void)
{
    planted = shop_functions;
}

TestSuite(books_check, .init = plant_nothing, .timeout = 60);

Test(books_check, passes_without_a_bug)
{
    cr_expect_str_empty(check_two_orders(true));
    cr_expect_eq(purchases[0].told, TOLD_PAID);
    cr_expect_eq(purchases[1].told, TOLD_CANCELLED);
}

Test(books_check, finds_a_pet_that_is_sold_twice)
{
    planted.pets.reserve = reserve_even_if_sold;
    cr_expect_str_eq(check_two_orders(false),
                     "an order is paid, and its pet is not its own");
}

Test(books_check, finds_a_payment_that_is_captured_twice)
{
    planted.payments.capture = capture_twice;
    cr_expect_str_eq(
        check_two_orders(false),
        "an order is paid, and the money was not taken, or not once");
}

Test(books_check, finds_a_message_that_the_runtime_loses)
{
    atomic_store(&loses_messages, true);
    cr_expect_str_eq(check_two_orders(false),
                     "money is held or taken for an order that is not paid");
}
