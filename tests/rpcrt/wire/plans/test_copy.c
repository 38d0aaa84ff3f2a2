/*
 * A copy must be what checking, packing and decoding give, member for member, and fail with the
 * same words.
 */
#include "editions/shapes.rpc.h"
#include "support/gaps.rpc.h"
#include "support/json.rpc.h"
#include "support/sample.rpc.h"
#include "support/sample2.rpc.h"

#include "core/member.h"
#include "support/random_message.h"
#include "wire/protobuf/copy.h"
#include "wire/protobuf/copy_structs.h"
#include "wire/protobuf/decode.h"
#include "wire/protobuf/maps.h"
#include "wire/protobuf/packable.h"

#include <criterion/criterion.h>
#include <rpcrt/message.h>
#include <rpcrt/pack.h>
#include <rpcrt/types.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Criterion reports each assertion that holds, which is too slow for every member. */
#define REQUIRE(condition, name)                                               \
    do {                                                                       \
        if (!(condition)) {                                                    \
            cr_assert_fail("%s: not so: %s", name, #condition);                \
        }                                                                      \
    } while (0)

/* Protobuf reserves this number, so no field has it. */
#define NO_FIELD 19000u

static struct rpcrt__arena originals, copies;
static struct random_message source = {.state = 213};
static struct rpcrt__error error;

static void
set_up(void)
{
    rpcrt__arena_init(&originals, SIZE_MAX);
    rpcrt__arena_init(&copies, SIZE_MAX);
}

static void
tear_down(void)
{
    rpcrt__arena_fini(&originals);
    rpcrt__arena_fini(&copies);
}

TestSuite(copy, .init = set_up, .fini = tear_down);

static void *
member_at(const ProtobufCMessage *message, size_t offset)
{
    return (char *)(uintptr_t)message + offset;
}

static bool
is_in_oneof(const ProtobufCFieldDescriptor *field)
{
    return (field->flags &
            (PROTOBUF_C_FIELD_FLAG_ONEOF | RPCRT_FIELD_SET_BY_VALUE)) ==
           PROTOBUF_C_FIELD_FLAG_ONEOF;
}

/* Return true if the member belongs to another case of the field's oneof. */
static bool
is_overlaid(const ProtobufCFieldDescriptor *field,
            const ProtobufCMessage *message)
{
    return is_in_oneof(field) &&
           *(uint32_t *)member_at(message, field->quantifier_offset) !=
               field->id;
}

/* -- comparing ------------------------------------------------------------- */

static void compare(const ProtobufCMessage *copy,
                    const ProtobufCMessage *expected);

/* Return true if a pointer has contents to compare. It must be NULL or the default exactly if the
 * expected one is, and must not point into the original. */
static bool
is_allocated(const void *pointer, const void *expected, const void *unset,
             const char *name)
{
    REQUIRE((pointer == NULL) == (expected == NULL), name);
    REQUIRE((pointer == unset) == (expected == unset), name);
    REQUIRE(!rpcrt__arena_holds(&originals, pointer), name);
    return pointer != NULL && pointer != unset;
}

static void
compare_values(const ProtobufCFieldDescriptor *field, const void *value,
               const void *expected)
{
    if (field->type == PROTOBUF_C_TYPE_BYTES) {
        const ProtobufCBinaryData *a = value, *b = expected;
        const ProtobufCBinaryData *unset = field->default_value;

        REQUIRE(a->len == b->len, field->name);
        REQUIRE(!is_allocated(a->data, b->data,
                              unset != NULL ? unset->data : NULL,
                              field->name) ||
                    memcmp(a->data, b->data, a->len) == 0,
                field->name);
    } else if (field->type < PROTOBUF_C_TYPE_STRING) {
        REQUIRE(memcmp(value, expected, rpcrt__element_size(field->type)) == 0,
                field->name);
    } else {
        const void *a = *(void *const *)value, *b = *(void *const *)expected;

        if (!is_allocated(a, b, field->default_value, field->name)) {
            return;
        }
        if (field->type == PROTOBUF_C_TYPE_MESSAGE) {
            compare(a, b);
        } else {
            REQUIRE(strcmp(a, b) == 0, field->name);
        }
    }
}

static void
compare_fields(const ProtobufCFieldDescriptor *field,
               const ProtobufCMessage *copy, const ProtobufCMessage *expected)
{
    const void *mark = member_at(copy, field->quantifier_offset);
    const void *expected_mark = member_at(expected, field->quantifier_offset);
    size_t n = !is_overlaid(field, copy);

    if (field->label == PROTOBUF_C_LABEL_REPEATED) {
        n = *(const size_t *)mark;
        REQUIRE(n == *(const size_t *)expected_mark, field->name);
        (void)is_allocated(*(void **)member_at(copy, field->offset),
                           *(void **)member_at(expected, field->offset), NULL,
                           field->name);
    } else if (field->quantifier_offset != 0) {
        REQUIRE(memcmp(mark, expected_mark, sizeof(uint32_t)) == 0,
                field->name);
    }
    for (size_t i = 0; i < n; i++) {
        compare_values(field, rpcrt__member_at(field, copy, i),
                       rpcrt__member_at(field, expected, i));
    }
}

static void
compare(const ProtobufCMessage *copy, const ProtobufCMessage *expected)
{
    const ProtobufCMessageDescriptor *type = expected->descriptor;

    REQUIRE(copy->descriptor == type, type->name);
    REQUIRE(copy->n_unknown_fields == expected->n_unknown_fields, type->name);
    (void)is_allocated(copy->unknown_fields, expected->unknown_fields, NULL,
                       type->name);
    for (unsigned i = 0; i < copy->n_unknown_fields; i++) {
        const ProtobufCMessageUnknownField *a = &copy->unknown_fields[i];
        const ProtobufCMessageUnknownField *b = &expected->unknown_fields[i];

        REQUIRE(a->tag == b->tag && a->wire_type == b->wire_type &&
                    a->len == b->len &&
                    is_allocated(a->data, b->data, NULL, type->name) &&
                    memcmp(a->data, b->data, a->len) == 0,
                type->name);
    }
    for (unsigned i = 0; i < type->n_fields; i++) {
        compare_fields(&type->fields[i], copy, expected);
    }
}

/* Return what a receiver gets, or NULL and set `error`. */
static ProtobufCMessage *
receive(const ProtobufCMessage *message)
{
    ProtobufCMessage *received = NULL;

    if (rpcrt__packable_check(NULL, message, "message", &error) == RPCRT_OK) {
        size_t size = rpcrt_packed_size(message);
        uint8_t *bytes = rpcrt__arena_alloc(&originals, size);

        (void)rpcrt__decode_own(message->descriptor, bytes,
                                rpcrt_pack(message, bytes), NULL, &received,
                                &error);
    }
    return received;
}

/* An allocator that counts its blocks, and fails once. */
static struct {
    size_t n_live, n_calls, failing_call;
} heap;

static void *
heap_alloc(void *unused, size_t size)
{
    (void)unused;
    if (++heap.n_calls == heap.failing_call) {
        return NULL;
    }
    heap.n_live++;
    return malloc(size);
}

static void
heap_free(void *unused, void *block)
{
    (void)unused;
    heap.n_live--;
    free(block);
}

static ProtobufCAllocator counting = {heap_alloc, heap_free, NULL};

enum outcome { REFUSED, DECODED, COPIED, N_OUTCOMES };

/* Compare copies in each kind of memory with what a receiver gets. Returns how they were made. */
static enum outcome
check(const ProtobufCMessage *message)
{
    ProtobufCAllocator *allocators[] = {NULL, &counting, &copies.allocator};
    ProtobufCMessage *expected = receive(message);
    enum outcome outcome = expected != NULL ? DECODED : REFUSED;
    bool out_of_memory;

    for (size_t i = 0; i < sizeof allocators / sizeof allocators[0]; i++) {
        ProtobufCMessage *copy = NULL;
        struct rpcrt__error why = {};
        enum rpcrt_code code =
            rpcrt__message_copy(message, allocators[i], &why, &copy);

        if (expected != NULL) {
            REQUIRE(code == RPCRT_OK, why.text);
            compare(copy, expected);
            protobuf_c_message_free_unpacked(copy, allocators[i]);
        } else {
            REQUIRE(code == error.code && strcmp(why.text, error.text) == 0,
                    error.text);
        }
    }
    REQUIRE(heap.n_live == 0, "the heap");
    if (rpcrt__copy_structs(message, &copies.allocator, &out_of_memory) !=
        NULL) {
        outcome = COPIED;
    }
    protobuf_c_message_free_unpacked(expected, NULL);
    rpcrt__arena_reset(&copies);
    return outcome;
}

/* -- seeded messages ------------------------------------------------------- */

static unsigned
choose(unsigned n)
{
    return (unsigned)(random_number(&source) >> 16) % n;
}

static void *
new_text(const char *text)
{
    return rpcrt__arena_copy(&originals, text, strlen(text));
}

/* Assign a value as a program may, without a setter. */
static void
edit_value(const ProtobufCFieldDescriptor *field, void *member)
{
    const void *const strings[] = {NULL, new_text(""), new_text("\xff"),
                                   field->default_value};
    const ProtobufCBinaryData bytes[] = {
        {0, NULL}, {0, new_text("")}, {1, new_text("b")}, {1, NULL}};
    const uint64_t numbers[] = {0, UINT64_C(0x10000000100), UINT64_MAX,
                                UINT64_C(1) << 63};

    if (field->type == PROTOBUF_C_TYPE_STRING) {
        *(const void **)member = strings[choose(4)];
    } else if (field->type == PROTOBUF_C_TYPE_MESSAGE) {
        *(void **)member = NULL;
    } else if (field->type == PROTOBUF_C_TYPE_BYTES) {
        *(ProtobufCBinaryData *)member = bytes[choose(4)];
    } else {
        memcpy(member, &numbers[choose(4)], rpcrt__element_size(field->type));
    }
}

static void
edit_field(const ProtobufCFieldDescriptor *field, ProtobufCMessage *message)
{
    void *mark = member_at(message, field->quantifier_offset);
    void **member = member_at(message, field->offset);
    unsigned choice = choose(8);

    if (field->label != PROTOBUF_C_LABEL_REPEATED) {
        const uint32_t marks[] = {0, NO_FIELD, field->id};

        if (choice < 3 && field->quantifier_offset != 0) {
            *(uint32_t *)mark = marks[choice];
        } else {
            edit_value(field, member);
        }
    } else if (choice == 0) {
        *member = NULL;
    } else if (choice < 4) {
        *(size_t *)mark = 0; /* leaves the pointer */
    } else if (*(size_t *)mark > 0) {
        edit_value(field, *member);
    }
}

/* Edit one field in `rarity`, at any depth, from the field `first` on. A map's keys stay distinct,
 * because a receiver needs only one entry for each. */
static void
edit(ProtobufCMessage *message, unsigned rarity, unsigned first)
{
    const ProtobufCMessageDescriptor *type = message->descriptor;

    for (unsigned i = first; i < type->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &type->fields[i];
        size_t n = field->type == PROTOBUF_C_TYPE_MESSAGE
                       ? rpcrt__member_count(field, message)
                       : 0;
        bool keeps_keys = n > 1 && rpcrt__is_map(type, field);

        while (n > 0) {
            edit(*(void *const *)rpcrt__member_at(field, message, --n), rarity,
                 keeps_keys);
        }
        if (choose(rarity) == 0 && !is_overlaid(field, message)) {
            edit_field(field, message);
        }
    }
}

/* Return a random message, or NULL if its bytes are invalid. */
static ProtobufCMessage *
next_message(const ProtobufCMessageDescriptor *type)
{
    ProtobufCMessage *message = NULL;

    (choose(4) == 0 ? random_message_next_rich : random_message_next)(&source,
                                                                      type);
    (void)rpcrt__decode_own(type, source.bytes, source.size,
                            &originals.allocator, &message, &error);
    return message;
}

struct table {
    ProtobufCMessage base;
    size_t n_rows;
    ProtobufCMessage **rows;
};

/* Return a list of random messages that is long enough to be copied by columns. Its type is valid
 * until the next call. */
static ProtobufCMessage *
next_table(const ProtobufCMessageDescriptor *row_type, size_t n_rows)
{
    static const ProtobufCIntRange ranges[] = {{1, 0}, {0, 1}};
    static ProtobufCFieldDescriptor field = {
        .name = "rows",
        .id = 1,
        .label = PROTOBUF_C_LABEL_REPEATED,
        .type = PROTOBUF_C_TYPE_MESSAGE,
        .quantifier_offset = offsetof(struct table, n_rows),
        .offset = offsetof(struct table, rows)};
    static const ProtobufCMessageDescriptor type = {
        .magic = PROTOBUF_C__MESSAGE_DESCRIPTOR_MAGIC,
        .name = "Table",
        .sizeof_message = sizeof(struct table),
        .n_fields = 1,
        .fields = &field,
        .n_field_ranges = 1,
        .field_ranges = ranges};
    struct table *table = rpcrt__arena_alloc(&originals, sizeof *table);

    field.descriptor = row_type;
    *table =
        (struct table){PROTOBUF_C_MESSAGE_INIT(&type), 0,
                       rpcrt__arena_alloc(&originals, n_rows * sizeof(void *))};
    while (table->n_rows < n_rows) {
        table->rows[table->n_rows] = next_message(row_type);
        table->n_rows += table->rows[table->n_rows] != NULL;
    }
    return &table->base;
}

static void
check_type(const ProtobufCMessageDescriptor *type, unsigned counts[N_OUTCOMES])
{
    for (unsigned i = 0; i < 100; i++) {
        ProtobufCMessage *message =
            i % 4 == 0 ? next_table(type, 16 + choose(20)) : next_message(type);

        if (message != NULL) {
            REQUIRE(check(message) == COPIED, type->name);
            edit(message, 2u << choose(7), 0);
            counts[check(message)]++;
        }
        rpcrt__arena_reset(&originals);
    }
}

static void
expect_every_outcome(const unsigned counts[N_OUTCOMES])
{
    cr_expect(counts[REFUSED] > 10 && counts[DECODED] > 10 &&
                  counts[COPIED] > 1000,
              "%u refused, %u decoded, %u copied", counts[REFUSED],
              counts[DECODED], counts[COPIED]);
}

Test(copy, of_generated_types_is_what_a_receiver_gets)
{
    const struct rpcrt_file *files[] = {
        &support_sample_proto, &support_sample2_proto, &support_gaps_proto,
        &support_json_proto, &editions_shapes_proto};
    unsigned counts[N_OUTCOMES] = {};

    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        for (size_t j = 0; j < files[i]->n_messages; j++) {
            check_type(files[i]->messages[j], counts);
        }
    }
    expect_every_outcome(counts);
}

static struct rpcrt_types *
load(const struct rpcrt_file *file)
{
    struct rpcrt_types *types;

    cr_assert_eq(rpcrt_types_new(&types), RPCRT_OK);
    cr_assert_eq(
        rpcrt_types_add(types, file->descriptor, file->descriptor_size),
        RPCRT_OK);
    cr_assert_eq(rpcrt_types_link(types), RPCRT_OK, "%s", rpcrt_last_error());
    return types;
}

Test(copy, of_types_without_a_plan_is_what_a_receiver_gets)
{
    const struct rpcrt_file *files[] = {
        &support_sample2_proto, &support_gaps_proto, &editions_shapes_proto};
    unsigned counts[N_OUTCOMES] = {};

    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        struct rpcrt_types *types = load(files[i]);

        for (size_t j = 0; j < files[i]->n_messages; j++) {
            check_type(rpcrt_types_message(types, files[i]->messages[j]->name),
                       counts);
        }
        rpcrt_types_free(types);
    }
    expect_every_outcome(counts);
}

static void
fail_each_allocation(const ProtobufCMessage *message)
{
    ProtobufCMessage *copy = NULL;
    char text[64];

    (void)snprintf(text, sizeof text, "no memory for a copy of %zu bytes",
                   rpcrt_packed_size(message));
    for (heap.failing_call = 1; copy == NULL; heap.failing_call++) {
        enum rpcrt_code code;

        heap.n_calls = 0;
        code = rpcrt__message_copy(message, &counting, &error, &copy);
        REQUIRE(heap.n_calls < heap.failing_call
                    ? code == RPCRT_OK
                    : code == RPCRT_RESOURCE_EXHAUSTED &&
                          strcmp(error.text, text) == 0,
                error.text);
        protobuf_c_message_free_unpacked(copy, &counting);
        REQUIRE(heap.n_live == 0, message->descriptor->name);
    }
}

Test(copy, leaks_nothing_after_a_failed_allocation)
{
    const ProtobufCMessageDescriptor *types[] = {
        &sample__v1__everything__descriptor, &sample__v2__gearbox__descriptor,
        &shapes__explicit__descriptor, &shapes__defaults__descriptor};

    for (size_t i = 0; i < 100; i++) {
        ProtobufCMessage *message = next_message(types[i % 4]);

        if (message != NULL) {
            fail_each_allocation(message);
        }
    }
    fail_each_allocation(next_table(&sample__v1__inner__descriptor, 35));
    fail_each_allocation(next_table(&shapes__mixed__descriptor, 17));
}

/* -- single cases ---------------------------------------------------------- */

Test(copy, at_an_arenas_limit_says_so_and_returns_the_memory)
{
    static int32_t numbers[1000];
    Sample__V1__Everything all = SAMPLE__V1__EVERYTHING__INIT;
    ProtobufCMessage *copy;

    all.numbers = numbers;
    all.n_numbers = 1000;
    copies.size_max = 4096;
    cr_assert_eq(
        rpcrt__message_copy(&all.base, &copies.allocator, &error, &copy),
        RPCRT_RESOURCE_EXHAUSTED);
    cr_assert(copies.exhausted);
    cr_assert_eq(copies.size, 0);
}

/* The message fits into the arena's block, but its array of unknown fields doesn't. */
Test(copy, that_fails_keeps_what_the_arena_held_before)
{
    static ProtobufCMessageUnknownField unknown[1000];
    Sample__V1__Node node = SAMPLE__V1__NODE__INIT;
    const void *earlier = rpcrt__arena_alloc(&copies, 100);
    ProtobufCMessage *copy;

    for (size_t i = 0; i < 1000; i++) {
        unknown[i] = (ProtobufCMessageUnknownField){
            8, PROTOBUF_C_WIRE_TYPE_VARINT, 1, new_text("\x01")};
    }
    node.base.unknown_fields = unknown;
    node.base.n_unknown_fields = 1000;
    copies.size_max = copies.size;
    cr_assert_eq(
        rpcrt__message_copy(&node.base, &copies.allocator, &error, &copy),
        RPCRT_RESOURCE_EXHAUSTED);
    cr_assert(rpcrt__arena_holds(&copies, earlier));
}

Test(copy, stops_below_100_levels_and_at_a_cycle)
{
    Sample__V1__Node nodes[RPCRT_MESSAGE_DEPTH_MAX + 2];
    Sample__V1__Node leaf = SAMPLE__V1__NODE__INIT, *leaves[16];

    for (size_t i = 0; i < RPCRT_MESSAGE_DEPTH_MAX + 2; i++) {
        sample__v1__node__init(&nodes[i]);
        nodes[i].left = i > 0 ? &nodes[i - 1] : NULL;
    }
    cr_assert_eq(check(&nodes[RPCRT_MESSAGE_DEPTH_MAX].base), COPIED);
    cr_assert_eq(check(&nodes[RPCRT_MESSAGE_DEPTH_MAX + 1].base), REFUSED);
    for (size_t i = 0; i < 16; i++) {
        leaves[i] = &leaf;
    }
    nodes[0].children = leaves;
    nodes[0].n_children = 16;
    cr_assert_eq(check(&nodes[RPCRT_MESSAGE_DEPTH_MAX - 1].base), COPIED);
    cr_assert_eq(check(&nodes[RPCRT_MESSAGE_DEPTH_MAX].base), REFUSED);
    nodes[0].left = &nodes[1];
    cr_assert_eq(check(&nodes[0].base), REFUSED);
    cr_assert_eq(error.code, RPCRT_RESOURCE_EXHAUSTED);
}

Test(copy, converts_a_second_descriptor_and_refuses_another_type)
{
    struct rpcrt_types *types = load(&support_sample2_proto);
    Sample__V2__Gearbox box = SAMPLE__V2__GEARBOX__INIT;
    ProtobufCMessage blank = {};
    Sample__V2__Point point = SAMPLE__V2__POINT__INIT;
    ProtobufCMessage *loaded = NULL;

    (void)rpcrt__decode_own(rpcrt_types_message(types, "sample.v2.Gearbox"),
                            (const uint8_t *)"\x28\x01", 2,
                            &originals.allocator, &loaded, &error);
    box.spare = (void *)loaded;
    cr_assert_eq(check(&box.base), DECODED);
    box.spare = (void *)&point;
    cr_assert_eq(check(&box.base), REFUSED);
    box.spare = (void *)&blank;
    cr_assert_eq(check(&box.base), REFUSED);
    cr_assert_eq(check(&blank), REFUSED);
    cr_assert_eq(check(NULL), REFUSED);
    rpcrt_types_free(types);
}

#ifdef RPCRT__ASAN
Test(copy, names_a_field_that_points_to_freed_memory)
{
    Sample__V1__Node node = SAMPLE__V1__NODE__INIT;

    node.label = new_text("gone");
    rpcrt__arena_reset(&originals);
    cr_assert_eq(check(&node.base), REFUSED);
    cr_assert_not_null(strstr(error.text, "message.label points to freed"));
}
#endif

Test(copy, reads_unknown_fields_as_a_receiver_does)
{
    static const struct {
        uint32_t number;
        unsigned wire_type;
        const char *data;
        enum outcome outcome;
    } cases[] = {
        {9, 0, "\x05", COPIED},         {9, 2, "\x02hi", COPIED},
        {9, 3, "\x08\x01\x4c", COPIED}, {9, 5, "four", COPIED},
        {5, 0, "\x05", DECODED},        {9, 0, "\x05\x28\x01", DECODED},
        {9, 8, "\x05", DECODED},        {9, 0, "", REFUSED},
        {9, 2, "\x03hi", REFUSED},      {0, 0, "\x05", REFUSED},
        {1u << 29, 0, "\x05", REFUSED}};
    Sample__V1__Node node = SAMPLE__V1__NODE__INIT;

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        size_t size = strlen(cases[i].data);
        ProtobufCMessageUnknownField fields[] = {
            {8, PROTOBUF_C_WIRE_TYPE_VARINT, 1, new_text("\x01")},
            {cases[i].number, (ProtobufCWireType)cases[i].wire_type, size,
             size > 0 ? new_text(cases[i].data) : NULL}};

        node.base.unknown_fields = fields;
        node.base.n_unknown_fields = 2;
        cr_expect_eq(check(&node.base), cases[i].outcome, "case %zu", i);
    }
}

/* The decoder applies the exact limit. No byte of the value may be read before that. */
Test(copy, leaves_a_message_near_protobufs_size_limit_to_the_decoder)
{
    Sample__V1__Everything all = SAMPLE__V1__EVERYTHING__INIT;
    bool out_of_memory;

    all.numbers = new_text("");
    for (all.n_numbers = INT32_MAX / 12; all.n_numbers > 0;
         all.n_numbers = all.n_numbers < SIZE_MAX / 4 ? SIZE_MAX / 4 + 2 : 0) {
        cr_assert_null(rpcrt__copy_structs(&all.base, NULL, &out_of_memory));
        cr_assert(!out_of_memory);
    }
}
