/*
 * An Any whose type its .proto doesn't import, through a server's JSON, its reflection,
 * and rpcctl. The server has the service ops.Ops, the probe service, and the added
 * types of support/sample.proto.
 */
#include "clients/rpcctl/desk.h"
#include "support/sample.rpc.h"

#include <rpcrt/reflection.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* Each method answers with the bytes of its request. With Raw, a test can make the
 * server send any Operation. */
static const char ops_proto[] =
    "syntax = 'proto3'; package ops;\n"
    "import 'google/protobuf/any.proto';\n"
    "import 'google/protobuf/timestamp.proto';\n"
    "message Operation { google.protobuf.Any result = 1;\n"
    "  google.protobuf.Timestamp at = 2; string name = 3; }\n"
    "message Raw { message Any { string url = 1; bytes value = 2; }\n"
    "  message Time { int64 seconds = 1; }\n"
    "  Any result = 1; Time at = 2; string name = 3; }\n"
    "message Status { google.protobuf.Any detail = 3; }\n"
    "message RawStatus { Raw.Any detail = 3; }\n"
    "service Ops {\n"
    "  rpc Get(Operation) returns (Operation);\n"
    "  rpc Make(Raw) returns (Operation);\n"
    "  rpc Watch(Raw) returns (stream Operation);\n"
    "  rpc Fail(RawStatus) returns (Status);\n"
    "}\n";

#define SECRET "{\"@type\":\"x/sample.v1.Secret\",\"pin\":\"1234\"}"
#define COUNT "{\"@type\":\"x/probe.v1.CountReply\",\"count\":\"7\"}"

static const char with_secret[] = "{\"result\":" SECRET "}";

struct ops {
    struct desk desk; /* its file of descriptors has only ops.proto */
    struct rpcrt_types *types;
};

/* -- the server ------------------------------------------------------------ */

static void *
call_alloc(void *ctx, size_t size)
{
    return rpcrt_ctx_alloc(ctx, size);
}

static void
call_free(void *ctx, void *block)
{
    (void)ctx;
    (void)block;
}

static enum rpcrt_code
echo(const void *table, void *types, struct rpcrt_ctx *ctx,
     const ProtobufCMessage *request, ProtobufCMessage *reply)
{
    ProtobufCAllocator allocator = {call_alloc, call_free, ctx};
    const ProtobufCMessageDescriptor *type =
        rpcrt_types_message(types, "ops.Operation");
    uint8_t bytes[256];
    size_t size = protobuf_c_message_pack(request, bytes);
    const ProtobufCMessage *operation;

    (void)table;
    if (strcmp(rpcrt_ctx_method(ctx), "/ops.Ops/Fail") == 0) {
        (void)rpcrt_ctx_fail(ctx, RPCRT_ABORTED, "no");
        cr_assert_eq(rpcrt_ctx_set_details(ctx, bytes, size), RPCRT_OK);
        return RPCRT_ABORTED;
    }
    operation = protobuf_c_message_unpack(type, &allocator, size, bytes);
    if (reply == NULL) {
        cr_assert_eq(rpcrt_ctx_reply(ctx, operation), RPCRT_OK);
        return rpcrt_ctx_reply(ctx, operation);
    }
    memcpy(reply, operation, type->sizeof_message);
    return RPCRT_OK;
}

static enum rpcrt_code
serve(struct rpcrt_server *server, void *types)
{
    static rpcrt_glue_fn *const glue[] = {echo, echo, echo, echo};

    cr_assert_eq(rpcrt_server_add(server, rpcrt_types_service(types, "ops.Ops"),
                                  glue, NULL, types),
                 RPCRT_OK);
    cr_assert_eq(rpcrt_server_add_types(server, &support_sample_proto),
                 RPCRT_OK);
    return rpcrt_reflection_serve(server);
}

static void
ops_open(struct ops *ops, const char *transport)
{
    static uint8_t set[1 << 14];
    char command[600];
    char path[160];
    size_t size;
    FILE *in;

    desk_open(&ops->desk, NULL);
    (void)snprintf(command, sizeof command,
                   "protoc -I%s -I/usr/include --include_imports -o%s %s",
                   ops->desk.folder, ops->desk.set,
                   desk_write(&ops->desk, "ops.proto", ops_proto, path));
    cr_assert_eq(system(command), 0);
    in = fopen(ops->desk.set, "rb");
    cr_assert_not_null(in);
    size = fread(set, 1, sizeof set, in);
    (void)fclose(in);
    cr_assert_eq(rpcrt_types_new(&ops->types), RPCRT_OK);
    cr_assert_eq(rpcrt_types_add_set(ops->types, set, size), RPCRT_OK);
    cr_assert_eq(rpcrt_types_link(ops->types), RPCRT_OK);
    bed_open_with(&ops->desk.bed, transport, serve, ops->types);
}

static void
ops_close(struct ops *ops)
{
    desk_close(&ops->desk);
    rpcrt_types_free(ops->types);
}

#define OPS(...) OPEN(ops, __VA_ARGS__)

/* -- tests ----------------------------------------------------------------- */

Test(any, may_have_a_bare_type_name, .timeout = 60)
{
    OPS(ops, "ipc");
    struct desk *desk = &ops.desk;

    EXPECT_EXIT(desk, 0,
                RPCCTL_REFLECTED(desk, "call", "ops.Ops/Make", "--json",
                                 "result.url=probe.v1.CountReply",
                                 "result.value=\x08\x07"));
    EXPECT_OUT(desk, "{\"result\":{\"@type\":\"probe.v1.CountReply\","
                     "\"count\":\"7\"}}\n");
}

Test(any, rpcctl_fetches_its_type_by_reflection, .timeout = 60)
{
    OPS(ops, "ipc");
    struct desk *desk = &ops.desk;

    EXPECT_EXIT(desk, 0,
                RPCCTL_REFLECTED(desk, "call", "ops.Ops/Get", "--json", "-v",
                                 with_secret));
    EXPECT_OUT(desk, "{\"result\":" SECRET "}\n");
    EXPECT_IN(desk->result.err, "\"pin\":\"[redacted]\"");
    EXPECT_NOT_IN(desk->result.err, "warning");
    EXPECT_EXIT(desk, 0,
                RPCCTL_REFLECTED(desk, "call", "ops.Ops/Watch",
                                 "result.url=x/probe.v1.CountReply",
                                 "result.value=\x08\x07"));
    EXPECT_OUT(desk, "{\"result\":" COUNT "}\n{\"result\":" COUNT "}\n");
    EXPECT_EXIT(desk, 64 + RPCRT_ABORTED,
                RPCCTL_REFLECTED(desk, "call", "ops.Ops/Fail",
                                 "detail.url=x/sample.v1.Secret",
                                 "detail.value:=\"CgQxMjM0\""));
    EXPECT_IN(desk->result.err, "Secret\",\"pin\":\"[redacted]\"}\n");
    EXPECT_EXIT(desk, 2,
                RPCCTL_REFLECTED(desk, "call", "ops.Ops/Get",
                                 "{\"result\":{\"@type\":\"x/no.Such\"}}"));
    EXPECT_IN(desk->result.err, "\"x/no.Such\"; the server's reflection");
    cr_assert_eq(rpcrt_server_add_types(desk->bed.server, &support_probe_proto),
                 RPCRT_FAILED_PRECONDITION);
}

Test(any, rpcctl_shows_what_json_cannot_represent, .timeout = 60)
{
    OPS(ops, "ipc");
    struct desk *desk = &ops.desk;

    EXPECT_EXIT(desk, 0,
                RPCCTL_REFLECTED(desk, "call", "ops.Ops/Watch", "name=a",
                                 "result.url=x/no.Such", "result.value=hi",
                                 "at.seconds=1700000000000"));
    EXPECT_IN(desk->result.out,
              "{\"result\":{\"@type\":\"x/no.Such\",\"@error");
    EXPECT_IN(desk->result.out,
              "\"@value\":\"aGk=\"},\"at\":{\"@error\":\"google.protobuf."
              "Timestamp: out of range\",\"seconds\":\"1700000000000\"},"
              "\"name\":\"a\"}\n");
    /* Each warning comes once, for two replies. */
    cr_assert_str_eq(desk->result.err,
                     "rpcctl: call: warning: google.protobuf.Any: no type "
                     "\"x/no.Such\"; the server's reflection doesn't offer it; "
                     "give --descriptors FILE with its .proto\n"
                     "rpcctl: call: warning: google.protobuf.Timestamp: out of "
                     "range\n");
    EXPECT_EXIT(desk, 64 + RPCRT_ABORTED,
                RPCCTL(desk, "call", "Fail", "detail.url=x/no.Such",
                       "detail.value=hi"));
    EXPECT_IN(desk->result.err,
              "file of --descriptors\",\"@value\":\"[redacted]\"}");
}

/* Here the server converts to and from JSON, and so does rpcctl's channel. */
Test(any, a_server_knows_its_services_and_added_types, .timeout = 60)
{
    cr_assert_eq(setenv("BED_HTTP", "connect+h2", 1), 0);
    OPS(ops, "tcp");
    struct desk *desk = &ops.desk;

    EXPECT_EXIT(
        desk, 0,
        RPCCTL_REFLECTED(desk, "call", "ops.Ops/Get", "--json", with_secret));
    EXPECT_OUT(desk, "{\"result\":" SECRET "}\n");
    /* rpcctl hasn't fetched this type, and prints the server's JSON. */
    EXPECT_EXIT(desk, 0,
                RPCCTL_REFLECTED(desk, "call", "ops.Ops/Watch",
                                 "result.url=x/probe.v1.CountReply",
                                 "result.value=\x08\x07"));
    EXPECT_OUT(desk, "{\"result\":" COUNT "}\n{\"result\":" COUNT "}\n");
    EXPECT_EXIT(
        desk, 64 + RPCRT_INTERNAL,
        RPCCTL_REFLECTED(desk, "call", "ops.Ops/Make", "result.url=x/no.Such"));
    EXPECT_IN(desk->result.err, "with rpcrt_server_add_types()");
}

/* Post JSON to a method of Ops below a URL, and return the response without its
 * zero bytes. */
static const char *
post(const char *url, const char *method, const char *json)
{
    static char body[2048];
    bool streams = strcmp(method, "Watch") == 0;
    char envelope[32] = "";
    char command[600];
    FILE *curl;

    if (streams) {
        (void)snprintf(envelope, sizeof envelope, "\\0\\0\\0\\0\\%03zo",
                       strlen(json));
    }
    (void)snprintf(command, sizeof command,
                   "printf '%s%s' | curl -s --noproxy '*' --data-binary @- "
                   "-H 'content-type: application/%sjson' %s/ops.Ops/%s | "
                   "tr -d '\\0'",
                   envelope, json, streams ? "connect+" : "", url, method);
    curl = popen(command, "r");
    cr_assert_not_null(curl);
    body[fread(body, 1, sizeof body - 1, curl)] = '\0';
    cr_assert_eq(pclose(curl), 0);
    return body;
}

Test(any, rpcctl_ui_fetches_its_type_too, .timeout = 60)
{
    OPS(ops, "ipc");
    struct desk_run run;
    char url[128] = "";
    const char *body;

    desk_start(&ops.desk, &run, (const char *const[]){"ui", NULL});
    for (size_t n = 0; n < sizeof url - 1 && strchr(url, '\n') == NULL; n++) {
        cr_assert_eq(read(run.out, &url[n], 1), 1);
    }
    *strrchr(url, '/') = '\0';
    body = post(
        url, "Watch",
        "{\"result\":{\"url\":\"x/probe.v1.CountReply\",\"value\":\"CAc=\"}}");
    EXPECT_IN(body, COUNT);
    cr_assert_str_eq(post(url, "Get", with_secret), with_secret);
    body = post(url, "Make",
                "{\"result\":{\"url\":\"x/no.Such\",\"value\":\"aGk=\"}}");
    EXPECT_IN(body, "\"@value\":\"aGk=\"}}");
    body = post(url, "Fail",
                "{\"detail\":{\"url\":\"type.googleapis.com/sample.v1.Secret\","
                "\"value\":\"CgQxMjM0\"}}");
    EXPECT_IN(body, "Secret\",\"pin\":\"[redacted]\"}}]}");
    cr_assert_eq(desk_end(&run, SIGTERM), 0);
}
