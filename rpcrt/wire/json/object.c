/*
 * Parses an object whose members are a message's fields. No field may be given twice,
 * and at most one field of each oneof.
 */
#include "wire/json/parse.h"

#include "core/utf8.h"
#include "text/phrases.h"
#include "wire/json/listed.h"
#include "wire/json/names.h"
#include "wire/protobuf/fields.h"

#include <stdio.h>
#include <string.h>

/* Reject an object member that names no usable field, and return false. `name`
 * is the name as written. `reason` is NULL if the .proto doesn't declare the
 * field. */
static bool
reject_name(struct rpcrt__json_parse *parse, const uint8_t *at,
            const char *reason, struct rpcrt__json_slice name)
{
    size_t size = name.size;

    if (size > 64) {
        size = rpcrt__utf8_truncate(name.data, 64);
    }
    if (parse->scan.problem == NULL) {
        (void)snprintf(parse->text, sizeof parse->text, "%s \"%.*s\"%s%s",
                       reason != NULL ? "field" : RPCRT__SAYS_UNKNOWN_FIELD,
                       (int)size, name.data, reason != NULL ? ": " : "",
                       reason != NULL ? reason : "");
        (void)rpcrt__json_parse_reject(parse, at, parse->text);
    }
    return false;
}

/* Call the `warn` hook, if set, for an object member that is skipped. `reason`
 * is NULL if the .proto doesn't declare the field. */
static void
warn_ignored(struct rpcrt__json_parse *parse,
             const struct rpcrt__json_type *type, const char *reason,
             struct rpcrt__json_slice name)
{
    const struct rpcrt_json_hooks *hooks = parse->resolver.hooks;
    size_t size =
        name.size > 64 ? rpcrt__utf8_truncate(name.data, 64) : name.size;

    if (hooks->warn != NULL) {
        (void)snprintf(parse->text, sizeof parse->text,
                       "%s: field \"%.*s\" is not shown: %s",
                       type->descriptor->name, (int)size, name.data,
                       reason != NULL ? reason : RPCRT__JSON_UNDECLARED);
        hooks->warn(hooks->arg, parse->text);
    }
}

/* A JSON object that is being parsed. Its bit set detects duplicates. The set
 * has one bit for each field, set once the field is named. Then it has one bit
 * for each 32-bit word of the message's struct; the bit of a oneof's case
 * member is set once the oneof has a value. */
struct object {
    const struct rpcrt__json_type *type;
    uint64_t bits[4]; /* the first bits of the set */
    size_t base;      /* offset of the set's remaining bits in `parse->seen`,
                         which may move */
    unsigned depth;
    uint32_t expected; /* the index of the field that is likely to come next */
    bool in_any;
};

static size_t
oneof_bit(const ProtobufCMessageDescriptor *descriptor, size_t case_offset)
{
    return descriptor->n_fields + case_offset / sizeof(uint32_t);
}

#define LOCAL_BITS (8 * sizeof(((struct object *)NULL)->bits))

static inline bool
has_bit(const struct rpcrt__json_parse *parse, const struct object *object,
        size_t bit)
{
    return bit < LOCAL_BITS
               ? (object->bits[bit / 64] >> bit % 64 & 1) != 0
               : (parse->seen.data[object->base + (bit - LOCAL_BITS) / 8] >>
                      bit % 8 &
                  1) != 0;
}

static inline void
set_bit(struct rpcrt__json_parse *parse, struct object *object, size_t bit)
{
    if (bit < LOCAL_BITS) {
        object->bits[bit / 64] |= UINT64_C(1) << bit % 64;
    } else {
        parse->seen.data[object->base + (bit - LOCAL_BITS) / 8] |=
            (uint8_t)(1u << bit % 8);
    }
}

/* Read a field's map, array or single value. */
static inline bool
parse_content(struct rpcrt__json_parse *parse,
              const ProtobufCFieldDescriptor *field, unsigned depth,
              bool *ret_added)
{
    *ret_added = true;
    return rpcrt__json_is_map(&parse->resolver, field)
               ? rpcrt__json_parse_map(parse, field, depth)
           : field->label == PROTOBUF_C_LABEL_REPEATED
               ? rpcrt__json_parse_array(parse, field, depth)
               : rpcrt__json_parse_value(parse, field, depth, ret_added);
}

/* Return true if a field's JSON value must be an object or an array. */
static bool
has_bracket(struct rpcrt__json_parse *parse,
            const ProtobufCFieldDescriptor *field)
{
    const struct rpcrt__json_type *type =
        field->type == PROTOBUF_C_TYPE_MESSAGE
            ? rpcrt__json_type_get(&parse->resolver, field->descriptor)
            : NULL;

    return field->label == PROTOBUF_C_LABEL_REPEATED ||
           (type != NULL && (type->kind <= RPCRT__JSON_ANY ||
                             type->kind == RPCRT__JSON_STRUCT ||
                             type->kind == RPCRT__JSON_LIST_VALUE ||
                             type->kind == RPCRT__JSON_EMPTY));
}

/* Read a field's value from JSON inside a string. An error points to the start
 * of the string, because the decoded text is freed before the error is
 * formatted. */
__attribute__((noinline)) static bool
parse_quoted(struct rpcrt__json_parse *parse,
             const ProtobufCFieldDescriptor *field, unsigned depth)
{
    const uint8_t *at = parse->scan.at;
    unsigned n_steps = parse->n_steps;
    struct rpcrt__json_scan outer;
    struct rpcrt__json_buffer text;
    struct rpcrt__json_slice inner;
    bool added;
    bool done;

    rpcrt__json_buffer_init(&text, parse->out.allocator);
    done = rpcrt__json_string(&parse->scan, &text, &inner);
    if (done) {
        outer = parse->scan;
        parse->scan.start = parse->scan.at = (const uint8_t *)inner.data;
        parse->scan.end = parse->scan.at + inner.size;
        done = parse_content(parse, field, depth, &added) &&
               rpcrt__json_end(&parse->scan);
        outer.problem = parse->scan.problem;
        outer.problem_at = at;
        parse->scan = outer;
        parse->n_steps = n_steps;
    }
    rpcrt__json_buffer_fini(&text);
    return done;
}

/* Read the value of field `index`, whose name begins at `name_at`. Returns
 * false if the text is rejected. */
static inline bool
parse_field(struct rpcrt__json_parse *parse, struct object *object,
            uint32_t index, const uint8_t *name_at)
{
    const ProtobufCMessageDescriptor *descriptor = object->type->descriptor;
    const ProtobufCFieldDescriptor *field = &descriptor->fields[index];
    bool is_oneof = (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0;
    size_t oneof = oneof_bit(descriptor, field->quantifier_offset);
    bool added = true;
    bool done;
    char next;

    rpcrt__json_parse_enter(parse)->field = field->name;
    parse->owner = descriptor;
    if (has_bit(parse, object, index)) {
        return rpcrt__json_parse_reject(parse, name_at,
                                        "the field is given twice");
    }
    set_bit(parse, object, index);
    next = rpcrt__json_peek(&parse->scan);
    if (next == 'n' && (field->label == PROTOBUF_C_LABEL_REPEATED ||
                        !rpcrt__json_takes_null(field))) {
        added = false;
        done = rpcrt__json_literal(&parse->scan);
    } else if (is_oneof && has_bit(parse, object, oneof)) {
        done = rpcrt__json_parse_reject(parse, name_at,
                                        "another field of the oneof is given");
    } else if (parse->quoted_objects && next == '"' &&
               has_bracket(parse, field)) {
        done = parse_quoted(parse, field, object->depth);
    } else {
        done = parse_content(parse, field, object->depth, &added);
    }
    if (!done) {
        return false;
    }
    if (is_oneof && added) {
        set_bit(parse, object, oneof);
    }
    rpcrt__json_parse_leave(parse);
    return true;
}

bool
rpcrt__json_is_type_name(struct rpcrt__json_slice name)
{
    return name.size == 5 && memcmp(name.data, "@type", 5) == 0;
}

/* Read a member's name, and look up its field's index. If there is no such
 * field, either reject the member and return false, or skip its value and set
 * `*ret_index` to RPCRT__JSON_NO_FIELD. */
static bool
take_name(struct rpcrt__json_parse *parse, const struct object *object,
          uint32_t *ret_index)
{
    const struct rpcrt__json_member *member;
    const uint8_t *at = parse->scan.at;
    struct rpcrt__json_slice name;
    struct rpcrt__json_slice raw;

    if (!rpcrt__json_name(&parse->scan, &parse->decoded, &name, &raw)) {
        return false;
    }
    member = rpcrt__json_member_find(object->type, name);
    *ret_index = member != NULL ? member->index : RPCRT__JSON_NO_FIELD;
    if (*ret_index != RPCRT__JSON_NO_FIELD) {
        return true;
    }
    if (!object->in_any || !rpcrt__json_is_type_name(name)) {
        const char *reason = member != NULL ? member->reason : NULL;

        if (!parse->ignore_unknown) {
            return reject_name(parse, at, reason, raw);
        }
        warn_ignored(parse, object->type, reason, raw);
    }
    return rpcrt__json_skip(&parse->scan);
}

static bool
parse_members(struct rpcrt__json_parse *parse, struct object *object)
{
    bool first = true;

    while (rpcrt__json_next(&parse->scan, '}', &first)) {
        const uint8_t *name_at;
        uint32_t index;

        rpcrt__json_skip_space(&parse->scan);
        name_at = parse->scan.at;
        index = rpcrt__json_guess_field(&parse->scan, object->type,
                                        object->expected);
        if (index == RPCRT__JSON_NO_FIELD &&
            !take_name(parse, object, &index)) {
            return false;
        }
        if (index != RPCRT__JSON_NO_FIELD) {
            if (!parse_field(parse, object, index, name_at)) {
                return false;
            }
            object->expected = index + 1;
        }
    }
    return parse->scan.problem == NULL;
}

static void
add_mark(struct rpcrt__json_parse *parse, uint32_t mark)
{
    uint8_t tag[8];
    const uint8_t *end = rpcrt__put_varint(tag, RPCRT__JSON_MARK_FIELD << 3 |
                                                    RPCRT__WIRE_FIXED32);

    rpcrt__json_buffer_add(&parse->out, tag, (size_t)(end - tag));
    rpcrt__json_buffer_add(&parse->out, &mark, sizeof mark);
}

/* Leave a message without fields empty: in an Any, it may be compared as bytes. */
__attribute__((noinline)) static void
mark_listed(struct rpcrt__json_parse *parse, const struct object *object)
{
    const ProtobufCMessageDescriptor *descriptor = object->type->descriptor;

    if (descriptor->n_fields > 0) {
        add_mark(parse, RPCRT__JSON_MARK_OBJECT);
    }
    for (unsigned i = 0; i < descriptor->n_fields; i++) {
        if (has_bit(parse, object, i)) {
            add_mark(parse, descriptor->fields[i].id);
        }
    }
}

bool
rpcrt__json_parse_object(struct rpcrt__json_parse *parse,
                         const struct rpcrt__json_type *type, bool in_any,
                         unsigned depth)
{
    struct object object = {.type = type,
                            .base = parse->seen.size,
                            .depth = depth,
                            .in_any = in_any};
    size_t n_bits =
        oneof_bit(type->descriptor, type->descriptor->sizeof_message);

    if (!rpcrt__json_parse_bracket(parse, '{')) {
        return false;
    }
    if (n_bits > LOCAL_BITS) {
        size_t size = (n_bits - LOCAL_BITS + 7) / 8;
        uint8_t *bits = rpcrt__json_buffer_extend(&parse->seen, size);

        if (bits == NULL) {
            return rpcrt__json_parse_reject(parse, parse->scan.at, "no memory");
        }
        memset(bits, 0, size);
    }
    if (!parse_members(parse, &object)) {
        return false;
    }
    if (parse->marks_listed) {
        mark_listed(parse, &object);
    }
    parse->seen.size = object.base;
    return true;
}
