/*
 * The generated x__unpack() and x__free_unpacked(): what they accept, how much stack they
 * take, and that they agree with the packers on assigned `optional` values.
 */
#include "codegen/optional.rpc.h"
#include "editions/shapes.rpc.h"
#include "support/sample.pb-c.h"
#include "core/arena.h"
#include <rpcrt/channel.h>
#include <rpcrt/limits.h>
#include <rpcrt/pack.h>

#include <criterion/criterion.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#define BYTES(literal) sizeof(literal) - 1, (const uint8_t *)(literal)

static long n_blocks;
static long n_allowed = -1; /* allocations until one fails */

static void *
take(void *, size_t size)
{
    if (n_allowed-- == 0) {
        return nullptr;
    }
    n_blocks++;
    return malloc(size);
}

static void
give(void *, void *block)
{
    n_blocks--;
    free(block);
}

static ProtobufCAllocator counter = {take, give, nullptr};

static char *
copy_of(const char *text)
{
    return memcpy(take(nullptr, strlen(text) + 1), text, strlen(text) + 1);
}

static void
expect_error(const char *part)
{
    cr_expect_not_null(strstr(rpcrt_last_error(), part), "%s",
                       rpcrt_last_error());
}

/* -- what is accepted ------------------------------------------------------ */

Test(unpack, merges_a_message_in_two_parts_and_keeps_a_group)
{
    auto node = sample__v1__node__unpack(
        &counter, BYTES("\x12\x03\x0a\x01z\x4b\x08\x04\x4c\x12\x02\x28\x07"));

    cr_assert_not_null(node);
    cr_expect_str_eq(node->left->label, "z");
    cr_expect_eq(node->left->leaf, 7);
    cr_assert_eq(node->base.n_unknown_fields, 1);
    cr_expect_eq(node->base.unknown_fields[0].tag, 9);
    sample__v1__node__free_unpacked(node, &counter);
    cr_expect_eq(n_blocks, 0);
}

Test(unpack, takes_any_encoding_but_no_zero_byte)
{
    struct rpcrt__arena arena;

    rpcrt__arena_init(&arena, 1u << 20);
    ProtobufCAllocator *allocators[] = {nullptr, &arena.allocator};

    for (size_t i = 0; i < 2; i++) {
        auto node =
            sample__v1__node__unpack(allocators[i], BYTES("\x0a\x03n\xe4h"));

        cr_assert_not_null(node);
        cr_expect_str_eq(node->label, "n\xe4h");
        sample__v1__node__free_unpacked(node, allocators[i]);
        cr_expect_null(
            sample__v1__node__unpack(allocators[i], BYTES("\x0a\x03\xe4\0z")));
        expect_error("Node.label: zero byte in a string at byte 1");
    }
    rpcrt__arena_fini(&arena);
}

Test(unpack, leaks_nothing_if_an_allocation_fails)
{
    Codegen__V1__Fields *fields = nullptr;
    long n = 0;

    for (; fields == nullptr; n++) {
        cr_assert(n_blocks == 0 && n < 100);
        n_allowed = n;
        fields = codegen__v1__fields__unpack(
            &counter, BYTES("\x12\x01t\x1a\x01z\x22\x03\x12\x01u"
                            "\x32\x06\x0a\x01k\x12\x01v\x7a\x01?"));
    }
    cr_expect_gt(n, 10);
    cr_expect_str_eq(fields->inner->text, "u");
    codegen__v1__fields__free_unpacked(fields, &counter);
    cr_expect_eq(n_blocks, 0);
}

/* -- depth ----------------------------------------------------------------- */

struct chain {
    uint8_t *memory;
    const uint8_t *bytes;
    size_t size;
    ProtobufCAllocator *allocator;
    Sample__V1__Node *node;
    char error[200];
};

/* Encode `depth` nodes, each in the field of the previous one that has `tag`. The last has
 * as many unknown groups, one inside the other, as are allowed. */
static struct chain
chain_of(size_t depth, uint8_t tag)
{
    const size_t n_groups = RPCRT_MESSAGE_DEPTH_MAX;
    size_t capacity = 5 * depth + 2 * n_groups;
    uint8_t *memory = malloc(capacity), *end, *at;

    cr_assert_not_null(memory);
    end = memory + capacity;
    at = memset(end - n_groups, 0x4c, n_groups);
    at = memset(at - n_groups, 0x4b, n_groups);
    for (size_t i = 1; i < depth; i++) {
        size_t size = (size_t)(end - at);

        at -= 4;
        at[0] = tag;
        at[1] = (uint8_t)(size | 0x80);
        at[2] = (uint8_t)(size >> 7 | 0x80);
        at[3] = (uint8_t)(size >> 14);
    }
    return (struct chain){
        .memory = memory, .bytes = at, .size = (size_t)(end - at)};
}

static void *
unpack_chain(void *arg)
{
    struct chain *chain = arg;

    chain->node =
        sample__v1__node__unpack(chain->allocator, chain->size, chain->bytes);
    if (chain->node == nullptr) {
        strncat(chain->error, rpcrt_last_error(), sizeof chain->error - 1);
    }
    return nullptr;
}

static void *
free_chain(void *arg)
{
    struct chain *chain = arg;

    sample__v1__node__free_unpacked(chain->node, chain->allocator);
    free(chain->memory);
    return nullptr;
}

static void
run_with_stack(size_t kib, void *(*function)(void *), struct chain *chain)
{
    size_t least = (size_t)PTHREAD_STACK_MIN;
    pthread_attr_t attr;
    pthread_t thread;

    cr_assert_eq(pthread_attr_init(&attr), 0);
    cr_assert_eq(
        pthread_attr_setstacksize(&attr, kib << 10 > least ? kib << 10 : least),
        0);
    cr_assert_eq(pthread_create(&thread, &attr, function, chain), 0);
    cr_assert_eq(pthread_join(thread, nullptr), 0);
    pthread_attr_destroy(&attr);
}

Test(unpack, reads_a_deep_chain_that_a_small_thread_can_free)
{
    struct chain chain = chain_of(5000, 0x12);
    size_t depth = 0;

    chain.allocator = &counter;
    run_with_stack(32 << 10, unpack_chain, &chain);
    for (auto node = chain.node; node != nullptr; node = node->left) {
        depth++;
    }
    cr_expect_eq(depth, 5000, "%s", chain.error);
    run_with_stack(48, free_chain, &chain);
    cr_expect_eq(n_blocks, 0);
}

Test(unpack, reads_a_deep_chain_on_the_main_thread)
{
    struct chain chain = chain_of(1000, 0x1a);

    unpack_chain(&chain);
    cr_expect_not_null(chain.node, "%s", chain.error);
    free_chain(&chain);
}

/* The tags are those of a singular field, a list and a oneof. */
Test(unpack, refuses_a_depth_that_would_overflow_the_stack)
{
    static const uint8_t tags[] = {0x12, 0x1a, 0x22};

    for (size_t i = 0; i < 2 * sizeof tags; i++) {
        for (size_t kib = 48; kib < 512; kib *= 2) {
            struct chain chain = chain_of(100'000, tags[i / 2]);
            struct rpcrt__arena arena;

            rpcrt__arena_init(&arena, 1u << 28);
            chain.allocator = i % 2 == 0 ? &counter : &arena.allocator;
            run_with_stack(kib, unpack_chain, &chain);
            cr_expect_null(chain.node);
            cr_expect_not_null(strstr(chain.error, "too deeply for the stack"),
                               "%s", chain.error);
            cr_expect_eq(n_blocks, 0);
            free_chain(&chain);
            rpcrt__arena_fini(&arena);
        }
    }
}

/* The last node that fits still has room for its groups. */
Test(unpack, survives_each_depth_near_the_limit)
{
    for (size_t depth = 1; depth < 400; depth++) {
        struct chain chain = chain_of(depth, 0x12);

        run_with_stack(48, unpack_chain, &chain);
        cr_assert(chain.node != nullptr || depth > 8, "%s", chain.error);
        free_chain(&chain);
    }
}

/* -- assigned values ------------------------------------------------------- */

Test(unpack, protobuf_c_itself_sees_an_assigned_string_and_message)
{
    auto fields = codegen__v1__fields__unpack(&counter, BYTES(""));
    uint8_t bytes[16];

    fields->text = copy_of("");
    fields->inner = codegen__v1__fields__unpack(&counter, BYTES(""));
    cr_expect_eq(protobuf_c_message_get_packed_size(&fields->base), 4);
    cr_assert_eq(protobuf_c_message_pack(&fields->base, bytes), 4);
    cr_expect_arr_eq(bytes, "\x12\x00\x22\x00", 4);
    protobuf_c_message_free_unpacked(&fields->base, &counter);
    cr_expect_eq(n_blocks, 0);
}

Test(unpack, frees_assigned_bytes_and_editions_strings_at_any_depth)
{
    auto outer = shapes__explicit__unpack(&counter, BYTES("\x3a\x00"));

    outer->text = copy_of("outer");
    outer->inner->data = (ProtobufCBinaryData){2, (uint8_t *)copy_of("ab")};
    outer->optional_inner = shapes__explicit__unpack(&counter, BYTES(""));
    outer->optional_inner->text = copy_of("inner");
    shapes__explicit__free_unpacked(outer, &counter);
    cr_expect_eq(n_blocks, 0);
}

Test(unpack, frees_no_default_and_no_cleared_value)
{
    auto defaults = shapes__defaults__unpack(&counter, BYTES(""));
    auto fields = codegen__v1__fields__unpack(&counter, BYTES(""));
    auto node = sample__v1__node__unpack(&counter, BYTES("\x28\x07"));
    uint8_t lent[] = "lent";

    fields->text = node->label; /* protobuf-c's static "" */
    fields->data = (ProtobufCBinaryData){sizeof lent, lent};
    codegen__v1__fields__clear_data(fields);
    shapes__defaults__free_unpacked(defaults, &counter);
    codegen__v1__fields__free_unpacked(fields, &counter);
    sample__v1__node__free_unpacked(node, &counter);
    cr_expect_eq(n_blocks, 0);
}

/* protobuf-c skips a string that points to its default, even in a oneof. */
Test(unpack, the_generic_size_covers_an_editions_string_set_to_its_default)
{
    Shapes__Defaults defaults = SHAPES__DEFAULTS__INIT;

    cr_expect_eq(rpcrt_gen_packed_size(&defaults.base), 0);
    shapes__defaults__set_text(&defaults, defaults.text);
    cr_expect_eq(shapes__defaults__get_packed_size(&defaults), 7);
    cr_expect_eq(rpcrt_gen_packed_size(&defaults.base), 7);
}

/* In an editions file x__pack() sends this string too, although nothing was assigned. */
Test(unpack, the_generic_packers_agree_with_an_editions_file)
{
    Shapes__Mixed mixed = SHAPES__MIXED__INIT;
    uint8_t bytes[8];

    mixed.choice_case = SHAPES__MIXED__CHOICE_WORD;
    mixed.word = mixed.implicit_text; /* protobuf-c's static "" */
    cr_expect_eq(shapes__mixed__pack(&mixed, bytes), 4);
    cr_expect_eq(rpcrt_gen_packed_size(&mixed.base), 4);
    cr_expect_eq(rpcrt_gen_pack(&mixed.base, bytes), 4);
}
