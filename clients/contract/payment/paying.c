#include "contract/payment/paying.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* -- connecting ------------------------------------------------------------ */

struct paying *
paying_begin(void)
{
    static struct paying paying;

    paying = (struct paying){.channel = NULL};
    rule_random(paying.prefix, 17);
    paying_connect(&paying);
    return &paying;
}

void
paying_connect(struct paying *c)
{
    memset(c->calls, 0, sizeof(c->calls));
    c->channel = rule_channel(NULL);
}

/* Each caller's secret, indexed by enum paying_who. */
static const enum rule_secret secrets[] = {
    RULE_TOKEN, RULE_OTHER_TOKEN, RULE_OPERATOR_TOKEN, RULE_EXPIRED_TOKEN,
    RULE_EXPIRED_OPERATOR_TOKEN};

bool
paying_has(enum paying_who who)
{
    return who >= UNKNOWN_TOKEN || rule_server()->secrets[secrets[who]] != NULL;
}

struct rpcrt_call *
paying_as(struct paying *c, enum paying_who who)
{
    const char *token = NULL;

    if (c->calls[who] == NULL) {
        if (who == UNKNOWN_TOKEN) {
            token = "stranger";
        } else if (who == RED || who == OPERATOR) {
            token = rule_secret_if_any(secrets[who]);
        } else if (who != NOBODY) {
            token = rule_secret(secrets[who]);
        }
        c->calls[who] = rule_call(c->channel, token);
    }
    return c->calls[who];
}

void
paying_expect_same(const struct paying *c, const struct paying_payment *before)
{
    const struct paying_payment *payment = &c->payment;

    expect_enum(payment__v1__state, payment->state, before->state);
    expect_eq(payment->amount, before->amount);
    expect_eq(payment->captured_minor, before->captured_minor);
    expect_eq(payment->refunded_minor, before->refunded_minor);
    expect_text(payment->id, before->id);
    expect_text(payment->currency, before->currency);
    /* The rest only describes the payment. */
    rule_set_harmless(true);
    expect_eq(payment->created_at_ms, before->created_at_ms);
    expect_eq(payment->expires_at_ms, before->expires_at_ms);
    expect_enum(payment__v1__reason, payment->decline_reason,
                before->decline_reason);
    expect_text(payment->merchant, before->merchant);
    expect_text(payment->card_last4, before->card_last4);
    expect_text(payment->card_scheme, before->card_scheme);
    expect_text(payment->authorize_key, before->authorize_key);
    expect_text(payment->reference, before->reference);
    rule_set_harmless(false);
}

/* -- test data ------------------------------------------------------------- */

const char *
paying_key(struct paying *c, const char *format, ...)
{
    char name[48];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(name, sizeof(name), format, args);
    va_end(args);
    return rule_text("%s.%s", c->prefix, name);
}

struct test_card
paying_card(struct paying *c, int64_t minor, const char *currency)
{
    struct test_card card;

    test_card_make("4", 16, &card);
    expect_done(paying_issue(c, OPERATOR, card.number, &card, minor, currency));
    return card;
}

struct paying_payment
paying_authorized(struct paying *c, const char *key)
{
    struct test_card card = paying_card(c, 1000, "EUR");

    expect_done(paying_authorize(c, RED, key, &card, 1000, "EUR"));
    return c->payment;
}

/* -- calls ----------------------------------------------------------------- */

/* Call a method whose reply has a payment, and return the status. On success,
 * copy the payment to `c->payment`. */
static enum rpcrt_code
payment_invoke(struct paying *c, enum paying_who who, size_t method,
               const ProtobufCMessage *request)
{
    const void *first = NULL;
    enum rpcrt_code code = rule_invoke(
        paying_as(c, who), &payment_rpc.methods[method], request, &first);
    const Payment__V1__PaymentRecord *record = first;

    if (code != RPCRT_OK) {
        return code;
    }
    c->payment = (struct paying_payment){
        .state = record->state,
        .amount = record->amount->minor,
        .captured_minor = record->captured_minor,
        .refunded_minor = record->refunded_minor,
        .created_at_ms = record->created_at_ms,
        .expires_at_ms = record->expires_at_ms,
        .decline_reason = record->decline_reason,
        .id = rule_text("%s", record->id),
        .merchant = rule_text("%s", record->merchant),
        .currency = rule_text("%s", record->amount->currency),
        .card_last4 = rule_text("%s", record->card_last4),
        .card_scheme = rule_text("%s", record->card_scheme),
        .authorize_key = rule_text("%s", record->authorize_key),
        .reference = rule_text("%s", record->reference)};
    return RPCRT_OK;
}

enum rpcrt_code
paying_issue(struct paying *c, enum paying_who who, const char *key,
             const struct test_card *card, int64_t minor, const char *currency)
{
    const Payment__V1__IssueCardReply *reply;

    return test_card_issue(paying_as(c, who), key, card, minor, currency,
                           &reply);
}

void
paying_request_init(struct paying_request *parts, const char *key,
                    const struct test_card *card, int64_t minor)
{
    payment__v1__authorize_request__init(&parts->request);
    payment__v1__money__init(&parts->money);
    parts->card = test_card_message(card);
    parts->money.minor = minor;
    parts->money.currency = "EUR";
    parts->request.idempotency_key = key;
    parts->request.card = &parts->card;
    parts->request.amount = &parts->money;
}

enum rpcrt_code
paying_authorize(struct paying *c, enum paying_who who, const char *key,
                 const struct test_card *card, int64_t minor,
                 const char *currency)
{
    struct paying_request parts;

    paying_request_init(&parts, key, card, minor);
    parts.money.currency = currency;
    parts.request.reference = "order 7";
    return payment_invoke(c, who, PAYMENT_METHOD_AUTHORIZE,
                          &parts.request.base);
}

enum rpcrt_code
paying_capture_as(struct paying *c, enum paying_who who, const char *key,
                  const char *id, int64_t minor, bool all)
{
    Payment__V1__CaptureRequest request = PAYMENT__V1__CAPTURE_REQUEST__INIT;

    request.idempotency_key = key;
    request.payment_id = id;
    request.minor = minor;
    request.all = all;
    return payment_invoke(c, who, PAYMENT_METHOD_CAPTURE, &request.base);
}

enum rpcrt_code
paying_capture(struct paying *c, enum paying_who who, const char *key,
               const char *id, int64_t minor)
{
    return paying_capture_as(c, who, key, id, minor, minor == 0);
}

enum rpcrt_code
paying_void(struct paying *c, enum paying_who who, const char *key,
            const char *id)
{
    Payment__V1__VoidRequest request = PAYMENT__V1__VOID_REQUEST__INIT;

    request.idempotency_key = key;
    request.of_case = PAYMENT__V1__VOID_REQUEST__OF_PAYMENT_ID;
    request.payment_id = id;
    return payment_invoke(c, who, PAYMENT_METHOD_VOID, &request.base);
}

enum rpcrt_code
paying_void_key(struct paying *c, enum paying_who who, const char *key,
                const char *authorize_key)
{
    Payment__V1__VoidRequest request = PAYMENT__V1__VOID_REQUEST__INIT;

    request.idempotency_key = key;
    request.of_case = PAYMENT__V1__VOID_REQUEST__OF_AUTHORIZE_KEY;
    request.authorize_key = authorize_key;
    return payment_invoke(c, who, PAYMENT_METHOD_VOID, &request.base);
}

enum rpcrt_code
paying_refund_as(struct paying *c, enum paying_who who, const char *key,
                 const char *id, int64_t minor, bool all)
{
    Payment__V1__RefundRequest request = PAYMENT__V1__REFUND_REQUEST__INIT;

    request.idempotency_key = key;
    request.payment_id = id;
    request.minor = minor;
    request.all = all;
    return payment_invoke(c, who, PAYMENT_METHOD_REFUND, &request.base);
}

enum rpcrt_code
paying_refund(struct paying *c, enum paying_who who, const char *key,
              const char *id, int64_t minor)
{
    return paying_refund_as(c, who, key, id, minor, minor == 0);
}

enum rpcrt_code
paying_get(struct paying *c, enum paying_who who, const char *id)
{
    Payment__V1__GetPaymentRequest request =
        PAYMENT__V1__GET_PAYMENT_REQUEST__INIT;

    request.payment_id = id;
    return payment_invoke(c, who, PAYMENT_METHOD_GET_PAYMENT, &request.base);
}

enum rpcrt_code
paying_get_balance(struct paying *c, enum paying_who who, const char *number,
                   const char *merchant,
                   const Payment__V1__GetBalanceReply **ret_reply)
{
    Payment__V1__GetBalanceRequest request =
        PAYMENT__V1__GET_BALANCE_REQUEST__INIT;
    Payment__V1__Card card = PAYMENT__V1__CARD__INIT;

    if (number != NULL) {
        card.number = number;
        request.of_case = PAYMENT__V1__GET_BALANCE_REQUEST__OF_CARD;
        request.card = &card;
    } else {
        request.of_case = PAYMENT__V1__GET_BALANCE_REQUEST__OF_MERCHANT;
        request.merchant = merchant;
    }
    return payment_get_balance(paying_as(c, who), &request, ret_reply);
}

struct paying_money
paying_balance(struct paying *c, const struct test_card *card)
{
    const Payment__V1__GetBalanceReply *reply;
    const Payment__V1__Balance *balance;

    expect_done(paying_get_balance(c, OPERATOR, card->number, NULL, &reply));
    expect_field(reply->n_balances, 1);
    balance = reply->balances[0];
    if (balance->available->minor == 0 &&
        balance->posted->minor > balance->held->minor) {
        expect_field(balance->available->minor,
                     balance->posted->minor - balance->held->minor);
    }
    return (struct paying_money){balance->posted->minor, balance->held->minor,
                                 balance->available->minor};
}

void
paying_expect_balance(struct paying *c, const struct test_card *card,
                      int64_t posted, int64_t held)
{
    struct paying_money balance = paying_balance(c, card);

    expect_eq(balance.posted, posted);
    expect_eq(balance.held, held);
    expect_eq(balance.available, posted - held);
}

int64_t
paying_earned(struct paying *c, enum paying_who who, const char *currency)
{
    const Payment__V1__GetBalanceReply *reply;
    size_t i;

    expect_done(paying_get_balance(c, who, NULL, "", &reply));
    for (i = 0; i < reply->n_balances; i++) {
        const Payment__V1__Balance *balance = reply->balances[i];

        expect_eq(balance->held->minor, 0);
        expect_field(balance->available->minor, balance->posted->minor);
        if (strcmp(balance->posted->currency, currency) == 0) {
            return balance->posted->minor;
        }
    }
    return 0;
}
