/*
 * What a channel to connect:// makes of connections that end: half a reply is
 * none, and a server that closes when it likes loses as few calls as can be.
 */
#include "core/timer.h"
#include "rpcrt/http/hear.h"
#include "rpcrt/http/host.h"
#include "support/stream.h"

#include <pthread.h>
#include <string.h>
#include <sys/socket.h>

#define SAYS_SO "HTTP/1.1 200 OK\r\nconnection: close\r\n"
#define WITHOUT_LENGTH "HTTP/1.1 200 OK\r\n\r\n"
#define KEPT "HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\n{}"

/* -- the end of a reply ---------------------------------------------------- */

/* Without a length a reply ends with its connection, if that ends well. JSON
 * tells by itself whether it is whole. */
Test(http_ended_connections, half_a_reply_is_none, .timeout = 60)
{
    static const struct {
        const char *scheme;
        const char *answer;
        bool broken;
        enum rpcrt_code code;
    } cases[] = {
        {"connect+proto", WITHOUT_LENGTH "\n\4half", false, RPCRT_OK},
        {"connect+proto", WITHOUT_LENGTH "\n\4half", true, RPCRT_UNAVAILABLE},
        {"connect", WITHOUT_LENGTH "{\"payload\":", false, RPCRT_INTERNAL},
        {"connect+proto", SAYS_SO "content-length: 7\r\n\r\n\n\4half", false,
         RPCRT_UNAVAILABLE},
        {"connect+proto",
         SAYS_SO "transfer-encoding: chunked\r\n\r\n6\r\n\n\4half\r\n", false,
         RPCRT_UNAVAILABLE},
    };
    static const struct linger at_once = {.l_onoff = 1};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct rpcrt_call *call;
        struct visitor client;

        HOST_AS(host, cases[i].scheme, NULL);
        call = host_ask(&host);
        host_accept(&host, &client);
        cr_assert(hear_request(&client, "\r\n\r\n"));
        visitor_say(&client, "%s", cases[i].answer);
        if (cases[i].broken) {
            cr_assert_eq(setsockopt(client.fd, SOL_SOCKET, SO_LINGER, &at_once,
                                    sizeof at_once),
                         0);
        }
        visitor_leave(&client);
        host_expect(call, cases[i].code, NULL);
    }
}

/* -- answers to half a request --------------------------------------------- */

/* A call with a large request, by a thread that waits for it. */
static void *
ask_much(void *arg)
{
    static uint8_t payload[3000000];
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    struct rpcrt_call *call = bed_call(arg, BED_TIMEOUT_MS);

    request.payload = (ProtobufCBinaryData){sizeof payload, payload};
    cr_expect_neq(probe_echo(call, &request, &reply), RPCRT_OK);
    return call;
}

static void
expect_not_found(pthread_t thread)
{
    void *call;

    cr_assert_eq(pthread_join(thread, &call), 0);
    cr_assert_eq(rpcrt_call_code(call), RPCRT_NOT_FOUND, "%s",
                 rpcrt_call_message(call));
    rpcrt_call_free(call);
}

/* Servers written by hand often answer by the headers of a request alone, and close
 * while it still comes. */
Test(http_ended_connections, an_answer_counts_also_to_half_a_request,
     .timeout = 60)
{
    struct visitor client;
    pthread_t thread;

    HOST_AS(host, "connect+proto", NULL);
    for (unsigned i = 0; i < BED_LOAD(100); i++) {
        cr_assert_eq(pthread_create(&thread, NULL, ask_much, host.channel), 0);
        host_accept(&host, &client);
        cr_assert(hear_request(&client, "\r\n\r\n"));
        visitor_say(&client, "HTTP/1.1 404 Not Found\r\nconnection: close\r\n"
                             "content-length: 20\r\n\r\n"
                             "{\"code\":\"not_found\"}");
        visitor_leave(&client);
        expect_not_found(thread);
    }
}

Test(http_ended_connections, so_does_one_of_grpc, .timeout = 60)
{
    static const char *const not_found[] = {
        ":status", "200", "content-type", "application/grpc", "grpc-status",
        "5",       NULL};
    static const uint8_t stream_window[] = {0, 4, 0x7f, 0, 0, 0};
    static const uint8_t window[] = {0x7f, 0, 0, 0};
    struct visitor client;
    pthread_t thread;

    for (unsigned i = 0; i < BED_LOAD(100); i++) {
        struct frame frame;

        HOST(host, NULL);
        cr_assert_eq(pthread_create(&thread, NULL, ask_much, host.channel), 0);
        host_greet(&host, &client);
        cr_assert(h2_send(&client, H2_SETTINGS, 0, 0, stream_window,
                          sizeof stream_window));
        cr_assert(
            h2_send(&client, H2_WINDOW_UPDATE, 0, 0, window, sizeof window));
        for (unsigned n = 0; n < 5;) {
            cr_assert(h2_next(&client, &frame));
            n += frame.type == H2_DATA;
        }
        host_say(&client, H2_END_STREAM, frame.stream, not_found);
        visitor_leave(&client);
        expect_not_found(thread);
    }
}

/* -- the end of a connection that was kept --------------------------------- */

Test(http_ended_connections, one_that_was_closed_is_not_used, .timeout = 60)
{
    struct visitor client;

    HOST_AS(host, "connect", NULL);
    for (unsigned i = 0; i < 200; i++) {
        struct rpcrt_call *call = host_ask(&host);

        host_accept(&host, &client);
        cr_assert(hear_request(&client, HEAR_EMPTY));
        visitor_say(&client, KEPT);
        visitor_leave(&client);
        host_expect(call, RPCRT_OK, NULL);
    }
}

/* A call that was sent to a connection which its server closes may have
 * arrived, so it is not sent again. Returns how long the connection was kept. */
static uint64_t
lose_one(const struct host *host)
{
    struct rpcrt_call *call = host_ask(host);
    struct visitor client;
    uint64_t since_us;

    host_accept(host, &client);
    cr_assert(hear_request(&client, HEAR_EMPTY));
    since_us = now_us();
    visitor_say(&client, KEPT);
    host_expect(call, RPCRT_OK, NULL);
    call = host_ask(host);
    cr_assert(hear_request(&client, HEAR_EMPTY));
    visitor_leave(&client);
    host_expect(call, RPCRT_UNAVAILABLE, "without an answer");
    return now_us() - since_us;
}

static uint64_t
hold_timers(void *n_steps, uint64_t now_ns)
{
    (void)now_ns;
    ++*(atomic_uint *)n_steps;
    bed_await(n_steps, 2);
    return RPCRT__NEVER;
}

/* On a busy machine, the server's deadline may fire before the client's. */
Test(http_ended_connections, a_reply_that_is_cut_at_its_deadline_has_timed_out,
     .timeout = 60)
{
    static const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    struct rpcrt__timer timer;
    struct rpcrt_call *call;
    struct visitor client;
    atomic_uint n_steps = 0;

    HOST_AS(host, "connect", NULL);
    call = bed_call(host.channel, 3000);
    probe_echo_start(call, &request, NULL, NULL);
    host_accept(&host, &client);
    cr_assert(hear_request(&client, HEAR_EMPTY));
    cr_assert_eq(rpcrt__timer_init(&timer, hold_timers, &n_steps), RPCRT_OK);
    (void)rpcrt__timer_set(&timer, rpcrt__now_ns());
    bed_await(&n_steps, 1);
    visitor_say(&client, "HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\n{");
    bed_sleep_ms(3000);
    visitor_leave(&client);
    host_expect(call, RPCRT_DEADLINE_EXCEEDED, NULL);
    n_steps++;
    rpcrt__timer_fini(&timer);
}

Test(http_ended_connections, a_server_that_keeps_none_loses_one_call,
     .timeout = 60)
{
    struct visitor clients[3];
    struct host host;

    host_open_as(&host, "connect", NULL);
    while (lose_one(&host) > 900000) { /* that was no habit of the server */
        host_close(&host);
        host_open_as(&host, "connect", NULL);
    }
    for (unsigned i = 0; i < 3; i++) {
        struct rpcrt_call *call = host_ask(&host);

        host_accept(&host, &clients[i]);
        cr_assert(hear_request(&clients[i], HEAR_EMPTY));
        visitor_say(&clients[i], KEPT);
        host_expect(call, RPCRT_OK, NULL);
    }
    for (unsigned i = 0; i < 3; i++) {
        visitor_leave(&clients[i]);
    }
    host_close(&host);
}
