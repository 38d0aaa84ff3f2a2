/*
 * Rules that a pet is sold once, to a customer who pays once. They look at pets
 * and cards, and accept any error as a refusal.
 */
#include "contract/petstore/shopping.h"
#include "lib/cli.h"

#define PAUSE_MS 20u

static void
expect_unsold(struct shopping *c, const char *pet)
{
    expect_that(shopping_status(c, pet) != PETSTORE__V1__PET_STATUS__SOLD,
                "a pet that is not SOLD, since its Checkout has failed",
                "SOLD");
}

CONTRACT(a_pet_is_sold_once)
{
    struct test_card card = shopping_card(c, 5000, "EUR");
    const char *first = shopping_pet(c, "first", 10);
    const char *pet = shopping_pet(c, "a", 1000);
    const char *last = shopping_pet(c, "last", 10);
    Petstore__V1__Money price;
    Petstore__V1__Pet again;

    expect_done(shopping_put(c, BOB, first));
    expect_done(shopping_put(c, BOB, pet));
    expect_done(shopping_put(c, BOB, last));
    expect_done(shopping_put(c, ANN, pet));
    expect_refused(
        "the cart costs 1000",
        shopping_checkout(c, ANN, shopping_name(c, "cheap"), &card, NULL, 1));
    expect_done(shopping_checkout(c, ANN, pet, &card, NULL, 0));
    expect_refused("a pet in the cart is sold",
                   shopping_checkout(c, BOB, first, &card, NULL, 0));
    expect_status(pet, SOLD);
    shopping_expect_card(c, &card, 4000, NULL);
    shopping_expect_free(c, first);
    shopping_expect_free(c, last);
    /* Neither the buyer nor staff can bring it back. */
    (void)shopping_put(c, ANN, pet);
    expect_refused("the pet is sold",
                   shopping_checkout(c, ANN, last, &card, NULL, 0));
    shopping_pet_init(c, pet, &again, &price);
    again.name = "a";
    (void)shopping_add(c, STAFF, &again);
    again.name = "another";
    expect_refused("another pet has this id", shopping_add(c, STAFF, &again));
    expect_status(pet, SOLD);
    shopping_expect_card(c, &card, 4000, NULL);
}

/* Order a new pet with a card that is refused. If the shop releases the pet,
 * let another customer buy it with `good`. */
static void
refused_try(struct shopping *c, const char *why, const struct test_card *card,
            const struct test_card *good)
{
    const char *pet = shopping_pet(c, card->number, 1000);
    const char *order;

    rule_clear_history();
    expect_done(shopping_put(c, ANN, pet));
    expect_refused(why, shopping_checkout(c, ANN, pet, card, NULL, 0));
    order = rule_text("%s", shopping_entry(c, ANN, "order_id"));
    expect_refused(why, shopping_checkout(c, ANN, pet, card, NULL, 0));
    expect_unsold(c, pet);
    if (order[0] != '\0') {
        expect_done(shopping_cancel(c, ANN, order));
    }
    if (shopping_put(c, BOB, pet) == RPCRT_OK &&
        shopping_checkout(c, BOB, pet, good, NULL, 0) == RPCRT_OK) {
        expect_refused(why, shopping_checkout(c, ANN, pet, card, NULL, 0));
        expect_status(pet, SOLD);
    }
    expect_done(shopping_take_out(c, ANN, pet));
    expect_done(shopping_take_out(c, BOB, pet));
}

CONTRACT(a_refused_card_buys_nothing)
{
    struct test_card good = shopping_card(c, 5000, "EUR");
    struct test_card poor = shopping_card(c, 999, "EUR");
    struct test_card wrong = shopping_card(c, 5000, "EUR");
    struct test_card unknown;

    wrong.month--;
    test_card_make("4", 16, &unknown);
    refused_try(c, "the card has too little", &poor, &good);
    refused_try(c, "the card's expiry is wrong", &wrong, &good);
    refused_try(c, "the card was never issued", &unknown, &good);
    unknown.number[15] = unknown.number[15] == '0' ? '1' : '0';
    refused_try(c, "the number is no card's", &unknown, &good);
    shopping_expect_card(c, &poor, 999, NULL);
    shopping_expect_card(c, &wrong, 5000, NULL);
}

/* -- lost replies ---------------------------------------------------------- */

/* Return true if `code` leaves open what the call has done. */
static bool
is_open(struct shopping *c, enum rpcrt_code code)
{
    if (code == RPCRT_ABORTED) {
        return rule_reason(shopping_as(c, ANN), "petstore.v1")[0] == '\0';
    }
    return code == RPCRT_UNAVAILABLE || code == RPCRT_DEADLINE_EXCEEDED ||
           code == RPCRT_INTERNAL || code == RPCRT_UNKNOWN ||
           code == RPCRT_CANCELLED;
}

/* Buy `pet`, or cancel the order `id` unless that is NULL. Repeat the call until
 * it has an outcome, and return that. */
static enum rpcrt_code
insist(struct shopping *c, const char *pet, const struct test_card *card,
       const char *id)
{
    uint64_t end_ms = cli_now_ms() + 2 * (uint64_t)rule_server()->timeout_ms;
    enum rpcrt_code code;

    for (;;) {
        code = id == NULL ? shopping_checkout(c, ANN, pet, card, NULL, 0)
                          : shopping_cancel(c, ANN, id);
        if (!is_open(c, code)) {
            return code;
        }
        if (cli_now_ms() > end_ms) {
            expect_done(code);
        }
        cli_sleep_ms(PAUSE_MS);
    }
}

/* Expect `card` to have `left`. The shop may undo a payment after its reply. */
static void
expect_settled(struct shopping *c, const struct test_card *card, int64_t left,
               const char *hint)
{
    uint64_t end_ms = cli_now_ms() + rule_server()->timeout_ms;
    unsigned pause_ms = PAUSE_MS;

    /* Few looks, so that the report still shows the Checkout. */
    while (shopping_card_left(c, card) != left && cli_now_ms() < end_ms) {
        cli_sleep_ms(pause_ms);
        pause_ms = pause_ms < 1000 ? 4 * pause_ms : 2500;
    }
    shopping_expect_card(c, card, left, hint);
}

enum loss { REPLY, REQUEST };

/* Buy a pet and give it back. The card's number tells a lossy link to lose
 * `n` replies or requests about it, from the `first` on. Without such a link,
 * it is a card like any other. */
static void
lossy_try(struct shopping *c, enum loss loss, int first, int n)
{
    struct test_card card = shopping_card_from(
        c, rule_text("40001313%d%d%d", first, n, (int)loss), 5000);
    const char *pet = shopping_pet(c, card.number, 1000);

    rule_fault(RULE_NOTHING, 0); /* each purchase has its own time */
    expect_done(shopping_put(c, ANN, pet));
    rule_clear_history();
    rule_note(rule_text("a lossy link to the payment service loses %d of the "
                        "%s about this card, from number %d on",
                        n, loss == REPLY ? "replies" : "requests", first));
    if (insist(c, pet, &card, NULL) != RPCRT_OK) {
        expect_unsold(c, pet);
        expect_settled(c, &card, 5000,
                       "The Checkout has failed. Does the shop take a missing "
                       "reply for a refusal, or retry with a new idempotency "
                       "key?");
        expect_done(shopping_take_out(c, ANN, pet));
        return;
    }
    expect_status(pet, SOLD);
    expect_settled(c, &card, 4000,
                   "Does the shop say OK only after Capture has, and retry "
                   "each call with the same idempotency key?");
    rule_fault(RULE_NOTHING, 0);
    expect_done(insist(c, pet, &card, c->order.id));
    expect_settled(c, &card, 5000,
                   "Does the shop say OK only after Refund has?");
}

CONTRACT(a_lost_reply_charges_nothing_twice)
{
    /* Most shops call Authorize, Capture and Refund. Several losses in a row
     * outlast a shop's own retries. */
    lossy_try(c, REPLY, 2, 1);
    lossy_try(c, REPLY, 1, 1);
    lossy_try(c, REPLY, 3, 1);
    lossy_try(c, REPLY, 1, 3);
    lossy_try(c, REPLY, 2, 3);
    lossy_try(c, REQUEST, 2, 3);
    lossy_try(c, REQUEST, 3, 3);
}

/* -- users ----------------------------------------------------------------- */

CONTRACT(nobody_acts_for_another_user)
{
    struct test_card card = shopping_card(c, 5000, "EUR");
    const char *pet = shopping_pet(c, "a", 1000);
    const char *why = "the password is wrong";
    const char *password;
    const char *staff;
    Petstore__V1__Money price;
    Petstore__V1__Pet own;
    enum shopping_who who;

    shopping_staff(&staff, &password);
    shopping_pet_init(c, shopping_name(c, "own"), &own, &price);
    expect_done(shopping_put(c, ANN, pet));
    expect_refused(why,
                   shopping_login(c, c->users[ANN], "not the password", NULL));
    expect_refused(why, shopping_login(c, c->users[ANN], password, NULL));
    expect_refused(why, shopping_login(c, staff, "not the password", NULL));
    expect_refused(
        "there is no such user",
        shopping_login(c, shopping_name(c, "nobody"), password, NULL));
    expect_refused("the name is taken",
                   shopping_register(c, staff, "not the password"));
    expect_refused("only staff add pets", shopping_add(c, ANN, &own));
    for (who = UNKNOWN_TOKEN; who <= NOBODY; who++) {
        expect_refused("nobody is logged in", shopping_add(c, who, &own));
        expect_refused("nobody is logged in", shopping_put(c, who, pet));
    }
    expect_refused("this customer's cart is empty",
                   shopping_checkout(c, BOB, pet, &card, NULL, 0));
    expect_done(shopping_checkout(c, ANN, pet, &card, NULL, 0));
    expect_refused("nobody is logged in",
                   shopping_cancel(c, NOBODY, c->order.id));
    expect_refused("the order is another customer's",
                   shopping_cancel(c, BOB, c->order.id));
    expect_status(pet, SOLD);
    shopping_expect_card(c, &card, 4000, NULL);
}
