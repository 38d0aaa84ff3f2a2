/*
 * Checks each value against its field's type, and appends it to the message's bytes.
 */
#include "wire/json_scalar.h"

#include "core/digits.h"
#include "core/real.h"
#include "wire/fields.h"
#include "wire/json_forms.h"
#include "wire/wire_types.h"

#include <math.h>
#include <rpcrt/pack.h>
#include <string.h>

#define VARINT_MAX 10
/* A tag, and a number or a length. */
#define HEAD_MAX (5 + VARINT_MAX)

const char rpcrt__json_no_name[] = "no such name in the enum";
const char rpcrt__json_zero[] = "U+0000 in a string";

/* -- the wire -------------------------------------------------------------- */

static inline uint8_t *
put_varint(uint8_t *at, uint64_t value)
{
    for (; value >= 0x80; value >>= 7) {
        *at++ = (uint8_t)(value | 0x80);
    }
    *at++ = (uint8_t)value;
    return at;
}

/* Write a tag, and a number or a length. Returns how many bytes that took. */
static inline size_t
put_head(uint8_t head[HEAD_MAX], uint32_t number, enum rpcrt__wire_type type,
         uint64_t value)
{
    uint8_t *at = put_varint(head, (uint64_t)number << 3 | type);

    if (type != RPCRT__WIRE_FIXED32 && type != RPCRT__WIRE_FIXED64) {
        return (size_t)(put_varint(at, value) - head);
    }
#pragma GCC unroll 8
    for (unsigned i = 0; i < 8; i++) {
        at[i] = (uint8_t)(value >> (8 * i));
    }
    return (size_t)(at - head) + (type == RPCRT__WIRE_FIXED64 ? 8 : 4);
}

/* Near the end of the buffer, grow it only if the exact size needs that: the buffer
 * counts towards a call's memory limit. */
__attribute__((noinline)) static void
add_head_exactly(uint32_t number, enum rpcrt__wire_type type, uint64_t value,
                 struct rpcrt__json_buffer *out)
{
    uint8_t head[HEAD_MAX];

    rpcrt__json_buffer_add(out, head, put_head(head, number, type, value));
}

static inline void
add_head(uint32_t number, enum rpcrt__wire_type type, uint64_t value,
         struct rpcrt__json_buffer *out)
{
    size_t size = out->size;

    if (out->capacity - size >= HEAD_MAX) {
        out->size = size + put_head(out->data + size, number, type, value);
    } else {
        add_head_exactly(number, type, value, out);
    }
}

void
rpcrt__json_add_varint(uint32_t number, uint64_t value,
                       struct rpcrt__json_buffer *out)
{
    add_head(number, RPCRT__WIRE_VARINT, value, out);
}

void
rpcrt__json_add_bytes(uint32_t number, struct rpcrt__json_slice bytes,
                      struct rpcrt__json_buffer *out)
{
    add_head(number, RPCRT__WIRE_BYTES, bytes.size, out);
    rpcrt__json_buffer_add(out, bytes.data, bytes.size);
}

size_t
rpcrt__json_begin(uint32_t number, struct rpcrt__json_buffer *out)
{
    add_head(number, RPCRT__WIRE_BYTES, 0, out);
    return out->size;
}

void
rpcrt__json_finish(size_t mark, struct rpcrt__json_buffer *out)
{
    size_t size = out->size - mark;
    uint8_t length[VARINT_MAX];
    size_t n;

    if (out->failed) {
        return;
    }
    /* rpcrt__json_begin() left one byte for the length. */
    if (size < 0x80) {
        out->data[mark - 1] = (uint8_t)size;
        return;
    }
    n = (size_t)(put_varint(length, size) - length);
    if (rpcrt__json_buffer_extend(out, n - 1) != NULL) {
        memmove(out->data + mark + n - 1, out->data + mark, size);
        memcpy(out->data + mark - 1, length, n);
    }
}

/* -- values ---------------------------------------------------------------- */

struct integer {
    uint64_t magnitude;
    bool negative;
};

/* Read the usual form of an integer: a sign, and digits that can't overflow. Returns its
 * end, or NULL. */
static inline const char *
take_plain_integer(const char *at, const char *end, struct integer *ret_integer)
{
    struct integer integer = {.negative = at < end && *at == '-'};
    const char *first = at + integer.negative;

    at = rpcrt__digits_take(first, end, &integer.magnitude);
    if (at == first || at - first > RPCRT__DIGITS_MAX ||
        (*first == '0' && at - first > 1)) {
        return NULL;
    }
    *ret_integer = integer;
    return at;
}

/* Read an integer in any form that a JSON number can have. */
static bool
read_integer(struct rpcrt__json_slice text, struct integer *ret_integer)
{
    const char *end = text.data + text.size;

    return take_plain_integer(text.data, end, ret_integer) == end ||
           rpcrt__json_integer_parse(text, &ret_integer->negative,
                                     &ret_integer->magnitude);
}

/* Add an integer or enum field. Returns false if the number is out of range. */
__attribute__((always_inline)) static inline bool
put_integer(const ProtobufCFieldDescriptor *field, struct integer integer,
            struct rpcrt__json_buffer *out)
{
    static const uint64_t maxima[] = {
        [PROTOBUF_C_TYPE_INT32] = INT32_MAX,
        [PROTOBUF_C_TYPE_SINT32] = INT32_MAX,
        [PROTOBUF_C_TYPE_SFIXED32] = INT32_MAX,
        [PROTOBUF_C_TYPE_INT64] = INT64_MAX,
        [PROTOBUF_C_TYPE_SINT64] = INT64_MAX,
        [PROTOBUF_C_TYPE_SFIXED64] = INT64_MAX,
        [PROTOBUF_C_TYPE_UINT32] = UINT32_MAX,
        [PROTOBUF_C_TYPE_FIXED32] = UINT32_MAX,
        [PROTOBUF_C_TYPE_UINT64] = UINT64_MAX,
        [PROTOBUF_C_TYPE_FIXED64] = UINT64_MAX,
        [PROTOBUF_C_TYPE_ENUM] = INT32_MAX,
        [PROTOBUF_C_TYPE_MESSAGE] = INT32_MAX /* the key of an invalid map */};
    ProtobufCType type = field->type;
    uint64_t limit = maxima[type];
    uint64_t bits = integer.magnitude;

    if (integer.negative) {
        limit = limit == INT32_MAX || limit == INT64_MAX ? limit + 1 : 0;
        bits = 0 - bits;
    }
    if (integer.magnitude > limit) {
        return false;
    }
    if (type == PROTOBUF_C_TYPE_SINT32 || type == PROTOBUF_C_TYPE_SINT64) {
        bits = bits << 1 ^ (0 - (bits >> 63)); /* zigzag */
    }
    add_head(field->id,
             rpcrt__fixed_size(type) != 0
                 ? (enum rpcrt__wire_type)rpcrt__wire_types[type]
                 : RPCRT__WIRE_VARINT,
             bits, out);
    return true;
}

bool
rpcrt__json_add_plain_integer(const ProtobufCFieldDescriptor *field,
                              struct rpcrt__json_scan *scan,
                              struct rpcrt__json_buffer *out)
{
    const char *end = (const char *)scan->end;
    bool quoted = *scan->at == '"';
    struct integer integer;
    const char *at =
        take_plain_integer((const char *)scan->at + quoted, end, &integer);

    if (at == NULL || at == end ||
        !(quoted ? *at == '"' : rpcrt__json_ends_number((uint8_t)*at)) ||
        !put_integer(field, integer, out)) {
        return false;
    }
    scan->at = (const uint8_t *)at + quoted;
    return true;
}

static const char *
add_integer(const ProtobufCFieldDescriptor *field,
            const struct rpcrt__json_token *token,
            struct rpcrt__json_buffer *out)
{
    struct integer integer = {0, false};

    if (!read_integer(token->text, &integer)) {
        return "not an integer";
    }
    return put_integer(field, integer, out) ? NULL : "out of range";
}

static inline bool
is_word(const struct rpcrt__json_token *token, const char *word)
{
    return token->text.size == strlen(word) &&
           memcmp(token->text.data, word, token->text.size) == 0;
}

static const char *
add_real(const ProtobufCFieldDescriptor *field,
         const struct rpcrt__json_token *token, struct rpcrt__json_buffer *out)
{
    bool is_float = field->type == PROTOBUF_C_TYPE_FLOAT;
    size_t size = token->text.size;
    double value = 0.0;
    float narrow;
    uint64_t bits = 0;
    uint32_t narrow_bits = 0;

    if (token->quoted && is_word(token, "NaN")) {
        value = (double)NAN;
    } else if (token->quoted && is_word(token, "Infinity")) {
        value = (double)INFINITY;
    } else if (token->quoted && is_word(token, "-Infinity")) {
        value = (double)-INFINITY;
    } else if (token->quoted
                   ? size == 0 ||
                         rpcrt__json_number_size(token->text.data, size) != size
                   : rpcrt__json_starts[(uint8_t)token->text.data[0]] != '0') {
        return "not a number";
    } else if (!rpcrt__real_parse(token->text.data, size, is_float, &value)) {
        return "out of range";
    }
    if (is_float) {
        narrow = (float)value;
        memcpy(&narrow_bits, &narrow, sizeof narrow);
        add_head(field->id, RPCRT__WIRE_FIXED32, narrow_bits, out);
    } else {
        memcpy(&bits, &value, sizeof value);
        add_head(field->id, RPCRT__WIRE_FIXED64, bits, out);
    }
    return NULL;
}

static const char *
add_bool(const ProtobufCFieldDescriptor *field,
         const struct rpcrt__json_token *token, struct rpcrt__json_buffer *out)
{
    bool is_true = is_word(token, "true");

    if (token->quoted != token->is_key ||
        (!is_true && !is_word(token, "false"))) {
        return "neither true nor false";
    }
    rpcrt__json_add_varint(field->id, is_true, out);
    return NULL;
}

/* Compare a text with a C string, in the order of strcmp(). */
static int
compare_text(struct rpcrt__json_slice text, const char *string)
{
    size_t size = strlen(string);
    int order = memcmp(text.data, string, text.size < size ? text.size : size);

    return order != 0 ? order : (text.size > size) - (text.size < size);
}

/* Find an enum's value by its name; NULL if there is none. */
static const ProtobufCEnumValue *
find_enum_value(const ProtobufCEnumDescriptor *type,
                struct rpcrt__json_slice name)
{
    const ProtobufCEnumValueIndex *sorted = type->values_by_name;
    const ProtobufCEnumValue *found = NULL;
    unsigned low = 0, high = sorted != NULL ? type->n_value_names : 0;

    /* Go on after a match, so that the first of two equal names wins. */
    while (low < high) {
        unsigned middle = low + (high - low) / 2;
        int order = compare_text(name, sorted[middle].name);

        if (order == 0) {
            found = &type->values[sorted[middle].index];
        }
        if (order <= 0) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return found;
}

static const char *
add_enum(const ProtobufCFieldDescriptor *field,
         const struct rpcrt__json_token *token, struct rpcrt__json_buffer *out)
{
    const ProtobufCEnumValue *value;

    if (!token->quoted) {
        return add_integer(field, token, out) == NULL
                   ? NULL
                   : "neither a name nor a number of the enum";
    }
    value = find_enum_value(field->descriptor, token->text);
    if (value == NULL) {
        return rpcrt__json_no_name;
    }
    rpcrt__json_add_varint(field->id, (uint64_t)(int64_t)value->value, out);
    return NULL;
}

static const char *
add_string(const ProtobufCFieldDescriptor *field,
           const struct rpcrt__json_token *token,
           struct rpcrt__json_buffer *out)
{
    if (!token->quoted) {
        return "not a string";
    }
    if (field->type == PROTOBUF_C_TYPE_STRING &&
        memchr(token->text.data, '\0', token->text.size) != NULL) {
        return rpcrt__json_zero;
    }
    rpcrt__json_add_bytes(field->id, token->text, out);
    return NULL;
}

const char *
rpcrt__json_scalar_add(const ProtobufCFieldDescriptor *field,
                       const struct rpcrt__json_token *token,
                       struct rpcrt__json_buffer *out)
{
    size_t mark;

    switch (field->type) {
    case PROTOBUF_C_TYPE_BOOL:
        return add_bool(field, token, out);
    case PROTOBUF_C_TYPE_ENUM:
        return add_enum(field, token, out);
    case PROTOBUF_C_TYPE_FLOAT:
    case PROTOBUF_C_TYPE_DOUBLE:
        return add_real(field, token, out);
    case PROTOBUF_C_TYPE_STRING:
        return add_string(field, token, out);
    case PROTOBUF_C_TYPE_BYTES:
        if ((field->flags & RPCRT_FIELD_STRING_BYTES) != 0) {
            return add_string(field, token, out);
        }
        mark = rpcrt__json_begin(field->id, out);
        if (!token->quoted || !rpcrt__json_base64_parse(token->text, out)) {
            return "not base64 in a string";
        }
        rpcrt__json_finish(mark, out);
        return NULL;
    default:
        return add_integer(field, token, out);
    }
}
