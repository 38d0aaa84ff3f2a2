#include "payment/books.h"
#include "common/currency.h"

#include <string.h>

bool
pay_minor_ok(int64_t minor)
{
    return minor > 0 && minor <= PAY_MINOR_MAX;
}

Payment__V1__Reason
pay_money_check(const Payment__V1__Money *money)
{
    if (money == NULL || !pay_minor_ok(money->minor)) {
        return PAYMENT__V1__REASON__AMOUNT_INVALID;
    }
    return common_currency_ok(money->currency)
               ? PAYMENT__V1__REASON__REASON_UNSPECIFIED
               : PAYMENT__V1__REASON__CURRENCY_INVALID;
}

static bool
is_external(const Payment__Record__Account *account)
{
    return account->kind == PAYMENT__V1__ACCOUNT__KIND__EXTERNAL;
}

int64_t
pay_account_posted(const Payment__Record__Account *account)
{
    return account->credits_posted - account->debits_posted;
}

int64_t
pay_account_available(const Payment__Record__Account *account)
{
    return pay_account_posted(account) - account->debits_pending;
}

bool
pay_account_hold(Payment__Record__Account *account, int64_t amount)
{
    if (amount <= 0 || amount > pay_account_available(account)) {
        return false;
    }
    account->debits_pending += amount;
    return true;
}

bool
pay_account_release(Payment__Record__Account *account, int64_t amount)
{
    if (amount <= 0 || amount > account->debits_pending) {
        return false;
    }
    account->debits_pending -= amount;
    return true;
}

/* Move `amount` like pay_books_move(), even if that overdraws `debit`. */
static bool
post(Payment__Record__Account *debit, Payment__Record__Account *credit,
     int64_t amount, const char *what, int64_t now_ms,
     Payment__Record__Entry *ret_entry)
{
    int64_t debits;
    int64_t credits;

    if (!pay_minor_ok(amount) ||
        strcmp(debit->currency, credit->currency) != 0 ||
        (!is_external(credit) &&
         amount > PAY_MINOR_MAX - pay_account_posted(credit)) ||
        __builtin_add_overflow(debit->debits_posted, amount, &debits) ||
        __builtin_add_overflow(credit->credits_posted, amount, &credits)) {
        return false;
    }
    debit->debits_posted = debits;
    credit->credits_posted = credits;
    payment__record__entry__init(ret_entry);
    ret_entry->debit = debit->id;
    ret_entry->credit = credit->id;
    ret_entry->amount = amount;
    ret_entry->currency = debit->currency;
    ret_entry->at_ms = now_ms;
    ret_entry->what = what;
    return true;
}

bool
pay_books_move(Payment__Record__Account *debit,
               Payment__Record__Account *credit, int64_t amount,
               const char *what, int64_t now_ms,
               Payment__Record__Entry *ret_entry)
{
    return (is_external(debit) || amount <= pay_account_available(debit)) &&
           post(debit, credit, amount, what, now_ms, ret_entry);
}

bool
pay_books_capture(Payment__Record__Account *card,
                  Payment__Record__Account *merchant, int64_t held,
                  int64_t amount, int64_t now_ms,
                  Payment__Record__Entry *ret_entry)
{
    Payment__Record__Account released = *card;

    if (amount > held || !pay_account_release(&released, held) ||
        !post(&released, merchant, amount, "capture", now_ms, ret_entry)) {
        return false;
    }
    *card = released;
    return true;
}

int64_t
pay_books_excess(const Payment__Record__Account *card,
                 const Payment__Record__Account *outside)
{
    if (card->debits_posted != outside->credits_posted ||
        outside->debits_posted <= 0 ||
        card->credits_posted <= outside->debits_posted) {
        return 0;
    }
    return card->credits_posted - outside->debits_posted;
}
