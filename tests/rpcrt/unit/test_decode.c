/*
 * The binary decoder: which bytes it accepts, what they mean, and how it words errors.
 */
#include "wire/protobuf/decode.h"
#include "core/arena.h"
#include "support/plain.h"
#include "support/sample.pb-c.h"
#include "support/sample2.pb-c.h"
#include "wire/protobuf/fields.h"
#include "wire/protobuf/unpack.h"

#include <criterion/criterion.h>
#include <rpcrt/rpcrt.h>
#include <stdlib.h>
#include <string.h>

static const ProtobufCMessageDescriptor *everything =
    &sample__v1__everything__descriptor;
static const ProtobufCMessageDescriptor *node = &sample__v1__node__descriptor;
static const ProtobufCMessageDescriptor *old = &sample__v2__old__descriptor;
static const ProtobufCMessageDescriptor *wide = &sample__v2__wide__descriptor;
static const ProtobufCMessageDescriptor *series =
    &sample__v2__series__descriptor;

static struct rpcrt__error error;

/* Decode a copy that ends where its memory does, so that ASan sees a read past the end. Returns
 * NULL, and sets `error`, if the bytes are rejected. An arena must give an equal result. */
static ProtobufCMessage *
decode(const ProtobufCMessageDescriptor *descriptor, const void *bytes,
       size_t size)
{
    uint8_t *copy = malloc(size > 0 ? size : 1);
    ProtobufCMessage *message = NULL;
    const char *difference;
    enum rpcrt_code code;

    cr_assert_not_null(copy);
    memcpy(copy, bytes, size);
    error = (struct rpcrt__error){.code = RPCRT_OK};
    code =
        rpcrt__decode_message(descriptor, copy, size, NULL, &message, &error);
    cr_assert_eq(error.code, code);
    cr_assert_eq(message != NULL, code == RPCRT_OK);
    difference = plain_unpack_difference(descriptor, copy, size);
    if (difference != NULL) {
        cr_assert_fail("not so: %s", difference);
    }
    free(copy);
    return message;
}

static enum rpcrt_code
check(const ProtobufCMessageDescriptor *descriptor, const void *bytes,
      size_t size)
{
    protobuf_c_message_free_unpacked(decode(descriptor, bytes, size), NULL);
    return error.code;
}

/* Expect that the decoded message, and a copy of it, pack into `expected`. */
static void
expect_read_as(const ProtobufCMessageDescriptor *descriptor, const void *bytes,
               size_t size, const void *expected, size_t expected_size)
{
    ProtobufCMessage *messages[2] = {decode(descriptor, bytes, size)};
    uint8_t *packed = malloc(expected_size + 1);

    cr_assert_not_null(messages[0], "%s", error.text);
    messages[1] = rpcrt_copy_message(messages[0]);
    cr_assert_not_null(messages[1], "%s", rpcrt_last_error());
    cr_assert(rpcrt_equal(messages[0], messages[1]));
    for (size_t i = 0; i < 2; i++) {
        cr_assert_eq(protobuf_c_message_get_packed_size(messages[i]),
                     expected_size);
        (void)protobuf_c_message_pack(messages[i], packed);
        cr_assert_arr_eq(packed, expected, expected_size);
        protobuf_c_message_free_unpacked(messages[i], NULL);
    }
    free(packed);
}

static void
expect_taken(const ProtobufCMessageDescriptor *descriptor, const void *bytes,
             size_t size)
{
    cr_assert_eq(check(descriptor, bytes, size), RPCRT_OK, "%s", error.text);
}

static void
expect_refused(const ProtobufCMessageDescriptor *descriptor, const void *bytes,
               size_t size, const char *text)
{
    cr_assert_eq(check(descriptor, bytes, size), RPCRT_INVALID_ARGUMENT, "%s",
                 text);
    cr_assert_str_eq(error.text, text);
}

#define TAKEN(descriptor, bytes)                                               \
    expect_taken(descriptor, bytes, sizeof(bytes) - 1)
#define READ_AS(descriptor, bytes, expected)                                   \
    expect_read_as(descriptor, bytes, sizeof(bytes) - 1, expected,             \
                   sizeof(expected) - 1)
#define REFUSED(descriptor, bytes, text)                                       \
    expect_refused(descriptor, bytes, sizeof(bytes) - 1, text)

Test(decode, takes_every_kind_of_field)
{
    static char first[] = "first";
    static char text[] = "t\xc3\xb6ne";
    Sample__V1__Inner inner;
    Sample__V1__Inner *inners[] = {&inner, &inner};
    Sample__V1__Everything__ByNameEntry entry;
    Sample__V1__Everything__ByNameEntry *entries[] = {&entry};
    Sample__V1__Node leaf;
    Sample__V1__Everything message;
    int32_t numbers[] = {0, -1, INT32_MAX, INT32_MIN};
    double reals[] = {0.5, -1e300};
    protobuf_c_boolean flags[] = {1, 0, 1};
    uint8_t bytes[1000];
    size_t size;

    sample__v1__inner__init(&inner);
    sample__v1__everything__by_name_entry__init(&entry);
    sample__v1__node__init(&leaf);
    sample__v1__everything__init(&message);
    inner.key = first;
    inner.value = INT64_MIN;
    entry.key = text;
    entry.value = &inner;
    leaf.label = text;
    leaf.which_case = SAMPLE__V1__NODE__WHICH_LEAF;
    leaf.leaf = -5;
    message.i32 = -3;
    message.sf64 = INT64_MIN;
    message.f32 = 1;
    message.real = 1.5F;
    message.precise = 2.5;
    message.flag = 1;
    message.color = SAMPLE__V1__COLOR__COLOR_FAR;
    message.name = text;
    message.data.data = bytes;
    message.data.len = 3;
    message.inner = &inner;
    message.n_numbers = 4;
    message.numbers = numbers;
    message.n_loose = 4;
    message.loose = numbers;
    message.n_reals = 2;
    message.reals = reals;
    message.n_flags = 3;
    message.flags = flags;
    message.n_inners = 2;
    message.inners = inners;
    message.n_by_name = 1;
    message.by_name = entries;
    message.choice_case = SAMPLE__V1__EVERYTHING__CHOICE_NODE_CHOICE;
    message.node_choice = &leaf;
    message.node = &leaf;
    memset(bytes, 0, sizeof bytes);
    size = sample__v1__everything__get_packed_size(&message);
    cr_assert_lt(size, sizeof bytes);
    cr_assert_eq(sample__v1__everything__pack(&message, bytes), size);
    expect_taken(everything, bytes, size);
}

Test(decode, takes_the_empty_message)
{
    ProtobufCMessage *message = NULL;

    TAKEN(everything, "");
    TAKEN(&sample__v1__empty__descriptor, "");
    cr_assert_eq(
        rpcrt__decode_message(everything, NULL, 0, NULL, &message, &error),
        RPCRT_OK);
    protobuf_c_message_free_unpacked(message, NULL);
}

Test(decode, takes_packed_and_loose_whatever_was_declared)
{
    TAKEN(everything, "\xaa\x01\x03\x01\x80\x01"); /* numbers, packed */
    TAKEN(everything, "\xa8\x01\x01\xa8\x01\x02"); /* numbers, loose */
    TAKEN(everything, "\xf2\x01\x02\x01\x02");     /* loose, packed */
    TAKEN(everything, "\xaa\x01\x00");             /* packed, none */
}

Test(decode, takes_longer_forms_than_needed)
{
    TAKEN(everything, "\x88\x00\x80\x00");     /* tag and varint */
    TAKEN(everything, "\x7a\x81\x80\x00\x61"); /* length */
    TAKEN(everything, "\x08\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01");
}

Test(decode, takes_unknown_fields)
{
    /* 47: varint; 48: 64 bits; 49: bytes that are no text; 50: 32 bits */
    TAKEN(everything, "\xf8\x02\x05\x81\x03"
                      "12345678\x8a\x03\x02\xff\x00\x95\x03"
                      "1234");
    TAKEN(&sample__v1__empty__descriptor, "\x08\x05");
    /* the highest number there is */
    TAKEN(everything, "\xf8\xff\xff\xff\x0f\x05");
}

Test(decode, names_message_field_and_offset)
{
    REFUSED(everything,
            "\x08\x05\x7a\x03"
            "a\xff"
            "b",
            "sample.v1.Everything.name: invalid UTF-8 at byte 1 of the text");
    REFUSED(everything, "\x8a\x01\x03\x0a\x01\xff",
            "sample.v1.Inner.key: invalid UTF-8 at byte 0 of the text");
}

Test(decode, refuses_bad_strings)
{
    REFUSED(everything,
            "\x7a\x03"
            "a\0b",
            "sample.v1.Everything.name: zero byte in a string at byte 1 of the "
            "text; to accept it, generate with "
            "--rpcrt_opt=bytes=sample.v1.Everything.name");
    REFUSED(everything, "\xda\x01\x01z\xda\x01\x02\xc3(",
            "sample.v1.Everything.names: invalid UTF-8 at byte 0 of the text");
    REFUSED(everything, "\xd2\x02\x01\x80",
            "sample.v1.Everything.name_choice: invalid UTF-8 at byte 0 of the "
            "text");
    /* a key of the map */
    REFUSED(everything, "\xfa\x01\x03\x0a\x01\xff",
            "sample.v1.Everything.ByNameEntry.key: invalid UTF-8 at byte 0 of "
            "the text");
    /* but bytes may be anything */
    TAKEN(everything, "\x82\x01\x03\x00\xff\x00");
}

Test(decode, refuses_bad_tags)
{
    REFUSED(everything, "\x00\x01", "sample.v1.Everything: bad tag at byte 0");
    REFUSED(everything, "\x08\x01\x07\x01",
            "sample.v1.Everything: bad tag at byte 2");
    /* field 0 in more bytes than needed */
    REFUSED(everything, "\x80\x00\x01",
            "sample.v1.Everything: bad tag at byte 0");
    /* cut off */
    REFUSED(everything, "\x08\x01\x88",
            "sample.v1.Everything: bad tag at byte 2");
    /* above 2^29 - 1 */
    REFUSED(everything, "\xf8\xff\xff\xff\x1f\x05",
            "sample.v1.Everything: bad tag at byte 0");
    REFUSED(everything, "\x88\x80\x80\x80\x80\x00\x05",
            "sample.v1.Everything: bad tag at byte 0");
}

Test(decode, keeps_groups_as_unknown_fields)
{
    /* Group 47: empty; then with a varint, a group 1, and bytes that look like its end tag. */
    READ_AS(everything, "\xfb\x02\xfc\x02", "\xfb\x02\xfc\x02");
    READ_AS(everything,
            "\xfb\x02\x08\x05\x0b\x0c\x12\x02\xfc\x02\xfc\x02\x08\x07",
            "\x08\x07\xfb\x02\x08\x05\x0b\x0c\x12\x02\xfc\x02\xfc\x02");
    /* Group 15 inside group 15, inside the message `left`. */
    READ_AS(node, "\x12\x04\x7b\x7b\x7c\x7c", "\x12\x04\x7b\x7b\x7c\x7c");
}

Test(decode, refuses_bad_groups)
{
    static uint8_t bytes[2 * RPCRT_MESSAGE_DEPTH_MAX + 2];

    REFUSED(node, "\x7b\x08\x01",
            "sample.v1.Node: group without an end at byte 1");
    REFUSED(node, "\x12\x01\x7b\x7b\x7c",
            "sample.v1.Node: group without an end at byte 3");
    REFUSED(node, "\x7c",
            "sample.v1.Node: end of a group that isn't open at byte 1");
    REFUSED(node, "\x7b\x74",
            "sample.v1.Node: end of a group that isn't open at byte 2");
    REFUSED(node, "\x7b\x0a\x02\x7c", "sample.v1.Node: bad length at byte 2");
    memset(bytes, 0x7b, sizeof bytes / 2);
    memset(bytes + sizeof bytes / 2, 0x7c, sizeof bytes / 2);
    expect_taken(node, bytes + 1, sizeof bytes - 2);
    cr_assert_eq(check(node, bytes, sizeof bytes), RPCRT_RESOURCE_EXHAUSTED);
}

Test(decode, refuses_unknown_wire_types)
{
    REFUSED(everything, "\xfe\x02",
            "sample.v1.Everything: unknown wire type at byte 2");
    REFUSED(everything, "\xff\x02",
            "sample.v1.Everything: unknown wire type at byte 2");
}

#define OTHER_PROTO "; made from another version of the .proto?"

Test(decode, refuses_the_wrong_wire_type)
{
    REFUSED(everything, "\x0d\x01\x02\x03\x04",
            "sample.v1.Everything.i32: wrong wire type at byte 1" OTHER_PROTO);
    /* protobuf-c takes any wire type for a bool */
    REFUSED(everything, "\x6a\x01\x01",
            "sample.v1.Everything.flag: wrong wire type at byte 1" OTHER_PROTO);
    REFUSED(everything, "\x6d\x01\x01\x01\x01",
            "sample.v1.Everything.flag: wrong wire type at byte 1" OTHER_PROTO);
    REFUSED(everything, "\x78\x01",
            "sample.v1.Everything.name: wrong wire type at byte 1" OTHER_PROTO);
    REFUSED(
        everything, "\xd8\x01\x01",
        "sample.v1.Everything.names: wrong wire type at byte 2" OTHER_PROTO);
    REFUSED(everything, "\x0a\x01\x01",
            "sample.v1.Everything.i32: wrong wire type at byte 1" OTHER_PROTO);
}

Test(decode, refuses_what_is_cut_off)
{
    REFUSED(everything, "\x08",
            "sample.v1.Everything.i32: bad varint at byte 1");
    REFUSED(everything, "\x08\x80\x80",
            "sample.v1.Everything.i32: bad varint at byte 1");
    REFUSED(everything, "\x1d\x01\x02\x03",
            "sample.v1.Everything.sf32: cut off at byte 1");
    REFUSED(everything, "\x31\x01\x02\x03\x04\x05\x06\x07",
            "sample.v1.Everything.sf64: cut off at byte 1");
    REFUSED(everything,
            "\x7a\x05"
            "four",
            "sample.v1.Everything.name: bad length at byte 1");
    REFUSED(everything, "\xfa\x02\x01",
            "sample.v1.Everything: bad length at byte 2");
    /* an inner message that claims more than the outer one has */
    REFUSED(everything,
            "\x8a\x01\x02\x0a\x05\x7a\x03"
            "123",
            "sample.v1.Inner.key: bad length at byte 4");
}

Test(decode, refuses_numbers_that_are_too_long)
{
    REFUSED(everything, "\x08\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01",
            "sample.v1.Everything.i32: bad varint at byte 1");
    REFUSED(everything, "\x7a\xff\xff\xff\xff\x7f",
            "sample.v1.Everything.name: bad length at byte 1");
    REFUSED(everything, "\x7a\x80\x80\x80\x80\x80\x00",
            "sample.v1.Everything.name: bad length at byte 1");
}

Test(decode, refuses_bad_packed_fields)
{
    REFUSED(everything, "\xaa\x01\x02\x01\x80",
            "sample.v1.Everything.numbers: bad varint at byte 4");
    REFUSED(everything, "\xba\x01\x05\x01\x02\x03\x04\x05",
            "sample.v1.Everything.quads: bad packed length at byte 3");
    REFUSED(everything, "\xc2\x01\x09\x01\x02\x03\x04\x05\x06\x07\x08\x09",
            "sample.v1.Everything.reals: bad packed length at byte 3");
    REFUSED(everything,
            "\xca\x01\x0b\x80\x80\x80\x80\x80\x80\x80\x80\x80\x80\x00",
            "sample.v1.Everything.flags: bad varint at byte 3");
}

/* `depth` messages, one in the other, built from the innermost. */
static size_t
nest(uint8_t *bytes, size_t room, unsigned depth)
{
    size_t at = room;

    while (depth-- > 0) {
        size_t size = room - at;

        if (size > 127) {
            bytes[--at] = (uint8_t)(size >> 7);
            bytes[--at] = (uint8_t)(size | 0x80);
        } else {
            bytes[--at] = (uint8_t)size;
        }
        bytes[--at] = 0x12; /* left */
    }
    return at;
}

Test(decode, bounds_the_depth)
{
    static uint8_t bytes[4096];
    size_t at = nest(bytes, sizeof bytes, RPCRT_MESSAGE_DEPTH_MAX);

    expect_taken(node, bytes + at, sizeof bytes - at);
    at = nest(bytes, sizeof bytes, RPCRT_MESSAGE_DEPTH_MAX + 1);
    cr_assert_eq(check(node, bytes + at, sizeof bytes - at),
                 RPCRT_RESOURCE_EXHAUSTED);
    cr_assert_str_eq(error.text, "sample.v1.Node.left: messages nested deeper "
                                 "than 100 levels at byte 239");
    /* what is unknown is not nested */
    expect_taken(&sample__v1__empty__descriptor, bytes + at, sizeof bytes - at);
}

Test(decode, survives_messages_made_to_recurse)
{
    static uint8_t bytes[100000];
    size_t at = nest(bytes, sizeof bytes, 5000);

    cr_assert_eq(check(node, bytes + at, sizeof bytes - at),
                 RPCRT_RESOURCE_EXHAUSTED);
}

Test(decode, keeps_any_number_of_unknown_fields)
{
    /* An element of `children` with field 15, or field 15 twice. */
    static const uint8_t units[][4] = {{0x1a, 0x02, 0x78, 0x01},
                                       {0x78, 0x01, 0x78, 0x02}};
    static uint8_t bytes[4 * 20000];

    for (size_t i = 0; i < 2; i++) {
        for (size_t at = 0; at < sizeof bytes; at += 4) {
            memcpy(bytes + at, units[i], 4);
        }
        expect_read_as(node, bytes, sizeof bytes, bytes, sizeof bytes);
    }
}

Test(decode, refuses_sizes_that_protobuf_has_not)
{
    ProtobufCMessage *message;

    cr_assert_eq(rpcrt__decode_message(node, (const uint8_t *)"",
                                       (size_t)INT32_MAX + 1, NULL, &message,
                                       &error),
                 RPCRT_RESOURCE_EXHAUSTED);
}

Test(decode, keeps_the_last_scalar_even_if_it_is_zero)
{
    READ_AS(everything, "\x08\x01\x7a\x01z\x08\x02\x7a\x01y",
            "\x08\x02\x7a\x01y");
    READ_AS(everything, "\x08\x01\x7a\x01z\x08\x00\x7a\x00", "");
    /* inner {key: "z" value: 5} inner {key: "" value: 0} */
    READ_AS(everything,
            "\x8a\x01\x05\x0a\x01z\x10\x05\x8a\x01\x04\x0a\x00\x10\x00",
            "\x8a\x01\x00");
}

Test(decode, keeps_the_last_of_many_interleaved_values)
{
    uint8_t bytes[4 * 100];

    for (size_t i = 0; i < 100; i++) { /* i64: i, i32: i */
        memcpy(bytes + 4 * i, (uint8_t[]){0x20, (uint8_t)i, 0x08, (uint8_t)i},
               4);
    }
    expect_read_as(everything, bytes, sizeof bytes, "\x08\x63\x20\x63", 4);
}

Test(decode, joins_the_parts_of_a_list)
{
    /* numbers: 1; i32: 9; numbers: [2, 3]; numbers: 4 */
    READ_AS(everything, "\xa8\x01\x01\x08\x09\xaa\x01\x02\x02\x03\xa8\x01\x04",
            "\x08\x09\xaa\x01\x04\x01\x02\x03\x04");
}

Test(decode, joins_a_packed_list_with_its_later_parts)
{
    /* numbers: [1, 2]; numbers: [3] */
    READ_AS(everything, "\xaa\x01\x02\x01\x02\xaa\x01\x01\x03",
            "\xaa\x01\x03\x01\x02\x03");
    /* names: "y"; numbers: [1]; names: "z" */
    READ_AS(everything, "\xda\x01\x01y\xaa\x01\x01\x01\xda\x01\x01z",
            "\xaa\x01\x01\x01\xda\x01\x01y\xda\x01\x01z");
}

/* Lists of int32, sint64, bool and enum, with varints of each size at each offset in a block. */
Test(decode, reads_long_packed_lists_as_protobuf_c_does)
{
    static const unsigned numbers[] = {21, 22, 25, 26};
    uint8_t list[1000];
    uint8_t bytes[sizeof list + 4];

    for (size_t i = 0; i < (size_t)4 * 140; i++) {
        uint8_t *at = list;
        ProtobufCMessage *messages[2];
        size_t size;

        for (size_t j = 0; j < i / 4; j++) {
            *at++ = (uint8_t)(j % 128);
        }
        for (unsigned bits = 0; bits < 64; bits++) {
            at = rpcrt__put_varint(at, UINT64_C(0xb7e151628aed2a6a) >>
                                           (bits * 7 % 64));
        }
        size = (size_t)(at - list);
        at = rpcrt__put_bytes_header(bytes, numbers[i % 4], size);
        memcpy(at, list, size);
        size += (size_t)(at - bytes);
        messages[0] = decode(everything, bytes, size);
        messages[1] = protobuf_c_message_unpack(everything, NULL, size, bytes);
        cr_assert(messages[0] != NULL && rpcrt_equal(messages[0], messages[1]),
                  "%zu", i);
        protobuf_c_message_free_unpacked(messages[0], NULL);
        protobuf_c_message_free_unpacked(messages[1], NULL);
    }
}

/* Varints of each size follow each other, and some of their bytes equal the list's tag. */
Test(decode, reads_loose_lists_as_protobuf_c_does)
{
    static const unsigned numbers[] = {4, 5, 6, 7, 16};
    uint8_t bytes[2000];

    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        const uint64_t tag = (uint64_t)numbers[i] << 3;
        const uint64_t values[] = {1,         tag, tag << 7,
                                   tag << 14, 300, UINT64_MAX};
        const size_t n = sizeof values / sizeof values[0];
        uint8_t *at = bytes;

        for (size_t j = 0; j < 2 * n * n; j++) {
            ProtobufCMessage *messages[2];

            at = rpcrt__put_varint(at, tag);
            at = rpcrt__put_varint(at, values[j % 2 ? j / 2 % n : j / 2 / n]);
            messages[0] = decode(series, bytes, (size_t)(at - bytes));
            messages[1] = protobuf_c_message_unpack(
                series, NULL, (size_t)(at - bytes), bytes);
            cr_assert(messages[0] != NULL &&
                          rpcrt_equal(messages[0], messages[1]),
                      "field %u, element %zu", numbers[i], j);
            protobuf_c_message_free_unpacked(messages[0], NULL);
            protobuf_c_message_free_unpacked(messages[1], NULL);
        }
    }
}

Test(decode, joins_interleaved_loose_lists)
{
    /* The value of field 5 equals the tag of field 4. */
    READ_AS(series, "\x20\x01\x28\x20\x20\x02", "\x20\x01\x20\x02\x28\x20");
    READ_AS(series, "\x45ghij\x49ghijklmn\x49opqrstuv\x45klmn",
            "\x45ghij\x45klmn\x49ghijklmn\x49opqrstuv");
}

/* In an arena, the elements of such a list are decoded without a frame. */
Test(decode, keeps_presence_and_defaults_in_messages_of_numbers)
{
    READ_AS(series, "\x0a\x00\x0a\x02\x08\x00",
            "\x0a\x02\x28\x01\x0a\x04\x08\x00\x28\x01");
    READ_AS(series, "\x0a\x09\xa0\x01\x02\x28\x07\x08\x03\x08\x05",
            "\x0a\x07\x08\x05\x28\x07\xa0\x01\x01");
    READ_AS(series, "\x1a\x02\x08\x01\x1a\x02\x10\x02",
            "\x1a\x04\x08\x01\x10\x00\x1a\x04\x08\x00\x10\x02");
    REFUSED(series, "\x12\x02\x10\x01",
            "sample.v2.Point.x: required, but missing from the message that "
            "ends at byte 4");
}

Test(decode, finds_a_bad_varint_in_a_long_list)
{
    uint8_t bytes[4 + 200] = {0xaa, 0x01, 0xc8, 0x01};

    memset(bytes + 90, 0x80, 10);
    expect_refused(everything, bytes, sizeof bytes,
                   "sample.v1.Everything.numbers: bad varint at byte 90");
}

Test(decode, takes_fields_in_any_order)
{
    /* label, left, children, leaf, and an unknown field */
    static const char *const fields[] = {"\x0a\x01z", "\x12\x02\x28\x01",
                                         "\x1a\x02\x28\x02", "\x28\x03",
                                         "\x78\x04"};
    static const char sorted[] =
        "\x0a\x01z\x12\x02\x28\x01\x1a\x02\x28\x02\x28\x03\x78\x04";

    for (size_t order = 0; order < 120; order++) {
        size_t left[] = {0, 1, 2, 3, 4};
        char bytes[sizeof sorted];
        char *at = bytes;

        for (size_t n = 5, choice = order; n > 0; choice /= n--) {
            at = stpcpy(at, fields[left[choice % n]]);
            left[choice % n] = left[n - 1];
        }
        expect_read_as(node, bytes, sizeof sorted - 1, sorted,
                       sizeof sorted - 1);
    }
}

/* Malformed framing comes first, then lists, then the other members in the struct's order. */
Test(decode, chooses_among_several_errors)
{
    REFUSED(node, "\x0a\x01\xff\x1a\x01\x28\x28",
            "sample.v1.Node.leaf: bad varint at byte 7");
    REFUSED(node, "\x12\x01\x28\x0a\x01\xff\x1a\x01\x28",
            "sample.v1.Node.leaf: bad varint at byte 9");
    REFUSED(node, "\x22\x01\x28\x12\x01\x28",
            "sample.v1.Node.leaf: bad varint at byte 6");
    REFUSED(node, "\x12\x01\x28\x22\x01\x28",
            "sample.v1.Node.leaf: bad varint at byte 3");
}

/* Return whether a message fits into an arena with a limit. */
static bool
fits(const ProtobufCMessageDescriptor *type, const uint8_t *bytes, size_t size,
     size_t limit)
{
    ProtobufCMessage *message = NULL;
    struct rpcrt__arena arena;

    rpcrt__arena_init(&arena, limit);
    cr_assert_eq(rpcrt__unpack(type, bytes, size, &arena, &message, &error),
                 RPCRT_OK, "%s", error.text);
    cr_assert_eq(arena.exhausted, message == NULL);
    cr_assert_leq(arena.size, limit);
    rpcrt__arena_fini(&arena);
    return message != NULL;
}

Test(decode, neither_checks_nor_stores_an_overwritten_string)
{
    static uint8_t bytes[2 * 3003];

    READ_AS(node, "\x0a\x01\xff\x0a\x01z", "\x0a\x01z");
    memset(bytes, 'a', sizeof bytes);
    (void)rpcrt__put_bytes_header(bytes, 1, 3000);
    (void)rpcrt__put_bytes_header(bytes + 3003, 1, 3000);
    cr_assert(fits(node, bytes, sizeof bytes, 4096));
}

/* The list is decoded first, and leaves most of the arena's last block unused. */
Test(decode, fits_whatever_the_blocks_of_the_arena)
{
    static uint8_t bytes[5 + 100000 + 3 * 3000];
    uint8_t *at = rpcrt__put_bytes_header(bytes, 16, 100000) + 100000;
    size_t needed = 100000 + 3000 * (16 + sizeof(char *));

    for (; at < bytes + sizeof bytes; at += 3) {
        memcpy(at, "\xda\x01\x00", 3); /* names: "" */
    }
    cr_assert(fits(everything, bytes, sizeof bytes, needed + 1000));
    cr_assert_not(fits(everything, bytes, sizeof bytes, 100000));
}

/* 1,000 occurrences wait on the decoder's stack. */
Test(decode, charges_the_arena_only_for_the_message)
{
    uint8_t bytes[2 * 1000] = {0};

    for (size_t at = 0; at < sizeof bytes; at += 2) {
        bytes[at] = 0x12; /* left {} */
    }
    cr_assert(fits(node, bytes, sizeof bytes, 1024));
}

Test(decode, merges_a_message_that_comes_twice)
{
    READ_AS(node, "\x12\x00\x12\x00", "\x12\x00");
    /* left {label: "a" children {leaf: 1} 15: 1} label: "z"
     * left {children {leaf: 2} 15: 2} */
    READ_AS(node,
            "\x12\x09\x0a\x01"
            "a\x1a\x02\x28\x01\x78\x01\x0a\x01z"
            "\x12\x06\x1a\x02\x28\x02\x78\x02",
            "\x0a\x01z\x12\x0f\x0a\x01"
            "a\x1a\x02\x28\x01\x1a\x02\x28\x02\x78\x01\x78\x02");
    /* left {left {label: "a"}} left {left {leaf: 3}} */
    READ_AS(node,
            "\x12\x05\x12\x03\x0a\x01"
            "a\x12\x04\x12\x02\x28\x03",
            "\x12\x07\x12\x05\x0a\x01"
            "a\x28\x03");
    /* Each occurrence must be complete: a field can't continue in the next one. */
    REFUSED(node, "\x12\x01\x28\x12\x01\x01",
            "sample.v1.Node.leaf: bad varint at byte 3");
}

Test(decode, merges_in_a_oneof_only_since_its_last_change)
{
    /* other {label: "a"} other {leaf: 3} */
    READ_AS(node,
            "\x22\x03\x0a\x01"
            "a\x22\x02\x28\x03",
            "\x22\x05\x0a\x01"
            "a\x28\x03");
    /* other {label: "a"} leaf: 1 other {leaf: 3} */
    READ_AS(node,
            "\x22\x03\x0a\x01"
            "a\x28\x01\x22\x02\x28\x03",
            "\x22\x02\x28\x03");
    /* other {label: "a"} leaf: 0 */
    READ_AS(node,
            "\x22\x03\x0a\x01"
            "a\x28\x00",
            "\x28\x00");
}

Test(decode, finds_required_fields_in_any_occurrence)
{
    /* point {y: 2} id: "i" point {x: 1}, and the reverse */
    READ_AS(old, "\x32\x02\x10\x02\x0a\x01i\x32\x02\x08\x01",
            "\x0a\x01i\x32\x04\x08\x01\x10\x02\x38\x03");
    READ_AS(old, "\x32\x02\x08\x01\x0a\x01i\x32\x02\x10\x02",
            "\x0a\x01i\x32\x04\x08\x01\x10\x02\x38\x03");
}

/* Merging must not copy or regrow what it has already decoded. */
Test(decode, merges_many_occurrences_in_linear_memory)
{
    static const uint8_t unit[] = {0x12, 0x02, 0x1a,
                                   0x00}; /* left {children {}} */
    static uint8_t bytes[sizeof unit * 20000];
    ProtobufCMessage *message = NULL;
    struct rpcrt__arena arena;

    for (size_t at = 0; at < sizeof bytes; at += sizeof unit) {
        memcpy(bytes + at, unit, sizeof unit);
    }
    rpcrt__arena_init(&arena, (size_t)20000 * 200);
    cr_assert_eq(rpcrt__decode_message(node, bytes, sizeof bytes,
                                       &arena.allocator, &message, &error),
                 RPCRT_OK);
    cr_assert_not_null(message);
    cr_assert_eq(((Sample__V1__Node *)message)->left->n_children, 20000);
    rpcrt__arena_fini(&arena);
}

Test(decode, opens_whatever_a_program_could_store)
{
    static uint8_t bytes[4096];
    size_t at = nest(bytes, sizeof bytes, 2 * RPCRT_MESSAGE_DEPTH_MAX);
    Sample__V1__Node *stored = (void *)rpcrt__decode_trusted(
        node, (const uint8_t *)"\x0a\x01\xe4", 3, NULL);

    cr_assert_not_null(stored);
    cr_assert_str_eq(stored->label, "\xe4");
    sample__v1__node__free_unpacked(stored, NULL);
    stored = (void *)rpcrt__decode_trusted(node, bytes + at, sizeof bytes - at,
                                           NULL);
    cr_assert_not_null(stored);
    sample__v1__node__free_unpacked(stored, NULL);
}

Test(decode, takes_a_oneof_that_changes)
{
    TAKEN(everything, "\xc8\x02\x05\xd2\x02\x01z\xda\x02\x02zz\xe2\x02\x00"
                      "\xc8\x02\x05\xd2\x02\x01z");
}

Test(decode, requires_required_fields)
{
    TAKEN(old, "\x0a\x01i\x32\x02\x08\x01");
    REFUSED(old, "\x32\x02\x08\x01",
            "sample.v2.Old.id: required, but missing from the message that "
            "ends at byte 4");
    REFUSED(old, "\x0a\x01i",
            "sample.v2.Old.point: required, but missing from the message that "
            "ends at byte 3");
    REFUSED(old, "\x0a\x01i\x32\x02\x10\x01",
            "sample.v2.Point.x: required, but missing from the message that "
            "ends at byte 7");
    REFUSED(old, "",
            "sample.v2.Old.id: required, but missing from the message that "
            "ends at byte 0");
}

Test(decode, counts_a_repeated_required_field_once)
{
    REFUSED(
        wide, "\xa0\x06\x01\xa0\x06\x01",
        "sample.v2.Wide.text64: required, but missing from the message that "
        "ends at byte 6");
}

Test(decode, watches_all_fields_of_a_wide_message)
{
    /* text64 and needed100 are required. */
    static const char good[] = "\x82\x04\x01t\xa0\x06\x01\x52\x02\x08\x01"
                               "\x92\x08\x02\x08\x01";

    TAKEN(wide, good);
    expect_refused(wide, good, 7 - 3,
                   "sample.v2.Wide.needed100: required, but missing from the "
                   "message that ends at byte 4");
    expect_refused(wide, good + 4, 3,
                   "sample.v2.Wide.text64: required, but missing from the "
                   "message that ends at byte 3");
}

/* Decode every prefix of a good message, and every change of one byte. */
static void
check_damaged(const ProtobufCMessageDescriptor *descriptor, char *bytes,
              size_t size)
{
    expect_taken(descriptor, bytes, size);
    for (size_t i = 0; i < size; i++) {
        char good = bytes[i];

        (void)check(descriptor, bytes, i);
        for (int value = 0; value < 256; value++) {
            bytes[i] = (char)value;
            (void)check(descriptor, bytes, size);
        }
        bytes[i] = good;
    }
}

Test(decode, survives_damaged_messages)
{
    char mixed[] = "\x08\x96\x01\x7a\x05hello\x8a\x01\x04\x0a\x02hi"
                   "\xaa\x01\x03\x01\x80\x01\xa2\x06\x03\x12\x01z";
    char numbers[] = "\x0a\x13\x08\x03\x11ghijklmn\x25ghij\xa0\x01\x01"
                     "\x0a\x04\x28\x80\x80\x01\x30\x01\x30\x81\x01\x30\x02";

    check_damaged(everything, mixed, sizeof mixed - 1);
    check_damaged(series, numbers, sizeof numbers - 1);
}

static void *
fail_to_allocate(void *arg, size_t size)
{
    (void)arg, (void)size;
    return NULL;
}

static void *
count_bytes(void *total, size_t size)
{
    *(size_t *)total += size;
    return malloc(size);
}

static void
free_counted(void *total, void *memory)
{
    (void)total;
    free(memory);
}

Test(decode, allocates_nothing_for_an_invalid_string)
{
    size_t total = 0;
    ProtobufCAllocator counting = {count_bytes, free_counted, &total};
    ProtobufCMessage *message = NULL;

    cr_assert_eq(
        rpcrt_unpack_message(node, "\x0a\x02z\xff", 4, &counting, &message),
        RPCRT_INVALID_ARGUMENT);
    cr_assert_eq(total, node->sizeof_message);
}

Test(decode, is_public_with_a_reason_for_each_failure)
{
    ProtobufCAllocator full = {.alloc = fail_to_allocate};
    ProtobufCMessage *message = NULL;

    cr_assert_eq(rpcrt_unpack_message(node, "\x28", 1, NULL, &message),
                 RPCRT_INVALID_ARGUMENT);
    cr_assert_str_eq(rpcrt_last_error(),
                     "sample.v1.Node.leaf: bad varint at byte 1");
    cr_assert_eq(rpcrt_unpack_message(node, "\x28\x07", 2, &full, &message),
                 RPCRT_RESOURCE_EXHAUSTED);
    cr_assert_str_eq(rpcrt_last_error(), "no memory for a message of 2 bytes");
    cr_assert_null(message);
    cr_assert_eq(
        rpcrt_unpack_message(node, "\x7b\x7c\x28\x07", 4, NULL, &message),
        RPCRT_OK);
    cr_assert_eq(((Sample__V1__Node *)message)->leaf, 7);
    protobuf_c_message_free_unpacked(message, NULL);
}
