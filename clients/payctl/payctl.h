/*
 * Declarations shared by payctl's files: the commands, common helpers, and the
 * printing of payment.proto's messages.
 */
#ifndef CLIENTS_PAYCTL_PAYCTL_H
#define CLIENTS_PAYCTL_PAYCTL_H

#include "lib/card.h"
#include "lib/cli.h"
#include "lib/money.h"
#include "lib/output.h"
#include "payment/v1/payment.client.h"

/* The commands. Each is defined at the end of the file of the same name, except
 * that `refund` is in capture.c. */
extern const struct cli_command command_issue, command_balance,
    command_authorize, command_capture, command_void, command_refund,
    command_show, command_list, command_books, command_repair, command_token,
    command_secret;

/* -- arguments and flags of several commands (arguments.c) ----------------- */

#define PAYCTL_KEY_FLAG(key)                                                   \
    {"key", "KEY", "Use this idempotency key (default: a new one).",           \
     RPCRT__FLAG_TEXT, .target = &(key)}

#define PAYCTL_EXPIRY_FLAG(expiry)                                             \
    {"expiry", "MM/YY", "The card's expiry date.", RPCRT__FLAG_TEXT,           \
     .target = &(expiry)}

#define PAYCTL_CURRENCY_FLAG(currency)                                         \
    {"currency", "CODE", "ISO 4217 currency code, such as EUR.",               \
     RPCRT__FLAG_TEXT, .target = &(currency)}

/* A card and an amount: first the values of the flags, then their parsed forms
 * for a request. */
struct payctl_card_amount {
    const char *expiry;
    const char *amount;
    const char *currency;
    const char *key;

    struct card digits; /* the parsed card; wipe it with card_clear() */
    char code[4];       /* buffer for the currency code in upper case */
    Payment__V1__Card card;
    Payment__V1__Money money;
};

/* Parse the card in the first argument, and the flag values in `card_amount`. `flag`
 * is the name of the amount's flag, for messages. Generates an idempotency key
 * if none was given. Returns 0, or the exit code. */
int payctl_card_amount_read(const struct cli *cli, const char *flag,
                            struct payctl_card_amount *card_amount);

/* Parse `text`, the value of the required `flag`, as an amount of `currency`.
 * Returns 0, or the exit code. */
int payctl_amount_read(const struct cli *cli, const char *flag,
                       const char *text, const char *currency,
                       int64_t *ret_minor);

/* Expand the first argument, which may be an abbreviated payment id: see
 * cli_id_expand(). `merchant` is "" for the caller's own payments. Returns 0,
 * or the exit code. */
int payctl_payment_read(struct cli *cli, const char *merchant,
                        const char **ret_id);

/* The characters that are allowed in the id of a secret. */
#define PAYCTL_ID_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789-_."
/* Return true if `word` has 1 to `size_max` bytes, all of which occur in
 * `characters`. */
bool payctl_word_ok(const char *word, const char *characters, size_t size_max);

/* -- calls and printing (print.c) ------------------------------------------ */

/* The Payment method with the given name, such as PAYCTL_METHOD(REFUND). */
#define PAYCTL_METHOD(name) (&payment_rpc.methods[PAYMENT_METHOD_##name])

/* Make a call, and print the payment in its reply as a table or a line of JSON.
 * Returns the exit code. */
int payctl_call(struct cli *cli, const struct rpcrt_method *method,
                const ProtobufCMessage *request);

/* Call `fn` for every account, as of one moment. Returns 0, or the exit code. */
int payctl_accounts_visit(struct cli *cli, cli_item_fn *fn, void *arg);

/* -- books that don't balance (excess.c) ----------------------------------- */

/* Name each card that has an excess, on standard error. This lists the accounts
 * again, so that `books` needn't keep them in memory when they balance.
 * Returns an exit code: 0 if no card has one. `advice` follows the last card. */
int payctl_excess_report(struct cli *cli, const char *advice);

#endif
