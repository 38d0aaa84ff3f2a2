/*
 * Why a call failed, as a web page or curl can read it: the known details of an
 * error of Connect are there in JSON, too.
 */
#include "rpcrt/http/ground.h"

#include <string.h>

/* A google.rpc.Status with an ErrorInfo, a RetryInfo of 1.5 s, a BadRequest and
 * a Help that is none. */
#define DETAILS                                                                \
    "CAUSAW0aWQoodHlwZS5nb29nbGVhcGlzLmNvbS9nb29nbGUucnBjLkVycm9ySW5mbx"       \
    "ItCghOT1RfSEVSRRIIcHJvYmUudjEaFwoFd2hlcmUSDmJlaGluZCB0aGUgY3VwGjYK"       \
    "KHR5cGUuZ29vZ2xlYXBpcy5jb20vZ29vZ2xlLnJwYy5SZXRyeUluZm8SCgoICAEQgM"       \
    "q17gEaSAopdHlwZS5nb29nbGVhcGlzLmNvbS9nb29nbGUucnBjLkJhZFJlcXVlc3QS"       \
    "GwoZCghjdXAuc2l6ZRINdG9vIBtbMkpsYXJnZRoqCiN0eXBlLmdvb2dsZWFwaXMuY2"       \
    "9tL2dvb2dsZS5ycGMuSGVscBIDYWJj"

/* Have a call fail with details, and expect its error to have each text. */
static void
expect_in_error(const char *details, const char *const *texts)
{
    struct answer answer;

    GROUND(ground, NULL);
    VISITOR(visitor, &ground);
    visitor_say(&visitor,
                "POST /probe.v1.Probe/Fail HTTP/1.1\r\nHost: test\r\n"
                "Content-Type: application/json\r\nContent-Length: %zu\r\n\r\n"
                "{\"code\":3,\"details\":\"%s\"}",
                strlen("{\"code\":3,\"details\":\"\"}") + strlen(details),
                details);
    visitor_expect(&visitor, 400, &answer);
    for (; *texts != NULL; texts++) {
        cr_assert_not_null(strstr(answer.body, *texts), "'%s' is not in '%s'",
                           *texts, answer.body);
    }
}

Test(http_details, can_be_read_as_json, .timeout = 30)
{
    static const char *const texts[] = {
        "\"debug\":{\"reason\":\"NOT_HERE\",\"domain\":\"probe.v1\","
        "\"metadata\":{\"where\":\"behind the cup\"}}}",
        "\"debug\":{\"retryDelay\":\"1.500s\"}}",
        "\"debug\":{\"fieldViolations\":[{\"field\":\"cup.size\","
        "\"description\":\"too \\u001b[2Jlarge\"}]}}",
        "{\"type\":\"google.rpc.Help\",\"value\":\"YWJj\"}]}", NULL};

    expect_in_error(DETAILS, texts);
}

/* They may come from another server. Here a BadRequest "\n\x05ab". */
Test(http_details, that_are_cut_off_leave_the_error_whole, .timeout = 30)
{
    static const char *const texts[] = {
        "{\"type\":\"google.rpc.BadRequest\",\"value\":\"CgVhYg\","
        "\"debug\":{}}]}",
        NULL};

    expect_in_error("GjEKKXR5cGUuZ29vZ2xlYXBpcy5jb20vZ29vZ2xlLnJwYy5CYWRSZXF1"
                    "ZXN0EgQKBWFi",
                    texts);
}

/* Fail with NOT_FOUND and these details, and compare those that a gRPC client gets. */
static void
expect_for_grpc(const char *sent, size_t sent_size, const char *got,
                size_t got_size)
{
    Probe__V1__FailRequest request = PROBE__V1__FAIL_REQUEST__INIT;
    uint8_t bytes[RPCRT_DETAILS_SIZE_MAX];
    const Probe__V1__EchoReply *reply;
    const void *details;
    size_t size;

    GROUND(ground, NULL);
    GROUND_CHANNEL(channel, &ground, "grpc", NULL);
    CALL(call, channel);
    request.code = RPCRT_NOT_FOUND;
    request.details =
        (ProtobufCBinaryData){sent_size, memcpy(bytes, sent, sent_size)};
    cr_assert_eq(probe_fail(call, &request, &reply), RPCRT_NOT_FOUND);
    details = rpcrt_call_details(call, &size);
    cr_assert_eq(size, got_size);
    cr_assert_arr_eq(details, got, size);
}

/* Go reports INTERNAL otherwise. */
Test(http_details, have_the_code_of_their_call, .timeout = 30)
{
    expect_for_grpc("\x1a\x00", 2, "\x08\x05\x1a\x00", 4); /* none */
    expect_for_grpc("\x08\x03", 2, "\x08\x05", 2);         /* another */
    expect_for_grpc("\x08\x05", 2, "\x08\x05", 2);
    expect_for_grpc("\x1a\x07", 2, "\x1a\x07", 2); /* no protobuf message */
}

Test(http_details, without_room_for_the_code_stay_whole, .timeout = 30)
{
    static const char full[RPCRT_DETAILS_SIZE_MAX] = "\x1a\xfd\x3f";

    expect_for_grpc(full, sizeof full, full, sizeof full);
}
