/*
 * Checkout, as customers call it.
 */
#include "common/ids.h"
#include "tests/petstore/customer.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define AVAILABLE PETSTORE__V1__PET_STATUS__AVAILABLE
#define RESERVED PETSTORE__V1__PET_STATUS__RESERVED
#define SOLD PETSTORE__V1__PET_STATUS__SOLD

static const struct fake_script lost_call = {FAKE_LOSE_CALL, RPCRT_OK, ""};
static const struct fake_script lost_answer = {FAKE_LOSE_ANSWER, RPCRT_OK, ""};
static const struct fake_script hanging = {FAKE_HANG, RPCRT_OK, ""};

/* A checkout whose deadline passes while a method of the payment service hangs. False:
 * it passed before that method was called, so the test needs a longer one. */
static bool
run_out_of_time(struct customer *c, uint32_t ms, enum fake_method method,
                const char *key, const char *order_id)
{
    struct fake_payment *fake = &c->w->fake;
    unsigned n_calls = fake_calls(fake, method);
    struct rpcrt_server_stats stats;
    enum rpcrt_code code;

    cr_assert_lt(ms, WORLD_TIMEOUT_MS / 2);
    for (unsigned i = 0; i < FAKE_SCRIPTS_MAX; i++) {
        fake_then(fake, method, hanging);
    }
    rpcrt_call_set_timeout(c->call, ms);
    code = customer_checkout(c, key, FAKE_CARD, order_id);
    rpcrt_call_set_timeout(c->call, WORLD_TIMEOUT_MS);
    if (fake_calls(fake, method) == n_calls) {
        return false;
    }
    expect_checkout(c, RPCRT_DEADLINE_EXCEEDED, "", code);
    do { /* the shop's handler ends a little later */
        (void)poll(NULL, 0, 1);
        rpcrt_server_get_stats(c->w->shop_server, &stats);
    } while (stats.calls_running > 0);
    fake_clear(fake);
    return true;
}

/* Open a shop in which that has happened to the checkout "k1". */
static void
open_out_of_time(struct world *w, struct customer *c, enum fake_method method)
{
    customer_shop_open(w, c);
    for (uint32_t ms = 200; !run_out_of_time(c, ms, method, "k1", NULL);
         ms *= 2) {
        customer_shop_close(w, c);
        customer_shop_open(w, c);
    }
}

#define SHOP_OUT_OF_TIME(w, c, method)                                         \
    CLOSED_BY(world_stop) struct world w;                                      \
    CLOSED_BY(customer_leave) struct customer c;                               \
    open_out_of_time(&w, &c, method)

/* -- paying ---------------------------------------------------------------- */

Test(checkout, sells_the_cart_in_few_round_trips, .timeout = 60)
{
    struct common_store_stats before;
    struct common_store_stats after;

    CUSTOMER_SHOP(w, c);
    common_store_get_stats(w.shop.store, &before);
    expect_checkout(&c, RPCRT_OK, "",
                    customer_checkout(&c, "k1", FAKE_CARD, NULL));
    common_store_get_stats(w.shop.store, &after);
    cr_expect_eq(c.state, ORDER_STATE(PAID));
    cr_expect_eq(world_pet_status(&w, 0), SOLD);
    cr_expect_eq(world_pet_status(&w, 1), SOLD);
    cr_expect_eq(world_pet_status(&w, 2), AVAILABLE);
    cr_expect_leq(after.requests - before.requests, 7);
    world_audit(&w, true);
    /* The cart is empty now. */
    expect_checkout(&c, RPCRT_FAILED_PRECONDITION, "CART_EMPTY",
                    customer_checkout(&c, "k2", FAKE_CARD, NULL));
}

/* The shop has cached an empty cart, which is filled elsewhere. The rejection
 * that the cache suggests leaves no warning in the log. */
Test(checkout, logs_nothing_of_an_outdated_cart, .timeout = 60)
{
    CUSTOMER_SHOP(w, c);
    expect_checkout(&c, RPCRT_OK, "",
                    customer_checkout(&c, "k1", FAKE_CARD, NULL));
    world_cart(&w, "anna", 5, 1);
    expect_checkout(&c, RPCRT_OK, "",
                    customer_checkout(&c, "k2", FAKE_CARD, NULL));
    cr_expect_eq(atomic_load(&w.n_warnings), 0);
}

Test(checkout, sells_a_full_cart, .timeout = 60)
{
    char names[SHOP_CART_MAX + 1][8];
    const char *ids[SHOP_CART_MAX + 1];

    CUSTOMER_SHOP(w, c);
    world_pets(&w, 20, SHOP_CART_MAX);
    world_cart(&w, "anna", 20, SHOP_CART_MAX);
    for (unsigned i = 0; i <= SHOP_CART_MAX; i++) {
        (void)snprintf(names[i], sizeof(names[i]), "p%u", 20 + i);
        ids[i] = names[i];
    }
    c.pet_ids = ids;
    c.n_pet_ids = SHOP_CART_MAX + 1;
    expect_checkout(&c, RPCRT_INVALID_ARGUMENT, "",
                    customer_checkout(&c, "k1", FAKE_CARD, NULL));
    c.n_pet_ids = SHOP_CART_MAX;
    expect_checkout(&c, RPCRT_OK, "",
                    customer_checkout(&c, "k1", FAKE_CARD, NULL));
    cr_expect_eq(world_pet_status(&w, 35), SOLD);
    world_audit(&w, true);
    expect_checkout(&c, RPCRT_OK, "", customer_cancel(&c, c.order_id));
    cr_expect_eq(world_pet_status(&w, 35), AVAILABLE);
    world_audit(&w, true);
}

Test(checkout, is_done_once_for_a_key, .timeout = 60)
{
    char id[33];

    CUSTOMER_SHOP(w, c);
    expect_checkout(&c, RPCRT_OK, "",
                    customer_checkout(&c, "k1", FAKE_CARD, NULL));
    memcpy(id, c.order_id, sizeof(id));
    world_cart(&w, "anna", 5, 1);
    expect_checkout(&c, RPCRT_OK, "",
                    customer_checkout(&c, "k1", FAKE_CARD, NULL));
    cr_expect_str_eq(c.order_id, id);
    cr_expect_eq(c.state, ORDER_STATE(PAID));
    cr_expect_eq(world_pet_status(&w, 5), AVAILABLE);
    expect_checkout(&c, RPCRT_ALREADY_EXISTS, "IDEMPOTENCY_KEY_REUSED",
                    customer_checkout(&c, "k1", FAKE_CARD, id));
    cr_expect_eq(fake_calls(&w.fake, FAKE_AUTHORIZE), 1);
    world_audit(&w, true);
}

Test(checkout, asks_for_one_total_under_a_key, .timeout = 60)
{
    Petstore__V1__Money total = PETSTORE__V1__MONEY__INIT;

    CUSTOMER_SHOP(w, c);
    c.total = &total;
    total.minor = 2 * WORLD_PRICE + 1;
    total.currency = "EUR";
    expect_checkout(&c, RPCRT_FAILED_PRECONDITION, "TOTAL_CHANGED",
                    customer_checkout(&c, "k1", FAKE_CARD, NULL));
    total.minor--;
    total.currency = "USD";
    expect_checkout(&c, RPCRT_FAILED_PRECONDITION, "TOTAL_CHANGED",
                    customer_checkout(&c, "k1", FAKE_CARD, NULL));
    total.currency = "EUR";
    expect_checkout(&c, RPCRT_OK, "",
                    customer_checkout(&c, "k1", FAKE_CARD, NULL));
    expect_checkout(&c, RPCRT_OK, "",
                    customer_checkout(&c, "k1", FAKE_CARD, NULL));
    total.currency = "USD";
    expect_checkout(&c, RPCRT_ALREADY_EXISTS, "IDEMPOTENCY_KEY_REUSED",
                    customer_checkout(&c, "k1", FAKE_CARD, NULL));
    c.total = NULL;
    expect_checkout(&c, RPCRT_ALREADY_EXISTS, "IDEMPOTENCY_KEY_REUSED",
                    customer_checkout(&c, "k1", FAKE_CARD, NULL));
}

/* -- a payment service that is away ---------------------------------------- */

/* Wait until the shop has noticed: a call on the old connection may have run. */
static void
payment_leave(struct world *w)
{
    struct rpcrt_channel *channel = shop_payment_channel(w->shop.payment);
    struct rpcrt_endpoint_stats endpoint;
    struct rpcrt_channel_stats stats;

    rpcrt_server_free(w->pay_server);
    w->pay_server = NULL;
    while (rpcrt_channel_get_stats(channel, &stats, &endpoint, 1) == 1 &&
           endpoint.state == RPCRT_ENDPOINT_READY) {
        (void)poll(NULL, 0, 1);
    }
}

/* Nobody can have been charged, so nobody has to wait until that is known. */
Test(checkout, gives_pets_back_if_payment_was_never_reached, .timeout = 60)
{
    unsigned i;

    CUSTOMER_SHOP(w, c);
    payment_leave(&w);
    for (i = 0; i < 2; i++) {
        expect_checkout(&c, RPCRT_FAILED_PRECONDITION, "PAYMENT_NOT_POSSIBLE",
                        customer_checkout(&c, "k1", FAKE_CARD, NULL));
        cr_expect_eq(world_pet_status(&w, 0), AVAILABLE);
        cr_expect_eq(world_n_open(&w), 0);
    }
    world_audit(&w, true);
}

/* There is time left to say so, however short the deadline. A busy machine may need a
 * longer one. */
Test(checkout, gives_pets_back_in_time, .timeout = 60)
{
    unsigned n_told = 0;

    for (uint32_t ms = 1000; n_told < 4; ms *= 2) {
        cr_assert_lt(ms, 3000, "only %u of 4 were told", n_told);
        for (n_told = 0; n_told < 4; n_told++) {
            CUSTOMER_SHOP(w, c);
            w.shop.options.rescue_after_ms = 60000;
            payment_leave(&w);
            rpcrt_call_set_timeout(c.call, ms);
            if (customer_checkout(&c, "k1", FAKE_CARD, NULL) !=
                RPCRT_FAILED_PRECONDITION) {
                break;
            }
        }
    }
}

/* A repeat of the call may have reached it on another way. */
Test(checkout, keeps_pets_if_another_call_may_have_reached_payment,
     .timeout = 60)
{
    WORLD(w);
    world_pets(&w, 0, 1);
    SAGA(first, &w, w.shop.store, true);
    SAGA(second, &w, w.shop.store, true);
    world_order(&first, 0, 1);
    cr_assert_eq(shop_saga_load(&second, shop_saga_order(&first)->id),
                 RPCRT_OK);
    cr_assert_eq(shop_saga_step(&second), RPCRT_OK);
    payment_leave(&w);
    cr_expect_eq(shop_saga_step(&first), RPCRT_ABORTED);
    cr_assert_eq(shop_saga_load(&first, shop_saga_order(&second)->id),
                 RPCRT_OK);
    cr_expect_eq(shop_saga_step(&first), RPCRT_UNAVAILABLE);
    cr_expect_eq(world_pet_status(&w, 0), RESERVED);
}

/* -- keys ------------------------------------------------------------------ */

/* The key of one customer means nothing for another. */
Test(checkout, keys_are_the_customers_own, .timeout = 60)
{
    CUSTOMER_SHOP(w, c);
    CUSTOMER(other, &w, "bert");
    world_cart(&w, "bert", 4, 1);
    expect_checkout(&c, RPCRT_OK, "",
                    customer_checkout(&c, "k1", FAKE_CARD, NULL));
    expect_checkout(&other, RPCRT_OK, "",
                    customer_checkout(&other, "k1", FAKE_CARD, NULL));
    cr_expect_str_neq(c.order_id, other.order_id);
    world_audit(&w, true);
}

Test(checkout, refuses_a_pet_that_is_gone_and_names_it, .timeout = 60)
{
    CUSTOMER_SHOP(w, c);
    CUSTOMER(other, &w, "bert");
    world_cart(&w, "bert", 1, 1);
    expect_checkout(&other, RPCRT_OK, "",
                    customer_checkout(&other, "k1", FAKE_CARD, NULL));
    expect_checkout(&c, RPCRT_FAILED_PRECONDITION, "PET_NOT_AVAILABLE",
                    customer_checkout(&c, "k1", FAKE_CARD, NULL));
    cr_expect_str_eq(c.pet_id, "p1");
    cr_expect_eq(world_pet_status(&w, 0), AVAILABLE);
    cr_expect_eq(fake_calls(&w.fake, FAKE_AUTHORIZE), 1);
    world_audit(&w, true);
}

/* -- declined -------------------------------------------------------------- */

Test(checkout, takes_another_card_for_a_declined_order, .timeout = 60)
{
    char id[33];

    CUSTOMER_SHOP(w, c);
    expect_checkout(&c, RPCRT_FAILED_PRECONDITION, "INSUFFICIENT_FUNDS",
                    customer_checkout(&c, "k1", FAKE_CARD_POOR, NULL));
    memcpy(id, c.order_id, sizeof(id));
    cr_expect_eq(world_order_state(&w, id), ORDER_STATE(DECLINED));
    cr_expect_eq(world_pet_status(&w, 0), RESERVED);
    world_audit(&w, false);
    expect_checkout(&c, RPCRT_OK, "",
                    customer_checkout(&c, "k2", FAKE_CARD, id));
    cr_expect_str_eq(c.order_id, id);
    cr_expect_eq(c.state, ORDER_STATE(PAID));
    world_audit(&w, true);
    /* Each key is answered as it was. */
    expect_checkout(&c, RPCRT_FAILED_PRECONDITION, "INSUFFICIENT_FUNDS",
                    customer_checkout(&c, "k1", FAKE_CARD_POOR, NULL));
    cr_expect_str_eq(c.order_id, id);
    expect_checkout(&c, RPCRT_OK, "",
                    customer_checkout(&c, "k2", FAKE_CARD, id));
    expect_checkout(&c, RPCRT_FAILED_PRECONDITION, "ORDER_NOT_DECLINED",
                    customer_checkout(&c, "k3", FAKE_CARD, id));
}

/* Nobody keeps pets for ever with cards that are no good. */
Test(checkout, with_many_bad_cards_does_not_keep_pets_longer, .timeout = 60)
{
    int64_t half_ms;
    char id[33];

    CUSTOMER_SHOP(w, c);
    half_ms = w.shop.options.pay_within_ms / 2;
    expect_checkout(&c, RPCRT_FAILED_PRECONDITION, "INSUFFICIENT_FUNDS",
                    customer_checkout(&c, "k1", FAKE_CARD_POOR, NULL));
    memcpy(id, c.order_id, sizeof(id));
    world_pass(half_ms);
    expect_checkout(&c, RPCRT_FAILED_PRECONDITION, "INSUFFICIENT_FUNDS",
                    customer_checkout(&c, "k2", FAKE_CARD_POOR, id));
    world_pass(half_ms);
    expect_checkout(&c, RPCRT_FAILED_PRECONDITION, "ORDER_NOT_DECLINED",
                    customer_checkout(&c, "k3", FAKE_CARD, id));
    world_rescue(&w);
    cr_expect_eq(world_order_state(&w, id), ORDER_STATE(CANCELLED));
    world_audit(&w, true);
}

Test(checkout, of_an_old_key_leaves_the_next_card_alone, .timeout = 60)
{
    unsigned n_calls;
    char id[33];

    CUSTOMER_SHOP(w, c);
    for (uint32_t ms = 200;; ms *= 2) {
        expect_checkout(&c, RPCRT_FAILED_PRECONDITION, "INSUFFICIENT_FUNDS",
                        customer_checkout(&c, "k1", FAKE_CARD_POOR, NULL));
        memcpy(id, c.order_id, sizeof(id));
        if (run_out_of_time(&c, ms, FAKE_AUTHORIZE, "k2", id)) {
            break;
        }
        customer_shop_close(&w, &c);
        customer_shop_open(&w, &c);
    }
    n_calls = fake_calls(&w.fake, FAKE_AUTHORIZE);
    expect_checkout(&c, RPCRT_FAILED_PRECONDITION, "INSUFFICIENT_FUNDS",
                    customer_checkout(&c, "k1", FAKE_CARD_POOR, NULL));
    cr_expect_eq(fake_calls(&w.fake, FAKE_AUTHORIZE), n_calls);
    expect_checkout(&c, RPCRT_OK, "",
                    customer_checkout(&c, "k2", FAKE_CARD, id));
    world_audit(&w, true);
}

Test(checkout, of_an_order_whose_time_is_over_is_refused, .timeout = 60)
{
    char id[33];

    CUSTOMER_SHOP(w, c);
    expect_checkout(&c, RPCRT_FAILED_PRECONDITION, "INSUFFICIENT_FUNDS",
                    customer_checkout(&c, "k1", FAKE_CARD_POOR, NULL));
    memcpy(id, c.order_id, sizeof(id));
    world_pass(w.shop.options.pay_within_ms);
    world_rescue(&w);
    cr_expect_eq(world_order_state(&w, id), ORDER_STATE(CANCELLED));
    cr_expect_eq(world_pet_status(&w, 0), AVAILABLE);
    expect_checkout(&c, RPCRT_FAILED_PRECONDITION, "ORDER_NOT_DECLINED",
                    customer_checkout(&c, "k2", FAKE_CARD, id));
    expect_checkout(&c, RPCRT_FAILED_PRECONDITION, "INSUFFICIENT_FUNDS",
                    customer_checkout(&c, "k1", FAKE_CARD_POOR, NULL));
    world_audit(&w, true);
}

Test(checkout, of_somebody_elses_order_finds_none, .timeout = 60)
{
    CUSTOMER_SHOP(w, c);
    CUSTOMER(other, &w, "bert");
    expect_checkout(&c, RPCRT_FAILED_PRECONDITION, "INSUFFICIENT_FUNDS",
                    customer_checkout(&c, "k1", FAKE_CARD_POOR, NULL));
    expect_checkout(&other, RPCRT_NOT_FOUND, "ORDER_UNKNOWN",
                    customer_checkout(&other, "k1", FAKE_CARD, c.order_id));
    expect_checkout(&other, RPCRT_NOT_FOUND, "ORDER_UNKNOWN",
                    customer_cancel(&other, c.order_id));
    expect_checkout(&other, RPCRT_NOT_FOUND, "ORDER_UNKNOWN",
                    customer_checkout(&other, "k1", FAKE_CARD, "../shop"));
}

/* -- answers that are lost ------------------------------------------------- */

Test(checkout, goes_on_through_lost_calls_and_answers, .timeout = 60)
{
    CUSTOMER_SHOP(w, c);
    fake_then(&w.fake, FAKE_AUTHORIZE, lost_call);
    fake_then(&w.fake, FAKE_AUTHORIZE, lost_answer);
    fake_then(&w.fake, FAKE_CAPTURE, hanging);
    fake_then(&w.fake, FAKE_CAPTURE, lost_answer);
    expect_checkout(&c, RPCRT_OK, "",
                    customer_checkout(&c, "k1", FAKE_CARD, NULL));
    cr_expect_eq(fake_calls(&w.fake, FAKE_AUTHORIZE), 3);
    cr_expect_eq(fake_calls(&w.fake, FAKE_CAPTURE), 3);
    world_audit(&w, true);
}

Test(checkout, that_ran_out_of_time_is_finished_by_its_repeat, .timeout = 60)
{
    char id[33];

    SHOP_OUT_OF_TIME(w, c, FAKE_CAPTURE);
    world_order_id(&w, id);
    cr_expect_eq(world_order_state(&w, id), ORDER_STATE(CAPTURING));
    expect_checkout(&c, RPCRT_OK, "",
                    customer_checkout(&c, "k1", FAKE_CARD, NULL));
    cr_expect_str_eq(c.order_id, id);
    world_audit(&w, true);
}

Test(checkout, that_ran_out_of_time_before_a_hold_is_cancelled, .timeout = 60)
{
    SHOP_OUT_OF_TIME(w, c, FAKE_AUTHORIZE);
    world_rescue(&w);
    world_audit(&w, true);
    cr_expect_eq(world_pet_status(&w, 0), AVAILABLE);
    expect_checkout(&c, RPCRT_ABORTED, "ORDER_CANCELLED",
                    customer_checkout(&c, "k1", FAKE_CARD, NULL));
    world_order_id(&w, c.order_id);
    cr_expect_eq(world_order_state(&w, c.order_id), ORDER_STATE(CANCELLED));
}

/* A payment service that is away for longer than a call without a deadline
 * waits: nothing is decided. */
Test(checkout, without_a_deadline_ends_in_unavailable, .timeout = 60)
{
    unsigned i;

    CUSTOMER_SHOP(w, c);
    for (i = 0; i < FAKE_SCRIPTS_MAX; i++) {
        fake_then(&w.fake, FAKE_AUTHORIZE, hanging);
    }
    rpcrt_call_set_timeout(c.call, 0);
    expect_checkout(&c, RPCRT_UNAVAILABLE, "",
                    customer_checkout(&c, "k1", FAKE_CARD, NULL));
    cr_expect_eq(world_n_open(&w), 1);
    cr_expect_gt(fake_calls(&w.fake, FAKE_AUTHORIZE), 1);
    world_audit(&w, false);
}

Test(checkout, refused_for_good_is_cancelled, .timeout = 60)
{
    struct fake_script voided = {FAKE_REFUSE, RPCRT_FAILED_PRECONDITION,
                                 "PAYMENT_EXPIRED"};

    CUSTOMER_SHOP(w, c);
    fake_then(&w.fake, FAKE_CAPTURE, voided);
    expect_checkout(&c, RPCRT_ABORTED, "ORDER_CANCELLED",
                    customer_checkout(&c, "k1", FAKE_CARD, NULL));
    cr_expect_eq(world_order_state(&w, c.order_id), ORDER_STATE(CANCELLED));
    cr_expect_eq(fake_calls(&w.fake, FAKE_VOID), 1);
    world_audit(&w, true);
}

/* A shop with a wrong token: customers are told at once, the log names the flag,
 * and the pets are free when that is mended. */
Test(checkout, ends_at_once_if_the_shop_is_not_accepted, .timeout = 60)
{
    static const struct fake_script unknown = {FAKE_REFUSE,
                                               RPCRT_UNAUTHENTICATED, ""};
    struct common_log log = {.program = "petstored", .level = RPCRT_LOG_INFO};
    int64_t began = common_monotonic_ms();
    FILE *file = tmpfile();
    char text[4096] = "";
    struct customer c;
    struct world w;

    cr_assert_not_null(file);
    log.fd = fileno(file);
    customer_shop_open(&w, &c);
    w.shop.log = &log;
    fake_then(&w.fake, FAKE_AUTHORIZE, unknown);
    fake_then(&w.fake, FAKE_VOID, unknown);
    fake_then(&w.fake, FAKE_VOID, unknown);
    expect_checkout(&c, RPCRT_FAILED_PRECONDITION, "PAYMENT_NOT_POSSIBLE",
                    customer_checkout(&c, "k1", FAKE_CARD, NULL));
    expect_checkout(&c, RPCRT_FAILED_PRECONDITION, "PAYMENT_NOT_POSSIBLE",
                    customer_checkout(&c, "k1", FAKE_CARD, NULL));
    cr_expect_lt(common_monotonic_ms() - began, WORLD_TIMEOUT_MS / 2);
    cr_expect_gt(pread(log.fd, text, sizeof(text) - 1, 0), 0);
    cr_expect_not_null(strstr(text, "level=error program=petstored "
                                    "msg=\"order "));
    cr_expect_not_null(strstr(text, "--payment-token-file"), "%s", text);
    w.shop.log = NULL;
    world_rescue(&w);
    cr_expect_eq(world_pet_status(&w, 0), AVAILABLE);
    world_audit(&w, true);
    customer_shop_close(&w, &c);
    (void)fclose(file);
}

/* A payment service that hangs leaves threads for those who look around. */
Test(checkout, is_refused_above_a_limit, .timeout = 60)
{
    unsigned i;

    CUSTOMER_SHOP(w, c);
    for (i = 0; i < SHOP_PAYMENT_SLOTS; i++) {
        cr_assert(shop_payment_enter(w.shop.payment));
    }
    expect_checkout(&c, RPCRT_RESOURCE_EXHAUSTED, "",
                    customer_checkout(&c, "k1", FAKE_CARD, NULL));
    shop_payment_leave(w.shop.payment);
    expect_checkout(&c, RPCRT_OK, "",
                    customer_checkout(&c, "k1", FAKE_CARD, NULL));
    shop_payment_leave(w.shop.payment);
    expect_checkout(&c, RPCRT_OK, "", customer_cancel(&c, c.order_id));
    cr_assert(shop_payment_enter(w.shop.payment));
    cr_assert(shop_payment_enter(w.shop.payment));
    expect_checkout(&c, RPCRT_RESOURCE_EXHAUSTED, "",
                    customer_cancel(&c, c.order_id));
}

/* Also on a busy machine, given enough time. */
Test(checkout, says_in_time_that_the_payment_service_is_silent, .timeout = 60)
{
    bool told = false;
    uint32_t ms;
    size_t i;

    for (ms = 400; !told; ms *= 2) {
        CUSTOMER_SHOP(w, c);
        for (i = 0; i < FAKE_SCRIPTS_MAX; i++) {
            fake_then(&w.fake, FAKE_AUTHORIZE, hanging);
        }
        rpcrt_call_set_timeout(c.call, ms);
        told = customer_checkout(&c, "k1", FAKE_CARD, NULL) ==
                   RPCRT_DEADLINE_EXCEEDED &&
               c.reason[0] == '\0' &&
               strstr(rpcrt_call_message(c.call),
                      "no answer from the payment service") != NULL;
        cr_assert(told || 2 * ms < 5000, "%s", rpcrt_call_message(c.call));
    }
}

struct stopping {
    struct shop_payment *payment;
    pthread_t thread;
};

static void *
stop_run(void *arg)
{
    shop_payment_stop(arg);
    return NULL;
}

static void
stop_meanwhile(void *arg, enum fake_method method)
{
    struct stopping *stopping = arg;

    (void)method;
    (void)pthread_create(&stopping->thread, NULL, stop_run, stopping->payment);
}

/* The daemon does not wait for a payment service that hangs. */
Test(checkout, ends_when_the_program_ends, .timeout = 60)
{
    struct stopping stopping;

    CUSTOMER_SHOP(w, c);
    stopping.payment = w.shop.payment;
    fake_hook(&w.fake, stop_meanwhile, &stopping);
    fake_then(&w.fake, FAKE_AUTHORIZE, hanging);
    expect_checkout(&c, RPCRT_UNAVAILABLE, "",
                    customer_checkout(&c, "k1", FAKE_CARD, NULL));
    /* Not by the deadline of the try. */
    cr_expect_not_null(strstr(rpcrt_call_message(c.call), "cancel"), "%s",
                       rpcrt_call_message(c.call));
    (void)pthread_join(stopping.thread, NULL);
    cr_expect_eq(fake_calls(&w.fake, FAKE_AUTHORIZE), 1);
    cr_expect_eq(world_n_open(&w), 1);
}
