#include "lib/money.h"
#include "text/lines.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define MINOR_MAX INT64_C(1000000000000000)

const char *
money_currency(const char *text, char ret_code[4])
{
    size_t i;

    if (strlen(text) != 3) {
        return text;
    }
    for (i = 0; i < 4; i++) {
        ret_code[i] = (char)toupper((unsigned char)text[i]);
    }
    return ret_code;
}

unsigned
money_exponent(const char *currency)
{
    /* The ISO 4217 currencies that don't have two decimal places. */
    static const struct {
        char code[4];
        unsigned exponent;
    } others[] = {{"BIF", 0}, {"CLP", 0}, {"DJF", 0}, {"GNF", 0}, {"ISK", 0},
                  {"JPY", 0}, {"KMF", 0}, {"KRW", 0}, {"PYG", 0}, {"RWF", 0},
                  {"UGX", 0}, {"UYI", 0}, {"VND", 0}, {"VUV", 0}, {"XAF", 0},
                  {"XOF", 0}, {"XPF", 0}, {"BHD", 3}, {"IQD", 3}, {"JOD", 3},
                  {"KWD", 3}, {"LYD", 3}, {"OMR", 3}, {"TND", 3}, {"CLF", 4},
                  {"UYW", 4}};
    size_t i;

    for (i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        if (strcmp(others[i].code, currency) == 0) {
            return others[i].exponent;
        }
    }
    return 2;
}

/* Consume up to `n_max` digits from `*text`, and append them to `*number`.
 * Returns the number of digits, or -1 if `*number` exceeds MINOR_MAX. */
static int
digits_read(const char **text, unsigned n_max, int64_t *number)
{
    int n = 0;

    while (**text >= '0' && **text <= '9' && (unsigned)n < n_max) {
        *number = *number * 10 + (**text - '0');
        if (*number > MINOR_MAX) {
            return -1;
        }
        (*text)++;
        n++;
    }
    return n;
}

bool
money_read(const char *text, const char *currency, int64_t *ret_minor)
{
    unsigned exponent = money_exponent(currency);
    int64_t minor = 0;
    int n = digits_read(&text, 40, &minor);
    unsigned i;

    if (n <= 0) {
        return false;
    }
    n = 0;
    if (*text == '.') {
        text++;
        n = digits_read(&text, exponent, &minor);
        if (n <= 0) {
            return false;
        }
    }
    for (i = (unsigned)n; i < exponent; i++) {
        minor *= 10;
        if (minor > MINOR_MAX) {
            return false;
        }
    }
    if (*text != '\0') {
        return false;
    }
    *ret_minor = minor;
    return true;
}

/* -- amounts as people write them ------------------------------------------ */

#define DIGITS "0123456789"
#define GROUPS_MAX 8u

/* An amount split at its separators: "1.234,50" has three groups of digits. */
struct groups {
    struct {
        const char *digits;
        size_t n_digits;
        char separator; /* the separator before this group: '.', ',', or ' ' for
                           any other */
    } items[GROUPS_MAX];
    size_t n;
};

const char *
money_sign(const char *currency)
{
    static const char *const signs[][2] = {{"EUR", "\xe2\x82\xac"},
                                           {"GBP", "\xc2\xa3"},
                                           {"USD", "$"},
                                           {"JPY", "\xc2\xa5"}};

    for (size_t i = 0; i < sizeof(signs) / sizeof(signs[0]); i++) {
        if (strcmp(signs[i][0], currency) == 0) {
            return signs[i][1];
        }
    }
    return NULL;
}

/* Strip the currency's code or symbol and the surrounding blanks, in place.
 * Returns the remaining text. */
static char *
currency_strip(char *text, const char *currency)
{
    const char *names[] = {currency, money_sign(currency)};
    size_t i;

    text = rpcrt__text_trim(text);
    for (i = 0; i < 2 && names[i] != NULL; i++) {
        size_t size = strlen(names[i]);
        size_t length = strlen(text);

        if (size > 0 && length > size &&
            strncasecmp(text, names[i], size) == 0) {
            return rpcrt__text_trim(text + size);
        }
        if (size > 0 && length > size &&
            strcasecmp(text + length - size, names[i]) == 0) {
            text[length - size] = '\0';
            return rpcrt__text_trim(text);
        }
    }
    return text;
}

/* Split a text into groups of digits. Returns false unless it consists of at
 * most GROUPS_MAX groups with single separators between them. */
static bool
groups_read(const char *text, struct groups *groups)
{
    char separator = '\0';

    groups->n = 0;
    for (;;) {
        size_t n = strspn(text, DIGITS);
        size_t blank;

        if (n == 0 || groups->n == GROUPS_MAX) {
            return false;
        }
        groups->items[groups->n].digits = text;
        groups->items[groups->n].n_digits = n;
        groups->items[groups->n++].separator = separator;
        text += n;
        if (*text == '\0') {
            return true;
        }
        blank = rpcrt__blank_size(text);
        blank = strncmp(text, "\xe2\x80\x99", 3) == 0 ? 3 : blank;
        blank = *text == '\'' ? 1 : blank;
        if (blank == 0 && *text != '.' && *text != ',') {
            return false;
        }
        separator = *text == '.' || *text == ',' ? *text : ' ';
        text += blank > 0 ? blank : 1;
    }
}

/* Return true if the first `n` groups form an integer with thousands
 * separators: the same separator throughout, each followed by three digits. */
static bool
are_thousands(const struct groups *groups, size_t n)
{
    size_t i;

    for (i = 1; i < n; i++) {
        if (groups->items[i].n_digits != 3 ||
            groups->items[i].separator != groups->items[1].separator) {
            return false;
        }
    }
    return n == 1 || (groups->items[0].n_digits <= 3 &&
                      groups->items[0].digits[0] != '0');
}

/* Parse an amount in scientific notation, "1.25050E+03" or "1,2505e3". Returns
 * false unless it is a whole number of minor units, up to MINOR_MAX. It needs a
 * decimal mark or a sign, because "13e05" is also a way to type 13.05 euros. */
static bool
scientific_read(const char *text, const char *currency, int64_t *ret_minor)
{
    size_t n_whole = strspn(text, DIGITS);
    const char *mark = text + n_whole;
    const char *power;
    int64_t minor = 0;
    long n_left; /* digits up to and including the minor unit's */

    if (*mark == '.' || *mark == ',') {
        mark += 1 + strspn(mark + 1, DIGITS);
    }
    if (n_whole == 0 || (*mark != 'E' && *mark != 'e')) {
        return false;
    }
    power = mark + (mark[1] == '+' || mark[1] == '-' ? 2 : 1);
    if (power == text + n_whole + 1 || *power == '\0' || strlen(power) > 3 ||
        power[strspn(power, DIGITS)] != '\0') {
        return false;
    }
    n_left =
        (long)(n_whole + money_exponent(currency)) + strtol(mark + 1, NULL, 10);
    for (; text < mark || n_left > 0; n_left--) {
        int digit;

        text += *text == '.' || *text == ',' ? 1 : 0;
        digit = text < mark ? *text++ - '0' : 0;
        minor = n_left > 0 ? 10 * minor + digit : minor;
        if (minor > MINOR_MAX || (n_left <= 0 && digit != 0)) {
            return false;
        }
    }
    *ret_minor = minor;
    return true;
}

/* Convert an amount without a currency or an exponent, like money_plain(). */
static enum money_form
separators_remove(const char *text, unsigned exponent,
                  char ret_plain[MONEY_PLAIN_SIZE])
{
    enum money_form form = MONEY_FORM_KNOWN;
    struct groups groups;
    size_t n_whole;
    size_t i;

    if (!groups_read(text, &groups)) {
        return MONEY_FORM_NONE;
    }
    n_whole = groups.n;
    if (!are_thousands(&groups, groups.n)) {
        n_whole--; /* the last group holds the decimals */
        if (groups.items[n_whole].separator == ' ' ||
            !are_thousands(&groups, n_whole) ||
            (n_whole > 1 &&
             groups.items[n_whole].separator == groups.items[1].separator)) {
            return MONEY_FORM_NONE;
        }
    } else if (groups.n == 2 && groups.items[1].separator != ' ' &&
               exponent > 0) {
        /* A single separator before three digits may mark thousands or
         * decimals. Some currencies, such as the Kuwaiti dinar, have three
         * decimal places. */
        if (exponent == 3) {
            n_whole = 1;
            form = groups.items[1].separator == ',' ? MONEY_FORM_COMMA
                                                    : MONEY_FORM_KNOWN;
        } else {
            form = MONEY_FORM_AMBIGUOUS;
        }
    }
    /* The result fits, because it is no longer than `text`: the decimal point
     * replaces a separator. */
    for (i = 0; i < groups.n; i++) {
        if (i == n_whole) {
            *ret_plain++ = '.';
        }
        memcpy(ret_plain, groups.items[i].digits, groups.items[i].n_digits);
        ret_plain += groups.items[i].n_digits;
    }
    *ret_plain = '\0';
    return form;
}

enum money_form
money_plain(const char *text, const char *currency,
            char ret_plain[MONEY_PLAIN_SIZE])
{
    char copy[MONEY_PLAIN_SIZE];
    size_t length = strlen(text);
    int64_t minor;

    if (length >= sizeof(copy)) {
        return MONEY_FORM_NONE;
    }
    memcpy(copy, text, length + 1);
    text = currency_strip(copy, currency);
    if (scientific_read(text, currency, &minor)) {
        money_write(minor, currency, ret_plain);
        return MONEY_FORM_KNOWN;
    }
    return separators_remove(text, money_exponent(currency), ret_plain);
}

/* -- formatting ------------------------------------------------------------ */

void
money_write(int64_t minor, const char *currency, char ret_text[MONEY_TEXT_SIZE])
{
    unsigned exponent = money_exponent(currency);
    uint64_t amount = minor < 0 ? 0 - (uint64_t)minor : (uint64_t)minor;
    uint64_t unit = 1;
    unsigned i;

    for (i = 0; i < exponent; i++) {
        unit *= 10;
    }
    if (exponent == 0) {
        (void)snprintf(ret_text, MONEY_TEXT_SIZE, "%s%llu",
                       minor < 0 ? "-" : "", (unsigned long long)amount);
    } else {
        (void)snprintf(ret_text, MONEY_TEXT_SIZE, "%s%llu.%0*llu",
                       minor < 0 ? "-" : "",
                       (unsigned long long)(amount / unit), (int)exponent,
                       (unsigned long long)(amount % unit));
    }
}

const char *
money_amount(int64_t minor, const char *currency,
             char ret_text[MONEY_AMOUNT_SIZE])
{
    char decimal[MONEY_TEXT_SIZE];

    if (currency == NULL) {
        (void)snprintf(ret_text, MONEY_AMOUNT_SIZE, "-");
        return ret_text;
    }
    money_write(minor, currency, decimal);
    (void)snprintf(ret_text, MONEY_AMOUNT_SIZE, "%s %.8s", decimal, currency);
    return ret_text;
}
