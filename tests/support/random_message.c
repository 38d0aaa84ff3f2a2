/*
 * The fields come in the order of their numbers, as programs write them.
 */
#include "support/random_message.h"

#include <string.h>

#define DEPTH_MAX 4

static void put_message(struct random_message *out,
                        const ProtobufCMessageDescriptor *type, unsigned depth);

uint64_t
random_number(struct random_message *message)
{
    uint64_t x = message->state;

    x ^= x << 13;
    x ^= x >> 7;
    x ^= x << 17;
    message->state = x;
    return x;
}

/* Decide whether to write a rich value instead of a plain one. */
static bool
chooses_rich(struct random_message *out)
{
    return out->is_rich && out->size < RANDOM_MESSAGE_SIZE / 16 &&
           random_number(out) % 2 == 0;
}

static void
put_varint(struct random_message *out, uint64_t value)
{
    for (; value >= 0x80; value >>= 7) {
        out->bytes[out->size++] = (uint8_t)(value | 0x80);
    }
    out->bytes[out->size++] = (uint8_t)value;
}

/* Put the length of what stands behind `start` before it. */
static void
put_length(struct random_message *out, size_t start)
{
    size_t size = out->size - start;
    uint8_t *at = out->bytes + start;
    size_t length_size;

    put_varint(out, size);
    length_size = out->size - start - size;
    memmove(at + length_size, at, size);
    out->size = start;
    put_varint(out, size);
    out->size += size;
}

static void
put_fixed(struct random_message *out, size_t size)
{
    uint64_t kind = random_number(out) % 4;

    memset(out->bytes + out->size, kind == 0 ? 0 : (int)(kind * 0x1f), size);
    if (kind == 1) { /* -0.0 is not nothing to everybody */
        memset(out->bytes + out->size, 0, size - 1);
        out->bytes[out->size + size - 1] = 0x80;
    }
    for (size_t i = chooses_rich(out) ? 0 : size; i < size; i++) {
        out->bytes[out->size + i] = (uint8_t)(random_number(out) >> 32);
    }
    out->size += size;
}

static void
put_text(struct random_message *out)
{
    static const char *const texts[] = {"",
                                        "a",
                                        "z\xc3\xa4hlen",
                                        "x y",
                                        "exactly8",
                                        "no more than seventeen",
                                        "na\xc3\xafve, and not of eights"};
    const char *text = texts[random_number(out) % 7];

    memcpy(out->bytes + out->size, text, strlen(text));
    out->size += strlen(text);
    while (chooses_rich(out)) {
        static const char escaped[] = "\"\\\n\x01\xe2\x82\xac\xf0\x9f\x98\x80";

        for (uint64_t n = random_number(out) % 100; n > 0; n--) {
            out->bytes[out->size++] = (uint8_t)('0' + random_number(out) % 75);
        }
        memcpy(out->bytes + out->size, escaped, sizeof escaped - 1);
        out->size += sizeof escaped - 1;
    }
}

static void
put_number(struct random_message *out)
{
    static const uint64_t numbers[] = {0,    1,          5,          127,
                                       128,  300,        0x7fffffff, 0x80000000,
                                       1e12, UINT64_MAX, INT64_MAX,  16384};

    if (chooses_rich(out)) {
        uint64_t number = random_number(out);

        put_varint(out, number >> random_number(out) % 64);
    } else {
        put_varint(out, numbers[random_number(out) % 12]);
    }
}

static unsigned
wire_type_of(ProtobufCType type)
{
    switch (type) {
    case PROTOBUF_C_TYPE_FLOAT:
    case PROTOBUF_C_TYPE_FIXED32:
    case PROTOBUF_C_TYPE_SFIXED32:
        return PROTOBUF_C_WIRE_TYPE_32BIT;
    case PROTOBUF_C_TYPE_DOUBLE:
    case PROTOBUF_C_TYPE_FIXED64:
    case PROTOBUF_C_TYPE_SFIXED64:
        return PROTOBUF_C_WIRE_TYPE_64BIT;
    case PROTOBUF_C_TYPE_STRING:
    case PROTOBUF_C_TYPE_BYTES:
    case PROTOBUF_C_TYPE_MESSAGE:
        return PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED;
    default:
        return PROTOBUF_C_WIRE_TYPE_VARINT;
    }
}

static void
put_scalar(struct random_message *out, unsigned wire_type)
{
    if (wire_type == PROTOBUF_C_WIRE_TYPE_VARINT) {
        put_number(out);
    } else {
        put_fixed(out, wire_type == PROTOBUF_C_WIRE_TYPE_32BIT ? 4 : 8);
    }
}

static void
put_field(struct random_message *out, const ProtobufCFieldDescriptor *field,
          unsigned depth)
{
    unsigned wire_type = wire_type_of(field->type);
    size_t start;

    put_varint(out, (uint64_t)field->id << 3 | wire_type);
    start = out->size;
    if (field->type == PROTOBUF_C_TYPE_MESSAGE) {
        put_message(out, field->descriptor, depth + 1);
    } else if (wire_type == PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED) {
        put_text(out);
    } else {
        put_scalar(out, wire_type);
        return;
    }
    put_length(out, start);
}

static void
put_packed(struct random_message *out, const ProtobufCFieldDescriptor *field,
           uint64_t n)
{
    static const uint64_t limits[] = {0, 1u << 7, 1u << 14, 1u << 28};
    unsigned wire_type = wire_type_of(field->type);
    uint64_t limit = 0; /* if not 0, all numbers are below it */
    size_t start;

    if (chooses_rich(out)) {
        n += random_number(out) % 150;
        limit = limits[random_number(out) % 4];
    }
    put_varint(out, (uint64_t)field->id << 3 | 2);
    for (start = out->size; n > 0; n--) {
        if (limit != 0 && wire_type == PROTOBUF_C_WIRE_TYPE_VARINT) {
            put_varint(out, random_number(out) % limit);
        } else {
            put_scalar(out, wire_type);
        }
    }
    put_length(out, start);
}

/* How often a field comes. */
static uint64_t
choose_times(struct random_message *out, const ProtobufCFieldDescriptor *field)
{
    uint64_t n = random_number(out) % 64;

    switch (field->label) {
    case PROTOBUF_C_LABEL_REQUIRED:
        return n != 0;
    case PROTOBUF_C_LABEL_REPEATED:
        return n % 4;
    default:
        /* Of a oneof one is usual. */
        return (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0
                   ? n < 12
                   : (n == 0 ? 2 : n % 2);
    }
}

static void
put_message(struct random_message *out, const ProtobufCMessageDescriptor *type,
            unsigned depth)
{
    for (unsigned i = 0; i < type->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &type->fields[i];
        uint64_t n = choose_times(out, field);

        if (depth == DEPTH_MAX && field->type == PROTOBUF_C_TYPE_MESSAGE) {
            continue;
        }
        if (n > 0 && field->label == PROTOBUF_C_LABEL_REPEATED &&
            field->type < PROTOBUF_C_TYPE_STRING &&
            random_number(out) % 8 != 0) {
            put_packed(out, field, n);
            continue;
        }
        for (; n > 0 && out->size < RANDOM_MESSAGE_SIZE / 16; n--) {
            put_field(out, field, depth);
        }
    }
}

void
random_message_next(struct random_message *message,
                    const ProtobufCMessageDescriptor *type)
{
    message->is_rich = false;
    message->size = 0;
    put_message(message, type, 0);
}

void
random_message_next_rich(struct random_message *message,
                         const ProtobufCMessageDescriptor *type)
{
    message->is_rich = true;
    message->size = 0;
    put_message(message, type, 0);
}
