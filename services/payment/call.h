/*
 * Helpers for paymentd's handlers: the caller's identity and the call's work on
 * the store (call.c), card lookup (card_lookup.c), and idempotency keys
 * (idempotency.c).
 */
#ifndef PAYMENT_CALL_H
#define PAYMENT_CALL_H

#include "payment/record.pb-c.h"
#include "payment/reject.h"
#include "payment/service.h"

struct pay_call {
    struct pay_service *service;
    struct rpcrt_ctx *ctx;
    const struct pay_access *access;
    struct common_work *work;
    int64_t now_ms;
    const char *payment_id; /* the payment read last, which DATA_LOSS errors
                               name */
};

/*
 * Run a handler: check that the caller has one of `roles`, create the call's
 * work, and call `check` and then `fn` with `arg`. Returns the first failure,
 * or OK.
 *
 *  call   zeroed, and embedded in `arg` so that the callbacks can reach it
 *  check  runs once, to validate the request or to do all of a read-only
 *         call; may be NULL
 *  fn     runs with retries, in common_work_try(); may be NULL
 */
enum rpcrt_code pay_call_serve(struct pay_call *call,
                               struct pay_service *service,
                               struct rpcrt_ctx *ctx, unsigned roles,
                               common_try_fn *check, common_try_fn *fn,
                               void *arg);

/* Fail the call with the work's error if there is one. Otherwise `code` is a
 * result from the ledger: NOT_FOUND fails the call as an unknown payment,
 * DATA_LOSS as inconsistent records of `call->payment_id`, and other codes pass
 * through. Returns the code for the handler. */
enum rpcrt_code pay_call_fail(struct pay_call *call, enum rpcrt_code code);

struct pay_ledger;

/* Initialise `ret_ledger` and read payment `id` into it, or fail the call. To a
 * merchant, another merchant's payment is NOT_FOUND. */
enum rpcrt_code pay_call_read_payment(struct pay_call *call, const char *id,
                                      struct pay_ledger *ret_ledger);

/* End the ledger's authorization if it is due, as pay_ledger_expire() does. If
 * only a doubtful wall clock makes it due, sets `call->now_ms` back instead, so
 * that the call's next step also finds the authorization valid. */
enum rpcrt_code pay_call_expire(struct pay_call *call,
                                struct pay_ledger *ledger);

/* Convert a payment record for the reply. Returns OK, or RESOURCE_EXHAUSTED if
 * out of memory. */
enum rpcrt_code pay_call_reply(struct pay_call *call,
                               const Payment__Record__Payment *payment,
                               Payment__V1__PaymentRecord **ret_payment);

/* Check that the caller may see the data of the merchant `*name`. If a merchant
 * calls, "" is replaced with its own name. `what`, such as "balance", is for
 * the error message. Returns OK, or fails the call with PERMISSION_DENIED or
 * INVALID_ARGUMENT. */
enum rpcrt_code pay_call_check_merchant(struct pay_call *call, const char *what,
                                        const char **name);

/* -- cards ----------------------------------------------------------------- */

/* The records read to look up a card number: the secrets record, and one
 * possible card for each secret of this process. Initialise to zero. */
struct pay_cards {
    struct common_record secrets;
    struct common_record items[PAY_SECRETS_MAX];
};

/* Queue reads of all records in `cards` for the next common_read_now(). If
 * `digits` is NULL, only the secrets record is read. */
void pay_cards_read(struct pay_call *call, struct pay_cards *cards,
                    const char *digits);

/* Check that the lookup can't have missed a card. Returns OK, or fails the call
 * with UNAVAILABLE if the store uses a secret that this process lacks. */
enum rpcrt_code pay_cards_check(struct pay_call *call,
                                const struct pay_cards *cards);

/* Return the card's record among those read, or NULL if none was found. */
const struct common_record *pay_cards_find(const struct pay_call *call,
                                           const struct pay_cards *cards);

/* -- idempotency keys ------------------------------------------------------ */

/* A callback that feeds a request's parameters, except its idempotency key,
 * into `mac`. */
typedef void pay_parameters_fn(struct pay_mac *mac, const void *arg);

/* A call's idempotency key, with the method and parameters that a repeated call
 * must match. */
struct pay_once {
    const char *method; /* such as "Capture" */
    const char *key;    /* the idempotency key from the request */
    pay_parameters_fn *parameters;
    const void *arg;
    struct common_record record;
};

/* The method recorded for an Authorize's idempotency key if a Void arrives
 * before that Authorize. */
#define PAY_ONCE_VOIDED "Void before Authorize"
#define PAY_ONCE_AUTHORIZE "Authorize"

/* Validate the format of an idempotency key. Returns OK, or fails the call with
 * INVALID_ARGUMENT. */
enum rpcrt_code pay_key_check(struct pay_call *call, const char *key);

/* Queue a read of the idempotency key's record for the next
 * common_read_now(). */
void pay_once_read(struct pay_call *call, struct pay_once *once);

/*
 * Check whether the idempotency key has been used, after its record has been
 * read.
 *
 * Sets `*ret_id` to the earlier call's payment id or card key, or to NULL if
 * the key is unused. For an Authorize, a key that was voided in advance gives
 * the id of the voided payment.
 *
 * Returns OK, or fails the call: with ALREADY_EXISTS if the key was used with
 * another method or other parameters, or with UNAVAILABLE if this process lacks
 * the secret needed to compare them.
 */
enum rpcrt_code pay_once_check(struct pay_call *call,
                               const struct pay_once *once,
                               const char **ret_id);

/* Add the idempotency key's record to the next commit, on condition that the
 * key is still unused. `id` is the resulting payment id or card key. */
void pay_once_put(struct pay_call *call, const struct pay_once *once,
                  const char *id);

#endif
