/*
 * Appends the values of a REST route's path and query to its request. Each is
 * rewritten as JSON, so that the JSON parser checks it.
 */
#include "http/rest/reader.h"

#include "core/ascii.h"
#include "text/enum.h"
#include "wire/json/forms.h"

const char http_rest_no_memory[] = "no memory";
const char http_rest_unknown[] = "unknown field";
static const char twice[] = "the field is given twice";

/* -- fields ---------------------------------------------------------------- */

static bool
share_oneof(const ProtobufCFieldDescriptor *a,
            const ProtobufCFieldDescriptor *b)
{
    return (a->flags & b->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0 &&
           a->quantifier_offset == b->quantifier_offset;
}

const char *
http_rest_descend(struct reader *reader, struct node **node,
                  const ProtobufCFieldDescriptor *field)
{
    ProtobufCAllocator *arena = reader->parse->out.allocator;
    struct node *child = (*node)->children;

    for (; child != NULL && child->field != field; child = child->next) {
        if (share_oneof(child->field, field)) {
            return "another field of the oneof is given";
        }
    }
    if (child == NULL) {
        child = arena->alloc(arena->allocator_data, sizeof *child);
        if (child == NULL) {
            return http_rest_no_memory;
        }
        *child = (struct node){.field = field, .next = (*node)->children};
        (*node)->children = child;
    }
    *node = child;
    return NULL;
}

/* Return true if a URL may name the fields of a type. Those of Any, Struct,
 * Value and ListValue aren't the members that their JSON has. */
static bool
has_url_fields(const struct rpcrt__json_type *type)
{
    return type != NULL && type->kind != RPCRT__JSON_ANY &&
           type->kind != RPCRT__JSON_STRUCT &&
           type->kind != RPCRT__JSON_VALUE &&
           type->kind != RPCRT__JSON_LIST_VALUE;
}

/* -- values ---------------------------------------------------------------- */

/* Return a bool in JSON's spelling, or NULL. Case is ignored, because Google's
 * Python clients write "True" into paths. */
static const char *
bool_of(struct rpcrt__json_slice value)
{
    static const char *const words[] = {"false", "true"};

    for (int i = 0; i < 2; i++) {
        if (value.size == 1
                ? *value.data == '0' + i
                : value.size == strlen(words[i]) &&
                      rpcrt__ascii_same_n(value.data, words[i], value.size)) {
            return words[i];
        }
    }
    return NULL;
}

/* Write a number without its leading zeros. Returns false, and writes nothing,
 * if the value isn't a number. */
static bool
put_number(struct rpcrt__json_writer *text, struct rpcrt__json_slice value,
           bool quoted)
{
    bool negative = value.size > 0 && *value.data == '-';
    const char *at = value.data + negative;
    size_t size = value.size - negative;

    for (; size > 1 && at[0] == '0' && at[1] >= '0' && at[1] <= '9'; size--) {
        at++;
    }
    if (size == 0 || *at == '-' || rpcrt__json_number_size(at, size) != size) {
        return false;
    }
    if (quoted) {
        rpcrt__json_put_char(text, '"');
    }
    if (negative) {
        rpcrt__json_put_char(text, '-');
    }
    rpcrt__json_put(text, at, size);
    if (quoted) {
        rpcrt__json_put_char(text, '"');
    }
    return true;
}

/* Return true for the JSON name of an enum value, which may look like a number: "1.0". */
static bool
is_enum_name(const ProtobufCFieldDescriptor *field,
             struct rpcrt__json_slice value)
{
    return field->type == PROTOBUF_C_TYPE_ENUM && value.size > 0 &&
           rpcrt__enum_named(rpcrt__enum_in_json(field->descriptor), value.data,
                             value.size) != NULL;
}

/* Write a value from the URL as JSON, or with `is_key` as a member's name.
 * Returns false if a string isn't UTF-8. */
static bool
put_value(struct reader *reader, const ProtobufCFieldDescriptor *field,
          struct rpcrt__json_slice value, bool is_key)
{
    const struct rpcrt__json_type *type = type_of(reader, message_of(field));
    struct rpcrt__json_writer *text = &reader->text;
    const char *literal = NULL;

    if (type != NULL && type->kind == RPCRT__JSON_WRAPPER) {
        field = &type->descriptor->fields[0];
    }
    if (field->type == PROTOBUF_C_TYPE_BOOL) {
        literal = bool_of(value);
    } else if (field->type == PROTOBUF_C_TYPE_MESSAGE) {
        literal =
            type != NULL && type->descriptor->n_fields == 0 && value.size == 0
                ? "{}"
                : NULL;
    } else if (field->type != PROTOBUF_C_TYPE_STRING &&
               field->type != PROTOBUF_C_TYPE_BYTES &&
               !is_enum_name(field, value) &&
               put_number(text, value, field->type != PROTOBUF_C_TYPE_ENUM)) {
        return true;
    }
    value = literal != NULL ? rpcrt__slice_of(literal) : value;
    if (literal == NULL || is_key) {
        return rpcrt__json_put_string(text, value.data, value.size);
    }
    rpcrt__json_put(text, value.data, value.size);
    return true;
}

/* Append a URL's value to the message: as a single field, as a list element, or
 * as a map entry if `key` isn't NULL. Returns NULL on success, or an error
 * message. */
static const char *
add_value(struct reader *reader, const ProtobufCFieldDescriptor *field,
          const struct rpcrt__json_slice *key, struct rpcrt__json_slice value,
          unsigned depth)
{
    struct rpcrt__json_parse *parse = reader->parse;
    struct rpcrt__json_writer *text = &reader->text;
    bool valid = true;

    text->out.size = 0;
    if (key != NULL) {
        const ProtobufCMessageDescriptor *entry = field->descriptor;

        rpcrt__json_put_char(text, '{');
        valid = put_value(reader, &entry->fields[0], *key, true);
        rpcrt__json_put_char(text, ':');
        valid = valid && put_value(reader, &entry->fields[1], value, false);
        rpcrt__json_put_char(text, '}');
    } else if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        rpcrt__json_put_char(text, '[');
        valid = put_value(reader, field, value, false);
        rpcrt__json_put_char(text, ']');
    } else {
        valid = put_value(reader, field, value, false);
    }
    if (text->out.failed || !valid) {
        return text->out.failed ? http_rest_no_memory : "not UTF-8";
    }
    parse->scan =
        (struct rpcrt__json_scan){.start = text->out.data,
                                  .at = text->out.data,
                                  .end = text->out.data + text->out.size};
    if (http_server_host->json->content(parse, field, depth)) {
        return NULL;
    }
    return parse->scan.problem != NULL ? parse->scan.problem
                                       : http_rest_no_memory;
}

/* Return false if the output from `start` on sets a part of a Timestamp or a
 * Duration to a number that the type's JSON form would reject. */
static bool
is_in_range(const struct reader *reader, enum rpcrt__json_kind kind,
            size_t start)
{
    struct rpcrt__fields part = output_of(reader);
    int64_t seconds, nanos;

    if (kind != RPCRT__JSON_TIMESTAMP && kind != RPCRT__JSON_DURATION) {
        return true;
    }
    part.at += start;
    seconds = (int64_t)rpcrt__fields_number(part, 1);
    nanos = (int64_t)rpcrt__fields_number(part, 2);
    return kind == RPCRT__JSON_TIMESTAMP
               ? rpcrt__json_is_timestamp(seconds, (int32_t)nanos)
               : rpcrt__json_is_duration(seconds, (int32_t)nanos);
}

/* -- items ----------------------------------------------------------------- */

/* Append an item to a list or a map. `rest` follows the field's name. Returns
 * NULL on success, or an error message. */
static const char *
add_element(struct reader *reader, const ProtobufCFieldDescriptor *field,
            const char *rest, const struct item *item, unsigned depth)
{
    const struct rpcrt__json_type *type = type_of(reader, message_of(field));
    struct rpcrt__json_slice key = rpcrt__slice_of(rest);

    if (type == NULL || type->kind != RPCRT__JSON_MAP_ENTRY) {
        return *rest == '\0'
                   ? add_value(reader, field, NULL, item->value, depth)
                   : "a list repeats its name: name=a&name=b";
    }
    if (*rest != '[' || rest[key.size - 1] != ']') {
        return "a map needs a key: name[key]=value";
    }
    key.data++;
    key.size -= 2;
    return add_value(reader, field, &key, item->value, depth);
}

static const char *add_item(struct reader *reader, struct node *node,
                            const struct rpcrt__json_type *type,
                            const char *name, const struct item *item,
                            unsigned depth);

/* Append an item that names something inside the singular field of `node`.
 * Returns NULL on success, or an error message. */
static const char *
add_nested(struct reader *reader, struct node *node, const char *rest,
           const struct item *item, unsigned depth)
{
    const struct rpcrt__json_type *type =
        type_of(reader, message_of(node->field));
    const char *problem;
    size_t mark;

    if (!has_url_fields(type)) {
        return "a URL can't name a part of this field";
    }
    if (*rest != '.') {
        return "a message needs a field: name.field=value";
    }
    if (depth >= RPCRT_MESSAGE_DEPTH_MAX) {
        return "nested too deeply";
    }
    mark = rpcrt__json_begin(node->field->id, &reader->parse->out);
    problem = add_item(reader, node, type, rest + 1, item, depth + 1);
    rpcrt__json_finish(mark, &reader->parse->out);
    return problem == NULL && node->has_value ? twice : problem;
}

/* Append an item to a message. `name` is the rest of the item's field path.
 * Returns NULL on success, or an error message. */
static const char *
add_item(struct reader *reader, struct node *node,
         const struct rpcrt__json_type *type, const char *name,
         const struct item *item, unsigned depth)
{
    const struct rpcrt__json_slice part = {name, strcspn(name, ".[")};
    const ProtobufCFieldDescriptor *field = field_of(type, part);
    const char *rest = name + part.size, *problem;
    const struct rpcrt__json_field *about;
    size_t start = reader->parse->out.size;
    bool in_body = node->is_body;

    if (field == NULL) {
        return http_rest_unknown;
    }
    about = &type->fields[field - type->descriptor->fields];
    /* A well-known type's table has no .proto, so it marks every field. */
    if (type->kind == RPCRT__JSON_ORDINARY &&
        (about->sensitive || about->debug_redact)) {
        return "a sensitive field must not be in a URL";
    }
    problem = http_rest_descend(reader, &node, field);
    if (problem != NULL) {
        return problem;
    }
    if (item->kind == HTTP_ITEM_QUERY && (in_body || node->is_body)) {
        return "the field belongs in the body";
    }
    reader->parse->owner = type->descriptor;
    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        return add_element(reader, field, rest, item, depth);
    }
    if (*rest != '\0') {
        return add_nested(reader, node, rest, item, depth);
    }
    if (node->has_value || node->children != NULL) {
        return twice;
    }
    node->has_value = true;
    problem = add_value(reader, field, NULL, item->value, depth);
    return problem != NULL || is_in_range(reader, type->kind, start)
               ? problem
               : "out of range";
}

const char *
http_rest_add_url_item(struct reader *reader, const struct item *item)
{
    const struct rpcrt__json_type *type = type_of(reader, reader->request);
    struct rpcrt__json_parse *parse = reader->parse;
    bool ignore_unknown = parse->ignore_unknown;
    size_t size = parse->out.size;
    const char *problem;

    if (!has_url_fields(type)) {
        return http_rest_unknown;
    }
    parse->ignore_unknown = false; /* it would drop an unknown enum name */
    problem = add_item(reader, &reader->root, type, item->name, item, 0);
    parse->ignore_unknown = ignore_unknown;
    if (problem == http_rest_unknown) {
        parse->out.size = size;
    }
    return problem;
}
