/*
 * Measures a message, and packs it into memory of exactly that size. This needs no
 * scratch memory from the heap, so it also works when memory has run out.
 */
#include "wire/protobuf/pack.h"

#include "core/bulk.h"
#include "wire/protobuf/pack_writer.h"
#include "wire/protobuf/plan.h"
#include "wire/protobuf/wire_types.h"

/* -- measuring ------------------------------------------------------------- */

/* Return the encoded size of a value without its tag. Returns 0 if the value is
 * omitted, because it is 0 or empty and `implicit` is set. */
__attribute__((always_inline)) static inline size_t
value_size(ProtobufCType type, const void *member, bool implicit)
{
    const void *data;
    size_t size = 0;

    if (type < PROTOBUF_C_TYPE_STRING) {
        uint64_t number = rpcrt__load_number(type, member);

        if (number == 0 && implicit) {
            return 0;
        }
        size = rpcrt__fixed_size(type);
        return size != 0 ? size : rpcrt__varint_size(number);
    }
    if (type == PROTOBUF_C_TYPE_BYTES) {
        size = ((const ProtobufCBinaryData *)member)->len;
    } else if ((data = *(const void *const *)member) == NULL) {
        return !implicit;
    } else if (type == PROTOBUF_C_TYPE_STRING) {
        size = strlen(data);
    } else {
        size = rpcrt__packed_size(data);
        implicit = false; /* an empty message is sent */
    }
    return size == 0 && implicit ? 0 : rpcrt__varint_size(size) + size;
}

static size_t
tag_size(uint32_t id)
{
    return id < 16 ? 1 : rpcrt__varint_size((uint64_t)id << 3);
}

static size_t
list_size(const ProtobufCFieldDescriptor *field, const char *values, size_t n)
{
    size_t size = n * rpcrt__fixed_size(field->type);

    if (size == 0) {
        size_t width = rpcrt__element_size(field->type);

        for (size_t i = 0; i < n; i++) {
            size += value_size(field->type, values + i * width, false);
        }
    }
    return (field->flags & PROTOBUF_C_FIELD_FLAG_PACKED) != 0
               ? tag_size(field->id) + rpcrt__varint_size(size) + size
               : n * tag_size(field->id) + size;
}

__attribute__((always_inline)) static inline size_t
field_size(const ProtobufCFieldDescriptor *field,
           const ProtobufCMessage *message)
{
    const void *count = (const char *)message + field->quantifier_offset;
    const void *member = (const char *)message + field->offset;
    bool implicit = rpcrt__is_implicit(field);
    size_t size;

    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        size_t n = *(const size_t *)count;

        return n > 0 ? list_size(field, *(const char *const *)member, n) : 0;
    }
    if (!implicit && !rpcrt__is_present(field, message, true)) {
        return 0;
    }
    size = value_size(field->type, member, implicit);
    return size > 0 ? tag_size(field->id) + size : 0;
}

/* Return the size of a field that rpcrt__plan_next() has found. */
static inline size_t
step_size(const struct rpcrt__step *step, const ProtobufCMessage *message)
{
    const void *member = (const char *)message + step->offset;
    const char *const *pointer = member;

    if (rpcrt__is_number_op(step->op)) {
        return step->tag_size + value_size(step->field->type, member, false);
    }
    if (step->op == RPCRT__OP_STRING && *pointer != NULL &&
        *pointer != step->field->default_value && **pointer != '\0') {
        return step->tag_size +
               value_size(PROTOBUF_C_TYPE_STRING, member, false);
    }
    if (step->op == RPCRT__OP_MESSAGE && *pointer != NULL) {
        return step->tag_size +
               value_size(PROTOBUF_C_TYPE_MESSAGE, member, false);
    }
    return field_size(step->field, message);
}

size_t
rpcrt__packed_size(const ProtobufCMessage *message)
{
    const ProtobufCMessageDescriptor *type = message->descriptor;
    const struct rpcrt__plan *plan = rpcrt__plan_of(type);
    size_t size = 0;

    if (plan != NULL) {
        const struct rpcrt__step *cursor = plan->end;
        const struct rpcrt__step *step;

        while ((step = rpcrt__plan_next(&cursor, -1, message)) != NULL) {
            size += step_size(step, message);
        }
    } else {
        const ProtobufCFieldDescriptor *field = type->fields;

        for (unsigned n = type->n_fields; n > 0; n--) {
            size += field_size(field++, message);
        }
    }
    for (unsigned i = 0; i < message->n_unknown_fields; i++) {
        const ProtobufCMessageUnknownField *field = &message->unknown_fields[i];

        size += tag_size(field->tag) + field->len;
    }
    return size;
}

/* -- packing --------------------------------------------------------------- */

/* A writer for memory of exactly the message's size. The writer needs a margin
 * before its position, which that memory doesn't have. So the message's first
 * bytes, which are written last, go to a separate buffer that ends at
 * `head_end`. */
struct exact {
    struct rpcrt__writer writer; /* first, so that its callbacks can cast it */
    uint8_t *head_end;
    bool in_head;
};

static uint8_t *
/* NOLINTNEXTLINE(readability-non-const-parameter): the type is the writer's */
use_head(struct rpcrt__writer *writer, uint8_t *at)
{
    struct exact *exact = (struct exact *)writer;

    writer->base += (uintptr_t)exact->head_end - (uintptr_t)at;
    writer->limit = 1;
    exact->in_head = true;
    return exact->head_end;
}

static uint8_t *
copy_run(struct rpcrt__writer *writer, const void *data, size_t size,
         uint8_t *at)
{
    (void)writer;
    rpcrt__bulk_copy(at - size, data, size);
    return at - size;
}

void
rpcrt__pack_checked(const ProtobufCMessage *message, size_t size,
                    uint8_t *bytes)
{
    uint8_t head[2 * RPCRT__WRITER_MARGIN];
    struct exact exact = {
        .writer = {.limit = (uintptr_t)bytes + RPCRT__WRITER_MARGIN,
                   .base = (uintptr_t)bytes + size,
                   .checked = true,
                   .grow = use_head,
                   .add_run = copy_run},
        .head_end = head + sizeof head};
    const uint8_t *at;

    if (size == 0) {
        return;
    }
    at = rpcrt__write_message(&exact.writer, message->descriptor, message,
                              bytes + size, 0);
    if (exact.in_head && at != NULL) {
        memcpy(bytes, at, (size_t)(exact.head_end - at));
    }
}
