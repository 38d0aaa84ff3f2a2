/*
 * Gives a route's JSON and protobuf replies different ETags (RFC 9110, 8.8.1).
 * The handler doesn't know the format, so a protobuf reply's tag gets a suffix,
 * which is removed again from a request's conditions.
 */
#include "http/rest/rest.h"

#include "http/text.h"
#include "wire/call.h"

#define SUFFIX "+protobuf"
#define SUFFIX_SIZE (sizeof SUFFIX - 1)

static bool
is_protobuf(const struct http_exchange *exchange)
{
    return (exchange->parsed.route & RPCRT__JSON_BINARY) != 0;
}

/* Return where a tag's suffix ends: before the closing quote, if the handler
 * has written one. */
static size_t
suffix_end(const char *tag, size_t size)
{
    return size > 0 && tag[size - 1] == '"' ? size - 1 : size;
}

/* -- responses ------------------------------------------------------------- */

bool
http_etag_add_suffix(struct http_exchange *exchange)
{
    const char *tag =
        is_protobuf(exchange) ? http_fields_get(&exchange->head, "etag") : NULL;
    struct http_buffer text = {.bytes = NULL};
    size_t end;
    bool added;

    if (tag == NULL) {
        return true;
    }
    end = suffix_end(tag, strlen(tag));
    added = http_buffer_add(&text, tag, end) && http_add_text(&text, SUFFIX) &&
            http_add_text(&text, tag + end);
    (void)http_fields_hide(&exchange->head, "etag");
    added = added &&
            http_fields_add(&exchange->head, "etag", 4, http_buffer_at(&text),
                            http_buffer_size(&text));
    http_buffer_free(&text);
    return added;
}

/* -- requests -------------------------------------------------------------- */

/* Return the size of a list's first tag, which may have commas in its quotes. */
static size_t
tag_size(const char *list)
{
    const char *open = strncmp(list, "W/", 2) == 0 ? list + 2 : list;
    const char *close = *open == '"' ? strchr(open + 1, '"') : NULL;

    return close != NULL ? (size_t)(close + 1 - list) : strcspn(list, ", \t");
}

/* Remove the suffix from the tags of field `i`. With `only_protobuf`, also
 * remove the tags that lack it. Returns false if nothing is left. */
static bool
strip(struct http_fields *fields, size_t i, bool only_protobuf)
{
    char *list = (char *)fields->text.bytes + fields->list[i].value;
    const char *from = list;
    size_t n = 0;

    while (*from != '\0') {
        size_t gap = strspn(from, ", \t");
        const char *tag = from + gap;
        size_t size = tag_size(tag);
        size_t end = suffix_end(tag, size);
        bool has_suffix =
            end >= SUFFIX_SIZE &&
            memcmp(tag + end - SUFFIX_SIZE, SUFFIX, SUFFIX_SIZE) == 0;

        if (has_suffix || !only_protobuf || (size == 1 && *tag == '*')) {
            const char *start = n > 0 ? from : tag;
            size_t kept =
                (size_t)(tag + end - start) - (has_suffix ? SUFFIX_SIZE : 0);

            memmove(list + n, start, kept);
            memmove(list + n + kept, tag + end, size - end);
            n += kept + size - end;
        }
        from = tag + size;
    }
    list[n] = '\0';
    fields->list[i].value_size = (uint32_t)n;
    return n > 0;
}

void
http_etag_strip_conditions(struct http_exchange *exchange)
{
    struct http_fields *request = &exchange->request;
    bool revalidates = false, has_protobuf = false;

    for (size_t i = 0; i < request->n; i++) {
        const char *name = http_field_name(request, i);

        if (*name != 'i') {
            continue; /* this saves most requests three comparisons */
        }
        if (exchange->parsed.cacheable && strcmp(name, "if-none-match") == 0) {
            /* Let only a stored reply of the same format lead to a 304. */
            revalidates = is_protobuf(exchange);
            has_protobuf =
                (revalidates && strip(request, i, true)) || has_protobuf;
        } else if (strcmp(name, "if-none-match") == 0 ||
                   strcmp(name, "if-match") == 0 ||
                   strcmp(name, "if-range") == 0) {
            (void)strip(request, i, false);
        }
    }
    if (revalidates && !has_protobuf) {
        /* Hide the date too, or the handler would fall back on it. */
        (void)http_fields_hide(request, "if-none-match");
        (void)http_fields_hide(request, "if-modified-since");
    }
}
