/*
 * How the HTTP/2 client treats REFUSED_STREAM, GOAWAY and a limit of streams, from a
 * scripted server. test_goaway.c has what the native transport promises too.
 */
#include "rpcrt/http/host.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <rpcrt/retry.h>
#include <stdio.h>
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

/* Send the windows by which a channel recognises rpcrt's port. */
static void
pose_as_port(struct visitor *client)
{
    cr_assert(h2_send(client, H2_SETTINGS, 0, 0, "\0\4\0\4\0\0", 6));
    cr_assert(h2_send(client, H2_WINDOW_UPDATE, 0, 0, "\0\xff\0\1", 4));
}

static void
limit_streams(struct visitor *client, uint8_t n)
{
    const uint8_t setting[] = {0, 3, 0, 0, 0, n};

    cr_assert(h2_send(client, H2_SETTINGS, 0, 0, setting, sizeof setting));
}

/* Read on until a request begins. */
static struct frame
next_headers(struct visitor *client)
{
    struct frame frame;

    do {
        cr_assert(h2_next(client, &frame), "no request came");
    } while (frame.type != H2_HEADERS);
    return frame;
}

static const struct rpcrt_retry_policy thrice = {.attempts_max = 3,
                                                 .backoff_ms_min = 1,
                                                 .backoff_ms_max = 1,
                                                 .backoff_factor = 1,
                                                 .codes = 1u
                                                          << RPCRT_UNAVAILABLE};

static struct rpcrt_method
echo_with(uint32_t flags, const struct rpcrt_retry_policy *policy)
{
    return (struct rpcrt_method){"/probe.v1.Probe/Echo",
                                 &probe__v1__echo_request__descriptor,
                                 &probe__v1__echo_reply__descriptor,
                                 flags,
                                 policy,
                                 NULL};
}

static void
start(struct rpcrt_call *call, const struct rpcrt_method *method, size_t size)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;

    request.payload = (ProtobufCBinaryData){size, probe_pattern(0)};
    rpcrt_call_start(call, method, &request.base, NULL, NULL);
}

static void
expect_end(struct rpcrt_call *call, enum rpcrt_code code)
{
    cr_assert_eq(rpcrt_call_wait(call, -1), RPCRT_OK);
    expect_code(call, code, rpcrt_call_code(call));
    cr_assert(rpcrt_call_may_have_run(call));
}

/* HAProxy sends a bare REFUSED_STREAM when its server dies in the handler. */
Test(http_refusals, repeats_only_what_is_safe_after_an_unproven_refusal,
     .timeout = 60)
{
    static const struct {
        const struct rpcrt_retry_policy *policy;
        uint32_t flags;
        enum { FAILS, RUNS, REPLAYS } next;
    } rows[] = {{&thrice, 0, FAILS},
                {NULL, RPCRT_METHOD_IDEMPOTENT, RUNS},
                {NULL, RPCRT_METHOD_NO_SIDE_EFFECTS, RUNS},
                {NULL, RPCRT_METHOD_ONCE, FAILS},
                {&thrice, RPCRT_METHOD_ONCE, REPLAYS},
                {&thrice, RPCRT_METHOD_ONCE | RPCRT_METHOD_IDEMPOTENT, RUNS}};

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct rpcrt_method method =
            echo_with(rows[i].flags, rows[i].policy);

        HOST(host, NULL);
        CALL(call, host.channel);
        start(call, &method, 0);
        GREETED_CLIENT(client, &host);
        refuse(&client, host_request(&client));
        if (rows[i].next != FAILS) {
            struct frame retry = next_headers(&client);

            cr_assert_eq(strstr(retry.fields, RPCRT_REPLAY_ONLY) != NULL,
                         rows[i].next == REPLAYS, "row %zu", i);
            host_answer(&client, retry.stream, "0");
        }
        expect_end(call, rows[i].next == FAILS ? RPCRT_UNAVAILABLE : RPCRT_OK);
    }
}

Test(http_refusals, lets_a_once_retry_run_after_the_servers_own_refusals,
     .timeout = 60)
{
    static const char *const refusal[] = {
        ":status",     "200", "content-type",       "application/grpc",
        "grpc-status", "14",  "rpcrt-not-executed", "1",
        NULL};
    const struct rpcrt_method method = echo_with(RPCRT_METHOD_ONCE, &thrice);
    struct frame retry;

    HOST(host, NULL);
    CALL(call, host.channel);
    start(call, &method, 0);
    GREETED_CLIENT(client, &host);
    host_say(&client, H2_END_STREAM, host_request(&client), refusal);
    retry = next_headers(&client);
    cr_assert_null(strstr(retry.fields, RPCRT_FIRST_ATTEMPT));
    cr_assert_null(strstr(retry.fields, RPCRT_REPLAY_ONLY));
    host_answer(&client, retry.stream, "0");
    expect_end(call, RPCRT_OK);
}

/* The retry could use only the lost connection, so it needs no new one. */
Test(http_refusals, fails_a_once_retry_when_its_connection_ends, .timeout = 60)
{
    const struct rpcrt_method method = echo_with(RPCRT_METHOD_ONCE, &thrice);

    HOST(host, NULL);
    CALL(call, host.channel);
    rpcrt_call_set_wait_for_ready(call, true);
    start(call, &method, 0);
    {
        GREETED_CLIENT(client, &host);
        (void)host_request(&client);
    }
    expect_end(call, RPCRT_UNAVAILABLE);
}

/* The key and its age take the last two entries. */
Test(http_refusals, sends_no_once_retry_without_space_for_its_mark,
     .timeout = 60)
{
    const struct rpcrt_method method = echo_with(RPCRT_METHOD_ONCE, &thrice);

    HOST(host, NULL);
    CALL(call, host.channel);
    for (unsigned i = 0; i < RPCRT_METADATA_ENTRIES_MAX - 2; i++) {
        char key[16];

        (void)snprintf(key, sizeof key, "k%u", i);
        expect_ok(call, rpcrt_call_set_metadata_text(call, key, "v"));
    }
    start(call, &method, 0);
    GREETED_CLIENT(client, &host);
    refuse(&client, host_request(&client));
    expect_end(call, RPCRT_UNAVAILABLE);
}

/* The host's windows stay at 64 KiB, so the request can't be sent whole. */
Test(http_refusals, trusts_a_refusal_of_an_incomplete_request, .timeout = 60)
{
    const struct rpcrt_method method = echo_with(0, NULL);
    struct rpcrt_call *call;

    HOST(host, NULL);
    call = bed_call(host.channel, BED_TIMEOUT_MS);
    start(call, &method, 100000);
    GREETED_CLIENT(client, &host);
    refuse(&client, next_headers(&client).stream);
    refuse(&client, next_headers(&client).stream);
    expect_unavailable(call, false);
}

/* A client stream's handler starts before the request is complete. */
Test(http_refusals, distrusts_a_refusal_of_an_open_client_stream, .timeout = 60)
{
    Probe__V1__Step step = PROBE__V1__STEP__INIT;
    struct frame frame;

    HOST(host, NULL);
    CALL(call, host.channel);
    step.payload = (ProtobufCBinaryData){100000, probe_pattern(0)};
    probe_sum_open(call);
    cr_assert(probe_sum_send(call, &step));
    GREETED_CLIENT(client, &host);
    do {
        cr_assert(h2_next(&client, &frame));
    } while (frame.type != H2_DATA);
    refuse(&client, frame.stream);
    expect_end(call, RPCRT_UNAVAILABLE);
}

Test(http_refusals, trusts_a_refusal_only_beyond_a_lowered_limit, .timeout = 60)
{
    struct rpcrt_call *within, *beyond;

    HOST(host, NULL);
    within = host_ask(&host);
    beyond = host_ask(&host);
    GREETED_CLIENT(client, &host);
    cr_assert_eq(host_request(&client), 1);
    limit_streams(&client, 2);
    cr_assert_eq(host_request(&client), 3);
    limit_streams(&client, 1);
    refuse(&client, 3);
    refuse(&client, 1);
    expect_unavailable(within, true);
    host_answer(&client, host_request(&client), "0");
    host_expect(beyond, RPCRT_OK, NULL);
}

Test(http_refusals, distrusts_a_refusal_of_a_stream_that_goaway_accepts,
     .timeout = 60)
{
    struct rpcrt_call *call;

    HOST(host, NULL);
    call = host_ask(&host);
    GREETED_CLIENT(client, &host);
    go_away(&client, (uint8_t)host_request(&client));
    refuse(&client, 1);
    expect_unavailable(call, true);
}

static unsigned
count_ended(struct rpcrt_call *const *calls, unsigned n)
{
    unsigned n_ended = 0;

    for (unsigned i = 0; i < n; i++) {
        n_ended += rpcrt_call_wait(calls[i], RPCRT_NO_WAIT) == RPCRT_OK;
    }
    return n_ended;
}

/* Each connection serves one call, as nginx serves a thousand. Their order can change
 * if a GOAWAY comes while calls still move over from the last connection. */
Test(http_refusals, keeps_waiting_calls_through_any_number_of_goaways,
     .timeout = 60)
{
    struct rpcrt_call *calls[6];

    HOST(host, NULL);
    for (unsigned i = 0; i < 6; i++) {
        calls[i] = host_ask(&host);
    }
    for (unsigned i = 0; i < 6; i++) {
        GREETED_CLIENT(client, &host);
        go_away(&client, (uint8_t)host_request(&client));
        host_answer(&client, 1, "0");
        while (count_ended(calls, 6) <= i) {
            bed_sleep_ms(1);
        }
    }
    for (unsigned i = 0; i < 6; i++) {
        host_expect(calls[i], RPCRT_OK, NULL);
    }
}

/* At the end of the queue, it could meet the next GOAWAY too. */
Test(http_refusals, resends_a_refused_call_before_those_that_waited,
     .timeout = 60)
{
    struct rpcrt_call *calls[4];

    HOST(host, NULL);
    for (unsigned i = 0; i < 4; i++) {
        calls[i] = host_ask(&host);
    }
    GREETED_CLIENT(first, &host);
    limit_streams(&first, 2);
    while (host_request(&first) != 3) {
    }
    go_away(&first, 1);
    host_answer(&first, 1, "0");
    host_expect(calls[0], RPCRT_OK, NULL);
    GREETED_CLIENT(second, &host);
    for (unsigned i = 1; i < 4; i++) {
        host_answer(&second, host_request(&second), "0");
        host_expect(calls[i], RPCRT_OK, NULL);
    }
}

Test(http_refusals, moves_waiting_calls_on_when_the_connection_breaks,
     .timeout = 60)
{
    struct rpcrt_call *sent, *waiting;

    HOST(host, NULL);
    sent = host_ask(&host);
    waiting = host_ask(&host);
    {
        GREETED_CLIENT(first, &host);
        host_answer(&first, host_request(&first), "0");
        host_expect(sent, RPCRT_OK, NULL);
        (void)host_request(&first);
        sent = waiting;
        waiting = host_ask(&host);
        /* The client answers a ping only after it has queued the call. */
        for (unsigned i = 0; i < 2; i++) {
            struct frame frame;

            cr_assert(h2_send(&first, H2_PING, 0, 0, "12345678", 8));
            do {
                cr_assert(h2_next(&first, &frame));
            } while (frame.type != H2_PING);
        }
    }
    expect_unavailable(sent, true);
    GREETED_CLIENT(second, &host);
    host_answer(&second, host_request(&second), "0");
    host_expect(waiting, RPCRT_OK, NULL);
}

Test(http_refusals, a_refused_call_may_have_run_while_its_hedge_runs,
     .timeout = 60)
{
    static const char *const refusal[] = {
        ":status",     "200", "content-type",       "application/grpc",
        "grpc-status", "8",   "rpcrt-not-executed", "1",
        NULL};
    static const struct rpcrt_retry_policy hedged = {.attempts_max = 2,
                                                     .hedging_ms = 1};
    const struct rpcrt_method method =
        echo_with(RPCRT_METHOD_IDEMPOTENT, &hedged);

    HOST(host, NULL);
    CALL(call, host.channel);
    start(call, &method, 0);
    GREETED_CLIENT(client, &host);
    limit_streams(&client, 2);
    cr_assert_eq(next_headers(&client).stream, 1);
    cr_assert_eq(host_request(&client), 3);
    host_say(&client, H2_END_STREAM, 1, refusal);
    expect_end(call, RPCRT_RESOURCE_EXHAUSTED);
}

/* Hold frames back, or send them, so that the channel reads them as one batch. */
static void
cork(const struct visitor *client, int on)
{
    cr_assert_eq(setsockopt(client->fd, IPPROTO_TCP, TCP_CORK, &on, sizeof on),
                 0);
}

static const char *const unavailable[] = {
    ":status",     "200", "content-type",           "application/grpc",
    "grpc-status", "14",  "grpc-retry-pushback-ms", "1",
    NULL};

/* The hedge's failure races with the timer of the resend, so try often. */
Test(http_refusals, resends_a_refused_call_although_its_hedge_fails,
     .timeout = 60)
{
    static const struct rpcrt_retry_policy hedged = {
        .attempts_max = 2, .hedging_ms = 1, .codes = 1u << RPCRT_UNAVAILABLE};
    const struct rpcrt_method method =
        echo_with(RPCRT_METHOD_IDEMPOTENT, &hedged);

    for (unsigned i = 0; i < 20; i++) {
        HOST(host, NULL);
        CALL(call, host.channel);
        start(call, &method, 0);
        GREETED_CLIENT(client, &host);
        limit_streams(&client, 2);
        while (host_request(&client) != 3) {
        }
        cork(&client, 1);
        refuse(&client, 1);
        host_say(&client, H2_END_STREAM, 3, unavailable);
        cork(&client, 0);
        host_answer(&client, host_request(&client), "0");
        expect_end(call, RPCRT_OK);
    }
}

/* The second failure starts the throttling while the first call awaits its hedge. */
Test(http_refusals, ends_a_call_whose_next_hedge_is_throttled, .timeout = 60)
{
    static const struct rpcrt_retry_policy hedged = {
        .attempts_max = 2,
        .hedging_ms = 600000,
        .codes = 1u << RPCRT_UNAVAILABLE};
    const struct rpcrt_channel_options options = {
        .service_config =
            "{\"retryThrottling\": {\"maxTokens\": 3, \"tokenRatio\": 1}}"};
    const struct rpcrt_method method =
        echo_with(RPCRT_METHOD_IDEMPOTENT, &hedged);

    HOST(host, &options);
    CALL(first, host.channel);
    CALL(second, host.channel);
    start(first, &method, 0);
    start(second, &method, 0);
    GREETED_CLIENT(client, &host);
    limit_streams(&client, 2);
    while (host_request(&client) != 3) {
    }
    cork(&client, 1);
    host_say(&client, H2_END_STREAM, 1, unavailable);
    host_say(&client, H2_END_STREAM, 3, unavailable);
    cork(&client, 0);
    expect_end(first, RPCRT_UNAVAILABLE);
    expect_end(second, RPCRT_UNAVAILABLE);
}

/* The visitor is a proxy whose request crosses the server's GOAWAY. */
Test(http_refusals, a_draining_server_refuses_channels_with_a_status,
     .timeout = 60)
{
    static const char *const paths[] = {"/probe.v1.Probe/Echo",
                                        "/probe.v1.Probe/Pour"};
    struct answer answer;
    struct frame frame;
    pthread_t drainer;

    GROUND(ground, NULL);
    {
        H2_VISITOR(proxy, &ground);
        h2_call(&proxy, 1, "Hang", "{}");
        bed_await(&ground.probe.n_hanging, 1);
        drainer = ground_drain(&ground);
        do {
            cr_assert(h2_next(&proxy, &frame));
        } while (frame.type != H2_GOAWAY);
        for (uint32_t i = 0; i < 2; i++) {
            const char *const fields[] = {H2_POST(paths[i], "application/grpc"),
                                          "user-agent", "grpc-c-rpcrt/0.2.0",
                                          NULL};

            host_say(&proxy, 0, 3 + 2 * i, fields);
            cr_assert(h2_send(&proxy, H2_DATA, H2_END_STREAM, 3 + 2 * i,
                              "\0\0\0\0", 5));
        }
        for (uint32_t i = 0; i < 2; i++) {
            h2_expect(&proxy, 3 + 2 * i, 200, &answer);
            cr_assert_not_null(answer_field(&answer, "rpcrt-not-executed"));
        }
    }
    cr_assert_eq(pthread_join(drainer, NULL), 0);
}

Test(http_refusals, resends_once_after_the_ports_refused_stream, .timeout = 60)
{
    struct rpcrt_call *call;

    HOST(host, NULL);
    call = host_ask(&host);
    GREETED_CLIENT(client, &host);
    pose_as_port(&client);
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
    pose_as_port(&client);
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
