/*
 * Types that exceed a limit of the fast decoder, and must be left to the general one.
 */
#include "core/arena.h"
#include "support/sample.pb-c.h"
#include "wire/protobuf/decode.h"
#include "wire/protobuf/plan_memory.h"

#include <criterion/criterion.h>
#include <string.h>

#define FIELDS_MAX (UINT16_MAX + 2u)
#define SLOT_WORDS RPCRT__PLAN_SLOT_WORDS

static ProtobufCMessageDescriptor type;
static ProtobufCFieldDescriptor fields[FIELDS_MAX];
static uint64_t plan[(RPCRT__PLAN_TYPE_SLOTS + FIELDS_MAX) * SLOT_WORDS];
static struct rpcrt__arena arena;
static struct rpcrt__error error;

static void
set_up(void)
{
    rpcrt__arena_init(&arena, 1u << 20);
}

static void
tear_down(void)
{
    rpcrt__arena_fini(&arena);
}

TestSuite(large_types, .init = set_up, .fini = tear_down);

/* Make a type of `n` uint64 fields, numbered from 1, with `stride` bytes for each. */
static void
make_type(unsigned n, unsigned stride, ProtobufCLabel label)
{
    static ProtobufCIntRange ranges[] = {{1, 0}, {}};

    ranges[1].orig_index = n;
    for (unsigned i = 0; i < n; i++) {
        fields[i] = (ProtobufCFieldDescriptor){
            .name = "field",
            .id = i + 1,
            .label = label,
            .type = PROTOBUF_C_TYPE_UINT64,
            .offset = (unsigned)sizeof(ProtobufCMessage) + i * stride};
    }
    type = (ProtobufCMessageDescriptor){
        .magic = PROTOBUF_C__MESSAGE_DESCRIPTOR_MAGIC,
        .name = "Large",
        .sizeof_message = fields[n - 1].offset + sizeof(uint64_t),
        .n_fields = n,
        .fields = fields,
        .n_field_ranges = 1,
        .field_ranges = ranges,
        .reserved2 = (char *)&type + RPCRT__PLAN_MARK,
        .reserved3 = plan};
}

/* Return the address of the last field's member, or NULL if the input is rejected. */
static const void *
decode_last(const uint8_t *bytes, size_t size)
{
    ProtobufCMessage *message = NULL;

    (void)rpcrt__decode_message(&type, bytes, size, &arena.allocator, &message,
                                &error);
    return message != NULL ? (char *)message + fields[type.n_fields - 1].offset
                           : NULL;
}

/* The cases of a oneof share one member, so the struct stays small. The decoder needs the last
 * field's index to make the plan of its type, which nothing has used yet. */
Test(large_types, a_oneof_may_have_over_65535_cases)
{
    /* 65537 {value: 7} */
    static const uint8_t bytes[] = {0x8a, 0x80, 0x20, 2, 0x10, 7};
    const Sample__V1__Inner *const *last;

    make_type(FIELDS_MAX, 0, PROTOBUF_C_LABEL_NONE);
    for (unsigned i = 0; i < FIELDS_MAX; i++) {
        fields[i].flags = PROTOBUF_C_FIELD_FLAG_ONEOF;
        fields[i].quantifier_offset = (unsigned)type.sizeof_message;
    }
    type.sizeof_message += sizeof(uint64_t);
    fields[FIELDS_MAX - 1].type = PROTOBUF_C_TYPE_MESSAGE;
    fields[FIELDS_MAX - 1].descriptor = &sample__v1__inner__descriptor;
    last = decode_last(bytes, sizeof bytes);
    cr_assert_not_null(last, "%s", error.text);
    cr_expect_eq((*last)->value, 7);
}

Test(large_types, a_struct_may_have_over_65535_bytes)
{
    static const uint8_t bytes[] = {0x80, 0x80, 0x04, 7}; /* 8192: 7 */
    const uint64_t *last;

    make_type(8192, sizeof *last, PROTOBUF_C_LABEL_NONE);
    last = decode_last(bytes, sizeof bytes);
    cr_assert_not_null(last, "%s", error.text);
    cr_expect_eq(*last, 7);
}

/* A plan holds a blank message only if that fits the memory for the type's fields. */
Test(large_types, a_struct_may_be_much_larger_than_its_fields)
{
    static const uint8_t bytes[] = {0x10, 7};
    uint64_t *beyond = plan + (size_t)(RPCRT__PLAN_TYPE_SLOTS + 2) * SLOT_WORDS;
    const uint64_t *last;

    make_type(2, 4096, PROTOBUF_C_LABEL_NONE);
    *beyond = UINT64_MAX;
    last = decode_last(bytes, sizeof bytes);
    cr_assert_not_null(last, "%s", error.text);
    cr_expect_eq(*last, 7);
    cr_expect_eq(*beyond, UINT64_MAX);
}

Test(large_types, each_of_over_64_required_fields_must_be_sent)
{
    enum { N_FIELDS = 65, FIELD_SIZE = 3 };
    uint8_t bytes[N_FIELDS][FIELD_SIZE];

    make_type(N_FIELDS, sizeof(uint64_t), PROTOBUF_C_LABEL_REQUIRED);
    for (unsigned i = 0; i < N_FIELDS; i++) {
        unsigned tag = fields[i].id << 3;

        memcpy(bytes[i],
               (uint8_t[]){(uint8_t)(tag | 0x80), (uint8_t)(tag >> 7), 7},
               FIELD_SIZE);
    }
    cr_expect_not_null(decode_last((void *)bytes, sizeof bytes));
    cr_expect_null(decode_last((void *)bytes, sizeof bytes - FIELD_SIZE));
}
