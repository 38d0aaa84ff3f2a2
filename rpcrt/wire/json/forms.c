/*
 * The integers, base64 and FieldMask paths of forms.h. time.c has the
 * timestamps and durations.
 */
#include "wire/json/forms.h"

#include "text/base64.h"

#include <string.h>

/* -- integers -------------------------------------------------------------- */

/* The most decimal digits that a 64-bit number has. */
#define DIGITS_MAX 20

/* The magnitude at which an exponent stops being read. Only a gigabyte of
 * digits could compensate for it. */
#define EXPONENT_MAX 1000000000

/* Parse a number's decimal exponent. `at` points after the "e". */
static int64_t
exponent_of(const char *at, const char *end)
{
    bool negative = at < end && *at == '-';
    int64_t exponent = 0;

    at += at < end && (*at == '-' || *at == '+');
    for (; at < end && exponent < EXPONENT_MAX; at++) {
        exponent = 10 * exponent + (*at - '0');
    }
    return negative ? -exponent : exponent;
}

/* Append a decimal digit to `*value`. Returns false on overflow. */
static bool
add_digit(uint64_t *value, unsigned digit)
{
    if (*value > (UINT64_MAX - digit) / 10) {
        return false;
    }
    *value = 10 * *value + digit;
    return true;
}

bool
rpcrt__json_integer_parse(struct rpcrt__json_slice text, bool *ret_negative,
                          uint64_t *ret_magnitude)
{
    const char *at = text.data;
    const char *end = text.data + text.size;
    const char *mark; /* the "e", or the end */
    const char *last; /* just past the last non-zero digit */
    const char *dot;  /* the decimal point, or `mark` */
    uint64_t value = 0;
    int64_t exponent = 0; /* power of ten of the last non-zero digit */

    if (text.size == 0 ||
        rpcrt__json_number_size(text.data, text.size) != text.size) {
        return false;
    }
    *ret_negative = *at == '-';
    *ret_magnitude = 0;
    at += *at == '-';
    for (mark = at; mark < end && *mark != 'e' && *mark != 'E'; mark++) {
    }
    dot = memchr(at, '.', (size_t)(mark - at));
    dot = dot != NULL ? dot : mark;
    for (last = mark; last > at && (last[-1] == '0' || last[-1] == '.');) {
        last--;
    }
    if (last == at) {
        return true;
    }
    exponent = mark < end ? exponent_of(mark + 1, end) : 0;
    exponent += last <= dot ? dot - last : dot - last + 1;
    if (exponent < 0 || exponent > DIGITS_MAX) {
        return false;
    }
    for (; at < last; at++) {
        if (*at != '.' && !add_digit(&value, (unsigned)(*at - '0'))) {
            return false;
        }
    }
    for (; exponent > 0; exponent--) {
        if (!add_digit(&value, 0)) {
            return false;
        }
    }
    *ret_magnitude = value;
    return true;
}

/* -- base64 ---------------------------------------------------------------- */

void
rpcrt__json_base64_print(const uint8_t *data, size_t size,
                         struct rpcrt__json_buffer *out)
{
    uint8_t *text =
        size > 0
            ? rpcrt__json_buffer_extend(out, rpcrt__base64_encoded_size(size))
            : NULL;

    if (text != NULL) {
        rpcrt__base64_encode(data, size, text);
    }
}

bool
rpcrt__json_base64_parse(struct rpcrt__json_slice text,
                         struct rpcrt__json_buffer *out)
{
    size_t size = rpcrt__base64_decoded_size(text.data, text.size);
    uint8_t *data;

    if (size == 0) {
        return text.size == 0;
    }
    /* The buffer remembers a failed allocation, and the caller reports it. */
    data = rpcrt__json_buffer_extend(out, size);
    return data == NULL || rpcrt__base64_decode(text.data, text.size, data);
}

/* -- FieldMask paths ------------------------------------------------------- */

/* Return the size of the text in backticks at `at`, with both, or else 0. */
static size_t
quoted_size(const char *at, const char *end)
{
    const char *last =
        *at == '`' ? memchr(at + 1, '`', (size_t)(end - at - 1)) : NULL;

    return last != NULL ? (size_t)(last + 1 - at) : 0;
}

size_t
rpcrt__json_path_find(struct rpcrt__json_slice text, char c)
{
    size_t i = 0;

    while (i < text.size && text.data[i] != c) {
        size_t quoted = quoted_size(text.data + i, text.data + text.size);

        i += quoted > 0 ? quoted : 1;
    }
    return i;
}

bool
rpcrt__json_path_print(const char *path, struct rpcrt__json_buffer *out)
{
    const char *end = path + strlen(path);

    if (*path == '\0') {
        return false;
    }
    for (; *path != '\0'; path++) {
        size_t quoted = quoted_size(path, end);
        char c = *path;

        if (quoted > 0) {
            rpcrt__json_buffer_add(out, path, quoted);
            path += quoted - 1;
            continue;
        }
        if (c >= 'A' && c <= 'Z') {
            return false;
        }
        if (c == '_') {
            c = *++path;
            if (c < 'a' || c > 'z') {
                return false;
            }
            c = (char)(c - 'a' + 'A');
        }
        rpcrt__json_buffer_add(out, &c, 1);
    }
    return true;
}

bool
rpcrt__json_path_parse(struct rpcrt__json_slice text,
                       struct rpcrt__json_buffer *out)
{
    size_t i;

    for (i = 0; i < text.size; i++) {
        size_t quoted = quoted_size(text.data + i, text.data + text.size);
        char c = text.data[i];

        if (quoted > 0) {
            rpcrt__json_buffer_add(out, text.data + i, quoted);
            i += quoted - 1;
            continue;
        }
        if (c == '_') {
            return false;
        }
        if (c >= 'A' && c <= 'Z') {
            rpcrt__json_buffer_add(out, "_", 1);
            c = (char)(c - 'A' + 'a');
        }
        rpcrt__json_buffer_add(out, &c, 1);
    }
    return text.size > 0;
}
