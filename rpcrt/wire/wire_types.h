/*
 * How the value of a field stands behind its tag: a ProtobufCWireType for each
 * ProtobufCType.
 */
#ifndef RPCRT_WIRE_WIRE_TYPES_H
#define RPCRT_WIRE_WIRE_TYPES_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

static const uint8_t rpcrt__wire_types[] = {
    [PROTOBUF_C_TYPE_INT32] = PROTOBUF_C_WIRE_TYPE_VARINT,
    [PROTOBUF_C_TYPE_SINT32] = PROTOBUF_C_WIRE_TYPE_VARINT,
    [PROTOBUF_C_TYPE_SFIXED32] = PROTOBUF_C_WIRE_TYPE_32BIT,
    [PROTOBUF_C_TYPE_INT64] = PROTOBUF_C_WIRE_TYPE_VARINT,
    [PROTOBUF_C_TYPE_SINT64] = PROTOBUF_C_WIRE_TYPE_VARINT,
    [PROTOBUF_C_TYPE_SFIXED64] = PROTOBUF_C_WIRE_TYPE_64BIT,
    [PROTOBUF_C_TYPE_UINT32] = PROTOBUF_C_WIRE_TYPE_VARINT,
    [PROTOBUF_C_TYPE_FIXED32] = PROTOBUF_C_WIRE_TYPE_32BIT,
    [PROTOBUF_C_TYPE_UINT64] = PROTOBUF_C_WIRE_TYPE_VARINT,
    [PROTOBUF_C_TYPE_FIXED64] = PROTOBUF_C_WIRE_TYPE_64BIT,
    [PROTOBUF_C_TYPE_FLOAT] = PROTOBUF_C_WIRE_TYPE_32BIT,
    [PROTOBUF_C_TYPE_DOUBLE] = PROTOBUF_C_WIRE_TYPE_64BIT,
    [PROTOBUF_C_TYPE_BOOL] = PROTOBUF_C_WIRE_TYPE_VARINT,
    [PROTOBUF_C_TYPE_ENUM] = PROTOBUF_C_WIRE_TYPE_VARINT,
    [PROTOBUF_C_TYPE_STRING] = PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED,
    [PROTOBUF_C_TYPE_BYTES] = PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED,
    [PROTOBUF_C_TYPE_MESSAGE] = PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED,
};

/* The size of a number that is no varint; 0 for all others. */
static inline size_t
rpcrt__fixed_size(ProtobufCType type)
{
    switch (rpcrt__wire_types[type]) {
    case PROTOBUF_C_WIRE_TYPE_32BIT:
        return 4;
    case PROTOBUF_C_WIRE_TYPE_64BIT:
        return 8;
    default:
        return 0;
    }
}

/* Whether such a number stands there as this machine has it. */
#define RPCRT__FIXED_AS_HERE (__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__)

/* Convert a varint to a field's type, and store it in the struct member. Returns false if the type
 * isn't sent as a varint. */
static inline bool
rpcrt__store_varint(ProtobufCType type, uint64_t number, void *member)
{
    uint32_t low = (uint32_t)number;

    switch (type) {
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_UINT64:
        *(uint64_t *)member = number;
        return true;
    case PROTOBUF_C_TYPE_INT32:
    case PROTOBUF_C_TYPE_UINT32:
    case PROTOBUF_C_TYPE_ENUM:
        *(uint32_t *)member = low;
        return true;
    case PROTOBUF_C_TYPE_BOOL:
        *(protobuf_c_boolean *)member = number != 0;
        return true;
    case PROTOBUF_C_TYPE_SINT32: /* zigzag: odd numbers are negative */
        *(uint32_t *)member = low >> 1 ^ (0 - (low & 1));
        return true;
    case PROTOBUF_C_TYPE_SINT64:
        *(uint64_t *)member = number >> 1 ^ (0 - (number & 1));
        return true;
    default:
        return false;
    }
}

#endif
