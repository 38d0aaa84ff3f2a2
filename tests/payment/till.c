/*
 * Store, servers and short names: see till.h.
 */
#include "tests/payment/till.h"
#include "payment/v1/charge.client.h"

#include "payment/record.pb-c.h"
#include "tests/support/daemon.h"
#include "tests/support/model.h"
#include "tests/support/work.h"

#include <stdio.h>
#include <string.h>

#define CALL_TIMEOUT_MS 60000u
#define NOW_MS INT64_C(1800000000000)
#define EXPIRY_MONTH 12u
#define EXPIRY_YEAR 2050u
#define ACCOUNTS_MAX 500u

void
till_secrets_write(struct till *till, const char *text)
{
    (void)fixture_file(till->folder, "secrets", text);
}

/* -- servers --------------------------------------------------------------- */

static int64_t
clock_now_ms(void *arg)
{
    struct till *till = arg;

    return atomic_load(&till->now_ms);
}

static struct common_store_options
store_options(const struct till *till)
{
    return (struct common_store_options){
        .address = rpcrt_server_address(till->kv.server, 0),
        .try_ms = 20000,
        .patience_ms = 60000};
}

enum rpcrt_code
till_secrets_enter(struct till *till, struct common_error *ret_error)
{
    const struct common_store_options kv = store_options(till);
    struct common_store *store = kv_fixture_client(&kv);
    struct pay_secrets *secrets = NULL;
    enum rpcrt_code code = pay_secrets_load(
        fixture_path(till->folder, "secrets"), ret_error, &secrets);

    cr_assert_eq(code, RPCRT_OK, "%s", ret_error->text);
    code = pay_secrets_register(secrets, store, ret_error);
    pay_secrets_free(secrets);
    common_store_close(store);
    return code;
}

void
till_server_start(struct till *till, unsigned i)
{
    static const struct server_setup setup = {.options.workers_max = 64};
    const struct common_store_options kv = store_options(till);
    struct payment_fixture *self = &till->servers[i];

    self->service = (struct pay_service){
        .hold_for_ms = 1000, .clock = clock_now_ms, .clock_arg = till};
    payment_fixture_start(self, till->folder, &kv, till->by_actors, &setup);
    till->channels[i] = fixture_channel(self->server);
}

void
till_server_stop(struct till *till, unsigned i)
{
    rpcrt_channel_free(till->channels[i]);
    till->channels[i] = NULL;
    payment_fixture_stop(&till->servers[i]);
}

void
till_open(struct till *till, const char *secrets)
{
    till_open_model(till, secrets, model_is_actors());
}

void
till_open_model(struct till *till, const char *secrets, bool by_actors)
{
    static const struct token_entry lines[] = {
        {"operator somebody", "operator", ""},
        {"merchant red", "red", ""},
        {"merchant blue", "blue", ""},
        {.words = NULL}};

    memset(till, 0, sizeof(*till));
    till->by_actors = by_actors;
    atomic_init(&till->now_ms, NOW_MS);
    daemon_folder_make(till->folder);
    token_file_write(fixture_path(till->folder, "tokens"), lines);
    till_secrets_write(till, secrets == NULL ? FIXTURE_SECRETS : secrets);
    kv_fixture_start(&till->kv, TILL_HISTORY, NULL);
    till_server_start(till, 0);
}

void
till_close(struct till *till)
{
    till_server_stop(till, 0);
    till_server_stop(till, 1);
    kv_fixture_stop(&till->kv);
    daemon_folder_remove(till->folder);
}

struct rpcrt_call *
till_call(struct till *till, unsigned i, const char *token)
{
    struct rpcrt_call *call = NULL;
    char bearer[64];

    (void)snprintf(bearer, sizeof(bearer), "Bearer %s", token);
    cr_assert_eq(rpcrt_call_new(till->channels[i], CALL_TIMEOUT_MS, &call),
                 RPCRT_OK);
    cr_assert_eq(rpcrt_call_set_metadata_text(call, "authorization", bearer),
                 RPCRT_OK);
    return call;
}

void
till_issue_rich(struct till *till)
{
    CALL_OF(call, till_call(till, 0, "operator"));
    till_expect(call, till_issue(call, "rich", TILL_NUMBER, 10000), RPCRT_OK,
                "");
}

/* -- short names ----------------------------------------------------------- */

void
till_expect(struct rpcrt_call *call, enum rpcrt_code code,
            enum rpcrt_code expected, const char *reason)
{
    struct rpcrt_error_info info = {.reason = ""};

    cr_assert_eq(code, expected, "%s instead of %s: %s", rpcrt_code_name(code),
                 rpcrt_code_name(expected), rpcrt_call_message(call));
    if (code != RPCRT_OK) {
        (void)rpcrt_call_error_info(call, &info);
    }
    cr_assert_str_eq(info.reason, reason, "%s", rpcrt_call_message(call));
}

static void
id_keep(const Payment__V1__PaymentRecord *payment, char ret_id[TILL_ID_SIZE])
{
    if (ret_id != NULL) {
        (void)snprintf(ret_id, TILL_ID_SIZE, "%s", payment->id);
    }
}

enum rpcrt_code
till_issue(struct rpcrt_call *call, const char *key, const char *number,
           int64_t balance)
{
    Payment__V1__IssueCardRequest request =
        PAYMENT__V1__ISSUE_CARD_REQUEST__INIT;
    Payment__V1__Card card = PAYMENT__V1__CARD__INIT;
    Payment__V1__Money money = PAYMENT__V1__MONEY__INIT;
    const Payment__V1__IssueCardReply *reply;

    card.number = number;
    card.expiry_month = EXPIRY_MONTH;
    card.expiry_year = EXPIRY_YEAR;
    money.minor = balance;
    money.currency = "EUR";
    request.idempotency_key = key;
    request.card = &card;
    request.balance = &money;
    return payment_issue_card(call, &request, &reply);
}

enum rpcrt_code
till_authorize(struct rpcrt_call *call, const char *key, const char *number,
               int64_t amount, char ret_id[TILL_ID_SIZE])
{
    Payment__V1__AuthorizeRequest request =
        PAYMENT__V1__AUTHORIZE_REQUEST__INIT;
    Payment__V1__Card card = PAYMENT__V1__CARD__INIT;
    Payment__V1__Money money = PAYMENT__V1__MONEY__INIT;
    const Payment__V1__AuthorizeReply *reply;
    enum rpcrt_code code;

    card.number = number;
    card.expiry_month = EXPIRY_MONTH;
    card.expiry_year = EXPIRY_YEAR;
    money.minor = amount;
    money.currency = "EUR";
    request.idempotency_key = key;
    request.card = &card;
    request.amount = &money;
    request.reference = "a purchase";
    code = payment_authorize(call, &request, &reply);
    if (code == RPCRT_OK) {
        id_keep(reply->payment, ret_id);
    }
    return code;
}

enum rpcrt_code
till_charge(struct rpcrt_call *call, const char *key, const char *number,
            int64_t amount, char ret_id[TILL_ID_SIZE])
{
    Payment__V1__ChargeRequest request = PAYMENT__V1__CHARGE_REQUEST__INIT;
    Payment__V1__Card card = PAYMENT__V1__CARD__INIT;
    Payment__V1__Money money = PAYMENT__V1__MONEY__INIT;
    const Payment__V1__ChargeReply *reply;
    enum rpcrt_code code;

    card.number = number;
    card.expiry_month = EXPIRY_MONTH;
    card.expiry_year = EXPIRY_YEAR;
    money.minor = amount;
    money.currency = "EUR";
    request.idempotency_key = key;
    request.card = &card;
    request.amount = &money;
    request.reference = "a purchase";
    code = payment_direct_charge(call, &request, &reply);
    if (code == RPCRT_OK) {
        id_keep(reply->payment, ret_id);
    }
    return code;
}

enum rpcrt_code
till_capture(struct rpcrt_call *call, const char *key, const char *id,
             int64_t minor)
{
    Payment__V1__CaptureRequest request = PAYMENT__V1__CAPTURE_REQUEST__INIT;
    const Payment__V1__CaptureReply *reply;

    request.idempotency_key = key;
    request.payment_id = id;
    request.minor = minor;
    request.all = minor == 0;
    return payment_capture(call, &request, &reply);
}

enum rpcrt_code
till_refund(struct rpcrt_call *call, const char *key, const char *id,
            int64_t minor)
{
    Payment__V1__RefundRequest request = PAYMENT__V1__REFUND_REQUEST__INIT;
    const Payment__V1__RefundReply *reply;

    request.idempotency_key = key;
    request.payment_id = id;
    request.minor = minor;
    request.all = minor == 0;
    return payment_refund(call, &request, &reply);
}

enum rpcrt_code
till_void(struct rpcrt_call *call, const char *key, const char *id)
{
    Payment__V1__VoidRequest request = PAYMENT__V1__VOID_REQUEST__INIT;
    const Payment__V1__VoidReply *reply;

    request.idempotency_key = key;
    request.of_case = PAYMENT__V1__VOID_REQUEST__OF_PAYMENT_ID;
    request.payment_id = id;
    return payment_void(call, &request, &reply);
}

enum rpcrt_code
till_void_key(struct rpcrt_call *call, const char *key,
              const char *authorize_key)
{
    Payment__V1__VoidRequest request = PAYMENT__V1__VOID_REQUEST__INIT;
    const Payment__V1__VoidReply *reply;

    request.idempotency_key = key;
    request.of_case = PAYMENT__V1__VOID_REQUEST__OF_AUTHORIZE_KEY;
    request.authorize_key = authorize_key;
    return payment_void(call, &request, &reply);
}

/* -- the books ------------------------------------------------------------- */

static struct till_balance
balance_of(struct till *till, const Payment__V1__GetBalanceRequest *request)
{
    const Payment__V1__GetBalanceReply *reply;
    struct till_balance balance = {0, 0};

    CALL_OF(call, till_call(till, 0, "operator"));
    till_expect(call, payment_get_balance(call, request, &reply), RPCRT_OK, "");
    if (reply->n_balances > 0) {
        cr_assert_eq(reply->n_balances, 1);
        balance.posted = reply->balances[0]->posted->minor;
        balance.held = reply->balances[0]->held->minor;
        cr_assert_eq(reply->balances[0]->available->minor,
                     balance.posted - balance.held);
    }
    return balance;
}

struct till_balance
till_card(struct till *till, const char *number)
{
    Payment__V1__GetBalanceRequest request =
        PAYMENT__V1__GET_BALANCE_REQUEST__INIT;
    Payment__V1__Card card = PAYMENT__V1__CARD__INIT;

    card.number = number;
    request.of_case = PAYMENT__V1__GET_BALANCE_REQUEST__OF_CARD;
    request.card = &card;
    return balance_of(till, &request);
}

struct till_balance
till_merchant(struct till *till, const char *name)
{
    Payment__V1__GetBalanceRequest request =
        PAYMENT__V1__GET_BALANCE_REQUEST__INIT;

    request.of_case = PAYMENT__V1__GET_BALANCE_REQUEST__OF_MERCHANT;
    request.merchant = name;
    return balance_of(till, &request);
}

Payment__V1__State
till_state(struct till *till, const char *id)
{
    Payment__V1__GetPaymentRequest request =
        PAYMENT__V1__GET_PAYMENT_REQUEST__INIT;
    const Payment__V1__GetPaymentReply *reply;

    CALL_OF(call, till_call(till, 0, "operator"));
    request.payment_id = id;
    till_expect(call, payment_get_payment(call, &request, &reply), RPCRT_OK,
                "");
    return reply->payment->state;
}

/* What the journal says of an account. */
static int64_t
replayed(const struct common_page *journal, const char *account)
{
    int64_t sum = 0;
    size_t i;

    for (i = 0; i < journal->n_records; i++) {
        const Payment__Record__Entry *entry =
            (const Payment__Record__Entry *)journal->records[i].message;

        sum += strcmp(entry->credit, account) == 0 ? entry->amount : 0;
        sum -= strcmp(entry->debit, account) == 0 ? entry->amount : 0;
    }
    return sum;
}

void
till_check_books(struct till *till)
{
    static const struct common_span span = {.first = "entry/", .limit = 1000};
    Payment__V1__ListAccountsRequest request =
        PAYMENT__V1__LIST_ACCOUNTS_REQUEST__INIT;
    const Payment__V1__ListAccountsReply *reply;
    struct common_page journal;
    int64_t sum = 0;
    size_t i;

    CALL_OF(call, till_call(till, 0, "operator"));
    WORK(work, till->servers[0].service.store, NULL);
    cr_assert_eq(
        common_scan(work, &span, &payment__record__entry__descriptor, &journal),
        RPCRT_OK);
    cr_assert_not(journal.more);
    request.page_size = ACCOUNTS_MAX;
    till_expect(call, payment_list_accounts(call, &request, &reply), RPCRT_OK,
                "");
    cr_assert_str_empty(reply->next_page_token);
    for (i = 0; i < reply->n_accounts; i++) {
        const Payment__V1__Account *account = reply->accounts[i];

        sum += account->posted->minor;
        cr_assert_eq(account->posted->minor, replayed(&journal, account->id),
                     "%s", account->id);
        cr_assert(account->kind == PAYMENT__V1__ACCOUNT__KIND__EXTERNAL ||
                      account->posted->minor >= account->held->minor,
                  "%s", account->id);
    }
    cr_assert_eq(sum, 0);
}
