#include "wire/protobuf/decoder.h"

#include "core/alloc.h"
#include "core/stack.h"
#include "core/utf8.h"
#include "wire/protobuf/decode.h"

#include <stdlib.h>
#include <string.h>

/* -- memory ---------------------------------------------------------------- */

void *
rpcrt__decoder_allocate(struct decoder *decoder, size_t size)
{
    ProtobufCAllocator *allocator = decoder->allocator;
    void *memory = allocator != NULL
                       ? allocator->alloc(allocator->allocator_data, size)
                       : malloc(size);

    decoder->out_of_memory = memory == NULL;
    rpcrt__decoder_find_cursor(decoder);
    return memory;
}

void
rpcrt__decoder_free(struct decoder *decoder, void *memory)
{
    ProtobufCAllocator *allocator = decoder->allocator;

    if (allocator == NULL) {
        free(memory);
    } else if (memory != NULL) {
        allocator->free(allocator->allocator_data, memory);
    }
}

void
rpcrt__decoder_free_stack(struct decoder *decoder)
{
    if (decoder->capacity > STACK_HEAP_MAX) {
        rpcrt__decoder_free(decoder, decoder->stack);
    } else if (decoder->capacity > STACK_INLINE) {
        rpcrt__free(decoder->stack);
    }
}

/* The capacity can't overflow, because each entry needs at least two bytes of
 * input. */
bool
rpcrt__decoder_grow_stack(struct decoder *decoder)
{
    uint32_t capacity = 2 * decoder->capacity;
    struct occurrence *larger = NULL;
    size_t size;

    if (!__builtin_mul_overflow(capacity, sizeof *larger, &size)) {
        larger = capacity <= STACK_HEAP_MAX
                     ? rpcrt__alloc(size)
                     : rpcrt__decoder_allocate(decoder, size);
    }
    if (larger == NULL) {
        decoder->out_of_memory = true;
        return false;
    }
    memcpy(larger, decoder->stack, decoder->top * sizeof *larger);
    rpcrt__decoder_free_stack(decoder);
    decoder->stack = larger;
    decoder->capacity = capacity;
    return true;
}

bool
rpcrt__decoder_ask_stack(struct decoder *decoder, unsigned depth)
{
    /* For one more message, and then an allocator, an error message or a signal handler. */
    const size_t margin = 16 << 10;

    if (decoder->asks_stack) {
        size_t room = rpcrt__stack_room();

        decoder->asks_stack = room != RPCRT__STACK_UNKNOWN
                                  ? room >= margin
                                  : depth < RPCRT_MESSAGE_DEPTH_MAX;
    }
    return decoder->asks_stack;
}

/* -- errors ---------------------------------------------------------------- */

/* Set the error "TYPE.FIELD: WHAT at byte OFFSET" and append `suffix`. `field` may be NULL. */
static void
set_error(struct decoder *decoder, enum rpcrt_code code,
          const struct frame *frame, const ProtobufCFieldDescriptor *field,
          const char *what, ptrdiff_t offset, const char *suffix)
{
    /* optimize_for = CODE_SIZE leaves all names NULL. */
    bool named = field != NULL && field->name != NULL;

    (void)rpcrt__error_set(decoder->error, code, "%s%s%s: %s at byte %zu%s",
                           frame->type->name != NULL ? frame->type->name
                                                     : "message",
                           named ? "." : "", named ? field->name : "", what,
                           (size_t)offset, suffix);
}

void
rpcrt__reject(struct decoder *decoder, const struct frame *frame,
              const ProtobufCFieldDescriptor *field, const char *what,
              const uint8_t *at)
{
    set_error(decoder, RPCRT_INVALID_ARGUMENT, frame, field, what,
              at - decoder->start, "");
}

void
rpcrt__reject_depth(struct decoder *decoder, const struct frame *frame,
                    const ProtobufCFieldDescriptor *field, const uint8_t *at)
{
    const char *what = decoder->trusted && field != NULL
                           ? "messages nested too deeply for the stack"
                           : RPCRT__TOO_DEEP;

    set_error(decoder, RPCRT_RESOURCE_EXHAUSTED, frame, field, what,
              at - decoder->start, "");
}

void
rpcrt__reject_wire_type(struct decoder *decoder, const struct frame *frame,
                        const ProtobufCFieldDescriptor *field,
                        const uint8_t *at)
{
    set_error(decoder, RPCRT_INVALID_ARGUMENT, frame, field, "wrong wire type",
              at - decoder->start,
              "; made from another version of the .proto?");
}

/* For U+0000, name the plugin option that accepts it, unless the type has no generated code or is
 * one of protobuf's own. */
void
rpcrt__reject_string(struct decoder *decoder, const struct frame *frame,
                     const ProtobufCFieldDescriptor *field, const uint8_t *text,
                     size_t valid)
{
    static const char google[] = "google.protobuf.";
    const char *type = frame->type->name;
    bool is_zero = text[valid] == 0;

    if (!is_zero || frame->type->message_init == NULL || type == NULL ||
        strncmp(type, google, sizeof google - 1) == 0) {
        set_error(decoder, RPCRT_INVALID_ARGUMENT, frame, field,
                  is_zero ? RPCRT__ZERO_BYTE : "invalid UTF-8",
                  (ptrdiff_t)valid, " of the text");
    } else {
        (void)rpcrt__error_set(decoder->error, RPCRT_INVALID_ARGUMENT,
                               "%s.%s: " RPCRT__ZERO_BYTE " at byte %zu of the "
                               "text; to accept it, generate with "
                               "--rpcrt_opt=bytes=%s.%s",
                               type, field->name, valid, type, field->name);
    }
    if (is_zero) {
        decoder->error->cause = RPCRT__CAUSE_ZERO;
    }
}

bool
rpcrt__decoder_replace_zeros(struct decoder *decoder, const struct frame *frame,
                             const ProtobufCFieldDescriptor *field,
                             const uint8_t *text, size_t size,
                             char **ret_string)
{
    size_t length;
    uint8_t *copy;

    if (!decoder->replaces_zeros) {
        return false;
    }
    for (size_t at = 0; at < size; at++) {
        at += rpcrt__utf8_valid_size(text + at, size - at);
        if (at < size && text[at] != 0) {
            rpcrt__reject_string(decoder, frame, field, text, at);
            return false;
        }
    }
    length = rpcrt__utf8_repair(text, size, false, NULL);
    copy =
        length < SIZE_MAX ? rpcrt__decoder_allocate(decoder, length + 1) : NULL;
    if (copy == NULL) {
        decoder->out_of_memory = true;
        return false;
    }
    copy[rpcrt__utf8_repair(text, size, false, copy)] = '\0';
    *ret_string = (char *)copy;
    return true;
}
