/*
 * The general decoder's loops for many numbers that each have a tag: lists that aren't packed,
 * which is proto2's default, and flat messages, which have only numbers. They set no errors, and
 * leave anything unusual to decode.c. Machines without tail calls have no faster way.
 */
#ifndef RPCRT_WIRE_PROTOBUF_DECODE_NUMBERS_H
#define RPCRT_WIRE_PROTOBUF_DECODE_NUMBERS_H

#include "wire/protobuf/decode_values.h"
#include "wire/protobuf/plan.h"

/* -- lists that aren't packed ---------------------------------------------- */

/* Skip varints of one or two bytes while each is followed by the one-byte `tag`, and add their
 * number to `*n`. Like `at`, the result is the position after a tag. */
INLINE const uint8_t *
skip_short_varints(uint32_t tag, const uint8_t *at, const uint8_t *end,
                   size_t *n)
{
    size_t count = 0;

    for (; tag < 0x80 && end - at >= 3; count++) {
        if (at[0] < 0x80 && at[1] == tag) {
            at += 2;
        } else if (at[0] >= 0x80 && at[1] < 0x80 && at[2] == tag) {
            at += 3;
        } else {
            break;
        }
    }
    *n += count;
    return at;
}

INLINE const uint8_t *
append_as(ProtobufCType type, uint32_t tag, const uint8_t *next,
          const uint8_t *end, char *list, size_t *n)
{
    size_t fixed = rpcrt__fixed_size(type);
    size_t size = fixed != 0 ? fixed : rpcrt__varint_type_size(type);
    size_t i = *n;
    const uint8_t *at;

    do {
        at = next = decode_number(&type, rpcrt__wire_types[type], next, end,
                                  list + i++ * size);
    } while (at != NULL && at < end && read_tag(&next, end) == tag);
    *n = i;
    return at;
}

/* Decode numbers that have been checked and counted, up to the next different tag. The usual types
 * get a loop each, which needn't test the type. */
OUTLINE const uint8_t *
append_numbers(ProtobufCType type, uint32_t tag, const uint8_t *at,
               const uint8_t *end, void *list, size_t *n)
{
    switch (type) {
    case PROTOBUF_C_TYPE_INT32:
    case PROTOBUF_C_TYPE_UINT32:
    case PROTOBUF_C_TYPE_ENUM:
        return append_as(PROTOBUF_C_TYPE_INT32, tag, at, end, list, n);
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_UINT64:
        return append_as(PROTOBUF_C_TYPE_INT64, tag, at, end, list, n);
    case PROTOBUF_C_TYPE_SINT64:
        return append_as(PROTOBUF_C_TYPE_SINT64, tag, at, end, list, n);
    default:
        return append_as(type, tag, at, end, list, n);
    }
}

/* -- flat messages --------------------------------------------------------- */

/* Return true if decode_flat() can decode a type. */
INLINE bool
is_flat(const ProtobufCMessageDescriptor *type)
{
    const struct rpcrt__plan *plan = rpcrt__plan_of(type);

    return plan != NULL && plan->is_flat && plan->n_required == 0 &&
           type->n_fields > 0;
}

/* Decode the value of a flat message's field, and mark it as present. */
INLINE const uint8_t *
decode_step(const struct rpcrt__step *step, const uint8_t *at,
            const uint8_t *end, char *message)
{
    const ProtobufCFieldDescriptor *field = step->field;
    void *member = message + step->offset;

    if (field->quantifier_offset != 0) {
        *(protobuf_c_boolean *)(void *)(message + field->quantifier_offset) = 1;
    }
    if (step->op == RPCRT__OP_FIXED32) {
        return decode_number(&field->type, RPCRT__WIRE_FIXED32, at, end,
                             member);
    }
    if (step->op == RPCRT__OP_FIXED64) {
        return decode_number(&field->type, RPCRT__WIRE_FIXED64, at, end,
                             member);
    }
    return decode_number(&field->type, RPCRT__WIRE_VARINT, at, end, member);
}

/* Decode a flat message into the arena's current block, where it must fit, without a frame.
 * Returns NULL unless its fields are known and valid. */
INLINE ProtobufCMessage *
decode_flat(struct decoder *decoder, const ProtobufCMessageDescriptor *type,
            const struct rpcrt__plan *plan, struct part part)
{
    char *message = block_alloc(decoder, type->sizeof_message);
    const struct rpcrt__step *step = plan->steps;
    const uint8_t *at = part.at;

    type->message_init((void *)message);
    while (at != NULL && at < part.end) {
        step++; /* most writers send the fields in order */
        if (LIKELY(step->tag_size == 1 &&
                   *at == step->tag[sizeof step->tag - 1])) {
            at++;
        } else {
            uint32_t tag = read_tag(&at, part.end);

            step = rpcrt__find_case(plan->steps + 1, type->n_fields, tag >> 3);
            if (step == NULL ||
                (tag & 7) != rpcrt__wire_types[step->field->type]) {
                at = NULL;
                break;
            }
        }
        /* With the end of the whole input, the last varint can be read as one word too. */
        at = decode_step(step, at, decoder->end, message);
    }
    if (at != part.end) {
        *decoder->cursor = (void *)message;
        return NULL;
    }
    return (void *)message;
}

#endif
