/*
 * The lists in OTEL_RESOURCE_ATTRIBUTES and OTEL_EXPORTER_OTLP_HEADERS: W3C Baggage
 * without properties.
 */
#include "otlp/exporter.h"

#include "core/utf8.h"
#include "text/hex.h"
#include <string.h>

#define BLANKS " \t\r\n"

/* Trim a text and decode its %XX in place. A "%" that starts no escape is kept,
 * since people paste tokens unencoded. Returns the result, or NULL if it has
 * invalid UTF-8 or a zero byte. */
static char *
decode(char *text)
{
    size_t length, n = 0;

    text += strspn(text, BLANKS);
    length = strlen(text);
    while (length > 0 && strchr(BLANKS, text[length - 1]) != NULL) {
        length--;
    }
    for (size_t i = 0; i < length; i++) {
        if (text[i] == '%' && i + 2 < length &&
            rpcrt__hex_decode(text + i + 1, (uint8_t *)text + n, 1)) {
            n++;
            i += 2;
        } else {
            text[n++] = text[i];
        }
    }
    text[n] = '\0';
    return rpcrt__utf8_valid_size((const uint8_t *)text, n) == n ? text : NULL;
}

/* Add "key=value" to the list. Returns NULL on success, or an error message. */
static const char *
entry_add(struct otlp_pairs *pairs, char *entry)
{
    char *equals = strchr(entry, '=');
    const char *key, *value;

    if (equals == NULL) {
        return "expected key=value,key=value";
    }
    *equals = '\0';
    key = decode(entry);
    value = decode(equals + 1);
    if (key == NULL || value == NULL) {
        return "an entry is not UTF-8 text";
    }
    if (key[0] == '\0') {
        return "an entry has no key";
    }
    if (pairs->n == OTLP_PAIRS_MAX) {
        return "it has more than 128 entries";
    }
    otlp_pairs_set(pairs, key, value);
    return NULL;
}

const char *
otlp_pairs_parse(const char *text, struct otlp_pairs *ret_pairs)
{
    const char *problem = NULL;
    char *next = ret_pairs->text;

    ret_pairs->n = 0;
    if (strlen(text) >= sizeof ret_pairs->text) {
        return "it has 8 KiB or more";
    }
    memcpy(ret_pairs->text, text, strlen(text) + 1);
    while (next != NULL && problem == NULL) {
        char *entry = next;

        next = strchr(entry, ',');
        if (next != NULL) {
            *next++ = '\0';
        }
        if (entry[strspn(entry, BLANKS)] != '\0') {
            problem = entry_add(ret_pairs, entry);
        }
    }
    if (problem != NULL) {
        ret_pairs->n = 0;
    }
    return problem;
}

/* Return a key's index, or pairs->n if the key is absent. */
static size_t
find(const struct otlp_pairs *pairs, const char *key)
{
    size_t i = 0;

    while (i < pairs->n && strcmp(pairs->items[i].key, key) != 0) {
        i++;
    }
    return i;
}

const char *
otlp_pairs_get(const struct otlp_pairs *pairs, const char *key)
{
    size_t i = find(pairs, key);

    return i < pairs->n ? pairs->items[i].value : NULL;
}

void
otlp_pairs_set(struct otlp_pairs *pairs, const char *key, const char *value)
{
    size_t i = find(pairs, key);

    pairs->items[i] = (struct otlp_pair){.key = key, .value = value};
    pairs->n += i == pairs->n;
}
