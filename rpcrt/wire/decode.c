/*
 * Decodes a message whose fields may come in any order and any number of times. Each message takes
 * three steps:
 *
 *   1. Count the elements of each list and the unknown fields, and push every occurrence of a
 *      singular field onto a stack.
 *   2. Allocate the lists at their exact sizes, and fill them in a second pass over the bytes.
 *   3. Sort the occurrences by struct member, and decode each member once.
 *
 * A nested message is decoded from all of its occurrences together, as if they were concatenated,
 * which is protobuf's definition of merging. So no value is ever overwritten or resized, and
 * protobuf_c_message_free_unpacked() can free the message after a failure at any point.
 */
#include "wire/decode.h"

#include "core/member.h"
#include "core/utf8.h"
#include "wire/fields.h"
#include "wire/maps.h"
#include "wire/wire_types.h"

#include <stdlib.h>
#include <string.h>

#define VARINT_SIZE_MAX 10u
#define TAG_SIZE_MAX 5u
#define LENGTH_SIZE_MAX 5u
/* Most messages need no more stack entries, and so no allocation for them. */
#define STACK_INLINE 64u

/* One occurrence of a field. The offsets enclose its value, without tag and length. */
struct occurrence {
    const ProtobufCFieldDescriptor
        *field; /* NULL: unknown, or the outermost message */
    uint32_t start;
    uint32_t end;
};

/* One field as the bytes have it. */
struct token {
    struct occurrence value;
    uint32_t number;
    uint32_t wire_type;
    uint32_t after_tag;
};

struct decoder {
    const uint8_t *bytes;
    ProtobufCAllocator *allocator;
    struct rpcrt__error *error;
    bool trusted;
    bool out_of_memory;
    /* Occurrences for the current message and all that enclose it. The stack moves when it
     * grows, so refer to its entries by index. */
    struct occurrence *stack;
    size_t n_stack;
    size_t stack_capacity;
    struct occurrence stack_inline[STACK_INLINE];
};

/* A message that is being decoded. */
struct frame {
    const ProtobufCMessageDescriptor *type;
    ProtobufCMessage *message;
    size_t first; /* stack[first] to stack[last - 1] hold the message's bytes */
    size_t last;
    unsigned depth; /* 0 for the outermost message */
    unsigned hint;  /* index of the field that was found last */
    bool is_map_entry;
    bool has_lists; /* or unknown fields: step 2 is needed */
};

static bool decode_message(struct decoder *decoder, struct frame *frame,
                           ProtobufCMessage **ret_message);

/* -- errors and memory ----------------------------------------------------- */

/* Set the error "TYPE.FIELD: WHAT at byte OFFSET" and append `suffix`. `field` may be NULL.
 * Returns false. */
static bool
fail_with(struct decoder *decoder, enum rpcrt_code code,
          const struct frame *frame, const ProtobufCFieldDescriptor *field,
          const char *what, size_t offset, const char *suffix)
{
    /* optimize_for = CODE_SIZE leaves all names NULL. */
    bool named = field != NULL && field->name != NULL;

    (void)rpcrt__error_set(
        decoder->error, code, "%s%s%s: %s at byte %zu%s",
        frame->type->name != NULL ? frame->type->name : "message",
        named ? "." : "", named ? field->name : "", what, offset, suffix);
    return false;
}

static bool
fail(struct decoder *decoder, const struct frame *frame,
     const ProtobufCFieldDescriptor *field, const char *what, size_t offset)
{
    return fail_with(decoder, RPCRT_INVALID_ARGUMENT, frame, field, what,
                     offset, "");
}

static void *
allocate(struct decoder *decoder, size_t n, size_t size)
{
    ProtobufCAllocator *allocator = decoder->allocator;
    void *memory = NULL;
    size_t total;

    if (!__builtin_mul_overflow(n, size, &total)) {
        memory = allocator != NULL
                     ? allocator->alloc(allocator->allocator_data, total)
                     : malloc(total);
    }
    decoder->out_of_memory = memory == NULL;
    return memory;
}

static void
free_stack(struct decoder *decoder)
{
    ProtobufCAllocator *allocator = decoder->allocator;

    if (decoder->stack == decoder->stack_inline) {
        return;
    }
    if (allocator != NULL) {
        allocator->free(allocator->allocator_data, decoder->stack);
    } else {
        free(decoder->stack);
    }
}

/* Push an occurrence. The stack grows in the caller's allocator, so that the call's memory limit
 * covers it. */
static bool
push(struct decoder *decoder, struct occurrence occurrence)
{
    if (decoder->n_stack == decoder->stack_capacity) {
        struct occurrence *larger =
            allocate(decoder, decoder->n_stack, 2 * sizeof *larger);

        if (larger == NULL) {
            return false;
        }
        memcpy(larger, decoder->stack, decoder->n_stack * sizeof *larger);
        free_stack(decoder);
        decoder->stack = larger;
        decoder->stack_capacity *= 2;
    }
    decoder->stack[decoder->n_stack++] = occurrence;
    return true;
}

/* -- tokens ---------------------------------------------------------------- */

/* Read a varint of at most `size_max` bytes, and advance *at. Bits beyond the 64th are dropped,
 * as other parsers drop them. Returns false if the varint is too long or passes `end`. */
static inline bool
read_varint(const uint8_t *bytes, uint32_t *at, uint32_t end, unsigned size_max,
            uint64_t *ret_value)
{
    uint64_t value = 0;

    for (uint32_t i = 0, start = *at; i < size_max && i < end - start; i++) {
        value |= (uint64_t)(bytes[start + i] & 0x7f) << (7 * i);
        if (bytes[start + i] < 0x80) {
            *at = start + i + 1;
            *ret_value = value;
            return true;
        }
    }
    return false;
}

static inline bool
read_tag(struct decoder *decoder, const struct frame *frame, uint32_t at,
         uint32_t end, struct token *ret_token)
{
    uint32_t next = at;
    uint64_t tag = 0;

    if (!read_varint(decoder->bytes, &next, end, TAG_SIZE_MAX, &tag) ||
        tag >> 3 == 0 || tag > UINT32_MAX) {
        return fail(decoder, frame, NULL, "bad tag", at);
    }
    *ret_token = (struct token){.value = {NULL, next, next},
                                .number = (uint32_t)(tag >> 3),
                                .wire_type = tag & 7,
                                .after_tag = next};
    return true;
}

static bool skip_group(struct decoder *decoder, const struct frame *frame,
                       uint32_t end, unsigned depth, struct token *group);

/* Find the start and the end of the value after a tag. `depth` counts the enclosing groups. */
static inline bool
find_value(struct decoder *decoder, const struct frame *frame, uint32_t end,
           unsigned depth, struct token *token)
{
    struct occurrence *value = &token->value;
    uint32_t at = token->after_tag;
    uint64_t size = 0;

    switch (token->wire_type) {
    case RPCRT__WIRE_VARINT:
        return read_varint(decoder->bytes, &value->end, end, VARINT_SIZE_MAX,
                           &size) ||
               fail(decoder, frame, value->field, "bad varint", at);
    case RPCRT__WIRE_BYTES:
        if (!read_varint(decoder->bytes, &value->start, end, LENGTH_SIZE_MAX,
                         &size) ||
            size > end - value->start) {
            return fail(decoder, frame, value->field, "bad length", at);
        }
        value->end = value->start + (uint32_t)size;
        return true;
    case RPCRT__WIRE_FIXED32:
    case RPCRT__WIRE_FIXED64:
        value->end += token->wire_type == RPCRT__WIRE_FIXED32 ? 4 : 8;
        return value->end <= end ||
               fail(decoder, frame, value->field, "cut off", at);
    case RPCRT__WIRE_GROUP:
        return skip_group(decoder, frame, end, depth + 1, token);
    case RPCRT__WIRE_GROUP_END:
        return fail(decoder, frame, NULL, "end of a group that isn't open", at);
    default:
        return fail(decoder, frame, value->field, "unknown wire type", at);
    }
}

/* Extend a group's value up to and including its end tag. */
static bool
skip_group(struct decoder *decoder, const struct frame *frame, uint32_t end,
           unsigned depth, struct token *group)
{
    struct token inner;

    if (depth > RPCRT_MESSAGE_DEPTH_MAX) {
        return fail_with(decoder, RPCRT_RESOURCE_EXHAUSTED, frame, NULL,
                         RPCRT__TOO_DEEP, group->after_tag, "");
    }
    while (group->value.end < end) {
        if (!read_tag(decoder, frame, group->value.end, end, &inner)) {
            return false;
        }
        if (inner.wire_type == RPCRT__WIRE_GROUP_END &&
            inner.number == group->number) {
            group->value.end = inner.after_tag;
            return true;
        }
        if (!find_value(decoder, frame, end, depth, &inner)) {
            return false;
        }
        group->value.end = inner.value.end;
    }
    return fail(decoder, frame, NULL, "group without an end", group->after_tag);
}

/* Look up a field by number; NULL if it is unknown. Writers send fields in order, so try the
 * previous field and its successor first. */
static inline const ProtobufCFieldDescriptor *
find_field(struct frame *frame, uint32_t number)
{
    const ProtobufCMessageDescriptor *type = frame->type;
    const ProtobufCFieldDescriptor *field;

    for (unsigned i = frame->hint; i < type->n_fields && i <= frame->hint + 1;
         i++) {
        if (type->fields[i].id == number) {
            frame->hint = i;
            return &type->fields[i];
        }
    }
    field = protobuf_c_message_descriptor_get_field(type, number);
    if (field != NULL) {
        frame->hint = (unsigned)(field - type->fields);
    }
    return field;
}

/* Return whether a known field is a packed list. Any list of numbers may come packed, whatever
 * the .proto declares. */
static inline bool
is_packed(const struct token *token)
{
    return token->wire_type == RPCRT__WIRE_BYTES &&
           token->value.field->label == PROTOBUF_C_LABEL_REPEATED &&
           token->value.field->type < PROTOBUF_C_TYPE_STRING;
}

/* Read the field that starts at offset `at`. The next one starts at ret_token->value.end. */
static inline bool
read_token(struct decoder *decoder, struct frame *frame, uint32_t at,
           uint32_t end, struct token *ret_token)
{
    const ProtobufCFieldDescriptor *field;

    if (!read_tag(decoder, frame, at, end, ret_token)) {
        return false;
    }
    field = find_field(frame, ret_token->number);
    ret_token->value.field = field;
    if (field != NULL &&
        ret_token->wire_type != rpcrt__wire_types[field->type] &&
        !is_packed(ret_token)) {
        return fail_with(decoder, RPCRT_INVALID_ARGUMENT, frame, field,
                         "wrong wire type", ret_token->after_tag,
                         "; made from another version of the .proto?");
    }
    return find_value(decoder, frame, end, 0, ret_token);
}

/* -- values ---------------------------------------------------------------- */

/* Decode the number at *at into a struct member, and advance *at. The caller has checked that a
 * fixed-size number fits before `end`. */
static inline bool
decode_number(struct decoder *decoder, const struct frame *frame,
              const ProtobufCFieldDescriptor *field, uint32_t *at, uint32_t end,
              void *member)
{
    size_t size = rpcrt__fixed_size(field->type);
    uint64_t number = 0;

    if (size == 0) {
        return read_varint(decoder->bytes, at, end, VARINT_SIZE_MAX, &number)
                   ? rpcrt__store_varint(field->type, number, member)
                   : fail(decoder, frame, field, "bad varint", *at);
    }
    for (size_t i = 0; i < size; i++) {
        ((uint8_t *)member)[RPCRT__FIXED_AS_HERE ? i : size - 1 - i] =
            decoder->bytes[(*at)++];
    }
    return true;
}

/* Reject a string. For U+0000, name the plugin option that accepts it, unless the type has no
 * generated code or is one of protobuf's own. */
static bool
fail_string(struct decoder *decoder, const struct frame *frame,
            const struct occurrence *value, size_t offset)
{
    static const char google[] = "google.protobuf.";
    const char *type = frame->type->name;
    bool is_zero = decoder->bytes[value->start + offset] == 0;

    if (!is_zero || frame->type->message_init == NULL || type == NULL ||
        strncmp(type, google, sizeof google - 1) == 0) {
        return fail_with(decoder, RPCRT_INVALID_ARGUMENT, frame, value->field,
                         is_zero ? "zero byte in a string" : "invalid UTF-8",
                         offset, " of the text");
    }
    (void)rpcrt__error_set(decoder->error, RPCRT_INVALID_ARGUMENT,
                           "%s.%s: zero byte in a string at byte %zu of the "
                           "text; to accept it, generate with "
                           "--rpcrt_opt=bytes=%s.%s",
                           type, value->field->name, offset, type,
                           value->field->name);
    return false;
}

static bool
decode_string(struct decoder *decoder, const struct frame *frame,
              const struct occurrence *value, char **ret_string)
{
    const uint8_t *text = decoder->bytes + value->start;
    size_t size = value->end - value->start;
    size_t valid = decoder->trusted ? size : rpcrt__utf8_valid_size(text, size);
    char *copy;

    if (valid != size) {
        return fail_string(decoder, frame, value, valid);
    }
    copy = allocate(decoder, size + 1, 1);
    if (copy == NULL) {
        return false;
    }
    memcpy(copy, text, size);
    copy[size] = '\0';
    *ret_string = copy;
    return true;
}

static bool
decode_bytes(struct decoder *decoder, uint32_t start, uint32_t end,
             ProtobufCBinaryData *ret_bytes)
{
    uint8_t *copy = NULL;

    if (start < end) {
        copy = allocate(decoder, end - start, 1);
        if (copy == NULL) {
            return false;
        }
        memcpy(copy, decoder->bytes + start, end - start);
    }
    *ret_bytes = (ProtobufCBinaryData){end - start, copy};
    return true;
}

/* Decode one value from the occurrences stack[first] to stack[last - 1], which belong to one
 * field. A message merges them all, and any other type takes the last. After a failure, `member`
 * is unchanged. */
static bool
decode_value(struct decoder *decoder, const struct frame *frame, size_t first,
             size_t last, void *member)
{
    struct occurrence value = decoder->stack[last - 1];
    const ProtobufCFieldDescriptor *field = value.field;
    struct frame inner;

    if (field->type < PROTOBUF_C_TYPE_STRING) {
        return decode_number(decoder, frame, field, &value.start, value.end,
                             member);
    }
    if (field->type == PROTOBUF_C_TYPE_STRING) {
        return decode_string(decoder, frame, &value, member);
    }
    if (field->type == PROTOBUF_C_TYPE_BYTES) {
        return decode_bytes(decoder, value.start, value.end, member);
    }
    if (frame->depth >= RPCRT_MESSAGE_DEPTH_MAX && !decoder->trusted) {
        return fail_with(decoder, RPCRT_RESOURCE_EXHAUSTED, frame, field,
                         RPCRT__TOO_DEEP, value.start, "");
    }
    inner = (struct frame){.type = field->descriptor,
                           .first = first,
                           .last = last,
                           .depth = frame->depth + 1,
                           .is_map_entry = rpcrt__is_map(frame->type, field)};
    return decode_message(decoder, &inner, member);
}

/* Decode one value from a single occurrence that isn't on the stack. */
static bool
decode_single(struct decoder *decoder, const struct frame *frame,
              struct occurrence value, void *member)
{
    size_t top = decoder->n_stack;
    bool done = push(decoder, value) &&
                decode_value(decoder, frame, top, top + 1, member);

    decoder->n_stack = top;
    return done;
}

static void *
member_of(const struct frame *frame, unsigned offset)
{
    return (char *)frame->message + offset;
}

/* -- step 1: count --------------------------------------------------------- */

/* Add the elements of a packed list to *n. */
static bool
count_packed(struct decoder *decoder, const struct frame *frame,
             const struct occurrence *list, size_t *n)
{
    size_t fixed = rpcrt__fixed_size(list->field->type);
    size_t size = list->end - list->start;

    if (fixed != 0) {
        *n += size / fixed;
        return size % fixed == 0 || fail(decoder, frame, list->field,
                                         "bad packed length", list->start);
    }
    /* Count the last byte of each varint. decode_number() rejects an unfinished one. */
    for (uint32_t at = list->start; at < list->end; at++) {
        *n += decoder->bytes[at] < 0x80 || at + 1 == list->end;
    }
    return true;
}

static bool
count_token(struct decoder *decoder, struct frame *frame,
            const struct token *token, size_t *n_unknown)
{
    const ProtobufCFieldDescriptor *field = token->value.field;
    size_t *n = n_unknown;

    if (field != NULL && field->label != PROTOBUF_C_LABEL_REPEATED) {
        return push(decoder, token->value);
    }
    frame->has_lists = true;
    if (field != NULL) {
        n = member_of(frame, field->quantifier_offset);
        if (is_packed(token)) {
            return count_packed(decoder, frame, &token->value, n);
        }
    }
    ++*n;
    return true;
}

static bool
count_fields(struct decoder *decoder, struct frame *frame, size_t *n_unknown)
{
    struct token token;

    for (size_t i = frame->first; i < frame->last; i++) {
        const struct occurrence part = decoder->stack[i];

        for (uint32_t at = part.start; at < part.end; at = token.value.end) {
            if (!read_token(decoder, frame, at, part.end, &token) ||
                !count_token(decoder, frame, &token, n_unknown)) {
                return false;
            }
        }
    }
    return true;
}

/* -- step 2: lists and unknown fields -------------------------------------- */

/* Allocate each list, and reset its count: from here on it counts the decoded elements. */
static bool
allocate_lists(struct decoder *decoder, const struct frame *frame,
               size_t n_unknown)
{
    for (unsigned i = 0; i < frame->type->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &frame->type->fields[i];
        size_t *n = member_of(frame, field->quantifier_offset);
        void **list = member_of(frame, field->offset);

        if (field->label == PROTOBUF_C_LABEL_REPEATED && *n > 0) {
            *list = allocate(decoder, *n, rpcrt__element_size(field->type));
            *n = 0;
            if (*list == NULL) {
                return false;
            }
        }
    }
    if (n_unknown == 0) {
        return true;
    }
    frame->message->unknown_fields =
        allocate(decoder, n_unknown, sizeof(ProtobufCMessageUnknownField));
    return frame->message->unknown_fields != NULL;
}

static bool
append_unknown(struct decoder *decoder, ProtobufCMessage *message,
               const struct token *token)
{
    ProtobufCBinaryData data;

    if (!decode_bytes(decoder, token->after_tag, token->value.end, &data)) {
        return false;
    }
    message->unknown_fields[message->n_unknown_fields++] =
        (ProtobufCMessageUnknownField){token->number,
                                       (ProtobufCWireType)token->wire_type,
                                       data.len, data.data};
    return true;
}

static bool
append_elements(struct decoder *decoder, const struct frame *frame,
                const struct token *token)
{
    const ProtobufCFieldDescriptor *field = token->value.field;
    size_t *n = member_of(frame, field->quantifier_offset);
    char *list = *(char **)member_of(frame, field->offset);
    size_t size = rpcrt__element_size(field->type);

    if (field->type >= PROTOBUF_C_TYPE_STRING) {
        if (!decode_single(decoder, frame, token->value, list + *n * size)) {
            return false;
        }
        ++*n;
        return true;
    }
    for (uint32_t at = token->value.start; at < token->value.end; ++*n) {
        if (!decode_number(decoder, frame, field, &at, token->value.end,
                           list + *n * size)) {
            return false;
        }
    }
    return true;
}

static bool
fill_lists(struct decoder *decoder, struct frame *frame)
{
    struct token token;

    for (size_t i = frame->first; i < frame->last; i++) {
        const struct occurrence part = decoder->stack[i];

        for (uint32_t at = part.start; at < part.end; at = token.value.end) {
            bool done = read_token(decoder, frame, at, part.end, &token);

            if (done && token.value.field == NULL) {
                done = append_unknown(decoder, frame->message, &token);
            } else if (done &&
                       token.value.field->label == PROTOBUF_C_LABEL_REPEATED) {
                done = append_elements(decoder, frame, &token);
            }
            if (!done) {
                return false;
            }
        }
    }
    return true;
}

/* -- step 3: singular fields ----------------------------------------------- */

static bool
is_oneof(const ProtobufCFieldDescriptor *field)
{
    return (field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0;
}

/* Return a key for the struct member that a field sets. The fields of a oneof share one. */
static unsigned
member_key(const ProtobufCFieldDescriptor *field)
{
    return is_oneof(field) ? field->quantifier_offset : field->offset;
}

/* Order occurrences by struct member, and then by position in the bytes. */
static int
compare_occurrences(const void *left, const void *right)
{
    const struct occurrence *a = left;
    const struct occurrence *b = right;

    if (member_key(a->field) != member_key(b->field)) {
        return member_key(a->field) < member_key(b->field) ? -1 : 1;
    }
    return (a->start > b->start) - (a->start < b->start);
}

/* Sort by insertion, which is fastest for the usual, nearly sorted input. Switch to qsort() before
 * the time becomes quadratic. */
static void
sort_occurrences(struct occurrence *occurrences, size_t n)
{
    size_t n_moves = 0;

    for (size_t i = 1; i < n; i++) {
        struct occurrence next = occurrences[i];
        size_t j = i;

        for (; j > 0 && compare_occurrences(&occurrences[j - 1], &next) > 0;
             j--) {
            occurrences[j] = occurrences[j - 1];
        }
        occurrences[j] = next;
        n_moves += i - j;
        if (n_moves > 8 * n) {
            qsort(occurrences, n, sizeof *occurrences, compare_occurrences);
            return;
        }
    }
}

/* Set the `has_` flag or the oneof's case, if the field has one. */
static void
mark_present(const struct frame *frame, const ProtobufCFieldDescriptor *field)
{
    void *quantifier = member_of(frame, field->quantifier_offset);

    if (is_oneof(field)) {
        *(uint32_t *)quantifier = field->id;
    } else if (field->quantifier_offset != 0) {
        *(protobuf_c_boolean *)quantifier = 1;
    }
}

/* Decode the sorted occurrences from stack[bottom] to the top. */
static bool
decode_singular(struct decoder *decoder, const struct frame *frame,
                size_t bottom)
{
    size_t top = decoder->n_stack;
    size_t last;

    for (size_t first = bottom; first < top; first = last) {
        const ProtobufCFieldDescriptor *field = decoder->stack[first].field;

        for (last = first + 1;
             last < top &&
             member_key(decoder->stack[last].field) == member_key(field);
             last++) {
            /* Another field of the oneof discards all earlier occurrences. */
            if (decoder->stack[last].field != field) {
                field = decoder->stack[last].field;
                first = last;
            }
        }
        if (!decode_value(decoder, frame, first, last,
                          member_of(frame, field->offset))) {
            return false;
        }
        mark_present(frame, field);
    }
    return true;
}

/* Return whether a field is among the sorted occurrences from stack[bottom] to the top. */
static bool
has_occurred(const struct decoder *decoder, size_t bottom,
             const ProtobufCFieldDescriptor *field)
{
    size_t top = decoder->n_stack;

    while (bottom < top) {
        size_t middle = bottom + (top - bottom) / 2;

        if (decoder->stack[middle].field == field) {
            return true;
        }
        if (member_key(decoder->stack[middle].field) < member_key(field)) {
            bottom = middle + 1;
        } else {
            top = middle;
        }
    }
    return false;
}

/* Reject a missing required field, and give a map entry's missing key or value its default. */
static bool
handle_absent(struct decoder *decoder, const struct frame *frame, size_t bottom)
{
    uint32_t end = decoder->stack[frame->last - 1].end;

    for (unsigned i = 0; i < frame->type->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &frame->type->fields[i];

        if (field->label == PROTOBUF_C_LABEL_REQUIRED &&
            field->default_value == NULL &&
            !has_occurred(decoder, bottom, field)) {
            return fail(decoder, frame, field,
                        "required, but missing from the message that ends",
                        end);
        }
        if (frame->is_map_entry && rpcrt__map_is_gap(field, frame->message)) {
            /* No bytes decode to an empty string or message. A number has its default. */
            if (field->type >= PROTOBUF_C_TYPE_STRING &&
                !decode_single(decoder, frame,
                               (struct occurrence){field, end, end},
                               member_of(frame, field->offset))) {
                return false;
            }
            mark_present(frame, field);
        }
    }
    return true;
}

/* -- messages -------------------------------------------------------------- */

static bool
decode_message(struct decoder *decoder, struct frame *frame,
               ProtobufCMessage **ret_message)
{
    size_t bottom = decoder->n_stack;
    size_t n_unknown = 0;
    bool done;

    frame->message = allocate(decoder, 1, frame->type->sizeof_message);
    if (frame->message == NULL) {
        return false;
    }
    rpcrt__member_init_all(frame->type, frame->message);
    done = count_fields(decoder, frame, &n_unknown);
    if (done && frame->has_lists) {
        done = allocate_lists(decoder, frame, n_unknown) &&
               fill_lists(decoder, frame);
    }
    if (done) {
        sort_occurrences(decoder->stack + bottom, decoder->n_stack - bottom);
        done = decode_singular(decoder, frame, bottom) &&
               handle_absent(decoder, frame, bottom);
    }
    decoder->n_stack = bottom;
    if (!done) {
        protobuf_c_message_free_unpacked(frame->message, decoder->allocator);
        return false;
    }
    *ret_message = frame->message;
    return true;
}

static enum rpcrt_code
decode(const ProtobufCMessageDescriptor *type, const uint8_t *bytes,
       size_t size, ProtobufCAllocator *allocator, bool trusted,
       ProtobufCMessage **ret_message, struct rpcrt__error *ret_error)
{
    struct frame frame = {.type = type, .last = 1};
    ProtobufCMessage *message = NULL;
    struct decoder decoder; /* not zeroed as a whole: stack_inline is large */
    bool done;

    if (size > INT32_MAX) {
        return rpcrt__error_set(ret_error, RPCRT_RESOURCE_EXHAUSTED,
                                "%s: %zu bytes, more than protobuf allows",
                                type->name != NULL ? type->name : "message",
                                size);
    }
    decoder.bytes = bytes;
    decoder.allocator = allocator;
    decoder.error = ret_error;
    decoder.trusted = trusted;
    decoder.out_of_memory = false;
    decoder.stack = decoder.stack_inline;
    decoder.stack[0] = (struct occurrence){NULL, 0, (uint32_t)size};
    decoder.n_stack = 1;
    decoder.stack_capacity = STACK_INLINE;
    done = decode_message(&decoder, &frame, &message);
    free_stack(&decoder);
    if (!done && !decoder.out_of_memory) {
        return ret_error->code;
    }
    *ret_message = message;
    return RPCRT_OK;
}

enum rpcrt_code
rpcrt__decode_message(const ProtobufCMessageDescriptor *type,
                      const uint8_t *bytes, size_t size,
                      ProtobufCAllocator *allocator,
                      ProtobufCMessage **ret_message,
                      struct rpcrt__error *ret_error)
{
    return decode(type, bytes, size, allocator, false, ret_message, ret_error);
}

ProtobufCMessage *
rpcrt__decode_trusted(const ProtobufCMessageDescriptor *type,
                      const uint8_t *bytes, size_t size,
                      ProtobufCAllocator *allocator)
{
    ProtobufCMessage *message = NULL;
    struct rpcrt__error ignored;

    (void)decode(type, bytes, size, allocator, true, &message, &ignored);
    return message;
}
