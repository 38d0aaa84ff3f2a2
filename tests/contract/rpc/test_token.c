/*
 * Tokens that a channel sends with each call, and small helpers of handlers.
 */
#include "support/probe.h"

#define SECRET_SIZE 3000

static enum rpcrt_code
look_up(void *arg, struct rpcrt_ctx *ctx, const char *token, size_t size,
        const void **ret_identity)
{
    const char *const *known = arg;

    for (; *known != NULL; known++) {
        if (strlen(*known) == size && memcmp(*known, token, size) == 0) {
            *ret_identity = *known;
            return RPCRT_OK;
        }
    }
    return rpcrt_ctx_fail(ctx, RPCRT_UNAUTHENTICATED, "no such token");
}

/* Says when to come back, or what the caller's token is. */
static enum rpcrt_code
answer(void *self, struct rpcrt_ctx *ctx, const Probe__V1__EchoRequest *request,
       Probe__V1__EchoReply *reply)
{
    const char *identity = rpcrt_ctx_identity(ctx);
    char *text = rpcrt_ctx_format(ctx, "%s of %zu", "token", strlen(identity));

    (void)self;
    if (text == NULL) {
        return rpcrt_ctx_no_memory(ctx);
    }
    if (request->payload.len > 0) {
        (void)rpcrt_ctx_fail(ctx, RPCRT_UNAVAILABLE, "busy");
        rpcrt_ctx_retry_after(ctx, 1500);
        return RPCRT_UNAVAILABLE;
    }
    reply->payload.data = (uint8_t *)text;
    reply->payload.len = strlen(text);
    return RPCRT_OK;
}

struct desk {
    char secret[SECRET_SIZE + 1];
    const char *known[3];
    struct rpcrt_auth auth;
    struct rpcrt_server *server;
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;
};

static void
desk_open(struct desk *desk)
{
    static const struct probe_service service = {.hang = answer};
    struct rpcrt_server_interceptor guard;
    struct rpcrt_client_interceptor sender;

    memset(desk, 0, sizeof *desk);
    memset(desk->secret, 'x', SECRET_SIZE);
    desk->known[0] = desk->secret;
    desk->known[1] = "other";
    desk->auth = (struct rpcrt_auth){.fn = look_up, .arg = desk->known};
    guard = rpcrt_auth_server(&desk->auth);
    sender = rpcrt_auth_client(desk->secret);
    cr_assert_eq(rpcrt_server_new(NULL, &desk->server), RPCRT_OK);
    cr_assert_eq(probe_serve(desk->server, &service, NULL), RPCRT_OK);
    cr_assert_eq(rpcrt_server_add_interceptor(desk->server, &guard), RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(desk->server, "inproc://desk", NULL),
                 RPCRT_OK);
    desk->channel = bed_channel("inproc://desk", NULL);
    cr_assert_eq(rpcrt_channel_add_interceptor(desk->channel, &sender),
                 RPCRT_OK);
    desk->call = bed_call(desk->channel, BED_TIMEOUT_MS);
}

static void
desk_close(struct desk *desk)
{
    rpcrt_call_free(desk->call);
    rpcrt_channel_free(desk->channel);
    rpcrt_server_free(desk->server);
}

#define DESK(...) OPEN(desk, __VA_ARGS__)

static void
expect_text(struct desk *desk, const char *text)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;

    expect_ok(desk->call, probe_hang(desk->call, &request, &reply));
    cr_assert_eq(reply->payload.len, strlen(text));
    cr_assert_arr_eq(reply->payload.data, text, strlen(text));
}

Test(token, goes_with_each_call_that_has_none, .timeout = 30)
{
    DESK(desk);
    expect_text(&desk, "token of 3000");
    expect_text(&desk, "token of 3000");
    rpcrt_call_free(desk.call);
    desk.call = bed_call(desk.channel, BED_TIMEOUT_MS);
    cr_assert_eq(rpcrt_call_set_metadata_text(desk.call, "authorization",
                                              "Bearer other"),
                 RPCRT_OK);
    expect_text(&desk, "token of 5");
}

Test(token, that_can_not_be_sent_is_told, .timeout = 30)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;

    DESK(desk);
    desk.secret[5] = '\n';
    expect_code(desk.call, RPCRT_INVALID_ARGUMENT,
                probe_hang(desk.call, &request, &reply));
    cr_assert_neq(strstr(rpcrt_call_message(desk.call), "authorization"), NULL,
                  "%s", rpcrt_call_message(desk.call));
}

/* Clients of rpcrt look at either. */
Test(retry_after, is_said_in_both_forms, .timeout = 30)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    const char *trailer;
    uint64_t delay_ms = 0;

    DESK(desk);
    request.payload.data = (uint8_t *)desk.secret;
    request.payload.len = 1;
    expect_code(desk.call, RPCRT_UNAVAILABLE,
                probe_hang(desk.call, &request, &reply));
    trailer = rpcrt_call_trailer(desk.call, RPCRT_RETRY_PUSHBACK, NULL);
    cr_assert_str_eq(trailer, "1500");
    cr_assert(rpcrt_call_retry_info(desk.call, &delay_ms));
    cr_assert_eq(delay_ms, 1500u);
    cr_assert_str_eq(rpcrt_call_message(desk.call), "busy");
}

/* A program whose token is in the environment may be started without it. */
Test(token, that_is_not_there_is_not_sent, .timeout = 30)
{
    const struct rpcrt_client_interceptor none = rpcrt_auth_client(NULL);
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;

    DESK(desk);
    CHANNEL(channel, "inproc://desk", NULL);
    cr_assert_eq(rpcrt_channel_add_interceptor(channel, &none), RPCRT_OK);
    CALL(call, channel);
    expect_code(call, RPCRT_UNAUTHENTICATED,
                probe_hang(call, &request, &reply));
}
