/*
 * Parse Retry-After: seconds, or a date in any of HTTP's three formats (RFC 9110,
 * 5.6.7). strptime() would depend on the program's locale.
 */
#include "http/retry_after.h"

#include "core/ascii.h"
#include "tls/x509/pem.h"
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define YEAR_S INT64_C(31556952)

/* Return true if a date matches `pattern`, and fill in `*ret_utc`. Y, D, h, m
 * and s match a digit of the year, day, hour, minute and second; "_" a digit of
 * the day or a space; and "N" a month's three letters. The year is stored as
 * written. */
static bool
match(const char *text, const char *pattern, struct tm *ret_utc)
{
    static const char months[] = "JanFebMarAprMayJunJulAugSepOctNovDec";
    static const char letters[] = "YD_hms";
    struct tm utc = {.tm_mon = 0};
    int *const fields[] = {&utc.tm_year, &utc.tm_mday, &utc.tm_mday,
                           &utc.tm_hour, &utc.tm_min,  &utc.tm_sec};

    for (; *pattern != '\0'; pattern++, text++) {
        const char *letter = strchr(letters, *pattern);

        if (*pattern == 'N') {
            while (utc.tm_mon < 12 &&
                   strncmp(text, &months[3 * (size_t)utc.tm_mon], 3) != 0) {
                utc.tm_mon++;
            }
            if (utc.tm_mon == 12) {
                return false;
            }
            text += 2;
        } else if (letter != NULL && *text >= '0' && *text <= '9') {
            int *field = fields[letter - letters];

            *field = *field * 10 + (*text - '0');
        } else if (letter != NULL ? *pattern != '_' || *text != ' '
                                  : *text != *pattern) {
            return false;
        }
    }
    *ret_utc = utc;
    return text[strspn(text, " \t")] == '\0' && utc.tm_mday >= 1 &&
           utc.tm_mday <= 31 && utc.tm_hour < 24 && utc.tm_min < 60 &&
           utc.tm_sec <= 60;
}

/* Convert a date to seconds since 1970. Returns false if the date is malformed. */
static bool
date_parse(const char *text, int64_t now_s, int64_t *ret_s)
{
    struct tm utc;

    while (rpcrt__ascii_is_alnum(*text)) { /* skip the day of the week */
        text++;
    }
    if (match(text, ", DD-N-YY hh:mm:ss GMT", &utc)) {
        /* Choose the latest century that is at most 50 years ahead. */
        int latest = (int)(1970 + now_s / YEAR_S + 50);

        utc.tm_year = latest - (latest - utc.tm_year) % 100;
    } else if (!match(text, ", DD N YYYY hh:mm:ss GMT", &utc) &&
               !match(text, " N _D hh:mm:ss YYYY", &utc)) {
        return false;
    }
    utc.tm_year -= 1900;
    *ret_s = rpcrt__utc_s(&utc);
    return true;
}

uint32_t
http_retry_after_ms(const char *value, const char *date, int64_t now_s,
                    uint32_t max_ms)
{
    const char *rest = value + strspn(value, "0123456789");
    unsigned long long seconds = 0;
    int64_t at_s, from_s = now_s;

    /* Some servers send a fraction, which is rounded up. */
    if (rest > value && strchr(" \t.", *rest) != NULL) {
        seconds = strtoull(value, NULL, 10);
        seconds += *rest == '.' && seconds < UINT32_MAX;
    } else if (date_parse(value, now_s, &at_s)) {
        (void)date_parse(date, now_s, &from_s);
        seconds = at_s > from_s ? (unsigned long long)(at_s - from_s) : 0;
    }
    return seconds < max_ms / 1000 ? (uint32_t)seconds * 1000 : max_ms;
}
