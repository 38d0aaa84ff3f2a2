/*
 * Messages of editions files, generated and made at run time. The files are in
 * tests/codegen/editions.
 */
#include <rpcrt/gen.h>
#include <rpcrt/rpcrt.h>
#include <rpcrt/well_known.h>

#include "editions/modern.rpc.h"
#include "editions/shapes.rpc.h"
#include "editions/user.rpc.h"
#include "rpcrt/unit/own_types.h"
#include "wire/flow.h"
#include "wire/protobuf/pack.h"
#include "wire/protobuf/packable.h"
#include "wire/protobuf/unpack.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define EXPECT_SENT(message, bytes, json)                                      \
    expect_sent(&(message).base, bytes, sizeof(bytes) - 1, json)

static void
expect_json(const ProtobufCMessage *message, const struct rpcrt_file *file,
            const char *json)
{
    struct rpcrt_json_error error;
    char *text = NULL;

    cr_assert_eq(rpcrt_json_print(message, file, NULL, &text, NULL, &error),
                 RPCRT_OK, "%s", error.text);
    cr_expect_str_eq(text, json);
    free(text);
}

static void
expect_packed(const ProtobufCMessage *message, const char *bytes, size_t size)
{
    uint8_t packed[128];

    cr_assert_eq(rpcrt_pack(message, packed), size);
    cr_expect_arr_eq(packed, bytes, size);
}

/* Check every way in which a message leaves a program or is duplicated. */
static void
expect_sent(const ProtobufCMessage *message, const char *bytes, size_t size,
            const char *json)
{
    ProtobufCMessage *copy = rpcrt_copy_message(message), *parsed = NULL;
    struct rpcrt__piece *piece =
        rpcrt__piece_pack(message->descriptor, message, SIZE_MAX);
    uint8_t measured[128];

    cr_assert_not_null(piece);
    cr_assert_eq(piece->size, size, "%s", json);
    cr_expect_arr_eq(piece->bytes, bytes, size);
    rpcrt__piece_free(piece);
    cr_assert_eq(rpcrt_packed_size(message), size, "%s", json);
    rpcrt__pack_checked(message, size, measured);
    cr_expect_arr_eq(measured, bytes, size);
    expect_packed(message, bytes, size);
    expect_json(message, &editions_user_proto, json);
    cr_assert_not_null(copy);
    cr_expect(rpcrt_equal(message, copy));
    expect_packed(copy, bytes, size);
    cr_assert_eq(rpcrt_json_parse(json, strlen(json), message->descriptor,
                                  &editions_user_proto, NULL, &parsed, NULL),
                 RPCRT_OK);
    cr_expect(rpcrt_equal(message, parsed));
    protobuf_c_message_free_unpacked(parsed, NULL);
    protobuf_c_message_free_unpacked(copy, NULL);
}

Test(editions, an_assigned_value_is_sent)
{
    static char x[] = "x";
    const Shapes__Explicit empty = SHAPES__EXPLICIT__INIT;
    Shapes__Explicit message = empty, inner = empty;
    char text[128];

    cr_expect_str_eq(message.text, "");
    EXPECT_SENT(message, "", "{}");
    message.count = 5;
    message.text = x;
    message.data = (ProtobufCBinaryData){1, (uint8_t *)x};
    message.ratio = -0.0;
    message.flag = true;
    message.colour = SHAPES__COLOUR__COLOUR_RED;
    message.optional_inner = &inner;
    message.big = UINT64_C(1) << 32;
    EXPECT_SENT(
        message,
        "\x08\x05\x12\x01x\x1a\x01x\x21\0\0\0\0\0\0\0\x80\x28\x01\x30\x01"
        "\x42\0\x48\x80\x80\x80\x80\x10",
        "{\"count\":5,\"text\":\"x\",\"data\":\"eA==\",\"ratio\":-0,\"flag\":"
        "true,\"colour\":\"COLOUR_RED\",\"optionalInner\":{},\"big\":"
        "\"4294967296\"}");
    cr_expect(shapes__explicit__has_count(&message) &&
              shapes__explicit__has_text(&message) &&
              shapes__explicit__has_data(&message) &&
              shapes__explicit__has_ratio(&message) &&
              shapes__explicit__has_optional_inner(&message));
    cr_expect_not(rpcrt_equal(&message.base, &empty.base));
    (void)rpcrt_print(&message.base, NULL, text, sizeof text);
    cr_expect_not_null(strstr(text, "5"), "%s", text);
}

Test(editions, a_setter_sends_zero_and_clear_resets_the_value)
{
    Shapes__Explicit message = SHAPES__EXPLICIT__INIT;

    shapes__explicit__set_count(&message, 0);
    shapes__explicit__set_text(&message, message.text);
    EXPECT_SENT(message, "\x08\0\x12\0", "{\"count\":0,\"text\":\"\"}");
    shapes__explicit__set_count(&message, 5);
    shapes__explicit__clear_count(&message);
    shapes__explicit__clear_text(&message);
    cr_expect_not(shapes__explicit__has_count(&message) ||
                  shapes__explicit__has_text(&message));
    EXPECT_SENT(message, "", "{}");
    message.text = NULL;
    cr_expect_not(shapes__explicit__has_text(&message));
    EXPECT_SENT(message, "", "{}");
}

Test(editions, a_builder_sends_zero_if_the_field_has_presence)
{
    struct rpcrt_builder *b = rpcrt_builder_new();
    Shapes__Explicit message = SHAPES__EXPLICIT__INIT;
    Shapes__Mixed mixed = SHAPES__MIXED__INIT;

    RPCRT_SET(b, &message, count, 0);
    RPCRT_SET(b, &message, text, "");
    RPCRT_SET(b, &message, optional_inner->flag, false);
    EXPECT_SENT(
        message, "\x08\0\x12\0\x42\x02\x28\0",
        "{\"count\":0,\"text\":\"\",\"optionalInner\":{\"flag\":false}}");
    RPCRT_SET(b, &mixed, implicit, 0);
    RPCRT_SET(b, &mixed, word, "replaced");
    RPCRT_SET(b, &mixed, number, 0);
    EXPECT_SENT(mixed, "\x30\0\x40\0", "{\"number\":0,\"id\":0}");
    cr_expect_eq(rpcrt_builder_check(b), RPCRT_OK);
    rpcrt_builder_free(b);
}

Test(editions, the_last_entry_that_a_builder_puts_counts)
{
    struct rpcrt_builder *b = rpcrt_builder_new();
    Shapes__Mixed mixed = SHAPES__MIXED__INIT;
    Shapes__Mixed *received;

    RPCRT_PUT(b, &mixed, scores, "a", 1);
    RPCRT_PUT(b, &mixed, scores, "a", 2);
    received = rpcrt_copy_message(&mixed.base);
    cr_expect_eq(shapes__mixed__find_scores(&mixed, "a")->value, 2);
    cr_expect_eq(shapes__mixed__find_scores(received, "a")->value, 2);
    expect_json(&mixed.base, &editions_user_proto,
                "{\"scores\":{\"a\":2},\"id\":0}");
    shapes__mixed__free_unpacked(received, NULL);
    rpcrt_builder_free(b);
}

Test(editions, a_mask_copies_presence_and_restores_defaults)
{
    struct rpcrt_builder *b = rpcrt_builder_new();
    RPCRT_AUTO mask = RPCRT_NEW(b, google__protobuf__field_mask);
    Shapes__Defaults from = SHAPES__DEFAULTS__INIT;
    Shapes__Defaults to = SHAPES__DEFAULTS__INIT;

    RPCRT_SET(b, &from, count, 7); /* the default */
    from.flag = false;             /* present without its case */
    RPCRT_SET(b, &to, text, "old");
    cr_assert_eq(rpcrt_mask_apply(b, NULL, &from.base, &to.base), RPCRT_OK);
    cr_expect_str_eq(to.text, "old");
    RPCRT_APPEND(b, mask, paths, "text");
    cr_assert_eq(rpcrt_mask_apply(b, mask, &from.base, &to.base), RPCRT_OK);
    cr_expect_str_eq(to.text, "seven");
    EXPECT_SENT(to, "\x08\x07\x28\0", "{\"count\":7,\"flag\":false}");
    rpcrt_builder_free(b);
}

Test(editions, a_zero_is_sent_if_the_default_is_another_value)
{
    static char empty[] = "";
    Shapes__Defaults message = SHAPES__DEFAULTS__INIT;

    cr_expect(message.count == 7 && message.flag && message.data.len == 3 &&
              message.size == SHAPES__SIZE__SIZE_MEDIUM &&
              message.least == INT64_MIN && message.most == UINT64_MAX);
    cr_expect_str_eq(message.text, "seven");
    cr_expect_not(shapes__defaults__has_data(&message) ||
                  shapes__defaults__has_ratio(&message) ||
                  shapes__defaults__has_size(&message) ||
                  shapes__defaults__has_unknown(&message));
    EXPECT_SENT(message, "", "{}");
    message.count = 0;
    message.text = empty;
    message.data.len = 0;
    message.flag = false;
    message.size = SHAPES__SIZE__SIZE_ZERO;
    message.unknown = -message.unknown; /* any NaN counts as the default */
    EXPECT_SENT(message, "\x08\0\x12\0\x1a\0\x28\0\x30\0",
                "{\"count\":0,\"text\":\"\",\"data\":\"\",\"flag\":false,"
                "\"size\":\"SIZE_ZERO\"}");
    shapes__defaults__clear_count(&message);
    shapes__defaults__clear_text(&message);
    shapes__defaults__clear_data(&message);
    shapes__defaults__clear_flag(&message);
    shapes__defaults__clear_size(&message);
    EXPECT_SENT(message, "", "{}");
}

Test(editions, an_assigned_value_is_checked_like_any_other)
{
    Shapes__Explicit message = SHAPES__EXPLICIT__INIT, inner = {0};
    struct rpcrt__error error;

    message.optional_inner = &inner;
    cr_expect_neq(rpcrt__packable_check(NULL, &message.base, "request", &error),
                  RPCRT_OK);
    cr_expect_not_null(strstr(error.text, "optional_inner"), "%s", error.text);
}

/* `order.count` is an `optional` field of proto3. */
Test(editions, generated_pack_functions_send_assigned_values)
{
    static const char expected[] =
        "\x08\x01\x12\x02\x08\x05\x18\x09\x2a\x01\x03";
    Shapes__Explicit item = SHAPES__EXPLICIT__INIT;
    User__Order order = USER__ORDER__INIT;
    uint8_t bytes[32], scratch[32];
    ProtobufCBufferSimple buffer = PROTOBUF_C_BUFFER_SIMPLE_INIT(scratch);
    int32_t three = 3;

    item.count = 5;
    order.colour = SHAPES__COLOUR__COLOUR_RED;
    order.item = &item;
    order.count = 9;
    order.n_packed = 1;
    order.packed = &three;
    cr_expect_str_eq(order.note, "");
    cr_expect_eq(shapes__explicit__pack(&item, bytes), 2);
    cr_expect_eq(user__order__get_packed_size(&order), 11);
    cr_expect_eq(user__order__pack(&order, bytes), 11);
    cr_expect_arr_eq(bytes, expected, 11);
    cr_expect_eq(user__order__pack_to_buffer(&order, &buffer.base), 11);
    cr_expect_arr_eq(buffer.data, expected, 11);
    /* The limit that codegen/README.md states. */
    cr_expect_eq(protobuf_c_message_pack(&item.base, bytes), 0);
}

/* protobuf-c would leave out a string that points to its default. */
Test(editions, generated_pack_functions_use_rpcrt_without_assigned_values_too)
{
    Shapes__Mixed mixed = SHAPES__MIXED__INIT;

    mixed.choice_case = SHAPES__MIXED__CHOICE_WORD;
    mixed.word = mixed.implicit_text;
    cr_expect_eq(shapes__mixed__get_packed_size(&mixed), 4);
    cr_expect_eq(protobuf_c_message_get_packed_size(&mixed.base), 2);
}

Test(editions, features_decide_the_encoding)
{
    Shapes__Mixed message = SHAPES__MIXED__INIT;
    int32_t list[] = {1, 2};

    cr_expect_str_eq(message.implicit_text, "");
    message.n_packed = message.n_expanded = 2;
    message.packed = message.expanded = list;
    EXPECT_SENT(message, "\x1a\x02\x01\x02\x20\x01\x20\x02\x40\0",
                "{\"packed\":[1,2],\"expanded\":[1,2],\"id\":0}");
}

Test(editions, a_missing_required_field_is_an_error)
{
    ProtobufCMessage *message = NULL;
    struct rpcrt__arena arena;
    struct rpcrt__error error;

    rpcrt__arena_init(&arena, 1u << 16);
    cr_expect_neq(rpcrt__unpack(&shapes__mixed__descriptor,
                                (const uint8_t *)"\x08\x01", 2, &arena,
                                &message, &error),
                  RPCRT_OK);
    cr_expect_eq(rpcrt__unpack(&shapes__mixed__descriptor,
                               (const uint8_t *)"\x40\x01", 2, &arena, &message,
                               &error),
                 RPCRT_OK);
    rpcrt__arena_fini(&arena);
}

Test(editions, options_from_an_option_import_apply)
{
    static char secret[] = "hunter2";
    Modern__Login login = MODERN__LOGIN__INIT;
    char text[128];

    login.password = secret;
    (void)rpcrt_print(&login.base, &editions_modern_proto, text, sizeof text);
    cr_expect(strstr(text, "password") && !strstr(text, secret), "%s", text);
}

/* -- types made at run time ------------------------------------------------ */

static struct rpcrt_types *
load_set(void)
{
    static uint8_t set[32768];
    FILE *in = fopen("tests/codegen/editions/editions.binpb", "rb");
    struct rpcrt_types *types = NULL;
    size_t size;

    cr_assert_not_null(in);
    size = fread(set, 1, sizeof set, in);
    (void)fclose(in);
    cr_assert_eq(rpcrt_types_new(&types), RPCRT_OK);
    cr_assert(rpcrt_types_add_set(types, set, size) == RPCRT_OK &&
                  rpcrt_types_link(types) == RPCRT_OK,
              "%s", rpcrt_last_error());
    return types;
}

#define EXPECT_ENCODED(types, name, json, bytes)                               \
    expect_encoded(types, name, json, bytes, sizeof(bytes) - 1)

static void
expect_encoded(struct rpcrt_types *types, const char *name, const char *json,
               const char *bytes, size_t size)
{
    ProtobufCMessage *message = NULL;
    struct rpcrt_json_error error;

    cr_assert_eq(rpcrt_json_parse(
                     json, strlen(json), rpcrt_types_message(types, name),
                     rpcrt_types_file_of(types, name), NULL, &message, &error),
                 RPCRT_OK, "%s", error.text);
    expect_packed(message, bytes, size);
    protobuf_c_message_free_unpacked(message, NULL);
}

Test(editions, types_made_at_run_time_follow_the_features)
{
    TYPES_OF(types, load_set());
    const ProtobufCMessageDescriptor *type =
        rpcrt_types_message(types, "shapes.Explicit");
    ProtobufCMessage *empty = protobuf_c_message_unpack(type, NULL, 0, NULL);
    const char *text;

    memcpy(&text, (char *)empty + type->fields[1].offset, sizeof text);
    cr_expect_str_eq(text, "");
    expect_packed(empty, "", 0);
    protobuf_c_message_free_unpacked(empty, NULL);
    EXPECT_ENCODED(types, "shapes.Explicit", "{\"count\":0,\"text\":\"\"}",
                   "\x08\0\x12\0");
    EXPECT_ENCODED(types, "shapes.Mixed",
                   "{\"implicit\":0,\"packed\":[1],\"expanded\":[2],\"id\":0}",
                   "\x1a\x01\x01\x20\x02\x40\0");
    EXPECT_ENCODED(types, "migrated.Job", "{\"name\":\"\",\"id\":0}", "");
    EXPECT_ENCODED(types, "modern.Login", "{\"kind\":0}", "\x18\0");
    cr_expect_null(protobuf_c_message_unpack(
        rpcrt_types_message(types, "shapes.Mixed"), NULL, 0, NULL));
}

Test(editions, delimited_fields_are_left_out_like_groups)
{
    TYPES_OF(types, load_set());

    cr_expect_eq(rpcrt_types_message(types, "delimited.Grouped")->n_fields, 0);
    EXPECT_ENCODED(types, "delimited.Plain",
                   "{\"leaves\":{\"a\":{}},\"prefixed\":{}}",
                   "\x0a\x05\x0a\x01"
                   "a\x12\0\x12\0");
}

Test(editions, a_later_edition_is_refused_by_name)
{
    static const char file[] = "\x0a\x07"
                               "a.proto\x62\x08"
                               "editions\x70\xeb\x07";
    TYPES(types);

    cr_expect_eq(rpcrt_types_add(types, file, sizeof file - 1),
                 RPCRT_UNIMPLEMENTED);
    cr_expect_str_eq(rpcrt_last_error(),
                     "a.proto: the edition (number 1003, later than 2026) is "
                     "not supported: use proto2, proto3, or edition 2023, "
                     "2024 or 2026");
}

/* This is one of the limits in codegen/README.md. */
Test(editions, a_closed_enum_keeps_an_unknown_number)
{
    ProtobufCMessage *message = NULL;
    struct rpcrt__arena arena;
    struct rpcrt__error error;

    rpcrt__arena_init(&arena, 1u << 16);
    cr_assert_eq(rpcrt__unpack(&shapes__defaults__descriptor,
                               (const uint8_t *)"\x30\x63", 2, &arena, &message,
                               &error),
                 RPCRT_OK);
    cr_expect_eq((int)((const Shapes__Defaults *)message)->size, 99);
    rpcrt__arena_fini(&arena);
}
