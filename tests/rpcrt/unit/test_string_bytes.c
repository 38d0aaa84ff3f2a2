/*
 * Strings that the plugin option bytes= turned into bytes: they hold U+0000, and
 * are still strings outside of C.
 */
#include "support/zeros.rpc.h"

#include "core/arena.h"
#include "wire/protobuf/unpack.h"

#include <criterion/criterion.h>
#include <rpcrt/json.h>
#include <rpcrt/message.h>
#include <rpcrt/print.h>
#include <stdlib.h>
#include <string.h>

/* Every kind of field, and map keys that differ only after a zero byte. */
static const char everything[] =
    "{\"text\":\"\xc3\xa4\\u0000b\",\"note\":\"\",\"word\":\"\\u0000\","
    "\"parts\":[\"\\u0000\",\"c\"],"
    "\"labels\":{\"k\\u0000a\":\"\\u0000\",\"k\\u0000b\":\"\",\"k\":\"v\"},"
    "\"raw\":\"AA==\"}";

static struct rpcrt__arena arena;
static const struct rpcrt_json_options options = {.allocator =
                                                      &arena.allocator};
static struct rpcrt_json_error error;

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

TestSuite(string_bytes, .init = set_up, .fini = tear_down);

/* Returns NULL if the text is rejected. */
static Sample__Zeros__Line *
parse(const char *text)
{
    ProtobufCMessage *message = NULL;

    return rpcrt_json_parse(
               text, strlen(text), &sample__zeros__line__descriptor,
               &support_zeros_proto, &options, &message, &error) == RPCRT_OK
               ? (Sample__Zeros__Line *)message
               : NULL;
}

Test(string_bytes, keep_u0000_through_json_and_binary)
{
    const Sample__Zeros__Line *line = parse(everything);
    ProtobufCMessage *again = NULL;
    struct rpcrt__error why;
    uint8_t packed[256];
    char *text = NULL;

    cr_assert_not_null(line, "%s", error.text);
    cr_assert_eq(line->text.len, 4);
    cr_expect_arr_eq(line->text.data, "\xc3\xa4\0b", 4);
    cr_expect(sample__zeros__line__has_note(line));
    cr_expect_eq(sample__zeros__line__find_labels(line, "k"), line->labels[2]);
    cr_expect_null(sample__zeros__line__find_labels(line, ""));
    cr_assert_eq(rpcrt__unpack(line->base.descriptor, packed,
                               sample__zeros__line__pack(line, packed), &arena,
                               &again, &why),
                 RPCRT_OK);
    cr_assert_eq(rpcrt_json_print(again, &support_zeros_proto, &options, &text,
                                  NULL, NULL),
                 RPCRT_OK);
    cr_expect_str_eq(text, everything);
}

/* protoc-gen-c gives them a default of the wrong type, which the plugin removes. */
Test(string_bytes, have_no_default)
{
    const ProtobufCMessageDescriptor *type = &sample__zeros__line__descriptor;

    for (unsigned i = 0; i < type->n_fields; i++) {
        cr_expect(type->fields[i].type != PROTOBUF_C_TYPE_BYTES ||
                      type->fields[i].default_value == NULL,
                  "%s", type->fields[i].name);
    }
}

Test(string_bytes, are_printed_as_text)
{
    const Sample__Zeros__Line *line =
        parse("{\"text\":\"\xc3\xa4\\u0000\",\"raw\":\"w6Q=\"}");
    char text[64];

    cr_assert_not_null(line, "%s", error.text);
    (void)rpcrt_print(&line->base, &support_zeros_proto, text, sizeof text);
    cr_expect_str_eq(text, "text: \"\xc3\xa4\\000\" raw: \"\\303\\244\"");
}

Test(string_bytes, with_invalid_utf8_make_no_json)
{
    static uint8_t half[] = {'a', 0xc3};
    Sample__Zeros__Line line = SAMPLE__ZEROS__LINE__INIT;
    char *text = NULL;

    line.text = (ProtobufCBinaryData){sizeof half, half};
    cr_expect_eq(rpcrt_json_print(&line.base, &support_zeros_proto, &options,
                                  &text, NULL, &error),
                 RPCRT_INVALID_ARGUMENT);
    cr_expect_str_eq(
        error.text,
        "sample.zeros.Line: a string that is not UTF-8, in the field text");
}

Test(string_bytes, as_keys_make_a_map_without_order)
{
    const Sample__Zeros__Line *a =
        parse("{\"labels\":{\"\\u0000a\":\"1\",\"\\u0000b\":\"2\"}}");
    const Sample__Zeros__Line *b =
        parse("{\"labels\":{\"\\u0000b\":\"2\",\"\\u0000a\":\"1\"}}");
    const Sample__Zeros__Line *c =
        parse("{\"labels\":{\"\\u0000b\":\"1\",\"\\u0000a\":\"2\"}}");

    cr_assert(a != NULL && b != NULL && c != NULL);
    cr_expect(rpcrt_equal(&a->base, &b->base));
    cr_expect_not(rpcrt_equal(&a->base, &c->base));
}

Test(string_bytes, are_proposed_for_u0000_in_other_strings)
{
    static const char *const cases[][2] = {
        {"{\"labels\":{\"a\":\"\"},\"plain\":\"\\u0000\"}", "plain"},
        {"{\"plainLabels\":{\"\\u0000\":\"\"}}", "PlainLabelsEntry.key"},
        {"{\"plainLabels\":{\"\":\"\\u0000\"}}", "PlainLabelsEntry.value"},
    };
    static const char advice[] = "U+0000 in a string; to accept it, generate "
                                 "with --rpcrt_opt=bytes=sample.zeros.Line.";

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const char *at;

        cr_assert_null(parse(cases[i][0]));
        at = strstr(error.text, advice);
        cr_assert_not_null(at, "%s", error.text);
        cr_expect_str_eq(at + strlen(advice), cases[i][1]);
    }
}
