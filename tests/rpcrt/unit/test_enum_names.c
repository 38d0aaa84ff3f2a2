/*
 * Edition 2026's names for enum values in JSON, in generated types and in those made at
 * run time. The files are in tests/codegen/editions/2026.
 */
#include <rpcrt/gen.h>
#include <rpcrt/rpcrt.h>

#include "editions/2026/named.rpc.h"
#include "editions/2026/order.rpc.h"
#include "rpcrt/unit/own_types.h"
#include "support/faulty_alloc.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static enum rpcrt_code
load(struct rpcrt_types **types)
{
    static uint8_t set[8192];
    FILE *in = fopen("tests/codegen/editions/2026.binpb", "rb");
    enum rpcrt_code code;
    size_t size;

    cr_assert_not_null(in);
    size = fread(set, 1, sizeof set, in);
    (void)fclose(in);
    code = rpcrt_types_new(types);
    code = code == RPCRT_OK ? rpcrt_types_add_set(*types, set, size) : code;
    return code == RPCRT_OK ? rpcrt_types_link(*types) : code;
}

/* Parse `json`, and expect it to print as `printed`. NULL means that it is rejected. */
static void
expect_printed(const ProtobufCMessageDescriptor *type,
               const struct rpcrt_file *file, const char *json,
               const char *printed)
{
    ProtobufCMessage *message = NULL;
    char *text = NULL;

    cr_assert_eq(
        rpcrt_json_parse(json, strlen(json), type, file, NULL, &message, NULL),
        printed != NULL ? RPCRT_OK : RPCRT_INVALID_ARGUMENT, "%s", json);
    if (printed != NULL) {
        cr_assert_eq(rpcrt_json_print(message, file, NULL, &text, NULL, NULL),
                     RPCRT_OK);
        cr_expect_str_eq(text, printed);
        free(text);
        protobuf_c_message_free_unpacked(message, NULL);
    }
}

static void
expect_names(const ProtobufCMessageDescriptor *shirt,
             const ProtobufCMessageDescriptor *order,
             const struct rpcrt_file *file)
{
    static const char all[] =
        "{\"others\":[\"small\",\"SIZE_UNSPECIFIED\",\"SIZE_PLAIN\",\"\","
        "\"\\\"\xc3\xa9\\\\?\?/\\n\",\"1.0\",\"SIZE_UNSET\",6,\"large\"]}";

    expect_printed(shirt, file, "{\"others\":[-1,0,1,2,3,4,5,6,7]}", all);
    expect_printed(shirt, file, all, all);
    expect_printed(
        shirt, file,
        "{\"size\":\"SIZE_BIG\",\"byLand\":{\"a\":\"SIZE_LARGE\"},\"fit\":"
        "\"FIT_UNSPECIFIED\"}",
        "{\"size\":\"large\",\"byLand\":{\"a\":\"large\"},\"fit\":\"any\"}");
    expect_printed(shirt, file, "{\"size\":\"slim\"}", NULL);
    expect_printed(shirt, file, "{\"size\":\"Large\"}", NULL);
    expect_printed(order, file, "{\"size\":\"small\"}", "{\"size\":\"small\"}");
}

Test(enum_names, are_printed_and_both_names_are_parsed)
{
    expect_names(&named__shirt__descriptor, &named__order__descriptor,
                 &editions_2026_order_proto);
}

Test(enum_names, work_at_run_time_whichever_allocation_fails)
{
    bool failed = true;

    faulty_alloc_install();
    for (size_t n = 0; failed; n++) {
        TYPES_OF(types, NULL);
        enum rpcrt_code code;

        faulty_alloc_fail_at(n);
        code = load(&types);
        failed = faulty_alloc_failed();
        faulty_alloc_fail_at(FAULTY_ALLOC_NEVER);
        cr_assert_eq(code, failed ? RPCRT_RESOURCE_EXHAUSTED : RPCRT_OK);
        if (!failed) {
            expect_names(rpcrt_types_message(types, "named.Shirt"),
                         rpcrt_types_message(types, "named.Order"),
                         rpcrt_types_file_of(types, "named.Order"));
        }
    }
    faulty_alloc_remove();
}

Test(enum_names, stay_out_of_c_and_of_printed_text)
{
    Named__Order order = NAMED__ORDER__INIT;
    char text[100];

    order.size = NAMED__SIZE__SIZE_LARGE;
    cr_expect_str_eq(named__size__name(order.size), "SIZE_LARGE");
    (void)rpcrt_print(&order.base, &editions_2026_order_proto, text,
                      sizeof text);
    cr_expect_not_null(strstr(text, "SIZE_LARGE"), "%s", text);
}

/* The file has enum E { A = 0 [(pb.enumvalue.json).string = "?"]; }, and ends with that name. */
Test(enum_names, must_be_utf8_without_zeros)
{
    char file[] = "\x0a\x07"
                  "a.proto\x62\x08"
                  "editions\x70\xea\x07\x2a\x12\x0a\x01"
                  "E\x12\x0d\x0a\x01"
                  "A\x10\0\x1a\x06\xb2\x3e\x03\x0a\x01?";

    for (int i = 0; i < 2; i++) {
        TYPES(types);

        file[sizeof file - 2] = "\0\xff"[i];
        cr_assert_eq(rpcrt_types_add(types, file, sizeof file - 1), RPCRT_OK);
        cr_expect_eq(rpcrt_types_link(types), RPCRT_INVALID_ARGUMENT);
        cr_expect_str_eq(
            rpcrt_last_error(),
            "a.proto: E: a JSON name that is not UTF-8, or has U+0000");
    }
}
