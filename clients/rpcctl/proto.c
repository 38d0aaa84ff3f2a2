#include "rpcctl/proto.h"

#include "rpcctl/features.h"
#include "text/control.h"
#include "wire/protobuf/fields.h"
#include "wire/protobuf/varint.h"

#include <rpcrt/rpcrt.h>
#include <rpcrt/message.h>
#include <inttypes.h>
#include <rpcrt/api.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

/* Field numbers and enum values from google/protobuf/descriptor.proto. */
enum { FILE_MESSAGE = 4, FILE_ENUM = 5, FILE_SERVICE = 6 };
enum { MESSAGE_FIELD = 2, MESSAGE_NESTED = 3, MESSAGE_ENUM = 4 };
enum { MESSAGE_ONEOF = 8, SERVICE_METHOD = 2, ENUM_VALUE = 2 };
enum { LABEL_REPEATED = 3, TYPE_GROUP = 10 };
/* The field numbers of the options debug_redact and (rpcrt.v1.sensitive). */
enum { OPTION_DEBUG_REDACT = 16, OPTION_SENSITIVE = 58100 };
/* The field numbers of (google.api.http), and of the messages in its HttpRule. */
enum { OPTION_HTTP = 72295728, RULE_CUSTOM = 8, RULE_BINDINGS = 11 };

Google__Protobuf__FileDescriptorProto *
rpcctl_proto_unpack(const struct rpcrt_file *file)
{
    const ProtobufCMessageDescriptor *type =
        &google__protobuf__file_descriptor_proto__descriptor;
    ProtobufCMessage *proto = protobuf_c_message_unpack(
        type, NULL, file->descriptor_size, file->descriptor);

    /* Try both parsers: protobuf-c accepts comments that aren't UTF-8, and
     * rpcrt accepts options that are groups. */
    if (proto == NULL &&
        rpcrt_unpack_message(type, file->descriptor, file->descriptor_size,
                             NULL, &proto) != RPCRT_OK) {
        return NULL;
    }
    return (Google__Protobuf__FileDescriptorProto *)proto;
}

void
rpcctl_proto_init(struct rpcctl_proto *proto, FILE *out,
                  const Google__Protobuf__FileDescriptorProto *file)
{
    *proto = (struct rpcctl_proto){
        .out = out, .file = file, .edition = rpcctl_edition_of(file)};
}

/* -- paths and comments ---------------------------------------------------- */

static void
path_enter(struct rpcctl_proto *proto, int32_t number, size_t i)
{
    if (proto->n_path + 2 <= RPCCTL_PATH_MAX) {
        proto->path[proto->n_path] = number;
        proto->path[proto->n_path + 1] = (int32_t)i;
    }
    proto->n_path += 2;
}

static void
path_leave(struct rpcctl_proto *proto)
{
    proto->n_path -= 2;
}

/* Print formatted text at the current indentation. */
static void put(struct rpcctl_proto *proto, const char *format, ...)
    RPCRT_PRINTF(2, 3);

static void
put(struct rpcctl_proto *proto, const char *format, ...)
{
    va_list args;

    (void)fprintf(proto->out, "%*s", (int)(2 * proto->indent), "");
    va_start(args, format);
    (void)vfprintf(proto->out, format, args);
    va_end(args);
}

/* Close a declaration: reduce the indentation and print "}". */
static void
put_end(struct rpcctl_proto *proto)
{
    proto->indent--;
    put(proto, "}\n");
}

/* Print a comment with "//" before each line, replacing control characters with
 * spaces. */
static void
put_comment(struct rpcctl_proto *proto, const char *text)
{
    const char *end;

    for (; text != NULL && *text != '\0'; text = *end != '\0' ? end + 1 : end) {
        end = text + strcspn(text, "\n");
        put(proto, "//");
        while (text < end) {
            size_t size;

            if (rpcrt__text_control(text, &size) != 0) {
                (void)fputc(' ', proto->out);
                text += size;
            } else {
                (void)fputc(*text++, proto->out);
            }
        }
        (void)fputc('\n', proto->out);
    }
}

static void
put_comments(struct rpcctl_proto *proto)
{
    const Google__Protobuf__SourceCodeInfo *info =
        proto->file->source_code_info;
    size_t i;

    for (i = 0; info != NULL && i < info->n_location; i++) {
        const Google__Protobuf__SourceCodeInfo__Location *location =
            info->location[i];

        if (location->n_path == proto->n_path &&
            proto->n_path <= RPCCTL_PATH_MAX &&
            memcmp(location->path, proto->path,
                   proto->n_path * sizeof proto->path[0]) == 0) {
            put_comment(proto, location->leading_comments);
            put_comment(proto, location->trailing_comments);
            return;
        }
    }
}

/* Return a name from a descriptor, or "?" if it is missing or unsafe to print. */
static const char *
printable_name(const char *text)
{
    const char *c = text != NULL ? text : "";
    size_t size;

    for (; *c != '\0' && rpcrt__text_control(c, &size) == 0; c += size) {
    }
    return c == text || text == NULL || *c != '\0' ? "?" : text;
}

const char *
rpcctl_proto_type(const struct rpcctl_proto *proto, const char *name)
{
    const char *package = proto->file->package;
    size_t size = package != NULL ? strlen(package) : 0;

    name = printable_name(name);
    name += *name == '.' ? 1 : 0;
    return size > 0 && strncmp(name, package, size) == 0 && name[size] == '.'
               ? name + size + 1
               : name;
}

/* -- parts common to several declarations ---------------------------------- */

static void
put_deprecated(struct rpcctl_proto *proto, bool deprecated)
{
    if (deprecated) {
        put(proto, "option deprecated = true;\n");
    }
}

/* Print the features of a file, a message or an enum. */
static void
put_features(struct rpcctl_proto *proto, const void *options)
{
    struct rpcctl_features features = rpcctl_features_of(options);

    for (size_t i = 0; i < features.n_items; i++) {
        put(proto, "option %s = %s;\n", features.items[i].name,
            features.items[i].value);
    }
}

/* Print a "reserved" or "extensions" statement for the inclusive range from
 * `first` to `last`. An empty range prints nothing. */
static void
put_range(struct rpcctl_proto *proto, const char *for_what, int64_t first,
          int64_t last)
{
    if (last < first) {
        return;
    }
    put(proto, "%s %" PRId64, for_what, first);
    if (last > first) {
        (void)fprintf(proto->out, " to %" PRId64, last);
    }
    (void)fputs(";\n", proto->out);
}

static void
put_reserved_names(struct rpcctl_proto *proto, size_t n, char *const *names)
{
    const char *quote = proto->edition != NULL ? "" : "\"";
    size_t i;

    for (i = 0; i < n; i++) {
        put(proto, "reserved %s%s%s;\n", quote, printable_name(names[i]),
            quote);
    }
}

/* -- enums ----------------------------------------------------------------- */

static void put_option(struct rpcctl_proto *proto, bool *is_first,
                       const char *name, const char *value,
                       const char *escaped);

static void
put_value(struct rpcctl_proto *proto,
          const Google__Protobuf__EnumValueDescriptorProto *value)
{
    char *json_name = rpcctl_json_name_of(value);
    bool is_first = true;

    put(proto, "%s = %d", printable_name(value->name), value->number);
    if (json_name != NULL) {
        put_option(proto, &is_first, "(pb.enumvalue.json).string", json_name,
                   "\"\\");
    }
    if (value->options != NULL && value->options->deprecated) {
        put_option(proto, &is_first, "deprecated", "true", NULL);
    }
    (void)fputs(is_first ? ";\n" : "];\n", proto->out);
    free(json_name);
}

static void
put_enum(struct rpcctl_proto *proto,
         const Google__Protobuf__EnumDescriptorProto *type)
{
    size_t i;

    put_comments(proto);
    put(proto, "%senum %s {\n", rpcctl_visibility_of(&type->base),
        printable_name(type->name));
    proto->indent++;
    put_features(proto, type->options);
    if (type->options != NULL && type->options->allow_alias) {
        put(proto, "option allow_alias = true;\n");
    }
    put_deprecated(proto, type->options != NULL && type->options->deprecated);
    for (i = 0; i < type->n_value; i++) {
        path_enter(proto, ENUM_VALUE, i);
        put_comments(proto);
        put_value(proto, type->value[i]);
        path_leave(proto);
    }
    for (i = 0; i < type->n_reserved_range; i++) {
        put_range(proto, "reserved", type->reserved_range[i]->start,
                  type->reserved_range[i]->end);
    }
    put_reserved_names(proto, type->n_reserved_name, type->reserved_name);
    put_end(proto);
}

static const char *const type_names[] = {
    "?",       "double",   "float",    "int64",  "uint64",  "int32", "fixed64",
    "fixed32", "bool",     "string",   "group",  "message", "bytes", "uint32",
    "enum",    "sfixed32", "sfixed64", "sint32", "sint64"};

/* -- messages: types ------------------------------------------------------- */

static void put_message(struct rpcctl_proto *proto,
                        const Google__Protobuf__DescriptorProto *message);

static const char *
type_text(const struct rpcctl_proto *proto,
          const Google__Protobuf__FieldDescriptorProto *field)
{
    size_t type = (size_t)field->type;

    if (field->type_name != NULL) {
        return rpcctl_proto_type(proto, field->type_name);
    }
    return type_names[type < sizeof type_names / sizeof type_names[0] ? type
                                                                      : 0];
}

/* Return the entry type of a map field, or NULL if the field isn't a map. */
static const Google__Protobuf__DescriptorProto *
map_entry(const Google__Protobuf__DescriptorProto *message,
          const Google__Protobuf__FieldDescriptorProto *field)
{
    const char *name = printable_name(field->type_name);
    size_t i;

    if ((int)field->label != LABEL_REPEATED) {
        return NULL;
    }
    if (strchr(name, '.') != NULL) {
        name = strrchr(name, '.') + 1;
    }
    for (i = 0; i < message->n_nested_type; i++) {
        const Google__Protobuf__DescriptorProto *inner =
            message->nested_type[i];

        if (inner->options != NULL && inner->options->map_entry &&
            inner->n_field == 2 &&
            strcmp(printable_name(inner->name), name) == 0) {
            return inner;
        }
    }
    return NULL;
}

/* Return the label to print before a field's type, such as "repeated ", or "".
 * Don't use it for maps or inside a oneof. */
static const char *
label_text(const struct rpcctl_proto *proto,
           const Google__Protobuf__FieldDescriptorProto *field)
{
    bool is_proto2 =
        proto->edition == NULL && (proto->file->syntax == NULL ||
                                   strcmp(proto->file->syntax, "proto3") != 0);

    switch (field->label) {
    case GOOGLE__PROTOBUF__FIELD_DESCRIPTOR_PROTO__LABEL__LABEL_REPEATED:
        return "repeated ";
    case GOOGLE__PROTOBUF__FIELD_DESCRIPTOR_PROTO__LABEL__LABEL_REQUIRED:
        return "required ";
    default:
        return is_proto2 || field->proto3_optional ? "optional " : "";
    }
}

/* -- messages: options ----------------------------------------------------- */

/* Print one field option, preceded by " [" if it is the first; the caller
 * prints "]". Unless `escaped` is NULL, the value is quoted, and the characters
 * in `escaped` get a backslash. If `escaped` has no backslash, the value's
 * backslashes are taken as existing escapes. */
static void
put_option(struct rpcctl_proto *proto, bool *is_first, const char *name,
           const char *value, const char *escaped)
{
    const char *quote = escaped != NULL ? "\"" : "";

    (void)fprintf(proto->out, "%s%s = %s", *is_first ? " [" : ", ", name,
                  quote);
    while (*value != '\0') {
        bool escapes =
            *value == '\\' && escaped != NULL && strchr(escaped, '\\') == NULL;
        size_t size;

        if (rpcrt__text_control(value, &size) != 0) {
            for (; size > 0; size--) {
                (void)fprintf(proto->out, "\\%03o", (unsigned char)*value++);
            }
        } else if (escapes && rpcrt__text_control(value + 1, &size) == 0) {
            (void)fprintf(proto->out, "%.2s", value);
            value += strnlen(value, 2);
        } else {
            (void)fprintf(
                proto->out, "%s%c",
                escaped != NULL && strchr(escaped, *value) != NULL ? "\\" : "",
                *value);
            value++;
        }
    }
    (void)fputs(quote, proto->out);
    *is_first = false;
}

/* Return true if a field's JSON name differs from the default, its name in
 * lowerCamelCase. */
static bool
has_json_name(const Google__Protobuf__FieldDescriptorProto *field)
{
    const char *usual = printable_name(field->name);
    const char *name = field->json_name;

    if (name == NULL) {
        return false;
    }
    for (; *usual != '\0'; usual++) {
        bool upper = false;

        for (; *usual == '_'; usual++) {
            upper = true;
        }
        if (*usual == '\0') {
            break;
        }
        if (*name++ != (upper && *usual >= 'a' && *usual <= 'z'
                            ? (char)(*usual - 'a' + 'A')
                            : *usual)) {
            return true;
        }
    }
    return *name != '\0';
}

/* Return true if the boolean option with the field number `number` is set. Only
 * unknown fields are searched, which is where options that Debian's
 * descriptor.proto lacks end up. */
static bool
has_option(const Google__Protobuf__FieldOptions *options, unsigned number)
{
    unsigned i;

    for (i = 0; i < options->base.n_unknown_fields; i++) {
        const ProtobufCMessageUnknownField *field =
            &options->base.unknown_fields[i];

        if (field->tag == number && field->len > 0 && field->data[0] != 0) {
            return true;
        }
    }
    return false;
}

static void
put_options(struct rpcctl_proto *proto,
            const Google__Protobuf__FieldDescriptorProto *field)
{
    const Google__Protobuf__FieldOptions *options = field->options;
    struct rpcctl_features features = rpcctl_features_of(options);
    bool is_first = true;

    if (field->default_value != NULL) {
        put_option(
            proto, &is_first, "default", field->default_value,
            field->type ==
                    GOOGLE__PROTOBUF__FIELD_DESCRIPTOR_PROTO__TYPE__TYPE_STRING
                ? "\"\\"
            : field->type ==
                    GOOGLE__PROTOBUF__FIELD_DESCRIPTOR_PROTO__TYPE__TYPE_BYTES
                ? "\""
                : NULL);
    }
    if (has_json_name(field)) {
        put_option(proto, &is_first, "json_name", field->json_name, "\"\\");
    }
    for (size_t i = 0; i < features.n_items; i++) {
        put_option(proto, &is_first, features.items[i].name,
                   features.items[i].value, NULL);
    }
    if (options != NULL && options->has_packed) {
        put_option(proto, &is_first, "packed",
                   options->packed ? "true" : "false", NULL);
    }
    if (options != NULL && options->deprecated) {
        put_option(proto, &is_first, "deprecated", "true", NULL);
    }
    if (options != NULL && has_option(options, OPTION_DEBUG_REDACT)) {
        put_option(proto, &is_first, "debug_redact", "true", NULL);
    }
    if (options != NULL && has_option(options, OPTION_SENSITIVE)) {
        put_option(proto, &is_first, "(rpcrt.v1.sensitive)", "true", NULL);
    }
    (void)fputs(is_first ? "" : "]", proto->out);
}

/* -- messages: fields ------------------------------------------------------ */

/* Return the comment for a field that rpcctl can't send or show, or "". */
static const char *
support_note(const Google__Protobuf__FieldDescriptorProto *field)
{
    if (field->extendee != NULL || *printable_name(field->name) == '.') {
        return " // an extension: not supported";
    }
    return field->has_type && (int)field->type == TYPE_GROUP
               ? " // a group or DELIMITED field: not supported"
               : "";
}

static void
put_field(struct rpcctl_proto *proto,
          const Google__Protobuf__DescriptorProto *message, size_t i,
          bool in_oneof)
{
    const Google__Protobuf__FieldDescriptorProto *field = message->field[i];
    const Google__Protobuf__DescriptorProto *entry = map_entry(message, field);

    path_enter(proto, MESSAGE_FIELD, i);
    put_comments(proto);
    if (entry != NULL) {
        put(proto, "map<%s, %s>", type_text(proto, entry->field[0]),
            type_text(proto, entry->field[1]));
    } else {
        put(proto, "%s%s", in_oneof ? "" : label_text(proto, field),
            type_text(proto, field));
    }
    (void)fprintf(proto->out, " %s = %d", printable_name(field->name),
                  field->number);
    put_options(proto, field);
    (void)fprintf(proto->out, ";%s\n", support_note(field));
    path_leave(proto);
}

/* Return true if a field is in a declared oneof, as opposed to the synthetic
 * oneof of a proto3 optional field. */
static bool
is_in_oneof(const Google__Protobuf__FieldDescriptorProto *field)
{
    return field->has_oneof_index && !field->proto3_optional;
}

/* Print the whole oneof that contains the field at index `first`, unless an
 * earlier field belongs to that oneof. */
static void
put_oneof(struct rpcctl_proto *proto,
          const Google__Protobuf__DescriptorProto *message, size_t first)
{
    int32_t index = message->field[first]->oneof_index;
    size_t i;

    for (i = 0; i < first; i++) {
        if (is_in_oneof(message->field[i]) &&
            message->field[i]->oneof_index == index) {
            return;
        }
    }
    if (index < 0 || (size_t)index >= message->n_oneof_decl) {
        return;
    }
    path_enter(proto, MESSAGE_ONEOF, (size_t)index);
    put_comments(proto);
    path_leave(proto);
    put(proto, "oneof %s {\n",
        printable_name(message->oneof_decl[index]->name));
    proto->indent++;
    for (i = first; i < message->n_field; i++) {
        if (is_in_oneof(message->field[i]) &&
            message->field[i]->oneof_index == index) {
            put_field(proto, message, i, true);
        }
    }
    put_end(proto);
}

static void
put_reserved(struct rpcctl_proto *proto,
             const Google__Protobuf__DescriptorProto *message)
{
    size_t i;

    for (i = 0; i < message->n_reserved_range; i++) {
        put_range(proto, "reserved", message->reserved_range[i]->start,
                  (int64_t)message->reserved_range[i]->end - 1);
    }
    put_reserved_names(proto, message->n_reserved_name, message->reserved_name);
    for (i = 0; i < message->n_extension_range; i++) {
        put_range(proto, "extensions", message->extension_range[i]->start,
                  (int64_t)message->extension_range[i]->end - 1);
    }
}

/* Print a message's nested messages and enums, except for the entry types of
 * maps. */
static void
put_declarations(struct rpcctl_proto *proto,
                 const Google__Protobuf__DescriptorProto *message)
{
    size_t i;

    for (i = 0; i < message->n_nested_type; i++) {
        const Google__Protobuf__DescriptorProto *inner =
            message->nested_type[i];

        if (inner->options == NULL || !inner->options->map_entry) {
            path_enter(proto, MESSAGE_NESTED, i);
            put_message(proto, inner);
            path_leave(proto);
        }
    }
    for (i = 0; i < message->n_enum_type; i++) {
        path_enter(proto, MESSAGE_ENUM, i);
        put_enum(proto, message->enum_type[i]);
        path_leave(proto);
    }
}

static void
put_message(struct rpcctl_proto *proto,
            const Google__Protobuf__DescriptorProto *message)
{
    size_t i;

    put_comments(proto);
    put(proto, "%smessage %s {\n", rpcctl_visibility_of(&message->base),
        printable_name(message->name));
    proto->indent++;
    put_features(proto, message->options);
    put_deprecated(proto,
                   message->options != NULL && message->options->deprecated);
    put_declarations(proto, message);
    for (i = 0; i < message->n_field; i++) {
        if (is_in_oneof(message->field[i])) {
            put_oneof(proto, message, i);
        } else {
            put_field(proto, message, i, false);
        }
    }
    put_reserved(proto, message);
    put_end(proto);
}

/* -- REST routes ----------------------------------------------------------- */

static void
put_rule_text(struct rpcctl_proto *proto, const char *name,
              struct rpcrt__fields text)
{
    put(proto, "%s: \"", name);
    for (const uint8_t *c = text.at; c != text.end; c++) {
        if (*c < ' ' || *c > '~' || *c == '"' || *c == '\\') {
            (void)fprintf(proto->out, "\\%03o", *c);
        } else {
            (void)fputc(*c, proto->out);
        }
    }
    (void)fputs("\"\n", proto->out);
}

/* Print the fields of an HttpRule. Only a method's main rule may have additional
 * bindings, which bounds the recursion. */
static void
put_rule(struct rpcctl_proto *proto, struct rpcrt__fields rule, bool is_main)
{
    static const char *const names[] = {
        [2] = "get",   [3] = "put",  [4] = "post",          [5] = "delete",
        [6] = "patch", [7] = "body", [12] = "response_body"};
    struct rpcrt__wire_field field;

    while (rule.at != rule.end && rpcrt__fields_next(&rule, &field)) {
        if (rpcrt__field_is(&field, RULE_CUSTOM)) {
            put(proto, "custom {\n");
            proto->indent++;
            put_rule_text(proto, "kind", rpcrt__fields_last(field.bytes, 1));
            put_rule_text(proto, "path", rpcrt__fields_last(field.bytes, 2));
            put_end(proto);
        } else if (rpcrt__field_is(&field, RULE_BINDINGS) && is_main) {
            put(proto, "additional_bindings {\n");
            proto->indent++;
            put_rule(proto, field.bytes, false);
            put_end(proto);
        } else if (field.type == RPCRT__WIRE_BYTES &&
                   field.number < sizeof names / sizeof names[0] &&
                   names[field.number] != NULL) {
            put_rule_text(proto, names[field.number], field.bytes);
        }
    }
}

/* Find the next part of (google.api.http) among the unknown fields from `*i` on.
 * protoc writes one part for each option statement. */
static bool
rule_next(const ProtobufCMessage *options, unsigned *i,
          struct rpcrt__fields *ret_rule)
{
    while (*i < options->n_unknown_fields) {
        const ProtobufCMessageUnknownField *field =
            &options->unknown_fields[(*i)++];

        if (field->tag == OPTION_HTTP &&
            field->wire_type == PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED) {
            ret_rule->end = field->data + field->len;
            ret_rule->at = rpcrt__read_varint(field->data, ret_rule->end,
                                              RPCRT__VARINT_SIZE_MAX)
                               .next;
            return ret_rule->at != NULL;
        }
    }
    return false;
}

static bool
has_routes(const ProtobufCMessage *options)
{
    struct rpcrt__fields rule;
    unsigned i = 0;

    return rule_next(options, &i, &rule);
}

static void
put_routes(struct rpcctl_proto *proto, const ProtobufCMessage *options)
{
    struct rpcrt__fields rule;

    put(proto, "option (google.api.http) = {\n");
    proto->indent++;
    for (unsigned i = 0; rule_next(options, &i, &rule);) {
        put_rule(proto, rule, true);
    }
    proto->indent--;
    put(proto, "};\n");
}

/* -- services -------------------------------------------------------------- */

static void
put_method(struct rpcctl_proto *proto,
           const Google__Protobuf__MethodDescriptorProto *method)
{
    static const char *const levels[] = {"", "NO_SIDE_EFFECTS", "IDEMPOTENT"};
    const Google__Protobuf__MethodOptions *options = method->options;
    size_t level = options != NULL ? (size_t)options->idempotency_level : 0;

    level = level < 3 ? level : 0;
    put_comments(proto);
    put(proto, "rpc %s(%s%s) returns (%s%s)", printable_name(method->name),
        method->client_streaming ? "stream " : "",
        rpcctl_proto_type(proto, method->input_type),
        method->server_streaming ? "stream " : "",
        rpcctl_proto_type(proto, method->output_type));
    if (options == NULL ||
        (level == 0 && !options->deprecated && !has_routes(&options->base))) {
        (void)fputs(";\n", proto->out);
        return;
    }
    (void)fputs(" {\n", proto->out);
    proto->indent++;
    if (level > 0) {
        put(proto, "option idempotency_level = %s;\n", levels[level]);
    }
    put_deprecated(proto, options->deprecated);
    if (has_routes(&options->base)) {
        put_routes(proto, &options->base);
    }
    put_end(proto);
}

static void
put_service(struct rpcctl_proto *proto,
            const Google__Protobuf__ServiceDescriptorProto *service)
{
    size_t i;

    put_comments(proto);
    (void)fprintf(proto->out, "service %s {\n", printable_name(service->name));
    proto->indent++;
    put_deprecated(proto,
                   service->options != NULL && service->options->deprecated);
    for (i = 0; i < service->n_method; i++) {
        path_enter(proto, SERVICE_METHOD, i);
        put_method(proto, service->method[i]);
        path_leave(proto);
    }
    put_end(proto);
}

/* -- files ----------------------------------------------------------------- */

void
rpcctl_proto_file(struct rpcctl_proto *proto)
{
    const Google__Protobuf__FileDescriptorProto *file = proto->file;
    FILE *out = proto->out;
    size_t i;

    (void)fprintf(out, "// %s\n", printable_name(file->name));
    if (proto->edition != NULL) {
        (void)fprintf(out, "edition = \"%s\";\n", proto->edition);
    } else {
        (void)fprintf(out, "syntax = \"%s\";\n",
                      file->syntax != NULL ? file->syntax : "proto2");
    }
    if (file->package != NULL && *file->package != '\0') {
        (void)fprintf(out, "package %s;\n", file->package);
    }
    for (i = 0; i < file->n_dependency; i++) {
        (void)fprintf(out, "import \"%s\";\n",
                      printable_name(file->dependency[i]));
    }
    put_features(proto, file->options);
    for (i = 0; i < file->n_service; i++) {
        (void)fputc('\n', out);
        path_enter(proto, FILE_SERVICE, i);
        put_service(proto, file->service[i]);
        path_leave(proto);
    }
    for (i = 0; i < file->n_message_type; i++) {
        (void)fputc('\n', out);
        path_enter(proto, FILE_MESSAGE, i);
        put_message(proto, file->message_type[i]);
        path_leave(proto);
    }
    for (i = 0; i < file->n_enum_type; i++) {
        (void)fputc('\n', out);
        path_enter(proto, FILE_ENUM, i);
        put_enum(proto, file->enum_type[i]);
        path_leave(proto);
    }
}

/* -- one symbol ------------------------------------------------------------ */

/* Return the rest of `name` after its first component, such as "Inner" or "",
 * if that component is `part`. Otherwise return NULL. */
static const char *
name_rest(const char *name, const char *part)
{
    size_t size = strlen(part);

    if (strncmp(name, part, size) != 0 ||
        (name[size] != '\0' && name[size] != '.' && name[size] != '/')) {
        return NULL;
    }
    return name[size] == '\0' ? name + size : name + size + 1;
}

/* The leading members that all declarations in a descriptor have in common. */
struct named {
    ProtobufCMessage base;
    const char *name;
};

/* Print a message, enum, service or method declaration. Returns false for any
 * other kind. */
static bool
put_any(struct rpcctl_proto *proto, const ProtobufCMessage *message)
{
    const ProtobufCMessageDescriptor *type = message->descriptor;

    if (type == &google__protobuf__descriptor_proto__descriptor) {
        put_message(proto, (const void *)message);
    } else if (type == &google__protobuf__enum_descriptor_proto__descriptor) {
        put_enum(proto, (const void *)message);
    } else if (type ==
               &google__protobuf__service_descriptor_proto__descriptor) {
        put_service(proto, (const void *)message);
    } else if (type == &google__protobuf__method_descriptor_proto__descriptor) {
        put_method(proto, (const void *)message);
    } else {
        return false;
    }
    return true;
}

/* Search a file, message or service for the message, enum, service or method
 * `name`, and print the match. Returns false if there is none. */
static bool
find(struct rpcctl_proto *proto, const ProtobufCMessage *scope,
     const char *name)
{
    const ProtobufCMessageDescriptor *type = scope->descriptor;
    const uint8_t *at = (const uint8_t *)scope;
    bool found = false;
    unsigned f;
    size_t i;

    for (f = 0; f < type->n_fields; f++) {
        const ProtobufCFieldDescriptor *field = &type->fields[f];
        const void *n = at + field->quantifier_offset;
        const void *items = at + field->offset;

        if (field->label != PROTOBUF_C_LABEL_REPEATED ||
            field->type != PROTOBUF_C_TYPE_MESSAGE) {
            continue;
        }
        for (i = 0; i < *(const size_t *)n && !found; i++) {
            const struct named *item =
                (*(const struct named *const *const *)items)[i];
            const char *rest = NULL;

            if (item->base.descriptor->fields[0].type ==
                    PROTOBUF_C_TYPE_STRING &&
                item->name != NULL) {
                rest = name_rest(name, item->name);
            }
            if (rest != NULL) {
                path_enter(proto, (int32_t)field->id, i);
                found = *rest == '\0' ? put_any(proto, &item->base)
                                      : find(proto, &item->base, rest);
                path_leave(proto);
            }
        }
    }
    return found;
}

bool
rpcctl_proto_symbol(struct rpcctl_proto *proto, const char *name)
{
    return find(proto, &proto->file->base, name);
}
