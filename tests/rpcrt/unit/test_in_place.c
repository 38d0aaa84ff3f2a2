/*
 * Large `bytes` values stay in the received message, and are aligned all the same.
 */
#include "support/faulty_alloc.h"
#include "support/sample.pb-c.h"
#include "wire/native/flow.h"
#include "wire/protobuf/in_place.h"
#include "wire/protobuf/unpack.h"

#include <criterion/criterion.h>
#include <string.h>

#define TYPE (&sample__v1__everything__descriptor)
#define VALUE_SIZE 20000u
#define HEAD_SIZE 100u

typedef Sample__V1__Everything Everything;

static uint8_t value[VALUE_SIZE];
static alignas(max_align_t) uint8_t wire[VALUE_SIZE + HEAD_SIZE];

/* Pack a name of `length` letters and the large value into `wire`; return the size. */
static uint32_t
pack_after(size_t length)
{
    static char name[] = "abcdefghijklmnopqrstuvwxyz";
    Everything message = SAMPLE__V1__EVERYTHING__INIT;

    for (size_t i = 0; i < VALUE_SIZE; i++) {
        value[i] = (uint8_t)(i * 7);
    }
    message.i64 = 300;
    message.name = name + sizeof name - 1 - length;
    message.data = (ProtobufCBinaryData){VALUE_SIZE, value};
    return (uint32_t)protobuf_c_message_pack(&message.base, wire);
}

/* Unpack a message, check its value, and return whether the value stayed in `bytes`. */
static bool
stays(const uint8_t *bytes, size_t size, struct rpcrt__arena *arena)
{
    ProtobufCMessage *message = NULL;
    struct rpcrt__error error;
    ProtobufCBinaryData data;

    cr_assert_eq(rpcrt__unpack(TYPE, bytes, size, arena, &message, &error),
                 RPCRT_OK);
    cr_assert_not_null(message);
    data = ((Everything *)(void *)message)->data;
    cr_assert_eq(data.len, VALUE_SIZE);
    cr_assert_eq(memcmp(data.data, value, VALUE_SIZE), 0);
    cr_assert_eq((uintptr_t)data.data % alignof(max_align_t), 0);
    return data.data == bytes + size - VALUE_SIZE;
}

Test(in_place, a_value_stays_at_every_offset)
{
    for (size_t length = 0; length <= 16; length++) {
        uint32_t size = pack_after(length);
        struct rpcrt__arena arena;
        uint8_t *bytes;

        rpcrt__arena_init(&arena, 1 << 20);
        bytes = rpcrt__alloc_incoming(&arena, TYPE, size, wire, HEAD_SIZE);
        cr_assert_not_null(bytes);
        cr_expect(stays(memcpy(bytes, wire, size), size, &arena));
        /* Without the head, the value is aligned only by chance. */
        bytes = rpcrt__alloc_incoming(&arena, TYPE, size, NULL, 0);
        cr_assert_not_null(bytes);
        (void)stays(memcpy(bytes, wire, size), size, &arena);
        cr_expect_not(stays(wire, size, &arena), "the arena doesn't own it");
        rpcrt__arena_fini(&arena);
    }
}

Test(in_place, an_array_of_doubles_stays_unless_it_comes_in_two_parts)
{
    enum { N = VALUE_SIZE / sizeof(double) };
    static double reals[N];
    Everything sent = SAMPLE__V1__EVERYTHING__INIT;
    size_t size = 0;

    for (size_t i = 0; i < N; i++) {
        reals[i] = (double)i;
    }
    for (size_t part = 0; part < 2; part++) {
        ProtobufCMessage *message = NULL;
        struct rpcrt__arena arena;
        struct rpcrt__error error;
        const Everything *got;
        uint8_t *bytes;

        /* The second part has the last element. */
        sent.reals = reals + part * (N - 1);
        sent.n_reals = part == 0 ? N - 1 : 1;
        size += protobuf_c_message_pack(&sent.base, wire + size);
        rpcrt__arena_init(&arena, 1 << 20);
        bytes = rpcrt__alloc_incoming(&arena, TYPE, (uint32_t)size, wire,
                                      HEAD_SIZE);
        cr_assert_not_null(bytes);
        cr_assert_eq(rpcrt__unpack(TYPE, memcpy(bytes, wire, size), size,
                                   &arena, &message, &error),
                     RPCRT_OK);
        got = (const void *)message;
        cr_assert_eq(got->n_reals, N - 1 + part);
        cr_expect_eq(memcmp(got->reals, reals, got->n_reals * sizeof(double)),
                     0);
        cr_expect_eq((uintptr_t)got->reals - (uintptr_t)bytes < size,
                     part == 0);
        rpcrt__arena_fini(&arena);
    }
}

Test(in_place, the_search_follows_large_messages_only)
{
    /* choice.data_choice is field 43, inner 17, and name 15. */
    static const uint8_t bytes[] = "\x08\x01\xda\x02\x80\x80\x01";
    static const uint8_t text[] = "\x7a\x80\x80\x01";
    static const uint8_t nested[] = "\x8a\x01\x80\x80\x02\xda\x02\x80\x80\x01";
    ProtobufCMessageDescriptor outer = *TYPE;
    ProtobufCFieldDescriptor fields[64];

    cr_expect_eq(rpcrt__find_large_bytes(TYPE, bytes, 7), 7);
    cr_expect_eq(rpcrt__find_large_bytes(TYPE, bytes, 6), 0);
    cr_expect_eq(rpcrt__find_large_bytes(TYPE, text, 4), 0);
    cr_expect_eq(rpcrt__find_large_bytes(TYPE, nested, 10), 0);
    /* Let `inner` hold an Everything, which has field 43. */
    cr_assert_leq(outer.n_fields, 64);
    outer.fields =
        memcpy(fields, outer.fields, outer.n_fields * sizeof *fields);
    fields[16].descriptor = TYPE;
    cr_expect_eq(rpcrt__find_large_bytes(&outer, nested, 10), 10);
}

/* Receive `wire` on a stream in two frames. */
static struct rpcrt__piece *
receive(uint32_t size)
{
    const struct rpcrt__data frames[] = {
        {.starts = true,
         .message_size = size,
         .bytes = wire,
         .size = HEAD_SIZE},
        {.bytes = wire + HEAD_SIZE, .size = size - HEAD_SIZE}};
    struct rpcrt__inflow flow;
    struct rpcrt__error error;

    rpcrt__inflow_init(&flow, 1 << 20);
    flow.type = TYPE;
    for (size_t i = 0; i < 2; i++) {
        cr_assert_eq(rpcrt__inflow_data(&flow, &frames[i], size, &error),
                     RPCRT_OK);
    }
    return rpcrt__inflow_take(&flow);
}

Test(in_place, a_stream_passes_its_message_to_the_arena)
{
    struct rpcrt__arena arena;

    faulty_alloc_install();
    rpcrt__arena_init(&arena, 3 * (size_t)VALUE_SIZE);
    for (size_t length = 0; length <= 16; length++) {
        uint32_t size = pack_after(length);
        struct rpcrt__piece *piece = receive(size);
        const uint8_t *bytes = piece->bytes;

        rpcrt__arena_reset(&arena);
        cr_assert_null(rpcrt__piece_offer(piece, &arena));
        cr_expect(stays(bytes, size, &arena));
        cr_expect_eq(faulty_alloc_live(), 2);
    }
    rpcrt__arena_fini(&arena);
    cr_expect_eq(arena.size, 0);
    cr_expect_eq(faulty_alloc_live(), 0);
    faulty_alloc_remove();
}

Test(in_place, a_stream_cannot_bypass_the_memory_limit)
{
    struct rpcrt__piece *piece = receive(pack_after(0));
    struct rpcrt__arena arena;

    rpcrt__arena_init(&arena, VALUE_SIZE);
    cr_assert_eq(rpcrt__piece_offer(piece, &arena), piece);
    rpcrt__piece_free(piece);
}
