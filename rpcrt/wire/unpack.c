/*
 * The fast path: decodes an ordinary message in one pass. It gives up on anything unusual, and
 * leaves decode.c to decide what such bytes mean.
 *
 * Each function that reads returns what follows, or NULL to give up.
 */
#include "wire/unpack.h"

#include "core/member.h"
#include "core/utf8.h"
#include "wire/decode.h"
#include "wire/maps.h"
#include "wire/wire_types.h"
#include <rpcrt/pack.h>

#include <rpcrt/message.h>
#include <string.h>

#define VARINT_SIZE_MAX 10
#define LENGTH_SIZE_MAX 5
#define EACH_BYTE(value) (UINT64_C(0x0101010101010101) * (value))

/* A number, and what follows it. */
struct number {
    const uint8_t *at;
    uint64_t value;
};

static ProtobufCMessage *read_message(struct rpcrt__arena *arena,
                                      const ProtobufCMessageDescriptor *type,
                                      const uint8_t *at, const uint8_t *end,
                                      unsigned depth);

/* -- numbers --------------------------------------------------------------- */

/* One that does not fit into its first byte. */
static struct number
read_long_varint(const uint8_t *at, const uint8_t *end, unsigned size_max)
{
    const uint8_t *last = (size_t)(end - at) > size_max ? at + size_max : end;
    uint64_t value = 0;
    unsigned shift;

    for (shift = 0; at < last; shift += 7) {
        uint64_t byte = *at++;

        if (byte < 0x80) {
            /* Of the tenth byte one bit counts. */
            return (struct number){shift == 63 && byte > 1 ? NULL : at,
                                   value | byte << shift};
        }
        value |= (byte & 0x7f) << shift;
    }
    return (struct number){NULL, 0};
}

static inline struct number
read_varint(const uint8_t *at, const uint8_t *end, unsigned size_max)
{
    if (at < end && *at < 0x80) {
        return (struct number){at + 1, *at};
    }
    return read_long_varint(at, end, size_max);
}

/* The length of what follows, all of which is there. */
static inline struct number
read_length(const uint8_t *at, const uint8_t *end)
{
    struct number length = read_varint(at, end, LENGTH_SIZE_MAX);

    if (length.at != NULL && length.value > (size_t)(end - length.at)) {
        length.at = NULL;
    }
    return length;
}

static inline const uint8_t *
read_number(ProtobufCType type, const uint8_t *at, const uint8_t *end,
            void *value)
{
    struct number number = read_varint(at, end, VARINT_SIZE_MAX);

    return rpcrt__store_varint(type, number.value, value) ? number.at : NULL;
}

static const uint8_t *
read_fixed(ProtobufCType type, unsigned wire_type, const uint8_t *at,
           const uint8_t *end, void *value)
{
    size_t size = rpcrt__fixed_size(type);

    if (!RPCRT__FIXED_AS_HERE || wire_type != rpcrt__wire_types[type] ||
        size > (size_t)(end - at)) {
        return NULL;
    }
    memcpy(value, at, size);
    return at + size;
}

/* -- what has a length ----------------------------------------------------- */

/* Copy, eight bytes a time; false if there are others than from 1 to 0x7f. */
static inline bool
copy_plain(char *to, const uint8_t *from, size_t size)
{
    uint64_t odd = 0;
    uint64_t word;
    size_t i;

    if (size < sizeof word) {
        for (i = 0; i < size; i++) {
            to[i] = (char)from[i];
            odd |= from[i] | (from[i] - 1u);
        }
        return (odd & 0x80) == 0;
    }
    for (i = 0;; i += sizeof word) {
        /* The last ones with some that were copied before. */
        i = i < size - sizeof word ? i : size - sizeof word;
        memcpy(&word, from + i, sizeof word);
        memcpy(to + i, &word, sizeof word);
        odd |= word | (word - EACH_BYTE(1));
        if (i == size - sizeof word) {
            return (odd & EACH_BYTE(0x80)) == 0;
        }
    }
}

static inline bool
read_string(struct rpcrt__arena *arena, const uint8_t *at, size_t size,
            char **ret_string)
{
    char *copy = rpcrt__arena_alloc(arena, size + 1);

    if (copy == NULL || (!copy_plain(copy, at, size) &&
                         rpcrt__utf8_valid_size(at, size) != size)) {
        return false;
    }
    copy[size] = '\0';
    *ret_string = copy;
    return true;
}

static inline bool
read_bytes(struct rpcrt__arena *arena, const uint8_t *at, size_t size,
           ProtobufCBinaryData *ret_bytes)
{
    ret_bytes->len = size;
    ret_bytes->data = size > 0 ? rpcrt__arena_alloc(arena, size) : NULL;
    if (ret_bytes->data != NULL) {
        memcpy(ret_bytes->data, at, size);
    }
    return size == 0 || ret_bytes->data != NULL;
}

static inline const uint8_t *
read_content(struct rpcrt__arena *arena, const ProtobufCFieldDescriptor *field,
             const uint8_t *at, const uint8_t *end, void *value, unsigned depth)
{
    struct number length = read_length(at, end);
    size_t size = (size_t)length.value;
    ProtobufCMessage *message;
    bool done = false;

    if (length.at == NULL) {
        return NULL;
    }
    if (field->type == PROTOBUF_C_TYPE_BYTES) {
        done = read_bytes(arena, length.at, size, value);
    } else if (field->type == PROTOBUF_C_TYPE_STRING) {
        done = read_string(arena, length.at, size, value);
    } else if (field->type == PROTOBUF_C_TYPE_MESSAGE) {
        message = read_message(arena, field->descriptor, length.at,
                               length.at + size, depth + 1);
        *(ProtobufCMessage **)value = message;
        done = message != NULL;
    }
    return done ? length.at + size : NULL;
}

/* What stands behind a tag. */
static inline const uint8_t *
read_value(struct rpcrt__arena *arena, const ProtobufCFieldDescriptor *field,
           unsigned wire_type, const uint8_t *at, const uint8_t *end,
           void *value, unsigned depth)
{
    if (wire_type == PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED) {
        return read_content(arena, field, at, end, value, depth);
    }
    if (wire_type == PROTOBUF_C_WIRE_TYPE_VARINT) {
        return read_number(field->type, at, end, value);
    }
    return read_fixed(field->type, wire_type, at, end, value);
}

/* -- lists ----------------------------------------------------------------- */

/* Memory for the elements of a list, which the message has from now on; NULL to
 * give up. */
static char *
begin_list(struct rpcrt__arena *arena, const ProtobufCFieldDescriptor *field,
           size_t n, char *message)
{
    size_t size = rpcrt__element_size(field->type);
    void *count = message + field->quantifier_offset;
    void *list = message + field->offset;
    char *values = n == 0 || n > SIZE_MAX / size
                       ? NULL
                       : rpcrt__arena_alloc(arena, n * size);

    *(size_t *)count = n;
    *(char **)list = values;
    return values;
}

/* How many elements stand together, each behind the same tag; `at` is behind
 * the first one's. 0 to give up. */
static size_t
count_elements(uint64_t tag, const uint8_t *at, const uint8_t *end)
{
    size_t size = (tag & 7) == PROTOBUF_C_WIRE_TYPE_32BIT ? 4 : 8;
    struct number next = {at, tag};
    size_t n = 0;

    while (next.at != NULL && next.value == tag) {
        if ((tag & 7) == PROTOBUF_C_WIRE_TYPE_VARINT) {
            next = read_varint(next.at, end, VARINT_SIZE_MAX);
            size = 0;
        } else if ((tag & 7) == PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED) {
            next = read_length(next.at, end);
            size = (size_t)next.value;
        }
        if (next.at == NULL || size > (size_t)(end - next.at)) {
            return 0;
        }
        n++;
        next = read_varint(next.at + size, end, LENGTH_SIZE_MAX);
    }
    return n;
}

/* Numbers that stand together behind one tag. */
static const uint8_t *
read_packed(struct rpcrt__arena *arena, const ProtobufCFieldDescriptor *field,
            const uint8_t *at, const uint8_t *end, char *message)
{
    struct number length = read_length(at, end);
    size_t size = (size_t)length.value;
    size_t fixed = rpcrt__fixed_size(field->type);
    size_t n = 0;
    char *values;

    if (length.at == NULL || size == 0) {
        return length.at;
    }
    at = length.at;
    end = at + size;
    for (size_t i = 0; i < size && fixed == 0; i++) {
        n += at[i] < 0x80;
    }
    n = fixed != 0 ? size / fixed : n;
    values = begin_list(arena, field, n, message);
    if (values == NULL) {
        return NULL;
    }
    if (fixed != 0) {
        memcpy(values, at, n * fixed);
        return RPCRT__FIXED_AS_HERE && size % fixed == 0 ? end : NULL;
    }
    for (; n > 0 && at != NULL; n--) {
        at = read_number(field->type, at, end, values);
        values += rpcrt__element_size(field->type);
    }
    return at == end ? end : NULL;
}

/* -- messages -------------------------------------------------------------- */

static bool
is_required(const ProtobufCFieldDescriptor *field)
{
    return field->label == PROTOBUF_C_LABEL_REQUIRED &&
           field->default_value == NULL;
}

/* The next field that has come; NULL unless it is one of those that may come
 * now. */
static inline const ProtobufCFieldDescriptor *
find_field(const ProtobufCFieldDescriptor *field,
           const ProtobufCFieldDescriptor *end, uint64_t number)
{
    for (; field < end; field++) {
        if (field->id == number) {
            return field;
        }
        if (is_required(field)) {
            break;
        }
    }
    return NULL;
}

/* Whether nothing is missing of the fields from one on. */
static inline bool
is_complete(const ProtobufCMessageDescriptor *type,
            const ProtobufCFieldDescriptor *field,
            const ProtobufCFieldDescriptor *end)
{
    if (field < end && type->fields->label == PROTOBUF_C_LABEL_NONE &&
        (type->fields->flags & RPCRT_FIELD_BESIDE_REQUIRED) == 0) {
        return true; /* proto3 requires none */
    }
    while (field < end && !is_required(field)) {
        field++;
    }
    return field == end;
}

/* Say in the message that a field has come which has one value; false if
 * another one of its oneof came before. */
static inline bool
note_field(const ProtobufCFieldDescriptor *field, char *message)
{
    void *quantifier = message + field->quantifier_offset;

    if ((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) == 0) {
        *(protobuf_c_boolean *)quantifier = 1;
        return true;
    }
    if (*(uint32_t *)quantifier != 0) {
        return false;
    }
    *(uint32_t *)quantifier = field->id;
    return true;
}

/* All that stands of a field, behind its first tag. */
static inline const uint8_t *
read_field(struct rpcrt__arena *arena, const ProtobufCFieldDescriptor *field,
           struct number tag, const uint8_t *end, char *message, unsigned depth)
{
    unsigned wire_type = tag.value & 7;
    const uint8_t *at = tag.at;
    char *value = message + field->offset;
    size_t n = 1;

    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        if (wire_type == PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED &&
            field->type < PROTOBUF_C_TYPE_STRING) {
            return read_packed(arena, field, at, end, message);
        }
        n = count_elements(tag.value, at, end);
        value = begin_list(arena, field, n, message);
        if (value == NULL) {
            return NULL;
        }
    } else if (field->quantifier_offset != 0 && !note_field(field, message)) {
        return NULL;
    }
    for (;;) {
        at = read_value(arena, field, wire_type, at, end, value, depth);
        if (--n == 0 || at == NULL) {
            return at;
        }
        value += rpcrt__element_size(field->type);
        at = read_varint(at, end, LENGTH_SIZE_MAX).at; /* the tag */
    }
}

static ProtobufCMessage *
read_message(struct rpcrt__arena *arena, const ProtobufCMessageDescriptor *type,
             const uint8_t *at, const uint8_t *end, unsigned depth)
{
    const ProtobufCFieldDescriptor *field = type->fields;
    const ProtobufCFieldDescriptor *last =
        type->n_fields > 0 ? field + type->n_fields : field;
    void *message;

    if (type->message_init == NULL || depth > RPCRT_MESSAGE_DEPTH_MAX) {
        return NULL;
    }
    message = rpcrt__arena_alloc(arena, type->sizeof_message);
    if (message == NULL) {
        return NULL;
    }
    type->message_init(message);
    for (; at < end; field++) {
        struct number tag = read_varint(at, end, LENGTH_SIZE_MAX);

        field = find_field(field, last, tag.value >> 3);
        at = field != NULL ? read_field(arena, field, tag, end, message, depth)
                           : NULL;
        if (at == NULL || (field->label == PROTOBUF_C_LABEL_REPEATED &&
                           rpcrt__map_has_gaps(field, message))) {
            return NULL;
        }
    }
    return is_complete(type, field, last) ? message : NULL;
}

ProtobufCMessage *
rpcrt__unpack_plain(const ProtobufCMessageDescriptor *type,
                    const uint8_t *bytes, size_t size,
                    struct rpcrt__arena *arena)
{
    const uint8_t *end = size > 0 ? bytes + size : bytes;
    struct rpcrt__arena_mark mark = rpcrt__arena_mark(arena);
    ProtobufCMessage *message =
        size > INT32_MAX ? NULL : read_message(arena, type, bytes, end, 0);

    if (message == NULL) {
        rpcrt__arena_rewind(arena, &mark);
    }
    return message;
}

enum rpcrt_code
rpcrt__unpack(const ProtobufCMessageDescriptor *type, const uint8_t *bytes,
              size_t size, struct rpcrt__arena *arena,
              ProtobufCMessage **ret_message, struct rpcrt__error *ret_error)
{
    ProtobufCMessage *message = rpcrt__unpack_plain(type, bytes, size, arena);

    if (message == NULL) {
        return rpcrt__decode_message(type, bytes, size, &arena->allocator,
                                     ret_message, ret_error);
    }
    *ret_message = message;
    return RPCRT_OK;
}

enum rpcrt_code
rpcrt_unpack_message(const ProtobufCMessageDescriptor *type, const void *bytes,
                     size_t size, ProtobufCAllocator *allocator,
                     ProtobufCMessage **ret_message)
{
    ProtobufCMessage *message = NULL;
    struct rpcrt__error error;

    if (rpcrt__decode_message(type, bytes, size, allocator, &message, &error) !=
        RPCRT_OK) {
        return rpcrt__last_error_set(&error);
    }
    if (message == NULL) {
        return rpcrt__fail(RPCRT_RESOURCE_EXHAUSTED,
                           "no memory for a message of %zu bytes", size);
    }
    *ret_message = message;
    return RPCRT_OK;
}
