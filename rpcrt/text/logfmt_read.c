/*
 * Reads the values of a log line. Only programs link this file.
 */
#include "text/logfmt.h"

#include "text/decode.h"
#include "text/hex.h"

#include <string.h>

/* Decode a run of \uXXXX escapes, which are UTF-16, to UTF-8 at `*to`. Returns
 * the end of the run. The UTF-8 is never longer than the escapes that it
 * replaces. */
static char *
units_decode(char *at, char **to)
{
    struct rpcrt__decoder decoder = {.encoding = RPCRT__ENCODING_UTF16_BE};
    char text[RPCRT__DECODED_SIZE(2)];
    uint8_t unit[2];

    while (at[0] == '\\' && at[1] == 'u' &&
           rpcrt__hex_decode(at + 2, unit, sizeof unit)) {
        size_t size;

        if (unit[0] == 0 && unit[1] == 0) {
            unit[1] = ' ';
        }
        size = rpcrt__decode(&decoder, unit, sizeof unit, text);
        memcpy(*to, text, size);
        *to += size;
        at += 6;
    }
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
