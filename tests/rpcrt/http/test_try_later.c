/*
 * What an error tells other people's clients: whether to try again, and its message.
 */
#include "rpcrt/http/ground.h"

#include "client/calls/call.h"
#include "client/retries/retry.h"
#include <rpcrt/details.h>
#include <rpcrt/interceptor.h>
#include <string.h>

#define LARGE (600u << 10)

/* Expect a refusal for the limit that is named. */
static void
expect_refusal(struct rpcrt_call *call, size_t size, const char *limit,
               bool will_pass)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    uint64_t delay_ms = 0;
    uint32_t pause_ms;

    request.payload = (ProtobufCBinaryData){size, probe_pattern(0)};
    expect_code(call, RPCRT_RESOURCE_EXHAUSTED,
                probe_meet(call, &request, NULL));
    cr_expect_not_null(strstr(rpcrt_call_message(call), limit), "%s",
                       rpcrt_call_message(call));
    cr_expect_eq(rpcrt_call_retry_info(call, &delay_ms), will_pass, "%s",
                 rpcrt_call_message(call));
    cr_expect_eq(delay_ms, will_pass ? 997 : 0);
    cr_expect_eq(rpcrt__pushback_get(call, &pause_ms), RPCRT__PUSHBACK_NONE,
                 "the channel keeps its backoff");
}

/* Make a call of `size` bytes. If its refusal `will_pass`, a large call fills the server. */
static void
try_full(const char *scheme, struct rpcrt_server_options options, size_t size,
         const char *limit, bool will_pass)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    bool is_native = strcmp(scheme, "tcp") == 0;

    GROUND(ground, &(struct ground_options){.server = options});
    cr_assert_eq(rpcrt_server_listen(ground.server, "tcp://127.0.0.1:0", NULL),
                 RPCRT_OK);
    CHANNEL_OF(channel,
               is_native
                   ? bed_channel(rpcrt_server_address(ground.server, 1), NULL)
                   : ground_channel(&ground, scheme, NULL));
    CALL(hanging, channel);
    CALL(call, channel);
    request.payload = (ProtobufCBinaryData){LARGE, probe_pattern(0)};
    if (will_pass) {
        probe_hang_start(hanging, &request, NULL, NULL);
        bed_await(&ground.probe.n_hanging, 1);
    }
    expect_refusal(call, size, limit, will_pass);
}

#define OPTIONS(...) ((struct rpcrt_server_options){__VA_ARGS__})

EACH_SCHEME(try_later, is_the_advice_of_a_full_server)
{
    try_full(scheme, OPTIONS(.server_calls_max = 1), 10, "server_calls_max",
             true);
    try_full(scheme, OPTIONS(.memory_bytes_max = 1 << 20), LARGE,
             "memory_bytes_max", true);
}

EACH_SCHEME(try_later, is_no_advice_for_a_request_that_never_fits)
{
    try_full(scheme, OPTIONS(.memory_bytes_max = 1 << 20), 2 << 20,
             "memory_bytes_max", false);
    try_full(scheme, OPTIONS(.message_size_max = 1 << 20), 2 << 20,
             "message_size_max", false);
}

/* -- messages -------------------------------------------------------------- */

static enum rpcrt_code
relay_details(void *arg, struct rpcrt_ctx *ctx)
{
    static const char backend[] = "\x08\x0e\x12\4db-7\x1a\3\x0a\1x";
    enum rpcrt_code code =
        rpcrt_ctx_fail(ctx, RPCRT_NOT_FOUND, "no %.3s", "Zo\xc3\xab");

    (void)arg;
    return rpcrt_ctx_set_details(ctx, backend, sizeof backend - 1) == RPCRT_OK
               ? code
               : RPCRT_INTERNAL;
}

static void
add_relay(struct rpcrt_server *server)
{
    const struct rpcrt_server_interceptor relay = {.begin = relay_details};

    cr_assert_eq(rpcrt_server_add_interceptor(server, &relay), RPCRT_OK);
}

Test(error_details, have_the_calls_own_code_and_message, .timeout = 60)
{
    static const char expected[] = "\x08\x05\x12\6no Zo?\x1a\3\x0a\1x";
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const void *details;
    size_t size = 0;

    GROUND(ground, &(struct ground_options){.before = add_relay});
    GROUND_CHANNEL(channel, &ground, "grpc", NULL);
    CALL(call, channel);
    expect_code(call, RPCRT_NOT_FOUND, probe_echo(call, &request, NULL));
    cr_expect_str_eq(rpcrt_call_message(call), "no Zo?");
    details = rpcrt_call_details(call, &size);
    cr_assert_eq(size, sizeof expected - 1);
    cr_expect_arr_eq(details, expected, size);
}

Test(error_details, name_a_json_body_in_utf16, .timeout = 60)
{
    static const char *const bodies[] = {"\xff\xfe{\0}\0", "\xfe\xff\0{\0}",
                                         "{\0 \0}\0"};
    struct answer answer;

    GROUND(ground, NULL);
    VISITOR(visitor, &ground);
    for (size_t i = 0; i < 3; i++) {
        visitor_say(
            &visitor,
            "POST /probe.v1.Probe/Echo HTTP/1.1\r\nHost: localhost\r\n"
            "content-type: application/json\r\ncontent-length: 6\r\n\r\n");
        cr_assert(visitor_send(&visitor, bodies[i], 6));
        visitor_expect(&visitor, 400, &answer);
        cr_expect_not_null(strstr(answer.body, "is UTF-16"), "%s", answer.body);
    }
}
