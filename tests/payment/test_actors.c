/*
 * Cards and merchants' accounts as actors, on two servers that share them.
 */
#include "tests/payment/till.h"

#include "payment/expiry.h"

#include <pthread.h>
#include <stdio.h>

#define CUSTOMERS 64u

static struct till till;

static void
actors_begin(void)
{
    till_open_model(&till, NULL, true);
    till_server_start(&till, 1);
    till_issue_rich(&till);
}

static void
actors_end(void)
{
    till_close(&till);
}

TestSuite(actors, .init = actors_begin, .fini = actors_end, .timeout = 60);

struct customer {
    pthread_t thread;
    struct rpcrt_call *call;
    unsigned number;
    unsigned n_paid;
    bool well; /* what was refused, was refused for want of money */
};

/* Spend 300 three times. */
static void *
spend(void *arg)
{
    struct customer *self = arg;
    char id[TILL_ID_SIZE];
    char key[32];
    unsigned i;

    for (i = 0; i < 3 && self->well; i++) {
        enum rpcrt_code code;

        (void)snprintf(key, sizeof(key), "a %u.%u", self->number, i);
        code = till_authorize(self->call, key, TILL_NUMBER, 300, id);
        self->well = code == RPCRT_OK || code == RPCRT_FAILED_PRECONDITION;
        if (code == RPCRT_OK) {
            key[0] = 'c';
            self->well = till_capture(self->call, key, id, 0) == RPCRT_OK;
            self->n_paid++;
        }
    }
    return NULL;
}

Test(actors, never_let_customers_spend_more_than_a_card_has)
{
    static struct customer customers[CUSTOMERS];
    unsigned n_paid = 0;
    unsigned i;

    for (i = 0; i < CUSTOMERS; i++) {
        customers[i] = (struct customer){
            .number = i, .well = true, .call = till_call(&till, i % 2, "red")};
        cr_assert_eq(
            pthread_create(&customers[i].thread, NULL, spend, &customers[i]),
            0);
    }
    for (i = 0; i < CUSTOMERS; i++) {
        cr_assert_eq(pthread_join(customers[i].thread, NULL), 0);
        cr_expect(customers[i].well, "%s",
                  rpcrt_call_message(customers[i].call));
        n_paid += customers[i].n_paid;
        rpcrt_call_free(customers[i].call);
    }
    cr_expect_eq(n_paid, 10000 / 300);
    cr_expect_eq(till_card(&till, TILL_NUMBER).posted, 10000 % 300);
    cr_expect_eq(till_card(&till, TILL_NUMBER).held, 0);
    cr_expect_eq(till_merchant(&till, "red").posted, 10000 - 10000 % 300);
    till_check_books(&till);
}

/* Makes the same call as others, at the same time. */
struct issuer {
    pthread_t thread;
    struct rpcrt_call *call;
    enum rpcrt_code code;
};

static void *
issue(void *arg)
{
    struct issuer *self = arg;

    self->code = till_issue(self->call, "poor", TILL_POOR_NUMBER, 10);
    return NULL;
}

Test(actors, answer_repeats_of_one_call_alike)
{
    struct issuer issuers[8];
    size_t i;

    for (i = 0; i < 8; i++) {
        issuers[i].call = till_call(&till, i % 2, "operator");
        cr_assert_eq(
            pthread_create(&issuers[i].thread, NULL, issue, &issuers[i]), 0);
    }
    for (i = 0; i < 8; i++) {
        cr_assert_eq(pthread_join(issuers[i].thread, NULL), 0);
        till_expect(issuers[i].call, issuers[i].code, RPCRT_OK, "");
        rpcrt_call_free(issuers[i].call);
    }
    cr_expect_eq(till_card(&till, TILL_POOR_NUMBER).posted, 10);
    till_check_books(&till);
}

Test(actors, end_authorizations_in_time)
{
    char id[TILL_ID_SIZE];

    CALL_OF(call, till_call(&till, 0, "red"));
    till_expect(call, till_authorize(call, "a", TILL_NUMBER, 700, id), RPCRT_OK,
                "");
    atomic_fetch_add(&till.now_ms, 1000);
    while (pay_expiry_round(&till.servers[1].service)) {
    }
    cr_expect_eq(till_card(&till, TILL_NUMBER).held, 0);
    cr_expect_eq(till_state(&till, id), PAYMENT__V1__STATE__EXPIRED);
    till_expect(call, till_capture(call, "c", id, 0), RPCRT_FAILED_PRECONDITION,
                "PAYMENT_EXPIRED");
    till_check_books(&till);
}

/* The second secret makes the keys of new cards, and so of their actors. */
Test(actors, stay_known_when_the_secret_changes)
{
    struct rpcrt_call *call;
    char id[TILL_ID_SIZE];

    till_server_stop(&till, 0);
    till_server_stop(&till, 1);
    till_secrets_write(
        &till,
        "two ffeeddccbbaa99887766554433221100ffeeddccbbaa99887766554433221100\n"
        "one 000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"
        "\n");
    till_server_start(&till, 0);
    call = till_call(&till, 0, "operator");
    till_expect(call, till_issue(call, "poor", TILL_POOR_NUMBER, 10), RPCRT_OK,
                "");
    rpcrt_call_free(call);
    call = till_call(&till, 0, "red");
    till_expect(call, till_authorize(call, "a", TILL_NUMBER, 700, id), RPCRT_OK,
                "");
    till_expect(call, till_capture(call, "c", id, 600), RPCRT_OK, "");
    till_expect(call, till_refund(call, "r", id, 50), RPCRT_OK, "");
    till_expect(call, till_authorize(call, "b", TILL_POOR_NUMBER, 10, NULL),
                RPCRT_OK, "");
    rpcrt_call_free(call);
    cr_expect_eq(till_card(&till, TILL_NUMBER).posted, 10000 - 550);
    cr_expect_eq(till_merchant(&till, "red").posted, 550);
    till_check_books(&till);
}
