/*
 * Converts amounts of money between decimal text, "12.50", and minor units. No
 * floating point is used, and an amount that can't be represented exactly is
 * rejected.
 */
#ifndef CLIENTS_LIB_MONEY_H
#define CLIENTS_LIB_MONEY_H

#include <stdbool.h>
#include <stdint.h>

/* Return the number of decimal places of an ISO 4217 currency: EUR 2, JPY 0,
 * KWD 3. Returns 2 for an unknown currency. */
unsigned money_exponent(const char *currency);

/* Parse a decimal amount into minor units, from 0 to 10^15. It may have at most
 * the currency's decimal places: "12.5" and "12" are valid euros, but "12.505"
 * and "1e3" are not. Returns false if the amount is invalid. */
bool money_read(const char *text, const char *currency, int64_t *ret_minor);

/* Convert a currency code such as "eur" to upper case, and return `ret_code`.
 * Returns `text` unchanged if it isn't three characters long. */
const char *money_currency(const char *text, char ret_code[4]);

/* Return the symbol of EUR, GBP, USD or JPY, and NULL for other currencies. */
const char *money_sign(const char *currency);

/* The result of money_plain(). */
enum money_form {
    MONEY_FORM_KNOWN,
    MONEY_FORM_AMBIGUOUS, /* as in "1.234" EUR; the larger reading, 1234, is
                             written */
    MONEY_FORM_COMMA,     /* as in "1,234" KWD; 1.234 is written, which is right
                             only if other prices prove the decimal comma */
    MONEY_FORM_NONE       /* the text isn't an amount */
};

/* Convert an amount as people and spreadsheets write it, such as "1.234,50 EUR",
 * "$1,234.50" or "1.2345E+03", to the format of money_read(): "1234.50". Returns
 * whether the text was valid, ambiguous or invalid. minorOf() in
 * clients/web/page.js has the same rule. */
#define MONEY_PLAIN_SIZE 48u
enum money_form money_plain(const char *text, const char *currency,
                            char ret_plain[MONEY_PLAIN_SIZE]);

/* Format an amount with all of its currency's decimal places: "12.50",
 * "-0.05". */
#define MONEY_TEXT_SIZE 32u
void money_write(int64_t minor, const char *currency,
                 char ret_text[MONEY_TEXT_SIZE]);

/* Format an amount with its currency, "12.50 EUR", or as "-" if `currency` is
 * NULL. Returns `ret_text`. */
#define MONEY_AMOUNT_SIZE 48u
const char *money_amount(int64_t minor, const char *currency,
                         char ret_text[MONEY_AMOUNT_SIZE]);

/* Format any service's Money message like money_amount(), or as "-" if `money`
 * is NULL. */
#define MONEY_SHOW(money, ret_text)                                            \
    money_amount((money) == NULL ? 0 : (money)->minor,                         \
                 (money) == NULL ? NULL : (money)->currency, (ret_text))

#endif
