/*
 * The quick look, which every message gets before it is packed: at what packing
 * will touch next. Whatever looks odd is left to packable_why.c, which is
 * slower and right: some odd values belong to fields that are not set.
 */
#include "wire/packable.h"

#include "core/utf8.h"
#include <rpcrt/pack.h>

/* How deep the message is within others, and what it must not point to. */
struct look {
    const struct rpcrt__gone *gone;
    unsigned depth;
};

static bool is_message_plain(const ProtobufCMessageDescriptor *type,
                             const ProtobufCMessage *message, struct look look);

static bool
are_bytes_plain(const ProtobufCBinaryData *bytes, struct look look)
{
    return bytes->len == 0 ||
           (bytes->data != NULL && !rpcrt__is_gone(look.gone, bytes->data));
}

/* Whether what a string or a message field points to is plain. */
static bool
is_inner_plain(const ProtobufCFieldDescriptor *field, const void *inner,
               struct look look)
{
    if (rpcrt__is_gone(look.gone, inner)) {
        return false;
    }
    if (field->type == PROTOBUF_C_TYPE_STRING) {
        return rpcrt__is_utf8(inner);
    }
    look.depth++;
    return is_message_plain(field->descriptor, inner, look);
}

static bool
is_list_plain(const ProtobufCFieldDescriptor *field, const void *const *list,
              size_t n, struct look look)
{
    bool plain = list != NULL && !rpcrt__is_gone(look.gone, list);

    if (field->type == PROTOBUF_C_TYPE_BYTES) {
        const ProtobufCBinaryData *bytes = (const void *)list;

        for (size_t i = 0; i < n && plain; i++) {
            plain = are_bytes_plain(&bytes[i], look);
        }
        return plain;
    }
    for (size_t i = 0; i < n && plain && field->type >= PROTOBUF_C_TYPE_STRING;
         i++) {
        plain = list[i] != NULL && is_inner_plain(field, list[i], look);
    }
    return plain;
}

/* Of a string, bytes or a message. */
static bool
is_value_plain(const ProtobufCFieldDescriptor *field, const char *message,
               struct look look)
{
    const void *value = message + field->offset;
    const void *which = message + field->quantifier_offset;
    const void *inner;
    bool in_oneof = (field->flags & (PROTOBUF_C_FIELD_FLAG_ONEOF |
                                     RPCRT_FIELD_SET_BY_VALUE)) ==
                    PROTOBUF_C_FIELD_FLAG_ONEOF;

    if (in_oneof && *(const uint32_t *)which != field->id) {
        return true;
    }
    if (field->type == PROTOBUF_C_TYPE_BYTES) {
        return are_bytes_plain(value, look);
    }
    inner = *(const void *const *)value;
    if (inner == NULL) {
        return !in_oneof;
    }
    return is_inner_plain(field, inner, look);
}

static bool
is_message_plain(const ProtobufCMessageDescriptor *type,
                 const ProtobufCMessage *message, struct look look)
{
    const char *start = (const char *)message;
    bool plain =
        message->descriptor == type && look.depth <= RPCRT_MESSAGE_DEPTH_MAX;

    for (unsigned i = 0; plain && i < type->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &type->fields[i];

        if (field->label == PROTOBUF_C_LABEL_REPEATED) {
            const void *n = start + field->quantifier_offset;
            const void *list = start + field->offset;

            plain = *(const size_t *)n == 0 ||
                    is_list_plain(field, *(const void *const *const *)list,
                                  *(const size_t *)n, look);
        } else if (field->type >= PROTOBUF_C_TYPE_STRING) {
            plain = is_value_plain(field, start, look);
        }
    }
    return plain;
}

bool
rpcrt__is_plain(const ProtobufCMessageDescriptor *type,
                const ProtobufCMessage *message, const struct rpcrt__gone *gone)
{
    const struct look look = {.gone = gone};

    return message != NULL && is_message_plain(type, message, look);
}
