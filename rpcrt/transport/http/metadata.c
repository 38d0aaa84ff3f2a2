#include "transport/http/metadata.h"

#include "core/metadata.h"
#include "transport/http/text.h"
#include <rpcrt/actor.h>
#include <rpcrt/retry.h>
#include <stdlib.h>
#include <string.h>

/* Headers that belong to HTTP, an RPC protocol or the browser, and aren't
 * metadata. Sorted for bsearch(). */
static const char *const reserved_names[] = {
    "cache-control",
    "connection",
    "cookie",
    "date",
    "dnt",
    "expect",
    "host",
    "keep-alive",
    "origin",
    "pragma",
    "priority",
    "referer",
    "te",
    "trailer",
    "transfer-encoding",
    "upgrade",
    "upgrade-insecure-requests",
    "user-agent",
    "via",
    "x-grpc-web",
    "x-user-agent",
};
static const char *const reserved_prefixes[] = {
    ":",   "accept", "connect-", "content-", "grpc-",
    "if-", "proxy-", "rpcrt-",   "sec-"};

static int
compare(const void *name, const void *element)
{
    return strcmp(name, *(const char *const *)element);
}

/* gRPC's name for RPCRT_RETRY_PUSHBACK. It counts as metadata, although other
 * "grpc-" headers don't. */
#define GRPC_PUSHBACK "grpc-retry-pushback-ms"

static bool
is_metadata(const char *name)
{
    if (strcmp(name, GRPC_PUSHBACK) == 0) {
        return true;
    }
    for (size_t i = 0;
         i < sizeof reserved_prefixes / sizeof reserved_prefixes[0]; i++) {
        const char *prefix = reserved_prefixes[i];

        if (*name == *prefix && strncmp(name, prefix, strlen(prefix)) == 0) {
            return false;
        }
    }
    return bsearch(name, reserved_names,
                   sizeof reserved_names / sizeof reserved_names[0],
                   sizeof reserved_names[0], compare) == NULL;
}

/* Return the metadata key for field `i`. This is the header's name, except that
 * gRPC's two retry headers map to rpcrt's keys. */
static const char *
key_of(const struct http_fields *fields, size_t i)
{
    const char *name = http_field_name(fields, i);

    if (strcmp(name, HTTP_GRPC_ATTEMPTS) == 0) {
        return RPCRT_PREVIOUS_ATTEMPTS;
    }
    return strcmp(name, GRPC_PUSHBACK) == 0 ? name + 5 : name;
}

/* Return true for keys that control access or idempotency. Escaping such a
 * value could make it equal another client's, so the server gets it unchanged.
 * If it has invalid bytes, the server rejects the call and names the key. */
static bool
must_be_exact(const char *key)
{
    static const char *const keys[] = {RPCRT_IDEMPOTENCY_KEY,
                                       RPCRT_FIRST_ATTEMPT, "authorization",
                                       RPCRT_ACTOR_KEY, "actor-secret"};

    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        if (strcmp(key, keys[i]) == 0) {
            return true;
        }
    }
    return false;
}

/* Decode and append a binary header's value, which may be several base64 texts
 * separated by commas. Returns false if one is invalid or memory runs out. */
static bool
add_binary(const char *value, size_t size, struct http_buffer *out)
{
    for (;;) {
        const char *comma = memchr(value, ',', size);
        size_t part = comma == NULL ? size : (size_t)(comma - value);

        if (!http_add_unbase64(out, value, part)) {
            return false;
        }
        if (comma == NULL) {
            return true;
        }
        if (!http_buffer_add(out, ",", 1)) {
            return false;
        }
        value += part + 1;
        size -= part + 1;
        while (size > 0 && *value == ' ') {
            value++;
            size--;
        }
    }
}

static void
put_u16(uint8_t *at, size_t value)
{
    at[0] = (uint8_t)value;
    at[1] = (uint8_t)(value >> 8);
}

/* Return true if a field before field `i` has the same metadata key. */
static bool
is_repeated_key(const struct http_fields *fields, size_t i)
{
    for (size_t j = 0; j < i; j++) {
        if (strcmp(key_of(fields, j), key_of(fields, i)) == 0) {
            return true;
        }
    }
    return false;
}

/* Append field `i` and all later fields with the same key as one metadata
 * entry. With `exact`, text isn't escaped. Returns false for invalid base64, or
 * if out of memory. The 16-bit size can only overflow for a value that exceeds
 * the metadata limit anyway. */
static bool
add_entry(const struct http_fields *fields, size_t i, bool exact,
          struct http_buffer *out)
{
    const char *key = key_of(fields, i);
    size_t key_size = strlen(key);
    bool binary = rpcrt__metadata_is_binary(key, key_size);
    const char *between = strcmp(key, "cookie") == 0 ? "; " : ", ";
    size_t begin = http_buffer_size(out);
    size_t end = begin + 4 + key_size;
    /* rpcrt's clients send the attempt count under two names, so use only the
     * first field. */
    size_t last = strcmp(key, RPCRT_PREVIOUS_ATTEMPTS) == 0 ? i : fields->n - 1;
    bool added = http_buffer_add(out, "\0\0\0\0", 4) &&
                 http_buffer_add(out, key, key_size);

    for (size_t j = i; added && j <= last; j++) {
        const char *value = http_field_value(fields, j);
        size_t size = fields->list[j].value_size;

        /* Skip other keys, and empty text values, which don't count as elements
         * of an HTTP list. */
        if (j > i &&
            (strcmp(key_of(fields, j), key) != 0 || (size == 0 && !binary))) {
            continue;
        }
        added = (j == i || http_buffer_add(out, between, binary ? 1 : 2)) &&
                (binary  ? add_binary(value, size, out)
                 : exact ? http_buffer_add(out, value, size)
                         : http_add_plain(out, value, size));
    }
    if (added) {
        put_u16(out->bytes + out->from + begin, key_size);
        put_u16(out->bytes + out->from + begin + 2,
                http_buffer_size(out) - end);
    }
    return added;
}

int
http_metadata_read(const struct http_fields *fields, struct http_buffer *out,
                   const char **ret_name)
{
    /* The worst-case size of all entries. Once this much is reserved,
     * add_entry() can only fail on invalid base64. */
    size_t size_max = 3 * http_buffer_size(&fields->text) + 4 * fields->n;
    int n = 0;

    if (ret_name != NULL) {
        *ret_name = NULL;
    }
    for (size_t i = 0; i < fields->n; i++) {
        const char *name = http_field_name(fields, i);
        size_t begin = http_buffer_size(out);

        if (!is_metadata(key_of(fields, i)) ||
            !rpcrt__metadata_is_valid_key(name, fields->list[i].name_size) ||
            is_repeated_key(fields, i)) {
            continue;
        }
        if (n == 0 && http_buffer_reserve(out, size_max) == NULL) {
            return -1;
        }
        if (add_entry(fields, i, ret_name != NULL && must_be_exact(name),
                      out)) {
            n++;
        } else if (ret_name != NULL) {
            *ret_name = name;
            return -1;
        } else {
            out->to = out->from + begin;
        }
    }
    return n;
}

static bool
is_route_metadata(const char *name, size_t size)
{
    static const char language[] = "accept-language";

    return (size > 3 && memcmp(name, "if-", 3) == 0) ||
           (size == sizeof language - 1 &&
            memcmp(name, language, sizeof language - 1) == 0);
}

int
http_metadata_read_route(const struct http_fields *fields,
                         struct http_buffer *out, int n)
{
    for (size_t i = 0; i < fields->n; i++) {
        const char *name = http_field_name(fields, i);
        size_t begin;

        if (!is_route_metadata(name, fields->list[i].name_size) ||
            !rpcrt__metadata_is_valid_key(name, fields->list[i].name_size) ||
            rpcrt__metadata_is_binary(name, fields->list[i].name_size) ||
            is_repeated_key(fields, i)) {
            continue;
        }
        begin = http_buffer_size(out);
        if (!add_entry(fields, i, false, out)) {
            return -1;
        }
        if ((n >= (int)RPCRT_METADATA_ENTRIES_MAX ||
             http_buffer_size(out) > RPCRT_METADATA_BYTES_MAX) &&
            strcmp(name, "accept-language") == 0) {
            out->to = out->from + begin;
        } else {
            n++;
        }
    }
    return n;
}

int
http_metadata_read_cookies(const struct http_fields *fields,
                           struct http_buffer *out)
{
    for (size_t i = 0; i < fields->n; i++) {
        if (fields->list[i].value_size > 0 &&
            strcmp(http_field_name(fields, i), "cookie") == 0) {
            return add_entry(fields, i, false, out) ? 1 : -1;
        }
    }
    return 0;
}

static bool
is_pushback(const uint8_t *name, size_t size)
{
    return size == sizeof RPCRT_RETRY_PUSHBACK - 1 &&
           memcmp(name, RPCRT_RETRY_PUSHBACK, size) == 0;
}

bool
http_metadata_next(const uint8_t **metadata, size_t *size,
                   struct http_entry *ret_entry)
{
    const uint8_t *at = *metadata;
    size_t used;

    if (*size < 4) {
        return false;
    }
    ret_entry->key = at + 4;
    ret_entry->key_size = (size_t)(at[0] | at[1] << 8);
    ret_entry->value = ret_entry->key + ret_entry->key_size;
    ret_entry->value_size = (size_t)(at[2] | at[3] << 8);
    used = 4 + ret_entry->key_size + ret_entry->value_size;
    *metadata += used;
    *size -= used;
    return true;
}

bool
http_metadata_write_entry(const struct http_entry *entry, const char *prefix,
                          http_keeps_fn *keeps, const void *arg,
                          struct http_fields *fields)
{
    bool binary =
        rpcrt__metadata_is_binary((const char *)entry->key, entry->key_size);
    struct http_buffer name = {.bytes = NULL};
    struct http_buffer value = {.bytes = NULL};
    bool added =
        http_add_text(&name, prefix) &&
        http_add_text(&name, is_pushback(entry->key, entry->key_size) ? "grpc-"
                                                                      : "") &&
        http_buffer_add(&name, entry->key, entry->key_size) &&
        http_buffer_add(&name, "", 1);
    const char *key =
        added ? (const char *)http_buffer_at(&name) + strlen(prefix) : NULL;

    if (added && keeps(arg, key, !is_metadata(key))) {
        added =
            (binary
                 ? http_add_base64(&value, entry->value, entry->value_size,
                                   false)
                 : http_buffer_add(&value, entry->value, entry->value_size)) &&
            http_fields_add(fields, http_buffer_at(&name),
                            http_buffer_size(&name) - 1, http_buffer_at(&value),
                            http_buffer_size(&value));
    }
    http_buffer_free(&name);
    http_buffer_free(&value);
    return added;
}

static bool
keeps_unreserved(const void *arg, const char *name, bool reserved)
{
    (void)arg;
    (void)name;
    return !reserved;
}

bool
http_metadata_write(const uint8_t *metadata, size_t size,
                    struct http_fields *fields)
{
    struct http_entry entry;
    bool added = true;

    while (added && http_metadata_next(&metadata, &size, &entry)) {
        added = http_metadata_write_entry(&entry, "", keeps_unreserved, NULL,
                                          fields);
    }
    return added;
}
