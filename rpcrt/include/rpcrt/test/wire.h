/*
 * Private part of rpcrt/test.h: reads and writes serialized fields. The library has
 * such functions too, but exporting them would add to every program.
 */
#ifndef RPCRT_TEST_WIRE_H
#define RPCRT_TEST_WIRE_H

#include <rpcrt/api.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

RPCRT_BEGIN_DECLS

enum {
    RPCRT__TEST_VARINT = 0,
    RPCRT__TEST_FIXED64 = 1,
    RPCRT__TEST_BYTES = 2,
    RPCRT__TEST_FIXED32 = 5
};

/* -- writing --------------------------------------------------------------- */

/* A growing array. Once it has run out of memory, it ignores all writes. */
struct rpcrt__test_buffer {
    void *data;
    size_t size;
    size_t capacity;
    bool failed;
};

RPCRT_INLINE void
rpcrt__test_append(struct rpcrt__test_buffer *buffer, const void *data,
                   size_t size)
{
    if (buffer->failed || size == 0) {
        return;
    }
    if (size > buffer->capacity - buffer->size) {
        size_t capacity = 2 * (buffer->size + size);
        void *grown = realloc(buffer->data, capacity);

        if (grown == NULL) {
            buffer->failed = true;
            return;
        }
        buffer->data = grown;
        buffer->capacity = capacity;
    }
    memcpy((uint8_t *)buffer->data + buffer->size, data, size);
    buffer->size += size;
}

/* Add an item to a buffer of such items, and return false if it was there. */
RPCRT_INLINE bool
rpcrt__test_add_new(struct rpcrt__test_buffer *set, const void *item,
                    size_t size)
{
    for (size_t at = 0; at < set->size; at += size) {
        if (memcmp((const uint8_t *)set->data + at, item, size) == 0) {
            return false;
        }
    }
    rpcrt__test_append(set, item, size);
    return !set->failed;
}

RPCRT_INLINE void
rpcrt__test_put_varint(struct rpcrt__test_buffer *buffer, uint64_t value)
{
    do {
        uint8_t byte = (uint8_t)((value & 0x7f) | (value > 0x7f ? 0x80 : 0));

        rpcrt__test_append(buffer, &byte, 1);
        value >>= 7;
    } while (value != 0);
}

/* Write a field of any wire type but BYTES. */
RPCRT_INLINE void
rpcrt__test_put_number(struct rpcrt__test_buffer *buffer, uint32_t number,
                       unsigned type, uint64_t value)
{
    rpcrt__test_put_varint(buffer, (uint64_t)number << 3 | type);
    if (type == RPCRT__TEST_VARINT) {
        rpcrt__test_put_varint(buffer, value);
        return;
    }
    for (unsigned i = 0; i < (type == RPCRT__TEST_FIXED64 ? 8u : 4u); i++) {
        uint8_t byte = (uint8_t)(value >> 8 * i);

        rpcrt__test_append(buffer, &byte, 1);
    }
}

/* Begin a length-prefixed field, and return where its contents start. The length
 * always takes five bytes, so that rpcrt__test_close() moves nothing. */
RPCRT_INLINE size_t
rpcrt__test_open(struct rpcrt__test_buffer *buffer, uint32_t number)
{
    rpcrt__test_put_varint(buffer, (uint64_t)number << 3 | RPCRT__TEST_BYTES);
    rpcrt__test_append(buffer, "\0\0\0\0", 5);
    return buffer->size;
}

RPCRT_INLINE void
rpcrt__test_close(struct rpcrt__test_buffer *buffer, size_t start)
{
    for (unsigned i = 0; i < 5 && !buffer->failed; i++) {
        ((uint8_t *)buffer->data)[start - 5 + i] =
            (uint8_t)(((buffer->size - start) >> 7 * i & 0x7f) |
                      (i < 4 ? 0x80 : 0));
    }
}

RPCRT_INLINE void
rpcrt__test_put_text(struct rpcrt__test_buffer *buffer, uint32_t number,
                     const char *text)
{
    size_t start = rpcrt__test_open(buffer, number);

    rpcrt__test_append(buffer, text, strlen(text));
    rpcrt__test_close(buffer, start);
}

/* -- reading --------------------------------------------------------------- */

/* The unread rest of a message. */
struct rpcrt__test_span {
    const uint8_t *at;
    size_t size;
};

struct rpcrt__test_field {
    uint64_t number;
    uint64_t value;                /* of a varint */
    struct rpcrt__test_span bytes; /* the contents of any other field */
    struct rpcrt__test_span whole; /* with the tag */
};

RPCRT_INLINE uint64_t
rpcrt__test_get_varint(struct rpcrt__test_span *span)
{
    uint64_t value = 0;
    uint8_t byte = 0x80;

    for (unsigned shift = 0; byte > 0x7f && shift < 64 && span->size > 0;
         shift += 7) {
        byte = *span->at++;
        span->size--;
        value |= (uint64_t)(byte & 0x7f) << shift;
    }
    return value;
}

/* Read the next field. Returns false at the end, at a group, or at a bad length. */
RPCRT_INLINE bool
rpcrt__test_next(struct rpcrt__test_span *span, struct rpcrt__test_field *field)
{
    uint64_t tag, size = 0;

    if (span->size == 0) {
        return false;
    }
    field->whole = *span;
    tag = rpcrt__test_get_varint(span);
    field->number = tag >> 3;
    field->value = 0;
    switch (tag & 7) {
    case RPCRT__TEST_VARINT:
        field->value = rpcrt__test_get_varint(span);
        break;
    case RPCRT__TEST_BYTES:
        size = rpcrt__test_get_varint(span);
        break;
    case RPCRT__TEST_FIXED32:
        size = 4;
        break;
    case RPCRT__TEST_FIXED64:
        size = 8;
        break;
    default:
        return false;
    }
    if (size > span->size) {
        return false;
    }
    field->bytes.at = span->at;
    field->bytes.size = size & SIZE_MAX;
    span->at += field->bytes.size;
    span->size -= field->bytes.size;
    field->whole.size -= span->size;
    return true;
}

/* Read up to the next field with this number. Returns false if there is none. */
RPCRT_INLINE bool
rpcrt__test_find(struct rpcrt__test_span *span, uint64_t number,
                 struct rpcrt__test_field *field)
{
    while (rpcrt__test_next(span, field)) {
        if (field->number == number) {
            return true;
        }
    }
    return false;
}

/* Return the contents of the first field with this number; `at` is NULL if there is
 * none. */
RPCRT_INLINE struct rpcrt__test_span
rpcrt__test_first(struct rpcrt__test_span span, uint64_t number)
{
    const struct rpcrt__test_span none = {NULL, 0};
    struct rpcrt__test_field field;

    return rpcrt__test_find(&span, number, &field) ? field.bytes : none;
}

RPCRT_END_DECLS

#endif
