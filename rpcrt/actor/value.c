#include "actor/value.h"

#include "core/alloc.h"
#include "wire/protobuf/fields.h"
#include <string.h>

/* Field numbers in node.proto. */
#define STATE_STAMP 15001u
#define STATE_WAITERS 15002u
#define WAITER_ACTOR 3u
#define WAITER_ONCE 4u
#define ADDRESS_SERVICE 1u
#define ADDRESS_KEY 2u

/* The first byte of the framed form, with which no protobuf message begins, and
 * the number of the field that then holds the state. */
#define FRAME_MARK 0u
#define FRAME_STATE 1u

static size_t
size_of(struct rpcrt__fields range)
{
    return (size_t)(range.end - range.at);
}

static uint8_t *
append(uint8_t *to, const uint8_t *from, const uint8_t *end)
{
    memcpy(to, from, (size_t)(end - from));
    return to + (end - from);
}

/* -- writing --------------------------------------------------------------- */

static bool
needs_frame(struct rpcrt__fields state)
{
    struct rpcrt__wire_field field;

    while (state.at < state.end) {
        if (!rpcrt__fields_next(&state, &field) ||
            field.number >= STATE_STAMP) {
            return true;
        }
    }
    return false;
}

ProtobufCBinaryData
rpcrt__actor_value_write(const struct rpcrt__actor_value *value,
                         struct rpcrt__arena *arena)
{
    struct rpcrt__fields state = {value->bytes,
                                  value->bytes + value->state_size};
    ProtobufCBinaryData stored = {value->size, value->bytes};

    if (!needs_frame(state)) {
        return stored;
    }
    stored.len = 1 + rpcrt__bytes_field_size(FRAME_STATE, value->state_size) +
                 (value->size - value->state_size);
    stored.data = rpcrt__arena_alloc(arena, stored.len);
    if (stored.data != NULL) {
        stored.data[0] = FRAME_MARK;
        memcpy(rpcrt__put_bytes_header(stored.data + 1, FRAME_STATE,
                                       value->state_size),
               value->bytes, value->size);
    }
    return stored;
}

/* -- finding the boundary -------------------------------------------------- */

struct parts {
    struct rpcrt__fields state;
    struct rpcrt__fields tail; /* the stamp, and all that follows it */
    bool framed;
};

static bool
is_stamp(const struct rpcrt__wire_field *field)
{
    return field->number == STATE_STAMP && field->type == RPCRT__WIRE_FIXED64;
}

/* Split a stored value. In the plain form only the last stamp is the runtime's,
 * because the state itself may have a field of that number. */
static struct parts
split(ProtobufCBinaryData stored)
{
    const uint8_t *start = stored.len == 0 ? (const uint8_t *)"" : stored.data;
    struct rpcrt__fields rest = {start, start + stored.len};
    const struct parts whole = {rest, {rest.end, rest.end}, false};
    struct parts parts = whole;
    struct rpcrt__wire_field field;

    if (stored.len > 0 && *start == FRAME_MARK) {
        rest.at++;
        if (!rpcrt__fields_next(&rest, &field) ||
            !rpcrt__field_is(&field, FRAME_STATE)) {
            return whole;
        }
        return (struct parts){field.bytes, rest, true};
    }
    for (const uint8_t *at = rest.at; at < rest.end; at = rest.at) {
        if (!rpcrt__fields_next(&rest, &field)) {
            return whole;
        }
        if (is_stamp(&field)) {
            parts.state.end = parts.tail.at = at;
        }
    }
    return parts;
}

uint64_t
rpcrt__actor_value_stamp(ProtobufCBinaryData stored)
{
    struct rpcrt__fields tail = split(stored).tail;
    struct rpcrt__wire_field field;
    uint64_t stamp = 0;

    if (rpcrt__fields_next(&tail, &field) && is_stamp(&field)) {
        for (size_t i = 1; i <= sizeof stamp; i++) {
            stamp = stamp << 8 | *(tail.at - i);
        }
    }
    return stamp;
}

/* -- stray fields ---------------------------------------------------------- */

/* A state in the plain form may be cut at its first field from 15001 on. The rest
 * then follows the stamp, in front of what was cut off in earlier turns. These
 * fields are the strays. */

/* Return true if `waiter` names an actor or an outcome's key, as each real one does. */
static bool
is_waiter(struct rpcrt__fields waiter)
{
    static const char infix[] = "/once/";
    struct rpcrt__fields actor = rpcrt__fields_last(waiter, WAITER_ACTOR);
    struct rpcrt__fields once = rpcrt__fields_last(waiter, WAITER_ONCE);

    for (; size_of(once) >= strlen(infix); once.at++) {
        if (memcmp(once.at, infix, strlen(infix)) == 0) {
            return true;
        }
    }
    return size_of(rpcrt__fields_last(actor, ADDRESS_SERVICE)) > 0 &&
           size_of(rpcrt__fields_last(actor, ADDRESS_KEY)) > 0;
}

/* Return true if a field of a plain value's tail belongs to the state. A
 * malformed waiter doesn't: it is damage, which the turn must report. */
static bool
is_stray(const struct rpcrt__wire_field *field)
{
    if (field->number == STATE_WAITERS) {
        return field->type == RPCRT__WIRE_BYTES &&
               rpcrt__fields_check(field->bytes) && !is_waiter(field->bytes);
    }
    return field->number != STATE_STAMP;
}

/* Record a field in `seen`, and return true if it is singular and its member has
 * been seen before. The index is the member's offset, which a oneof's fields share. */
static bool
is_superseded(const ProtobufCMessageDescriptor *type, uint64_t number,
              uint8_t *seen)
{
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field(type, (unsigned)number);
    bool superseded;

    if (field == NULL || field->label == PROTOBUF_C_LABEL_REPEATED) {
        return false;
    }
    superseded = seen[field->offset] != 0;
    seen[field->offset] = 1;
    return superseded;
}

/* Append fields in reverse order, but keep each run of one number as it is,
 * because it may be a list. */
static uint8_t *
append_reversed(uint8_t *to, struct rpcrt__fields fields)
{
    uint8_t *end = to + size_of(fields);
    struct rpcrt__wire_field first, next;

    for (const uint8_t *run = fields.at; rpcrt__fields_next(&fields, &first);
         run = fields.at) {
        struct rpcrt__fields ahead = fields;

        while (rpcrt__fields_next(&ahead, &next) &&
               next.number == first.number) {
            fields = ahead;
        }
        (void)append(to + size_of(fields), run, fields.at);
    }
    return end;
}

/* Append the strays that no newer value supersedes, oldest first. Returns NULL
 * if out of memory. */
static uint8_t *
append_strays(uint8_t *to, struct parts parts,
              const ProtobufCMessageDescriptor *type)
{
    uint8_t *seen =
        rpcrt__calloc(1, type->sizeof_message + size_of(parts.tail));
    struct rpcrt__wire_field field;
    uint8_t *strays, *end;

    if (seen == NULL) {
        return NULL;
    }
    strays = end = seen + type->sizeof_message;
    while (rpcrt__fields_next(&parts.state, &field)) {
        (void)is_superseded(type, field.number, seen);
    }
    for (const uint8_t *at = parts.tail.at;
         rpcrt__fields_next(&parts.tail, &field); at = parts.tail.at) {
        if (is_stray(&field) && !is_superseded(type, field.number, seen)) {
            end = append(end, at, parts.tail.at);
        }
    }
    to = append_reversed(to, (struct rpcrt__fields){strays, end});
    rpcrt__free(seen);
    return to;
}

static uint8_t *
append_without_strays(uint8_t *to, struct rpcrt__fields tail)
{
    struct rpcrt__wire_field field;

    for (const uint8_t *at = tail.at; rpcrt__fields_next(&tail, &field);
         at = tail.at) {
        if (!is_stray(&field)) {
            to = append(to, at, tail.at);
        }
    }
    return to;
}

static bool
has_strays(struct parts parts)
{
    struct rpcrt__wire_field field;

    while (!parts.framed && rpcrt__fields_next(&parts.tail, &field)) {
        if (is_stray(&field)) {
            return true;
        }
    }
    return false;
}

/* -- reading --------------------------------------------------------------- */

bool
rpcrt__actor_value_read(ProtobufCBinaryData stored,
                        const ProtobufCMessageDescriptor *type, bool ended,
                        struct rpcrt__actor_value *ret_value)
{
    struct parts parts = split(stored);
    bool strays = has_strays(parts);
    uint8_t *bytes = rpcrt__alloc(stored.len + 1), *at = bytes;

    if (at != NULL && strays && !ended) {
        at = append_strays(at, parts, type);
    }
    if (at == NULL) {
        rpcrt__free(bytes);
        return false;
    }
    at = append(at, parts.state.at, parts.state.end);
    ret_value->state_size = (size_t)(at - bytes);
    at = strays ? append_without_strays(at, parts.tail)
                : append(at, parts.tail.at, parts.tail.end);
    ret_value->size = (size_t)(at - bytes);
    ret_value->bytes = bytes;
    return true;
}
