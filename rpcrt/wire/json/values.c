/*
 * Parses the value of a field: a single value, an array or a map.
 */
#include "wire/json/parse.h"

#include "wire/json/keys.h"
#include "wire/json/scalar.h"

#include <stdio.h>
#include <string.h>

/* -- single values --------------------------------------------------------- */

bool
rpcrt__json_parse_string(struct rpcrt__json_parse *parse,
                         struct rpcrt__json_slice *ret_text,
                         const uint8_t **ret_at)
{
    char c = rpcrt__json_peek(&parse->scan);

    *ret_at = parse->scan.at;

    if (c != '"') {
        return c != '\0' &&
               rpcrt__json_parse_reject(parse, parse->scan.at, "not a string");
    }
    return rpcrt__json_string(&parse->scan, &parse->decoded, ret_text);
}

/* Read the scalar that was peeked as `c`. */
static inline bool
take_token(struct rpcrt__json_parse *parse, char c,
           struct rpcrt__json_token *token)
{
    const uint8_t *start = parse->scan.at;

    *token = (struct rpcrt__json_token){.quoted = c == '"'};
    switch (c) {
    case '\0':
        return false;
    case '"':
        return rpcrt__json_string(&parse->scan, &parse->decoded, &token->text);
    case '0':
        return rpcrt__json_number(&parse->scan, &token->text);
    case 't':
    case 'f':
        if (!rpcrt__json_literal(&parse->scan)) {
            return false;
        }
        token->text.data = (const char *)start;
        token->text.size = (size_t)(parse->scan.at - start);
        return true;
    case 'n':
        return rpcrt__json_parse_reject(parse, start,
                                        "null is not allowed here");
    default:
        return rpcrt__json_parse_reject(parse, start,
                                        c == '{'
                                            ? "an object is not allowed here"
                                            : "an array is not allowed here");
    }
}

bool
rpcrt__json_takes_null(const ProtobufCFieldDescriptor *field)
{
    const ProtobufCEnumDescriptor *type = field->descriptor;
    const ProtobufCMessageDescriptor *message = field->descriptor;
    const char *name = field->descriptor == NULL                ? NULL
                       : field->type == PROTOBUF_C_TYPE_ENUM    ? type->name
                       : field->type == PROTOBUF_C_TYPE_MESSAGE ? message->name
                                                                : NULL;

    return name != NULL && (strcmp(name, "google.protobuf.NullValue") == 0 ||
                            strcmp(name, "google.protobuf.Value") == 0);
}

/* Reject a scalar. For U+0000, name the plugin option that accepts it, unless
 * the type has no generated code or is one of protobuf's own. */
static bool
reject_scalar(struct rpcrt__json_parse *parse,
              const ProtobufCFieldDescriptor *field, const uint8_t *at,
              const char *problem)
{
    static const char google[] = "google.protobuf.";
    const ProtobufCMessageDescriptor *owner = parse->owner;

    if (problem == rpcrt__json_zero && parse->scan.problem == NULL) {
        parse->cause = RPCRT__CAUSE_ZERO;
    }
    if (problem == rpcrt__json_zero && owner->message_init != NULL &&
        strncmp(owner->name, google, sizeof google - 1) != 0) {
        (void)snprintf(
            parse->text, sizeof parse->text,
            "%s; to accept it, generate with --rpcrt_opt=bytes=%s.%s", problem,
            owner->name, field->name);
        problem = parse->text;
    }
    return rpcrt__json_parse_reject(parse, at, problem);
}

__attribute__((noinline)) static bool
parse_nested(struct rpcrt__json_parse *parse,
             const ProtobufCFieldDescriptor *field, unsigned depth)
{
    size_t mark;

    if (!rpcrt__json_parse_deeper(parse, depth)) {
        return false;
    }
    mark = rpcrt__json_begin(field->id, &parse->out);
    if (!rpcrt__json_parse_message(parse, field->descriptor, depth + 1)) {
        return false;
    }
    rpcrt__json_finish(mark, &parse->out);
    return true;
}

/* Append a string token that may have U+0000 or be of another type. Returns NULL,
 * or an error message. */
__attribute__((noinline)) static const char *
add_unusual_text(struct rpcrt__json_parse *parse,
                 const ProtobufCFieldDescriptor *field,
                 const struct rpcrt__json_token *token)
{
    const char *problem = rpcrt__json_scalar_add(field, token, &parse->out);
    size_t mark;

    if (problem != rpcrt__json_zero || !parse->replace_zeros) {
        return problem;
    }
    mark = rpcrt__json_begin(field->id, &parse->out);
    rpcrt__json_buffer_add_repaired(&parse->out, token->text.data,
                                    token->text.size, false);
    rpcrt__json_finish(mark, &parse->out);
    return NULL;
}

/* Append a string token that had `raw_size` bytes between its quotes. Returns
 * NULL, or an error message. Only an escape can produce U+0000, and escapes
 * shrink, so a string of unchanged size needs no check. */
static inline const char *
add_text(struct rpcrt__json_parse *parse, const ProtobufCFieldDescriptor *field,
         const struct rpcrt__json_token *token, size_t raw_size)
{
    if (field->type != PROTOBUF_C_TYPE_STRING || token->text.size != raw_size) {
        return add_unusual_text(parse, field, token);
    }
    rpcrt__json_add_bytes(field->id, token->text, &parse->out);
    return NULL;
}

/* Read the value of a string field, where a string was peeked. */
__attribute__((noinline)) static bool
parse_text(struct rpcrt__json_parse *parse,
           const ProtobufCFieldDescriptor *field)
{
    struct rpcrt__json_token token = {.quoted = true};
    const uint8_t *at = parse->scan.at;
    const char *problem;

    if (!rpcrt__json_string(&parse->scan, &parse->decoded, &token.text)) {
        return false;
    }
    problem = add_text(parse, field, &token, (size_t)(parse->scan.at - at) - 2);
    return problem == NULL || reject_scalar(parse, field, at, problem);
}

/* Return the highest number that an enum lacks. A later version is least likely to
 * give that one a meaning. */
static uint64_t
unused_number(const ProtobufCEnumDescriptor *type)
{
    int number = INT32_MAX;

    /* The values are sorted by their numbers. */
    for (unsigned i = type->n_values; i > 0; i--) {
        number -= type->values[i - 1].value == number;
    }
    return (uint64_t)number;
}

/* Read any value but a message, which was peeked as `next`. */
__attribute__((noinline)) static bool
parse_scalar(struct rpcrt__json_parse *parse,
             const ProtobufCFieldDescriptor *field, char next, bool *ret_added)
{
    const uint8_t *at = parse->scan.at;
    struct rpcrt__json_token token;
    const char *problem;

    if (next == 'n' && rpcrt__json_takes_null(field)) {
        rpcrt__json_add_varint(field->id, 0, &parse->out);
        return rpcrt__json_literal(&parse->scan);
    }
    if (!take_token(parse, next, &token)) {
        return false;
    }
    problem = rpcrt__json_scalar_add(field, &token, &parse->out);
    if (problem == rpcrt__json_no_name && parse->keep_unknown_enums) {
        rpcrt__json_add_varint(field->id, unused_number(field->descriptor),
                               &parse->out);
        return true;
    }
    if (problem == rpcrt__json_no_name && parse->ignore_unknown) {
        *ret_added = false;
        return true;
    }
    return problem == NULL || reject_scalar(parse, field, at, problem);
}

bool
rpcrt__json_parse_value(struct rpcrt__json_parse *parse,
                        const ProtobufCFieldDescriptor *field, unsigned depth,
                        bool *ret_added)
{
    char next;

    *ret_added = true;
    if (parse->out.failed) {
        return rpcrt__json_parse_reject(parse, parse->scan.at, "no memory");
    }
    if (field->type == PROTOBUF_C_TYPE_MESSAGE) {
        return parse_nested(parse, field, depth);
    }
    next = rpcrt__json_peek(&parse->scan);
    if (field->type == PROTOBUF_C_TYPE_STRING && next == '"') {
        return parse_text(parse, field);
    }
    if (rpcrt__json_is_integer(field) && (next == '"' || next == '0') &&
        rpcrt__json_add_plain_integer(field, &parse->scan, &parse->out)) {
        return true;
    }
    return parse_scalar(parse, field, next, ret_added);
}

bool
rpcrt__json_parse_untyped(struct rpcrt__json_parse *parse,
                          const ProtobufCMessageDescriptor *descriptor,
                          unsigned depth)
{
    /* The indexes of a Value's fields. */
    enum { NULL_VALUE, NUMBER, STRING, BOOL, STRUCT, LIST };
    const ProtobufCFieldDescriptor *fields = descriptor->fields;
    char next = rpcrt__json_peek(&parse->scan);
    bool added;

    if (parse->out.failed) {
        return rpcrt__json_parse_reject(parse, parse->scan.at, "no memory");
    }
    parse->owner = descriptor;
    switch (next) {
    case '\0':
        return false;
    case '0':
        return parse_scalar(parse, &fields[NUMBER], next, &added);
    case '"':
        return parse_text(parse, &fields[STRING]);
    case '{':
    case '[':
        return parse_nested(parse, &fields[next == '{' ? STRUCT : LIST], depth);
    default:
        rpcrt__json_add_varint(fields[next == 'n' ? NULL_VALUE : BOOL].id,
                               next == 't', &parse->out);
        return rpcrt__json_literal(&parse->scan);
    }
}

/* -- arrays and maps ------------------------------------------------------- */

/* Return true if a field's type is google.protobuf.Value. */
static inline bool
is_value_field(struct rpcrt__json_parse *parse,
               const ProtobufCFieldDescriptor *field)
{
    const struct rpcrt__json_type *type =
        field->type == PROTOBUF_C_TYPE_MESSAGE
            ? rpcrt__json_type_get(&parse->resolver, field->descriptor)
            : NULL;

    return type != NULL && type->kind == RPCRT__JSON_VALUE;
}

bool
rpcrt__json_parse_array(struct rpcrt__json_parse *parse,
                        const ProtobufCFieldDescriptor *field, unsigned depth)
{
    /* Ask once, because rpcrt__json_takes_null() compares names. */
    bool is_untyped = is_value_field(parse, field);
    struct rpcrt__json_path_step *step;
    bool first = true;
    bool added;

    if (!rpcrt__json_parse_bracket(parse, '[')) {
        return false;
    }
    step = rpcrt__json_parse_enter(parse);
    for (; rpcrt__json_next(&parse->scan, ']', &first); step->index++) {
        if (rpcrt__json_is_integer(field) && !parse->out.failed) {
            step->index += rpcrt__json_add_plain_integers(field, &parse->scan,
                                                          &parse->out);
        }
        if (rpcrt__json_peek(&parse->scan) == 'n' && !is_untyped &&
            !rpcrt__json_takes_null(field)) {
            return rpcrt__json_parse_reject(parse, parse->scan.at,
                                            "null in an array");
        }
        if (!rpcrt__json_parse_value(parse, field, depth, &added)) {
            return false;
        }
    }
    if (parse->scan.problem != NULL) {
        return false;
    }
    rpcrt__json_parse_leave(parse);
    return true;
}

/* Read one member of a map, and add it as an entry. */
static bool
parse_entry(struct rpcrt__json_parse *parse,
            const ProtobufCFieldDescriptor *field, unsigned depth,
            struct rpcrt__json_path_step *step, bool *ret_added)
{
    const ProtobufCMessageDescriptor *entry = field->descriptor;
    struct rpcrt__json_token key = {.quoted = true, .is_key = true};
    size_t before = parse->out.size;
    const char *problem;
    const uint8_t *at;
    size_t mark;

    if (!rpcrt__json_name(&parse->scan, &parse->decoded, &key.text,
                          &step->key)) {
        return false;
    }
    at = (const uint8_t *)step->key.data - 1;
    mark = rpcrt__json_begin(field->id, &parse->out);
    parse->owner = entry;
    problem = add_text(parse, &entry->fields[0], &key, step->key.size);
    if (problem != NULL) {
        return reject_scalar(parse, &entry->fields[0], at, problem);
    }
    if (!rpcrt__json_parse_value(parse, &entry->fields[1], depth, ret_added)) {
        return false;
    }
    if (*ret_added) {
        rpcrt__json_finish(mark, &parse->out);
    } else {
        parse->out.size = before;
    }
    return true;
}

bool
rpcrt__json_parse_map(struct rpcrt__json_parse *parse,
                      const ProtobufCFieldDescriptor *field, unsigned depth)
{
    struct rpcrt__json_path_step *step;
    const uint8_t *start = parse->scan.at;
    size_t before = parse->out.size;
    bool first = true;
    bool added = false;
    size_t n = 0;

    if (!rpcrt__json_parse_bracket(parse, '{') ||
        !rpcrt__json_parse_deeper(parse, depth)) {
        return false;
    }
    step = rpcrt__json_parse_enter(parse);
    while (rpcrt__json_next(&parse->scan, '}', &first)) {
        if (!parse_entry(parse, field, depth + 1, step, &added)) {
            return false;
        }
        n += added;
    }
    if (parse->scan.problem != NULL) {
        return false;
    }
    rpcrt__json_parse_leave(parse);
    if (n > 1 && rpcrt__json_has_equal_keys(&parse->out, before, n)) {
        return rpcrt__json_parse_reject(parse, start, "the same key twice");
    }
    return !parse->out.failed ||
           rpcrt__json_parse_reject(parse, parse->scan.at, "no memory");
}
