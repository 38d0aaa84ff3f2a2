#define _GNU_SOURCE /* memmem() */
#include "http/fields.h"

#include "core/alloc.h"
#include "core/ascii.h"
#include <string.h>

static bool
grow(struct http_fields *fields)
{
    size_t capacity = fields->capacity > 0 ? 2 * fields->capacity : 16;
    struct http_field *larger = rpcrt__alloc(capacity * sizeof *larger);

    if (larger == NULL) {
        return false;
    }
    if (fields->n > 0) {
        memcpy(larger, fields->list, fields->n * sizeof *larger);
    }
    rpcrt__free(fields->list);
    fields->list = larger;
    fields->capacity = capacity;
    return true;
}

static bool
is_blank(char c)
{
    return c == ' ' || c == '\t';
}

bool
http_fields_add(struct http_fields *fields, const void *name, size_t name_size,
                const void *value, size_t value_size)
{
    const char *text = value;
    struct http_field *field;
    uint8_t *at;

    while (value_size > 0 && is_blank(*text)) {
        text++;
        value_size--;
    }
    while (value_size > 0 && is_blank(text[value_size - 1])) {
        value_size--;
    }
    if (fields->n >= HTTP_FIELDS_MAX ||
        (fields->n == fields->capacity && !grow(fields))) {
        return false;
    }
    at = http_buffer_reserve(&fields->text, name_size + value_size + 2);
    if (at == NULL) {
        return false;
    }
    field = &fields->list[fields->n++];
    field->name = (uint32_t)fields->text.to;
    field->name_size = (uint32_t)name_size;
    field->value = (uint32_t)(fields->text.to + name_size + 1);
    field->value_size = (uint32_t)value_size;
    memcpy(at, name, name_size);
    at[name_size] = '\0';
    if (value_size > 0) {
        memcpy(at + name_size + 1, text, value_size);
    }
    at[name_size + 1 + value_size] = '\0';
    http_buffer_extend(&fields->text, name_size + value_size + 2);
    return true;
}

bool
http_fields_set(struct http_fields *fields, const char *name, const char *value)
{
    return http_fields_add(fields, name, strlen(name), value, strlen(value));
}

bool
http_fields_add_buffers(struct http_fields *fields, struct http_buffer *name,
                        struct http_buffer *value)
{
    char *letters = (char *)name->bytes + name->from;
    size_t name_size = http_buffer_size(name);
    bool added;

    for (size_t i = 0; i < name_size; i++) {
        letters[i] = rpcrt__ascii_lower(letters[i]);
    }
    added = http_fields_add(fields, letters, name_size, http_buffer_at(value),
                            http_buffer_size(value));
    http_buffer_clear(name);
    http_buffer_clear(value);
    return added;
}

bool
http_fields_write(const struct http_fields *fields, struct http_buffer *out)
{
    bool added = true;

    for (size_t i = 0; added && i < fields->n; i++) {
        added = fields->list[i].name_size == 0 ||
                (http_buffer_add(out, http_field_name(fields, i),
                                 fields->list[i].name_size) &&
                 http_buffer_add(out, ": ", 2) &&
                 http_buffer_add(out, http_field_value(fields, i),
                                 fields->list[i].value_size) &&
                 http_buffer_add(out, "\r\n", 2));
    }
    return added;
}

const char *
http_fields_lookup(const struct http_fields *fields, const char *name,
                   size_t size)
{
    for (size_t i = 0; i < fields->n; i++) {
        if (fields->list[i].name_size == size &&
            memcmp(http_field_name(fields, i), name, size) == 0) {
            return http_field_value(fields, i);
        }
    }
    return NULL;
}

/* Return true if an element of a comma-separated header value is `token`, and
 * isn't disabled with q=0. */
static bool
is_token(const char *element, size_t size, const char *token)
{
    size_t length = strlen(token);
    const char *q;
    size_t zeros;

    if (size < length || !rpcrt__ascii_same_n(element, token, length)) {
        return false;
    }
    element += length;
    size -= length;
    if (size == 0) {
        return true;
    }
    if (*element != ' ' && *element != ';' && *element != '\t') {
        return false;
    }
    q = memmem(element, size, "q=", 2);
    if (q == NULL) {
        return true;
    }
    zeros = strspn(q + 2, "0.");
    return zeros == 0 || (q[2 + zeros] >= '1' && q[2 + zeros] <= '9');
}

bool
http_fields_has_token(const struct http_fields *fields, const char *name,
                      const char *token)
{
    size_t name_size = strlen(name);

    for (size_t i = 0; i < fields->n; i++) {
        const char *at = http_field_value(fields, i);

        if (fields->list[i].name_size != name_size ||
            memcmp(http_field_name(fields, i), name, name_size) != 0) {
            continue;
        }
        while (*at != '\0') {
            size_t size;

            at += strspn(at, ", \t");
            size = strcspn(at, ",");
            if (is_token(at, size, token)) {
                return true;
            }
            at += size;
        }
    }
    return false;
}

static bool
is_same(const struct http_fields *fields, size_t i, size_t j)
{
    size_t size = fields->list[i].name_size;

    return size > 0 && fields->list[j].name_size == size &&
           memcmp(http_field_name(fields, i), http_field_name(fields, j),
                  size) == 0;
}

/* Merge all later fields that have the name of field `i` into that field.
 * Returns false if out of memory. */
static bool
join(struct http_fields *fields, size_t i)
{
    const char *name = http_field_name(fields, i);
    const char *between = strcmp(name, "cookie") == 0 ? "; " : ", ";
    struct http_buffer value = {.bytes = NULL};
    size_t at = fields->text.to;
    bool added = http_buffer_add(&value, http_field_value(fields, i),
                                 fields->list[i].value_size);

    for (size_t j = i + 1; added && j < fields->n; j++) {
        if (is_same(fields, i, j)) {
            added = http_buffer_add(&value, between, 2) &&
                    http_buffer_add(&value, http_field_value(fields, j),
                                    fields->list[j].value_size);
            fields->list[j].name_size = 0;
        }
    }
    added = added && http_buffer_add(&value, "", 1) &&
            http_buffer_add(&fields->text, http_buffer_at(&value),
                            http_buffer_size(&value));
    if (added) {
        fields->list[i].value = (uint32_t)at;
        fields->list[i].value_size = (uint32_t)http_buffer_size(&value) - 1;
    }
    http_buffer_free(&value);
    return added;
}

bool
http_fields_join(struct http_fields *fields, const char *name)
{
    bool joined = true;

    for (size_t i = 0; joined && i < fields->n; i++) {
        size_t j = i + 1;

        if (name != NULL && strcmp(http_field_name(fields, i), name) != 0) {
            continue;
        }
        while (j < fields->n && !is_same(fields, i, j)) {
            j++;
        }
        joined = j >= fields->n || join(fields, i);
    }
    return joined;
}

void
http_fields_shorten(struct http_fields *fields, const char *name,
                    const char *value)
{
    size_t name_size = strlen(name);
    size_t size = strlen(value);

    for (size_t i = 0; i < fields->n; i++) {
        struct http_field *field = &fields->list[i];

        if (field->name_size == name_size && field->value_size >= size &&
            memcmp(http_field_name(fields, i), name, name_size) == 0) {
            memcpy(fields->text.bytes + field->value, value, size + 1);
            field->value_size = (uint32_t)size;
        }
    }
}

bool
http_fields_hide(struct http_fields *fields, const char *name)
{
    size_t size = strlen(name);
    bool found = false;

    for (size_t i = 0; i < fields->n; i++) {
        if (fields->list[i].name_size == size &&
            memcmp(http_field_name(fields, i), name, size) == 0) {
            fields->list[i].name_size = 0;
            found = true;
        }
    }
    return found;
}

void
http_fields_clear(struct http_fields *fields)
{
    http_buffer_clear(&fields->text);
    fields->n = 0;
}

void
http_fields_free(struct http_fields *fields)
{
    http_buffer_free(&fields->text);
    rpcrt__free(fields->list);
    *fields = (struct http_fields){.n = 0};
}
