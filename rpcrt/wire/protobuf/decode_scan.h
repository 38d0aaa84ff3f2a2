/*
 * Step 1 of decode.c: scanning one message's bytes. This is a header so that the
 * scan can be inlined.
 *
 * scan_quickly() runs first. It assumes that no field repeats, and
 * so decodes numbers and strings at once. If it gives up, scan_fully() scans
 * that one message again. Neither scan enters nested messages, so the time
 * stays linear in the input.
 *
 * Types without plans, and machines without tail calls, owe their speed to scan_quickly().
 */
#ifndef RPCRT_WIRE_PROTOBUF_DECODE_SCAN_H
#define RPCRT_WIRE_PROTOBUF_DECODE_SCAN_H

#include "core/member.h"
#include "wire/protobuf/decode_numbers.h"
#include "wire/protobuf/decode_values.h"
#include "wire/protobuf/plan.h"

#include <rpcrt/pack.h>
#include <string.h>

/* Advance `part` to the next occurrence of a merged message. Returns false
 * after the last. */
static bool
next_part(const struct decoder *decoder, struct part *part)
{
    const struct occurrence *next = &decoder->stack[part->next];

    if (part->next == 0) {
        return false;
    }
    *part = content_at(decoder, decoder->start + next->offset);
    part->next = next->link >= SUPERSEDED ? next->link - SUPERSEDED : 0;
    return true;
}

/* -- lists and unknown fields ---------------------------------------------- */

/* Add the number of elements in a packed list to `*n`. Returns the end of the
 * list, or NULL if it is malformed. */
INLINE const uint8_t *
count_packed(struct decoder *decoder, const struct frame *frame,
             const ProtobufCFieldDescriptor *field, const uint8_t *at,
             const uint8_t *end, size_t *n)
{
    size_t fixed = rpcrt__fixed_size(field->type);
    struct part list;
    size_t size;

    if (skip_value(decoder, frame, field, RPCRT__WIRE_BYTES, at, end) == NULL) {
        return NULL;
    }
    list = content_at(decoder, at);
    size = (size_t)(list.end - list.at);
    if (fixed == 0) {
        *n += rpcrt__count_varints(list.at, list.end);
    } else if ((size & (fixed - 1)) == 0) {
        *n += fixed == 4 ? size / 4 : size / 8;
    } else {
        rpcrt__reject(decoder, frame, field, "bad packed length", list.at);
        return NULL;
    }
    return list.end;
}

/* Count a list's elements, up to the next different tag. */
OUTLINE const uint8_t *
count_elements(struct decoder *decoder, const struct frame *frame,
               const ProtobufCFieldDescriptor *field, uint32_t tag,
               const uint8_t *at, const uint8_t *end)
{
    size_t *n = member_of(frame, field->quantifier_offset);
    const uint8_t *next = at;

    if (is_packed(field, tag)) {
        return count_packed(decoder, frame, field, at, end, n);
    }
    if ((tag & 7) != rpcrt__wire_types[field->type]) {
        rpcrt__reject_wire_type(decoder, frame, field, at);
        return NULL;
    }
    if ((tag & 7) == RPCRT__WIRE_VARINT) {
        next = skip_short_varints(tag, at, end, n);
    }
    do {
        at = next = skip_value(decoder, frame, field, tag, next, end);
        ++*n;
    } while (at != NULL && at < end && read_tag(&next, end) == tag);
    return at;
}

/* Count the elements of a list, or an unknown field if `field` is NULL. The tag is between `start`
 * and `at`. */
INLINE const uint8_t *
scan_list(struct decoder *decoder, struct frame *frame,
          const ProtobufCFieldDescriptor *field, uint32_t tag,
          const uint8_t *start, const uint8_t *at, const uint8_t *end)
{
    if (tag >> 3 == 0) {
        rpcrt__reject(decoder, frame, NULL, "bad tag", start);
        return NULL;
    }
    if (frame->lists_start == NULL) {
        frame->lists_start = start;
    }
    if (field != NULL) {
        frame->lists_end = count_elements(decoder, frame, field, tag, at, end);
    } else {
        frame->n_unknown++;
        frame->lists_end = skip_value(decoder, frame, NULL, tag, at, end);
    }
    return frame->lists_end;
}

INLINE void
push(struct decoder *decoder, const ProtobufCFieldDescriptor *field,
     const uint8_t *at)
{
    decoder->stack[decoder->top++] =
        (struct occurrence){field, (uint32_t)(at - decoder->start), 0};
}

/* -- the fast path --------------------------------------------------------- */

/* Mark a field as present. Returns false if its oneof is already set, or if it is required and may
 * have occurred before. */
INLINE bool
mark_first(struct frame *frame, const ProtobufCFieldDescriptor *field)
{
    uint64_t bit = UINT64_C(1) << field->id % 64;

    if (field->quantifier_offset != 0) {
        if (is_oneof(field) &&
            *(uint32_t *)member_of(frame, field->quantifier_offset) != 0) {
            return false;
        }
        mark_present(frame, field);
    } else if (is_required(field)) {
        if ((frame->required_seen & bit) != 0) {
            return false;
        }
        frame->required_seen |= bit;
        frame->n_required++;
    }
    return true;
}

/* Return true if a string, bytes or message member is certainly unset. */
INLINE bool
is_unset(const ProtobufCFieldDescriptor *field, const void *member)
{
    bool unset = field->type == PROTOBUF_C_TYPE_BYTES
                     ? ((const ProtobufCBinaryData *)member)->len == 0
                     : *(const void *const *)member == field->default_value;

    return LIKELY(unset) ||
           is_oneof(field); /* mark_first() has checked the oneof */
}

/* Ensure that the stack can take one more occurrence. Returns false if it
 * can't. The stack may grow only on the heap here, because a failed quick scan
 * rewinds the arena's cursor. */
INLINE bool
reserve_stack_entry(struct decoder *decoder)
{
    return LIKELY(decoder->top < decoder->capacity) ||
           (decoder->capacity <= STACK_HEAP_MAX / 2 &&
            rpcrt__decoder_grow_stack(decoder));
}

/* Handle a length-prefixed value in the quick scan. A string or a non-empty
 * `bytes` value is copied if it fits into the arena's current block, because
 * that is easy to undo. Any other value is pushed onto the stack, to be decoded
 * later. Returns the end of the value, or NULL if the quick scan must give
 * up. */
INLINE const uint8_t *
take_content(struct decoder *decoder, const ProtobufCFieldDescriptor *field,
             const uint8_t *at, const uint8_t *end, void *member)
{
    struct rpcrt__varint length = read_prefix(at, end);
    size_t size = (size_t)length.value;
    uint8_t *copy;

    if (length.next == NULL || length.value > (size_t)(end - length.next) ||
        !is_unset(field, member)) {
        return NULL;
    }
    if (LIKELY(field->type == PROTOBUF_C_TYPE_STRING &&
               block_fits(decoder, size + 1))) {
        copy = block_alloc(decoder, size + 1);
        copy[size] = '\0';
        *(char **)member = (char *)copy;
        if (!copy_bytes(copy, length.next, size) &&
            rpcrt__decoder_valid_size(decoder, length.next, size) != size) {
            return NULL;
        }
    } else if (field->type == PROTOBUF_C_TYPE_BYTES && size > 0 &&
               block_fits(decoder, size)) {
        copy = block_alloc(decoder, size);
        *(ProtobufCBinaryData *)member = (ProtobufCBinaryData){size, copy};
        (void)copy_bytes(copy, length.next, size);
    } else if (reserve_stack_entry(decoder)) {
        push(decoder, field, at);
        memset(member, 0xff, sizeof(void *)); /* mark the member as set, for
                                                 is_unset() */
    } else {
        return NULL;
    }
    return length.next + size;
}

INLINE const uint8_t *
take_singular(struct decoder *decoder, struct frame *frame,
              const ProtobufCFieldDescriptor *field, uint32_t tag,
              const uint8_t *at, const uint8_t *end)
{
    void *member = member_of(frame, field->offset);

    if (!mark_first(frame, field)) {
        return NULL;
    }
    if (field->type >= PROTOBUF_C_TYPE_STRING) {
        return (tag & 7) == RPCRT__WIRE_BYTES
                   ? take_content(decoder, field, at, end, member)
                   : NULL;
    }
    return (tag & 7) == rpcrt__wire_types[field->type]
               ? decode_number(&field->type, tag & 7, at, end, member)
               : NULL;
}

/* Return true if a non-empty packed list of varints follows, and its elements
 * fit into the arena's current block even if every input byte is an element.
 * Returns false once an earlier field has been left for fill_lists(). */
INLINE bool
can_take_varints(const struct decoder *decoder, const struct frame *frame,
                 const ProtobufCFieldDescriptor *field, uint32_t tag,
                 const uint8_t *at, const uint8_t *end)
{
    struct rpcrt__varint length;

    if (rpcrt__wire_types[field->type] != RPCRT__WIRE_VARINT ||
        (tag & 7) != RPCRT__WIRE_BYTES || frame->lists_start != NULL) {
        return false;
    }
    length = read_prefix(at, end);
    return length.next != NULL && length.value <= (size_t)(end - length.next) &&
           length.value > 0 && length.value <= SIZE_MAX / 8 &&
           block_fits(decoder, (size_t)length.value * 8);
}

/* Decode a packed list without counting its varints first. */
INLINE const uint8_t *
take_varints(struct decoder *decoder, const struct frame *frame,
             const ProtobufCFieldDescriptor *field, struct part list)
{
    size_t *n = member_of(frame, field->quantifier_offset);

    ASAN_UNPOISON_MEMORY_REGION(*decoder->cursor,
                                (size_t)(list.end - list.at) * 8);
    if (rpcrt__read_varints(field->type, list.at, list.end, *decoder->cursor,
                            n) != list.end) {
        return NULL;
    }
    *(void **)member_of(frame, field->offset) =
        block_alloc(decoder, *n * rpcrt__varint_type_size(field->type));
    return list.end;
}

INLINE unsigned
count_required(struct decoder *decoder, const ProtobufCMessageDescriptor *type)
{
    const ProtobufCFieldDescriptor *first = type->fields;

    /* In generated code, a first field with proto3's label means that no field
     * is required, unless it has RPCRT_FIELD_BESIDE_REQUIRED. */
    if (LIKELY(type->n_fields > 0 && first->label == PROTOBUF_C_LABEL_NONE &&
               (first->flags & RPCRT_FIELD_BESIDE_REQUIRED) == 0 &&
               type->message_init != NULL)) {
        return 0;
    }
    if (type != decoder->counted_type) {
        const struct rpcrt__plan *plan = rpcrt__plan_of(type);
        unsigned n = 0;

        if (plan != NULL) {
            return plan->n_required;
        }
        for (unsigned i = 0; i < type->n_fields; i++) {
            n += is_required(&first[i]);
        }
        decoder->counted_type = type;
        decoder->n_required = n;
    }
    return decoder->n_required;
}

/* Scan a message, and decode most of its fields on the way. Returns false for
 * any error, and if the message needs scan_fully(): for example, if a field
 * repeats that can't simply be overwritten, or if the stack can't grow. */
INLINE bool
scan_quickly(struct decoder *decoder, struct frame *frame, const uint8_t *at,
             const uint8_t *end)
{
    uint32_t shift = 1;

    while (at < end) {
        const uint8_t *start = at;
        uint32_t tag = read_tag(&at, end);
        const ProtobufCFieldDescriptor *field = find_field(frame, tag, &shift);

        if (LIKELY(field != NULL &&
                   field->label != PROTOBUF_C_LABEL_REPEATED)) {
            at = take_singular(decoder, frame, field, tag, at, end);
        } else if (field != NULL &&
                   *(void **)member_of(frame, field->offset) != NULL) {
            return false; /* the list continues after take_varints() */
        } else if (field != NULL &&
                   can_take_varints(decoder, frame, field, tag, at, end)) {
            at = take_varints(decoder, frame, field, content_at(decoder, at));
        } else {
            at = scan_list(decoder, frame, field, tag, start, at, end);
        }
        if (at == NULL) {
            return false;
        }
    }
    return count_required(decoder, frame->type) == frame->n_required;
}

/* -- the general path ------------------------------------------------------ */

/* Return the stack index that record() has left in a member, or 0. A member without one holds
 * its default, which may look like any index. */
static uint32_t
find_occurrence(const struct decoder *decoder, const struct frame *frame,
                unsigned slot)
{
    uint32_t index;

    memcpy(&index, member_of(frame, slot), sizeof index);
    return index >= frame->bottom && index < decoder->top &&
                   slot_of(decoder->stack[index].field) == slot
               ? index
               : 0;
}

/*
 * Record an occurrence of a singular field. A message joins the ring of its earlier occurrences.
 * Any other value, and another field of a oneof, replaces them.
 *
 * The member holds the stack index of its last occurrence, so that the time is linear in any order.
 */
static bool
record(struct decoder *decoder, const struct frame *frame,
       const ProtobufCFieldDescriptor *field, const uint8_t *at)
{
    uint32_t previous = find_occurrence(decoder, frame, slot_of(field));
    struct occurrence *last = &decoder->stack[previous];
    uint32_t index = decoder->top;
    uint32_t first = 0;

    if (previous != 0) {
        if (last->field != field || field->type != PROTOBUF_C_TYPE_MESSAGE) {
            *last =
                (struct occurrence){field, (uint32_t)(at - decoder->start), 0};
            return true;
        }
        first = last->link != 0 ? last->link : previous;
        last->link = SUPERSEDED + index;
    }
    if (index == decoder->capacity && !rpcrt__decoder_grow_stack(decoder)) {
        return false;
    }
    push(decoder, field, at);
    decoder->stack[index].link = first;
    memcpy(member_of(frame, slot_of(field)), &index, sizeof index);
    return true;
}

static bool
scan_part(struct decoder *decoder, struct frame *frame, const uint8_t *at,
          const uint8_t *end)
{
    uint32_t shift = 1;

    while (at != NULL && at < end) {
        const uint8_t *start = at;
        uint32_t tag = read_tag(&at, end);
        const ProtobufCFieldDescriptor *field = find_field(frame, tag, &shift);

        if (field == NULL || field->label == PROTOBUF_C_LABEL_REPEATED) {
            at = scan_list(decoder, frame, field, tag, start, at, end);
        } else if ((tag & 7) != rpcrt__wire_types[field->type]) {
            rpcrt__reject_wire_type(decoder, frame, field, at);
            at = NULL;
        } else {
            start = at;
            at = skip_value(decoder, frame, field, tag, at, end);
            at = at != NULL && record(decoder, frame, field, start) ? at : NULL;
        }
    }
    return at != NULL;
}

/* Reinitialise a message and scan it again, pushing all of its singular fields.
 * Returns false on failure. */
static bool
scan_fully(struct decoder *decoder, struct frame *frame, struct part part)
{
    rpcrt__member_init_all(frame->type, frame->message);
    decoder->top = frame->bottom;
    frame->lists_start = NULL;
    frame->n_unknown = 0;
    do {
        if (!scan_part(decoder, frame, part.at, part.end)) {
            return false;
        }
    } while (next_part(decoder, &part));
    return true;
}

/* Return the first required field that scan_fully() hasn't found, or NULL. */
static const ProtobufCFieldDescriptor *
find_missing(const struct decoder *decoder, const struct frame *frame)
{
    for (unsigned i = 0; i < frame->type->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &frame->type->fields[i];

        if (is_required(field) &&
            find_occurrence(decoder, frame, field->offset) == 0) {
            return field;
        }
    }
    return NULL;
}

#endif
