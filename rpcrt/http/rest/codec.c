/*
 * Converts the messages of REST routes, on the call's thread and in the call's
 * memory.
 *
 * The body, and then each value from the URL, is appended to one binary
 * message, which the decoder merges. Zero values are written too, so the path
 * always overrides the body.
 */
#include "http/rest/codec.h"

#include "core/member.h"
#include "http/rest/reader.h"
#include "text/truncate.h"
#include "wire/call.h"
#include "wire/protobuf/pack.h"
#include <stdio.h>

/* Field numbers of google.api.HttpBody. */
enum { BODY_CONTENT_TYPE = 1, BODY_DATA = 2 };

/* -- requests -------------------------------------------------------------- */

/* Fail the parse with a message that has no line and column. `name` comes from
 * the client, so only a short printable prefix is quoted. Always returns
 * false. */
static bool
reject(struct rpcrt__json_parse *parse, const char *part, const char *name,
       const char *problem)
{
    char text[RPCRT_TEXT_SIZE];
    size_t size = 0;

    while (size < 64 && name[size] >= ' ' && name[size] <= '~') {
        size++;
    }
    /* Format into a temporary buffer, because `problem` may be
     * `parse->text`. */
    (void)rpcrt__text_fit(text, sizeof text,
                          snprintf(text, sizeof text, "in the %s: %.*s%s%s",
                                   part, (int)size, name, size > 0 ? ": " : "",
                                   problem));
    memcpy(parse->text, text, sizeof text);
    parse->out.failed |= problem == http_rest_no_memory;
    parse->scan = (struct rpcrt__json_scan){.problem = parse->text};
    return false;
}

/* Append a protobuf or raw body, as `field`, or as the whole message if `field`
 * is NULL. Returns false if the protobuf is malformed. */
static bool
add_binary_body(struct rpcrt__json_parse *parse,
                const ProtobufCFieldDescriptor *field, const struct item *item,
                struct rpcrt__fields body)
{
    const struct rpcrt__json_slice bytes = {(const char *)body.at,
                                            (size_t)(body.end - body.at)};
    size_t mark;

    /* Check the framing, because a truncated field would swallow the URL's
     * values, which follow it. */
    if (item->kind == HTTP_ITEM_PROTOBUF && !rpcrt__fields_check(body)) {
        return reject(parse, "body", "", "malformed protobuf");
    }
    mark = field != NULL ? rpcrt__json_begin(field->id, &parse->out) : 0;
    if (item->kind == HTTP_ITEM_RAW) {
        rpcrt__json_add_bytes(BODY_CONTENT_TYPE, item->value, &parse->out);
        rpcrt__json_add_bytes(BODY_DATA, bytes, &parse->out);
    } else {
        rpcrt__json_buffer_add(&parse->out, bytes.data, bytes.size);
    }
    if (field != NULL) {
        rpcrt__json_finish(mark, &parse->out);
    }
    return true;
}

static bool
add_body(struct reader *reader, const struct item *item)
{
    const ProtobufCMessageDescriptor *descriptor = reader->request;
    struct rpcrt__json_parse *parse = reader->parse;
    const ProtobufCFieldDescriptor *field = NULL;
    struct node *node = &reader->root;

    if (*item->name != '*') {
        field = protobuf_c_message_descriptor_get_field_by_name(descriptor,
                                                                item->name);
        if (field == NULL || http_rest_descend(reader, &node, field) != NULL) {
            return reject(parse, "body", item->name,
                          field == NULL ? http_rest_unknown
                                        : http_rest_no_memory);
        }
    }
    node->is_body = true;
    reader->body_field = field;
    reader->is_merge_patch = item->kind == HTTP_ITEM_MERGE_PATCH;
    if (item->kind != HTTP_ITEM_JSON && !reader->is_merge_patch) {
        return add_binary_body(parse, field, item, reader->body);
    }
    parse->scan = scan_of(reader->body);
    if (parse->scan.at == parse->scan.end) {
        return true;
    }
    if (reader->is_merge_patch && !http_rest_drop_nulls(parse)) {
        return false;
    }
    if (field == NULL) {
        return http_server_host->json->message(parse, descriptor, 0) &&
               rpcrt__json_end(&parse->scan);
    }
    parse->owner = descriptor;
    rpcrt__json_parse_enter(parse)->field = field->name;
    if (!http_server_host->json->content(parse, field, 0) ||
        !rpcrt__json_end(&parse->scan)) {
        return false;
    }
    rpcrt__json_parse_leave(parse);
    return true;
}

/* Handle an HTTP_ITEM_MASK, which is the last item. */
static bool
add_mask(struct reader *reader, const struct item *item)
{
    const char *problem = http_rest_derive_mask(reader, item);
    struct rpcrt__json_buffer *path = &reader->text.out;

    if (problem == NULL) {
        return true;
    }
    rpcrt__json_buffer_add(path, "", 1);
    return reject(reader->parse, "merge patch",
                  path->failed ? "" : (const char *)path->data, problem);
}

/* Append the items from `at` on, which follow the body's. */
static bool
add_items(struct reader *reader, const char *at)
{
    while (*at != '\0') {
        const struct item item = take_item(&at);
        const char *problem;

        if (item.kind == HTTP_ITEM_MASK) {
            return add_mask(reader, &item);
        }
        problem = http_rest_add_url_item(reader, &item);
        if (problem != NULL &&
            !(problem == http_rest_unknown && reader->parse->ignore_unknown &&
              item.kind == HTTP_ITEM_QUERY)) {
            return reject(reader->parse, "URL", item.name, problem);
        }
    }
    return true;
}

/* Join the output's first two fields if both are the message `field`, as the
 * body "pet" and the variable {pet.id} are. That spares the decoder a merge. */
static void
join_body(struct reader *reader, const ProtobufCFieldDescriptor *field)
{
    struct rpcrt__json_buffer *out = &reader->parse->out;
    struct rpcrt__fields rest = output_of(reader);
    struct rpcrt__wire_field body, next;
    size_t size, n_after;
    uint8_t *at;

    if (out->failed || message_of(field) == NULL ||
        field->label == PROTOBUF_C_LABEL_REPEATED ||
        !rpcrt__fields_next(&rest, &body) || body.number != field->id ||
        !rpcrt__fields_next(&rest, &next) || next.number != field->id) {
        return;
    }
    size = (size_t)((body.bytes.end - body.bytes.at) +
                    (next.bytes.end - next.bytes.at));
    if (rpcrt__bytes_field_size(field->id, size) - size !=
        (size_t)(body.bytes.at - out->data)) {
        return; /* the length would need another byte */
    }
    at = rpcrt__put_bytes_header(out->data, field->id, size) +
         (body.bytes.end - body.bytes.at);
    n_after = (size_t)(rest.end - next.bytes.at);
    memmove(at, next.bytes.at, n_after);
    out->size = (size_t)(at - out->data) + n_after;
}

static bool
parse_request(struct rpcrt__json_parse *parse,
              const ProtobufCMessageDescriptor *descriptor, unsigned depth)
{
    const char *at = (const char *)parse->scan.start;
    struct reader reader = {.parse = parse, .request = descriptor, .items = at};
    const struct item body = take_item(&at);
    const uint8_t *end = parse->scan.end;
    const char *last = at, *lost = NULL;

    (void)depth;
    while (*last != '\0') {
        (void)take_item(&last);
    }
    reader.body = (struct rpcrt__fields){(const uint8_t *)last + 1, end};
    rpcrt__json_buffer_init(&reader.text.out, parse->out.allocator);
    parse->proto_masks = true;
    if ((*body.name != '\0' && !add_body(&reader, &body)) ||
        !add_items(&reader, at)) {
        return false;
    }
    if (reader.body_field != NULL) {
        join_body(&reader, reader.body_field);
    }
    if (*body.name == '\0' && reader.body.at < end) {
        lost = http_rest_find_lost(&reader, body.kind);
    }
    if (lost != NULL) {
        return reject(parse, "body", lost,
                      "this route has no body; put the field in the URL");
    }
    parse->scan =
        (struct rpcrt__json_scan){.start = end, .at = end, .end = end};
    return true;
}

/* -- replies --------------------------------------------------------------- */

/* Return the content of a string or bytes field of an HttpBody. The result is
 * empty if `body` is NULL or the field is unset. */
static struct rpcrt__json_slice
get_bytes(const ProtobufCMessage *body, unsigned number)
{
    const ProtobufCFieldDescriptor *field =
        body == NULL
            ? NULL
            : protobuf_c_message_descriptor_get_field(body->descriptor, number);
    const ProtobufCBinaryData *bytes;
    const void *member;

    if (field == NULL || field->label == PROTOBUF_C_LABEL_REPEATED ||
        rpcrt__member_count(field, body) == 0) {
        return rpcrt__slice_of("");
    }
    member = rpcrt__member_at(field, body, 0);
    if (field->type == PROTOBUF_C_TYPE_STRING) {
        return rpcrt__slice_of(*(const char *const *)member);
    }
    bytes = member;
    return field->type == PROTOBUF_C_TYPE_BYTES && bytes->data != NULL
               ? (struct rpcrt__json_slice){(const char *)bytes->data,
                                            bytes->len}
               : rpcrt__slice_of("");
}

static bool
is_header_value(struct rpcrt__json_slice text)
{
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] < ' ' || text.data[i] > '~') {
            return false;
        }
    }
    return text.size <= HTTP_RAW_TYPE_MAX;
}

static enum rpcrt_code
write_reply(const ProtobufCMessage *reply,
            const ProtobufCFieldDescriptor *field, unsigned json,
            ProtobufCAllocator *allocator, uint8_t **ret_bytes,
            size_t *ret_size, struct rpcrt__error *ret_error)
{
    bool raw = (json & RPCRT__JSON_RAW) != 0;
    struct rpcrt__json_slice type, data;
    uint8_t *bytes;
    size_t size;

    if (field != NULL) {
        reply = rpcrt__member_count(field, reply) == 0
                    ? NULL
                    : *(const ProtobufCMessage *const *)rpcrt__member_at(
                          field, reply, 0);
    }
    type = get_bytes(raw ? reply : NULL, BODY_CONTENT_TYPE);
    data = get_bytes(raw ? reply : NULL, BODY_DATA);
    if (!is_header_value(type)) {
        return rpcrt__error_set(ret_error, RPCRT_INTERNAL,
                                "the reply's content_type must be at most 255 "
                                "printable ASCII characters");
    }
    size = raw             ? type.size + 1 + data.size
           : reply != NULL ? rpcrt__packed_size(reply)
                           : 0;
    bytes = size < INT32_MAX
                ? allocator->alloc(allocator->allocator_data, size + 1)
                : NULL;
    if (bytes == NULL) {
        return rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                "no memory for a reply of %zu bytes "
                                "(arena_size_max)",
                                size);
    }
    if (raw) {
        memcpy(bytes, type.data, type.size);
        bytes[type.size] = '\0';
        memcpy(bytes + type.size + 1, data.data, data.size);
    } else if (reply != NULL) {
        rpcrt__pack_checked(reply, size, bytes);
    }
    *ret_bytes = bytes;
    *ret_size = size;
    return RPCRT_OK;
}

const struct rpcrt__transcoder http_transcoder = {parse_request, write_reply};
