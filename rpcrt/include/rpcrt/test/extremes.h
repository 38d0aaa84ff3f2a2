/*
 * Private part of rpcrt/test.h: writes the long and extreme values of
 * RPCRT_ASSERT_SURVIVES_EXTREMES().
 */
#ifndef RPCRT_TEST_EXTREMES_H
#define RPCRT_TEST_EXTREMES_H

#include <protobuf-c/protobuf-c.h>
#include <rpcrt/test/wire.h>

RPCRT_BEGIN_DECLS

/* There are several sizes, because a handler may reject the longest. */
enum {
    RPCRT__TEST_N_EXTREMES = 5, /* the most for a value */
    RPCRT__TEST_N_LONG_TEXTS = 4,
    RPCRT__TEST_N_LONG_LISTS = 2
};

/* Return the length of long text or list number `i`. */
RPCRT_INLINE unsigned
rpcrt__test_length(unsigned i)
{
    return i == 0 ? 40 : i == 1 ? 300 : i == 2 ? 5000 : 70000;
}

/* Return how many extreme values a field's type has. */
RPCRT_INLINE unsigned
rpcrt__test_n_extremes(const ProtobufCFieldDescriptor *field)
{
    if (field->type == PROTOBUF_C_TYPE_STRING ||
        field->type == PROTOBUF_C_TYPE_BYTES) {
        return RPCRT__TEST_N_LONG_TEXTS;
    }
    if (field->type == PROTOBUF_C_TYPE_FLOAT ||
        field->type == PROTOBUF_C_TYPE_DOUBLE) {
        return 4;
    }
    return field->type == PROTOBUF_C_TYPE_MESSAGE ||
                   field->type == PROTOBUF_C_TYPE_ENUM ||
                   field->type == PROTOBUF_C_TYPE_BOOL
               ? 0
               : 5;
}

RPCRT_INLINE void
rpcrt__test_put_long_text(struct rpcrt__test_buffer *bytes, uint32_t number,
                          unsigned i)
{
    size_t start = rpcrt__test_open(bytes, number);

    for (unsigned n = 0; n < rpcrt__test_length(i); n += 10) {
        rpcrt__test_append(bytes, "aaaaaaaaaa", 10);
    }
    rpcrt__test_close(bytes, start);
}

/* Write -1, the highest value, infinity or NaN. */
RPCRT_INLINE void
rpcrt__test_put_extreme_real(struct rpcrt__test_buffer *bytes,
                             const ProtobufCFieldDescriptor *field, unsigned i)
{
    const uint32_t floats[] = {0xbf800000, 0x7f7fffff, 0x7f800000, 0x7fc00000};
    const uint64_t doubles[] = {
        UINT64_C(0xbff0000000000000), UINT64_C(0x7fefffffffffffff),
        UINT64_C(0x7ff0000000000000), UINT64_C(0x7ff8000000000000)};

    if (field->type == PROTOBUF_C_TYPE_FLOAT) {
        rpcrt__test_put_number(bytes, field->id, RPCRT__TEST_FIXED32,
                               floats[i]);
    } else {
        rpcrt__test_put_number(bytes, field->id, RPCRT__TEST_FIXED64,
                               doubles[i]);
    }
}

/* For an unsigned type, -1 becomes the highest value, and the lowest its sign bit. */
RPCRT_INLINE void
rpcrt__test_put_extreme_integer(struct rpcrt__test_buffer *bytes,
                                const ProtobufCFieldDescriptor *field,
                                unsigned i)
{
    ProtobufCType type = field->type;
    bool is_fixed64 =
        type == PROTOBUF_C_TYPE_FIXED64 || type == PROTOBUF_C_TYPE_SFIXED64;
    bool is_wide = is_fixed64 || type == PROTOBUF_C_TYPE_INT64 ||
                   type == PROTOBUF_C_TYPE_SINT64 ||
                   type == PROTOBUF_C_TYPE_UINT64;
    const int64_t values[] = {100, 70000, -1, is_wide ? INT64_MAX : INT32_MAX,
                              is_wide ? INT64_MIN : INT32_MIN};
    uint64_t value = (uint64_t)values[i];
    unsigned wire_type = is_fixed64 ? RPCRT__TEST_FIXED64 : RPCRT__TEST_VARINT;

    if (type == PROTOBUF_C_TYPE_SINT32 || type == PROTOBUF_C_TYPE_SINT64) {
        value = values[i] < 0 ? 2 * ~value + 1 : 2 * value;
    } else if (type == PROTOBUF_C_TYPE_UINT32) {
        value &= UINT32_MAX;
    } else if (type == PROTOBUF_C_TYPE_FIXED32 ||
               type == PROTOBUF_C_TYPE_SFIXED32) {
        wire_type = RPCRT__TEST_FIXED32;
    }
    rpcrt__test_put_number(bytes, field->id, wire_type, value);
}

/* Write a field's extreme value number `i`. */
RPCRT_INLINE void
rpcrt__test_put_extreme(struct rpcrt__test_buffer *bytes,
                        const ProtobufCFieldDescriptor *field, unsigned i)
{
    if (field->type == PROTOBUF_C_TYPE_STRING ||
        field->type == PROTOBUF_C_TYPE_BYTES) {
        rpcrt__test_put_long_text(bytes, field->id, i);
    } else if (field->type == PROTOBUF_C_TYPE_FLOAT ||
               field->type == PROTOBUF_C_TYPE_DOUBLE) {
        rpcrt__test_put_extreme_real(bytes, field, i);
    } else {
        rpcrt__test_put_extreme_integer(bytes, field, i);
    }
}

RPCRT_END_DECLS

#endif
