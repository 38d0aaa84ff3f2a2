/*
 * A handler parses stored bytes into its call's memory, or into that of a
 * stream's next reply. Here the "stored" bytes are the request's payload.
 */
#include "support/probe.h"

#include <string.h>

#define ARENA_SIZE 65536u
#define N_REPLIES 5000u

static enum rpcrt_code
replay(void *self, struct rpcrt_ctx *ctx, const Probe__V1__EchoRequest *request,
       Probe__V1__EchoReply *reply)
{
    size_t size = request->payload.len;
    uint8_t *stored = rpcrt_ctx_copy(ctx, request->payload.data, size);
    ProtobufCMessage blank = {.descriptor = NULL};
    enum rpcrt_code code;

    (void)self;
    cr_assert_not_null(stored);
    while (request->reply_size > 0 && rpcrt_ctx_alloc(ctx, 1024) != NULL) {
        /* Use up the call's memory. */
    }
    reply->nick = "before";
    code = rpcrt_ctx_unpack(ctx, stored, size, &reply->base);
    memset(stored, 0xff, size);
    if (code != RPCRT_OK) {
        cr_assert_str_eq(reply->nick, "before");
        cr_assert_eq(rpcrt_ctx_unpack(ctx, "", 0, &blank), RPCRT_INTERNAL);
        /* Without a stream, this is the same function. */
        cr_assert_eq(rpcrt_ctx_reply_unpack(ctx, request->payload.data, size,
                                            &reply->base),
                     code);
    }
    return code;
}

static enum rpcrt_code
replay_many(void *self, struct rpcrt_ctx *ctx, const Probe__V1__Script *request)
{
    Probe__V1__EchoReply reply = PROBE__V1__ECHO_REPLY__INIT;
    enum rpcrt_code code = RPCRT_OK;

    (void)self;
    (void)request;
    for (unsigned i = 0; code == RPCRT_OK && i < N_REPLIES; i++) {
        code = rpcrt_ctx_reply_unpack(ctx, "\x12\x02hi", 4, &reply.base);
        code = code == RPCRT_OK ? probe_pour_reply(ctx, &reply) : code;
    }
    return code;
}

static struct rpcrt_server *
serve(void)
{
    static const struct probe_service service = {.echo = replay,
                                                 .pour = replay_many};
    const struct rpcrt_server_options options = {.arena_size_max = ARENA_SIZE};
    struct rpcrt_server *server = bed_server(&options);

    cr_assert_eq(probe_serve(server, &service, NULL), RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(server, "inproc://unpack", NULL),
                 RPCRT_OK);
    return server;
}

Test(unpack, replaces_the_reply_or_says_why_not, .timeout = 30)
{
    /* A payload of 8,192 zero bytes. */
    static uint8_t stored[3 + 8192] = {0x0a, 0x80, 0x40};
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;

    SERVER_OF(server, serve());
    CHANNEL(channel, "inproc://unpack", NULL);
    CALL(call, channel);
    expect_ok(call, probe_echo(call, &request, &reply));
    cr_assert_str_eq(reply->nick, "");

    request.payload = (ProtobufCBinaryData){sizeof stored, stored};
    expect_ok(call, probe_echo(call, &request, &reply));
    cr_assert_eq(reply->payload.len, 8192);
    cr_assert_arr_eq(reply->payload.data, stored + 3, 8192);

    request.payload.len--;
    expect_code(call, RPCRT_DATA_LOSS, probe_echo(call, &request, &reply));
    cr_assert_not_null(strstr(rpcrt_call_message(call), "EchoReply.payload"),
                       "%s", rpcrt_call_message(call));

    request.payload.len++;
    request.reply_size = 1;
    expect_code(call, RPCRT_RESOURCE_EXHAUSTED,
                probe_echo(call, &request, &reply));
    cr_assert_not_null(strstr(rpcrt_call_message(call), "(arena_size_max)"));
}

Test(unpack, serves_a_stream_that_exceeds_the_calls_memory, .timeout = 30)
{
    const Probe__V1__Script script = PROBE__V1__SCRIPT__INIT;
    const Probe__V1__EchoReply *reply;
    unsigned n = 0;

    SERVER_OF(server, serve());
    CHANNEL(channel, "inproc://unpack", NULL);
    CALL(call, channel);
    probe_pour_open(call, &script);
    while (probe_pour_next(call, &reply)) {
        n += strcmp(reply->nick, "hi") == 0;
    }
    expect_ok(call, probe_pour_finish(call));
    cr_assert_eq(n, N_REPLIES);
}
