/*
 * Parses and prints timestamps (RFC 3339) and durations. The C library's
 * calendar isn't used, because it depends on time zones and locales.
 */
#include "wire/json/forms.h"

#include "core/decimal.h"

#include <string.h>

#define DAY 86400

/* -- digits and fractions -------------------------------------------------- */

/* Write a fraction of a second with 3, 6 or 9 digits, or nothing for 0. Returns the
 * end. */
static char *
print_fraction(char *at, int32_t nanos)
{
    if (nanos == 0) {
        return at;
    }
    *at++ = '.';
    at = rpcrt__decimal_write_padded(at, (uint32_t)nanos, 9);
    return at - (nanos % 1000000 == 0 ? 6 : nanos % 1000 == 0 ? 3 : 0);
}

/* Write a separator and two digits. Returns the end. */
static char *
print_part(char *at, char separator, int number)
{
    *at = separator;
    return rpcrt__decimal_write_padded(at + 1, (uint32_t)number, 2);
}

/* Consume exactly `n` decimal digits. Returns false if there are fewer. */
static bool
take_digits(struct rpcrt__json_slice *text, size_t n, int64_t *ret_value)
{
    int64_t value = 0;
    size_t i;

    if (text->size < n) {
        return false;
    }
    for (i = 0; i < n; i++) {
        char c = text->data[i];

        if (c < '0' || c > '9') {
            return false;
        }
        value = 10 * value + (c - '0');
    }
    text->data += n;
    text->size -= n;
    *ret_value = value;
    return true;
}

static bool
take(struct rpcrt__json_slice *text, char c)
{
    if (text->size == 0 || *text->data != c) {
        return false;
    }
    text->data++;
    text->size--;
    return true;
}

static size_t
count_digits(struct rpcrt__json_slice text)
{
    size_t n = 0;

    while (n < text.size && text.data[n] >= '0' && text.data[n] <= '9') {
        n++;
    }
    return n;
}

/* Consume an optional fraction of a second: a point and 1 to 9 digits. Returns
 * false if it is malformed. */
static bool
take_fraction(struct rpcrt__json_slice *text, int64_t *ret_nanos)
{
    size_t n;

    *ret_nanos = 0;
    if (!take(text, '.')) {
        return true;
    }
    n = count_digits(*text);
    if (n == 0 || n > 9 || !take_digits(text, n, ret_nanos)) {
        return false;
    }
    for (; n < 9; n++) {
        *ret_nanos *= 10;
    }
    return true;
}

/* -- calendar -------------------------------------------------------------- */

/* days_of() and date_of() convert between a date and days since 1970. They
 * count in eras of 400 years (146097 days), with years that begin in March. */

static int64_t
days_of(int64_t year, int64_t month, int64_t day)
{
    int64_t shifted = month <= 2 ? year - 1 : year;
    int64_t era = shifted / 400; /* years are never negative here */
    int64_t in_era = shifted - era * 400;
    int64_t day_of_year = (153 * ((month + 9) % 12) + 2) / 5 + day - 1;

    return era * 146097 + in_era * 365 + in_era / 4 - in_era / 100 +
           day_of_year - 719468;
}

static void
date_of(int64_t days, int *ret_year, int *ret_month, int *ret_day)
{
    int64_t since = days + 719468;
    int64_t era = since / 146097;
    int64_t in_era = since - era * 146097;
    int64_t year =
        (in_era - in_era / 1460 + in_era / 36524 - in_era / 146096) / 365;
    int64_t day_of_year = in_era - (365 * year + year / 4 - year / 100);
    int64_t month = (5 * day_of_year + 2) / 153; /* March is 0 */

    *ret_day = (int)(day_of_year - (153 * month + 2) / 5 + 1);
    *ret_month = (int)(month < 10 ? month + 3 : month - 9);
    *ret_year = (int)(year + era * 400 + (*ret_month <= 2 ? 1 : 0));
}

static int64_t
days_in(int64_t year, int64_t month)
{
    return month == 12 ? 31
                       : days_of(year, month + 1, 1) - days_of(year, month, 1);
}

/* -- timestamps ------------------------------------------------------------ */

bool
rpcrt__json_timestamp_print(int64_t seconds, int32_t nanos,
                            char ret_text[RPCRT__JSON_TIME_SIZE])
{
    int64_t since;
    int second_of_day;
    char *at;
    int year;
    int month;
    int day;

    if (!rpcrt__json_is_timestamp(seconds, nanos)) {
        return false;
    }
    since = seconds - RPCRT__TIMESTAMP_MIN;
    second_of_day = (int)(since % DAY);
    date_of(since / DAY + RPCRT__TIMESTAMP_MIN / DAY, &year, &month, &day);
    at = rpcrt__decimal_write_padded(ret_text, (uint32_t)year, 4);
    at = print_part(at, '-', month);
    at = print_part(at, '-', day);
    at = print_part(at, 'T', second_of_day / 3600);
    at = print_part(at, ':', second_of_day / 60 % 60);
    at = print_part(at, ':', second_of_day % 60);
    memcpy(print_fraction(at, nanos), "Z", sizeof "Z");
    return true;
}

/* Consume a time zone such as "Z", "+02:00" or "-08:30", and store its offset
 * in seconds. Returns false if it is malformed. */
static bool
take_zone(struct rpcrt__json_slice *text, int64_t *ret_seconds)
{
    int64_t sign = text->size > 0 && *text->data == '-' ? -1 : 1;
    int64_t hours = 0;
    int64_t minutes = 0;

    *ret_seconds = 0;
    if (take(text, 'Z')) {
        return true;
    }
    if (!(take(text, '+') || take(text, '-')) ||
        !take_digits(text, 2, &hours) || !take(text, ':') ||
        !take_digits(text, 2, &minutes) || hours > 23 || minutes > 59) {
        return false;
    }
    *ret_seconds = sign * (hours * 3600 + minutes * 60);
    return true;
}

bool
rpcrt__json_timestamp_parse(struct rpcrt__json_slice text, int64_t *ret_seconds,
                            int32_t *ret_nanos)
{
    int64_t year = 0;
    int64_t month = 0;
    int64_t day = 0;
    int64_t hour = 0;
    int64_t minute = 0;
    int64_t second = 0;
    int64_t nanos = 0;
    int64_t zone = 0;
    int64_t sum;

    if (!take_digits(&text, 4, &year) || !take(&text, '-') ||
        !take_digits(&text, 2, &month) || !take(&text, '-') ||
        !take_digits(&text, 2, &day) || !take(&text, 'T') ||
        !take_digits(&text, 2, &hour) || !take(&text, ':') ||
        !take_digits(&text, 2, &minute) || !take(&text, ':') ||
        !take_digits(&text, 2, &second) || !take_fraction(&text, &nanos) ||
        !take_zone(&text, &zone) || text.size > 0) {
        return false;
    }
    if (year < 1 || month < 1 || month > 12 || day < 1 ||
        day > days_in(year, month) || hour > 23 || minute > 59 || second > 59) {
        return false;
    }
    sum = days_of(year, month, day) * DAY + hour * 3600 + minute * 60 + second -
          zone;
    if (!rpcrt__json_is_timestamp(sum, 0)) {
        return false;
    }
    *ret_seconds = sum;
    *ret_nanos = (int32_t)nanos;
    return true;
}

/* -- durations ------------------------------------------------------------- */

bool
rpcrt__json_duration_print(int64_t seconds, int32_t nanos,
                           char ret_text[RPCRT__JSON_TIME_SIZE])
{
    bool negative = seconds < 0 || nanos < 0;
    char *at;

    if (!rpcrt__json_is_duration(seconds, nanos)) {
        return false;
    }
    *ret_text = '-';
    at = rpcrt__decimal_write(ret_text + negative,
                              (uint64_t)(negative ? -seconds : seconds));
    memcpy(print_fraction(at, negative ? -nanos : nanos), "s", sizeof "s");
    return true;
}

bool
rpcrt__json_duration_parse(struct rpcrt__json_slice text, int64_t *ret_seconds,
                           int32_t *ret_nanos)
{
    bool negative = take(&text, '-');
    size_t n = count_digits(text);
    int64_t seconds = 0;
    int64_t nanos = 0;

    if (n == 0 || n > 12 || !take_digits(&text, n, &seconds) ||
        !take_fraction(&text, &nanos) || !take(&text, 's') || text.size > 0 ||
        !rpcrt__json_is_duration(seconds, 0)) {
        return false;
    }
    *ret_seconds = negative ? -seconds : seconds;
    *ret_nanos = (int32_t)(negative ? -nanos : nanos);
    return true;
}
