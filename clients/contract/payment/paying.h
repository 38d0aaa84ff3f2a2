/*
 * The fixture and helpers for the rules of payment.proto. Card numbers and
 * idempotency keys are random, and nothing that a rule creates is deleted.
 */
#ifndef CLIENTS_CONTRACT_PAYING_H
#define CLIENTS_CONTRACT_PAYING_H

#include "payment/v1/payment.client.h"

#include "contract/rule.h"
#include "contract/test_card.h"

/* The largest valid amount, in minor units. */
#define AMOUNT_MAX INT64_C(1000000000000000)

/* The identities that a rule can call as. */
enum paying_who {
    RED,  /* a merchant */
    BLUE, /* a second merchant */
    OPERATOR,
    EXPIRED, /* a merchant whose token has expired */
    EXPIRED_OPERATOR,
    UNKNOWN_TOKEN, /* a client with an invalid token */
    NOBODY,        /* a client without a token */
    N_WHO
};

/* A copy of the payment in a reply. Its strings are valid until the rule
 * ends. */
struct paying_payment {
    Payment__V1__State state;
    int64_t amount;
    int64_t captured_minor;
    int64_t refunded_minor;
    int64_t created_at_ms;
    int64_t expires_at_ms;
    Payment__V1__Reason decline_reason;
    const char *id;
    const char *merchant;
    const char *currency;
    const char *card_last4;
    const char *card_scheme;
    const char *authorize_key;
    const char *reference;
};

struct paying_money {
    int64_t posted;
    int64_t held;
    int64_t available;
};

struct paying {
    struct rpcrt_channel *channel;
    struct rpcrt_call *calls[N_WHO];
    char prefix[20];
    struct paying_payment payment; /* from the latest reply with a payment that
                                      a paying_ helper received */
};

/* Define a payment rule: CONTRACT(name) { ... uses c ... }. The rule also needs
 * a line in rules.def. */
#define CONTRACT(name) RULE_OF(paying, name)

struct paying *paying_begin(void);

/* Switch to a new channel and new calls. Use this after the server restarts. */
void paying_connect(struct paying *c);

/* Return the call for `who`, creating it on first use. Skips the rule if the
 * token for `who` wasn't supplied, except for RED and OPERATOR, since a server
 * may need no tokens. */
struct rpcrt_call *paying_as(struct paying *c, enum paying_who who);

/* Return true if the token for `who` was supplied, or if `who` needs none. */
bool paying_has(enum paying_who who);

/* Expect a call to succeed, or with expect_rejected() to fail with `code` and
 * `reason`. */
#define expect_done(expression) expect_call(RPCRT_OK, expression)
#define expect_rejected(code, reason, expression)                              \
    expect_error(code, "payment.v1", reason, expression)

/* Expect `c->payment` to be in the state `which`, such as VOIDED. Needs `c` in
 * scope. */
#define expect_state(which)                                                    \
    expect_enum(payment__v1__state, c->payment.state,                          \
                PAYMENT__V1__STATE__##which)

/* Expect `c->payment` to equal `before` in every field. */
void paying_expect_same(const struct paying *c,
                        const struct paying_payment *before);

/* -- test data ------------------------------------------------------------- */

/* Return an idempotency key that is unique to this run of the rule: the random
 * prefix, a dot and the formatted text. */
const char *paying_key(struct paying *c, const char *format, ...)
    RPCRT_PRINTF(2, 3);

/* Issue and return a new card with a balance of `minor` in `currency`. */
struct test_card paying_card(struct paying *c, int64_t minor,
                             const char *currency);

/* Authorise 1000 EUR cents on a new card as RED, and return the payment. */
struct paying_payment paying_authorized(struct paying *c, const char *key);

/* These wrappers record each call for the report: see rule.h. */
#define payment_issue_card(...) RULE_RECORD(payment_issue_card, __VA_ARGS__)
#define payment_get_balance(...) RULE_RECORD(payment_get_balance, __VA_ARGS__)
#define payment_authorize(...) RULE_RECORD(payment_authorize, __VA_ARGS__)
#define payment_void(...) RULE_RECORD(payment_void, __VA_ARGS__)
#define payment_list_payments(...)                                             \
    RULE_RECORD(payment_list_payments, __VA_ARGS__)
#define payment_list_accounts(...)                                             \
    RULE_RECORD(payment_list_accounts, __VA_ARGS__)

/* -- calls ----------------------------------------------------------------- */

enum rpcrt_code paying_issue(struct paying *c, enum paying_who who,
                             const char *key, const struct test_card *card,
                             int64_t minor, const char *currency);
/* An Authorize request with storage for its submessages, so that a rule can
 * change it before sending it. */
struct paying_request {
    Payment__V1__AuthorizeRequest request;
    Payment__V1__Card card;
    Payment__V1__Money money;
};

/* Initialise `parts` as a request to authorise `minor` EUR cents on `card`. */
void paying_request_init(struct paying_request *parts, const char *key,
                         const struct test_card *card, int64_t minor);

/* Call Authorize with the reference "order 7", and return the status. On
 * success, `c->payment` has the payment. */
enum rpcrt_code paying_authorize(struct paying *c, enum paying_who who,
                                 const char *key, const struct test_card *card,
                                 int64_t minor, const char *currency);
/* Here and in paying_refund(), a `minor` of 0 sends `all`. */
enum rpcrt_code paying_capture(struct paying *c, enum paying_who who,
                               const char *key, const char *id, int64_t minor);
enum rpcrt_code paying_void(struct paying *c, enum paying_who who,
                            const char *key, const char *id);
enum rpcrt_code paying_void_key(struct paying *c, enum paying_who who,
                                const char *key, const char *authorize_key);
enum rpcrt_code paying_refund(struct paying *c, enum paying_who who,
                              const char *key, const char *id, int64_t minor);
/* Call Capture or Refund with exactly these fields. */
enum rpcrt_code paying_capture_as(struct paying *c, enum paying_who who,
                                  const char *key, const char *id,
                                  int64_t minor, bool all);
enum rpcrt_code paying_refund_as(struct paying *c, enum paying_who who,
                                 const char *key, const char *id, int64_t minor,
                                 bool all);
enum rpcrt_code paying_get(struct paying *c, enum paying_who who,
                           const char *id);

/* Call GetBalance for the card `number`, or for `merchant` if `number` is NULL.
 * Returns the status. */
enum rpcrt_code
paying_get_balance(struct paying *c, enum paying_who who, const char *number,
                   const char *merchant,
                   const Payment__V1__GetBalanceReply **ret_reply);

/* Return the balance of `card`, fetched as the operator. */
struct paying_money paying_balance(struct paying *c,
                                   const struct test_card *card);

void paying_expect_balance(struct paying *c, const struct test_card *card,
                           int64_t posted, int64_t held);

/* Return the balance of the merchant `who` in `currency`, or 0 if it has
 * none. */
int64_t paying_earned(struct paying *c, enum paying_who who,
                      const char *currency);

/* Run all rules of at_once.c as part of another rule. Changes `c->prefix`. */
void paying_race(struct paying *c);

#endif
