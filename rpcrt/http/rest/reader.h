/*
 * Shared by the files that convert a REST route's request. They append to one
 * binary message in `parse->out`, on the call's thread.
 */
#ifndef RPCRT_HTTP_REST_READER_H
#define RPCRT_HTTP_REST_READER_H

#include "http/library.h"
#include "http/rest/codec.h"
#include "wire/json/output.h"
#include "wire/json/write.h"
#include "wire/schema/http_rule.h"
#include "wire/schema/transcoder.h"

/* A node in the tree of fields that the URL or the body has set, including the
 * messages that contain them. */
struct node {
    const ProtobufCFieldDescriptor *field;
    struct node *next;
    struct node *children;
    bool has_value;
    bool is_body;
};

struct item {
    char kind; /* enum http_item */
    const char *name;
    struct rpcrt__json_slice value; /* followed by a zero byte */
};

struct reader {
    struct rpcrt__json_parse *parse;
    const ProtobufCMessageDescriptor *request;
    const char *items;
    struct rpcrt__fields body;
    const ProtobufCFieldDescriptor *body_field; /* NULL for "*" and for none */
    struct rpcrt__json_writer text; /* the current value as JSON, or the current
                                       path of a mask */
    struct node root;
    const ProtobufCFieldDescriptor
        *flat_mask; /* NULL unless the request is flat */
    bool is_merge_patch;
};

/* Error messages that callers recognise by their address. */
extern const char http_rest_no_memory[];
extern const char http_rest_unknown[];

/* Read the item at *at, and move past it. The port wrote it, so it is well-formed. */
static inline struct item
take_item(const char **at)
{
    struct item item = {.kind = **at, .name = *at + 1};

    item.value = rpcrt__slice_of(item.name + strlen(item.name) + 1);
    *at = item.value.data + item.value.size + 1;
    return item;
}

static inline const struct rpcrt__json_type *
type_of(struct reader *reader, const ProtobufCMessageDescriptor *descriptor)
{
    return descriptor == NULL ? NULL
                              : http_server_host->json->type_get(
                                    &reader->parse->resolver, descriptor);
}

static inline const ProtobufCMessageDescriptor *
message_of(const ProtobufCFieldDescriptor *field)
{
    return field->type == PROTOBUF_C_TYPE_MESSAGE ? field->descriptor : NULL;
}

/* Return the field with this JSON name or .proto name, or NULL. */
static inline const ProtobufCFieldDescriptor *
field_of(const struct rpcrt__json_type *type, struct rpcrt__json_slice name)
{
    const struct rpcrt__json_member *member =
        type != NULL ? http_server_host->json->member_find(type, name) : NULL;

    return member != NULL && member->index != RPCRT__JSON_NO_FIELD
               ? &type->descriptor->fields[member->index]
               : NULL;
}

/* Return the output so far. */
static inline struct rpcrt__fields
output_of(const struct reader *reader)
{
    const struct rpcrt__json_buffer *out = &reader->parse->out;
    const uint8_t *at = out->data != NULL ? out->data : (const uint8_t *)"";

    return (struct rpcrt__fields){at, at + out->size};
}

/* Return a scanner for a JSON body, without its byte-order mark. */
static inline struct rpcrt__json_scan
scan_of(struct rpcrt__fields body)
{
    if (body.end - body.at >= 3 && memcmp(body.at, "\xef\xbb\xbf", 3) == 0) {
        body.at += 3;
    }
    return (struct rpcrt__json_scan){
        .start = body.at, .at = body.at, .end = body.end};
}

/* -- url_fields.c ---------------------------------------------------------- */

/* Move `*node` to its child for `field`, creating the child if necessary.
 * Returns NULL on success, or an error message. */
const char *http_rest_descend(struct reader *reader, struct node **node,
                              const ProtobufCFieldDescriptor *field);

/* Append a value from the path or the query. Returns NULL on success, or an
 * error message. An unknown name leaves the output as it was. */
const char *http_rest_add_url_item(struct reader *reader,
                                   const struct item *item);

/* -- merge_patch.c --------------------------------------------------------- */

/* Point the scanner to a copy of its text, a JSON merge patch, without the
 * members that are null. Returns false if the JSON is malformed, or if out of
 * memory. */
bool http_rest_drop_nulls(struct rpcrt__json_parse *parse);

/* -- stray_body.c ---------------------------------------------------------- */

/* Check the body of a route that has none, after the URL's values have been
 * appended. Returns the name of a field whose value the handler wouldn't see, ""
 * if there is no telling which, or NULL if the body can be ignored. Sets
 * `parse->is_lossy` instead if the JSON is malformed, or with `ignore_unknown`. */
const char *http_rest_find_lost(struct reader *reader, char kind);

/* -- update_mask.c --------------------------------------------------------- */

/* Unless the output has paths in the mask of an HTTP_ITEM_MASK, append the body's
 * or set `parse->is_lossy`. The body must have been parsed without an error.
 * Returns NULL, or why a merge patch is rejected. `text.out` then has the path
 * of the member, which may be empty. */
const char *http_rest_derive_mask(struct reader *reader,
                                  const struct item *item);

#endif
