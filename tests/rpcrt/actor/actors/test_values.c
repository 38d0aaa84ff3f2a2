/*
 * The stored forms of an actor's value. tests/released/states.sh tries them with a store.
 */
#include "actor/value.h"
#include "actors/box.pb-c.h"
#include "core/alloc.h"

#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#define BYTES(text) ((ProtobufCBinaryData){sizeof(text) - 1, (uint8_t[]){text}})
#define STAMP "\xc9\xa9\x07\1\2\3\4\5\6\7\x08"
#define CLIENTS_STAMP "\xc9\xa9\x07zzzzzzzz"
#define WAITING_CLIENT "\xd2\xa9\x07\x0a\x22\x08s/once/k"
#define NOTE "\x82\xe2\x09\1n"
#define FRAMED "\0\x0a\x0b" CLIENTS_STAMP STAMP WAITING_CLIENT
#define WITH_STRAY CLIENTS_STAMP STAMP WAITING_CLIENT NOTE

static struct rpcrt__actor_value
value_of(ProtobufCBinaryData stored)
{
    struct rpcrt__actor_value value;

    cr_assert(rpcrt__actor_value_read(stored, &test__box__state__descriptor,
                                      false, &value));
    return value;
}

static void
expect_parts(ProtobufCBinaryData stored, ProtobufCBinaryData state,
             ProtobufCBinaryData tail)
{
    struct rpcrt__actor_value value = value_of(stored);

    cr_assert_eq(value.state_size, state.len);
    cr_assert_eq(value.size, state.len + tail.len);
    cr_expect_arr_eq(value.bytes, state.data, state.len);
    cr_expect_arr_eq(value.bytes + state.len, tail.data, tail.len);
    rpcrt__free(value.bytes);
}

/* A turn recognises its own commit by the stamp, if the store's reply was lost. */
Test(values, have_the_stamp_of_their_turn)
{
    cr_expect_eq(rpcrt__actor_value_stamp(BYTES(FRAMED)), 0x0807060504030201);
    cr_expect_eq(rpcrt__actor_value_stamp(BYTES(WITH_STRAY)),
                 0x0807060504030201);
    cr_expect_eq(rpcrt__actor_value_stamp(BYTES(NOTE)), 0);
}

Test(values, keep_their_waiting_clients)
{
    expect_parts(BYTES(FRAMED), BYTES(CLIENTS_STAMP),
                 BYTES(STAMP WAITING_CLIENT));
    expect_parts(BYTES(WITH_STRAY), BYTES(NOTE CLIENTS_STAMP),
                 BYTES(STAMP WAITING_CLIENT));
}

Test(values, keep_a_field_15001_of_another_type)
{
    expect_parts(BYTES("\xca\xa9\x07\1x" STAMP), BYTES("\xca\xa9\x07\1x"),
                 BYTES(STAMP));
}

/* Damage reaches the turn, which reports it. */
Test(values, hide_no_damage)
{
    expect_parts(BYTES("\0\x0a\x7f" STAMP), BYTES("\0\x0a\x7f" STAMP),
                 BYTES(""));
    expect_parts(BYTES(STAMP "\xd2"), BYTES(STAMP "\xd2"), BYTES(""));
    expect_parts(BYTES(STAMP "\xd2\xa9\x07\1\x22"), BYTES(""),
                 BYTES(STAMP "\xd2\xa9\x07\1\x22"));
}

/* Cut a value off at each byte, and flip each bit of what remains. */
static void
read_damaged(ProtobufCBinaryData whole)
{
    for (size_t size = 1; size <= whole.len; size++) {
        ProtobufCBinaryData stored = {size, malloc(size)};

        cr_assert_not_null(stored.data);
        for (size_t bit = 0; bit < size * 8; bit++) {
            struct rpcrt__actor_value value;

            memcpy(stored.data, whole.data, size);
            stored.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
            (void)rpcrt__actor_value_stamp(stored);
            value = value_of(stored);
            cr_assert(value.state_size <= value.size && value.size <= size);
            rpcrt__free(value.bytes);
        }
        free(stored.data);
    }
}

Test(values, are_read_within_their_bounds)
{
    read_damaged(BYTES(FRAMED));
    read_damaged(BYTES(WITH_STRAY));
}
