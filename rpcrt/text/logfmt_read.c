/*
 * Reads the values of a log line. Only programs link this file.
 */
#include "text/logfmt.h"

#include "text/decode.h"
#include "text/hex.h"

#include <string.h>

static bool
unit_read(const char *at, uint8_t ret_unit[2])
{
    return at[0] == '\\' && at[1] == 'u' &&
           rpcrt__hex_decode(at + 2, ret_unit, 2);
}

/* Decode a character in \uXXXX escapes, which are UTF-16, to UTF-8 at `*to`.
 * Returns the end of the escapes, or `at` if there is none. The UTF-8 is never
 * longer than they are. */
static char *
units_decode(char *at, char **to)
{
    char text[RPCRT__DECODED_SIZE(4)];
    uint8_t units[4];
    size_t size = 2;

    if (!unit_read(at, units)) {
        return at;
    }
    if (units[0] == 0 && units[1] < 0x80) {
        *(*to)++ = (char)(units[1] == 0 ? ' ' : units[1]);
        return at + 6;
    }
    if ((units[0] & 0xfc) == 0xd8 && unit_read(at + 6, units + 2) &&
        (units[2] & 0xfc) == 0xdc) {
        size = 4;
    }
    at += 3 * size;
    if (rpcrt__utf16_decode("UTF-16BE", units, &size, text) != NULL) {
        size = 3;
        memcpy(text, "\xef\xbf\xbd", sizeof "\xef\xbf\xbd"); /* U+FFFD */
    }
    memcpy(*to, text, size);
    *to += size;
    return at;
}

/* Decode in place the string whose opening quote is at `*at`, advance past it,
 * and return it. `*ret_whole` is false if the line was truncated inside the
 * string. */
static char *
string_take(char **at, bool *ret_whole)
{
    char *text = *at;
    char *from = text + 1;
    char *to = text;

    while (*from != '\0' && *from != '"') {
        char *end = units_decode(from, &to);

        if (end != from) {
            from = end;
        } else if (from[0] == '\\' && from[1] != '\0') {
            *to++ = (char)(strchr("bfnrt", from[1]) != NULL ? ' ' : from[1]);
            from += 2;
        } else {
            *to++ = *from++;
        }
    }
    *ret_whole = *from == '"';
    *at = from + (*from == '"');
    *to = '\0';
    return text;
}

/* Return the unquoted value at `*at`, which ends at any character in `ends`,
 * and advance past it. `*ret_whole` is false if the line ended first. */
static char *
bare_take(char **at, const char *ends, bool *ret_whole)
{
    char *text = *at;
    char *end = text + strcspn(text, ends);

    *ret_whole = *end != '\0';
    *at = end + (*end != '\0');
    *end = '\0';
    return text;
}

char *
rpcrt__logfmt_take(char **at, const char *ends, bool *ret_whole)
{
    return **at == '"' ? string_take(at, ret_whole)
                       : bare_take(at, ends, ret_whole);
}
