/*
 * Writes a message by its type's plan: an absent field costs one comparison, and a present one a
 * jump on its type. Unusual values go to the general encoder in pack_writer.c.
 */
#include "wire/protobuf/pack_planned.h"

#include <rpcrt/limits.h>

/* Do what close_field() does, if the margin is free. */
INLINE uint8_t *
close_step(const struct rpcrt__writer *writer, const struct rpcrt__step *step,
           size_t size_before, uint8_t *at)
{
    return UNLIKELY(at == NULL)
               ? NULL
               : copy_tag(step, write_varint(
                                    size_so_far(writer, at) - size_before, at));
}

INLINE uint8_t *
write_message_step(struct rpcrt__writer *writer, const struct rpcrt__step *step,
                   const ProtobufCMessage *message,
                   const ProtobufCMessage *nested, uint8_t *at, unsigned depth)
{
    const ProtobufCMessageDescriptor *type = step->field->descriptor;
    const struct rpcrt__plan *plan = rpcrt__plan_of(type);
    size_t size_before = size_so_far(writer, at);

    if (UNLIKELY(plan == NULL) || UNLIKELY(depth >= RPCRT_MESSAGE_DEPTH_MAX) ||
        !is_usual(writer, type, nested)) {
        return rpcrt__write_field(writer, step->field, message, at, depth);
    }
    return close_step(
        writer, step, size_before,
        rpcrt__write_planned(writer, step->nested_end, nested, at, depth + 1));
}

/* A wider type is either sparse or too large for the slots of pack_columns.c. */
#define TABLE_FIELDS_MAX 64u

/* Write a list of messages that isn't empty. */
INLINE uint8_t *
write_messages(struct rpcrt__writer *writer, const struct rpcrt__step *step,
               const ProtobufCMessage *const *values, size_t n, uint8_t *at,
               unsigned depth)
{
    const ProtobufCMessageDescriptor *type = step->field->descriptor;
    const struct rpcrt__plan *plan = rpcrt__plan_of(type);

    if (UNLIKELY(plan == NULL) || UNLIKELY(depth >= RPCRT_MESSAGE_DEPTH_MAX)) {
        return rpcrt__write_expanded(writer, step->field, values, n, at, depth);
    }
    /* A shorter list can't repay a sample. */
    if (n >= RPCRT__BATCH_ROWS && type->n_fields <= TABLE_FIELDS_MAX &&
        !writer->in_batch) {
        return rpcrt__write_table(writer, step, values, n, at, depth);
    }
    return rpcrt__write_rows(writer, step, values, n, at, depth);
}

/* Write a field that rpcrt__plan_next() has found. */
INLINE uint8_t *
write_step(struct rpcrt__writer *writer, const struct rpcrt__step *step,
           const ProtobufCMessage *message, uint8_t *at, unsigned depth)
{
    const void *member = (const char *)message + step->offset;
    const size_t *n;
    const void *const *pointer = member;
    const ProtobufCBinaryData *bytes = member;

    switch (step->op) {
    case RPCRT__OP_INT32:
        return write_as(PROTOBUF_C_TYPE_INT32, step, member, at);
    case RPCRT__OP_UINT32:
        return write_as(PROTOBUF_C_TYPE_UINT32, step, member, at);
    case RPCRT__OP_SINT32:
        return write_as(PROTOBUF_C_TYPE_SINT32, step, member, at);
    case RPCRT__OP_INT64:
        return write_as(PROTOBUF_C_TYPE_INT64, step, member, at);
    case RPCRT__OP_SINT64:
        return write_as(PROTOBUF_C_TYPE_SINT64, step, member, at);
    case RPCRT__OP_BOOL:
        return write_as(PROTOBUF_C_TYPE_BOOL, step, member, at);
    case RPCRT__OP_FIXED32:
        return write_as(PROTOBUF_C_TYPE_FIXED32, step, member, at);
    case RPCRT__OP_FIXED64:
        return write_as(PROTOBUF_C_TYPE_FIXED64, step, member, at);
    case RPCRT__OP_BYTES:
        return write_bytes(writer, step->id, bytes->data, bytes->len, at);
    case RPCRT__OP_STRING:
        return write_string_step(writer, step, message, *pointer, at);
    case RPCRT__OP_MESSAGE:
        return write_message_step(writer, step, message, *pointer, at, depth);
    case RPCRT__OP_MESSAGES:
        n = rpcrt__step_probed(step, message, sizeof *n);
        return is_unreadable(writer, *pointer)
                   ? NULL
                   : write_messages(writer, step, *pointer, *n, at, depth);
    case RPCRT__OP_LIST:
        return write_repeated(writer, step->field, (const char *)message, at,
                              depth);
    case RPCRT__OP_OTHER:
        return rpcrt__write_field(writer, step->field, message, at, depth);
    default:
        __builtin_unreachable();
    }
}

/* Write a message's known fields, from its plan's `end`, and leave the margin free. */
INLINE uint8_t *
write_steps(struct rpcrt__writer *writer, const struct rpcrt__step *cursor,
            const ProtobufCMessage *message, uint8_t *at, unsigned depth)
{
    const struct rpcrt__step *step;

    while ((at = ensure_margin(writer, at)) != NULL &&
           (step = rpcrt__plan_next(&cursor, -1, message)) != NULL) {
        at = write_step(writer, step, message, at, depth);
    }
    return at;
}

/* Wider types have more absent fields, which write_steps() skips faster. */
#define FLAT_FIELDS_MAX 8u

/* Write the fields of a flat message. For the usual types, branches are faster than a jump table. */
INLINE uint8_t *
write_flat(const struct rpcrt__step *first, const struct rpcrt__step *step,
           const ProtobufCMessage *message, uint8_t *at)
{
    while (step-- != first) {
        const void *member = (const char *)message + step->offset;

        if (rpcrt__step_is_blank(step, message)) {
            continue;
        }
        if (step->op == RPCRT__OP_FIXED32) {
            at = write_as(PROTOBUF_C_TYPE_FIXED32, step, member, at);
        } else if (step->op == RPCRT__OP_FIXED64) {
            at = write_as(PROTOBUF_C_TYPE_FIXED64, step, member, at);
        } else if (step->op == RPCRT__OP_INT64) {
            at = write_as(PROTOBUF_C_TYPE_INT64, step, member, at);
        } else if (step->op == RPCRT__OP_INT32) {
            at = write_as(PROTOBUF_C_TYPE_INT32, step, member, at);
        } else if (step->op == RPCRT__OP_UINT32) {
            at = write_as(PROTOBUF_C_TYPE_UINT32, step, member, at);
        } else {
            at = copy_tag(
                step, write_varint(
                          rpcrt__load_number(step->field->type, member), at));
        }
    }
    return at;
}

/* Write a list of flat messages, with one check for space per element. */
HOT_LOOP static uint8_t *
write_flat_list(struct rpcrt__writer *writer, const struct rpcrt__step *step,
                const ProtobufCMessage *const *values, size_t n, uint8_t *at,
                unsigned depth)
{
    const ProtobufCMessageDescriptor *type = step->field->descriptor;
    const struct rpcrt__plan *plan = type->reserved3;

    for (; n > 0 && (at = ensure_margin(writer, at)) != NULL; n--) {
        const uint8_t *end = at;

        if (!is_usual(writer, type, values[n - 1])) {
            return rpcrt__write_expanded(writer, step->field, values, n, at,
                                         depth);
        }
        at = write_flat(plan->steps + 1, plan->end, values[n - 1], at);
        at = copy_tag(step, write_varint((size_t)(end - at), at));
    }
    return at;
}

HOT_LOOP uint8_t *
rpcrt__write_rows(struct rpcrt__writer *writer, const struct rpcrt__step *step,
                  const ProtobufCMessage *const *rows, size_t n, uint8_t *at,
                  unsigned depth)
{
    const ProtobufCMessageDescriptor *type = step->field->descriptor;
    const struct rpcrt__plan *plan = type->reserved3;

    if (plan->is_flat && type->n_fields <= FLAT_FIELDS_MAX) {
        return write_flat_list(writer, step, rows, n, at, depth);
    }
    do {
        size_t size_before = size_so_far(writer, at);

        if (!is_usual(writer, type, rows[n - 1])) {
            return rpcrt__write_expanded(writer, step->field, rows, n, at,
                                         depth);
        }
        at = write_steps(writer, step->nested_end, rows[n - 1], at, depth + 1);
        at = close_step(writer, step, size_before, at);
    } while (at != NULL && --n > 0);
    return at;
}

uint8_t *
rpcrt__write_step(struct rpcrt__writer *writer, const struct rpcrt__step *step,
                  const ProtobufCMessage *message, uint8_t *at, unsigned depth)
{
    return write_step(writer, step, message, at, depth);
}

HOT_LOOP uint8_t *
rpcrt__write_planned(struct rpcrt__writer *writer,
                     const struct rpcrt__step *end,
                     const ProtobufCMessage *message, uint8_t *at,
                     unsigned depth)
{
    return write_steps(writer, end, message, at, depth);
}
