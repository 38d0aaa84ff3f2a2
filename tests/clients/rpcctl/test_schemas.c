/*
 * describe, template and call with schemas that are hard for them. Each test has its own
 * .proto. The probe service's Echo returns the bytes of field 1, whatever their type.
 */
#include "clients/rpcctl/desk.h"

#include <stdio.h>
#include <stdlib.h>

#define IMPORT(name) "import 'google/protobuf/" name ".proto';"
#define PROTO2 "syntax = 'proto2'; package probe.v1;"
#define PROTO3 "syntax = 'proto3'; package probe.v1;"
#define ECHO(request, reply)                                                   \
    "service Probe { rpc Echo(" request ") returns (" reply "); }"

/* Replace the desk's descriptors. */
static void
compile(struct desk *desk, const char *proto)
{
    char command[600];
    char path[160];

    (void)snprintf(command, sizeof command,
                   "protoc -I%s -Irpcrt/googleapis -I/usr/include "
                   "--include_imports -o%s %s",
                   desk->folder, desk->set,
                   desk_write(desk, "a.proto", proto, path));
    cr_assert_eq(system(command), 0);
}

/* Compile messages M0 to Mn. Each has some fields of the next, and Mn has `last`. */
static void
compile_chain(struct desk *desk, const char *head, unsigned n, unsigned width,
              const char *last)
{
    char *proto = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&proto, &size);

    cr_assert_not_null(out);
    (void)fputs(head, out);
    for (unsigned i = 0; i < n; i++) {
        (void)fprintf(out, "message M%u {", i);
        for (unsigned j = 1; j <= width; j++) {
            (void)fprintf(out, "M%u f%u = %u;", i + 1, j, j);
        }
        (void)fputs("}\n", out);
    }
    (void)fprintf(out, "message M%u { %s }\n", n, last);
    cr_assert_eq(fclose(out), 0);
    compile(desk, proto);
    free(proto);
}

/* Check that Echo's template has no warning, contains a text, and can be sent. */
static void
expect_template(struct desk *desk, const char *part)
{
    EXPECT_EXIT(desk, 0, RPCCTL(desk, "template", "Echo", "--json"));
    cr_assert_str_empty(desk->result.err);
    EXPECT_IN(desk->result.out, part);
    EXPECT_EXIT(desk, 0, RPCCTL(desk, "call", "Echo", desk->result.out));
}

/* clang-format off */

#define ROUTES PROTO3 "import 'google/api/annotations.proto'; message M {}"

Test(schemas, describe_shows_routes_as_protoc_takes_them, .timeout = 60)
{
#define SERVICE \
        "service S {\n" \
        "  rpc A(M) returns (M) {\n" \
        "    option (google.api.http) = {\n" \
        "      patch: \"/v1/{name=a/*}\"\n" \
        "      body: \"*\"\n" \
        "      additional_bindings {\n" \
        "        custom {\n" \
        "          kind: \"HEAD\"\n" \
        "          path: \"/\\033\\042\\000\"\n" \
        "        }\n" \
        "      }\n" \
        "      response_body: \"b\"\n" \
        "    };\n" \
        "  }\n" \
        "}\n"
    DESK(desk, NULL);
    compile(&desk, ROUTES SERVICE);
    EXPECT_EXIT(&desk, 0, RPCCTL(&desk, "describe", "S"));
    EXPECT_OUT(&desk, SERVICE);
    compile(&desk, ROUTES "service S { rpc A(M) returns (M) {"
        "option (google.api.http).post = '/a'; option (google.api.http).body = '*'; } }");
    EXPECT_EXIT(&desk, 0, RPCCTL(&desk, "describe", "A"));
    EXPECT_IN(desk.result.out, "= {\n    post: \"/a\"\n    body: \"*\"\n  };\n");
}

Test(schemas, a_stream_takes_scalars_in_one_argument, .timeout = 60)
{
    DESK(desk, "ipc");
    compile(&desk, PROTO3 IMPORT("wrappers")
        "service Probe { rpc Chat(stream google.protobuf.BytesValue)"
        "                returns (stream google.protobuf.BytesValue);"
        "                rpc Sum(stream google.protobuf.BoolValue)"
        "                returns (google.protobuf.UInt64Value); }");
    EXPECT_EXIT(&desk, 0, RPCCTL(&desk, "call", "Chat", "\"YQ==\" \"Yg==\""));
    EXPECT_OUT(&desk, "\"YQ==\"\n\"Yg==\"\n");
    EXPECT_EXIT(&desk, 0, RPCCTL(&desk, "call", "Sum", "false false false"));
    EXPECT_OUT(&desk, "\"3\"\n");
}

Test(schemas, describe_shows_each_used_type_once, .timeout = 60)
{
    char path[160];

    DESK(desk, NULL);
    (void)desk_write(&desk, "b.proto",
        "syntax = 'proto3'; package money; message Price { int64 cents = 1; }", path);
    compile(&desk, PROTO3 IMPORT("timestamp") "import 'b.proto';" ECHO("Ask", "Answer")
        "message Ask { map<string, Item> items = 1; Shop.Shelf shelf = 2; }"
        "message Answer { Colour colour = 1; google.protobuf.Timestamp at = 2; }"
        "message Item { enum Size { S = 0; } Size size = 1; money.Price price = 2; Ask ask = 3; }"
        "message Shop { message Shelf { Item top = 1; } }"
        "enum Colour { RED = 0; }");
    EXPECT_EXIT(&desk, 0, RPCCTL(&desk, "describe", "Echo"));
    EXPECT_OUT(&desk,
        "rpc Echo(Ask) returns (Answer);\n\n"
        "message Ask {\n  map<string, Item> items = 1;\n  Shop.Shelf shelf = 2;\n}\n\n"
        "message Answer {\n  Colour colour = 1;\n  google.protobuf.Timestamp at = 2;\n}\n\n"
        "// probe.v1.Shop.Shelf:\nmessage Shelf {\n  Item top = 1;\n}\n\n"
        "message Item {\n  enum Size {\n    S = 0;\n  }\n"
        "  Item.Size size = 1;\n  money.Price price = 2;\n  Ask ask = 3;\n}\n\n"
        "// money.Price:\nmessage Price {\n  int64 cents = 1;\n}\n\n"
        "enum Colour {\n  RED = 0;\n}\n\n"
        "// google.protobuf.Timestamp in JSON: \"2026-01-31T09:30:00Z\"\n");
    EXPECT_EXIT(&desk, 0, RPCCTL(&desk, "describe", "Answer"));
    EXPECT_IN(desk.result.out, "}\n\nenum Colour {");
    EXPECT_EXIT(&desk, 0, RPCCTL(&desk, "describe", "Answer", "--brief"));
    EXPECT_NOT_IN(desk.result.out, "RED");
    compile_chain(&desk, PROTO3, 500, 1, "");
    EXPECT_EXIT(&desk, 0, RPCCTL(&desk, "describe", "M0"));
    EXPECT_IN(desk.result.err, "more types are used than are shown");
}

Test(schemas, template_handles_well_known_types, .timeout = 60)
{
    DESK(desk, "ipc");
    compile(&desk, PROTO3 IMPORT("field_mask") IMPORT("struct") IMPORT("any")
        ECHO("Box", "Box") "message Box { All all = 1; }"
        "message All { google.protobuf.FieldMask mask = 1;"
        "  map<int32, google.protobuf.FieldMask> masks = 2; repeated google.protobuf.Any any = 3;"
        "  google.protobuf.ListValue list = 4; repeated google.protobuf.NullValue nulls = 5; }");
    expect_template(&desk, "{\"masks\":{\"0\":\"\"},\"any\":[{}],"
                           "\"list\":[null],\"nulls\":[null]}");
    compile(&desk, PROTO2 IMPORT("field_mask") ECHO("Box", "Box")
        "message Box { optional All all = 1; } message All {"
        "  optional google.protobuf.FieldMask a = 1; required google.protobuf.FieldMask b = 2;"
        "  repeated google.protobuf.FieldMask c = 3; }");
    expect_template(&desk, "{\"b\":\"\",\"c\":[\"\"]}");
}

Test(schemas, template_keeps_required_fields_of_recursive_types, .timeout = 60)
{
    DESK(desk, "ipc");
    compile(&desk, PROTO2 ECHO("Box", "Box") "message Box { optional Node node = 1; }"
        "message Node { required int32 id = 1; optional Edge edge = 2; map<int32, Node> all = 3; }"
        "message Edge { required Node to = 1; }");
    expect_template(&desk, "{\"id\":0,\"edge\":{\"to\":{\"id\":0,\"all\":{}}},"
                           "\"all\":{\"0\":{\"id\":0,\"all\":{}}}}");
    compile(&desk, PROTO2 ECHO("Box", "Box") "message Box { required Box box = 1; }");
    EXPECT_EXIT(&desk, 1, RPCCTL(&desk, "template", "Echo"));
    EXPECT_IN(desk.result.err, "Box has required fields that are recursive");
}

/* 200 fields on each of 12 levels. The request's last field must not pay for that. */
Test(schemas, template_drops_levels_of_a_huge_request, .timeout = 60)
{
    DESK(desk, NULL);
    compile_chain(&desk, PROTO3 IMPORT("duration") ECHO("Box", "Box")
        "message Box { M0 tree = 1; google.protobuf.Duration age = 2; }", 12, 200, "");
    EXPECT_EXIT(&desk, 0, RPCCTL(&desk, "template", "Echo", "--json"));
    EXPECT_OUT(&desk, "{\"tree\":{},\"age\":\"0s\"}\n");
    EXPECT_IN(desk.result.err, "warning: the template is cut at depth 1");
}

Test(schemas, a_request_may_be_any_json_value, .timeout = 60)
{
    static const char *const values[] = {
        "\"hello\"", "\"a=\\\"b\"", "\"tcp://x\"", "-1.5", "7", "true", "false", "null",
        "[1,\"a=b\"]"};
    char line[64];

    DESK(desk, "ipc");
    compile(&desk, PROTO3 IMPORT("struct")
        "service Probe { rpc Other(google.protobuf.Value) returns (google.protobuf.Value);"
        "  rpc Echo(google.protobuf.Struct) returns (google.protobuf.Struct); }");
    for (size_t i = 0; i < sizeof values / sizeof values[0]; i++) {
        EXPECT_EXIT(&desk, 64 + RPCRT_UNIMPLEMENTED,
                    RPCCTL(&desk, "call", "Other", values[i], "-v"));
        (void)snprintf(line, sizeof line, "\n> %s, ", values[i]);
        EXPECT_IN(desk.result.err, line);
    }
    /* An item stays an item, whatever its key begins with. */
    EXPECT_EXIT(&desk, 0, RPCCTL(&desk, "call", "Echo", "\"a\"=\"b\"", "--json"));
    EXPECT_OUT(&desk, "{\"\\\"a\\\"\":\"\\\"b\\\"\"}\n");
}

static const char zeros[] =
    "{\"all\":{\"text\":\"a\\u0000b\",\"map\":{\"\\u0000\":\"\\u0000\"},"
    "\"notes\":{\"\\u0000\":\"\\u0000\"},\"wrapped\":\"\\u0000\",\"empty\":\"\"}}\n";

Test(schemas, strings_may_hold_any_bytes, .timeout = 60)
{
    DESK(desk, "ipc");
    compile(&desk, PROTO2 IMPORT("struct") IMPORT("wrappers") ECHO("Box", "Box")
        "message Box { optional All all = 1; }"
        "message All { optional string text = 1 [default = 'a\\\\']; map<string, string> map = 2;"
        "  optional google.protobuf.Struct notes = 3;"
        "  optional google.protobuf.StringValue wrapped = 4; optional string empty = 5; }");
    EXPECT_EXIT(&desk, 0, RPCCTL(&desk, "call", "Echo", zeros, "--json"));
    EXPECT_OUT(&desk, zeros);
    EXPECT_EXIT(&desk, 0, RPCCTL(&desk, "call", "Echo", "all.text=text", "--json"));
    EXPECT_OUT(&desk, "{\"all\":{\"text\":\"text\"}}\n");
    /* The reply is Latin-1. */
    compile(&desk, PROTO3 ECHO("Raw", "Text")
        "message Raw { bytes raw = 1; } message Text { string text = 1; }");
    EXPECT_EXIT(&desk, 0, RPCCTL(&desk, "call", "Echo", "raw=M\xfcsli", "--json"));
    EXPECT_OUT(&desk, "{\"text\":\"M\xef\xbf\xbdsli\"}\n");
    EXPECT_IN(desk.result.err, "warning: probe.v1.Text: a string that is not UTF-8");
    EXPECT_EXIT(&desk, 0, RPCCTL(&desk, "load", "Echo", "raw=\xfc", "--count", "3"));
}

/* clang-format on */
