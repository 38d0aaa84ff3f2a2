/*
 * interop.Extra, which the clients of others call by HTTP, on the native
 * transports: so that whoever finds a fault there knows where it is not.
 */
#include "interop/extra.client.h"
#include "support/interop/service.h"
#include "support/probe.h"

/* Details come as they were asked for. */
EACH_TRANSPORT(extra, fails_with_details, 30)
{
    char type[] = "grpc.testing.EchoStatus", text[] = "not you";
    uint8_t value[] = {8, 7};
    Interop__Detail detail = INTEROP__DETAIL__INIT;
    Interop__Detail *details[] = {&detail};
    Interop__FailRequest request = INTEROP__FAIL_REQUEST__INIT;
    const Grpc__Testing__Empty *reply = NULL;
    const void *packed;
    size_t size = 0;
    Interop__Status *status;

    BED_WITH(bed, transport, interop_serve_extra, NULL);
    CALL(call, bed.channel);
    detail.type = type;
    detail.value.data = value;
    detail.value.len = sizeof value;
    request.code = RPCRT_PERMISSION_DENIED;
    request.message = text;
    request.details = details;
    request.n_details = 1;
    expect_code(call, RPCRT_PERMISSION_DENIED,
                interop_extra_fail(call, &request, &reply));
    cr_assert_str_eq(rpcrt_call_message(call), text);
    packed = rpcrt_call_details(call, &size);
    status = interop__status__unpack(NULL, size, packed);
    cr_assert_not_null(status);
    cr_assert_eq(status->code, RPCRT_PERMISSION_DENIED);
    cr_assert_eq(status->n_details, 1);
    cr_assert_str_eq(status->details[0]->type_url,
                     "type.googleapis.com/grpc.testing.EchoStatus");
    cr_assert_eq(status->details[0]->value.len, sizeof value);
    interop__status__free_unpacked(status, NULL);
}

/* A handler that waits ends with its call, and not before. */
EACH_TRANSPORT(extra, waits_as_long_as_the_caller, 30)
{
    Interop__WaitRequest request = INTEROP__WAIT_REQUEST__INIT;
    const Interop__WaitReply *reply = NULL;

    BED_WITH(bed, transport, interop_serve_extra, NULL);
    CALL(call, bed.channel);
    request.wait_ms = 1;
    expect_ok(call, interop_extra_wait(call, &request, &reply));
    cr_assert_gt(reply->time_left_ms, 0);
    cr_assert_leq(reply->time_left_ms, BED_TIMEOUT_MS);
    cr_assert_eq(reply->given_up, 0);
    request.wait_ms = 600000;
    rpcrt_call_set_timeout(call, 50);
    expect_code(call, RPCRT_DEADLINE_EXCEEDED,
                interop_extra_wait(call, &request, &reply));
    rpcrt_call_set_timeout(call, BED_TIMEOUT_MS);
    request.wait_ms = 1;
    do { /* the handler may need a moment to notice */
        expect_ok(call, interop_extra_wait(call, &request, &reply));
    } while (reply->given_up == 0);
    cr_assert_eq(reply->given_up, 1);
}
