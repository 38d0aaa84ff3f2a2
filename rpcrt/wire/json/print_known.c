/*
 * Prints the well-known types that have a special JSON form. The order and
 * types of their fields were checked when the type's table was built.
 */
#include "wire/json/print.h"

#include "core/member.h"
#include "wire/protobuf/decode.h"
#include "wire/json/forms.h"

#include <math.h>

/* Reject a value that its type's special form can't represent. With the `warn`
 * hook, print its fields like an ordinary message's instead. No part of the
 * value may have been written yet. */
static bool
print_formless(struct rpcrt__json_printer *printer,
               const struct rpcrt__json_type *type,
               const ProtobufCMessage *message, const char *problem,
               unsigned depth)
{
    (void)rpcrt__json_print_fail(printer, RPCRT_INVALID_ARGUMENT, message,
                                 problem);
    if (printer->resolver.hooks->warn == NULL) {
        return false;
    }
    rpcrt__json_put_open(&printer->writer, "{");
    rpcrt__json_warn_member(printer);
    if (!rpcrt__json_print_fields(printer, type, message, depth)) {
        return false;
    }
    rpcrt__json_put_close(&printer->writer, "}");
    return true;
}

/* Print a Timestamp or a Duration. */
static bool
print_time(struct rpcrt__json_printer *printer,
           const struct rpcrt__json_type *type, const ProtobufCMessage *message,
           unsigned depth)
{
    const ProtobufCFieldDescriptor *fields = message->descriptor->fields;
    const int64_t *seconds = rpcrt__member_at(&fields[0], message, 0);
    const int32_t *nanos = rpcrt__member_at(&fields[1], message, 0);
    char text[RPCRT__JSON_TIME_SIZE];

    if (!(type->kind == RPCRT__JSON_TIMESTAMP
              ? rpcrt__json_timestamp_print(*seconds, *nanos, text)
              : rpcrt__json_duration_print(*seconds, *nanos, text))) {
        return print_formless(printer, type, message, "out of range", depth);
    }
    return rpcrt__json_put_string(&printer->writer, text, strlen(text));
}

static bool
print_field_mask(struct rpcrt__json_printer *printer,
                 const struct rpcrt__json_type *type,
                 const ProtobufCMessage *message, unsigned depth)
{
    const ProtobufCFieldDescriptor *field = &message->descriptor->fields[0];
    size_t n = rpcrt__member_count(field, message);
    struct rpcrt__json_buffer *paths = &printer->scratch;

    paths->size = 0;
    for (size_t i = 0; i < n; i++) {
        const void *at = rpcrt__member_at(field, message, i);

        rpcrt__json_buffer_add(paths, ",", i > 0);
        if (!rpcrt__json_path_print(*(const char *const *)at, paths)) {
            return print_formless(printer, type, message,
                                  "a path that is not in snake_case", depth);
        }
    }
    return rpcrt__json_put_string(&printer->writer, (const char *)paths->data,
                                  paths->size) ||
           rpcrt__json_print_fail(printer, RPCRT_INVALID_ARGUMENT, message,
                                  "a path that is not UTF-8");
}

/* Print the field of a google.protobuf.Value that is set, or null. */
static bool
print_dynamic_value(struct rpcrt__json_printer *printer,
                    const struct rpcrt__json_type *type,
                    const ProtobufCMessage *message, unsigned depth)
{
    for (unsigned i = 0; i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        const void *member;

        if (!rpcrt__is_set_or_half_set(field, message)) {
            continue;
        }
        member = rpcrt__member_at(field, message, 0);
        if (field->type == PROTOBUF_C_TYPE_DOUBLE &&
            !isfinite(*(const double *)member)) {
            return print_formless(printer, type, message,
                                  "a number that JSON does not have", depth);
        }
        return rpcrt__json_print_value(printer, message, field,
                                       type->fields[i].is_null, member, depth);
    }
    rpcrt__json_put_text(&printer->writer, "null");
    return true;
}

/* -- Any ------------------------------------------------------------------- */

/* Print the unpacked content of an Any, with its type URL. */
static bool
print_content(struct rpcrt__json_printer *printer,
              const ProtobufCMessage *content, struct rpcrt__json_slice url,
              unsigned depth)
{
    const struct rpcrt__json_type *type =
        rpcrt__json_type_get(&printer->resolver, content->descriptor);
    bool done;

    if (type == NULL) {
        return rpcrt__json_print_fail(printer, RPCRT_NOT_FOUND, content,
                                      "no such type");
    }
    rpcrt__json_put_open(&printer->writer, "{");
    rpcrt__json_print_key(printer, "@type");
    if (!rpcrt__json_put_string(&printer->writer, url.data, url.size)) {
        return rpcrt__json_print_fail(printer, RPCRT_INVALID_ARGUMENT, content,
                                      "a type that is not UTF-8");
    }
    if (rpcrt__json_has_own_form(type)) {
        rpcrt__json_print_key(printer, "value");
        done = rpcrt__json_print_message(printer, content, depth + 1);
    } else {
        done = rpcrt__json_print_fields(printer, type, content, depth + 1);
    }
    if (done) {
        rpcrt__json_put_close(&printer->writer, "}");
    }
    return done;
}

/* Unpack the bytes of an Any with the options' allocator, and print them. */
static bool
print_packed(struct rpcrt__json_printer *printer, const ProtobufCMessage *any,
             const ProtobufCMessageDescriptor *descriptor,
             struct rpcrt__json_slice url, unsigned depth)
{
    const ProtobufCBinaryData *bytes =
        rpcrt__member_at(&any->descriptor->fields[1], any, 0);
    ProtobufCAllocator *allocator = printer->writer.out.allocator;
    ProtobufCMessage *content;
    bool done;

    if (rpcrt__decode_message(descriptor, bytes->data, bytes->len, allocator,
                              &content, &printer->error) != RPCRT_OK) {
        return false;
    }
    if (content == NULL) {
        return rpcrt__json_print_fail(printer, RPCRT_RESOURCE_EXHAUSTED, any,
                                      "no memory");
    }
    done = print_content(printer, content, url, depth);
    protobuf_c_message_free_unpacked(content, allocator);
    return done;
}

static bool
print_any(struct rpcrt__json_printer *printer, const ProtobufCMessage *any,
          unsigned depth)
{
    const ProtobufCFieldDescriptor *fields = any->descriptor->fields;
    struct rpcrt__json_slice url =
        rpcrt__json_string_of(&fields[0], rpcrt__member_at(&fields[0], any, 0));
    const ProtobufCBinaryData *bytes = rpcrt__member_at(&fields[1], any, 0);
    const struct rpcrt__json_writer before = printer->writer;
    const ProtobufCMessageDescriptor *descriptor;
    struct rpcrt__json_scope outer;
    bool done = false;

    if (url.size == 0 && bytes->len == 0) {
        rpcrt__json_put_text(&printer->writer, "{}");
        return true;
    }
    descriptor = rpcrt__json_any_enter(&printer->resolver, url, &outer);
    if (descriptor != NULL) {
        done = print_packed(printer, any, descriptor, url, depth);
    } else {
        (void)rpcrt__error_set(&printer->error, RPCRT_NOT_FOUND,
                               "google.protobuf.Any: no type \"%s\"; %s",
                               url.data,
                               rpcrt__json_advice(&printer->resolver, url));
    }
    rpcrt__json_any_leave(&printer->resolver, &outer);
    if (done || printer->resolver.hooks->warn == NULL) {
        return done;
    }
    /* Discard the partly written content, and print its bytes instead. */
    printer->writer.out.size = before.out.size;
    printer->writer.level = before.level;
    printer->writer.first = before.first;
    rpcrt__json_warn_any(printer, url.data, bytes);
    return true;
}

bool
rpcrt__json_print_known(struct rpcrt__json_printer *printer,
                        const struct rpcrt__json_type *type,
                        const ProtobufCMessage *message, unsigned depth)
{
    const ProtobufCFieldDescriptor *first = message->descriptor->fields;

    switch (type->kind) {
    case RPCRT__JSON_ANY:
        return print_any(printer, message, depth);
    case RPCRT__JSON_TIMESTAMP:
    case RPCRT__JSON_DURATION:
        return print_time(printer, type, message, depth);
    case RPCRT__JSON_FIELD_MASK:
        return print_field_mask(printer, type, message, depth);
    case RPCRT__JSON_STRUCT:
        return rpcrt__json_print_map(printer, message, first, NULL, depth);
    case RPCRT__JSON_VALUE:
        return print_dynamic_value(printer, type, message, depth);
    case RPCRT__JSON_LIST_VALUE:
        return rpcrt__json_print_array(printer, message, first, false, depth);
    case RPCRT__JSON_WRAPPER:
    default:
        return rpcrt__json_print_value(printer, message, first, false,
                                       rpcrt__member_at(first, message, 0),
                                       depth);
    }
}
