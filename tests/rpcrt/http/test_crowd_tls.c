/*
 * Many TLS clients at once, on tls+tcp:// and https://.
 */
#include "rpcrt/http/ground.h"

#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define N_CLIENTS 12u

static const char *const listens[] = {"tls+tcp://127.0.0.1:0",
                                      "https://127.0.0.1:0"};
static const char *const schemes[] = {"tls+tcp", "grpcs"};

TestSuite(crowd_tls, .timeout = 120);

static void
enable(struct rpcrt_server *server)
{
    static const struct rpcrt_http_options options = {.headers_timeout_ms =
                                                          600000};

    cr_assert_eq(rpcrt_http_enable(server, &options), RPCRT_OK);
}

static struct rpcrt_server *
serve(struct probe *probe, size_t i, const struct rpcrt_server_options *options)
{
    struct rpcrt_tls files[2];

    bed_tls(&files[0], &files[1]);
    bed_before_listening = enable;
    return bed_serve(probe, listens[i], &files[0], options);
}

/* The address begins with "://". */
static struct rpcrt_channel *
dial(size_t i, const char *rest, uint32_t connect_timeout_ms)
{
    struct rpcrt_tls files[2];
    const struct rpcrt_channel_options options = {.tls = &files[1],
                                                  .connect_timeout_ms =
                                                      connect_timeout_ms,
                                                  .backoff_ms_min = 1,
                                                  .backoff_ms_max = 1};
    struct rpcrt_channel *channel;
    char address[100];

    bed_tls(&files[0], &files[1]);
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    (void)snprintf(address, sizeof address, "%s%s", schemes[i], rest);
    cr_assert_eq(rpcrt_channel_new(address, &options, &channel), RPCRT_OK);
    return channel;
}

static const char *
rest_of(const struct rpcrt_server *server)
{
    return strstr(rpcrt_server_address(server, 0), "://");
}

/* A client that begins its hello, and stalls. */
static int
stall(const struct rpcrt_server *server)
{
    struct sockaddr_in to = {
        .sin_family = AF_INET,
        .sin_port = htons((uint16_t)atoi(strrchr(rest_of(server), ':') + 1)),
        .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    cr_assert_eq(connect(fd, (struct sockaddr *)&to, sizeof to), 0);
    (void)send(fd, "\x16\3\1", 3, MSG_NOSIGNAL);
    return fd;
}

/* The stalled ones are more than the server has places for sessions, and are still
 * there when it is freed. */
Test(crowd_tls, gets_in_beside_clients_that_stall)
{
    const struct rpcrt_server_options options = {.sessions_max = N_CLIENTS};
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;

    for (size_t i = 0; i < 2; i++) {
        struct probe probe = {.next = NULL};
        struct rpcrt_server *server = serve(&probe, i, &options);
        struct rpcrt_channel *channels[N_CLIENTS];
        struct rpcrt_call *calls[N_CLIENTS];
        struct pollfd stalled[100];
        atomic_uint n_done = 0;

        for (size_t n = 0; n < 100; n++) {
            stalled[n] = (struct pollfd){stall(server), POLLIN, 0};
        }
        for (size_t n = 0; n < N_CLIENTS; n++) {
            channels[n] = dial(i, rest_of(server), BED_TIMEOUT_MS);
            calls[n] = bed_call(channels[n], BED_TIMEOUT_MS);
            probe_echo_start(calls[n], &request, bed_done, &n_done);
        }
        bed_await(&n_done, N_CLIENTS);
        for (size_t n = 0; n < N_CLIENTS; n++) {
            expect_ok(calls[n], rpcrt_call_code(calls[n]));
            rpcrt_call_free(calls[n]);
            rpcrt_channel_free(channels[n]);
        }
        /* Natively their ten seconds may be over. */
        cr_expect(i == 0 || poll(stalled, 100, 0) == 0);
        rpcrt_server_free(server);
        for (size_t n = 0; n < 100; n++) {
            cr_expect_eq(poll(&stalled[n], 1, BED_TIMEOUT_MS), 1);
            (void)close(stalled[n].fd);
        }
    }
}

static void
count_refusals(void *counter, enum rpcrt_log_level level, const char *line)
{
    (void)level;
    if (strstr(line, "2 TLS handshakes (handshakes_max)") != NULL) {
        atomic_store((atomic_uint *)counter, 1);
    }
}

Test(crowd_tls, has_a_limit_of_its_own)
{
    for (size_t i = 0; i < 2; i++) {
        atomic_uint refused = 0;
        const struct rpcrt_server_options options = {
            .handshakes_max = 2, .log = count_refusals, .log_arg = &refused};
        struct probe probe = {.next = NULL};
        struct rpcrt_server *server = serve(&probe, i, &options);
        int fds[100]; /* after a second, one gives way to the next */

        for (size_t n = 0; n < 100; n++) {
            fds[n] = stall(server);
        }
        bed_await(&refused, 1);
        rpcrt_server_free(server);
        for (size_t n = 0; n < 100; n++) {
            (void)close(fds[n]);
        }
    }
}

/* An attempt may end before TCP has connected: then the next has the same limit. */
Test(crowd_tls, a_client_that_gets_no_turn_waits_twice_as_long)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    struct sockaddr_in at = {.sin_family = AF_INET,
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int deaf = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    socklen_t size = sizeof at;
    char rest[40];

    cr_assert_eq(bind(deaf, (struct sockaddr *)&at, size), 0);
    cr_assert_eq(listen(deaf, SOMAXCONN), 0);
    cr_assert_eq(getsockname(deaf, (struct sockaddr *)&at, &size), 0);
    (void)snprintf(rest, sizeof rest, "://127.0.0.1:%u", ntohs(at.sin_port));
    for (size_t i = 0; i < 2; i++) {
        CHANNEL_OF(channel, dial(i, rest, 20));
        CALL(call, channel);
        const Probe__V1__EchoReply *reply;

        for (unsigned n = 0;
             strstr(rpcrt_call_message(call),
                    "did not answer the TLS handshake within 320 ms") == NULL;
             n++) {
            cr_assert_lt(n, 300, "%s", rpcrt_call_message(call));
            bed_sleep_ms(2); /* the backoff */
            expect_code(call, RPCRT_UNAVAILABLE,
                        probe_echo(call, &request, &reply));
        }
    }
    (void)close(deaf);
}

static atomic_uint n_left;

static void
expect_information(void *, enum rpcrt_log_level level, const char *line)
{
    if (strstr(line, "TLS handshake with") != NULL) {
        cr_expect_eq(level, RPCRT_LOG_INFO, "%s", line);
        n_left++;
    }
}

static void
leave_in_handshake(bool resets)
{
    const struct rpcrt_server_options options = {.log = expect_information};
    const struct linger reset = {.l_onoff = resets};
    static struct probe probe;

    for (unsigned i = 0; i < 2; i++) {
        SERVER_OF(server, serve(&probe, i, &options));
        n_left = 0;
        /* A reset before the handshake has begun isn't logged. */
        for (uint32_t ms = 10; n_left == 0; ms *= 2) {
            int fd = stall(server);

            bed_sleep_ms(ms);
            cr_assert_eq(
                setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset), 0);
            (void)close(fd);
            bed_sleep_ms(ms);
        }
    }
}

Test(crowd_tls, a_client_that_resets_its_handshake_causes_no_warning)
{
    leave_in_handshake(true);
}

Test(crowd_tls, a_client_that_closes_in_its_handshake_causes_no_warning)
{
    leave_in_handshake(false);
}
