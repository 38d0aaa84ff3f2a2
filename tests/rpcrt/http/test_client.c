/*
 * What a channel to grpc:// makes of servers that end early, refuse, close, or
 * speak no gRPC at all: each call ends as it should, and the next one works.
 */
#include "http/fields.h"
#include "rpcrt/http/hear.h"
#include "rpcrt/http/host.h"
#include "support/stream.h"
#include "text/phrases.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>

/* The next call comes on the same connection, and works. */
static void
expect_more(const struct host *host, struct visitor *client)
{
    struct rpcrt_call *call = host_ask(host);

    host_answer(client, host_request(client), "0");
    host_expect(call, RPCRT_OK, NULL);
}

/* -- the end of an answer -------------------------------------------------- */

/* What came of a stream, and nobody took, is given back to the window that all
 * calls share: 64 MiB, of which each stream can hold one. */
static void
expect_room(uint32_t n_messages)
{
    /* The channel wants one message at a time; 20 fit into a stream's part. */
    const struct rpcrt_channel_options options = {.stream_window = 1};
    struct script script;

    GROUND(ground, NULL);
    GROUND_CHANNEL(channel, &ground, "grpc", &options);
    script_init(&script, n_messages, 50000, 0);
    for (unsigned i = 0; i < 90; i++) {
        unsigned long long before = atomic_load(&ground.probe.n_poured);

        CALL(call, channel);
        probe_pour_open(call, &script.message);
        expect_messages(call, probe_pour_next, &script, 0, 1);
        while (atomic_load(&ground.probe.n_poured) < before + 20) {
            bed_sleep_ms(1);
        }
    }
    CALL(call, channel);
    bed_echo(call, 100000);
}

Test(http_client, cancelled_streams_leave_room_for_others, .timeout = 60)
{
    expect_room(100);
}

Test(http_client, streams_that_nobody_read_leave_room_too, .timeout = 60)
{
    expect_room(20);
}

static void *
enable(void *arg)
{
    (void)arg;
    return rpcrt_http_enable_clients() == RPCRT_OK ? arg : NULL;
}

/* Each library of a program may do so, in a thread of its own. TSan judges. */
Test(http_client, several_threads_may_enable_clients_at_once, .timeout = 60)
{
    pthread_t threads[4];
    void *enabled;

    for (size_t i = 0; i < 4; i++) {
        cr_assert_eq(pthread_create(&threads[i], NULL, enable, threads), 0);
    }
    for (size_t i = 0; i < 4; i++) {
        cr_assert_eq(pthread_join(threads[i], &enabled), 0);
        cr_expect_eq(enabled, threads);
    }
}

/* The client reads the answer and the end in one go if all before the end fills
 * its buffer of 64 KiB, and mostly if it came at once. */
Test(http_client, a_reply_survives_its_connection, .timeout = 60)
{
    /* What host_answer() sends: HEADERS, DATA, HEADERS. */
    static const char answer[] =
        "\0\0\024\1\4\0\0\0\1\210\017\020\020application/grpc"
        "\0\0\5\0\0\0\0\0\1\0\0\0\0\0"
        "\0\0\017\1\5\0\0\0\1\0\013grpc-status\0010";
    static uint8_t bytes[64 << 10];
    const size_t start = sizeof bytes - (sizeof answer - 1);
    struct visitor client;
    size_t size;

    /* Frames of a type that nobody knows are passed over. */
    for (size_t at = 0; at < start; at += size) {
        size = start - at < 16384 ? start - at : 16384;
        bytes[at + 1] = (uint8_t)((size - 9) >> 8);
        bytes[at + 2] = (uint8_t)(size - 9);
        bytes[at + 3] = 0x40;
    }
    memcpy(bytes + start, answer, sizeof answer - 1);
    for (unsigned i = 0; i < 20; i++) {
        struct rpcrt_call *call;

        HOST(host, NULL);
        call = host_ask(&host);
        host_greet(&host, &client);
        cr_assert_eq(host_request(&client), 1u);
        cr_assert(visitor_send(&client, bytes, sizeof bytes));
        host_end(&client);
        host_expect(call, RPCRT_OK, NULL);
    }
}

/* The server need not reset a stream whose client still sends. */
Test(http_client, an_early_answer_ends_the_stream, .timeout = 60)
{
    const Probe__V1__SumReply *reply;
    struct rpcrt_call *call;
    struct frame frame;

    HOST(host, NULL);
    call = bed_call(host.channel, BED_TIMEOUT_MS);
    probe_sum_open(call);
    GREETED_CLIENT(client, &host);
    do {
        cr_assert(h2_next(&client, &frame));
    } while (frame.type != H2_HEADERS);
    host_answer(&client, frame.stream, "0");
    cr_assert_eq(rpcrt_call_wait(call, -1), RPCRT_OK);
    expect_ok(call, probe_sum_finish(call, &reply));
    rpcrt_call_free(call);
    expect_more(&host, &client);
}

/* -- refusals -------------------------------------------------------------- */

Test(http_client, a_refused_call_goes_to_another_connection, .timeout = 60)
{
    static const uint8_t before_all[8];
    struct rpcrt_call *call;
    struct visitor client;

    HOST(host, NULL);
    call = host_ask(&host);
    host_greet(&host, &client);
    (void)host_request(&client);
    cr_assert(h2_send(&client, H2_GOAWAY, 0, 0, before_all, sizeof before_all));
    host_end(&client);
    host_greet(&host, &client);
    host_answer(&client, host_request(&client), "0");
    host_expect(call, RPCRT_OK, NULL);
    visitor_leave(&client);
}

/* The server ends a connection during its first call, with a code of HTTP/2. */
static void
send_away(const struct host *host, uint8_t code)
{
    const uint8_t after_first[8] = {0, 0, 0, 1, 0, 0, 0, code};
    struct rpcrt_call *call = host_ask(host);
    struct visitor client;

    host_greet(host, &client);
    (void)host_request(&client);
    bed_sleep_ms(10); /* the least age */
    cr_assert(
        h2_send(&client, H2_GOAWAY, 0, 0, after_first, sizeof after_first));
    host_end(&client);
    host_expect(call, RPCRT_UNAVAILABLE, NULL);
}

Test(http_client, only_a_goaway_with_an_error_causes_a_backoff, .timeout = 60)
{
    /* Longer than the test may take. */
    static const struct rpcrt_channel_options options = {
        .backoff_ms_min = 600000, .backoff_ms_max = 600000};

    HOST(host, &options);
    send_away(&host, 0); /* NO_ERROR */
    send_away(&host, 1); /* PROTOCOL_ERROR */
    host_expect(host_ask(&host), RPCRT_UNAVAILABLE, "1 (PROTOCOL_ERROR)");
}

/* It greets, and takes no call. */
Test(http_client, a_server_that_shuts_down_says_so, .timeout = 60)
{
    static const uint8_t bytes[] = {0, 0, 0, H2_SETTINGS, 0, 0, 0, 0, 0,
                                    0, 0, 8, H2_GOAWAY,   0, 0, 0, 0, 0,
                                    0, 0, 0, 0,           0, 0, 0, 0};
    struct rpcrt_call *call;

    HOST(host, NULL);
    call = host_ask(&host);
    ACCEPTED_CLIENT(client, &host);
    cr_assert(visitor_send(&client, bytes, sizeof bytes));
    host_expect(call, RPCRT_UNAVAILABLE, "the server is shutting down");
}

/* -- statuses and headers -------------------------------------------------- */

Test(http_client, a_status_that_is_no_number_is_unknown, .timeout = 60)
{
    static const char *const statuses[] = {"",   "UNAVAILABLE",          "0x0",
                                           "17", "18446744073709551616", "-0"};
    struct visitor client;

    HOST(host, NULL);
    for (size_t i = 0; i < sizeof statuses / sizeof statuses[0]; i++) {
        struct rpcrt_call *call = host_ask(&host);

        if (i == 0) {
            host_greet(&host, &client);
        }
        host_answer(&client, host_request(&client), statuses[i]);
        host_expect(call, RPCRT_UNKNOWN, NULL);
    }
    expect_more(&host, &client);
    visitor_leave(&client);
}

Test(http_client, early_hints_are_passed_over, .timeout = 60)
{
    static const char *const hints[] = {":status", "103", "link", "</a.css>",
                                        NULL};
    struct rpcrt_call *call;
    uint32_t stream;

    HOST(host, NULL);
    call = host_ask(&host);
    GREETED_CLIENT(client, &host);
    stream = host_request(&client);
    host_say(&client, 0, stream, hints);
    host_say(&client, 0, stream, hints);
    host_answer(&client, stream, "0");
    host_expect(call, RPCRT_OK, NULL);
}

/* As headers, and as the trailers of an answer that has no more. */
Test(http_client, too_many_headers_are_told, .timeout = 60)
{
    static const unsigned flags[] = {0, H2_END_STREAM};
    const char *fields[2 * (HTTP_FIELDS_MAX + 1) + 1] = {
        ":status", "200", "content-type", "application/grpc"};
    struct visitor client;

    for (size_t i = 4; i < 2 * (HTTP_FIELDS_MAX + 1); i += 2) {
        fields[i] = "name";
        fields[i + 1] = "value";
    }
    HOST(host, NULL);
    for (size_t i = 0; i < 2; i++) {
        struct rpcrt_call *call = host_ask(&host);

        if (i == 0) {
            host_greet(&host, &client);
        }
        host_say(&client, flags[i], host_request(&client), fields);
        host_expect(call, RPCRT_RESOURCE_EXHAUSTED,
                    "the headers exceed the limit");
    }
    expect_more(&host, &client);
    visitor_leave(&client);
}

/* -- servers of something else --------------------------------------------- */

Test(http_client, pages_are_told_by_their_status, .timeout = 60)
{
    static const struct {
        const char *status;
        enum rpcrt_code code;
        const char *text;
    } cases[] = {{"404", RPCRT_UNIMPLEMENTED, "HTTP status 404"},
                 {"404", RPCRT_UNIMPLEMENTED, RPCRT__SAYS_OTHER_AUTHORITY},
                 {"503", RPCRT_UNAVAILABLE, "HTTP status 503"}};
    static const char page[] = "<h1>Not here</h1>";
    struct visitor client;

    HOST(host, NULL);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const char *const fields[] = {":status", cases[i].status,
                                      "content-type", "text/html", NULL};
        struct rpcrt_call *call = host_ask(&host);
        uint32_t stream;

        if (i == 0) {
            host_greet(&host, &client);
        }
        stream = host_request(&client);
        host_say(&client, 0, stream, fields);
        cr_assert(h2_send(&client, H2_DATA, H2_END_STREAM, stream, page,
                          sizeof page - 1));
        host_expect(call, cases[i].code, cases[i].text);
    }
    expect_more(&host, &client);
    visitor_leave(&client);
}

/* A part of the authority would look like a wrong name. */
Test(http_client, a_hint_that_does_not_fit_is_left_out, .timeout = 60)
{
    char name[251] = "";
    struct rpcrt_call *call;

    memset(name, 'a', sizeof name - 1);
    HOST_AS(host, "connect",
            &(struct rpcrt_channel_options){.authority = name});
    call = host_ask(&host);
    ACCEPTED_CLIENT(client, &host);
    cr_assert(hear_request(&client, "\r\n\r\n"));
    visitor_say(&client,
                "HTTP/1.1 404 Not Found\r\ncontent-length: 200\r\n\r\n%200s",
                "no such page");
    cr_assert_eq(rpcrt_call_wait(call, -1), RPCRT_OK);
    cr_expect_null(
        strstr(rpcrt_call_message(call), RPCRT__SAYS_OTHER_AUTHORITY));
    host_expect(call, RPCRT_UNIMPLEMENTED, "no such page");
}

Test(http_client, a_server_that_is_silent_may_speak_no_http2, .timeout = 60)
{
    const struct rpcrt_channel_options options = {.connect_timeout_ms = 500};

    HOST(host, &options);
    host_expect(host_ask(&host), RPCRT_UNAVAILABLE,
                "sends nothing: it may not speak HTTP/2");
}

Test(http_client, a_server_that_closes_may_speak_no_http2, .timeout = 60)
{
    struct rpcrt_call *call;
    struct visitor client;

    HOST(host, NULL);
    call = host_ask(&host);
    host_accept(&host, &client);
    visitor_leave(&client);
    host_expect(call, RPCRT_UNAVAILABLE,
                "closed the connection: it may not speak HTTP/2");
}

Test(http_client, reads_a_reply_with_deflate, .timeout = 60)
{
    static const char *const headers[] = {
        ":status", "200", "content-type", "application/grpc", "grpc-encoding",
        "deflate", NULL};
    static const char *const trailers[] = {"grpc-status", "0", NULL};
    static const uint8_t message[] = {
        1,   0,   0, 0, 12, 120, 156, 227, 98,
        202, 200, 4, 0, 1,  107, 0,   222}; /* the payload "hi" */
    const Probe__V1__EchoReply *reply;

    HOST(host, NULL);
    CALL_OF(call, host_ask(&host));
    GREETED_CLIENT(client, &host);
    host_say(&client, 0, host_request(&client), headers);
    cr_assert(h2_send(&client, H2_DATA, 0, 1, message, sizeof message));
    host_say(&client, H2_END_STREAM, 1, trailers);
    cr_assert_eq(rpcrt_call_wait(call, -1), RPCRT_OK);
    expect_ok(call, probe_echo_take(call, &reply));
    cr_assert_eq(reply->payload.len, 2);
    cr_expect_arr_eq(reply->payload.data, "hi", 2);
}

/* Make a call wait behind `n` others, which take all streams or connections. */
static void
check_deadline_after_wait(const char *scheme, unsigned n)
{
    static const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const struct ground_options options = {.http.streams_max = 1,
                                           .server.workers_max = n + 1};
    const Probe__V1__DescribeReply *reply;

    GROUND(ground, &options);
    GROUND_CHANNEL(channel, &ground, scheme, NULL);
    CALL_ARRAY(others, 100);
    for (unsigned i = 0; i < n; i++) {
        others[i] = bed_call(channel, 0);
        probe_hang_start(others[i], &request, NULL, NULL);
    }
    bed_await(&ground.probe.n_hanging, n);
    CALL_OF(call, bed_call(channel, 100100));
    probe_describe_start(call, &request, NULL, NULL);
    bed_sleep_ms(200);
    rpcrt_call_cancel(others[0]);
    cr_assert_eq(rpcrt_call_wait(call, -1), RPCRT_OK);
    expect_ok(call, probe_describe_take(call, &reply));
    cr_expect_lt(reply->time_left_ms, 100000, "%s", scheme);
    cr_expect_gt(reply->time_left_ms, 40000, "%s", scheme);
}

Test(http_client, sends_the_time_that_is_left_after_waiting, .timeout = 60)
{
    check_deadline_after_wait("grpc", 1);
    check_deadline_after_wait("connect+h2", 1);
    check_deadline_after_wait("connect", 100);
}
