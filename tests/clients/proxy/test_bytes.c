/*
 * Faults of bytes and connections, as a client and a server see them.
 */
#include "clients/proxy/passage.h"

#include "rpcrt/native/transport/raw.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

/* No fault here delays a message by so much; a busy machine may. */
#define MUCH_MS 5000

/* Milliseconds that an Echo of a size takes, its reply as large. */
static int64_t
echo_ms(struct rpcrt_call *call, size_t size)
{
    int64_t start_ms = raw_now_ms();

    bed_echo(call, size);
    return raw_now_ms() - start_ms;
}

/* A call of Hang that runs at the server, and what became of it. */
struct hanging {
    struct rpcrt_call *call;
    atomic_uint n_done;
};

static void
hang_start(struct passage *passage, struct hanging *hanging,
           uint32_t timeout_ms)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;

    atomic_init(&hanging->n_done, 0);
    hanging->call = bed_call(passage->channel, timeout_ms);
    probe_hang_start(hanging->call, &request, bed_done, &hanging->n_done);
    bed_await(&passage->probe.n_hanging, 1);
}

/* -- time ------------------------------------------------------------------ */

Test(proxy_bytes, nothing_is_changed_without_faults, .timeout = 60)
{
    struct proxy_stats stats;

    PASSAGE(passage, 1, NULL, NULL);
    CALL(call, passage.channel);
    bed_echo(call, 0);
    bed_echo(call, 3000000);
    stats = passage_stats(&passage);
    cr_assert_eq(stats.connections, 1);
    cr_assert_eq(stats.open, 1);
    cr_assert_gt(stats.ways[PROXY_UP].messages, 3);
    cr_assert_gt(stats.ways[PROXY_DOWN].bytes_written, 3000000);
    cr_assert_eq(stats.ways[PROXY_UP].plain, 0);
}

Test(proxy_bytes, latencies_of_both_ways_add_up, .timeout = 60)
{
    int64_t ms;

    PASSAGE(passage, 1, NULL, NULL);
    CALL(call, passage.channel);
    bed_echo(call, 10);
    passage_set(&passage, "latency-ms=60", "latency-ms=90");
    ms = echo_ms(call, 10);
    cr_assert(ms >= 149 && ms < MUCH_MS, "%d ms", (int)ms);
    passage_set(&passage, NULL, NULL);
    for (unsigned i = 0; i < 20 && ms >= 149; i++) {
        ms = echo_ms(call, 10);
    }
    cr_assert_lt(ms, 149, "%d ms without latency", (int)ms);
}

/* A distant server accepts only when the client's last ACK has reached it. */
Test(proxy_bytes, a_greeting_waits_for_the_way_to_the_server, .timeout = 60)
{
    struct sockaddr_in to = {.sin_family = AF_INET,
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    int64_t start_ms;
    char byte;

    PASSAGE(passage, 1, NULL, NULL);
    cr_assert_geq(fd, 0);
    passage_set(&passage, "latency-ms=150", NULL);
    to.sin_port = htons((uint16_t)strtoul(
        strrchr(proxy_address(passage.proxy), ':') + 1, NULL, 10));
    start_ms = raw_now_ms();
    cr_assert_eq(connect(fd, (struct sockaddr *)&to, sizeof(to)), 0);
    cr_assert_eq(recv(fd, &byte, 1, 0), 1);
    cr_expect_geq(raw_now_ms() - start_ms, 149);
    cr_assert_eq(close(fd), 0);
}

Test(proxy_bytes, jitter_stays_in_its_bounds_and_varies, .timeout = 60)
{
    int64_t least_ms = INT64_MAX;
    int64_t most_ms = 0;

    PASSAGE(passage, 1, NULL, NULL);
    CALL(call, passage.channel);
    bed_echo(call, 10);
    passage_set(&passage, "latency-ms=10,jitter-ms=100", NULL);
    for (unsigned i = 0; i < 10; i++) {
        int64_t ms = echo_ms(call, 10);

        least_ms = ms < least_ms ? ms : least_ms;
        most_ms = ms > most_ms ? ms : most_ms;
    }
    cr_assert(least_ms >= 9 && most_ms < MUCH_MS, "%d to %d ms", (int)least_ms,
              (int)most_ms);
    cr_assert_gt(most_ms - least_ms, 20);
}

/* A second's worth of bytes: never faster, and slower by no more than the same
 * takes without a limit. A machine that is busy with something else may need
 * another try. */
static void
second_expect(struct passage *passage, const char *up, const char *down)
{
    int64_t free_ms = 0;
    int64_t ms = INT64_MAX;

    CALL(call, passage->channel);
    for (unsigned i = 0; i < 5 && ms > 1200 + free_ms; i++) {
        passage_set(passage, NULL, NULL);
        free_ms = echo_ms(call, 1000000);
        passage_set(passage, up, down);
        ms = echo_ms(call, 1000000);
        cr_assert_geq(ms, 800, "%d ms", (int)ms);
    }
    cr_assert_leq(ms, 1200 + free_ms, "%d ms, free %d ms", (int)ms,
                  (int)free_ms);
}

Test(proxy_bytes, bandwidth_holds_within_a_fifth, .timeout = 60)
{
    PASSAGE(passage, 1, NULL, NULL);
    second_expect(&passage, NULL, "bytes-per-s=1000000");
    second_expect(&passage, "bytes-per-s=1000000", NULL);
}

/* -- pieces ---------------------------------------------------------------- */

/* A message takes longer than a sign of life may. */
static void
transfer_expect(struct passage *passage)
{
    struct rpcrt_call *call = bed_call(passage->channel, BED_TIMEOUT_MS);

    bed_echo(call, 0);
    passage_set(passage, "bytes-per-s=400000", NULL);
    bed_echo(call, 1000000);
    passage_set(passage, NULL, "bytes-per-s=100000");
    bed_echo(call, 250000);
    /* All of it is taken at once, and held for a while. */
    passage_set(passage, "latency-ms=3000", NULL);
    bed_echo(call, 1000000);
    cr_assert_eq(passage_stats(passage).connections, 1);
    rpcrt_call_free(call);
    passage_close(passage);
}

/* The same at the server's end, which hears of no part of a request. */
static void
request_expect(struct passage *passage)
{
    struct rpcrt_call *call = bed_call(passage->channel, BED_TIMEOUT_MS);

    bed_echo(call, 0);
    passage_set(passage, "bytes-per-s=400000", NULL);
    /* For longer than the server waits before it first looks. */
    for (unsigned i = 0; i < 4; i++) {
        bed_echo(call, 1000000);
    }
    cr_assert_eq(passage_stats(passage).connections, 1);
    rpcrt_call_free(call);
    passage_close(passage);
}

Test(proxy_bytes, a_slow_transfer_is_not_given_up, .timeout = 60)
{
    static const struct rpcrt_channel_options quick = {
        .keepalive_ms = 200, .keepalive_timeout_ms = 1000};
    struct passage passage;

    passage_open(&passage, 1, NULL, &quick);
    transfer_expect(&passage);
}

Test(proxy_bytes, a_slow_request_is_not_given_up, .timeout = 60)
{
    static const struct rpcrt_server_options quick = {
        .keepalive_ms = 200, .keepalive_timeout_ms = 1000};
    struct passage passage;

    passage_open(&passage, 1, &quick, NULL);
    request_expect(&passage);
}

/* Behind a socket file may be a long way, as with ssh -L. */
Test(proxy_bytes, a_slow_reply_from_a_file_is_not_given_up, .timeout = 60)
{
    static const struct rpcrt_channel_options quick = {
        .keepalive_ms = 200, .keepalive_timeout_ms = 1000};
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    struct passage passage;
    struct rpcrt_call *call;

    passage_open_files(&passage, NULL, &quick);
    call = bed_call(passage.channel, BED_TIMEOUT_MS);
    bed_echo(call, 0);
    passage_set(&passage, NULL, "bytes-per-s=100000");
    request.reply_size = 250000;
    cr_expect_eq(probe_echo(call, &request, &reply), RPCRT_OK, "%s",
                 rpcrt_call_message(call));
    rpcrt_call_free(call);
    passage_close(&passage);
}

Test(proxy_bytes, a_slow_request_to_a_file_is_not_given_up, .timeout = 60)
{
    static const struct rpcrt_server_options quick = {
        .keepalive_ms = 200, .keepalive_timeout_ms = 1000};
    struct passage passage;

    passage_open_files(&passage, &quick, NULL);
    request_expect(&passage);
}

/* What leaves early must not keep the greeting from the server. */
Test(proxy_bytes, a_large_first_request_lets_its_connection_begin,
     .timeout = 60)
{
    static const struct rpcrt_channel_options options = {.connect_timeout_ms =
                                                             1000};
    static uint8_t payload[200000];
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;

    PASSAGE(passage, 1, NULL, &options);
    passage_set(&passage, "bytes-per-s=100000", NULL);
    CALL(call, passage.channel);
    request.payload.data = payload;
    request.payload.len = sizeof payload;
    expect_ok(call, probe_look(call, &request, &reply));
    cr_assert_eq(reply->payload.len, sizeof payload);
    cr_assert_eq(passage_stats(&passage).connections, 1);
}

Test(proxy_bytes, single_bytes_are_put_together_again, .timeout = 60)
{
    PASSAGE(passage, 1, NULL, NULL);
    passage_set(&passage, "slice-bytes=1", "slice-bytes=1");
    CALL(call, passage.channel);
    for (size_t size = 0; size < 20000; size = size * 3 + 1) {
        bed_echo(call, size);
    }
}

/* -- ends ------------------------------------------------------------------ */

Test(proxy_bytes, a_reset_ends_calls_as_unavailable, .timeout = 60)
{
    struct hanging hanging;

    PASSAGE(passage, 1, NULL, NULL);
    hang_start(&passage, &hanging, BED_TIMEOUT_MS);
    cr_assert_eq(proxy_reset(passage.proxy, false), 1);
    bed_await(&hanging.n_done, 1);
    cr_assert_eq(rpcrt_call_code(hanging.call), RPCRT_UNAVAILABLE, "%s",
                 rpcrt_call_message(hanging.call));
    cr_assert(rpcrt_call_may_have_run(hanging.call));
    bed_await(&passage.probe.n_cancelled, 1);
    rpcrt_call_free(hanging.call);
    passage_recover(&passage);
    cr_assert_eq(passage_stats(&passage).connections, 2);
    cr_assert_eq(passage_stats(&passage).reset, 1);
}

Test(proxy_bytes, a_gentle_end_is_one_too, .timeout = 60)
{
    struct hanging hanging;

    PASSAGE(passage, 1, NULL, NULL);
    hang_start(&passage, &hanging, BED_TIMEOUT_MS);
    cr_assert_eq(proxy_reset(passage.proxy, true), 1);
    bed_await(&hanging.n_done, 1);
    cr_assert_eq(rpcrt_call_code(hanging.call), RPCRT_UNAVAILABLE);
    bed_await(&passage.probe.n_cancelled, 1);
    rpcrt_call_free(hanging.call);
    passage_recover(&passage);
}

Test(proxy_bytes, a_connection_ends_after_its_bytes, .timeout = 60)
{
    static const char *const faults[] = {"close-after-bytes=10000",
                                         "close-after-bytes=10000,"
                                         "close-by-reset=1"};

    for (unsigned i = 0; i < 2; i++) {
        struct rpcrt_call *call;
        uint32_t number = 0;
        struct proxy_stats stats;

        PASSAGE(passage, 1, NULL, NULL);
        passage_set(&passage, faults[i], NULL);
        call = bed_call(passage.channel, BED_TIMEOUT_MS);
        while (passage_echo(call, number) == RPCRT_OK) {
            number++;
        }
        cr_assert_eq(rpcrt_call_code(call), RPCRT_UNAVAILABLE);
        cr_assert(number > 20 && number < 60, "%u calls", number);
        passage_await_open(&passage, 0);
        stats = passage_stats(&passage);
        cr_assert_eq(stats.ways[PROXY_UP].bytes_written, 10000);
        cr_assert_eq(stats.ways[PROXY_UP].cut, 1);
        rpcrt_call_free(call);
        passage_recover(&passage);
    }
}

Test(proxy_bytes, a_connection_ends_after_its_messages, .timeout = 60)
{
    uint32_t number = 0;
    struct proxy_stats stats;

    PASSAGE(passage, 1, NULL, NULL);
    passage_set(&passage, NULL, "close-after-messages=8");
    CALL(call, passage.channel);
    while (passage_echo(call, number) == RPCRT_OK) {
        number++;
    }
    cr_assert_eq(rpcrt_call_code(call), RPCRT_UNAVAILABLE);
    /* A call of which nothing was sent goes to the next connection. */
    stats = passage_stats(&passage);
    cr_assert(number > 0 && number < 8 * stats.connections, "%u calls", number);
    cr_assert_geq(stats.ways[PROXY_DOWN].cut, 1);
    cr_assert_geq(stats.ways[PROXY_DOWN].cut + 1, stats.connections);
}

/* A proxy before a listener of our own, and both ends of a connection. */
static struct proxy *
sockets_open(const char *faults, int *ret_client, int *ret_server)
{
    struct proxy_options options = {.listen = "tcp://127.0.0.1:0"};
    struct proxy_error error;
    struct proxy *proxy;
    char target[64];
    int listener = raw_listen(target);

    options.target = target;
    cr_assert_eq(
        proxy_faults_read(&options.plan.faults[PROXY_UP], faults, &error),
        RPCRT_OK);
    cr_assert_eq(proxy_start(&options, &error, &proxy), RPCRT_OK, "%s",
                 error.text);
    *ret_client = raw_connect(proxy_address(proxy));
    *ret_server = accept(listener, NULL, NULL);
    cr_assert_geq(*ret_server, 0);
    (void)close(listener);
    return proxy;
}

Test(proxy_bytes, an_end_comes_in_order_or_by_reset, .timeout = 60)
{
    static const char *const faults[] = {"close-after-bytes=10",
                                         "close-after-bytes=10,"
                                         "close-by-reset=1"};
    static const uint8_t bytes[100] = {1};

    for (unsigned i = 0; i < 2; i++) {
        uint8_t got[100];
        int client;
        int server;
        struct proxy *proxy = sockets_open(faults[i], &client, &server);

        raw_write(client, bytes, sizeof(bytes));
        cr_assert_eq(recv(client, got, sizeof(got), 0), i == 0 ? 0 : -1);
        cr_assert(i == 0 || errno == ECONNRESET);
        if (i == 0) {
            cr_assert_eq(recv(server, got, sizeof(got), MSG_WAITALL), 10);
        }
        (void)close(client);
        (void)close(server);
        proxy_stop(proxy);
    }
}

Test(proxy_bytes, one_side_may_end_before_the_other, .timeout = 60)
{
    uint8_t got[16];
    int client;
    int server;
    struct proxy *proxy = sockets_open("", &client, &server);

    raw_write(client, "ask", 3);
    cr_assert_eq(shutdown(client, SHUT_WR), 0);
    cr_assert_eq(recv(server, got, sizeof(got), MSG_WAITALL), 3);
    raw_write(server, "answer", 6);
    (void)close(server);
    cr_assert_eq(recv(client, got, sizeof(got), MSG_WAITALL), 6);
    (void)close(client);
    proxy_stop(proxy);
}

Test(proxy_bytes, a_server_that_is_gone_is_unavailable, .timeout = 60)
{
    PASSAGE(passage, 1, NULL, NULL);
    rpcrt_server_free(passage.server);
    passage.server = NULL;
    CALL(call, passage.channel);
    cr_assert_eq(passage_echo(call, 1), RPCRT_UNAVAILABLE);
    cr_assert(!rpcrt_call_may_have_run(call));
    cr_assert_geq(passage_stats(&passage).unreachable, 1);
}

/* -- silence --------------------------------------------------------------- */

Test(proxy_bytes, a_deadline_holds_in_a_blackhole, .timeout = 60)
{
    static const char *const holes[][2] = {{"blackhole=1", NULL},
                                           {NULL, "blackhole=1"},
                                           {"blackhole=1", "blackhole=1"}};

    for (unsigned i = 0; i < 3; i++) {
        int64_t start_ms;

        PASSAGE(passage, 1, NULL, NULL);
        CALL(call, passage.channel);
        cr_assert_eq(passage_echo(call, 1), RPCRT_OK);
        passage_set(&passage, holes[i][0], holes[i][1]);
        rpcrt_call_set_timeout(call, 200);
        start_ms = raw_now_ms();
        cr_assert_eq(passage_echo(call, 2), RPCRT_DEADLINE_EXCEEDED);
        cr_assert_lt(raw_now_ms() - start_ms, MUCH_MS);
        passage_set(&passage, NULL, NULL);
        rpcrt_call_set_timeout(call, BED_TIMEOUT_MS);
        cr_assert_eq(passage_echo(call, 3), RPCRT_OK, "%s",
                     rpcrt_call_message(call));
        cr_assert_eq(passage_stats(&passage).connections, 1);
    }
}

Test(proxy_bytes, a_client_finds_a_blackhole, .timeout = 60)
{
    static const struct rpcrt_channel_options quick = {
        .keepalive_ms = 100, .keepalive_timeout_ms = 200};
    struct hanging hanging;

    PASSAGE(passage, 1, NULL, &quick);
    hang_start(&passage, &hanging, BED_TIMEOUT_MS);
    passage_set(&passage, NULL, "blackhole=1");
    bed_await(&hanging.n_done, 1);
    cr_assert_eq(rpcrt_call_code(hanging.call), RPCRT_UNAVAILABLE, "%s",
                 rpcrt_call_message(hanging.call));
    passage_set(&passage, NULL, NULL);
    rpcrt_call_free(hanging.call);
    passage_recover(&passage);
}

Test(proxy_bytes, a_server_finds_a_blackhole, .timeout = 60)
{
    static const struct rpcrt_server_options quick = {
        .keepalive_ms = 100, .keepalive_timeout_ms = 1000};
    struct hanging hanging;

    PASSAGE(passage, 1, &quick, NULL);
    hang_start(&passage, &hanging, BED_TIMEOUT_MS);
    passage_set(&passage, "blackhole=1", NULL);
    bed_await(&passage.probe.n_cancelled, 1);
    passage_set(&passage, NULL, NULL);
    bed_await(&hanging.n_done, 1);
    cr_assert_eq(rpcrt_call_code(hanging.call), RPCRT_UNAVAILABLE, "%s",
                 rpcrt_call_message(hanging.call));
    rpcrt_call_free(hanging.call);
    passage_recover(&passage);
}

Test(proxy_bytes, a_half_open_connection_is_found, .timeout = 60)
{
    static const struct rpcrt_server_options quick = {
        .keepalive_ms = 500, .keepalive_timeout_ms = 500};
    struct hanging hanging;
    struct proxy_plan plan = {.half_open = true};
    struct proxy_error error;
    int64_t start_ms;

    PASSAGE(passage, 1, &quick, NULL);
    hang_start(&passage, &hanging, BED_TIMEOUT_MS);
    cr_assert_eq(proxy_set_plan(passage.proxy, &plan, &error), RPCRT_OK);
    start_ms = raw_now_ms();
    rpcrt_channel_free(passage.channel);
    passage.channel = NULL;
    bed_await(&passage.probe.n_cancelled, 1);
    cr_assert_geq(raw_now_ms() - start_ms, 400, "somebody told the server");
    passage_await_open(&passage, 0);
    rpcrt_call_free(hanging.call);
}
