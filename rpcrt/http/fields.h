/*
 * The header fields of a request or response, in order of arrival. Names are
 * lower case.
 */
#ifndef RPCRT_HTTP_FIELDS_H
#define RPCRT_HTTP_FIELDS_H

#include "http/buffer.h"
#include <string.h>

/* The most fields in a list. Browsers send up to 180 cookies, each in its own
 * field over HTTP/2. A Connect response can carry a call's headers and
 * trailers, RPCRT_METADATA_ENTRIES_MAX of each, plus a few protocol fields. */
#define HTTP_FIELDS_MAX 198u
#define HTTP_TOO_MANY_FIELDS "the headers exceed the limit of 198"
_Static_assert(HTTP_FIELDS_MAX == 198, "HTTP_TOO_MANY_FIELDS says it");

struct http_field {
    uint32_t name; /* `name` and `value` are offsets of zero-terminated strings
                      in the list's `text` */
    uint32_t value;
    uint32_t name_size;
    uint32_t value_size;
};

/* A list of header fields. A zeroed struct is an empty list. */
struct http_fields {
    struct http_buffer text;
    struct http_field *list;
    size_t n;
    size_t capacity;
};

static inline const char *
http_field_name(const struct http_fields *fields, size_t i)
{
    return (const char *)fields->text.bytes + fields->list[i].name;
}

static inline const char *
http_field_value(const struct http_fields *fields, size_t i)
{
    return (const char *)fields->text.bytes + fields->list[i].value;
}

/* Append a field, trimming spaces and tabs around its value. Returns false if
 * out of memory, or if the list already has HTTP_FIELDS_MAX fields. */
RPCRT_MUST_CHECK bool http_fields_add(struct http_fields *fields,
                                      const void *name, size_t name_size,
                                      const void *value, size_t value_size);

/* Append a field given as C strings. An existing field of that name stays.
 * Fails like http_fields_add(). */
RPCRT_MUST_CHECK bool http_fields_set(struct http_fields *fields,
                                      const char *name, const char *value);

/* Append the field that an HTTP/1.1 parser has collected in two buffers,
 * converting the name to lower case. Empties both buffers. Fails like
 * http_fields_add(). */
RPCRT_MUST_CHECK bool http_fields_add_buffers(struct http_fields *fields,
                                              struct http_buffer *name,
                                              struct http_buffer *value);

/* Append all fields to `out` as HTTP/1.1 header lines. Returns false if out of
 * memory. */
RPCRT_MUST_CHECK bool http_fields_write(const struct http_fields *fields,
                                        struct http_buffer *out);

/* Return the value of the first field called `name`, or NULL if there is
 * none. */
const char *http_fields_lookup(const struct http_fields *fields,
                               const char *name, size_t size);

/* Look up a C string. This is inline so that the compiler measures a literal. */
static inline const char *
http_fields_get(const struct http_fields *fields, const char *name)
{
    return http_fields_lookup(fields, name, strlen(name));
}

/* Return true if `token` is among the comma-separated values of the fields
 * called `name`, ignoring case. Parameters after ";" are ignored, except that
 * q=0 excludes the token. */
bool http_fields_has_token(const struct http_fields *fields, const char *name,
                           const char *token);

/* Merge fields that have the same name, with ", " between their values, or "; "
 * between cookies. If `name` isn't NULL, merge only its fields. Returns false if
 * out of memory. */
RPCRT_MUST_CHECK bool http_fields_join(struct http_fields *fields,
                                       const char *name);

/* Overwrite the value of the fields called `name`, unless `value` is longer. */
void http_fields_shorten(struct http_fields *fields, const char *name,
                         const char *value);

/* Hide all fields called `name` from lookups and from output, by setting their
 * `name_size` to 0. Returns false if there were none. */
bool http_fields_hide(struct http_fields *fields, const char *name);

void http_fields_clear(struct http_fields *fields);
void http_fields_free(struct http_fields *fields);

#endif
