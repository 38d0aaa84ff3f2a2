/*
 * Each struct starts as an empty message, and gets the fields that the packer would send. So a
 * pointer left in an absent field never reaches the copy, and a half-made copy can be freed. A plan
 * only finds those fields faster.
 *
 * Functions return false to give up. They do so for whatever packable.h rejects, and for the rare
 * messages that a receiver wouldn't get field for field:
 *
 *   - a required string or message is NULL, or a map's entry lacks its key or value
 *   - a nested message has a second descriptor of its type, whose struct may differ
 *   - an unknown field is malformed, or has the number of a known one
 *   - the message may be too large for protobuf
 */
#include "wire/protobuf/copy_structs.h"

#include "core/arena.h"
#include "core/bulk.h"
#include "wire/protobuf/fields.h"
#include "wire/protobuf/maps.h"
#include "wire/protobuf/pack_writer.h"
#include "wire/protobuf/packable.h"
#include "wire/protobuf/plan.h"

#include <rpcrt/limits.h>
#include <stdlib.h>

#define INLINE __attribute__((always_inline)) static inline
/* Start a function on a cache line, or its speed varies with its address. */
#define HOT_LOOP __attribute__((noinline, aligned(64)))
#define UNLIKELY(condition) __builtin_expect(condition, 0)

/* A member of 4 bytes takes at most 15 on the wire, so this much memory packs into less than
 * protobuf's limit of 2 GiB. */
#define COPY_SIZE_MAX ((size_t)INT32_MAX / 4)

struct copier {
    ProtobufCAllocator *allocator; /* NULL: malloc() */
    size_t size_left;              /* of COPY_SIZE_MAX */
    unsigned depth;                /* the number of unfinished outer messages */
    bool out_of_memory;
};

INLINE void *
allocate(struct copier *copier, size_t size)
{
    const ProtobufCAllocator *allocator = copier->allocator;
    void *memory;

    if (UNLIKELY(size > copier->size_left)) {
        return NULL;
    }
    copier->size_left -= size;
    memory = allocator != NULL
                 ? allocator->alloc(allocator->allocator_data, size)
                 : malloc(size);
    if (UNLIKELY(memory == NULL)) {
        copier->out_of_memory = true;
    }
    return memory;
}

INLINE void *
allocate_array(struct copier *copier, size_t n, size_t size)
{
    size_t total;

    return __builtin_mul_overflow(n, size, &total) ? NULL
                                                   : allocate(copier, total);
}

/* -- values ---------------------------------------------------------------- */

INLINE void *
duplicate(struct copier *copier, const void *data, size_t size)
{
    void *copy = allocate(copier, size);

    if (copy != NULL) {
        rpcrt__bulk_copy(copy, data, size);
    }
    return copy;
}

INLINE bool
copy_string(struct copier *copier, const char *text, char **to)
{
    *to = text != NULL ? duplicate(copier, text, strlen(text) + 1) : NULL;
    return *to != NULL;
}

INLINE bool
copy_bytes(struct copier *copier, const ProtobufCBinaryData *from,
           ProtobufCBinaryData *to)
{
    uint8_t *data = from->len > 0 && from->data != NULL
                        ? duplicate(copier, from->data, from->len)
                        : NULL;

    *to = (ProtobufCBinaryData){from->len, data};
    return data != NULL || from->len == 0;
}

static bool copy_message(struct copier *copier,
                         const ProtobufCMessageDescriptor *type,
                         const ProtobufCMessage *from, ProtobufCMessage **to);
static size_t copy_messages(struct copier *copier,
                            const ProtobufCMessageDescriptor *type,
                            const ProtobufCMessage *const *from, size_t n,
                            ProtobufCMessage **to);

INLINE bool
copy_value(struct copier *copier, ProtobufCType type,
           const ProtobufCFieldDescriptor *field, const void *from, void *to)
{
    switch (type) {
    case PROTOBUF_C_TYPE_STRING:
        return copy_string(copier, *(const char *const *)from, to);
    case PROTOBUF_C_TYPE_BYTES:
        return copy_bytes(copier, from, to);
    case PROTOBUF_C_TYPE_MESSAGE:
        return copy_message(copier, field->descriptor,
                            *(const void *const *)from, to);
    case PROTOBUF_C_TYPE_BOOL:
        *(protobuf_c_boolean *)to = *(const protobuf_c_boolean *)from != 0;
        return true;
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_SINT64:
    case PROTOBUF_C_TYPE_SFIXED64:
    case PROTOBUF_C_TYPE_UINT64:
    case PROTOBUF_C_TYPE_FIXED64:
    case PROTOBUF_C_TYPE_DOUBLE:
        memcpy(to, from, sizeof(uint64_t));
        return true;
    default:
        memcpy(to, from, sizeof(uint32_t));
        return true;
    }
}

/* -- fields ---------------------------------------------------------------- */

/* Copy a field that is present. Pass the field's `type` as a constant where speed matters. */
INLINE bool
copy_singular(struct copier *copier, ProtobufCType type,
              const ProtobufCFieldDescriptor *field,
              const ProtobufCMessage *from, char *to)
{
    if (UNLIKELY(!copy_value(copier, type, field,
                             (const char *)from + field->offset,
                             to + field->offset))) {
        return false;
    }
    if (field->quantifier_offset != 0) {
        *(uint32_t *)(void *)(to + field->quantifier_offset) =
            rpcrt__member_mark(field);
    }
    return true;
}

static bool
has_gaps(const ProtobufCMessageDescriptor *type,
         const ProtobufCFieldDescriptor *field,
         ProtobufCMessage *const *entries, size_t n)
{
    const ProtobufCMessageDescriptor *entry = field->descriptor;

    for (size_t i = 0; i < n && entry->n_fields == 2; i++) {
        if (rpcrt__map_is_gap(&entry->fields[0], entries[i]) ||
            rpcrt__map_is_gap(&entry->fields[1], entries[i])) {
            return rpcrt__is_map(type, field);
        }
    }
    return false;
}

/* Return the number of elements that were copied. */
INLINE size_t
copy_each(struct copier *copier, ProtobufCType type, size_t size,
          const char *from, size_t n, char *to)
{
    size_t i = 0;

    while (i < n &&
           copy_value(copier, type, NULL, from + i * size, to + i * size)) {
        i++;
    }
    return i;
}

/* Copy a list that isn't empty. */
static bool
copy_list(struct copier *copier, const ProtobufCFieldDescriptor *field,
          const ProtobufCMessage *from, char *to)
{
    size_t n = rpcrt__member_count(field, from);
    size_t size = rpcrt__element_size(field->type);
    const void *values = *(
        const void *const *)(const void *)((const char *)from + field->offset);
    void *list = values != NULL ? allocate_array(copier, n, size) : NULL;
    size_t *n_copied = (void *)(to + field->quantifier_offset);

    if (list == NULL) {
        return false;
    }
    *(void **)(void *)(to + field->offset) = list;
    switch (field->type) {
    case PROTOBUF_C_TYPE_MESSAGE:
        *n_copied = copy_messages(copier, field->descriptor, values, n, list);
        return *n_copied == n && !has_gaps(from->descriptor, field, list, n);
    case PROTOBUF_C_TYPE_STRING:
        *n_copied =
            copy_each(copier, PROTOBUF_C_TYPE_STRING, size, values, n, list);
        break;
    case PROTOBUF_C_TYPE_BYTES:
        *n_copied =
            copy_each(copier, PROTOBUF_C_TYPE_BYTES, size, values, n, list);
        break;
    case PROTOBUF_C_TYPE_BOOL:
        *n_copied = copy_each(copier, PROTOBUF_C_TYPE_BOOL,
                              sizeof(protobuf_c_boolean), values, n, list);
        break;
    default:
        rpcrt__bulk_copy(list, values, n * size);
        *n_copied = n;
    }
    return *n_copied == n;
}

/* Copy any field, unless it is absent. */
__attribute__((noinline)) static bool
copy_field(struct copier *copier, const ProtobufCFieldDescriptor *field,
           const ProtobufCMessage *from, char *to)
{
    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        return rpcrt__member_count(field, from) == 0 ||
               copy_list(copier, field, from, to);
    }
    if (rpcrt__is_implicit(field) ? rpcrt__member_count(field, from) == 0
                                  : !rpcrt__is_present(field, from, false)) {
        return true;
    }
    return copy_singular(copier, field->type, field, from, to);
}

/* Copy a field that a probe has found. A number or list must be present. */
INLINE bool
copy_step(struct copier *copier, const struct rpcrt__step *step,
          const ProtobufCMessage *from, char *to)
{
    const ProtobufCFieldDescriptor *field = step->field;
    const void *member = (const char *)from + step->offset;
    const char *const *pointer = member;
    const ProtobufCBinaryData *bytes = member;

    switch (step->op) {
    case RPCRT__OP_INT32:
    case RPCRT__OP_UINT32:
    case RPCRT__OP_SINT32:
    case RPCRT__OP_FIXED32:
        return copy_singular(copier, PROTOBUF_C_TYPE_FIXED32, field, from, to);
    case RPCRT__OP_INT64:
    case RPCRT__OP_SINT64:
    case RPCRT__OP_FIXED64:
        return copy_singular(copier, PROTOBUF_C_TYPE_FIXED64, field, from, to);
    case RPCRT__OP_BOOL:
        return copy_singular(copier, PROTOBUF_C_TYPE_BOOL, field, from, to);
    case RPCRT__OP_BYTES:
        return bytes->len > 0 && field->default_value == NULL
                   ? copy_singular(copier, PROTOBUF_C_TYPE_BYTES, field, from,
                                   to)
                   : copy_field(copier, field, from, to);
    case RPCRT__OP_STRING:
        return *pointer != NULL && *pointer != field->default_value &&
                       **pointer != '\0'
                   ? copy_singular(copier, PROTOBUF_C_TYPE_STRING, field, from,
                                   to)
                   : copy_field(copier, field, from, to);
    case RPCRT__OP_MESSAGE:
        return *pointer != NULL ? copy_singular(copier, PROTOBUF_C_TYPE_MESSAGE,
                                                field, from, to)
                                : copy_field(copier, field, from, to);
    case RPCRT__OP_MESSAGES:
    case RPCRT__OP_LIST:
        return copy_list(copier, field, from, to);
    default:
        return copy_field(copier, field, from, to);
    }
}

/* -- messages -------------------------------------------------------------- */

/* Return true if the decoder would read an unknown field back as it is. */
static bool
stays_unknown(const ProtobufCMessageDescriptor *type,
              const ProtobufCMessageUnknownField *field)
{
    struct rpcrt__wire_fault ignored;

    return field->tag > 0 && field->tag <= UINT32_MAX >> 3 &&
           (unsigned)field->wire_type <= RPCRT__WIRE_FIXED32 &&
           field->len > 0 &&
           protobuf_c_message_descriptor_get_field(type, field->tag) == NULL &&
           rpcrt__skip_value(field->tag << 3 | field->wire_type, field->data,
                             field->data + field->len,
                             &ignored) == field->data + field->len;
}

__attribute__((noinline)) static bool
copy_unknown(struct copier *copier, const ProtobufCMessage *from,
             ProtobufCMessage *to)
{
    to->unknown_fields = allocate_array(copier, from->n_unknown_fields,
                                        sizeof *to->unknown_fields);
    if (to->unknown_fields == NULL) {
        return false;
    }
    for (unsigned i = 0; i < from->n_unknown_fields; i++) {
        ProtobufCMessageUnknownField field = from->unknown_fields[i];

        field.data = stays_unknown(from->descriptor, &field)
                         ? duplicate(copier, field.data, field.len)
                         : NULL;
        if (field.data == NULL) {
            return false;
        }
        to->unknown_fields[to->n_unknown_fields++] = field;
    }
    return true;
}

/* `plan` may be NULL. */
INLINE bool
copy_fields(struct copier *copier, const struct rpcrt__plan *plan,
            const ProtobufCMessage *from, ProtobufCMessage *to)
{
    const ProtobufCMessageDescriptor *type = from->descriptor;
    bool good = true;

    if (plan != NULL) {
        const struct rpcrt__step *cursor = plan->steps;
        const struct rpcrt__step *step;

        while (good && (step = rpcrt__plan_next(&cursor, 1, from)) != NULL) {
            good = copy_step(copier, step, from, (char *)to);
        }
        return good;
    }
    for (unsigned i = 0; i < type->n_fields && good; i++) {
        good = copy_field(copier, &type->fields[i], from, (char *)to);
    }
    return good;
}

/* Make an empty message with the unknown fields of `from`. After a failure, discard() it. */
INLINE bool
begin_copy(struct copier *copier, const ProtobufCMessageDescriptor *type,
           const ProtobufCMessage *from, ProtobufCMessage **to)
{
    ProtobufCMessage *copy = from != NULL && from->descriptor == type
                                 ? allocate(copier, type->sizeof_message)
                                 : NULL;

    *to = copy;
    if (UNLIKELY(copy == NULL)) {
        return false;
    }
    if (UNLIKELY(type->message_init == NULL)) {
        rpcrt__member_init_all(type, copy);
    } else {
        type->message_init(copy);
    }
    return !UNLIKELY(from->n_unknown_fields > 0) ||
           copy_unknown(copier, from, copy);
}

static void
discard(const struct copier *copier, ProtobufCMessage **copies, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        protobuf_c_message_free_unpacked(copies[i], copier->allocator);
        copies[i] = NULL;
    }
}

/* Stores NULL after a failure. */
HOT_LOOP static bool
copy_message(struct copier *copier, const ProtobufCMessageDescriptor *type,
             const ProtobufCMessage *from, ProtobufCMessage **to)
{
    bool good = copier->depth++ <= RPCRT_MESSAGE_DEPTH_MAX;

    *to = NULL;
    good = good && begin_copy(copier, type, from, to) &&
           copy_fields(copier, rpcrt__plan_of(type), from, *to);
    copier->depth--;
    if (UNLIKELY(!good)) {
        discard(copier, to, 1);
    }
    return good;
}

/* -- lists of messages ----------------------------------------------------- */

/* A long list is copied like a table: one field of a batch of rows, and then the next field. So a
 * field costs one jump on its type for each batch, and its presence needs no branch. */
#define BATCH_ROWS 16u
/* Wider types have more absent fields, which rpcrt__plan_next() passes faster. */
#define COLUMNS_MAX 32u

/* Copy a number without a `has_` flag. If it is absent it has its default, so it needs no test. */
INLINE void
copy_numbers(ProtobufCType type, struct rpcrt__step step,
             const ProtobufCMessage *const *from, ProtobufCMessage *const *to)
{
    size_t case_offset = step.field->quantifier_offset;

#pragma GCC unroll 4
    for (size_t i = 0; i < BATCH_ROWS; i++) {
        const ProtobufCMessage *row = from[i];
        char *copy = (char *)to[i];
        uint32_t id;

        (void)copy_value(NULL, type, NULL, (const char *)row + step.offset,
                         copy + step.offset);
        if (step.kind == RPCRT__STEP_VALUE) {
            memcpy(&id, (const char *)row + case_offset, sizeof id);
            id = step.id & (0u - (unsigned)((id == step.id) |
                                            !rpcrt__step_is_blank(&step, row)));
            memcpy(copy + case_offset, &id, sizeof id);
        }
    }
}

INLINE bool
copy_cases(struct copier *copier, const struct rpcrt__step *step,
           const ProtobufCMessage *const *from, ProtobufCMessage *const *to)
{
    for (size_t i = 0; i < BATCH_ROWS; i++) {
        const uint32_t *id = rpcrt__step_probed(step, from[i], sizeof *id);
        const struct rpcrt__step *chosen =
            rpcrt__find_case(step, step->n_steps, *id);

        if (chosen != NULL &&
            !copy_step(copier, chosen, from[i], (char *)to[i])) {
            return false;
        }
    }
    return true;
}

/* Copy the field or oneof whose steps run from `step` to before `end`. */
INLINE bool
copy_column(struct copier *copier, const struct rpcrt__step *step,
            const struct rpcrt__step *end, const ProtobufCMessage *const *from,
            ProtobufCMessage *const *to)
{
    unsigned found = 0; /* a bit for each row */

    if (step->kind == RPCRT__STEP_CASE) {
        return copy_cases(copier, step, from, to);
    }
    if (rpcrt__is_number_op(step->op) &&
        (step->kind == RPCRT__STEP_VALUE ||
         step->field->quantifier_offset == 0)) {
        if (step->op == RPCRT__OP_BOOL) {
            copy_numbers(PROTOBUF_C_TYPE_BOOL, *step, from, to);
        } else if (rpcrt__element_size(step->field->type) == sizeof(uint64_t)) {
            copy_numbers(PROTOBUF_C_TYPE_FIXED64, *step, from, to);
        } else {
            copy_numbers(PROTOBUF_C_TYPE_FIXED32, *step, from, to);
        }
        return true;
    }
    for (const struct rpcrt__step *probe = step; probe != end; probe++) {
#pragma GCC unroll 16
        for (unsigned i = 0; i < BATCH_ROWS; i++) {
            found |= (unsigned)!rpcrt__step_is_blank(probe, from[i]) << i;
        }
    }
    for (; found != 0; found &= found - 1) {
        int i = __builtin_ctz(found);

        if (!copy_step(copier, step, from[i], (char *)to[i])) {
            return false;
        }
    }
    return true;
}

/* Copy BATCH_ROWS messages, or none. */
HOT_LOOP static bool
copy_batch(struct copier *copier, const ProtobufCMessageDescriptor *type,
           const struct rpcrt__plan *plan, const ProtobufCMessage *const *from,
           ProtobufCMessage **to)
{
    const struct rpcrt__step *step = plan->steps + 1;
    bool good = copier->depth++ <= RPCRT_MESSAGE_DEPTH_MAX;
    size_t n_begun = 0;

    for (; good && n_begun < BATCH_ROWS; n_begun++) {
        good = begin_copy(copier, type, from[n_begun], to + n_begun);
    }
    while (good && step != plan->end) {
        const struct rpcrt__step *end =
            step + (step->kind == RPCRT__STEP_CASE ? step->n_steps : 1);

        while (end->field == step->field) {
            end++;
        }
        good = copy_column(copier, step, end, from, to);
        step = end;
    }
    copier->depth--;
    if (UNLIKELY(!good)) {
        discard(copier, to, n_begun);
    }
    return good;
}

/* Return the number of finished copies. */
static size_t
copy_messages(struct copier *copier, const ProtobufCMessageDescriptor *type,
              const ProtobufCMessage *const *from, size_t n,
              ProtobufCMessage **to)
{
    const struct rpcrt__plan *plan =
        type->n_fields <= COLUMNS_MAX ? rpcrt__plan_of(type) : NULL;
    size_t i = 0;

    for (; n - i >= BATCH_ROWS && plan != NULL; i += BATCH_ROWS) {
        if (!copy_batch(copier, type, plan, from + i, to + i)) {
            return i;
        }
    }
    while (i < n && copy_message(copier, type, from[i], to + i)) {
        i++;
    }
    return i;
}

ProtobufCMessage *
rpcrt__copy_structs(const ProtobufCMessage *message,
                    ProtobufCAllocator *allocator, bool *ret_out_of_memory)
{
    struct rpcrt__arena *arena = rpcrt__arena_of(allocator);
    struct copier copier = {.allocator = allocator, .size_left = COPY_SIZE_MAX};
    struct rpcrt__arena_mark mark = {};
    ProtobufCMessage *copy = NULL;

    *ret_out_of_memory = false;
    if (message == NULL || rpcrt__asan_rejects(message) ||
        !rpcrt__is_descriptor(message->descriptor)) {
        return NULL;
    }
    if (arena != NULL) {
        mark = rpcrt__arena_mark(arena);
    }
    if (!copy_message(&copier, message->descriptor, message, &copy) &&
        arena != NULL) {
        mark.exhausted = arena->exhausted;
        rpcrt__arena_rewind(arena, &mark);
    }
    *ret_out_of_memory = copier.out_of_memory;
    return copy;
}
