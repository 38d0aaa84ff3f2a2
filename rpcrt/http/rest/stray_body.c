/*
 * Checks a stray body: one that is sent to a route without `body`. Many clients
 * send "" or {}, or repeat the URL's values, which is harmless. So the body is
 * merged into a copy of the request, and is an error only if the copy changes.
 * With routes_ignore_unknown, it is only a warning.
 */
#include "http/rest/reader.h"

#include "core/member.h"
#include "http/text.h"
#include "wire/protobuf/maps.h"

#include <stdlib.h>

/* The largest body that is checked only for a warning. A larger one could use up
 * the call's memory, and so fail the call. */
#define LAX_SIZE_MAX 4096

/* -- appending the body ---------------------------------------------------- */

/* Append the members of a JSON object that are fields. Returns the name of a
 * field with a bad value, or NULL. */
static const char *
add_members(struct reader *reader, const struct rpcrt__json_type *type)
{
    struct rpcrt__json_parse *parse = reader->parse;
    bool first = true;
    struct rpcrt__json_slice name, raw;

    rpcrt__json_open(&parse->scan);
    while (rpcrt__json_next(&parse->scan, '}', &first) &&
           rpcrt__json_name(&parse->scan, &parse->decoded, &name, &raw)) {
        const ProtobufCFieldDescriptor *field = field_of(type, name);
        char next = rpcrt__json_peek(&parse->scan);

        if (field == NULL || next == 'n' || next == '\0') {
            (void)rpcrt__json_skip(&parse->scan);
            continue;
        }
        /* Skip unknown members at every depth. */
        parse->ignore_unknown = message_of(field) != NULL;
        parse->owner = reader->request;
        if (!http_server_host->json->content(parse, field, 0)) {
            return field->name;
        }
    }
    parse->is_lossy = parse->scan.problem != NULL; /* fields may follow */
    return NULL;
}

/* Append a body in the JSON form of a well-known type, such as a wrapper's bare
 * value. Returns false for any other body, and for the "" of Google's clients. */
static bool
add_well_known(struct reader *reader, const struct rpcrt__json_type *type)
{
    struct rpcrt__json_parse *parse = reader->parse;
    const struct rpcrt__json_scan scan = parse->scan;
    size_t size = parse->out.size;

    if (type != NULL && type->kind != RPCRT__JSON_ORDINARY &&
        (scan.end - scan.at < 2 || memcmp(scan.at, "\"\"", 2) != 0) &&
        http_server_host->json->message(parse, reader->request, 0)) {
        return true;
    }
    parse->scan = scan;
    parse->out.size = size;
    parse->code = RPCRT_INVALID_ARGUMENT;
    parse->cause = RPCRT__CAUSE_OTHER;
    return false;
}

/* Append a form's "name=value". Returns false for a bad value of a field. */
static bool
add_pair(struct reader *reader, const uint8_t *pair, size_t size)
{
    struct http_buffer text = {.bytes = NULL};
    const char *problem = NULL;

    /* Reserve first, so that decoding can only fail on a bad escape. */
    if (http_buffer_reserve(&text, size + 1) == NULL) {
        problem = http_rest_no_memory;
    } else if (http_add_unquoted(&text, (const char *)pair, size) &&
               http_buffer_add(&text, "", 1)) {
        char *name = (char *)text.bytes, *value = strchr(name, '=');

        if (value != NULL) {
            *value++ = '\0';
            problem = http_rest_add_url_item(
                reader,
                &(struct item){HTTP_ITEM_QUERY, name, rpcrt__slice_of(value)});
        }
    }
    http_buffer_free(&text);
    reader->parse->out.failed |= problem == http_rest_no_memory;
    return problem == NULL || problem == http_rest_unknown;
}

static bool
add_form(struct reader *reader)
{
    const uint8_t *at = reader->body.at, *end = reader->body.end;

    reader->root.children = NULL; /* the form may repeat the URL's fields */
    while (at < end) {
        const uint8_t *stop = memchr(at, '&', (size_t)(end - at));

        stop = stop != NULL ? stop : end;
        if (stop > at && !add_pair(reader, at, (size_t)(stop - at))) {
            return false;
        }
        at = stop + (stop < end);
    }
    return true;
}

/* Append a protobuf body, up to its first malformed field. */
static void
add_protobuf(struct reader *reader)
{
    struct rpcrt__fields rest = reader->body;
    struct rpcrt__wire_field field;
    size_t size = 0;

    while (rest.at < rest.end && rpcrt__fields_next(&rest, &field)) {
        size = (size_t)(rest.at - reader->body.at);
    }
    rpcrt__json_buffer_add(&reader->parse->out, reader->body.at, size);
}

/* Append the body's values. Returns NULL, or for a bad value the same as
 * http_rest_find_lost(). */
static const char *
add_stray(struct reader *reader, char kind)
{
    const struct rpcrt__json_type *type = type_of(reader, reader->request);

    if (kind == HTTP_ITEM_PROTOBUF) {
        add_protobuf(reader);
        return NULL;
    }
    /* Try JSON even for a form, because `curl -d` labels every body as one. */
    reader->parse->scan = scan_of(reader->body);
    if (add_well_known(reader, type)) {
        return NULL;
    }
    if (rpcrt__json_peek(&reader->parse->scan) == '{') {
        return add_members(reader, type);
    }
    return kind != HTTP_ITEM_FORM || add_form(reader) ? NULL : "";
}

/* -- comparing ------------------------------------------------------------- */

static const char *find_change(const ProtobufCMessage *seen,
                               const ProtobufCMessage *merged);

static bool
is_same_value(const ProtobufCFieldDescriptor *field, const void *seen,
              const void *merged)
{
    return field->type == PROTOBUF_C_TYPE_MESSAGE
               ? find_change(*(const ProtobufCMessage *const *)seen,
                             *(const ProtobufCMessage *const *)merged) == NULL
               : rpcrt__member_compare(field, seen, merged) == 0;
}

static int
compare_keys(const void *left, const void *right)
{
    const ProtobufCMessage *a = *(const ProtobufCMessage *const *)left;
    const ProtobufCMessage *b = *(const ProtobufCMessage *const *)right;
    const ProtobufCFieldDescriptor *key = &a->descriptor->fields[0];

    return rpcrt__member_compare(key, rpcrt__member_at(key, a, 0),
                                 rpcrt__member_at(key, b, 0));
}

/* Return true if each entry of a merged map is one of the
 * URL's, of which there must be some. Sorts those. */
static bool
is_same_map(const ProtobufCFieldDescriptor *field, const ProtobufCMessage *seen,
            const ProtobufCMessage *merged)
{
    size_t n = rpcrt__member_count(field, seen);
    void **entries;

    memcpy(&entries, (const char *)seen + field->offset, sizeof entries);
    qsort(entries, n, sizeof *entries, compare_keys);
    for (size_t i = 0; i < rpcrt__member_count(field, merged); i++) {
        const void *entry = rpcrt__member_at(field, merged, i);
        const void *found =
            bsearch(entry, entries, n, sizeof *entries, compare_keys);

        if (found == NULL || !is_same_value(field, found, entry)) {
            return false;
        }
    }
    return true;
}

/* Return true if the elements of a merged list or map all come from the URL, or
 * repeat the URL's: a list as a whole, and a map's entries in any order. */
static bool
is_same_list(const ProtobufCFieldDescriptor *field,
             const ProtobufCMessage *seen, const ProtobufCMessage *merged)
{
    size_t n = rpcrt__member_count(field, seen);
    size_t n_merged = rpcrt__member_count(field, merged);
    bool same = n_merged == n || n_merged == 2 * n;

    if (n > 0 && (rpcrt__is_declared_map(field) ||
                  rpcrt__is_map(seen->descriptor, field))) {
        return is_same_map(field, seen, merged);
    }
    for (size_t i = 0; same && n > 0 && i < n_merged; i++) {
        same = is_same_value(field, rpcrt__member_at(field, seen, i % n),
                             rpcrt__member_at(field, merged, i));
    }
    return same;
}

/* Return the name of the first field that the merge has changed, or NULL. */
static const char *
find_change(const ProtobufCMessage *seen, const ProtobufCMessage *merged)
{
    for (unsigned i = 0; i < seen->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &seen->descriptor->fields[i];
        size_t n = rpcrt__member_count(field, seen);

        if (field->label == PROTOBUF_C_LABEL_REPEATED
                ? !is_same_list(field, seen, merged)
                : n != rpcrt__member_count(field, merged) ||
                      (n > 0 &&
                       !is_same_value(field, rpcrt__member_at(field, seen, 0),
                                      rpcrt__member_at(field, merged, 0)))) {
            return field->name != NULL ? field->name : "";
        }
    }
    return NULL;
}

/* Decode the first `size` bytes of the output into the call's arena. Returns
 * NULL if they are malformed, or if out of memory, which fails the output. */
static const ProtobufCMessage *
decode(struct reader *reader, size_t size)
{
    struct rpcrt__json_buffer *out = &reader->parse->out;
    ProtobufCMessage *message = NULL;
    struct rpcrt__error error;

    if (out->failed ||
        rpcrt__decode_message(reader->request, out->data, size, out->allocator,
                              &message, &error) != RPCRT_OK) {
        return NULL;
    }
    out->failed = message == NULL;
    return message;
}

const char *
http_rest_find_lost(struct reader *reader, char kind)
{
    struct rpcrt__json_buffer *out = &reader->parse->out;
    size_t size = out->size;
    bool is_lax = reader->parse->ignore_unknown;
    const char *lost =
        is_lax && reader->body.end - reader->body.at > LAX_SIZE_MAX
            ? ""
            : add_stray(reader, kind);

    if (lost == NULL && out->size > size) {
        const ProtobufCMessage *seen = decode(reader, size);
        const ProtobufCMessage *merged = decode(reader, out->size);

        lost = seen != NULL && merged != NULL ? find_change(seen, merged) : "";
    }
    out->size = size;
    reader->parse->is_lossy |= lost != NULL;
    return is_lax ? NULL : lost;
}
