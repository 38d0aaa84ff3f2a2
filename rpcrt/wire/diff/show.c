/*
 * Formats the values of a difference, without revealing sensitive fields.
 */
#include "wire/diff/diff.h"

#include "core/member.h"
#include "wire/protobuf/print.h"

#include <rpcrt/json.h>
#include <stdio.h>
#include <string.h>

enum { VALUE_SIZE = RPCRT__DIFF_VALUE_SIZE };

const struct rpcrt_file *
rpcrt__diff_file_of(const struct rpcrt__diff *diff, const char *name)
{
    const struct rpcrt_json_hooks *types = diff->how->types;

    return types != NULL && name != NULL ? types->find_type(types->arg, name)
                                         : NULL;
}

/* Without the message's .proto, every field counts as secret. */
static bool
is_secret(const struct rpcrt__diff *diff,
          const ProtobufCMessageDescriptor *type,
          const ProtobufCFieldDescriptor *field)
{
    const struct rpcrt_file *file = rpcrt__diff_file_of(diff, type->name);

    return file == NULL || rpcrt__print_redacts(file, type, field);
}

static void
show_word(char text[VALUE_SIZE], const char *word)
{
    (void)snprintf(text, VALUE_SIZE, "%s", word);
}

void
rpcrt__diff_show(const struct rpcrt__diff *diff,
                 const ProtobufCFieldDescriptor *field, const void *value,
                 char text[VALUE_SIZE])
{
    const ProtobufCMessageDescriptor *type = field->descriptor;
    bool is_message = field->type == PROTOBUF_C_TYPE_MESSAGE;
    const struct rpcrt_file *file =
        is_message ? rpcrt__diff_file_of(diff, type->name) : NULL;
    /* Leave space for the dots, and for the words that show_field() adds. */
    size_t size = VALUE_SIZE - (is_message ? 78 : 82);

    if (value == NULL) {
        show_word(text, "absent");
    } else if (is_message && file == NULL) {
        show_word(text, "[redacted]");
    } else if (rpcrt__print_value(field, value, file, text, size) >= size) {
        size_t length = strlen(text);

        (void)snprintf(text + length, VALUE_SIZE - length, "%s",
                       is_message ? "... }" : "...");
    }
}

/* Show value i of a field, or that it is absent. An absent member of a oneof is
 * shown with the member that is set instead. */
static void
show_field(const struct rpcrt__diff *diff,
           const ProtobufCFieldDescriptor *field,
           const ProtobufCMessage *message, size_t i, char text[VALUE_SIZE])
{
    const void *quantifier = (const char *)message + field->quantifier_offset;
    const ProtobufCFieldDescriptor *other =
        (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0
            ? protobuf_c_message_descriptor_get_field(
                  message->descriptor, *(const uint32_t *)quantifier)
            : NULL;
    char value[VALUE_SIZE] = "[redacted]";

    if (i < rpcrt__diff_count(field, message)) {
        rpcrt__diff_show(diff, field, rpcrt__member_at(field, message, i),
                         text);
    } else if (other == NULL || other->name == NULL) {
        show_word(text, "absent");
    } else {
        if (!is_secret(diff, message->descriptor, other)) {
            rpcrt__diff_show(diff, other, rpcrt__member_at(other, message, 0),
                             value);
        }
        (void)snprintf(text, VALUE_SIZE, "absent (%.60s is %.246s)",
                       other->name, value);
    }
}

void
rpcrt__diff_show_fields(struct rpcrt__diff *diff,
                        const ProtobufCFieldDescriptor *field,
                        const ProtobufCMessage *a, const ProtobufCMessage *b,
                        size_t i)
{
    if (!diff->is_trial) {
        show_field(diff, field, a, i, diff->shown[0]);
        show_field(diff, field, b, i, diff->shown[1]);
    }
}

ProtobufCBinaryData
rpcrt__diff_content(ProtobufCType type, const void *value)
{
    char *string = value != NULL && type == PROTOBUF_C_TYPE_STRING
                       ? *(char *const *)value
                       : NULL;

    return value != NULL && type == PROTOBUF_C_TYPE_BYTES
               ? *(const ProtobufCBinaryData *)value
               : (ProtobufCBinaryData){string != NULL ? strlen(string) : 0,
                                       (uint8_t *)string};
}

void
rpcrt__diff_show_values(struct rpcrt__diff *diff,
                        const ProtobufCFieldDescriptor *field, const void *a,
                        const void *b)
{
    const void *const values[2] = {a, b};
    bool is_string = field->type == PROTOBUF_C_TYPE_STRING;
    ProtobufCBinaryData both[2];
    size_t n = 0;

    if (diff->is_trial) {
        return;
    }
    both[0] = rpcrt__diff_content(field->type, a);
    both[1] = rpcrt__diff_content(field->type, b);
    while (n < both[0].len && n < both[1].len &&
           both[0].data[n] == both[1].data[n]) {
        n++;
    }
    n = n > 50 ? n - 20 : 0;
    while (n > 0 && is_string && (both[0].data[n] & 0xc0) == 0x80) {
        n++; /* to the start of a UTF-8 character */
    }
    diff->from = n;
    for (unsigned i = 0; i < 2; i++) {
        const void *value = values[i];

        if (n > 0) {
            both[i] = (ProtobufCBinaryData){both[i].len - n, both[i].data + n};
            value = is_string ? (const void *)&both[i].data : &both[i];
        }
        rpcrt__diff_show(diff, field, value, diff->shown[i]);
    }
}

void
rpcrt__diff_redact(struct rpcrt__diff *diff,
                   const struct rpcrt__diff_step *step)
{
    if (!diff->is_trial && is_secret(diff, step->type, step->field)) {
        diff->unknown_type =
            rpcrt__diff_file_of(diff, step->type->name) == NULL;
        diff->path_is_cut = false;
        diff->path[0] = '\0';
        diff->from = 0;
        show_word(diff->shown[0], "[redacted]");
        show_word(diff->shown[1], "[redacted]");
    }
}
