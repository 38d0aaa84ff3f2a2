/*
 * Each difference is told by the claim that does not hold.
 */
#include "support/plain.h"

#include "core/member.h"
#include "wire/protobuf/decode.h"
#include "wire/protobuf/decode_planned.h"
#include "wire/flow.h"
#include "wire/protobuf/in_place.h"
#include "wire/protobuf/pack.h"
#include "wire/protobuf/pack_arena.h"
#include "wire/protobuf/packable.h"
#include "wire/protobuf/unpack.h"

#include <math.h>
#include <rpcrt/pack.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#define ARENA_SIZE_MAX ((size_t)1 << 26)

/* -- whether two messages are the same ------------------------------------- */

static bool is_same(const ProtobufCMessage *a, const ProtobufCMessage *b);

static bool
is_same_pointer(const ProtobufCFieldDescriptor *field, const void *a,
                const void *b)
{
    if (a == NULL || b == NULL || a == field->default_value ||
        b == field->default_value) {
        return a == b;
    }
    return field->type == PROTOBUF_C_TYPE_STRING ? strcmp(a, b) == 0
                                                 : is_same(a, b);
}

static bool
is_same_value(const ProtobufCFieldDescriptor *field, const void *a,
              const void *b)
{
    const ProtobufCBinaryData *bytes_a = a;
    const ProtobufCBinaryData *bytes_b = b;

    switch (field->type) {
    case PROTOBUF_C_TYPE_MESSAGE:
    case PROTOBUF_C_TYPE_STRING:
        return is_same_pointer(field, *(const void *const *)a,
                               *(const void *const *)b);
    case PROTOBUF_C_TYPE_BYTES:
        return bytes_a->len == bytes_b->len &&
               (bytes_a->data == NULL) == (bytes_b->data == NULL) &&
               (bytes_a->len == 0 ||
                memcmp(bytes_a->data, bytes_b->data, bytes_a->len) == 0);
    default:
        return memcmp(a, b, rpcrt__element_size(field->type)) == 0;
    }
}

static bool
is_same_list(const ProtobufCFieldDescriptor *field, const void *a,
             const void *b, size_t n)
{
    const char *list_a = *(const char *const *)a;
    const char *list_b = *(const char *const *)b;
    size_t size = rpcrt__element_size(field->type);

    if (n == 0) {
        return list_a == list_b;
    }
    for (size_t i = 0; i < n; i++) {
        if (!is_same_value(field, list_a + i * size, list_b + i * size)) {
            return false;
        }
    }
    return true;
}

static bool
is_same_field(const ProtobufCFieldDescriptor *field, const char *a,
              const char *b)
{
    const void *n_a = a + field->quantifier_offset;
    const void *n_b = b + field->quantifier_offset;

    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        return *(const size_t *)n_a == *(const size_t *)n_b &&
               is_same_list(field, a + field->offset, b + field->offset,
                            *(const size_t *)n_a);
    }
    if (field->quantifier_offset != 0 &&
        *(const uint32_t *)n_a != *(const uint32_t *)n_b) {
        return false; /* a flag, or the number of a oneof's field */
    }
    return ((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0 &&
            *(const uint32_t *)n_a != field->id) ||
           is_same_value(field, a + field->offset, b + field->offset);
}

static bool
is_same_unknown(const ProtobufCMessageUnknownField *a,
                const ProtobufCMessageUnknownField *b)
{
    return a->tag == b->tag && a->wire_type == b->wire_type &&
           a->len == b->len && memcmp(a->data, b->data, a->len) == 0;
}

static bool
is_same(const ProtobufCMessage *a, const ProtobufCMessage *b)
{
    bool same = a->descriptor == b->descriptor &&
                a->n_unknown_fields == b->n_unknown_fields;

    for (unsigned i = 0; same && i < a->n_unknown_fields; i++) {
        same = is_same_unknown(&a->unknown_fields[i], &b->unknown_fields[i]);
    }
    for (unsigned i = 0; same && i < a->descriptor->n_fields; i++) {
        same = is_same_field(&a->descriptor->fields[i], (const char *)a,
                             (const char *)b);
    }
    return same;
}

/* -- the two decoders ------------------------------------------------------ */

/* An allocator whose allocation number `fail_at` fails. They are counted from 1. */
struct heap {
    size_t fail_at;
    size_t n_calls;
    size_t n_live;
};

static void *
heap_alloc(void *arg, size_t size)
{
    struct heap *heap = arg;
    void *block = ++heap->n_calls != heap->fail_at ? malloc(size) : NULL;

    heap->n_live += block != NULL;
    /* Freeing a member that the decoder hasn't set then crashes. */
    return block != NULL ? memset(block, 0xa5, size) : NULL;
}

static void
heap_free(void *arg, void *block)
{
    ((struct heap *)arg)->n_live--;
    free(block);
}

ProtobufCMessage *
plain_decode_fast([[maybe_unused]] const ProtobufCMessageDescriptor *type,
                  [[maybe_unused]] const uint8_t *bytes,
                  [[maybe_unused]] size_t size,
                  [[maybe_unused]] ProtobufCAllocator *allocator)
{
#if RPCRT__HAS_TAIL_CALLS
    struct decoder decoder = {.start = bytes,
                              .end = bytes + size,
                              .allocator = allocator,
                              .depth_max = RPCRT_MESSAGE_DEPTH_MAX};

    rpcrt__decoder_find_cursor(&decoder);
    return rpcrt__decode_planned(&decoder, type, rpcrt__arena_of(allocator));
#else
    return NULL;
#endif
}

static bool
packs_alike(const ProtobufCMessage *a, const ProtobufCMessage *b)
{
    size_t size = rpcrt_packed_size(a);
    uint8_t *bytes = malloc(2 * size + 1);
    bool same = bytes == NULL ||
                (rpcrt_packed_size(b) == size && rpcrt_pack(a, bytes) == size &&
                 rpcrt_pack(b, bytes + size) == size &&
                 memcmp(bytes, bytes + size, size) == 0);

    free(bytes);
    return same;
}

/* A program's own allocator gets the general decoder. `expected` and `expected_error` are those of
 * an arena. */
static const char *
compare_with_general(const ProtobufCMessageDescriptor *type,
                     const uint8_t *bytes, size_t size,
                     const ProtobufCMessage *expected,
                     const struct rpcrt__error *expected_error)
{
    struct heap heap = {};
    ProtobufCAllocator allocator = {heap_alloc, heap_free, &heap};
    ProtobufCMessage *message = NULL;
    struct rpcrt__error error;
    bool same;

    if (rpcrt__decode_message(type, bytes, size, &allocator, &message,
                              &error) != RPCRT_OK) {
        same = expected == NULL && error.code == expected_error->code &&
               strcmp(error.text, expected_error->text) == 0;
    } else {
        same = message == NULL ||
               (expected != NULL && is_same(message, expected) &&
                packs_alike(message, expected));
    }
    protobuf_c_message_free_unpacked(message, &allocator);
    if (heap.n_live != 0) {
        return "the general decoder leaks nothing";
    }
    return same ? NULL : "both decoders give the same message or error";
}

/* Run the fast decoder on a heap, and then again with some allocations failing: all of the first
 * ones, and ever fewer after those. */
static const char *
find_fast_leak(const ProtobufCMessageDescriptor *type, const uint8_t *bytes,
               size_t size)
{
    for (size_t fail_at = 0, n_calls = 0; fail_at <= n_calls;
         fail_at += 1 + fail_at / 16 * (1 + size % 16)) {
        struct heap heap = {.fail_at = fail_at};
        ProtobufCAllocator allocator = {heap_alloc, heap_free, &heap};
        ProtobufCMessage *message =
            plain_decode_fast(type, bytes, size, &allocator);

        protobuf_c_message_free_unpacked(message, &allocator);
        if (heap.n_live != 0) {
            return "the fast decoder leaks nothing";
        }
        if (fail_at == 0) {
            n_calls = heap.n_calls;
        } else if (message != NULL) {
            return "the fast decoder notices a failed allocation";
        }
    }
    return NULL;
}

/* -- unpacking ------------------------------------------------------------- */

/* Decode with malloc(). `expected` is NULL if
 * the bytes are invalid, and then `expected_error` says why. */
static const char *
compare_on_heap(const ProtobufCMessageDescriptor *type, const uint8_t *bytes,
                size_t size, const ProtobufCMessage *expected,
                const struct rpcrt__error *expected_error)
{
    ProtobufCMessage *message = NULL;
    struct rpcrt__error error;
    bool same;

    if (rpcrt__decode_message(type, bytes, size, NULL, &message, &error) !=
        RPCRT_OK) {
        same =
            expected == NULL && strcmp(error.text, expected_error->text) == 0;
    } else {
        same =
            message == NULL || (expected != NULL && is_same(message, expected));
    }
    protobuf_c_message_free_unpacked(message, NULL);
    return same ? NULL : "the allocator changes neither message nor error";
}

/* Unpack into an arena whose block is nearly full, so that it may end within the message. */
static const char *
compare_unpacked(const ProtobufCMessageDescriptor *type, const uint8_t *bytes,
                 size_t size, const ProtobufCMessage *expected)
{
    struct rpcrt__arena arena;
    const ProtobufCMessage *message;
    const char *difference = NULL;
    struct rpcrt__arena_mark before;

    rpcrt__arena_init(&arena, ARENA_SIZE_MAX);
    (void)rpcrt__arena_alloc(&arena, size < 3500 ? 3500 - size : 16);
    before = rpcrt__arena_mark(&arena);
    message = rpcrt__try_unpack(type, bytes, size, &arena);
    if (message == NULL && expected != NULL) {
        difference = "a valid message is unpacked";
    } else if (message == NULL) {
        struct rpcrt__arena_mark after = rpcrt__arena_mark(&arena);

        if (after.first != before.first || after.second != before.second ||
            after.at != before.at) {
            difference = "a failure leaves the arena as it was";
        }
    } else if (expected == NULL) {
        difference = "an invalid message isn't unpacked";
    } else if (!is_same(message, expected)) {
        difference = "the arena's state doesn't change the message";
    }
    rpcrt__arena_fini(&arena);
    return difference;
}

/* -- what a message has anywhere ------------------------------------------- */

/* Unknown fields are not usual. */
static bool
has_unknown(const ProtobufCMessage *message)
{
    return message->n_unknown_fields > 0;
}

/* protobuf-c does not send -0.0 where the field tells no presence. */
static bool
has_negative_zero(const ProtobufCMessage *message)
{
    bool found = false;

    for (unsigned i = 0; !found && i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        const void *value = (const char *)message + field->offset;

        found =
            field->label == PROTOBUF_C_LABEL_NONE &&
            ((field->type == PROTOBUF_C_TYPE_DOUBLE &&
              *(const double *)value == 0 && signbit(*(const double *)value)) ||
             (field->type == PROTOBUF_C_TYPE_FLOAT &&
              *(const float *)value == 0 && signbit(*(const float *)value)));
    }
    return found;
}

/* protobuf-c does not send an `optional` value without its case. */
static bool
has_assigned(const ProtobufCMessage *message)
{
    bool found = false;

    for (unsigned i = 0; !found && i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        const void *which = (const char *)message + field->quantifier_offset;

        found = (field->flags & RPCRT_FIELD_SET_BY_VALUE) != 0 &&
                *(const uint32_t *)which == 0 &&
                rpcrt__member_count(field, message) > 0;
    }
    return found;
}

static bool
holds(const ProtobufCMessage *message, bool (*has)(const ProtobufCMessage *))
{
    bool found = has(message);

    for (unsigned i = 0; !found && i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        size_t n = field->type == PROTOBUF_C_TYPE_MESSAGE
                       ? rpcrt__member_count(field, message)
                       : 0;

        for (size_t j = 0; !found && j < n; j++) {
            found = holds(*(const ProtobufCMessage *const *)rpcrt__member_at(
                              field, message, j),
                          has);
        }
    }
    return found;
}

/* -- packing --------------------------------------------------------------- */

static const char *
compare_with_protobuf_c(const ProtobufCMessage *message, const uint8_t *bytes,
                        size_t size)
{
    uint8_t *expected = malloc(protobuf_c_message_get_packed_size(message) + 1);
    const char *difference = NULL;

    if (expected != NULL &&
        (protobuf_c_message_pack(message, expected) != size ||
         memcmp(bytes, expected, size) != 0)) {
        difference = "what was checked is packed as protobuf-c does it";
    }
    free(expected);
    return difference;
}

/* Pack in one pass as streams do, with a limit. Giving up is no difference. */
static const char *
compare_in_piece(const ProtobufCMessageDescriptor *type,
                 const ProtobufCMessage *message, const uint8_t *expected,
                 size_t size, size_t size_max, bool *ret_packed)
{
    struct rpcrt__piece *piece = rpcrt__piece_pack(type, message, size_max);
    const char *difference = NULL;

    *ret_packed = piece != NULL;
    if (piece == NULL) {
        return NULL;
    }
    if (expected == NULL) {
        difference = "what can't be packed is not";
    } else if (piece->size > size_max) {
        difference = "the limit holds";
    } else if (piece->size != size ||
               memcmp(piece->bytes, expected, size) != 0) {
        difference = "both ways lead to the same bytes";
    }
    rpcrt__piece_free(piece);
    return difference;
}

/* Pack as calls do, behind seven bytes, into an arena that has a block or none
 * yet, and go on using that. */
static const char *
compare_in_arena(const ProtobufCMessageDescriptor *type,
                 const ProtobufCMessage *message, const uint8_t *expected,
                 size_t size, bool used)
{
    struct rpcrt__arena arena;
    const char *difference = NULL;
    size_t told_size = 0;
    uint8_t *at;
    void *next;

    rpcrt__arena_init(&arena, ARENA_SIZE_MAX);
    if (used) {
        (void)rpcrt__arena_alloc(&arena, 2000);
    }
    at = rpcrt__pack(type, message, &rpcrt__no_dead_stack, 7, &arena,
                     &told_size);
    if (at != NULL) {
        memset(at, 0, 7);
        next = rpcrt__arena_alloc(&arena, 2000);
        if (next != NULL) {
            memset(next, 0xa5, 2000);
        }
        if (expected == NULL) {
            difference = "what can't be packed is not, in an arena";
        } else if (told_size != size || memcmp(at + 7, expected, size) != 0) {
            difference = "both ways lead to the same bytes, in an arena";
        }
    }
    rpcrt__arena_fini(&arena);
    return difference;
}

/* Check that packed bytes decode as protobuf-c decodes them. They have each singular field once,
 * so protobuf-c reads them correctly. */
static bool
is_unpacked(const ProtobufCMessageDescriptor *type, const uint8_t *bytes,
            size_t size)
{
    struct rpcrt__arena arena;
    const ProtobufCMessage *message;
    const ProtobufCMessage *expected;
    bool same;

    rpcrt__arena_init(&arena, 2 * ARENA_SIZE_MAX);
    message = rpcrt__try_unpack(type, bytes, size, &arena);
    expected = protobuf_c_message_unpack(type, &arena.allocator, size, bytes);
    same = message != NULL && expected != NULL && is_same(message, expected);
    rpcrt__arena_fini(&arena);
    return same;
}

static const char *
compare_packed(const ProtobufCMessageDescriptor *type,
               const ProtobufCMessage *message, bool usual)
{
    struct rpcrt__error error;
    uint8_t *expected = NULL;
    size_t size = 0;
    const char *difference = NULL;
    bool packed = false;

    if (rpcrt__packable_check(type, message, "", &error) == RPCRT_OK) {
        size = rpcrt__packed_size(message);
        expected = malloc(size > 0 ? size : 1);
        if (expected == NULL) {
            return NULL;
        }
        rpcrt__pack_checked(message, size, expected);
        if (!holds(message, has_negative_zero) &&
            !holds(message, has_assigned)) {
            difference = compare_with_protobuf_c(message, expected, size);
        }
    }
    for (size_t size_max = size - (size > 0);
         difference == NULL && size_max <= size; size_max++) {
        difference =
            compare_in_piece(type, message, expected, size, size_max, &packed);
    }
    for (int used = 0; difference == NULL && used < 2; used++) {
        difference = compare_in_arena(type, message, expected, size, used != 0);
    }
    if (difference == NULL && usual && !packed) {
        difference = "the usual is packed in one pass";
    } else if (difference == NULL && usual &&
               !is_unpacked(type, expected, size)) {
        difference = "packed bytes decode as with protobuf-c";
    }
    free(expected);
    return difference;
}

/* Pack with about 4 KiB of unknown fields added. They are written first, so the packer's
 * stack memory runs out somewhere in the message; `seed` chooses where. */
static const char *
compare_padded(const ProtobufCMessageDescriptor *type,
               ProtobufCMessage *message, size_t seed)
{
    static uint8_t filler[512];
    ProtobufCMessageUnknownField padding[8];
    const ProtobufCMessage before = *message;
    const char *difference;

    for (size_t i = 0; i < 8; i++) {
        padding[i] = (ProtobufCMessageUnknownField){
            .tag = 1,
            .len = sizeof filler - (i == 0 ? seed % sizeof filler : 0),
            .data = filler};
    }
    message->n_unknown_fields = 8;
    message->unknown_fields = padding;
    difference = compare_packed(type, message, false);
    *message = before;
    return difference;
}

/* -- messages of careless programs ----------------------------------------- */

static void
bend_list(const ProtobufCFieldDescriptor *field, void *list, size_t *n,
          unsigned how)
{
    void **values = *(void **)list;

    if (*n == 0) {
        *n = how % 2; /* elements that are not there */
    } else if (how % 4 == 0) {
        *(void **)list = NULL;
    } else if (field->type >= PROTOBUF_C_TYPE_STRING) {
        values[field->type == PROTOBUF_C_TYPE_BYTES ? 1 : 0] = NULL;
    }
}

static void
bend_message(ProtobufCMessage *message, unsigned bend)
{
    unsigned n_fields = message->descriptor->n_fields;
    unsigned how = bend / (n_fields + 1);
    const ProtobufCFieldDescriptor *field;
    void *quantifier;
    void *value;

    if (bend % (n_fields + 1) == n_fields) {
        message->descriptor = how % 2 == 0 ? NULL : message->descriptor;
        return;
    }
    field = &message->descriptor->fields[bend % (n_fields + 1)];
    quantifier = (char *)message + field->quantifier_offset;
    value = (char *)message + field->offset;
    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        bend_list(field, value, quantifier, how);
    } else if ((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0) {
        *(uint32_t *)quantifier = 0;
    } else if (field->quantifier_offset != 0 && how % 2 == 0) {
        *(protobuf_c_boolean *)quantifier ^= 1;
    } else if (field->type == PROTOBUF_C_TYPE_BYTES) {
        ((ProtobufCBinaryData *)value)->data = NULL;
    } else if (field->type == PROTOBUF_C_TYPE_MESSAGE &&
               *(ProtobufCMessage **)value != NULL && how % 2 == 0) {
        bend_message(*(ProtobufCMessage **)value, how / 2);
    } else if (field->type >= PROTOBUF_C_TYPE_STRING) {
        *(void **)value = NULL;
    }
}

/* Decode into `arena`, and compare with the other ways to unpack. *ret_message is NULL if the bytes
 * are invalid or the message doesn't fit. */
static const char *
unpack_every_way(const ProtobufCMessageDescriptor *type, const uint8_t *bytes,
                 size_t size, struct rpcrt__arena *arena,
                 ProtobufCMessage **ret_message)
{
    struct rpcrt__error error;
    const char *difference;

    *ret_message = NULL;
    if (rpcrt__unpack(type, bytes, size, arena, ret_message, &error) ==
            RPCRT_OK &&
        *ret_message == NULL) {
        return NULL;
    }
    difference = compare_with_general(type, bytes, size, *ret_message, &error);
    if (difference == NULL) {
        difference = compare_on_heap(type, bytes, size, *ret_message, &error);
    }
    if (difference == NULL) {
        difference = find_fast_leak(type, bytes, size);
    }
    return difference != NULL
               ? difference
               : compare_unpacked(type, bytes, size, *ret_message);
}

const char *
plain_unpack_difference(const ProtobufCMessageDescriptor *type,
                        const uint8_t *bytes, size_t size)
{
    struct rpcrt__arena arena;
    ProtobufCMessage *message;
    const char *difference;

    if (rpcrt__find_large_bytes(type, bytes, size) > size) {
        return "a large value is looked for within the input";
    }
    rpcrt__arena_init(&arena, ARENA_SIZE_MAX);
    difference = unpack_every_way(type, bytes, size, &arena, &message);
    rpcrt__arena_fini(&arena);
    return difference;
}

const char *
plain_difference(const ProtobufCMessageDescriptor *type, const uint8_t *bytes,
                 size_t size, unsigned bend)
{
    struct rpcrt__arena arena;
    ProtobufCMessage *message;
    const char *difference;

    rpcrt__arena_init(&arena, ARENA_SIZE_MAX);
    difference = unpack_every_way(type, bytes, size, &arena, &message);
    if (difference == NULL && message != NULL) {
        difference =
            compare_packed(type, message, !holds(message, has_unknown));
    }
    if (difference == NULL && message != NULL) {
        difference = compare_padded(type, message, bend * size / 256);
    }
    if (difference == NULL && message != NULL) {
        bend_message(message, bend);
        difference = compare_packed(type, message, false);
    }
    rpcrt__arena_fini(&arena);
    return difference;
}
