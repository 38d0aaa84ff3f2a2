/*
 * Rules for existing orders: reading, listing and cancelling them, as their
 * customer and as staff.
 */
#include "contract/petstore/shopping.h"

#include <string.h>

#define FAILED RPCRT_FAILED_PRECONDITION

/* -- reading --------------------------------------------------------------- */

CONTRACT(orders_of_others_are_not_found)
{
    static const char *const ids[] = {"",
                                      "x",
                                      "%s%n",
                                      "../user/keeper",
                                      "0123456789abcdef0123456789abcdef",
                                      "\xc3\xa9"};
    struct test_card card = shopping_card(c, 5000, "EUR");
    const char *id;
    size_t i;

    (void)shopping_bought(c, ANN, "a", &card);
    id = c->order.id;
    expect_rejected(RPCRT_NOT_FOUND, "ORDER_UNKNOWN",
                    shopping_order(c, BOB, id));
    expect_rejected(RPCRT_NOT_FOUND, "ORDER_UNKNOWN",
                    shopping_order(c, STAFF, id));
    expect_rejected(RPCRT_NOT_FOUND, "ORDER_UNKNOWN",
                    shopping_cancel(c, BOB, id));
    for (i = 0; i < sizeof(ids) / sizeof(ids[0]); i++) {
        expect_rejected(RPCRT_NOT_FOUND, "ORDER_UNKNOWN",
                        shopping_order(c, ANN, ids[i]));
        expect_rejected(RPCRT_NOT_FOUND, "ORDER_UNKNOWN",
                        shopping_cancel(c, ANN, ids[i]));
    }
    expect_done(shopping_order(c, ANN, id));
    expect_order(PAID);
}

CONTRACT(what_was_answered_is_there_after_a_crash)
{
    struct test_card card = shopping_card(c, 5000, "EUR");
    int64_t left;
    int64_t total;
    const char *id;

    (void)shopping_bought(c, ANN, "sold", &card);
    id = c->order.id;
    left = shopping_card_left(c, &card);
    expect_done(shopping_put(c, ANN, shopping_pet(c, "wanted", 300)));
    shopping_restart(c);
    expect_refused("the name is taken",
                   shopping_register(c, c->users[ANN], "another password"));
    expect_status(shopping_name(c, "sold"), SOLD);
    expect_text(shopping_cart(c, ANN, &total), "wanted");
    expect_done(shopping_order(c, ANN, id));
    expect_order(PAID);
    expect_done(
        shopping_checkout(c, ANN, shopping_name(c, "sold"), &card, NULL, 0));
    expect_text(c->order.id, id);
    expect_eq(shopping_card_left(c, &card), left);
}

static enum rpcrt_code
list(struct shopping *c, enum shopping_who who, uint32_t size,
     const char *token, const Petstore__V1__ListOrdersReply **ret_reply)
{
    Petstore__V1__ListOrdersRequest request =
        PETSTORE__V1__LIST_ORDERS_REQUEST__INIT;

    request.page_size = size;
    request.page_token = token;
    return petstore_list_orders(shopping_as(c, who), &request, ret_reply);
}

static enum rpcrt_code
list_customer(struct shopping *c, enum shopping_who who, const char *user,
              uint32_t size, const char *token,
              const Petstore__V1__ListOrdersReply **ret_reply)
{
    Petstore__V1__ListCustomerOrdersRequest request =
        PETSTORE__V1__LIST_CUSTOMER_ORDERS_REQUEST__INIT;

    request.user = user;
    request.page_size = size;
    request.page_token = token;
    return petstore_list_customer_orders(shopping_as(c, who), &request,
                                         ret_reply);
}

#define N_LISTED 5

/* List orders two per page, and expect the newest first and each of `ids`
 * exactly once. Orders from the same millisecond may be in any order. STAFF
 * lists all customers' orders, and stops once it has seen `ids`. Returns the
 * number of pages. */
static int
expect_newest_first(struct shopping *c, enum shopping_who who,
                    const char *const ids[N_LISTED])
{
    const Petstore__V1__ListOrdersReply *reply;
    int64_t created_at_ms = INT64_MAX;
    const char *next = "";
    bool seen[N_LISTED] = {false};
    int n_seen = 0;
    int n_pages = 0;
    size_t i;
    size_t j;

    do {
        expect_done(who == STAFF ? list_customer(c, who, "*", 2, next, &reply)
                                 : list(c, who, 2, next, &reply));
        expect_le(reply->n_orders, 2);
        for (j = 0; j < reply->n_orders; j++) {
            expect_le(reply->orders[j]->created_at_ms, created_at_ms);
            created_at_ms = reply->orders[j]->created_at_ms;
            for (i = 0; i < N_LISTED; i++) {
                if (strcmp(reply->orders[j]->id, ids[i]) == 0) {
                    expect_that(!seen[i], "each order once", "%s again",
                                ids[i]);
                    seen[i] = true;
                    n_seen++;
                }
            }
        }
        next = rule_text("%s", reply->next_page_token);
        n_pages++;
    } while (next[0] != '\0' && (who != STAFF || n_seen < N_LISTED));
    expect_that(n_seen == N_LISTED, "each of five orders", "%d of them",
                n_seen);
    return n_pages;
}

static void
buy_listed(struct shopping *c, const enum shopping_who who[N_LISTED],
           const char *ret_ids[N_LISTED])
{
    struct test_card card = shopping_card(c, 5000, "EUR");
    size_t i;

    for (i = 0; i < N_LISTED; i++) {
        (void)shopping_bought(c, who[i], rule_text("%zu", i), &card);
        ret_ids[i] = c->order.id;
    }
}

CONTRACT(orders_are_listed_page_by_page_the_newest_first)
{
    static const enum shopping_who ann[N_LISTED] = {ANN, ANN, ANN, ANN, ANN};
    const Petstore__V1__ListOrdersReply *reply;
    const char *ids[N_LISTED];
    int n_pages;

    buy_listed(c, ann, ids);
    n_pages = expect_newest_first(c, ANN, ids);
    expect_that(n_pages == 3, "5 orders on 3 pages", "%d pages", n_pages);
    expect_done(list(c, BOB, 0, "", &reply));
    expect_eq(reply->n_orders, 0);
}

CONTRACT(page_tokens_of_other_users_lists_are_refused)
{
    static const char *const garbage[] = {"x", "????", "AAAAAAAAAAAAAAAAAAAA",
                                          "\xc3\xa9", "%s%n"};
    struct test_card card = shopping_card(c, 5000, "EUR");
    const Petstore__V1__ListOrdersReply *reply;
    const char *token;
    size_t i;

    (void)shopping_bought(c, ANN, "a", &card);
    (void)shopping_bought(c, ANN, "b", &card);
    expect_done(list(c, ANN, 1, "", &reply));
    expect_other_text(reply->next_page_token, "");
    token = rule_text("%s", reply->next_page_token);
    expect_rejected(RPCRT_INVALID_ARGUMENT, "PAGE_TOKEN_INVALID",
                    list(c, BOB, 1, token, &reply));
    for (i = 0; i < sizeof(garbage) / sizeof(garbage[0]); i++) {
        expect_rejected(RPCRT_INVALID_ARGUMENT, "PAGE_TOKEN_INVALID",
                        list(c, ANN, 1, garbage[i], &reply));
    }
    for (i = 1; i < strlen(token); i += 7) {
        expect_rejected(
            RPCRT_INVALID_ARGUMENT, "PAGE_TOKEN_INVALID",
            list(c, ANN, 1, rule_text("%.*s", (int)i, token), &reply));
    }
    expect_done(list(c, ANN, 1, token, &reply));
    expect_eq(reply->n_orders, 1);
}

/* -- cancelling ------------------------------------------------------------ */

/* Buy three pets in one order, and cancel it. */
static void
refund_several(struct shopping *c)
{
    static const char *const names[] = {"first", "second", "third"};
    struct test_card card = shopping_card(c, 5000, "EUR");
    const char *pets[3];

    rule_clear_history();
    for (size_t i = 0; i < 3; i++) {
        pets[i] = shopping_pet(c, names[i], 700);
        expect_done(shopping_put(c, ANN, pets[i]));
    }
    expect_done(shopping_checkout(c, ANN, pets[0], &card, NULL, 0));
    expect_done(shopping_cancel(c, ANN, c->order.id));
    shopping_expect_card(c, &card, 5000,
                         "Does the shop refund the order's whole total?");
    for (size_t i = 0; i < 3; i++) {
        bool is_free =
            shopping_status(c, pets[i]) == PETSTORE__V1__PET_STATUS__AVAILABLE;

        harmless(expect_that(is_free, "three pets that are AVAILABLE",
                             "the %s isn't. Does CancelOrder release every pet "
                             "of the order?",
                             names[i]));
    }
}

CONTRACT(a_paid_order_is_refunded_and_its_pets_are_free_again)
{
    struct test_card card = shopping_card(c, 5000, "EUR");
    const char *pet = shopping_bought(c, ANN, "a", &card);
    const char *id = c->order.id;
    int i;

    for (i = 0; i < 3; i++) {
        expect_done(shopping_cancel(c, ANN, id));
        expect_eq(shopping_card_left(c, &card), 5000);
        harmless(expect_order(REFUNDED));
    }
    expect_rejected(RPCRT_ABORTED, "ORDER_CANCELLED",
                    shopping_checkout(c, ANN, pet, &card, NULL, 0));
    harmless(expect_status(pet, AVAILABLE));
    expect_done(shopping_put(c, BOB, pet));
    expect_done(shopping_checkout(c, BOB, pet, &card, NULL, 0));
    expect_eq(shopping_card_left(c, &card), 4000);
    /* Cancelling Ann's order again must not affect Bob's purchase of the same
     * pet. */
    expect_done(shopping_cancel(c, ANN, id));
    (void)shopping_checkout(c, ANN, pet, &card, NULL, 0);
    expect_status(pet, SOLD);
    expect_eq(shopping_card_left(c, &card), 4000);
    refund_several(c);
}

CONTRACT(an_order_that_is_not_paid_is_cancelled)
{
    const char *pet = shopping_declined(c, ANN, "a");
    struct test_card card = shopping_card(c, 5000, "EUR");
    const char *id = c->order.id;
    int i;

    for (i = 0; i < 3; i++) {
        expect_done(shopping_cancel(c, ANN, id));
        expect_order(CANCELLED);
    }
    expect_status(pet, AVAILABLE);
    expect_rejected(
        FAILED, "ORDER_NOT_DECLINED",
        shopping_checkout(c, ANN, shopping_name(c, "k"), &card, id, 0));
    expect_eq(shopping_card_left(c, &card), 5000);
}

/* -- staff ----------------------------------------------------------------- */

CONTRACT(staff_read_the_order_of_a_customer)
{
    struct test_card card = shopping_card(c, 5000, "EUR");
    const char *id;

    (void)shopping_bought(c, ANN, "a", &card);
    id = c->order.id;
    shopping_need(shopping_customer_order(c, STAFF, id));
    expect_done(shopping_customer_order(c, STAFF, id));
    expect_text(c->order.id, id);
    expect_text(c->order.user, c->users[ANN]);
    expect_rejected(RPCRT_NOT_FOUND, "ORDER_UNKNOWN",
                    shopping_customer_order(c, STAFF, "x"));
    expect_rejected(RPCRT_PERMISSION_DENIED, "STAFF_ONLY",
                    shopping_customer_order(c, ANN, id));
}

CONTRACT(staff_list_the_orders_of_a_customer)
{
    static const char *const nobody[] = {"", "nobody-has-it", "Ann", "../x"};
    static const enum shopping_who both[N_LISTED] = {ANN, BOB, BOB, ANN, BOB};
    const Petstore__V1__ListOrdersReply *reply;
    const char *ids[N_LISTED];
    size_t i;

    shopping_need(list_customer(c, STAFF, c->users[ANN], 0, "", &reply));
    buy_listed(c, both, ids);
    expect_done(list_customer(c, STAFF, c->users[ANN], 0, "", &reply));
    expect_eq(reply->n_orders, 2);
    expect_text(reply->orders[0]->id, ids[3]);
    (void)expect_newest_first(c, STAFF, ids);
    for (i = 0; i < sizeof(nobody) / sizeof(nobody[0]); i++) {
        expect_rejected(RPCRT_NOT_FOUND, "USER_UNKNOWN",
                        list_customer(c, STAFF, nobody[i], 0, "", &reply));
    }
    expect_rejected(RPCRT_PERMISSION_DENIED, "STAFF_ONLY",
                    list_customer(c, ANN, c->users[ANN], 0, "", &reply));
}

CONTRACT(staff_give_up_the_order_of_a_customer)
{
    struct test_card card = shopping_card(c, 5000, "EUR");
    const char *pet = shopping_bought(c, ANN, "a", &card);
    const char *id = c->order.id;

    shopping_need(shopping_customer_cancel(c, STAFF, "x"));
    expect_rejected(RPCRT_PERMISSION_DENIED, "STAFF_ONLY",
                    shopping_customer_cancel(c, BOB, id));
    expect_eq(shopping_card_left(c, &card), 4000);
    expect_done(shopping_customer_cancel(c, STAFF, id));
    expect_order(REFUNDED);
    expect_eq(shopping_card_left(c, &card), 5000);
    expect_status(pet, AVAILABLE);
}
