/*
 * One field after the other; every length is checked against what is there.
 */
#include "wire/fields.h"

#include <string.h>

/* As deep as protoc and decode.c read. */
#define GROUP_DEPTH_MAX 100u

/* Read a varint; false if it is too long or cut off. Bits beyond the 64th are dropped,
 * as in decode.c, which keeps such a varint as an unknown field. */
static bool
read_varint(struct rpcrt__fields *fields, uint64_t *ret_value)
{
    uint64_t value = 0;
    unsigned shift;

    for (shift = 0; shift < 64 && fields->at < fields->end; shift += 7) {
        uint8_t byte = *fields->at++;

        value |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80) {
            *ret_value = value;
            return true;
        }
    }
    return false;
}

static bool
skip(struct rpcrt__fields *fields, uint64_t size)
{
    if (size > (uint64_t)(fields->end - fields->at)) {
        return false;
    }
    fields->at += size;
    return true;
}

/* Read a tag and its value. The start and the end of a group have no value. */
static inline bool
read_token(struct rpcrt__fields *fields, struct rpcrt__wire_field *field)
{
    uint64_t tag = 0;
    uint64_t size = 0;

    if (!read_varint(fields, &tag) || tag >> 3 == 0 || tag > UINT32_MAX) {
        return false;
    }
    field->number = tag >> 3;
    field->type = (enum rpcrt__wire_type)(tag & 7);
    switch (field->type) {
    case RPCRT__WIRE_VARINT:
        return read_varint(fields, &field->value);
    case RPCRT__WIRE_FIXED64:
        return skip(fields, 8);
    case RPCRT__WIRE_FIXED32:
        return skip(fields, 4);
    case RPCRT__WIRE_BYTES:
        if (!read_varint(fields, &size)) {
            return false;
        }
        field->bytes.at = fields->at;
        if (!skip(fields, size)) {
            return false;
        }
        field->bytes.end = fields->at;
        return true;
    case RPCRT__WIRE_GROUP:
    case RPCRT__WIRE_GROUP_END:
        return true;
    default:
        return false;
    }
}

/* Skip what follows a group's start tag, including its end tag. */
static bool
skip_group(struct rpcrt__fields *fields, uint64_t number, unsigned depth)
{
    struct rpcrt__wire_field inner;

    while (depth <= GROUP_DEPTH_MAX && read_token(fields, &inner)) {
        if (inner.type == RPCRT__WIRE_GROUP_END) {
            return inner.number == number;
        }
        if (inner.type == RPCRT__WIRE_GROUP &&
            !skip_group(fields, inner.number, depth + 1)) {
            return false;
        }
    }
    return false;
}

bool
rpcrt__fields_next(struct rpcrt__fields *fields,
                   struct rpcrt__wire_field *field)
{
    return read_token(fields, field) && field->type != RPCRT__WIRE_GROUP_END &&
           (field->type != RPCRT__WIRE_GROUP ||
            skip_group(fields, field->number, 1));
}

bool
rpcrt__fields_check(struct rpcrt__fields message)
{
    struct rpcrt__wire_field field;

    while (message.at < message.end) {
        if (!rpcrt__fields_next(&message, &field)) {
            return false;
        }
    }
    return true;
}

bool
rpcrt__field_is(const struct rpcrt__wire_field *field, unsigned number)
{
    return field->number == number && field->type == RPCRT__WIRE_BYTES;
}

bool
rpcrt__fields_find(struct rpcrt__fields *message, unsigned number,
                   struct rpcrt__fields *ret_bytes)
{
    struct rpcrt__wire_field field;

    while (message->at < message->end && rpcrt__fields_next(message, &field)) {
        if (rpcrt__field_is(&field, number)) {
            *ret_bytes = field.bytes;
            return true;
        }
    }
    return false;
}

size_t
rpcrt__fields_count(struct rpcrt__fields message, unsigned number)
{
    struct rpcrt__fields ignored;
    size_t n = 0;

    while (rpcrt__fields_find(&message, number, &ignored)) {
        n++;
    }
    return n;
}

struct rpcrt__fields
rpcrt__fields_last(struct rpcrt__fields message, unsigned number)
{
    struct rpcrt__fields found = {message.end, message.end};

    while (rpcrt__fields_find(&message, number, &found)) {
    }
    return found;
}

uint64_t
rpcrt__fields_number_or(struct rpcrt__fields message, unsigned number,
                        uint64_t otherwise)
{
    struct rpcrt__wire_field field;

    while (message.at < message.end && rpcrt__fields_next(&message, &field)) {
        if (field.number == number && field.type == RPCRT__WIRE_VARINT) {
            otherwise = field.value;
        }
    }
    return otherwise;
}

uint64_t
rpcrt__fields_number(struct rpcrt__fields message, unsigned number)
{
    return rpcrt__fields_number_or(message, number, 0);
}

/* -- writing --------------------------------------------------------------- */

uint8_t *
rpcrt__put_varint(uint8_t *at, uint64_t value)
{
    while (value >= 0x80) {
        *at++ = (uint8_t)(value | 0x80);
        value >>= 7;
    }
    *at++ = (uint8_t)value;
    return at;
}

static size_t
varint_size(uint64_t value)
{
    size_t size = 1;

    while (value >= 0x80) {
        value >>= 7;
        size++;
    }
    return size;
}

uint8_t *
rpcrt__put_varint_field(uint8_t *at, unsigned number, uint64_t value)
{
    return rpcrt__put_varint(
        rpcrt__put_varint(at, number << 3 | RPCRT__WIRE_VARINT), value);
}

uint8_t *
rpcrt__put_bytes_header(uint8_t *at, unsigned number, size_t size)
{
    return rpcrt__put_varint(
        rpcrt__put_varint(at, number << 3 | RPCRT__WIRE_BYTES), size);
}

size_t
rpcrt__bytes_field_size(unsigned number, size_t size)
{
    return varint_size(number << 3) + varint_size(size) + size;
}

uint8_t *
rpcrt__put_text_field(uint8_t *at, unsigned number, const char *text)
{
    size_t size = strlen(text);

    if (size == 0) {
        return at;
    }
    at = rpcrt__put_bytes_header(at, number, size);
    memcpy(at, text, size);
    return at + size;
}

size_t
rpcrt__text_field_size(unsigned number, const char *text)
{
    size_t size = strlen(text);

    return size == 0 ? 0 : rpcrt__bytes_field_size(number, size);
}
