/*
 * Reads and writes the records of one payment step: the payment, its card, and
 * the merchant's account. The functions in payment_state.h change copies in
 * memory. The copies are committed only if the stored records are unchanged.
 *
 * Each batch of records is read at one revision. After a conflict, the handler
 * starts again after a short random pause, up to 50 times. If all records are
 * cached, the commit is the only round trip to the store. If none is:
 *
 *   Authorize, Charge  2: idempotency key, secrets and card; commit
 *   Capture, Refund    3: idempotency key and payment; card and account; commit
 *   Void               3, or 4 by key; 2 if no authorization has arrived yet
 */
#ifndef PAYMENT_LEDGER_H
#define PAYMENT_LEDGER_H

#include "payment/payment_state.h"

#include "common/store.h"

struct common_actors;

struct pay_ledger {
    struct common_work *work;
    /* `actors` performs the step; if it is NULL, the step is committed directly
     * with `work`. `ctx` is the call that waits for the actors, and may be
     * NULL. */
    struct common_actors *actors;
    struct rpcrt_ctx *ctx;
    struct common_record payment_record;
    struct common_record card_record;
    struct common_record account_record;

    /* Mutable copies of the records. Their strings are borrowed from the
     * records. */
    Payment__Record__Payment payment;
    Payment__Record__Card card;
    Payment__Record__Account card_account;
    Payment__Record__Account account; /* the merchant's account */
};

/* Read payment `id`, along with any other queued reads. `ledger` must have its
 * `work` set and its records zeroed. Returns OK, the work's error, or
 * NOT_FOUND, which doesn't fail the work. */
enum rpcrt_code pay_ledger_read_payment(struct pay_ledger *ledger,
                                        const char *id);

/* Read the payment's card and, if `merchant` is set, the merchant's account.
 * Returns OK or the work's error. Also returns, without failing the work,
 * ABORTED if the payment has changed since it was read, or DATA_LOSS if the
 * card is missing. */
enum rpcrt_code pay_ledger_read_accounts(struct pay_ledger *ledger,
                                         bool merchant);

/* Copy a card record that the caller has already read into the ledger. */
void pay_ledger_take_card(struct pay_ledger *ledger,
                          const struct common_record *record);

/* Copy the account from `record` to `ret_account`. If the record doesn't exist,
 * initialise an empty account from the other arguments. */
void pay_ledger_take_account(const struct common_record *record, const char *id,
                             Payment__V1__Account__Kind kind, const char *owner,
                             const char *currency,
                             Payment__Record__Account *ret_account);

/* Queue writes of the payment, and then of the card and the merchant's account
 * if they were read. The commit expects each of these records to be
 * unchanged. */
void pay_ledger_put(struct pay_ledger *ledger);

/* Queue a write of a journal entry, numbered with the payment's `n_entries`. */
void pay_ledger_put_entry(struct pay_ledger *ledger,
                          const Payment__Record__Entry *entry);

/* Queue a write, or a deletion, of the payment's key in the expiry index
 * (due/). */
void pay_ledger_put_due(struct pay_ledger *ledger);
void pay_ledger_delete_due(struct pay_ledger *ledger);

/* Expire the ledger's authorization if it is due, in a commit of its own.
 * Returns OK if it has expired or was not due, DATA_LOSS if the records are
 * inconsistent, ABORTED if a record has changed, or an error from the store or
 * actor. */
enum rpcrt_code pay_ledger_expire(struct pay_ledger *ledger, int64_t now_ms);

#endif
