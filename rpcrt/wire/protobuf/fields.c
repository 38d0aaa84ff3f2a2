/*
 * Every length that is read is checked against the remaining input.
 */
#include "wire/protobuf/fields.h"

#include "wire/protobuf/varint.h"

#include <rpcrt/limits.h>
#include <string.h>

struct reader {
    struct rpcrt__fields *fields;
    unsigned prefix_size_max; /* longest tag or length that is accepted, in
                                 bytes */
    struct rpcrt__wire_fault fault;
};

static bool
fail(struct reader *reader, const char *what, const uint8_t *at)
{
    reader->fault = (struct rpcrt__wire_fault){what, at, false};
    return false;
}

static inline bool
read_varint(struct reader *reader, unsigned size_max, uint64_t *ret_value)
{
    struct rpcrt__fields *fields = reader->fields;
    struct rpcrt__varint varint =
        rpcrt__read_varint(fields->at, fields->end, size_max);

    if (varint.next == NULL) {
        return false;
    }
    fields->at = varint.next;
    *ret_value = varint.value;
    return true;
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

static inline bool
read_tag(struct reader *reader, struct rpcrt__wire_field *field)
{
    const uint8_t *start = reader->fields->at;
    uint64_t tag = 0;

    if (!read_varint(reader, reader->prefix_size_max, &tag) || tag >> 3 == 0 ||
        tag > UINT32_MAX) {
        return fail(reader, "bad tag", start);
    }
    field->number = tag >> 3;
    field->type = (enum rpcrt__wire_type)(tag & 7);
    return true;
}

/* Read the value after a tag that doesn't start a group. */
static inline bool
read_plain(struct reader *reader, struct rpcrt__wire_field *field)
{
    struct rpcrt__fields *fields = reader->fields;
    const uint8_t *start = fields->at;
    uint64_t size = 0;

    switch (field->type) {
    case RPCRT__WIRE_VARINT:
        return read_varint(reader, RPCRT__VARINT_SIZE_MAX, &field->value) ||
               fail(reader, "bad varint", start);
    case RPCRT__WIRE_FIXED64:
    case RPCRT__WIRE_FIXED32:
        return skip(fields, field->type == RPCRT__WIRE_FIXED32 ? 4 : 8) ||
               fail(reader, "cut off", start);
    case RPCRT__WIRE_BYTES:
        if (!read_varint(reader, reader->prefix_size_max, &size) ||
            !skip(fields, size)) {
            return fail(reader, "bad length", start);
        }
        field->bytes = (struct rpcrt__fields){fields->at - size, fields->at};
        return true;
    case RPCRT__WIRE_GROUP_END:
        return fail(reader, "end of a group that isn't open", start);
    default:
        return fail(reader, "unknown wire type", start);
    }
}

/* Skip what follows a group's start tag, including its end tag. This doesn't recurse,
 * because the decoder may call it with little stack left. */
__attribute__((noinline)) static bool
skip_group(struct reader *reader, uint64_t number)
{
    struct {
        const uint8_t *start;
        uint64_t number;
    } open[RPCRT_MESSAGE_DEPTH_MAX];
    struct rpcrt__fields *fields = reader->fields;
    struct rpcrt__wire_field inner;
    unsigned depth = 0;

    open[depth++] = (typeof(*open)){fields->at, number};
    while (depth > 0) {
        if (fields->at >= fields->end) {
            return fail(reader, "group without an end", open[depth - 1].start);
        }
        if (!read_tag(reader, &inner)) {
            return false;
        }
        if (inner.type == RPCRT__WIRE_GROUP_END &&
            inner.number == open[depth - 1].number) {
            depth--;
        } else if (inner.type != RPCRT__WIRE_GROUP) {
            if (!read_plain(reader, &inner)) {
                return false;
            }
        } else if (depth < RPCRT_MESSAGE_DEPTH_MAX) {
            open[depth++] = (typeof(*open)){fields->at, inner.number};
        } else {
            reader->fault = (struct rpcrt__wire_fault){NULL, fields->at, true};
            return false;
        }
    }
    return true;
}

/* Read the value after a tag. */
static inline bool
read_value(struct reader *reader, struct rpcrt__wire_field *field)
{
    return field->type == RPCRT__WIRE_GROUP ? skip_group(reader, field->number)
                                            : read_plain(reader, field);
}

bool
rpcrt__fields_next(struct rpcrt__fields *fields,
                   struct rpcrt__wire_field *field)
{
    struct reader reader = {.fields = fields,
                            .prefix_size_max = RPCRT__VARINT_SIZE_MAX};

    return read_tag(&reader, field) && read_value(&reader, field);
}

const uint8_t *
rpcrt__skip_value(uint32_t tag, const uint8_t *at, const uint8_t *end,
                  struct rpcrt__wire_fault *ret_fault)
{
    struct rpcrt__fields fields = {at, end};
    struct reader reader = {.fields = &fields,
                            .prefix_size_max = RPCRT__PREFIX_SIZE_MAX};
    struct rpcrt__wire_field field = {.number = tag >> 3,
                                      .type = (enum rpcrt__wire_type)(tag & 7)};

    if (!read_value(&reader, &field)) {
        *ret_fault = reader.fault;
        return NULL;
    }
    return fields.at;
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
                        uint64_t fallback)
{
    struct rpcrt__wire_field field;

    while (message.at < message.end && rpcrt__fields_next(&message, &field)) {
        if (field.number == number && field.type == RPCRT__WIRE_VARINT) {
            fallback = field.value;
        }
    }
    return fallback;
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
