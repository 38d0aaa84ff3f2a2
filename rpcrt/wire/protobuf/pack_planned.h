/*
 * Writing by a type's plan (see plan.h). Only the encoder's own files include this.
 */
#ifndef RPCRT_WIRE_PROTOBUF_PACK_PLANNED_H
#define RPCRT_WIRE_PROTOBUF_PACK_PLANNED_H

#include "wire/protobuf/pack_values.h"
#include "wire/protobuf/plan.h"

/* Write a message's known fields, from its plan's `end`, and leave the margin free. */
uint8_t *rpcrt__write_planned(struct rpcrt__writer *writer,
                              const struct rpcrt__step *end,
                              const ProtobufCMessage *message, uint8_t *at,
                              unsigned depth);

/* Write the field of a step whose probe has found something. The margin must be free. */
uint8_t *rpcrt__write_step(struct rpcrt__writer *writer,
                           const struct rpcrt__step *step,
                           const ProtobufCMessage *message, uint8_t *at,
                           unsigned depth);

/* Write `n` elements of the list of `step`, one by one. Their type must have a plan, `n` must be
 * above 0, and `depth` below the limit. */
uint8_t *rpcrt__write_rows(struct rpcrt__writer *writer,
                           const struct rpcrt__step *step,
                           const ProtobufCMessage *const *rows, size_t n,
                           uint8_t *at, unsigned depth);

/* The most rows that pack_columns.c writes together. */
#define RPCRT__BATCH_ROWS 32u

/* Do the same as rpcrt__write_rows(), but column by column where that is faster. */
uint8_t *rpcrt__write_table(struct rpcrt__writer *writer,
                            const struct rpcrt__step *step,
                            const ProtobufCMessage *const *rows, size_t n,
                            uint8_t *at, unsigned depth);

INLINE uint8_t *
copy_tag(const struct rpcrt__step *step, uint8_t *at)
{
    memcpy(at - sizeof step->tag, step->tag, sizeof step->tag);
    return at - step->tag_size;
}

INLINE uint8_t *
write_as(ProtobufCType type, const struct rpcrt__step *step, const void *member,
         uint8_t *at)
{
    return copy_tag(step,
                    write_number(type, rpcrt__load_number(type, member), at));
}

INLINE uint8_t *
write_string_step(struct rpcrt__writer *writer, const struct rpcrt__step *step,
                  const ProtobufCMessage *message, const uint8_t *text,
                  uint8_t *at)
{
    if (is_unreadable(writer, text) ||
        UNLIKELY(text == step->field->default_value) ||
        UNLIKELY(*text == '\0')) {
        return rpcrt__write_field(writer, step->field, message, at, 0);
    }
    at = write_text(writer, text, at);
    return at != NULL ? copy_tag(step, at) : NULL;
}

/* Return true if a type's plan alone can write a message. */
INLINE bool
is_usual(const struct rpcrt__writer *writer,
         const ProtobufCMessageDescriptor *type,
         const ProtobufCMessage *message)
{
    return !is_unreadable(writer, message) &&
           !UNLIKELY(message->descriptor != type) &&
           !UNLIKELY(message->n_unknown_fields > 0);
}

#endif
