/*
 * The requests that RPCRT_ASSERT_SURVIVES() sends, as a handler gets them.
 */
#include "editions/shapes.rpc.h"
#include "support/awkward.rpc.h"
#include "support/json.rpc.h"
#include "support/sample.rpc.h"
#include "support/sample2.rpc.h"
#include <rpcrt/test.h>

/* The requests as JSON, with ' for ", each between two line feeds. */
static struct rpcrt__test_buffer seen;
static size_t n_seen;
static bool sends_extremes;

static enum rpcrt_code
note(const void *file, void *self, struct rpcrt_ctx *ctx,
     const ProtobufCMessage *request, ProtobufCMessage *reply)
{
    char *json = NULL;

    (void)self, (void)ctx, (void)reply;
    n_seen++;
    if (rpcrt_json_print(request, file, NULL, &json, NULL, NULL) == RPCRT_OK) {
        for (char *c = json; (c = strchr(c, '"')) != NULL;) {
            *c = '\'';
        }
        rpcrt__test_say(&seen, json);
        rpcrt__test_say(&seen, "\n");
        free(json);
    }
    return RPCRT_NOT_FOUND;
}

/* Try a method that takes this type, with a sample in JSON or NULL. */
static void
collect(const struct rpcrt_file *file, const ProtobufCMessageDescriptor *type,
        const char *json)
{
    static rpcrt_glue_fn *const glue[] = {note};
    const struct rpcrt_method method = {
        .path = "/t.T/M", .request = type, .reply = type};
    const struct rpcrt_service service = {"t.T", &method, 1, file};
    ProtobufCMessage *sample = NULL;

    seen.size = n_seen = 0;
    rpcrt__test_say(&seen, "\n");
    RPCRT_ASSERT_OK(NULL, rpcrt_server_add(rpcrt_test_server(NULL), &service,
                                           glue, file, NULL));
    if (sends_extremes) {
        RPCRT_ASSERT_SURVIVES_EXTREMES(rpcrt_test_call(), "", &service);
    } else if (json == NULL) {
        RPCRT_ASSERT_SURVIVES(rpcrt_test_call(), &service);
    } else {
        RPCRT_ASSERT_OK(NULL, rpcrt_json_parse(json, strlen(json), type, file,
                                               NULL, &sample, NULL));
        RPCRT_ASSERT_SURVIVES(rpcrt_test_call(), &service, sample);
    }
    protobuf_c_message_free_unpacked(sample, NULL);
    rpcrt_test_end();
}

static bool
saw(const char *text)
{
    return strstr(seen.data, text) != NULL;
}

Test(survive_requests, are_the_same_in_each_run)
{
    char *first;

    collect(&support_awkward_proto, &awkward__set_request__descriptor, NULL);
    first = strdup(seen.data);
    cr_expect(saw("\n{}\n{'prefix':{}}\n{'prefix':{'elem':['a']}}\n"));
    cr_expect(saw("\n{'prefix':{'elem':['']}}\n"));
    cr_expect(saw("\n{'replace':[{'val':{'intVal':'1'}}]}\n"));
    cr_expect(saw("\n{'update':[{'val':{'decimalVal':{'real':1}}}]}\n"));
    cr_expect(saw("\n{'encoding':'ASCII'}\n{'encoding':3}\n"));
    cr_expect(saw("\n{'encoding':-2147483648}\n"));
    collect(&support_awkward_proto, &awkward__set_request__descriptor, NULL);
    cr_expect_str_eq(seen.data, first);
    free(first);
}

Test(survive_requests, keep_the_rest_of_a_sample)
{
    collect(
        &support_awkward_proto, &awkward__set_request__descriptor,
        "{\"update\": [{\"val\": {\"stringVal\": \"x\"}}, {\"path\": {}}]}");
    cr_expect(saw("\n{'update':[{'val':{'stringVal':'x'}},{'path':{}}]}\n"));
    cr_expect(saw("\n{'update':[{'val':{'intVal':'1'}},{'path':{}}]}\n"));
    cr_expect(saw("\n{'update':[{'val':{}},{'path':{}}]}\n"));
}

/* A request without a required field would fail the assertion. */
Test(survive_requests, have_required_fields)
{
    collect(&support_sample2_proto, &sample__v2__old__descriptor, NULL);
    cr_expect(saw("\n{'id':'','point':{'x':0},'sure':0}\n"));
    cr_expect(saw("'series':{'readings':[{'count':'0'}]}"));
    collect(&editions_shapes_proto, &shapes__mixed__descriptor, NULL);
    cr_expect(saw("\n{'id':0}\n"));
}

Test(survive_requests, have_unknown_numbers_only_in_open_enums)
{
    collect(&editions_shapes_proto, &shapes__defaults__descriptor, NULL);
    cr_expect(saw("\n{'colour':2}\n"));
    cr_expect(saw("\n{'size':'SIZE_MEDIUM'}\n"));
    cr_expect_not(saw("'size':3") || saw("'size':2147483647"));
}

/* Each of a type's eight places has three choices a field in three surroundings. */
Test(survive_requests, are_few_for_recursive_types)
{
    collect(&support_sample_proto, &sample__v1__node__descriptor, NULL);
    cr_expect_gt(n_seen, 10);
    cr_expect_leq(n_seen, 8 * 3 * 3 * sample__v1__node__descriptor.n_fields);
}

Test(survive_requests, cover_each_kind_of_field)
{
    collect(&support_sample_proto, &sample__v1__everything__descriptor, NULL);
    cr_expect(saw("\n{'real':1}\n") && saw("\n{'precise':1}\n"));
    cr_expect(saw("\n{'u64':'1'}\n") && saw("\n{'numbers':[0]}\n"));
    collect(&support_json_proto, &sample__json__known__descriptor, NULL);
    cr_expect(saw("\n{'any':{}}\n"));
    cr_expect(saw("\n{'any':{'@type':'type.googleapis.com/google.protobuf."));
}

Test(survive_requests, have_extreme_values_only_on_request, .timeout = 300)
{
    static const char *const extremes[] = {
        "{'i32':-1}",
        "{'i32':-2147483648}",
        "{'s32':2147483647}",
        "{'s32':-2147483648}",
        "{'sf32':-1}",
        "{'i64':'9223372036854775807'}",
        "{'s64':'-9223372036854775808'}",
        "{'sf64':'70000'}",
        "{'u32':4294967295}",
        "{'f32':100}",
        "{'u64':'18446744073709551615'}",
        "{'real':'NaN'}",
        "{'precise':'Infinity'}",
        "{'precise':-1}",
        "{'name':'aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa'}",
        "{'data':'YWFhYWFhYWFh",
        "{'numbers':[1,1,1,1,",
        "{'inner':{'value':'-1'}}"};

    for (int round = 0; round < 2; round++) {
        sends_extremes = round == 1;
        collect(&support_sample_proto, &sample__v1__everything__descriptor,
                NULL);
        for (size_t i = 0; i < sizeof extremes / sizeof extremes[0]; i++) {
            cr_expect_eq(saw(extremes[i]), sends_extremes, "%s", extremes[i]);
        }
    }
}
