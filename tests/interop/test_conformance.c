/*
 * The service of the conformance tests on the native transports: its streams
 * tell what they saw when they should.
 */
#include "support/conformance.client.h"
#include "support/conformance/service.h"
#include "support/probe.h"

#include <string.h>

static uint8_t one[] = "one", two[] = "two";
static ProtobufCBinaryData both[] = {{3, one}, {3, two}};

/* The next reply, which tells of so many requests. */
static void
expect_reply(struct rpcrt_call *call, const char *data, size_t n_requests)
{
    const Conformance__BidiStreamResponse *reply = NULL;
    const Conformance__ConformancePayload__RequestInfo *info;

    cr_assert(conformance_bidi_stream_next(call, &reply));
    cr_assert_eq(reply->payload->data.len, strlen(data));
    cr_assert_arr_eq(reply->payload->data.data, data, strlen(data));
    info = reply->payload->request_info;
    cr_assert_eq(info == NULL ? 0 : info->n_requests, n_requests);
}

/* Each request has its reply, which tells of that request. */
EACH_TRANSPORT(conformance, full_duplex, 30)
{
    BED_WITH(bed, transport, conformance_offer, NULL);
    CALL(call, bed.channel);
    Conformance__BidiStreamRequest request =
        CONFORMANCE__BIDI_STREAM_REQUEST__INIT;
    Conformance__StreamResponseDefinition definition =
        CONFORMANCE__STREAM_RESPONSE_DEFINITION__INIT;
    const Conformance__BidiStreamResponse *reply = NULL;

    definition.response_data = both;
    definition.n_response_data = 2;
    request.response_definition = &definition;
    request.full_duplex = true;
    conformance_bidi_stream_open(call);
    cr_assert(conformance_bidi_stream_send(call, &request));
    expect_reply(call, "one", 1);
    conformance__bidi_stream_request__init(&request);
    cr_assert(conformance_bidi_stream_send(call, &request));
    expect_reply(call, "two", 1);
    conformance_bidi_stream_close_send(call);
    cr_assert_not(conformance_bidi_stream_next(call, &reply));
    expect_ok(call, conformance_bidi_stream_finish(call));
}

/* All requests come first, and the first reply tells of them; then the error.
 */
EACH_TRANSPORT(conformance, half_duplex, 30)
{
    BED_WITH(bed, transport, conformance_offer, NULL);
    CALL(call, bed.channel);
    Conformance__BidiStreamRequest request =
        CONFORMANCE__BIDI_STREAM_REQUEST__INIT;
    Conformance__StreamResponseDefinition definition =
        CONFORMANCE__STREAM_RESPONSE_DEFINITION__INIT;
    Conformance__Error error = CONFORMANCE__ERROR__INIT;
    const Conformance__BidiStreamResponse *reply = NULL;
    size_t size = 0;

    definition.response_data = both;
    definition.n_response_data = 2;
    error.code = CONFORMANCE__CODE__CODE_DATA_LOSS;
    definition.error = &error;
    request.response_definition = &definition;
    conformance_bidi_stream_open(call);
    cr_assert(conformance_bidi_stream_send(call, &request));
    conformance__bidi_stream_request__init(&request);
    cr_assert(conformance_bidi_stream_send(call, &request));
    conformance_bidi_stream_close_send(call);
    expect_reply(call, "one", 2);
    expect_reply(call, "two", 0);
    cr_assert_not(conformance_bidi_stream_next(call, &reply));
    expect_code(call, RPCRT_DATA_LOSS, conformance_bidi_stream_finish(call));
    (void)rpcrt_call_details(call, &size);
    cr_assert_eq(size, 0, "what was seen is told twice");
}

/* An error in place of the reply tells what was seen. */
EACH_TRANSPORT(conformance, client_stream_fails, 30)
{
    BED_WITH(bed, transport, conformance_offer, NULL);
    CALL(call, bed.channel);
    Conformance__ClientStreamRequest request =
        CONFORMANCE__CLIENT_STREAM_REQUEST__INIT;
    Conformance__UnaryResponseDefinition definition =
        CONFORMANCE__UNARY_RESPONSE_DEFINITION__INIT;
    Conformance__Error error = CONFORMANCE__ERROR__INIT;
    const Conformance__ClientStreamResponse *reply = NULL;
    size_t size = 0;

    error.code = CONFORMANCE__CODE__CODE_ABORTED;
    conformance__error__set_message(&error, "not today");
    definition.response_case =
        CONFORMANCE__UNARY_RESPONSE_DEFINITION__RESPONSE_ERROR;
    definition.error = &error;
    request.response_definition = &definition;
    conformance_client_stream_open(call);
    cr_assert(conformance_client_stream_send(call, &request));
    expect_code(call, RPCRT_ABORTED,
                conformance_client_stream_finish(call, &reply));
    cr_assert_str_eq(rpcrt_call_message(call), "not today");
    (void)rpcrt_call_details(call, &size);
    cr_assert_gt(size, 0);
}
