/*
 * Amounts as people write them, "12.50", and as programs count them, in minor
 * units. No floating point: an amount that is not exact is refused.
 */
#ifndef CLIENTS_LIB_MONEY_H
#define CLIENTS_LIB_MONEY_H

#include <stdbool.h>
#include <stdint.h>

/* Digits behind the point in a currency of ISO 4217: EUR 2, JPY 0, KWD 3; 2 for
 * unknown ones. */
unsigned money_exponent(const char *currency);

/* Read a decimal with at most as many digits behind the point as the currency
 * has: "12.5" and "12" are fine, "12.505" and "1e3" are not. Up to 10^15 minor
 * units, not below zero. */
bool money_read(const char *text, const char *currency, int64_t *ret_minor);

/* The code of a currency in capital letters, as people write eur, too; `text` if it has
 * not three characters. */
const char *money_currency(const char *text, char ret_code[4]);

/* What money_plain() makes of an amount. */
enum money_form {
    MONEY_FORM_KNOWN,
    MONEY_FORM_AMBIGUOUS, /* "1.234" EUR; what is written is the larger one */
    MONEY_FORM_NONE       /* no amount */
};

/* Write an amount as spreadsheets have it, "1.234,50 EUR" or "$1,234.50", as
 * money_read() takes it: "1234.50". */
#define MONEY_PLAIN_SIZE 48u
enum money_form money_plain(const char *text, const char *currency,
                            char ret_plain[MONEY_PLAIN_SIZE]);

/* Write an amount with all its digits: "12.50", "-0.05". */
#define MONEY_TEXT_SIZE 32u
void money_write(int64_t minor, const char *currency,
                 char ret_text[MONEY_TEXT_SIZE]);

/* The same with the currency: "12.50 EUR"; "-" if that is NULL. Returns ret_text. */
#define MONEY_AMOUNT_SIZE 48u
const char *money_amount(int64_t minor, const char *currency,
                         char ret_text[MONEY_AMOUNT_SIZE]);

/* The same of a message Money, of any service; "-" without one. */
#define MONEY_SHOW(money, ret_text)                                            \
    money_amount((money) == NULL ? 0 : (money)->minor,                         \
                 (money) == NULL ? NULL : (money)->currency, (ret_text))

#endif
