/*
 * The fast decoder against the general one: what it finishes, where it gives up, and that both agree.
 */
#include "core/arena.h"
#include "support/decoders.pb-c.h"
#include "support/faulty_alloc.h"
#include "support/plain.h"
#include "support/random_message.h"
#include "support/sample.pb-c.h"
#include "support/sample2.pb-c.h"
#include "wire/protobuf/decode.h"
#include "wire/protobuf/fields.h"
#include "wire/protobuf/threaded.h"

#include <criterion/criterion.h>
#include <pthread.h>
#include <rpcrt/alloc.h>
#include <rpcrt/pack.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define EVERYTHING (&sample__v1__everything__descriptor)
#define NODE (&sample__v1__node__descriptor)
#define OLD (&sample__v2__old__descriptor)
#define SERIES (&sample__v2__series__descriptor)
#define TABLES (&decoders__tables__descriptor)

#define BYTES(literal) (const uint8_t *)(literal), sizeof(literal) - 1

/* The allocators with which the fast decoder finishes. */
enum { NEITHER = 0, IN_ARENA = 1, ON_HEAP = 2, BOTH = 3 };

static struct rpcrt__arena arena;

static void
set_up(void)
{
    rpcrt__arena_init(&arena, (size_t)1 << 28);
}

static void
tear_down(void)
{
    rpcrt__arena_fini(&arena);
}

TestSuite(decoders, .init = set_up, .fini = tear_down);

/* Compare the decoders, and return where the fast one finishes. The input gets a block of its own,
 * so that AddressSanitizer sees a read past its end. */
static unsigned
compare(const ProtobufCMessageDescriptor *type, const uint8_t *input,
        size_t size)
{
    uint8_t *bytes = memcpy(malloc(size + (size == 0)), input, size);
    const char *difference = plain_unpack_difference(type, bytes, size);
    ProtobufCMessage *message = plain_decode_fast(type, bytes, size, NULL);
    unsigned where = message != NULL ? ON_HEAP : NEITHER;

    if (difference != NULL) {
        cr_assert_fail("%s, %zu bytes: not so: %s", type->name, size,
                       difference);
    }
    if (plain_decode_fast(type, bytes, size, &arena.allocator) != NULL) {
        where |= IN_ARENA;
    }
    protobuf_c_message_free_unpacked(message, NULL);
    rpcrt__arena_reset(&arena);
    free(bytes);
    return where;
}

#define FINISHES(where, type, literal)                                         \
    cr_expect_eq(compare(type, BYTES(literal)),                                \
                 RPCRT__HAS_TAIL_CALLS ? (where) : NEITHER)

static void *
decode(const ProtobufCMessageDescriptor *type, const uint8_t *bytes,
       size_t size)
{
    ProtobufCMessage *message = NULL;
    struct rpcrt__error error;

    cr_assert_eq(rpcrt__decode_message(type, bytes, size, &arena.allocator,
                                       &message, &error),
                 RPCRT_OK, "%s", error.text);
    cr_assert_not_null(message);
    return message;
}

static void
expect_read_as(const ProtobufCMessageDescriptor *type, const uint8_t *bytes,
               size_t size, const uint8_t *expected, size_t expected_size)
{
    const ProtobufCMessage *message;
    uint8_t packed[64];

    (void)compare(type, bytes, size);
    message = decode(type, bytes, size);
    cr_assert_eq(rpcrt_packed_size(message), expected_size);
    cr_assert_eq(rpcrt_pack(message, packed), expected_size);
    cr_assert_arr_eq(packed, expected, expected_size);
}

#define READ_AS(type, literal, expected)                                       \
    expect_read_as(type, BYTES(literal), BYTES(expected))

/* -- random input ---------------------------------------------------------- */

static struct random_message generator;
static uint8_t input[2 * RANDOM_MESSAGE_SIZE];

/* Put a random message into `input`, as an encoder writes it. Returns its size. */
static size_t
write_usual(const ProtobufCMessageDescriptor *type, size_t at)
{
    ProtobufCMessage *message = NULL;
    struct rpcrt__error error;

    do {
        if (random_number(&generator) % 4 == 0) {
            random_message_next_rich(&generator, type);
        } else {
            random_message_next(&generator, type);
        }
    } while (rpcrt__decode_message(type, generator.bytes, generator.size,
                                   &arena.allocator, &message,
                                   &error) != RPCRT_OK ||
             rpcrt_packed_size(message) > RANDOM_MESSAGE_SIZE);
    return rpcrt_pack(message, input + at);
}

Test(decoders, agree_on_usual_merged_and_damaged_messages)
{
    static const ProtobufCMessageDescriptor *const types[] = {
        EVERYTHING,
        NODE,
        OLD,
        SERIES,
        TABLES,
        &decoders__optionals__descriptor,
        &sample__v2__wide__descriptor,
        &sample__v2__gearbox__descriptor};
    const unsigned n_rounds = 100;

    generator.state = 1;
    for (size_t i = 0; i < sizeof types / sizeof *types; i++) {
        unsigned n_finished = 0;

        for (unsigned round = 0; round < n_rounds; round++) {
            size_t size = write_usual(types[i], 0);

            (void)compare(types[i], generator.bytes, generator.size);
            n_finished += compare(types[i], input, size) == BOTH;
            (void)compare(types[i], input, size + write_usual(types[i], size));
            if (size > 0) {
                (void)compare(types[i], input,
                              random_number(&generator) % size);
                input[random_number(&generator) % size] ^=
                    (uint8_t)(1u << random_number(&generator) % 8);
                (void)compare(types[i], input, size);
            }
        }
        cr_expect_geq(n_finished, RPCRT__HAS_TAIL_CALLS ? n_rounds : 0,
                      "%s: %u", types[i]->name, n_finished);
    }
}

/* Short ASCII is copied in steps of 32 bytes, if enough input follows. */
Test(decoders, agree_on_a_bad_byte_anywhere_in_a_string)
{
    for (size_t size = 1; size <= 66; size++) {
        uint8_t *text = rpcrt__put_bytes_header(input, 15, size);
        uint8_t *end = rpcrt__put_bytes_header(text + size, 16, 40) + 40;

        memset(text, 'a', size);
        cr_assert_not_null(decode(EVERYTHING, input, (size_t)(end - input)));
        for (size_t i = 0; i < 2 * size; i++) {
            text[i / 2] = i % 2 == 0 ? 0 : 0x80;
            cr_assert_eq(compare(EVERYTHING, input, (size_t)(end - input)),
                         NEITHER);
            text[i / 2] = 'a';
        }
    }
}

/* -- where the fast decoder gives up --------------------------------------- */

Test(decoders, the_fast_one_counts_required_fields_in_each_message)
{
    /* id: "i" point {x: 1}, in both orders */
    FINISHES(BOTH, OLD, "\x0a\x01i\x32\x02\x08\x01");
    FINISHES(BOTH, OLD, "\x32\x02\x08\x01\x0a\x01i");
    /* The point's `x` mustn't count as `id`, nor twice for the two fields. */
    FINISHES(NEITHER, OLD, "\x32\x02\x08\x01");
    FINISHES(NEITHER, OLD, "\x32\x02\x08\x01\x32\x02\x08\x01");
    FINISHES(NEITHER, OLD, "\x0a\x01i\x32\x00");
    /* points {x: 1} points {y: 1} */
    FINISHES(NEITHER, SERIES, "\x12\x02\x08\x01\x12\x02\x10\x01");
}

Test(decoders, the_fast_one_overwrites_nothing_on_the_heap)
{
    FINISHES(BOTH, EVERYTHING, "\x08\x01\x08\x02");
    FINISHES(IN_ARENA, EVERYTHING, "\x7a\x01x\x7a\x01y");
    FINISHES(IN_ARENA, EVERYTHING, "\x82\x01\x01x\x82\x01\x01y");
    /* name_choice, and then data_choice, number_choice or inner_choice */
    FINISHES(IN_ARENA, EVERYTHING, "\xd2\x02\x01x\xda\x02\x01y");
    FINISHES(NEITHER, EVERYTHING, "\xd2\x02\x01x\xc8\x02\x01");
    FINISHES(NEITHER, EVERYTHING, "\xd2\x02\x01x\xe2\x02\x00");
    /* leaf: 0 other {} */
    FINISHES(NEITHER, NODE, "\x28\x00\x22\x00");
}

Test(decoders, the_fast_one_merges_and_keeps_unknown_fields)
{
    /* other {label: "a"} other {leaf: 3} */
    FINISHES(BOTH, NODE, "\x22\x03\x0a\x01z\x22\x02\x28\x03");
    FINISHES(BOTH, NODE, "\x78\x01\x7b\x08\x01\x7c\x7a\x01z");
    /* numbers: [] numbers: [1], and the reverse */
    FINISHES(BOTH, EVERYTHING, "\xaa\x01\x00\xaa\x01\x01\x01");
    FINISHES(NEITHER, EVERYTHING, "\xaa\x01\x01\x01\xaa\x01\x01\x02");
}

/* Each element is a run of its own, so the lists must double. */
Test(decoders, interleaved_lists_take_linear_memory)
{
    static const char unit[] =
        "\xda\x01\x00\xea\x01\x00\xf0\x01\x01"; /* names, inners, loose */
    const size_t n = 10000;
    const Sample__V1__Everything *message;

    for (size_t i = 0; i < n; i++) {
        memcpy(input + i * (sizeof unit - 1), unit, sizeof unit - 1);
    }
    cr_assert_eq(compare(EVERYTHING, input, n * (sizeof unit - 1)),
                 RPCRT__HAS_TAIL_CALLS ? BOTH : NEITHER);
    message = decode(EVERYTHING, input, n * (sizeof unit - 1));
    cr_assert(message->n_names == n && message->n_inners == n &&
              message->n_loose == n);
    cr_assert_lt(arena.size, n * 200);
}

Test(decoders, a_large_request_leaves_the_rest_of_the_arena)
{
    static const uint8_t unit[] = {0xf0, 0x01, 0x01}; /* loose: 1 */
    const size_t n = 5 * 1024 + 1; /* the list has just doubled */
    const Sample__V1__Everything *message;

    for (size_t i = 0; i < n; i++) {
        memcpy(input + i * sizeof unit, unit, sizeof unit);
    }
    arena.size_max = 7 * n * sizeof(int32_t);
    message = decode(EVERYTHING, input, n * sizeof unit);
    cr_assert_eq(message->n_loose, n);
    cr_assert_not_null(rpcrt__arena_alloc(&arena, 5 * n * sizeof(int32_t)));
}

/* A list that grows looks ahead, to count its elements. The page after the input is unreadable. */
Test(decoders, a_list_that_is_cut_anywhere_is_not_read_past_its_end)
{
    static const char *const units[] = {
        "\x1a\x00\x1a\x04\x0a\x02xy",        /* children */
        "\xf0\x01\x7f\xf0\x01\xff\xff\x01"}; /* loose */
    const size_t page = (size_t)sysconf(_SC_PAGESIZE);
    uint8_t *pages = mmap(NULL, 2 * page, PROT_READ | PROT_WRITE,
                          MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

    cr_assert_neq(pages, MAP_FAILED);
    cr_assert_eq(mprotect(pages + page, page, PROT_NONE), 0);
    for (size_t i = 0; i < 2; i++) {
        for (size_t size = 1; size <= 100; size++) {
            uint8_t *bytes = pages + page - size;
            ProtobufCMessage *message;
            struct rpcrt__error error;

            for (size_t at = 0; at < size; at++) {
                bytes[at] = (uint8_t)units[i][at % 8];
            }
            cr_assert_eq(
                rpcrt__decode_message(i == 0 ? NODE : EVERYTHING, bytes, size,
                                      &arena.allocator, &message, &error),
                size % 8 == 0 || size % 8 == 2 + i ? RPCRT_OK
                                                   : RPCRT_INVALID_ARGUMENT,
                "list %zu, %zu bytes", i, size);
        }
    }
    cr_assert_eq(munmap(pages, 2 * page), 0);
}

Test(decoders, an_arenas_limit_may_fall_on_the_start_of_a_list)
{
    ProtobufCMessage *message = NULL;
    struct rpcrt__error error;

    for (arena.size_max = 0; message == NULL; arena.size_max++) {
        rpcrt__arena_reset(&arena);
        cr_assert_eq(rpcrt__decode_message(NODE, BYTES("\x1a\x00"),
                                           &arena.allocator, &message, &error),
                     RPCRT_OK);
    }
    cr_assert_eq(((Sample__V1__Node *)message)->n_children, 1);
}

/* The general decoder notes each part of a message, on the heap if there are many. */
Test(decoders, merging_many_parts_leaks_nothing)
{
    const size_t size = 2000;
    ProtobufCMessage *message = NULL;
    struct rpcrt__error error;

    for (size_t at = 0; at < size; at += 2) {
        input[at] = 0x12; /* left {} */
    }
    faulty_alloc_install();
    cr_assert_eq(
        rpcrt__decode_replacing(NODE, input, size, NULL, &message, &error),
        RPCRT_OK);
    cr_expect_gt(faulty_alloc_count(), 0);
    cr_expect_eq(faulty_alloc_live(), 0);
    protobuf_c_message_free_unpacked(message, NULL);
}

/* By this cause, a server knows when to suggest its option replace_zeros. */
Test(decoders, tell_a_zero_byte_from_invalid_utf8)
{
    ProtobufCMessage *message;
    struct rpcrt__error error;

    cr_assert_eq(rpcrt__decode_message(NODE, BYTES("\x0a\x01\x00"), NULL,
                                       &message, &error),
                 RPCRT_INVALID_ARGUMENT);
    cr_expect_eq(error.cause, RPCRT__CAUSE_ZERO);
    cr_assert_eq(rpcrt__decode_message(NODE, BYTES("\x0a\x01\xff"), NULL,
                                       &message, &error),
                 RPCRT_INVALID_ARGUMENT);
    cr_expect_neq(error.cause, RPCRT__CAUSE_ZERO);
}

/* -- maps ------------------------------------------------------------------ */

#define COUNT(key, value) "\x0a\x04\x08" key "\x10" value

Test(decoders, a_map_keeps_the_last_entry_with_a_key)
{
    FINISHES(BOTH, TABLES,
             COUNT("\1", "\7") COUNT("\2", "\5") COUNT("\1", "\3"));
    READ_AS(TABLES, COUNT("\1", "\7") COUNT("\2", "\5") COUNT("\1", "\3"),
            COUNT("\2", "\5") COUNT("\1", "\3"));
    /* Another field comes between the entries. */
    FINISHES(NEITHER, TABLES, COUNT("\1", "\7") "\x28\x01" COUNT("\1", "\3"));
    READ_AS(TABLES, COUNT("\1", "\7") "\x28\x01" COUNT("\1", "\3"),
            COUNT("\1", "\3") "\x28\x01");
    /* The entries are in two occurrences of a message. */
    READ_AS(TABLES, "\x32\x06" COUNT("\1", "\7") "\x32\x06" COUNT("\1", "\3"),
            "\x32\x06" COUNT("\1", "\3"));
    /* Two entries with a tag of three bytes, whose keys and values are 0. */
    READ_AS(&decoders__far__descriptor, "\x82\x80\x01\x00\x82\x80\x01\x00",
            "\x82\x80\x01\x00");
    /* A missing key is the default: labels {key: "" value: "x"} labels {value: "y"} */
    READ_AS(TABLES, "\x12\x05\x0a\x00\x12\x01x\x12\x03\x12\x01y",
            "\x12\x03\x12\x01y");
    /* Values are replaced, not merged: nested {1: {number: 1}} nested {1: {}} */
    READ_AS(TABLES, "\x1a\x06\x08\x02\x12\x02\x28\x01\x1a\x02\x08\x02",
            "\x1a\x04\x08\x02\x12\x00");
}

Test(decoders, a_list_that_looks_like_a_map_keeps_all_entries)
{
    READ_AS(TABLES, "\x22\x02\x08\x01\x22\x02\x08\x01",
            "\x22\x02\x08\x01\x22\x02\x08\x01");
}

Test(decoders, a_large_map_keeps_the_last_entry_with_a_key)
{
    const size_t n_keys = 1000;

    /* The first round has no duplicate. */
    for (size_t n = n_keys; n <= 3 * n_keys; n += 2 * n_keys) {
        const Decoders__Tables *tables;

        for (size_t i = 0; i < n; i++) {
            size_t key = 128 + i % n_keys;

            memcpy(input + 7 * i,
                   (uint8_t[]){0x0a, 5, 0x08, (uint8_t)(key | 0x80),
                               (uint8_t)(key >> 7), 0x10,
                               (uint8_t)(i / n_keys)},
                   7);
        }
        (void)compare(TABLES, input, 7 * n);
        tables = decode(TABLES, input, 7 * n);
        cr_assert_eq(tables->n_counts, n_keys);
        for (size_t i = 0; i < n_keys; i++) {
            cr_assert_eq(tables->counts[i]->key, (int32_t)(128 + i));
            cr_assert_eq(tables->counts[i]->value, (int32_t)(n / n_keys - 1));
        }
    }
}

static void *
on_small_stack(void *(*function)(void *), void *arg)
{
    pthread_attr_t attr;
    pthread_t thread;
    void *result;

    cr_assert_eq(pthread_attr_init(&attr), 0);
    cr_assert_eq(pthread_attr_setstacksize(&attr, 1 << 20), 0);
    cr_assert_eq(pthread_create(&thread, &attr, function, arg), 0);
    cr_assert_eq(pthread_join(thread, &result), 0);
    pthread_attr_destroy(&attr);
    return result;
}

/* Put a tag and a length of three bytes before `at`, and return the tag's position. */
static uint8_t *
wrap(uint8_t tag, uint8_t *at, const uint8_t *end)
{
    size_t size = (size_t)(end - at);

    return memcpy(at - 4,
                  (uint8_t[]){tag, (uint8_t)(size | 0x80),
                              (uint8_t)(size >> 7 | 0x80),
                              (uint8_t)(size >> 14)},
                  4);
}

/* Unpack nested {1: {inner {inner {...}}}} nested {1: {}}, ever deeper, until that is refused. */
static void *
replace_deep_values(void *ret_depth)
{
    static const uint8_t last[] = {0x1a, 4, 0x08, 2, 0x12, 0};
    static uint8_t bytes[1 << 18];
    uint8_t *end =
        memcpy(bytes + sizeof bytes - sizeof last, last, sizeof last);

    for (size_t depth = 20; depth < sizeof bytes / 5; depth += depth / 20) {
        Decoders__Tables *tables;
        uint8_t *at = end;

        for (size_t i = 0; i < depth; i++) {
            at = wrap(0x32, at, end);
        }
        at = memcpy(wrap(0x12, at, end) - 2, "\x08\x02", 2);
        at = wrap(0x1a, at, end);
        tables = decoders__tables__unpack(NULL,
                                          (size_t)(end - at) + sizeof last, at);
        if (tables == NULL) {
            break;
        }
        *(size_t *)ret_depth = tables->n_nested == 1 ? depth : 0;
        decoders__tables__free_unpacked(tables, NULL);
    }
    return NULL;
}

/* The fast decoder needs less stack for a level than protobuf-c needs to free it. */
Test(decoders, a_replaced_value_of_any_depth_is_freed)
{
    size_t depth = 0;

    (void)on_small_stack(replace_deep_values, &depth);
    cr_assert_gt(depth, RPCRT_MESSAGE_DEPTH_MAX);
}

/* Unpack a node whose `left` is 20 levels deep, and whose oneof is too deep but is then replaced. */
static void *
unpack_after_a_refusal(void *)
{
    static uint8_t bytes[1 << 18];
    uint8_t *leaf = memcpy(bytes + sizeof bytes - 2, "\x28\x07", 2);
    uint8_t *at = leaf;
    uint8_t *other;

    for (size_t i = 0; i < 60'000; i++) {
        at = wrap(0x22, at, leaf);
    }
    other = at;
    for (size_t i = 0; i < 20; i++) {
        at = wrap(0x12, at, other);
    }
    return sample__v1__node__unpack(NULL, (size_t)(leaf + 2 - at), at);
}

Test(decoders, the_general_decoder_measures_the_stack_itself)
{
    Sample__V1__Node *node = on_small_stack(unpack_after_a_refusal, NULL);

    cr_assert_not_null(node);
    cr_expect_eq(node->leaf, 7);
    sample__v1__node__free_unpacked(node, NULL);
}

static void *
refuse(void *arg, size_t size)
{
    (void)arg, (void)size;
    return NULL;
}

/* The message comes from malloc(), but the memory for comparing keys from rpcrt's allocator. */
Test(decoders, a_map_is_not_returned_with_unchecked_keys)
{
    const size_t size = 200;
    ProtobufCMessage *message = NULL;
    struct rpcrt__error error;

    for (size_t at = 0; at < size; at += 2) {
        input[at] = 0x0a; /* counts {} */
    }
    rpcrt_set_allocator(&(struct rpcrt_allocator){.alloc = refuse});
    /* With `number` after the first entry, the fast decoder gives up before it compares keys. */
    for (int i = 0; i < 2; i++, input[2] = 0x28) {
        cr_assert_eq(
            rpcrt__decode_message(TABLES, input, size, NULL, &message, &error),
            RPCRT_OK);
        cr_assert_null(message);
    }
}
