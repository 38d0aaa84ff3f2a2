/*
 * How the HTTP/2 client treats REFUSED_STREAM, GOAWAY and a limit of streams, from a
 * scripted server. test_goaway.c has what the native transport promises too.
 */
#include "rpcrt/http/host.h"

#include <string.h>

static const char *const grpc_headers[] = {":status", "200", "content-type",
                                           "application/grpc", NULL};

static void
refuse(struct visitor *client, uint32_t stream)
{
    cr_assert(h2_send(client, H2_RST_STREAM, 0, stream, "\0\0\0\7", 4));
}

/* Send a GOAWAY without an error that accepts the streams up to `last`. */
static void
go_away(struct visitor *client, uint8_t last)
{
    const uint8_t payload[8] = {0, 0, 0, last};

    cr_assert(h2_send(client, H2_GOAWAY, 0, 0, payload, sizeof payload));
}

static void
expect_unavailable(struct rpcrt_call *call, bool may_have_run)
{
    cr_assert_eq(rpcrt_call_wait(call, -1), RPCRT_OK);
    cr_assert_eq(rpcrt_call_may_have_run(call), may_have_run);
    host_expect(call, RPCRT_UNAVAILABLE, NULL);
}

Test(http_refusals, resends_once_after_refused_stream, .timeout = 60)
{
    struct rpcrt_call *call;

    HOST(host, NULL);
    call = host_ask(&host);
    GREETED_CLIENT(client, &host);
    refuse(&client, host_request(&client));
    host_answer(&client, host_request(&client), "0");
    host_expect(call, RPCRT_OK, NULL);

    call = host_ask(&host);
    refuse(&client, host_request(&client));
    refuse(&client, host_request(&client));
    expect_unavailable(call, false);
}

Test(http_refusals, resends_twice_at_most, .timeout = 60)
{
    struct rpcrt_call *call;
    struct visitor client;

    HOST(host, NULL);
    call = host_ask(&host);
    for (unsigned i = 0; i < 3; i++) {
        host_greet(&host, &client);
        (void)host_request(&client);
        bed_sleep_ms(10); /* a younger connection causes a backoff */
        go_away(&client, 0);
        host_end(&client);
    }
    expect_unavailable(call, false);
}

Test(http_refusals, distrusts_a_refusal_after_the_response_has_begun,
     .timeout = 60)
{
    struct rpcrt_call *call;
    uint32_t stream;

    HOST(host, NULL);
    call = host_ask(&host);
    GREETED_CLIENT(client, &host);
    stream = host_request(&client);
    host_say(&client, 0, stream, grpc_headers);
    refuse(&client, stream);
    expect_unavailable(call, true);
}

/* The host allows one stream, which the first call occupies. */
Test(http_refusals, names_the_limit_of_streams_and_moves_on_at_goaway,
     .timeout = 60)
{
    static const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    struct rpcrt_call *running, *waiting;

    HOST(host, NULL);
    running = host_ask(&host);
    GREETED_CLIENT(first, &host);
    (void)host_request(&first);
    /* On a busy machine, a short deadline may pass before the link has the call. */
    for (uint32_t ms = 20;; ms *= 2) {
        const Probe__V1__EchoReply *reply;

        CALL_OF(call, bed_call(host.channel, ms));
        expect_code(call, RPCRT_DEADLINE_EXCEEDED,
                    probe_echo(call, &request, &reply));
        if (strstr(rpcrt_call_message(call), "limit of concurrent streams")) {
            break;
        }
        cr_assert_lt(ms, 2000, "%s", rpcrt_call_message(call));
    }
    waiting = host_ask(&host);
    go_away(&first, 1);
    GREETED_CLIENT(second, &host);
    host_answer(&second, host_request(&second), "0");
    host_expect(waiting, RPCRT_OK, NULL);
    host_answer(&first, 1, "0");
    host_expect(running, RPCRT_OK, NULL);
}

/* The server closes without a GOAWAY, after one response and before another. */
Test(http_refusals, keeps_a_whole_response_when_the_socket_closes,
     .timeout = 60)
{
    static const char *const trailers[] = {"grpc-status", "0", NULL};
    static const Probe__V1__Script script = PROBE__V1__SCRIPT__INIT;
    static const uint8_t empty_messages[100 * 5];
    const struct rpcrt_channel_options options = {.stream_window = 100};
    const Probe__V1__EchoReply *reply;
    struct rpcrt_call *unanswered;
    struct visitor client;
    unsigned n = 0;

    HOST(host, &options);
    CALL(call, host.channel);
    probe_pour_open(call, &script);
    host_greet(&host, &client);
    host_say(&client, 0, host_request(&client), grpc_headers);
    cr_assert(
        h2_send(&client, H2_DATA, 0, 1, empty_messages, sizeof empty_messages));
    host_say(&client, H2_END_STREAM, 1, trailers);
    unanswered = host_ask(&host);
    (void)host_request(&client);
    host_end(&client);
    expect_unavailable(unanswered, true);
    while (probe_pour_next(call, &reply)) {
        n++;
    }
    expect_ok(call, probe_pour_finish(call));
    cr_assert_eq(n, 100);
}
