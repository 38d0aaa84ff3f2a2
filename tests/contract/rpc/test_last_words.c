/*
 * A message hook is not blamed for an error that the handler stated before it ran.
 */
#include "support/probe.h"

#include <rpcrt/interceptor.h>

static enum rpcrt_code
allow(void *, struct rpcrt_ctx *, const ProtobufCMessage *,
      const struct rpcrt_file *, bool)
{
    return RPCRT_OK;
}

static enum rpcrt_code
fail_and_reply(void *, struct rpcrt_ctx *ctx, const Probe__V1__Script *)
{
    const Probe__V1__EchoReply reply = PROBE__V1__ECHO_REPLY__INIT;
    enum rpcrt_code code = rpcrt_ctx_fail(ctx, RPCRT_ABORTED, "half done");

    return probe_pour_reply(ctx, &reply) == RPCRT_OK ? code : RPCRT_INTERNAL;
}

Test(last_words, pass_a_hook_after_the_handler_has_failed, .timeout = 60)
{
    static const struct probe_service service = {.pour = fail_and_reply};
    const Probe__V1__Script script = PROBE__V1__SCRIPT__INIT;

    SERVER(server, NULL);
    cr_assert_eq(rpcrt_server_on_message(server, allow, NULL), RPCRT_OK);
    cr_assert_eq(probe_serve(server, &service, NULL), RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(server, "inproc://last", NULL), RPCRT_OK);
    CHANNEL(channel, "inproc://last", NULL);
    CALL(call, channel);
    probe_pour_open(call, &script);
    cr_expect(probe_pour_next(call, NULL));
    expect_code(call, RPCRT_ABORTED, probe_pour_finish(call));
}
