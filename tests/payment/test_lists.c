/*
 * Lists: payments page by page, the newest first; accounts as of one moment.
 */
#include "common/ids.h"
#include "tests/payment/till.h"

#include <stdio.h>
#include <string.h>

#define N_PAYMENTS 23u
#define ID "0123456789abcdef0123456789abcdef"

static struct till till;
static struct rpcrt_call *red;
static struct rpcrt_call *boss;

static void
lists_begin(void)
{
    till_open(&till, NULL);
    red = till_call(&till, 0, "red");
    boss = till_call(&till, 0, "operator");
    till_expect(boss, till_issue(boss, "rich", TILL_NUMBER, 10000), RPCRT_OK,
                "");
}

static void
lists_end(void)
{
    rpcrt_call_free(boss);
    rpcrt_call_free(red);
    till_close(&till);
}

TestSuite(lists, .init = lists_begin, .fini = lists_end, .timeout = 60);

static void
payments_make(unsigned n, char ret_ids[][TILL_ID_SIZE])
{
    char key[16];
    unsigned i;

    for (i = 0; i < n; i++) {
        (void)snprintf(key, sizeof(key), "a%u", i);
        till_expect(red, till_authorize(red, key, TILL_NUMBER, 1, ret_ids[i]),
                    RPCRT_OK, "");
        atomic_fetch_add(&till.now_ms, i % 3 == 0 ? 1 : 0);
    }
}

Test(lists, show_every_payment_once_the_newest_first)
{
    Payment__V1__ListPaymentsRequest request =
        PAYMENT__V1__LIST_PAYMENTS_REQUEST__INIT;
    const Payment__V1__ListPaymentsReply *reply;
    char ids[N_PAYMENTS][TILL_ID_SIZE];
    char token[COMMON_ERROR_SIZE * 2] = "";
    unsigned n = 0;
    unsigned n_pages = 0;
    size_t i;

    payments_make(N_PAYMENTS, ids);
    request.page_size = 10;
    do {
        request.page_token = token;
        till_expect(red, payment_list_payments(red, &request, &reply), RPCRT_OK,
                    "");
        for (i = 0; i < reply->n_payments; i++) {
            cr_assert_lt(n, N_PAYMENTS);
            n++;
            cr_expect_str_eq(reply->payments[i]->id, ids[N_PAYMENTS - n]);
            cr_expect_str_eq(reply->payments[i]->card_last4, "1111");
            cr_expect_str_eq(reply->payments[i]->reference, "a purchase");
        }
        n_pages++;
        (void)snprintf(token, sizeof(token), "%s", reply->next_page_token);
    } while (token[0] != '\0');
    cr_expect_eq(n, N_PAYMENTS);
    cr_expect_eq(n_pages, 3);
}

Test(lists, keep_their_order_after_a_clock_was_ahead)
{
    Payment__V1__ListPaymentsRequest request =
        PAYMENT__V1__LIST_PAYMENTS_REQUEST__INIT;
    struct pay_service *service = &till.servers[0].service;
    const Payment__V1__ListPaymentsReply *reply;
    char id[TILL_ID_SIZE];

    till_expect(red, till_authorize(red, "a", TILL_NUMBER, 1, NULL), RPCRT_OK,
                "");
    atomic_fetch_sub(&till.now_ms, 60000);
    memset(&service->payments, 0,
           sizeof(service->payments)); /* another server */
    till_expect(red, till_authorize(red, "b", TILL_NUMBER, 1, id), RPCRT_OK,
                "");
    till_expect(red, payment_list_payments(red, &request, &reply), RPCRT_OK,
                "");
    cr_assert_eq(reply->n_payments, 2);
    cr_expect_str_eq(reply->payments[0]->id, id);
}

Test(lists, take_no_token_of_another_list)
{
    Payment__V1__ListPaymentsRequest request =
        PAYMENT__V1__LIST_PAYMENTS_REQUEST__INIT;
    Payment__V1__ListAccountsRequest accounts =
        PAYMENT__V1__LIST_ACCOUNTS_REQUEST__INIT;
    const Payment__V1__ListPaymentsReply *reply;
    const Payment__V1__ListAccountsReply *accounts_reply;
    char ids[2][TILL_ID_SIZE];
    char token[COMMON_ERROR_SIZE * 2];

    payments_make(2, ids);
    request.page_size = 1;
    till_expect(red, payment_list_payments(red, &request, &reply), RPCRT_OK,
                "");
    (void)snprintf(token, sizeof(token), "%s", reply->next_page_token);
    cr_assert_str_not_empty(token);
    request.page_token = token;
    request.merchant = "blue";
    till_expect(boss, payment_list_payments(boss, &request, &reply),
                RPCRT_INVALID_ARGUMENT, "");
    accounts.page_token = token;
    till_expect(boss, payment_list_accounts(boss, &accounts, &accounts_reply),
                RPCRT_INVALID_ARGUMENT, "");
    request.merchant = "red";
    till_expect(boss, payment_list_payments(boss, &request, &reply), RPCRT_OK,
                "");
    cr_expect_str_eq(reply->payments[0]->id, ids[0]);
    request.page_token = "nonsense";
    till_expect(boss, payment_list_payments(boss, &request, &reply),
                RPCRT_INVALID_ARGUMENT, "");
}

/* A token's checksum has no secret, so a client can make its own. */
Test(lists, take_no_token_that_leads_out_of_the_list)
{
    static const char *const places[] = {
        "", "1", "0 " ID " account/", "1 no-id account/", "1 " ID " of/red/"};
    char token[COMMON_PAGE_TOKEN_SIZE];
    Payment__V1__ListPaymentsRequest of_payments =
        PAYMENT__V1__LIST_PAYMENTS_REQUEST__INIT;
    Payment__V1__ListAccountsRequest of_accounts =
        PAYMENT__V1__LIST_ACCOUNTS_REQUEST__INIT;
    const Payment__V1__ListPaymentsReply *reply;
    const Payment__V1__ListAccountsReply *accounts;

    of_payments.page_token = of_accounts.page_token = token;
    cr_assert(common_page_token_make("payments/red", "of/blue/", token));
    till_expect(red, payment_list_payments(red, &of_payments, &reply),
                RPCRT_INVALID_ARGUMENT, "");
    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
        cr_assert(common_page_token_make("accounts", places[i], token));
        till_expect(boss, payment_list_accounts(boss, &of_accounts, &accounts),
                    RPCRT_INVALID_ARGUMENT, "");
    }
}

/* A page size above the limit counts as the limit. */
Test(lists, take_any_page_size)
{
    Payment__V1__ListPaymentsRequest payments =
        PAYMENT__V1__LIST_PAYMENTS_REQUEST__INIT;
    Payment__V1__ListAccountsRequest accounts =
        PAYMENT__V1__LIST_ACCOUNTS_REQUEST__INIT;
    const Payment__V1__ListPaymentsReply *payments_reply;
    const Payment__V1__ListAccountsReply *accounts_reply;
    char ids[2][TILL_ID_SIZE];

    payments_make(2, ids);
    payments.page_size = UINT32_MAX;
    till_expect(red, payment_list_payments(red, &payments, &payments_reply),
                RPCRT_OK, "");
    cr_expect_eq(payments_reply->n_payments, 2);
    accounts.page_size = UINT32_MAX;
    till_expect(boss, payment_list_accounts(boss, &accounts, &accounts_reply),
                RPCRT_OK, "");
    cr_expect_gt(accounts_reply->n_accounts, 0);
    cr_expect_str_empty(accounts_reply->next_page_token);
}

/* Between any two pages money moves; the sum stays zero. */
Test(lists, show_all_accounts_as_of_one_moment)
{
    Payment__V1__ListAccountsRequest request =
        PAYMENT__V1__LIST_ACCOUNTS_REQUEST__INIT;
    const Payment__V1__ListAccountsReply *reply;
    char ids[N_PAYMENTS][TILL_ID_SIZE];
    char token[COMMON_ERROR_SIZE * 2] = "";
    char key[16];
    int64_t sum = 0;
    unsigned n = 0;
    unsigned n_cards = 0;
    size_t i;

    payments_make(N_PAYMENTS, ids);
    for (i = 0; i < N_PAYMENTS / 2; i++) {
        (void)snprintf(key, sizeof(key), "c%zu", i);
        till_expect(red, till_capture(red, key, ids[i], 0), RPCRT_OK, "");
    }
    till_expect(boss, till_issue(boss, "poor", TILL_POOR_NUMBER, 7), RPCRT_OK,
                "");
    request.page_size = 1;
    do {
        request.page_token = token;
        till_expect(boss, payment_list_accounts(boss, &request, &reply),
                    RPCRT_OK, "");
        for (i = 0; i < reply->n_accounts; i++) {
            sum += reply->accounts[i]->posted->minor;
            n_cards +=
                reply->accounts[i]->kind == PAYMENT__V1__ACCOUNT__KIND__CARD
                    ? 1
                    : 0;
        }
        (void)snprintf(token, sizeof(token), "%s", reply->next_page_token);
        (void)snprintf(key, sizeof(key), "d%u", n);
        if (n < N_PAYMENTS / 2) {
            till_expect(red, till_capture(red, key, ids[N_PAYMENTS / 2 + n], 0),
                        RPCRT_OK, "");
        }
        n++;
    } while (token[0] != '\0');
    cr_expect_eq(sum, 0);
    cr_expect_eq(n_cards, 2);
    cr_expect_gt(n, 4);
}

Test(lists, say_that_a_moment_is_too_long_ago)
{
    Payment__V1__ListAccountsRequest request =
        PAYMENT__V1__LIST_ACCOUNTS_REQUEST__INIT;
    const Payment__V1__ListAccountsReply *reply;
    char token[COMMON_ERROR_SIZE * 2];
    char key[16];
    unsigned i;

    request.page_size = 1;
    till_expect(boss, payment_list_accounts(boss, &request, &reply), RPCRT_OK,
                "");
    (void)snprintf(token, sizeof(token), "%s", reply->next_page_token);
    cr_assert_str_not_empty(token);
    for (i = 0; i < TILL_HISTORY + 1; i++) {
        (void)snprintf(key, sizeof(key), "v%u", i);
        till_expect(red, till_void_key(red, key, "unknown"), RPCRT_OK, "");
    }
    request.page_token = token;
    till_expect(boss, payment_list_accounts(boss, &request, &reply),
                RPCRT_OUT_OF_RANGE, "");
}
