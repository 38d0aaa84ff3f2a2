/*
 * rpcrt_ctx_refuse_with() adds to an ErrorInfo, and never makes one up.
 */
#include "support/probe.h"

#include <rpcrt/details.h>

static enum rpcrt_code
fail_plainly(void *, struct rpcrt_ctx *ctx, const Probe__V1__EchoRequest *,
             Probe__V1__EchoReply *)
{
    const enum rpcrt_code code = rpcrt_ctx_fail(ctx, RPCRT_ABORTED, "no");

    rpcrt_ctx_refuse_with(ctx, "have", "250");
    return code;
}

Test(error_info, takes_no_entry_without_a_reason, .timeout = 60)
{
    static const struct probe_service service = {.echo = fail_plainly};
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    size_t size = 0;

    SERVER(server, NULL);
    cr_assert_eq(probe_serve(server, &service, NULL), RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(server, "inproc://info", NULL), RPCRT_OK);
    CHANNEL(channel, "inproc://info", NULL);
    CALL(call, channel);
    expect_code(call, RPCRT_ABORTED, probe_echo(call, &request, &reply));
    (void)rpcrt_call_details(call, &size);
    cr_expect_eq(size, 0);
}
