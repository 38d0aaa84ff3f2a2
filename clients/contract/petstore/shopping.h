/*
 * The fixture and helpers for the rules of petstore.proto. Users, pets, cards
 * and idempotency keys get random names, and are not cleaned up afterwards. The
 * shop's currency must be EUR.
 */
#ifndef CLIENTS_CONTRACT_SHOPPING_H
#define CLIENTS_CONTRACT_SHOPPING_H

#include "contract/access.h"
#include "contract/rule.h"
#include "contract/test_card.h"
#include "petstore/v1/petstore.client.h"

/* The highest valid price of a pet, in minor units. */
#define PRICE_MAX INT64_C(1000000000000)

/* The identities that a rule can call as. */
enum shopping_who {
    ANN, /* a customer */
    BOB, /* a second customer */
    STAFF,
    UNKNOWN_TOKEN, /* a client with an invalid token */
    NOBODY,        /* a client without a token */
    N_WHO
};

/* A copy of the order in a reply. Its strings are valid until the rule ends. */
struct shopping_order {
    Petstore__V1__OrderState state;
    int64_t total;
    uint32_t attempts;
    int64_t created_at_ms;
    int64_t pay_until_ms;
    size_t n_items;
    const char *currency;
    const char *id;
    const char *user;
    const char *items; /* the pets, as "id=price id=price" */
    const char *payment_id;
    const char *last4;
    const char *decline_reason;
};

struct shopping {
    struct rpcrt_channel *channel;
    struct rpcrt_call *calls[N_WHO];
    struct rpcrt_call *payment; /* the operator's call to the payment service;
                                   NULL until first used */
    char prefix[20];            /* the random prefix of names; also the default
                                   species of pets */
    const char *users[2];
    const char *tokens[STAFF + 1]; /* session tokens; NULL before login */
    struct shopping_order order;   /* from the latest reply with an order that a
                                      shopping_ helper received */
};

/* Define a pet shop rule: CONTRACT(name) { ... uses c ... }. The rule also
 * needs a line in rules.def. */
#define CONTRACT(name) RULE_OF(shopping, name)

struct shopping *shopping_begin(void);

/* Kill the server, start it again, and reconnect. Logged-in users keep their
 * session tokens. */
void shopping_restart(struct shopping *c);

/* These wrappers record each call for the report: see rule.h. */
#define petstore_register(...) RULE_RECORD(petstore_register, __VA_ARGS__)
#define petstore_login(...) RULE_RECORD(petstore_login, __VA_ARGS__)
#define petstore_logout(...) RULE_RECORD(petstore_logout, __VA_ARGS__)
#define petstore_add_pet(...) RULE_RECORD(petstore_add_pet, __VA_ARGS__)
#define petstore_update_pet(...) RULE_RECORD(petstore_update_pet, __VA_ARGS__)
#define petstore_get_pet(...) RULE_RECORD(petstore_get_pet, __VA_ARGS__)
#define petstore_list_pets(...) RULE_RECORD(petstore_list_pets, __VA_ARGS__)
#define petstore_remove_pet(...) RULE_RECORD(petstore_remove_pet, __VA_ARGS__)
#define petstore_add_to_cart(...) RULE_RECORD(petstore_add_to_cart, __VA_ARGS__)
#define petstore_remove_from_cart(...)                                         \
    RULE_RECORD(petstore_remove_from_cart, __VA_ARGS__)
#define petstore_get_cart(...) RULE_RECORD(petstore_get_cart, __VA_ARGS__)
#define petstore_checkout(...) RULE_RECORD(petstore_checkout, __VA_ARGS__)
#define petstore_list_orders(...) RULE_RECORD(petstore_list_orders, __VA_ARGS__)

/* Return the call for `who`. On first use, a customer registers and logs in,
 * and STAFF logs in. For STAFF, skips the rule without --staff-file. */
struct rpcrt_call *shopping_as(struct shopping *c, enum shopping_who who);

#define petstore_list_customer_orders(...)                                     \
    RULE_RECORD(petstore_list_customer_orders, __VA_ARGS__)
#define petstore_get_picture(...) RULE_RECORD(petstore_get_picture, __VA_ARGS__)
#define petstore_set_picture(...) RULE_RECORD(petstore_set_picture, __VA_ARGS__)
#define petstore_change_password(...)                                          \
    RULE_RECORD(petstore_change_password, __VA_ARGS__)

/* Get the staff user's name and password from --staff-file. Skips the rule if
 * they weren't supplied. */
void shopping_staff(const char **ret_name, const char **ret_password);

/* Check that each of the `n` callers can call exactly the pet shop methods that
 * its role allows. */
void shopping_access_check(const struct access_caller *callers, size_t n);

/* Expect a call to succeed, or with expect_rejected() to fail with `code` and
 * `reason`. */
#define expect_done(expression) expect_call(RPCRT_OK, expression)
#define expect_rejected(code, reason, expression)                              \
    expect_error(code, "petstore.v1", reason, expression)

/* Expect `c->order` to be in the state `which`, such as PAID. expect_status()
 * checks the status of pet `id` instead, such as SOLD. Both need `c` in
 * scope. */
#define expect_order(which)                                                    \
    expect_enum(petstore__v1__order_state, c->order.state,                     \
                PETSTORE__V1__ORDER_STATE__##which)
#define expect_status(id, which)                                               \
    expect_enum(petstore__v1__pet_status, shopping_status(c, id),              \
                PETSTORE__V1__PET_STATUS__##which)

/* Skip the rule if `code` is UNIMPLEMENTED. Use this for optional methods,
 * which a shop may lack. */
void shopping_need(enum rpcrt_code code);

/* Return the ErrorInfo metadata entry `name` from the last call by `who`, or ""
 * if there is none. The string is valid until the next use of this function. */
const char *shopping_entry(struct shopping *c, enum shopping_who who,
                           const char *name);

/* -- test data ------------------------------------------------------------- */

/* Return a name that is unique to this run of the rule: the random prefix, a
 * dot and the formatted text. */
const char *shopping_name(struct shopping *c, const char *format, ...)
    RPCRT_PRINTF(2, 3);

/* Add a pet, with the rule's prefix as its species. Returns its id, which is
 * shopping_name() of `name`. */
const char *shopping_pet(struct shopping *c, const char *name, int64_t price);

/* Issue and return a new card. Skips the rule without --payment-target. */
struct test_card shopping_card(struct shopping *c, int64_t minor,
                               const char *currency);

/* Like shopping_card(), in EUR and with a number that begins with `begin`. */
struct test_card shopping_card_from(struct shopping *c, const char *begin,
                                    int64_t minor);

/* Return the available balance of `card`, in minor units. */
int64_t shopping_card_left(struct shopping *c, const struct test_card *card);

/* Expect `card` to have `left`, with nothing held: what was paid is captured.
 * `hint` is a question for the report, or NULL. */
void shopping_expect_card(struct shopping *c, const struct test_card *card,
                          int64_t left, const char *hint);

/* Wait up to about 10 seconds for `pet` to become available, since an order may
 * release its pets after a delay. Break the rule if it doesn't. */
void shopping_expect_free(struct shopping *c, const char *pet);

/* Add a new pet, and buy it as `who` with `card`. Returns the pet's id, which
 * is also the Checkout's idempotency key. `c->order` has the order. */
const char *shopping_bought(struct shopping *c, enum shopping_who who,
                            const char *name, const struct test_card *card);

/* Add a new pet, and order it as `who` with a card that has insufficient funds.
 * Returns the pet's id, which is also the Checkout's idempotency key.
 * `c->order` has the declined order. */
const char *shopping_declined(struct shopping *c, enum shopping_who who,
                              const char *name);

/* -- calls ----------------------------------------------------------------- */

enum rpcrt_code shopping_register(struct shopping *c, const char *user,
                                  const char *password);

/* Call Login, and return the status. On success, `*ret_token` is the session
 * token, valid until the rule ends. `ret_token` may be NULL. */
enum rpcrt_code shopping_login(struct shopping *c, const char *user,
                               const char *password, const char **ret_token);

/* Initialise `*ret_pet` as a valid pet that costs 1000 EUR cents. Its price
 * points to `ret_price`. */
void shopping_pet_init(struct shopping *c, const char *id,
                       Petstore__V1__Pet *ret_pet,
                       Petstore__V1__Money *ret_price);
enum rpcrt_code shopping_add(struct shopping *c, enum shopping_who who,
                             Petstore__V1__Pet *pet);
enum rpcrt_code shopping_remove(struct shopping *c, enum shopping_who who,
                                const char *id);

/* Return the status of pet `id`, or PET_STATUS_UNSPECIFIED if there is no such
 * pet. */
Petstore__V1__PetStatus shopping_status(struct shopping *c, const char *id);

enum rpcrt_code shopping_put(struct shopping *c, enum shopping_who who,
                             const char *id);

enum rpcrt_code shopping_take_out(struct shopping *c, enum shopping_who who,
                                  const char *id);

/* Return the ids of the pets in the cart of `who`, without the prefix, as "a
 * b". Stores the cart's total in `*ret_total`. */
const char *shopping_cart(struct shopping *c, enum shopping_who who,
                          int64_t *ret_total);

/* Call Checkout, and return the status. `order_id` may be NULL, and a `total`
 * of 0 is left out of the request. On success, `c->order` has the order. */
enum rpcrt_code shopping_checkout(struct shopping *c, enum shopping_who who,
                                  const char *key, const struct test_card *card,
                                  const char *order_id, int64_t total);
enum rpcrt_code shopping_order(struct shopping *c, enum shopping_who who,
                               const char *id);
enum rpcrt_code shopping_cancel(struct shopping *c, enum shopping_who who,
                                const char *id);

/* Get or cancel any customer's order with the staff-only methods, and return
 * the status. On success, `c->order` has the order. */
enum rpcrt_code shopping_customer_order(struct shopping *c,
                                        enum shopping_who who, const char *id);
enum rpcrt_code shopping_customer_cancel(struct shopping *c,
                                         enum shopping_who who, const char *id);

#endif
