/*
 * Keepalive: pings and TCP's probes follow the options, and a slow line is not taken
 * for a dead peer.
 */
#include "rpcrt/http/host.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

/* -- pings ----------------------------------------------------------------- */

#define LONG_MS 600000u

static void
answer_pings(struct visitor *peer)
{
    struct frame frame;

    for (unsigned n = 0; n < 5;) {
        cr_assert(h2_next(peer, &frame), "only %u pings came", n);
        if (frame.type == H2_PING) {
            cr_assert(h2_send(peer, H2_PING, H2_ACK, 0, frame.payload, 8));
            n++;
        }
    }
}

Test(http_keepalive, a_long_timeout_delays_no_ping_of_a_channel, .timeout = 60)
{
    const struct rpcrt_channel_options options = {
        .keepalive_ms = 20, .keepalive_timeout_ms = LONG_MS};

    HOST(host, &options);
    CALL_OF(call, host_ask(&host));
    GREETED_CLIENT(client, &host);
    answer_pings(&client);
}

Test(http_keepalive, a_long_timeout_delays_no_ping_of_a_server, .timeout = 60)
{
    const struct ground_options options = {
        .server = {.keepalive_ms = 20, .keepalive_timeout_ms = LONG_MS}};

    GROUND(ground, &options);
    H2_VISITOR(client, &ground);
    answer_pings(&client);
}

Test(http_keepalive, a_long_timeout_delays_no_native_ping, .timeout = 60)
{
    for (unsigned i = 0; i < 2; i++) {
        const struct rpcrt_server_options server = {
            .keepalive_ms = i == 0 ? 10 : LONG_MS,
            .keepalive_timeout_ms = LONG_MS};
        const struct rpcrt_channel_options client = {
            .keepalive_ms = i == 1 ? 10 : LONG_MS,
            .keepalive_timeout_ms = LONG_MS};
        struct rpcrt_server_stats stats = {.messages_received = 0};

        BED(bed, "tcp", &server, &client);
        CALL(call, bed.channel);
        bed_echo(call, 1);
        for (unsigned ms = 0; stats.messages_received < 20; ms += 10) {
            cr_assert_lt(ms, BED_TIMEOUT_MS, "the pings have stopped");
            bed_sleep_ms(10);
            rpcrt_server_get_stats(bed.server, &stats);
        }
    }
}

/* -- TCP's probes ---------------------------------------------------------- */

struct probing {
    int idle_s;
    int timeout_s;
};

static int
tcp_option(int fd, int name)
{
    int value = -1;
    socklen_t size = sizeof value;

    cr_assert_eq(getsockopt(fd, IPPROTO_TCP, name, &value, &size), 0);
    return value;
}

/* Check the sockets of this process whose own port, or whose peer's, is `port`.
 * Returns how many are connected. */
static unsigned
check_sockets(uint16_t port, bool own, struct probing expected)
{
    unsigned n = 0;

    for (int fd = 0; fd < 1024; fd++) {
        struct sockaddr_in ends[2] = {{.sin_port = 0}};
        socklen_t sizes[2] = {sizeof ends[0], sizeof ends[1]};

        if (getpeername(fd, (void *)&ends[0], &sizes[0]) != 0 ||
            getsockname(fd, (void *)&ends[1], &sizes[1]) != 0 ||
            ends[own].sin_family != AF_INET ||
            ntohs(ends[own].sin_port) != port) {
            continue;
        }
        cr_expect_eq(tcp_option(fd, TCP_KEEPIDLE), expected.idle_s);
        cr_expect_eq(tcp_option(fd, TCP_KEEPINTVL) *
                         tcp_option(fd, TCP_KEEPCNT),
                     expected.timeout_s);
        n++;
    }
    return n;
}

Test(http_keepalive, tcp_probes_follow_the_options, .timeout = 60)
{
    static const struct {
        uint32_t keepalive_ms, timeout_ms;
        struct probing usual, h2_client;
    } cases[] = {{0, 0, {5, 6}, {5, 6}},
                 {300000, 120000, {300, 120}, {420, 120}},
                 {60500, 0, {61, 6}, {71, 6}},
                 {0, 20000, {5, 20}, {5, 20}},
                 {4000000000u, 0, {32767, 6}, {32767, 6}}};
    static const Probe__V1__Script script = PROBE__V1__SCRIPT__INIT;

    for (size_t i = 0; i < 2 * (sizeof cases / sizeof cases[0]); i++) {
        const struct ground_options server = {
            .server = {.keepalive_ms = cases[i / 2].keepalive_ms,
                       .keepalive_timeout_ms = cases[i / 2].timeout_ms}};
        const struct rpcrt_channel_options client = {
            .keepalive_ms = cases[i / 2].keepalive_ms,
            .keepalive_timeout_ms = cases[i / 2].timeout_ms};
        bool h2 = i % 2 == 0;
        unsigned n = h2 ? 1 : 2; /* HTTP/1.1 dials again for a second call */

        GROUND(ground, &server);
        GROUND_CHANNEL(channel, &ground, h2 ? "grpc" : "connect+proto",
                       &client);
        CALL(first, channel);
        CALL(second, channel);
        probe_sum_open(first);
        bed_await(&ground.probe.n_streaming, 1);
        probe_pour_open(second, &script);
        expect_ok(second, probe_pour_finish(second));
        cr_expect_eq(check_sockets(ground.port, true, cases[i / 2].usual), n);
        cr_expect_eq(
            check_sockets(ground.port, false,
                          h2 ? cases[i / 2].h2_client : cases[i / 2].usual),
            n);
    }
}

/* -- slow lines ------------------------------------------------------------ */

#define KEEPALIVE_MS 100u
#define TIMEOUT_MS 2500u

/* Leave most of what a peer sends waiting in the peer's socket. */
static void
shrink_buffer(int fd)
{
    const int size = 2048;

    cr_assert_eq(setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &size, sizeof size), 0);
}

/* Read at 10 kB/s for longer than the keepalive allows, and answer no ping. */
static void
read_slowly(int fd)
{
    char bytes[250];

    for (unsigned ms = 0; ms < KEEPALIVE_MS + TIMEOUT_MS + 300; ms += 25) {
        cr_assert_gt(recv(fd, bytes, sizeof bytes, 0), 0);
        bed_sleep_ms(25);
    }
}

Test(http_keepalive, a_client_waits_while_its_upload_moves, .timeout = 60)
{
    const struct rpcrt_channel_options options = {
        .keepalive_ms = KEEPALIVE_MS, .keepalive_timeout_ms = TIMEOUT_MS};
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;

    HOST(host, &options);
    shrink_buffer(host.fd);
    CALL(call, host.channel);
    request.payload = (ProtobufCBinaryData){60000, probe_pattern(0)};
    probe_echo_start(call, &request, NULL, NULL);
    GREETED_CLIENT(client, &host);
    read_slowly(client.fd);
    cr_assert_eq(rpcrt_call_wait(call, 0), RPCRT_DEADLINE_EXCEEDED, "%s",
                 rpcrt_call_message(call));
    /* It does give up once nothing moves. */
    cr_assert_eq(rpcrt_call_wait(call, -1), RPCRT_OK);
    cr_assert_eq(rpcrt_call_code(call), RPCRT_UNAVAILABLE);
}

Test(http_keepalive, a_server_waits_while_its_replies_move, .timeout = 60)
{
    static const char preface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
    static char json[12015];
    const struct ground_options options = {
        .server = {.keepalive_ms = KEEPALIVE_MS,
                   .keepalive_timeout_ms = TIMEOUT_MS}};
    struct visitor client;

    (void)snprintf(json, sizeof json, "{\"payload\":\"%012000d\"}", 0);
    GROUND(ground, &options);
    visitor_prepare(&client);
    shrink_buffer(client.fd);
    visitor_connect(&client, &ground);
    cr_assert(visitor_send(&client, preface, sizeof preface - 1));
    cr_assert(h2_send(&client, H2_SETTINGS, 0, 0, NULL, 0));
    for (uint32_t stream = 1; stream < 11; stream += 2) {
        h2_call(&client, stream, "Echo", json);
    }
    h2_call(&client, 11, "Hang", "{}");
    bed_await(&ground.probe.n_hanging, 1);
    read_slowly(client.fd);
    cr_assert_eq(atomic_load(&ground.probe.n_cancelled), 0);
    /* It does give up once nothing moves. */
    bed_await(&ground.probe.n_cancelled, 1);
    visitor_leave(&client);
}

/* The server lingers for two seconds after its last answer. */
Test(http_keepalive, a_server_lingers_until_its_answer_has_left, .timeout = 60)
{
    static char json[12015];
    struct visitor client;
    struct answer answer;

    (void)snprintf(json, sizeof json, "{\"payload\":\"%012000d\"}", 0);
    GROUND(ground, NULL);
    visitor_prepare(&client);
    shrink_buffer(client.fd);
    visitor_connect(&client, &ground);
    visitor_say(&client,
                "POST /probe.v1.Probe/Echo HTTP/1.1\r\nHost: test\r\n"
                "Connection: close\r\nContent-Type: application/json\r\n"
                "Content-Length: %zu\r\n\r\n",
                strlen(json));
    cr_assert(visitor_send(&client, json, strlen(json)));
    bed_sleep_ms(2300);
    visitor_say(&client, "\r\n");
    visitor_expect(&client, 200, &answer);
    cr_assert_eq(answer.size, strlen(json));
    visitor_leave(&client);
}
