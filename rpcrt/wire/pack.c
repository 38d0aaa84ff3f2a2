/*
 * From back to front a length is known when it is to be written, as what it
 * counts stands there already.
 *
 * Each function that writes is given the place that it writes before, and
 * returns where what it wrote begins, or NULL to give up.
 */
#include "wire/pack.h"

#include "core/member.h"
#include "core/utf8.h"
#include "wire/wire_types.h"
#include <rpcrt/limits.h>
#include <rpcrt/pack.h>

#include <string.h>

/* The most that a tag takes together with a number or a length. */
#define HEADER_SIZE_MAX 15

/* Types whose values begin with eight bytes that are zero for the default; with
 * others it is four. */
#define WIDE_TYPES                                                             \
    (1u << PROTOBUF_C_TYPE_INT64 | 1u << PROTOBUF_C_TYPE_SINT64 |              \
     1u << PROTOBUF_C_TYPE_SFIXED64 | 1u << PROTOBUF_C_TYPE_UINT64 |           \
     1u << PROTOBUF_C_TYPE_FIXED64 | 1u << PROTOBUF_C_TYPE_DOUBLE |            \
     (sizeof(void *) == 8                                                      \
          ? 1u << PROTOBUF_C_TYPE_STRING | 1u << PROTOBUF_C_TYPE_BYTES |       \
                1u << PROTOBUF_C_TYPE_MESSAGE                                  \
          : 0))

/* Where the room begins, and what no message in it may point to. */
struct room {
    const uint8_t *start;
    struct rpcrt__gone gone;
    bool checked; /* what is odd is known, and packed as far as it can be */
};

/* That, and how deep the message is within others. */
struct frame {
    const struct room *room;
    unsigned depth;
};

static uint8_t *write_message(struct frame frame,
                              const ProtobufCMessageDescriptor *type,
                              const ProtobufCMessage *message, uint8_t *at);

/* Whether there is room for `size` bytes and what stands before them. */
static inline bool
has_room(struct frame frame, const uint8_t *at, size_t size)
{
    size_t room = (size_t)(at - frame.room->start);

    return room >= HEADER_SIZE_MAX && size <= room - HEADER_SIZE_MAX;
}

static inline bool
is_gone(struct frame frame, const void *pointer)
{
    return rpcrt__is_gone(&frame.room->gone, pointer);
}

/* -- numbers --------------------------------------------------------------- */

/* One that does not fit into a single byte. */
static uint8_t *
write_long_varint(uint64_t value, uint8_t *at)
{
    unsigned n_bits;
    uint8_t *byte;

    if (value < 0x4000) {
        *--at = (uint8_t)(value >> 7);
        *--at = (uint8_t)(value | 0x80);
        return at;
    }
    n_bits = 64 - (unsigned)__builtin_clzll(value);
    at -= (n_bits * 9 + 64) / 64; /* of seven bits each */
    for (byte = at; value >= 0x80; value >>= 7) {
        *byte++ = (uint8_t)(value | 0x80);
    }
    *byte = (uint8_t)value;
    return at;
}

static inline uint8_t *
write_varint(uint64_t value, uint8_t *at)
{
    if (value < 0x80) {
        *--at = (uint8_t)value;
        return at;
    }
    return write_long_varint(value, at);
}

static inline uint8_t *
write_tag(const ProtobufCFieldDescriptor *field, unsigned wire_type,
          uint8_t *at)
{
    return write_varint(field->id << 3 | wire_type, at);
}

/* Negative numbers become the odd ones. */
static inline uint64_t
zigzag(int64_t value)
{
    return (uint64_t)value << 1 ^ (0 - ((uint64_t)value >> 63));
}

/* What stands for a number that becomes a varint. */
static inline uint64_t
number_at(ProtobufCType type, const void *value)
{
    switch (type) {
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_UINT64:
        return *(const uint64_t *)value;
    case PROTOBUF_C_TYPE_UINT32:
        return *(const uint32_t *)value;
    case PROTOBUF_C_TYPE_BOOL:
        return *(const protobuf_c_boolean *)value != 0;
    case PROTOBUF_C_TYPE_SINT32:
        return zigzag(*(const int32_t *)value);
    case PROTOBUF_C_TYPE_SINT64:
        return zigzag(*(const int64_t *)value);
    default:
        return (uint64_t)(int64_t) * (const int32_t *)value;
    }
}

/* One that is no varint has its lowest byte first. */
static inline uint8_t *
write_fixed(const void *value, size_t size, uint8_t *at)
{
    const uint8_t *bytes = value;

    at -= size;
    if (RPCRT__FIXED_AS_HERE) {
        memcpy(at, value, size);
        return at;
    }
    for (size_t i = 0; i < size; i++) {
        at[i] = bytes[size - 1 - i];
    }
    return at;
}

static inline uint8_t *
write_number(ProtobufCType type, const void *value, uint8_t *at)
{
    size_t size = rpcrt__fixed_size(type);

    return size != 0 ? write_fixed(value, size, at)
                     : write_varint(number_at(type, value), at);
}

/* -- values with their tags ------------------------------------------------ */

static inline uint8_t *
write_bytes(struct frame frame, const ProtobufCFieldDescriptor *field,
            const void *data, size_t size, uint8_t *at)
{
    if (!has_room(frame, at, size)) {
        return NULL;
    }
    if (size > 0) {
        at -= size;
        memcpy(at, data, size);
    }
    return write_tag(field, PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED,
                     write_varint(size, at));
}

/* Copy a text, eight bytes a time; whether all of it is ASCII. */
static inline bool
copy_text(uint8_t *to, const char *from, size_t size)
{
    uint64_t all = 0;
    uint64_t word;
    uint32_t first;
    uint32_t last;
    size_t i;

    if (size >= sizeof word) {
        for (i = 0; i < size; i += sizeof word) {
            /* The last ones with some that were copied before. */
            i = i < size - sizeof word ? i : size - sizeof word;
            memcpy(&word, from + i, sizeof word);
            memcpy(to + i, &word, sizeof word);
            all |= word;
        }
    } else if (size >= sizeof first) {
        memcpy(&first, from, sizeof first);
        memcpy(&last, from + size - sizeof last, sizeof last);
        memcpy(to, &first, sizeof first);
        memcpy(to + size - sizeof last, &last, sizeof last);
        all = first | last;
    } else {
        for (i = 0; i < size; i++) {
            to[i] = (uint8_t)from[i];
            all |= to[i];
        }
    }
    return (all & UINT64_C(0x8080808080808080)) == 0;
}

/* A text that is no UTF-8 is left to packable.h, which reports it. */
static inline uint8_t *
write_string(struct frame frame, const ProtobufCFieldDescriptor *field,
             const char *text, uint8_t *at)
{
    size_t size = strlen(text);

    if (frame.room->checked) {
        return write_bytes(frame, field, text, size, at);
    }
    if (!has_room(frame, at, size)) {
        return NULL;
    }
    at -= size;
    if (!copy_text(at, text, size) &&
        rpcrt__utf8_valid_size(at, size) != size) {
        return NULL;
    }
    return write_tag(field, PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED,
                     write_varint(size, at));
}

static inline uint8_t *
write_inner(struct frame frame, const ProtobufCFieldDescriptor *field,
            const ProtobufCMessage *message, uint8_t *at)
{
    const uint8_t *end = at;

    frame.depth++;
    at = write_message(frame, field->descriptor, message, at);
    if (at == NULL || !has_room(frame, at, 0)) {
        return NULL;
    }
    return write_tag(field, PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED,
                     write_varint((size_t)(end - at), at));
}

static inline uint8_t *
write_value(struct frame frame, const ProtobufCFieldDescriptor *field,
            const void *value, uint8_t *at)
{
    const ProtobufCBinaryData *bytes = value;
    const void *data;

    if (field->type < PROTOBUF_C_TYPE_STRING) {
        return has_room(frame, at, 0)
                   ? write_tag(field, rpcrt__wire_types[field->type],
                               write_number(field->type, value, at))
                   : NULL;
    }
    if (field->type == PROTOBUF_C_TYPE_BYTES) {
        data = bytes->data;
        return bytes->len > 0 && (data == NULL || is_gone(frame, data))
                   ? NULL
                   : write_bytes(frame, field, data, bytes->len, at);
    }
    data = *(const void *const *)value;
    if (data == NULL && frame.room->checked) {
        return write_bytes(frame, field, NULL, 0, at); /* required by proto2 */
    }
    if (data == NULL || is_gone(frame, data)) {
        return NULL;
    }
    return field->type == PROTOBUF_C_TYPE_MESSAGE
               ? write_inner(frame, field, data, at)
               : write_string(frame, field, data, at);
}

/* One that is not there if it is empty. */
static inline uint8_t *
write_text(struct frame frame, const ProtobufCFieldDescriptor *field,
           const char *text, uint8_t *at)
{
    if (is_gone(frame, text)) {
        return NULL;
    }
    return *text != '\0' ? write_string(frame, field, text, at) : at;
}

/* Numbers that stand together behind one tag. */
static uint8_t *
write_packed(struct frame frame, const ProtobufCFieldDescriptor *field,
             const char *values, size_t n, uint8_t *at)
{
    size_t size = rpcrt__element_size(field->type);
    const uint8_t *end = at;

    if (RPCRT__FIXED_AS_HERE && rpcrt__fixed_size(field->type) != 0) {
        return write_bytes(frame, field, values, n * size, at);
    }
    while (has_room(frame, at, 0)) {
        if (n == 0) {
            return write_tag(field, PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED,
                             write_varint((size_t)(end - at), at));
        }
        n--;
        at = write_number(field->type, values + n * size, at);
    }
    return NULL;
}

/* Fields that the .proto does not have, as they came. */
static uint8_t *
write_unknown(struct frame frame, const ProtobufCMessage *message, uint8_t *at)
{
    for (unsigned i = message->n_unknown_fields; i > 0; i--) {
        const ProtobufCMessageUnknownField *field =
            &message->unknown_fields[i - 1];

        if (!has_room(frame, at, field->len)) {
            return NULL;
        }
        at -= field->len;
        memcpy(at, field->data, field->len);
        at = write_varint((uint64_t)field->tag << 3 | field->wire_type, at);
    }
    return at;
}

/* -- messages -------------------------------------------------------------- */

/* Whether a field that has presence, and is no list, is there. A oneof whose field is
 * NULL has nothing to send: packable.h reports it first. */
static bool
is_present(const ProtobufCFieldDescriptor *field, const char *message,
           bool checked)
{
    const void *quantifier = message + field->quantifier_offset;
    const void *value = message + field->offset;
    bool points = field->type == PROTOBUF_C_TYPE_STRING ||
                  field->type == PROTOBUF_C_TYPE_MESSAGE;

    if (field->label == PROTOBUF_C_LABEL_REQUIRED) {
        return true;
    }
    if ((field->flags & RPCRT_FIELD_SET_BY_VALUE) != 0) {
        return rpcrt__member_count(field, (const void *)message) > 0;
    }
    if ((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0) {
        return *(const uint32_t *)quantifier == field->id &&
               (!points ||
                (*(const void *const *)value == NULL
                     ? !checked
                     : *(const void *const *)value != field->default_value));
    }
    return points ? *(const void *const *)value != NULL &&
                        *(const void *const *)value != field->default_value
                  : *(const protobuf_c_boolean *)quantifier != 0;
}

/* Whether a field of proto3 without presence has its default. -0.0 is not 0.0. */
static inline bool
is_default(ProtobufCType type, const void *value)
{
    uint64_t wide;
    uint32_t narrow;

    if ((WIDE_TYPES >> type & 1) != 0) {
        memcpy(&wide, value, sizeof wide);
        return wide == 0;
    }
    memcpy(&narrow, value, sizeof narrow);
    return narrow == 0;
}

static inline uint8_t *
write_field(struct frame frame, const ProtobufCFieldDescriptor *field,
            const char *message, uint8_t *at)
{
    const void *count = message + field->quantifier_offset;
    const void *list = message + field->offset;
    const char *value = list;
    size_t size = 0;
    size_t n = 1;

    if (field->label == PROTOBUF_C_LABEL_NONE &&
        (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) == 0) {
        if (is_default(field->type, value)) {
            return at;
        }
        if (field->type == PROTOBUF_C_TYPE_STRING) {
            return write_text(frame, field, *(const char *const *)list, at);
        }
    } else if (field->label != PROTOBUF_C_LABEL_REPEATED) {
        if (!is_present(field, message, frame.room->checked)) {
            return at;
        }
    } else {
        n = *(const size_t *)count;
        value = *(const char *const *)list;
        if (n == 0 || value == NULL || is_gone(frame, value)) {
            return n == 0 ? at : NULL;
        }
        if ((field->flags & PROTOBUF_C_FIELD_FLAG_PACKED) != 0) {
            return write_packed(frame, field, value, n, at);
        }
        size = rpcrt__element_size(field->type);
        value += (n - 1) * size;
    }
    for (;; value -= size) {
        at = write_value(frame, field, value, at);
        if (--n == 0 || at == NULL) {
            return at;
        }
    }
}

static uint8_t *
write_message(struct frame frame, const ProtobufCMessageDescriptor *type,
              const ProtobufCMessage *message, uint8_t *at)
{
    const ProtobufCFieldDescriptor *field =
        type->n_fields > 0 ? type->fields + type->n_fields : type->fields;

    if (frame.room->checked) {
        type = message->descriptor; /* the program may have it twice */
        at = write_unknown(frame, message, at);
    } else if (message->descriptor != type || message->n_unknown_fields != 0 ||
               frame.depth > RPCRT_MESSAGE_DEPTH_MAX) {
        return NULL;
    }
    while (field != type->fields && at != NULL) {
        field--;
        at = write_field(frame, field, (const char *)message, at);
    }
    return at;
}

uint8_t *
rpcrt__pack_plain(const ProtobufCMessageDescriptor *type,
                  const ProtobufCMessage *message,
                  const struct rpcrt__gone *gone, uint8_t *end, size_t room)
{
    const struct room place = {.start = end - room, .gone = *gone};
    const struct frame frame = {.room = &place};

    return message != NULL ? write_message(frame, type, message, end) : NULL;
}

/* -- what was checked ------------------------------------------------------ */

static size_t
varint_size(uint64_t value)
{
    return (70 - (unsigned)__builtin_clzll(value | 1)) / 7;
}

/* Of a value without its tag. */
static size_t
value_size(const ProtobufCFieldDescriptor *field, const void *value)
{
    size_t size = rpcrt__fixed_size(field->type);
    const void *data;

    if (size != 0) {
        return size;
    }
    if (field->type < PROTOBUF_C_TYPE_STRING) {
        return varint_size(number_at(field->type, value));
    }
    if (field->type == PROTOBUF_C_TYPE_BYTES) {
        size = ((const ProtobufCBinaryData *)value)->len;
        return varint_size(size) + size;
    }
    data = *(const void *const *)value;
    if (data != NULL) {
        size = field->type == PROTOBUF_C_TYPE_MESSAGE ? rpcrt__packed_size(data)
                                                      : strlen(data);
    }
    return varint_size(size) + size;
}

static size_t
field_size(const ProtobufCFieldDescriptor *field, const char *message)
{
    const void *count = message + field->quantifier_offset;
    const void *list = message + field->offset;
    const char *value = list;
    bool packed = (field->flags & PROTOBUF_C_FIELD_FLAG_PACKED) != 0;
    size_t tag_size = varint_size((uint64_t)field->id << 3);
    size_t size = 0;
    size_t n;

    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        n = *(const size_t *)count;
        value = *(const char *const *)list;
    } else if (field->label == PROTOBUF_C_LABEL_NONE &&
               (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) == 0) {
        n = !is_default(field->type, value) &&
            (field->type != PROTOBUF_C_TYPE_STRING ||
             **(const char *const *)list != '\0');
    } else {
        n = is_present(field, message, true);
    }
    for (size_t i = 0; i < n; i++) {
        size += value_size(field, value) + (packed ? 0 : tag_size);
        value += rpcrt__element_size(field->type);
    }
    return packed && n > 0 ? tag_size + varint_size(size) + size : size;
}

__attribute__((cold)) size_t
rpcrt__packed_size(const ProtobufCMessage *message)
{
    const ProtobufCMessageDescriptor *type = message->descriptor;
    size_t size = 0;

    for (unsigned i = 0; i < type->n_fields; i++) {
        size += field_size(&type->fields[i], (const char *)message);
    }
    for (unsigned i = 0; i < message->n_unknown_fields; i++) {
        const ProtobufCMessageUnknownField *field = &message->unknown_fields[i];

        size += varint_size((uint64_t)field->tag << 3) + field->len;
    }
    return size;
}

void
rpcrt__pack_checked(const ProtobufCMessage *message, size_t size,
                    uint8_t *bytes)
{
    /* The size is exact, so that nothing is written before the first byte. */
    const struct room room = {.start = bytes - HEADER_SIZE_MAX,
                              .checked = true};
    const struct frame frame = {.room = &room};

    (void)write_message(frame, message->descriptor, message, bytes + size);
}
