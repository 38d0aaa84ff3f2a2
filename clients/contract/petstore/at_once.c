/*
 * Rules for calls that reach the shop at the same time. The loser of a race may
 * get any error.
 */
#include "contract/petstore/shopping.h"
#include "lib/cli.h"

#include <string.h>

/* One round of a race can pass by chance. */
#define ROUNDS 8
#define N_AT_ONCE 4

/* Return the time after which no round starts, which keeps a slow shop within
 * the rule's time limit. */
static uint64_t
rounds_end_ms(void)
{
    return cli_now_ms() + rule_server()->timeout_ms;
}

/* A Checkout that runs next to others. */
struct attempt {
    struct rpcrt_call *call;
    Petstore__V1__CheckoutRequest request;
    Petstore__V1__Card card;
};

static void
attempt_start(struct shopping *c, struct attempt *attempt,
              enum shopping_who who, const char *key,
              const struct test_card *card)
{
    attempt->call = rule_call(c->channel, c->tokens[who]);
    rule_call_set_label(attempt->call, rpcrt_call_tag(shopping_as(c, who)));
    petstore__v1__card__init(&attempt->card);
    attempt->card.number = card->number;
    attempt->card.expiry_month = card->month;
    attempt->card.expiry_year = card->year;
    petstore__v1__checkout_request__init(&attempt->request);
    attempt->request.idempotency_key = key;
    attempt->request.card = &attempt->card;
    petstore_checkout_start(attempt->call, &attempt->request, NULL, NULL);
}

/* Wait for a started call, and return its reply, or NULL if it was refused. An
 * error that leaves the outcome open ends the rule. */
static const ProtobufCMessage *
reply_of(struct rpcrt_call *call, size_t method,
         const ProtobufCMessage *request)
{
    const ProtobufCMessage *reply;
    enum rpcrt_code code =
        rule_take(call, &petstore_rpc.methods[method], request, &reply);

    if (code == RPCRT_DEADLINE_EXCEEDED || code == RPCRT_UNAVAILABLE ||
        code == RPCRT_INTERNAL || code == RPCRT_UNKNOWN) {
        expect_done(code);
    }
    return code == RPCRT_OK ? reply : NULL;
}

/* Return the id of the order that `attempt` has paid, or NULL. */
static const char *
attempt_end(struct attempt *attempt)
{
    const ProtobufCMessage *reply = reply_of(
        attempt->call, PETSTORE_METHOD_CHECKOUT, &attempt->request.base);

    return reply == NULL
               ? NULL
               : ((const Petstore__V1__CheckoutReply *)reply)->order->id;
}

/* Let both customers order `pet`, and return the winner. In odd rounds the second
 * starts a few calls later, to find the first one's order open. */
static enum shopping_who
rivals_race(struct shopping *c, const char *pet,
            const struct test_card cards[2], int round)
{
    struct attempt attempts[2];
    bool won[2];
    int i;

    rule_clear_history();
    attempt_start(c, &attempts[ANN], ANN, pet, &cards[ANN]);
    for (i = 0; round % 2 == 1 && i <= round / 2; i++) {
        (void)shopping_status(c, pet);
    }
    attempt_start(c, &attempts[BOB], BOB, pet, &cards[BOB]);
    won[ANN] = attempt_end(&attempts[ANN]) != NULL;
    won[BOB] = attempt_end(&attempts[BOB]) != NULL;
    expect_that(!won[ANN] || !won[BOB], "OK for one Checkout",
                "OK for both. Does one Txn reserve all pets of an order, and "
                "only if each is still as it was read, and AVAILABLE?");
    if (!won[ANN] && !won[BOB]) {
        rule_unserved("OK for one Checkout", "an error for both");
    }
    return won[ANN] ? ANN : BOB;
}

CONTRACT(rivals_at_once_do_not_both_get_a_pet)
{
    const struct test_card cards[] = {shopping_card(c, 50000, "EUR"),
                                      shopping_card(c, 50000, "EUR")};
    const char *own[2] = {NULL, NULL};
    int64_t left[] = {50000, 50000};
    uint64_t end_ms = rounds_end_ms();
    enum shopping_who who;
    int round;

    for (round = 0; round < ROUNDS && cli_now_ms() < end_ms; round++) {
        const char *pet = shopping_pet(c, rule_text("p%d", round), 1000);
        enum shopping_who winner;

        /* Each cart also has a pet of its own, before or behind the other. */
        for (who = ANN; who <= BOB; who++) {
            if (own[who] == NULL) {
                own[who] =
                    shopping_pet(c, rule_text("o%d.%d", round, (int)who), 10);
            }
            expect_done(shopping_put(c, who, round % 4 < 2 ? own[who] : pet));
            expect_done(shopping_put(c, who, round % 4 < 2 ? pet : own[who]));
        }
        winner = rivals_race(c, pet, cards, round);
        who = winner == ANN ? BOB : ANN;
        own[winner] = NULL;
        left[winner] -= 1010;
        expect_status(pet, SOLD);
        shopping_expect_card(c, &cards[ANN], left[ANN], NULL);
        shopping_expect_card(c, &cards[BOB], left[BOB], NULL);
        shopping_expect_free(c, own[who]);
        expect_done(shopping_take_out(c, who, pet));
        expect_done(shopping_take_out(c, who, own[who]));
    }
}

CONTRACT(checkouts_of_one_cart_at_once_pay_once)
{
    struct test_card card = shopping_card(c, 50000, "EUR");
    uint64_t end_ms = rounds_end_ms();
    struct attempt attempts[N_AT_ONCE];
    int round;
    int i;

    for (round = 0; round < ROUNDS / 2 && cli_now_ms() < end_ms; round++) {
        const char *pet = shopping_pet(c, rule_text("p%d", round), 1000);
        const char *order = NULL;

        expect_done(shopping_put(c, ANN, pet));
        rule_clear_history();
        for (i = 0; i < N_AT_ONCE; i++) {
            attempt_start(c, &attempts[i], ANN,
                          rule_text("%s.%d", pet, round % 2 == 0 ? 0 : i),
                          &card);
            if (round >= 2) { /* let the calls find the order half done */
                (void)shopping_status(c, pet);
            }
        }
        for (i = 0; i < N_AT_ONCE; i++) {
            const char *id = attempt_end(&attempts[i]);

            if (id != NULL && order != NULL) {
                expect_text(id, order);
            }
            order = id == NULL ? order : id;
        }
        if (order == NULL) {
            rule_unserved("OK for a Checkout", "an error for each");
        }
        expect_status(pet, SOLD);
        shopping_expect_card(c, &card, 50000 - 1000 * (round + 1),
                             "Do all Checkouts of one order use the same "
                             "idempotency keys at the payment service?");
    }
}

/* Put all `pets` into the empty cart at once, and take them out again. */
static void
cart_race(struct shopping *c, const char *const pets[N_AT_ONCE])
{
    Petstore__V1__AddToCartRequest requests[N_AT_ONCE];
    struct rpcrt_call *calls[N_AT_ONCE];
    bool added[N_AT_ONCE];
    const char *cart;
    int64_t total;
    int i;

    for (i = 0; i < N_AT_ONCE; i++) {
        petstore__v1__add_to_cart_request__init(&requests[i]);
        requests[i].pet_id = pets[i];
        calls[i] = rule_call(c->channel, c->tokens[ANN]);
        petstore_add_to_cart_start(calls[i], &requests[i], NULL, NULL);
    }
    for (i = 0; i < N_AT_ONCE; i++) {
        added[i] = reply_of(calls[i], PETSTORE_METHOD_ADD_TO_CART,
                            &requests[i].base) != NULL;
    }
    cart = shopping_cart(c, ANN, &total);
    for (i = 0; i < N_AT_ONCE; i++) {
        expect_that(
            !added[i] || strchr(cart, 'a' + i) != NULL,
            "each pet in the cart whose AddToCart said OK",
            "\"%s\". Is the cart written only if it is still as it was read?",
            cart);
    }
    for (i = 0; i < N_AT_ONCE; i++) {
        expect_done(shopping_take_out(c, ANN, pets[i]));
    }
}

/* Register one name at once, with different passwords. */
static void
name_race(struct shopping *c, const char *user)
{
    Petstore__V1__RegisterRequest requests[2];
    struct rpcrt_call *calls[2];
    int n = 0;
    int i;

    for (i = 0; i < 2; i++) {
        petstore__v1__register_request__init(&requests[i]);
        requests[i].user = user;
        requests[i].password = rule_text("password %d", i);
        calls[i] = rule_call(c->channel, NULL);
        petstore_register_start(calls[i], &requests[i], NULL, NULL);
    }
    for (i = 0; i < 2; i++) {
        n += reply_of(calls[i], PETSTORE_METHOD_REGISTER, &requests[i].base) !=
             NULL;
    }
    expect_that(
        n < 2, "OK for one Register",
        "OK for both. Is the user written only if the name is still free?");
}

CONTRACT(changes_at_once_are_all_kept)
{
    uint64_t end_ms = rounds_end_ms();
    const char *pets[N_AT_ONCE];
    int i;

    (void)shopping_as(c, ANN);
    for (i = 0; i < N_AT_ONCE; i++) {
        pets[i] = shopping_pet(c, rule_text("%c", 'a' + i), 10);
    }
    for (i = 0; i < ROUNDS / 2 && cli_now_ms() < end_ms; i++) {
        rule_clear_history();
        cart_race(c, pets);
        rule_clear_history();
        name_race(c, shopping_name(c, "u%d", i));
    }
}
