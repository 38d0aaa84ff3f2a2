/*
 * Packing at the sizes where the packer changes its memory, and at its limits.
 * test_plain.c compares the bytes of random messages with protobuf-c's.
 */
#include "support/faulty_alloc.h"
#include "support/sample.pb-c.h"
#include "wire/flow.h"
#include "wire/protobuf/pack.h"
#include "wire/protobuf/pack_arena.h"
#include <rpcrt/pack.h>

#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#define TYPE (&sample__v1__everything__descriptor)
#define N_ROWS 20000

typedef Sample__V1__Everything Everything;
typedef Sample__V1__Inner Inner;

static char letters[40000];

/* Return a string of `size` letters. */
static char *
text_of(size_t size)
{
    if (letters[0] == '\0') {
        for (size_t i = 0; i < sizeof letters - 1; i++) {
            letters[i] = (char)('a' + i * i % 23);
        }
    }
    return letters + sizeof letters - 1 - size;
}

/* Return a message of `n` rows, each of 14 bytes. */
static Everything
rows(size_t n)
{
    static Inner row = SAMPLE__V1__INNER__INIT;
    static Inner *list[N_ROWS];
    Everything message = SAMPLE__V1__EVERYTHING__INIT;

    row.key = text_of(6);
    row.value = 300;
    for (size_t i = 0; i < n; i++) {
        list[i] = &row;
    }
    message.inners = list;
    message.n_inners = n;
    return message;
}

/* Pack in one pass, in two passes and with rpcrt_pack(), and compare with protobuf-c. */
static bool
packs_like_protobuf_c(const ProtobufCMessage *message)
{
    size_t size = protobuf_c_message_get_packed_size(message);
    uint8_t *expected = malloc(size), *bytes = malloc(size);
    struct rpcrt__piece *piece = rpcrt__piece_pack(TYPE, message, size);
    bool equal = expected != NULL && bytes != NULL && piece != NULL &&
                 protobuf_c_message_pack(message, expected) == piece->size &&
                 memcmp(piece->bytes, expected, size) == 0 &&
                 rpcrt_packed_size(message) == size;

    if (equal) {
        rpcrt__pack_checked(message, size, bytes);
        equal = memcmp(bytes, expected, size) == 0 &&
                rpcrt_pack(message, memset(bytes, 0, size)) == size &&
                memcmp(bytes, expected, size) == 0;
    }
    rpcrt__piece_free(piece);
    free(expected);
    free(bytes);
    return equal;
}

Test(pack, varints_of_every_length)
{
    Everything message = SAMPLE__V1__EVERYTHING__INIT;

    message.wide = &message.i64;
    message.n_wide = 1;
    for (unsigned i = 0; i < 64 * 3; i++) {
        const uint64_t values[] = {UINT64_C(1) << i / 3, UINT64_MAX >> i / 3,
                                   UINT64_C(0x9e3779b97f4a7c15) >> i / 3};

        message.u64 = values[i % 3];
        message.i64 = message.s64 = (int64_t)message.u64;
        message.u32 = (uint32_t)message.u64;
        message.i32 = message.s32 = (int32_t)message.u32;
        cr_assert(packs_like_protobuf_c(&message.base), "%u", i);
    }
}

/* The packer chooses its loop by the previous numbers, so let their sizes change within a list. */
Test(pack, lists_whose_varints_change_their_length)
{
    static int64_t wide[3000];
    Everything message = SAMPLE__V1__EVERYTHING__INIT;

    message.wide = wide;
    message.n_wide = sizeof wide / sizeof wide[0];
    for (unsigned bits = 1; bits <= 64; bits++) {
        for (size_t i = 0; i < message.n_wide; i++) {
            const size_t widths[] = {bits, 7, i % 64 + 1, 14, 64};

            wide[i] = (int64_t)(UINT64_C(0x9e3779b97f4a7c15) * i >>
                                (64 - widths[i / 100 % 5]));
        }
        cr_assert(packs_like_protobuf_c(&message.base), "%u", bits);
    }
}

/* Runs of every size, so that scratch memory ends in every kind of value. */
Test(pack, strings_and_arrays_of_every_size)
{
    static int32_t numbers[1200];
    static uint32_t quads[1200];
    Everything message = rows(250);
    char *names[70];
    ProtobufCMessageUnknownField unknown = {.tag = 99};

    message.names = names;
    message.numbers = message.loose = numbers;
    message.quads = quads;
    message.base.unknown_fields = &unknown;
    message.base.n_unknown_fields = 1;
    for (size_t size = 0; size < 1200; size += size < 600 ? 1 : 37) {
        numbers[size] = (int32_t)(size * size) - 900;
        quads[size] = (uint32_t)size;
        message.n_names = size % 8 == 0 ? 70 : 2;
        for (size_t i = 0; i < message.n_names; i++) {
            names[i] = text_of(size + i % 2);
        }
        message.name = text_of(size);
        message.data = (ProtobufCBinaryData){size, (uint8_t *)message.name};
        unknown.data = message.data.data;
        unknown.len = size;
        message.n_numbers = message.n_quads = size;
        message.n_loose = size / 8;
        cr_assert(packs_like_protobuf_c(&message.base), "%zu", size);
    }
}

Test(pack, more_long_runs_than_a_chunk_can_note)
{
    static char *names[2000];
    Everything message = rows(N_ROWS);

    for (size_t i = 0; i < 2000; i++) {
        names[i] = text_of(513 + i % 5);
    }
    message.names = names;
    message.n_names = 2000;
    cr_expect(packs_like_protobuf_c(&message.base));
}

Test(pack, invalid_utf8_is_found_at_every_place)
{
    static const size_t sizes[] = {1, 2, 3, 4, 7, 8, 16, 17, 33, 512, 513};
    Everything message = SAMPLE__V1__EVERYTHING__INIT;
    uint8_t bytes[600];

    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        message.name = text_of(sizes[i]);
        for (size_t at = 0; at < sizes[i]; at++) {
            message.name[at] = '\xff';
            cr_assert_null(rpcrt__piece_pack(TYPE, &message.base, SIZE_MAX));
            /* rpcrt_pack() checks nothing. */
            cr_assert_eq(
                bytes[rpcrt_pack(&message.base, bytes) - sizes[i] + at], 0xff);
            message.name[at] = 'a';
        }
    }
}

Test(pack, the_arena_pays_for_the_exact_size)
{
    for (size_t n = 300; n <= N_ROWS; n *= 4) {
        Everything message = rows(n);
        struct rpcrt__arena arena;
        size_t size = 0;

        rpcrt__arena_init(&arena, 14 * n + 100);
        cr_expect_not_null(rpcrt__pack(
            TYPE, &message.base, &rpcrt__no_dead_stack, 7, &arena, &size));
        cr_expect_eq(size, 14 * n);
        rpcrt__arena_fini(&arena);
    }
}

Test(pack, an_oversized_message_is_given_up_early)
{
    Everything message = rows(N_ROWS);

    faulty_alloc_install();
    cr_expect_null(rpcrt__piece_pack(TYPE, &message.base, 10000));
    /* Sizes that add up to 0 must not slip through. */
    message = rows(0);
    message.data = (ProtobufCBinaryData){SIZE_MAX - 8, (uint8_t *)letters};
    cr_expect_null(rpcrt__piece_pack(TYPE, &message.base, SIZE_MAX));
    cr_expect_eq(faulty_alloc_count(), 1);
    cr_expect_eq(faulty_alloc_live(), 0);
    faulty_alloc_remove();
}

Test(pack, rpcrt_pack_works_without_memory)
{
    static uint8_t expected[14 * 6000], bytes[sizeof expected];
    Everything message = rows(6000);

    (void)protobuf_c_message_pack(&message.base, expected);
    for (size_t n = 0; n < 4; n++) {
        memset(bytes, 0, sizeof bytes);
        faulty_alloc_install();
        faulty_alloc_fail_from(n);
        cr_expect_eq(rpcrt_pack(&message.base, bytes), sizeof bytes);
        cr_expect_eq(memcmp(bytes, expected, sizeof bytes), 0);
        cr_expect_eq(faulty_alloc_live(), 0);
        faulty_alloc_remove();
    }
}

/* A program may hold generated code twice, or a type that was made at run time. */
Test(pack, a_field_may_hold_a_second_descriptor_of_its_type)
{
    ProtobufCMessageDescriptor twin = sample__v1__inner__descriptor;
    ProtobufCFieldDescriptor *fields = calloc(twin.n_fields, sizeof *fields);
    Everything message = SAMPLE__V1__EVERYTHING__INIT;
    Inner inner = SAMPLE__V1__INNER__INIT;
    uint8_t bytes[5];

    cr_assert_not_null(fields);
    twin.fields = memcpy(fields, twin.fields, twin.n_fields * sizeof *fields);
    inner.base.descriptor = &twin;
    inner.value = 1;
    message.inner = &inner;
    cr_assert_eq(rpcrt_pack(&message.base, bytes), 5);
    cr_expect_arr_eq(bytes, "\x8a\x01\x02\x10\x01", 5);
    free(fields);
}

Test(pack, a_message_within_itself_is_not_packed)
{
    Sample__V1__Node node = SAMPLE__V1__NODE__INIT;

    node.left = &node;
    cr_expect_null(
        rpcrt__piece_pack(node.base.descriptor, &node.base, SIZE_MAX));
}
