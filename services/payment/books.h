/*
 * Double-entry bookkeeping: amounts, accounts, holds and movements. Each
 * movement debits one account and credits another by the same amount, so in
 * each currency all accounts add up to zero.
 *
 * These functions do no I/O: they only change records in memory.
 */
#ifndef PAYMENT_BOOKS_H
#define PAYMENT_BOOKS_H

#include "payment/record.pb-c.h"
#include "payment/v1/payment.pb-c.h"

#include <stdbool.h>
#include <stdint.h>

/* The limit on an amount and on the balance of a card or merchant account, in
 * minor units. */
#define PAY_MINOR_MAX INT64_C(1000000000000000)

/* Return true if `minor` is between 1 and PAY_MINOR_MAX. */
bool pay_minor_ok(int64_t minor);

/* Validate an amount and its currency. Returns REASON_UNSPECIFIED if both are
 * valid, otherwise AMOUNT_INVALID (also for NULL) or CURRENCY_INVALID. */
Payment__V1__Reason pay_money_check(const Payment__V1__Money *money);

/* Return an account's balance, including held amounts. It can be negative for
 * an external account, and for a repaired card that had spent its excess. */
int64_t pay_account_posted(const Payment__Record__Account *account);

/* Return an account's balance minus its held amounts. */
int64_t pay_account_available(const Payment__Record__Account *account);

/* Place a hold on `amount`. Returns false, and changes nothing, if `amount` is
 * not positive or exceeds the available balance. */
bool pay_account_hold(Payment__Record__Account *account, int64_t amount);

/* Release a hold on `amount`. Returns false, and changes nothing, if `amount`
 * is not positive or exceeds the total held, which means that the records are
 * inconsistent. */
bool pay_account_release(Payment__Record__Account *account, int64_t amount);

/*
 * Move `amount` from `debit` to `credit`, and fill in the journal entry.
 *
 *  what       "issue", "capture" or "refund"; borrowed by the entry
 *  ret_entry  its other strings are borrowed from the accounts
 *
 * Returns false, and changes nothing, if the amount is invalid, the currencies
 * differ, `debit` has too little available, `credit` would exceed
 * PAY_MINOR_MAX, or a total would overflow. External accounts are exempt from
 * the two balance checks.
 */
bool pay_books_move(Payment__Record__Account *debit,
                    Payment__Record__Account *credit, int64_t amount,
                    const char *what, int64_t now_ms,
                    Payment__Record__Entry *ret_entry);

/* Release a hold on `held`, and move `amount` of it like pay_books_move(). The
 * hold guarantees the money, even if a repair has since left too little on the
 * card. Returns false, and changes nothing, if either part fails. */
bool pay_books_capture(Payment__Record__Account *card,
                       Payment__Record__Account *merchant, int64_t held,
                       int64_t amount, int64_t now_ms,
                       Payment__Record__Entry *ret_entry);

/* Return a card's excess: the credits that its actor's external account,
 * `outside`, was never debited for. Returns 0 if the accounts agree, or if they
 * differ in any other way, which a repair must not cover up. */
int64_t pay_books_excess(const Payment__Record__Account *card,
                         const Payment__Record__Account *outside);

#endif
