/*
 * A message as JSON, by its descriptor. Bounded depth, one growing buffer; the message
 * in an Any is unpacked by the options' allocator while it is written.
 */
#include <rpcrt/json.h>

#include "core/error.h"
#include "core/member.h"
#include "core/sized.h"
#include "core/utf8.h"
#include "text/enum.h"
#include "wire/decode.h"
#include "wire/json_buffer.h"
#include "wire/json_forms.h"
#include "wire/json_schema.h"
#include "wire/json_write.h"

#include <inttypes.h>
#include <math.h>
#include <rpcrt/pack.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Unknown fields of a message that are looked up in its .proto; each takes a scan. */
#define UNKNOWN_CHECKED 64u

struct print {
    struct rpcrt__json_writer writer;
    struct rpcrt__json_buffer scratch;
    struct rpcrt__json_schema schema;
    const struct rpcrt_json_options *options;
    struct rpcrt__error error;
};

static bool print_message(struct print *print, const ProtobufCMessage *message,
                          unsigned depth);
static bool print_missing(struct print *print,
                          const ProtobufCMessageDescriptor *descriptor,
                          unsigned depth);

/* Returns false. */
static bool
refuse(struct print *print, enum rpcrt_code code,
       const ProtobufCMessage *message, const char *what)
{
    const char *name = message->descriptor->name;

    (void)rpcrt__error_set(&print->error, code, "%s: %s",
                           name != NULL ? name : "a message without names",
                           what);
    return false;
}

/* -- for the hook `warn`: what JSON can't represent ------------------------- */

static void
put_key(struct print *print, const char *key)
{
    rpcrt__json_put_next(&print->writer);
    (void)rpcrt__json_put_string(&print->writer, key, strlen(key));
    rpcrt__json_put_colon(&print->writer);
}

/* Write a member with the valid part of a text, which may quote a descriptor. */
static void
put_text_member(struct print *print, const char *key, const char *text)
{
    put_key(print, key);
    (void)rpcrt__json_put_string(
        &print->writer, text,
        rpcrt__utf8_valid_size((const uint8_t *)text, strlen(text)));
}

/* Warn of the current error, and write it as the member "@error". */
static void
put_error(struct print *print)
{
    print->schema.hooks->warn(print->schema.hooks->arg, print->error.text);
    put_text_member(print, "@error", print->error.text);
}

/* Write the member "@value". Bytes that can't be read may hold a sensitive field. */
static void
put_bytes_member(struct print *print, const uint8_t *data, size_t size)
{
    put_key(print, "@value");
    rpcrt__json_put(&print->writer, "\"", 1);
    if (print->options->redact) {
        rpcrt__json_put_text(&print->writer, "[redacted]");
    } else {
        rpcrt__json_base64_print(data, size, &print->writer.out);
    }
    rpcrt__json_put(&print->writer, "\"", 1);
}

/* Write all unknown fields of a message, as they were on the wire, as "@value". */
static void
put_unknown_bytes(struct print *print, const ProtobufCMessage *message)
{
    print->scratch.size = 0;
    for (unsigned i = 0; i < message->n_unknown_fields; i++) {
        const ProtobufCMessageUnknownField *field = &message->unknown_fields[i];
        uint8_t tag[10];
        const uint8_t *end = rpcrt__put_varint(tag, (uint64_t)field->tag << 3 |
                                                        field->wire_type);

        rpcrt__json_buffer_add(&print->scratch, tag, (size_t)(end - tag));
        rpcrt__json_buffer_add(&print->scratch, field->data, field->len);
    }
    put_bytes_member(print, print->scratch.data, print->scratch.size);
}

/* Warn of a message's unknown fields. If the .proto declares one, a reader expects
 * it in the JSON, so the object also gets the error and the bytes. */
static void
report_unknown_fields(struct print *print, const struct rpcrt__json_type *type,
                      const ProtobufCMessage *message)
{
    const ProtobufCMessageUnknownField *fields = message->unknown_fields;

    for (unsigned i = 0; i < message->n_unknown_fields && i < UNKNOWN_CHECKED;
         i++) {
        struct rpcrt__json_slice name;
        const char *reason = rpcrt__json_left_out(type, fields[i].tag, &name);

        if (reason != NULL) {
            (void)rpcrt__error_set(
                &print->error, RPCRT_UNIMPLEMENTED,
                "%s: field \"%.*s\" is shown only as bytes: %s",
                message->descriptor->name, name.size > 64 ? 64 : (int)name.size,
                name.data, reason);
            put_error(print);
            put_unknown_bytes(print, message);
            return;
        }
    }
    (void)rpcrt__error_set(&print->error, RPCRT_NOT_FOUND,
                           "%s: field %" PRIu32 " is not shown: %s",
                           message->descriptor->name, fields[0].tag,
                           RPCRT__JSON_UNDECLARED);
    print->schema.hooks->warn(print->schema.hooks->arg, print->error.text);
}

/* -- single values --------------------------------------------------------- */

static void
print_enum(struct print *print, const ProtobufCFieldDescriptor *field,
           int32_t number)
{
    const ProtobufCEnumDescriptor *type = field->descriptor;
    const ProtobufCEnumValue *value = rpcrt__enum_value(type, number);
    char text[16];

    if (type->name != NULL &&
        strcmp(type->name, "google.protobuf.NullValue") == 0) {
        rpcrt__json_put_text(&print->writer, "null");
    } else if (print->options->enum_numbers || value == NULL ||
               value->name == NULL) {
        (void)snprintf(text, sizeof text, "%" PRId32, number);
        rpcrt__json_put_text(&print->writer, text);
    } else {
        (void)rpcrt__json_put_string(&print->writer, value->name,
                                     strlen(value->name));
    }
}

/* Get the text of a string field, which may be bytes in C. NULL counts as "". */
static struct rpcrt__json_slice
string_of(const ProtobufCFieldDescriptor *field, const void *member)
{
    const ProtobufCBinaryData *bytes = member;
    const char *string;

    if (field->type == PROTOBUF_C_TYPE_BYTES) {
        return bytes->data != NULL
                   ? (struct rpcrt__json_slice){(const char *)bytes->data,
                                                bytes->len}
                   : (struct rpcrt__json_slice){"", 0};
    }
    string = *(const char *const *)member;
    string = string != NULL ? string : "";
    return (struct rpcrt__json_slice){string, strlen(string)};
}

/* Write a string with U+FFFD for each byte that is not UTF-8. */
static void
put_repaired(struct print *print, struct rpcrt__json_slice string)
{
    struct rpcrt__json_buffer *text = &print->scratch;
    const uint8_t *data = (const uint8_t *)string.data;

    text->size = 0;
    for (size_t at = 0, n; at<string.size; at += n> 0 ? n : 1) {
        n = rpcrt__utf8_character_size(data + at, string.size - at);
        if (n > 0) {
            rpcrt__json_buffer_add(text, data + at, n);
        } else {
            rpcrt__json_buffer_add(text, "\xef\xbf\xbd", 3);
        }
    }
    (void)rpcrt__json_put_string(&print->writer, (const char *)text->data,
                                 text->size);
}

static bool
print_string(struct print *print, const ProtobufCMessage *message,
             struct rpcrt__json_slice string)
{
    const struct rpcrt_json_hooks *hooks = print->schema.hooks;
    size_t start = print->writer.out.size;

    if (rpcrt__json_put_string(&print->writer, string.data, string.size)) {
        return true;
    }
    (void)refuse(print, RPCRT_INVALID_ARGUMENT, message,
                 "a string that is not UTF-8");
    if (hooks->warn == NULL) {
        return false;
    }
    hooks->warn(hooks->arg, print->error.text);
    print->writer.out.size = start;
    put_repaired(print, string);
    return true;
}

/* One value of a field; `member` points to it as the generated struct has it.
 * A key of a map is always in quotes. */
static bool
print_value(struct print *print, const ProtobufCFieldDescriptor *field,
            const void *member, const ProtobufCMessage *message, bool is_key,
            unsigned depth)
{
    const ProtobufCBinaryData *bytes = member;
    const ProtobufCMessage *inner;

    switch (field->type) {
    case PROTOBUF_C_TYPE_FLOAT:
        rpcrt__json_put_real(&print->writer, (double)*(const float *)member,
                             true);
        return true;
    case PROTOBUF_C_TYPE_DOUBLE:
        rpcrt__json_put_real(&print->writer, *(const double *)member, false);
        return true;
    case PROTOBUF_C_TYPE_BOOL:
        rpcrt__json_put(&print->writer, "\"", is_key);
        rpcrt__json_put_text(&print->writer, *(const protobuf_c_boolean *)member
                                                 ? "true"
                                                 : "false");
        rpcrt__json_put(&print->writer, "\"", is_key);
        return true;
    case PROTOBUF_C_TYPE_ENUM:
        print_enum(print, field, *(const int32_t *)member);
        return true;
    case PROTOBUF_C_TYPE_STRING:
        return print_string(print, message, string_of(field, member));
    case PROTOBUF_C_TYPE_BYTES:
        if ((field->flags & RPCRT_FIELD_STRING_BYTES) != 0) {
            return print_string(print, message, string_of(field, member));
        }
        rpcrt__json_put(&print->writer, "\"", 1);
        rpcrt__json_base64_print(bytes->data,
                                 bytes->data != NULL ? bytes->len : 0,
                                 &print->writer.out);
        rpcrt__json_put(&print->writer, "\"", 1);
        return true;
    case PROTOBUF_C_TYPE_MESSAGE:
        inner = *(const ProtobufCMessage *const *)member;
        return inner != NULL ? print_message(print, inner, depth + 1)
                             : print_missing(print, field->descriptor, depth);
    default:
        return rpcrt__json_put_integer(&print->writer, field->type, member,
                                       is_key);
    }
}

/* -- fields ---------------------------------------------------------------- */

static bool
print_array(struct print *print, const ProtobufCFieldDescriptor *field,
            const ProtobufCMessage *message, unsigned depth)
{
    size_t n = rpcrt__member_count(field, message);
    size_t i;

    rpcrt__json_put_open(&print->writer, "[");
    for (i = 0; i < n; i++) {
        rpcrt__json_put_next(&print->writer);
        if (!print_value(print, field, rpcrt__member_at(field, message, i),
                         message, false, depth)) {
            return false;
        }
    }
    rpcrt__json_put_close(&print->writer, "]");
    return true;
}

/* The key of a map's entry in a form that all types of keys have. */
struct map_key {
    struct rpcrt__json_slice text; /* "" for a number */
    uint64_t number;
    size_t index;
    bool counts; /* of entry i in keys[i], wherever its key is after sorting */
};

static struct map_key
map_key_get(const ProtobufCMessage *entry, size_t index)
{
    const ProtobufCFieldDescriptor *field = &entry->descriptor->fields[0];
    const void *member = rpcrt__member_at(field, entry, 0);
    struct map_key key = {.text = {"", 0}, .index = index};

    switch (field->type) {
    case PROTOBUF_C_TYPE_STRING:
    case PROTOBUF_C_TYPE_BYTES:
        key.text = string_of(field, member);
        break;
    case PROTOBUF_C_TYPE_BOOL:
        key.number = *(const protobuf_c_boolean *)member != 0;
        break;
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_SINT64:
    case PROTOBUF_C_TYPE_SFIXED64:
    case PROTOBUF_C_TYPE_UINT64:
    case PROTOBUF_C_TYPE_FIXED64:
        key.number = *(const uint64_t *)member;
        break;
    default:
        key.number = *(const uint32_t *)member;
        break;
    }
    return key;
}

static int
compare_keys(const struct map_key *a, const struct map_key *b)
{
    int order = a->text.size == b->text.size
                    ? memcmp(a->text.data, b->text.data, a->text.size)
                    : (a->text.size > b->text.size ? 1 : -1);

    return order != 0 ? order
                      : (a->number > b->number) - (a->number < b->number);
}

/* Equal keys stay in order. */
static int
compare_entries(const void *left, const void *right)
{
    const struct map_key *a = left;
    const struct map_key *b = right;
    int order = compare_keys(a, b);

    return order != 0 ? order : (a->index > b->index) - (a->index < b->index);
}

/* Find out which of n entries count: of those with the same key the last. The
 * caller frees what is returned; NULL without memory. */
static struct map_key *
map_keys_get(struct print *print, const ProtobufCFieldDescriptor *field,
             const ProtobufCMessage *message, size_t n)
{
    ProtobufCAllocator *allocator = print->writer.out.allocator;
    struct map_key *keys =
        allocator->alloc(allocator->allocator_data, n * sizeof *keys);
    size_t i;

    if (keys == NULL) {
        return NULL;
    }
    for (i = 0; i < n; i++) {
        const void *at = rpcrt__member_at(field, message, i);

        keys[i] = map_key_get(*(const ProtobufCMessage *const *)at, i);
    }
    qsort(keys, n, sizeof *keys, compare_entries);
    for (i = 0; i < n; i++) {
        keys[keys[i].index].counts =
            i == n - 1 || compare_keys(&keys[i], &keys[i + 1]) != 0;
    }
    return keys;
}

static bool
print_entry(struct print *print, const ProtobufCMessage *entry, unsigned depth)
{
    const ProtobufCFieldDescriptor *fields = entry->descriptor->fields;

    rpcrt__json_put_next(&print->writer);
    if (!print_value(print, &fields[0], rpcrt__member_at(&fields[0], entry, 0),
                     entry, true, depth)) {
        return false;
    }
    rpcrt__json_put_colon(&print->writer);
    return print_value(print, &fields[1],
                       rpcrt__member_at(&fields[1], entry, 0), entry, false,
                       depth + 1);
}

static bool
print_map(struct print *print, const ProtobufCFieldDescriptor *field,
          const ProtobufCMessage *message, unsigned depth)
{
    ProtobufCAllocator *allocator = print->writer.out.allocator;
    size_t n = rpcrt__member_count(field, message);
    struct map_key *keys = NULL;
    bool done = true;
    size_t i;

    if (n > 1) {
        keys = map_keys_get(print, field, message, n);
        if (keys == NULL) {
            return refuse(print, RPCRT_RESOURCE_EXHAUSTED, message,
                          "no memory");
        }
    }
    rpcrt__json_put_open(&print->writer, "{");
    for (i = 0; i < n && done; i++) {
        const void *at = rpcrt__member_at(field, message, i);

        if (keys == NULL || keys[i].counts) {
            done =
                print_entry(print, *(const ProtobufCMessage *const *)at, depth);
        }
    }
    if (keys != NULL) {
        allocator->free(allocator->allocator_data, keys);
    }
    if (done) {
        rpcrt__json_put_close(&print->writer, "}");
    }
    return done;
}

/* Whether a field is there to be written. */
static bool
is_shown(const struct print *print, const ProtobufCFieldDescriptor *field,
         const ProtobufCMessage *message)
{
    if (rpcrt__member_count(field, message) > 0) {
        return true;
    }
    return print->options->emit_defaults &&
           (field->label == PROTOBUF_C_LABEL_REPEATED ||
            (field->label == PROTOBUF_C_LABEL_NONE &&
             field->type != PROTOBUF_C_TYPE_MESSAGE &&
             (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) == 0));
}

static bool
is_redacted(const struct rpcrt_json_options *options,
            const struct rpcrt__json_field *field)
{
    return options->redact && (field->sensitive || (!options->sensitive_only &&
                                                    field->debug_redact));
}

static bool
print_field(struct print *print, const struct rpcrt__json_type *type,
            const ProtobufCFieldDescriptor *field,
            const ProtobufCMessage *message, unsigned depth)
{
    const struct rpcrt__json_field *facts =
        &type->fields[field - type->descriptor->fields];
    struct rpcrt__json_slice name =
        print->options->proto_names ? facts->proto_name : facts->json_name;

    rpcrt__json_put_next(&print->writer);
    if (!rpcrt__json_put_string(&print->writer, name.data, name.size)) {
        return refuse(print, RPCRT_INVALID_ARGUMENT, message,
                      "a name that is not UTF-8");
    }
    rpcrt__json_put_colon(&print->writer);
    if (is_redacted(print->options, facts)) {
        rpcrt__json_put_text(&print->writer, "\"[redacted]\"");
        return true;
    }
    if (rpcrt__json_is_map(&print->schema, field)) {
        return print_map(print, field, message, depth);
    }
    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        return print_array(print, field, message, depth);
    }
    return print_value(print, field, rpcrt__member_at(field, message, 0),
                       message, false, depth);
}

/* The members of an object that was begun. */
static bool
print_fields(struct print *print, const struct rpcrt__json_type *type,
             const ProtobufCMessage *message, unsigned depth)
{
    const ProtobufCMessageDescriptor *descriptor = message->descriptor;
    unsigned i;

    for (i = 0; i < descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &descriptor->fields[i];

        if (is_shown(print, field, message) &&
            !print_field(print, type, field, message, depth)) {
            return false;
        }
    }
    if (message->n_unknown_fields > 0 && print->schema.hooks->warn != NULL) {
        report_unknown_fields(print, type, message);
    }
    return true;
}

/* -- types with a form of their own ---------------------------------------- */

/* Reject a value that its type's form can't represent; or, for the hook `warn`, write
 * its fields as those of an ordinary message. Nothing of it may have been written. */
static bool
print_formless(struct print *print, const ProtobufCMessage *message,
               const char *problem, unsigned depth)
{
    const struct rpcrt__json_type *type =
        rpcrt__json_type_get(&print->schema, message->descriptor);

    (void)refuse(print, RPCRT_INVALID_ARGUMENT, message, problem);
    if (print->schema.hooks->warn == NULL || type == NULL) {
        return false;
    }
    rpcrt__json_put_open(&print->writer, "{");
    put_error(print);
    if (!print_fields(print, type, message, depth)) {
        return false;
    }
    rpcrt__json_put_close(&print->writer, "}");
    return true;
}

/* A Timestamp or a Duration. */
static bool
print_time(struct print *print, enum rpcrt__json_kind kind,
           const ProtobufCMessage *message, unsigned depth)
{
    const ProtobufCFieldDescriptor *fields = message->descriptor->fields;
    const int64_t *seconds = rpcrt__member_at(&fields[0], message, 0);
    const int32_t *nanos = rpcrt__member_at(&fields[1], message, 0);
    char text[RPCRT__JSON_TIME_SIZE];

    if (!(kind == RPCRT__JSON_TIMESTAMP
              ? rpcrt__json_timestamp_print(*seconds, *nanos, text)
              : rpcrt__json_duration_print(*seconds, *nanos, text))) {
        return print_formless(print, message, "out of range", depth);
    }
    return rpcrt__json_put_string(&print->writer, text, strlen(text));
}

static bool
print_field_mask(struct print *print, const ProtobufCMessage *message,
                 unsigned depth)
{
    const ProtobufCFieldDescriptor *field = &message->descriptor->fields[0];
    size_t n = rpcrt__member_count(field, message);
    struct rpcrt__json_buffer *paths = &print->scratch;
    size_t i;

    paths->size = 0;
    for (i = 0; i < n; i++) {
        const void *at = rpcrt__member_at(field, message, i);

        rpcrt__json_buffer_add(paths, ",", i > 0);
        if (!rpcrt__json_path_print(*(const char *const *)at, paths)) {
            return print_formless(print, message,
                                  "a path that is not in snake_case", depth);
        }
    }
    return rpcrt__json_put_string(&print->writer, (const char *)paths->data,
                                  paths->size) ||
           refuse(print, RPCRT_INVALID_ARGUMENT, message,
                  "a path that is not UTF-8");
}

/* Whichever field of a Value is set. */
static bool
print_any_value(struct print *print, const ProtobufCMessage *message,
                unsigned depth)
{
    unsigned i;

    for (i = 0; i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        const void *member = rpcrt__member_at(field, message, 0);

        if (rpcrt__member_count(field, message) == 0) {
            continue;
        }
        if (field->type == PROTOBUF_C_TYPE_DOUBLE &&
            !isfinite(*(const double *)member)) {
            return print_formless(print, message,
                                  "a number that JSON does not have", depth);
        }
        return print_value(print, field, member, message, false, depth);
    }
    rpcrt__json_put_text(&print->writer, "null");
    return true;
}

/* What an Any holds, unpacked. */
static bool
print_content(struct print *print, const ProtobufCMessage *content,
              struct rpcrt__json_slice url, unsigned depth)
{
    const struct rpcrt__json_type *type;

    type = rpcrt__json_type_get(&print->schema, content->descriptor);
    if (type == NULL) {
        return refuse(print, RPCRT_NOT_FOUND, content, "no such type");
    }
    rpcrt__json_put_open(&print->writer, "{");
    put_key(print, "@type");
    if (!rpcrt__json_put_string(&print->writer, url.data, url.size)) {
        return refuse(print, RPCRT_INVALID_ARGUMENT, content,
                      "a type that is not UTF-8");
    }
    if (type->kind <= RPCRT__JSON_MAP_ENTRY ||
        type->kind == RPCRT__JSON_EMPTY) {
        if (!print_fields(print, type, content, depth + 1)) {
            return false;
        }
    } else {
        put_key(print, "value");
        if (!print_message(print, content, depth + 1)) {
            return false;
        }
    }
    rpcrt__json_put_close(&print->writer, "}");
    return true;
}

/* Unpack the bytes of an Any and write them. */
static bool
print_packed(struct print *print, const ProtobufCMessage *message,
             const ProtobufCMessageDescriptor *descriptor,
             struct rpcrt__json_slice url, unsigned depth)
{
    const ProtobufCBinaryData *bytes =
        rpcrt__member_at(&message->descriptor->fields[1], message, 0);
    ProtobufCAllocator *allocator = print->writer.out.allocator;
    ProtobufCMessage *content;
    bool done;

    if (rpcrt__decode_message(descriptor, bytes->data, bytes->len, allocator,
                              &content, &print->error) != RPCRT_OK) {
        return false;
    }
    if (content == NULL) {
        return refuse(print, RPCRT_RESOURCE_EXHAUSTED, message, "no memory");
    }
    done = print_content(print, content, url, depth);
    protobuf_c_message_free_unpacked(content, allocator);
    return done;
}

/* Write the JSON text that the parser kept of an Any, on one line. Returns false if
 * the Any is not of that kind. A peer may have made it up, so the text is checked. */
static bool
print_verbatim(struct print *print, const char *url,
               const ProtobufCBinaryData *text)
{
    struct rpcrt__json_scan scan = {.start = text->data, .at = text->data};

    if (strcmp(url, RPCRT__JSON_VERBATIM) != 0 || text->len == 0 ||
        print->options->redact) {
        return false;
    }
    scan.end = text->data + text->len;
    if (!rpcrt__json_skip(&scan) || !rpcrt__json_end(&scan)) {
        return false;
    }
    for (size_t i = 0; i < text->len; i++) {
        rpcrt__json_put(&print->writer, (const char *)&text->data[i],
                        text->data[i] >= ' ');
    }
    return true;
}

static bool
print_any(struct print *print, const ProtobufCMessage *message, unsigned depth)
{
    const ProtobufCFieldDescriptor *fields = message->descriptor->fields;
    const void *text = rpcrt__member_at(&fields[0], message, 0);
    const ProtobufCBinaryData *bytes = rpcrt__member_at(&fields[1], message, 0);
    const char *string = *(const char *const *)text;
    struct rpcrt__json_slice url = {string != NULL ? string : "", 0};
    const struct rpcrt__json_writer before = print->writer;
    const ProtobufCMessageDescriptor *descriptor;
    struct rpcrt__json_scope outer;
    bool done = false;

    url.size = strlen(url.data);
    if (url.size == 0 && bytes->len == 0) {
        rpcrt__json_put_text(&print->writer, "{}");
        return true;
    }
    descriptor = rpcrt__json_any_enter(&print->schema, url, &outer);
    if (descriptor != NULL) {
        done = print_packed(print, message, descriptor, url, depth);
    } else {
        (void)rpcrt__error_set(&print->error, RPCRT_NOT_FOUND,
                               "google.protobuf.Any: no type \"%s\"; %s",
                               url.data,
                               rpcrt__json_advice(&print->schema, url));
    }
    rpcrt__json_any_leave(&print->schema, &outer);
    if (done || print->schema.hooks->warn == NULL) {
        return done;
    }
    /* Take back what was written of the content, and show its bytes instead. */
    print->writer.out.size = before.out.size;
    print->writer.level = before.level;
    print->writer.first = before.first;
    if (!print_verbatim(print, url.data, bytes)) {
        rpcrt__json_put_open(&print->writer, "{");
        put_text_member(print, "@type", url.data);
        put_error(print);
        put_bytes_member(print, bytes->data, bytes->len);
        rpcrt__json_put_close(&print->writer, "}");
    }
    return true;
}

/* -- messages -------------------------------------------------------------- */

static bool
print_ordinary(struct print *print, const struct rpcrt__json_type *type,
               const ProtobufCMessage *message, unsigned depth)
{
    rpcrt__json_put_open(&print->writer, "{");
    if (!print_fields(print, type, message, depth)) {
        return false;
    }
    rpcrt__json_put_close(&print->writer, "}");
    return true;
}

static bool
print_message(struct print *print, const ProtobufCMessage *message,
              unsigned depth)
{
    const ProtobufCFieldDescriptor *fields = message->descriptor->fields;
    const struct rpcrt__json_type *type;

    if (depth > RPCRT_MESSAGE_DEPTH_MAX) {
        return refuse(print, RPCRT_RESOURCE_EXHAUSTED, message,
                      RPCRT__TOO_DEEP);
    }
    if (print->writer.out.failed) {
        return refuse(print, RPCRT_RESOURCE_EXHAUSTED, message, "no memory");
    }
    type = rpcrt__json_type_get(&print->schema, message->descriptor);
    if (type == NULL) {
        return refuse(print, RPCRT_NOT_FOUND, message,
                      "not in the tables of this .proto");
    }
    switch (type->kind) {
    case RPCRT__JSON_ANY:
        return print_any(print, message, depth);
    case RPCRT__JSON_TIMESTAMP:
    case RPCRT__JSON_DURATION:
        return print_time(print, type->kind, message, depth);
    case RPCRT__JSON_FIELD_MASK:
        return print_field_mask(print, message, depth);
    case RPCRT__JSON_STRUCT:
        return print_map(print, &fields[0], message, depth);
    case RPCRT__JSON_VALUE:
        return print_any_value(print, message, depth);
    case RPCRT__JSON_LIST_VALUE:
        return print_array(print, &fields[0], message, depth);
    case RPCRT__JSON_WRAPPER:
        return print_value(print, &fields[0],
                           rpcrt__member_at(&fields[0], message, 0), message,
                           false, depth);
    case RPCRT__JSON_ORDINARY:
    case RPCRT__JSON_MAP_ENTRY:
    case RPCRT__JSON_EMPTY:
    default:
        return print_ordinary(print, type, message, depth);
    }
}

/* A message that is absent where there must be one: an empty one. */
static bool
print_missing(struct print *print, const ProtobufCMessageDescriptor *descriptor,
              unsigned depth)
{
    ProtobufCAllocator *allocator = print->writer.out.allocator;
    ProtobufCMessage *message =
        allocator->alloc(allocator->allocator_data, descriptor->sizeof_message);
    bool done;

    if (message == NULL) {
        print->writer.out.failed = true;
        return false;
    }
    rpcrt__member_init_all(descriptor, message);
    done = print_message(print, message, depth + 1);
    allocator->free(allocator->allocator_data, message);
    return done;
}

enum rpcrt_code
rpcrt_json_print_sized(const ProtobufCMessage *message,
                       const struct rpcrt_file *file,
                       const struct rpcrt_json_options *options,
                       size_t options_size, char **ret_text, size_t *ret_size,
                       struct rpcrt_json_error *ret_error, size_t error_size)
{
    struct rpcrt_json_options whole;
    struct rpcrt_json_error error = {.line = 0};
    struct print print = {.options = &whole};
    ProtobufCAllocator *allocator;
    bool done;

    rpcrt__sized_copy(&whole, sizeof whole, options, options_size);
    allocator = rpcrt__json_allocator(whole.allocator);
    rpcrt__json_buffer_init(&print.writer.out, allocator);
    rpcrt__json_buffer_init(&print.scratch, allocator);
    rpcrt__json_schema_init(&print.schema, file, whole.hooks, allocator);
    print.writer.pretty = whole.pretty;
    done = print_message(&print, message, 0);
    rpcrt__json_put(&print.writer, "", 1);
    if (print.writer.out.failed || print.scratch.failed ||
        print.schema.imports.failed) {
        done = refuse(&print, RPCRT_RESOURCE_EXHAUSTED, message, "no memory");
    }
    rpcrt__json_buffer_fini(&print.scratch);
    rpcrt__json_schema_fini(&print.schema);
    if (done) {
        *ret_text = (char *)print.writer.out.data;
        if (ret_size != NULL) {
            *ret_size = print.writer.out.size - 1;
        }
        return RPCRT_OK;
    }
    rpcrt__json_buffer_fini(&print.writer.out);
    error.code = print.error.code;
    memcpy(error.text, print.error.text, sizeof error.text);
    if (ret_error != NULL) {
        rpcrt__sized_copy(ret_error, error_size, &error, sizeof error);
    }
    return error.code;
}
