/*
 * Checks the decoder against protobuf-c, and against itself:
 *
 *   - It rejects bytes that protobuf-c accepts only for a known reason.
 *   - A decoded message packs into bytes that both decode to an equal message.
 *   - If an allocation fails, everything else is freed.
 *   - As a field mask, the `names` of an Everything are rejected or applied correctly.
 *
 * fuzz_plain.c compares the fast decoder with the general one.
 *
 * The first byte chooses the message type, and the allocation that fails.
 */
#include "core/arena.h"
#include "support/sample.pb-c.h"
#include "support/sample2.pb-c.h"
#include "wire/protobuf/decode.h"

#include <rpcrt/well_known.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct heap {
    unsigned n_left;
    long n_live;
};

static void *
heap_alloc(void *arg, size_t size)
{
    struct heap *heap = arg;
    void *block = heap->n_left-- > 0 ? malloc(size) : NULL;

    heap->n_live += block != NULL;
    return block;
}

static void
heap_free(void *arg, void *block)
{
    ((struct heap *)arg)->n_live--;
    free(block);
}

static void
check_leaks(const ProtobufCMessageDescriptor *type, const uint8_t *data,
            size_t size, unsigned n_allocations)
{
    struct heap heap = {.n_left = n_allocations};
    ProtobufCAllocator allocator = {heap_alloc, heap_free, &heap};
    ProtobufCMessage *message = NULL;
    struct rpcrt__error error;

    if (rpcrt__decode_message(type, data, size, &allocator, &message, &error) ==
        RPCRT_OK) {
        protobuf_c_message_free_unpacked(message, &allocator);
    }
    if (heap.n_live != 0) {
        abort();
    }
}

/* Return whether an error is one that protobuf-c doesn't detect. */
static bool
is_stricter(const struct rpcrt__error *error)
{
    static const char *const reasons[] = {
        ": invalid UTF-8 at ",
        ": zero byte in a string at ",
        ": bad tag at ",
        ".flag: wrong wire type ",
        ".flag_choice: wrong wire type ",
        ".flags: wrong wire type ",
        ": messages nested deeper than",
    };

    for (size_t i = 0; i < sizeof reasons / sizeof reasons[0]; i++) {
        if (strstr(error->text, reasons[i]) != NULL) {
            return true;
        }
    }
    return false;
}

static ProtobufCBinaryData
pack(const ProtobufCMessage *message, struct rpcrt__arena *arena)
{
    size_t size = protobuf_c_message_get_packed_size(message);
    uint8_t *bytes = rpcrt__arena_alloc(arena, size);

    if (bytes == NULL || protobuf_c_message_pack(message, bytes) != size) {
        abort();
    }
    return (ProtobufCBinaryData){size, bytes};
}

static void
expect_packs_to(const ProtobufCMessage *message, ProtobufCBinaryData expected,
                struct rpcrt__arena *arena)
{
    ProtobufCBinaryData bytes = pack(message, arena);

    if (bytes.len != expected.len ||
        memcmp(bytes.data, expected.data, bytes.len) != 0) {
        abort();
    }
}

/* Packed bytes have each singular field once, so protobuf-c reads them correctly unless they have
 * a group. */
static void
check_round_trip(const ProtobufCMessage *message, struct rpcrt__arena *arena)
{
    const ProtobufCMessageDescriptor *type = message->descriptor;
    ProtobufCBinaryData bytes = pack(message, arena);
    ProtobufCMessage *again = NULL;
    struct rpcrt__error error;

    if (rpcrt__decode_message(type, bytes.data, bytes.len, &arena->allocator,
                              &again, &error) != RPCRT_OK ||
        again == NULL) {
        abort();
    }
    expect_packs_to(again, bytes, arena);
    again = protobuf_c_message_unpack(type, &arena->allocator, bytes.len,
                                      bytes.data);
    if (again != NULL) {
        expect_packs_to(again, bytes, arena);
    }
}

/* Apply a message's `names`, if any, as a mask, first to an empty message. */
static void
check_mask(const Sample__V1__Everything *message, struct rpcrt__arena *arena)
{
    const Sample__V1__Everything empty = SAMPLE__V1__EVERYTHING__INIT;
    const Google__Protobuf__FieldMask names = {.n_paths = message->n_names,
                                               .paths = message->names};
    const Google__Protobuf__FieldMask *mask = names.n_paths > 0 ? &names : NULL;
    enum rpcrt_code expected = rpcrt_mask_check(mask, empty.base.descriptor);
    struct rpcrt_builder *b = rpcrt_builder_new();
    Sample__V1__Everything to = empty;
    ProtobufCBinaryData once;

    if (rpcrt_mask_apply(b, mask, &message->base, &to.base) != expected) {
        abort();
    }
    once = pack(&to.base, arena);
    /* Clearing the masked fields and copying them again must change nothing. */
    if (rpcrt_mask_apply(b, mask, &empty.base, &to.base) != expected ||
        rpcrt_mask_apply(b, mask, &message->base, &to.base) != expected ||
        (expected != RPCRT_OK && once.len > 0)) {
        abort();
    }
    expect_packs_to(&to.base, once, arena);
    rpcrt_builder_free(b);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const ProtobufCMessageDescriptor *const types[] = {
        &sample__v1__everything__descriptor, &sample__v1__node__descriptor,
        &sample__v1__empty__descriptor,      &sample__v2__old__descriptor,
        &sample__v2__wide__descriptor,
    };
    const size_t n_types = sizeof types / sizeof types[0];
    const ProtobufCMessageDescriptor *type;
    ProtobufCMessage *message = NULL;
    struct rpcrt__error error;
    struct rpcrt__arena arena;

    if (size == 0) {
        return 0;
    }
    type = types[data[0] % n_types];
    check_leaks(type, data + 1, size - 1, (unsigned)(data[0] / n_types));
    rpcrt__arena_init(&arena, (size_t)1 << 30);
    if (rpcrt__decode_message(type, data + 1, size - 1, &arena.allocator,
                              &message, &error) == RPCRT_OK) {
        check_round_trip(message, &arena);
        if (type == &sample__v1__everything__descriptor) {
            check_mask((const void *)message, &arena);
        }
    } else if (!is_stricter(&error) &&
               protobuf_c_message_unpack(type, &arena.allocator, size - 1,
                                         data + 1) != NULL) {
        abort();
    }
    rpcrt__arena_fini(&arena);
    return 0;
}
