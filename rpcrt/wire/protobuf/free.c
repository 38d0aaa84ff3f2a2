/*
 * Frees a message. Unlike protobuf_c_message_free_unpacked(), this sees an `optional` value that
 * was only assigned. It doesn't recurse, so any thread can free what another has decoded.
 */
#include "core/member.h"

#include <rpcrt/pack.h>
#include <stdlib.h>

struct freer {
    ProtobufCAllocator *allocator; /* NULL: free() */
    /* The messages that remain to be freed, linked through their `unknown_fields`. */
    ProtobufCMessage *pending;
};

static void
free_block(const struct freer *freer, void *block)
{
    if (freer->allocator == nullptr) {
        free(block);
    } else if (block != nullptr) {
        freer->allocator->free(freer->allocator->allocator_data, block);
    }
}

/* Free a message's unknown fields, and leave the rest for later. */
static void
push(struct freer *freer, ProtobufCMessage *message)
{
    if (message == nullptr) {
        return;
    }
    for (unsigned i = 0; i < message->n_unknown_fields; i++) {
        free_block(freer, message->unknown_fields[i].data);
    }
    free_block(freer, message->unknown_fields);
    message->unknown_fields = (void *)freer->pending;
    freer->pending = message;
}

/* Free a string, bytes or a message, unless it is a static default. */
static void
free_value(struct freer *freer, const ProtobufCFieldDescriptor *field,
           const void *value)
{
    if (field->type == PROTOBUF_C_TYPE_MESSAGE) {
        push(freer, *(ProtobufCMessage *const *)value);
    } else if (field->type == PROTOBUF_C_TYPE_STRING) {
        char *string = *(char *const *)value;

        if (string != field->default_value &&
            string != protobuf_c_empty_string) {
            free_block(freer, string);
        }
    } else {
        const ProtobufCBinaryData *bytes = value;
        const ProtobufCBinaryData *unset = field->default_value;

        if (unset == nullptr || bytes->data != unset->data) {
            free_block(freer, bytes->data);
        }
    }
}

static void
free_field(struct freer *freer, const ProtobufCFieldDescriptor *field,
           const ProtobufCMessage *message)
{
    const void *member = (const char *)message + field->offset;
    const void *quantifier = (const char *)message + field->quantifier_offset;
    bool has_blocks = field->type >= PROTOBUF_C_TYPE_STRING;

    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        char *list = *(char *const *)member;
        size_t n =
            has_blocks && list != nullptr ? *(const size_t *)quantifier : 0;

        for (size_t i = 0; i < n; i++) {
            free_value(freer, field, rpcrt__member_at(field, message, i));
        }
        free_block(freer, list);
    } else if (has_blocks && (!rpcrt__member_needs_case(field) ||
                              *(const uint32_t *)quantifier == field->id)) {
        free_value(freer, field, member);
    }
}

void
rpcrt_gen_free_unpacked(ProtobufCMessage *message,
                        ProtobufCAllocator *allocator)
{
    struct freer freer = {.allocator = allocator};

    push(&freer, message);
    while ((message = freer.pending) != nullptr) {
        const ProtobufCMessageDescriptor *type = message->descriptor;

        freer.pending = (void *)message->unknown_fields;
        for (unsigned i = 0; i < type->n_fields; i++) {
            free_field(&freer, &type->fields[i], message);
        }
        /* x__free_unpacked() asserts the type, and so may notice a second call. */
        message->descriptor = nullptr;
        free_block(&freer, message);
    }
}
