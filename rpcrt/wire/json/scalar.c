/*
 * Checks each value against its field's type, and appends it to the message's bytes.
 */
#include "wire/json/scalar.h"

#include "core/digits.h"
#include "core/float_text.h"
#include "text/enum.h"
#include "wire/json/forms.h"

#include <math.h>
#include <rpcrt/pack.h>
#include <string.h>

const char rpcrt__json_no_name[] = "no such name in the enum";
const char rpcrt__json_zero[] = "U+0000 in a string";

struct integer {
    uint64_t magnitude;
    bool negative;
};

/* Read a plain decimal integer: an optional minus sign, and too few digits to
 * overflow. Returns its end, or NULL for any other form. */
__attribute__((always_inline)) static inline const char *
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

/* The range and the wire encoding of an integer or enum type. */
struct format {
    uint64_t max;
    uint64_t max_negative; /* magnitude of the lowest value */
    enum rpcrt__wire_type wire_type;
    bool zigzag;
};

#define SIGNED(bits) INT##bits##_MAX, (uint64_t)INT##bits##_MAX + 1
#define UNSIGNED(bits) UINT##bits##_MAX, 0

static const struct format formats[] = {
    [PROTOBUF_C_TYPE_INT32] = {SIGNED(32), RPCRT__WIRE_VARINT, false},
    [PROTOBUF_C_TYPE_SINT32] = {SIGNED(32), RPCRT__WIRE_VARINT, true},
    [PROTOBUF_C_TYPE_SFIXED32] = {SIGNED(32), RPCRT__WIRE_FIXED32, false},
    [PROTOBUF_C_TYPE_INT64] = {SIGNED(64), RPCRT__WIRE_VARINT, false},
    [PROTOBUF_C_TYPE_SINT64] = {SIGNED(64), RPCRT__WIRE_VARINT, true},
    [PROTOBUF_C_TYPE_SFIXED64] = {SIGNED(64), RPCRT__WIRE_FIXED64, false},
    [PROTOBUF_C_TYPE_UINT32] = {UNSIGNED(32), RPCRT__WIRE_VARINT, false},
    [PROTOBUF_C_TYPE_FIXED32] = {UNSIGNED(32), RPCRT__WIRE_FIXED32, false},
    [PROTOBUF_C_TYPE_UINT64] = {UNSIGNED(64), RPCRT__WIRE_VARINT, false},
    [PROTOBUF_C_TYPE_FIXED64] = {UNSIGNED(64), RPCRT__WIRE_FIXED64, false},
    [PROTOBUF_C_TYPE_ENUM] = {SIGNED(32), RPCRT__WIRE_VARINT, false},
    /* An invalid descriptor may declare a map whose key is a message. */
    [PROTOBUF_C_TYPE_MESSAGE] = {SIGNED(32), RPCRT__WIRE_VARINT, false}};

/* Convert an integer to the bits that are sent. Returns false if it is out of range. */
static inline bool
to_bits(const struct format *format, struct integer integer, uint64_t *ret_bits)
{
    uint64_t bits =
        integer.negative ? 0 - integer.magnitude : integer.magnitude;

    *ret_bits = format->zigzag ? bits << 1 ^ (0 - (bits >> 63)) : bits;
    return integer.magnitude <=
           (integer.negative ? format->max_negative : format->max);
}

/* Read a plain integer that is in range, in quotes or not. Returns its end, which is
 * before the end of the text; or NULL. */
__attribute__((always_inline)) static inline const uint8_t *
take_plain_bits(const struct format *format, const uint8_t *at,
                const uint8_t *end, uint64_t *ret_bits)
{
    bool quoted = *at == '"';
    struct integer integer;

    at = (const uint8_t *)take_plain_integer((const char *)at + quoted,
                                             (const char *)end, &integer);
    return at != NULL && end - at > quoted && (!quoted || *at == '"') &&
                   to_bits(format, integer, ret_bits)
               ? at + quoted
               : NULL;
}

bool
rpcrt__json_add_plain_integer(const ProtobufCFieldDescriptor *field,
                              struct rpcrt__json_scan *scan,
                              struct rpcrt__json_buffer *out)
{
    const struct format *format = &formats[field->type];
    uint64_t bits = 0;
    const uint8_t *next = take_plain_bits(format, scan->at, scan->end, &bits);

    if (next == NULL || !rpcrt__json_ends_number(*next)) {
        return false;
    }
    scan->at = next;
    rpcrt__json_add_head(field->id, format->wire_type, bits, out);
    return true;
}

size_t
rpcrt__json_add_plain_integers(const ProtobufCFieldDescriptor *field,
                               struct rpcrt__json_scan *scan,
                               struct rpcrt__json_buffer *out)
{
    /* These are local copies so that the byte stores in the loop can't alias
     * them. */
    const struct format format = formats[field->type];
    const uint32_t number = field->id;
    const uint8_t *at = scan->at, *end = scan->end;
    struct rpcrt__json_buffer to = *out;
    size_t n = 0;

    for (; at < end && to.capacity - to.size >= RPCRT__JSON_HEAD_MAX; n++) {
        uint64_t bits = 0;
        const uint8_t *next = take_plain_bits(&format, at, end, &bits);

        if (next == NULL || *next != ',') {
            break;
        }
        to.size = (size_t)(rpcrt__json_store_head(to.data + to.size, number,
                                                  format.wire_type, bits) -
                           to.data);
        at = next + 1;
        at += at < end && *at == ' ';
    }
    scan->at = at;
    out->size = to.size;
    return n;
}

static const char *
add_integer(const ProtobufCFieldDescriptor *field,
            const struct rpcrt__json_token *token,
            struct rpcrt__json_buffer *out)
{
    const struct format *format = &formats[field->type];
    struct integer integer = {0, false};
    uint64_t bits;

    if (!read_integer(token->text, &integer)) {
        return "not an integer";
    }
    if (!to_bits(format, integer, &bits)) {
        return "out of range";
    }
    rpcrt__json_add_head(field->id, format->wire_type, bits, out);
    return NULL;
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
        rpcrt__json_add_head(field->id, RPCRT__WIRE_FIXED32, narrow_bits, out);
    } else {
        memcpy(&bits, &value, sizeof value);
        rpcrt__json_add_head(field->id, RPCRT__WIRE_FIXED64, bits, out);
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

static const char *
add_enum(const ProtobufCFieldDescriptor *field,
         const struct rpcrt__json_token *token, struct rpcrt__json_buffer *out)
{
    const ProtobufCEnumDescriptor *type = field->descriptor;
    const ProtobufCEnumDescriptor *json = rpcrt__enum_in_json(type);
    const ProtobufCEnumValue *value;

    if (!token->quoted) {
        return add_integer(field, token, out) == NULL
                   ? NULL
                   : "neither a name nor a number of the enum";
    }
    value = rpcrt__enum_named(json, token->text.data, token->text.size);
    if (value == NULL && json != type) {
        value = rpcrt__enum_named(type, token->text.data, token->text.size);
    }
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
