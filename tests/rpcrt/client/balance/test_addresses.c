/*
 * Plain addresses whose host is a name with several addresses behind it, some of
 * which lead nowhere.
 */
#include "rpcrt/client/balance/names.h"
#include "support/port.h"
#include "support/probe.h"

#include <arpa/inet.h>
#include <rpcrt/http.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* -- an address that does not answer --------------------------------------- */

/* A listener whose queue is full: the system says nothing to who comes next. */
#define QUEUED 4
struct silent {
    int fds[QUEUED + 1];
};

/* Listen at 127.0.0.NUMBER on a held port, and fill the queue. */
static void
silent_open(struct silent *silent, unsigned number, uint16_t port)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons(port),
                                  .sin_addr.s_addr =
                                      htonl(INADDR_LOOPBACK - 1 + number)};
    struct sockaddr *at = (void *)&address;
    socklen_t size = sizeof address;

    for (unsigned i = 0; i <= QUEUED; i++) {
        int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

        cr_assert_geq(fd, 0);
        if (i == 0) {
            port_share(fd);
            cr_assert_eq(bind(fd, at, size), 0);
            cr_assert_eq(listen(fd, 0), 0);
        } else {
            /* NOLINTNEXTLINE(bugprone-unused-return-value): it stays in progress */
            (void)connect(fd, at, size);
        }
        silent->fds[i] = fd;
    }
}

static void
silent_close(const struct silent *silent)
{
    for (unsigned i = 0; i <= QUEUED; i++) {
        (void)close(silent->fds[i]);
    }
}

/* -- servers --------------------------------------------------------------- */

static void
enable_http(struct rpcrt_server *server)
{
    cr_assert_eq(rpcrt_http_enable(server, NULL), RPCRT_OK);
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
}

/* One call by a name whose first address is silent, and whose second one is a
 * server's. */
static void
expect_second(const char *scheme, uint16_t port, const struct rpcrt_tls *tls)
{
    const struct rpcrt_channel_options options = {.tls = tls};
    struct rpcrt_channel *channel;
    struct silent silent;
    struct rpcrt_call *call;
    char address[64];

    silent_open(&silent, 7, port);
    (void)snprintf(address, sizeof address, "%s://shop.test:%u", scheme, port);
    channel = bed_channel(address, &options);
    call = bed_call(channel, BED_TIMEOUT_MS);
    bed_echo(call, 10);
    cr_expect_str_eq(rpcrt_call_peer(call), address);
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    silent_close(&silent);
}

Test(addresses, a_silent_one_holds_up_no_other, .timeout = 60)
{
    struct rpcrt_tls server_tls;
    struct rpcrt_tls client_tls;
    struct probe probe = {.n_poured = 0};
    uint16_t ports[3];

    atomic_store(&names_shop, 1u << 7 | 1u << 8);
    bed_tls(&server_tls, &client_tls);
    bed_before_listening = enable_http;
    SERVER_OF(server,
              bed_serve(&probe, port_keep("tcp://127.0.0.8:0"), NULL, NULL));
    cr_assert_eq(
        rpcrt_server_listen(server, port_keep("http://127.0.0.8:0"), NULL),
        RPCRT_OK);
    cr_assert_eq(rpcrt_server_listen(server, port_keep("tls+tcp://127.0.0.8:0"),
                                     &server_tls),
                 RPCRT_OK);
    for (unsigned i = 0; i < 3; i++) {
        ports[i] = port_number(rpcrt_server_address(server, i));
    }
    expect_second("tcp", ports[0], NULL);
    expect_second("grpc", ports[1], NULL);
    expect_second("connect", ports[1], NULL);
    expect_second("tls+tcp", ports[2], &client_tls);
}

/* -- nobody ---------------------------------------------------------------- */

/* A call that fails; what its message begins with, and has in it. */
static void
expect_failure(const char *address, const char *text, const char *other)
{
    static const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const struct rpcrt_channel_options options = {.connect_timeout_ms = 600};
    const Probe__V1__EchoReply *reply;
    char start[128];

    (void)snprintf(start, sizeof start, "connect %s: ", address);
    CHANNEL(channel, address, &options);
    CALL(call, channel);
    expect_code(call, RPCRT_UNAVAILABLE, probe_echo(call, &request, &reply));
    cr_expect_eq(strncmp(rpcrt_call_message(call), start, strlen(start)), 0,
                 "%s", rpcrt_call_message(call));
    cr_expect(strstr(rpcrt_call_message(call), text) != NULL &&
                  strstr(rpcrt_call_message(call), other) != NULL,
              "%s", rpcrt_call_message(call));
}

Test(addresses, those_that_were_tried_are_named, .timeout = 60)
{
    static const char *const schemes[] = {"tcp", "grpc"};
    struct silent silent;
    uint16_t port = port_number(port_refusing());

    silent_open(&silent, 7, port);
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    atomic_store(&names_shop, 1u << 7 | 1u << 8);
    for (unsigned i = 0; i < 2; i++) {
        char address[64];

        (void)snprintf(address, sizeof address, "%s://shop.test:%u", schemes[i],
                       port);
        expect_failure(address, "127.0.0.7: no answer",
                       "127.0.0.8: connection refused");
    }
    silent_close(&silent);
}

/* A pod is gone, and DNS shows its successor only after the channel has asked. */
Test(addresses, a_name_is_looked_up_again_while_none_answers, .timeout = 60)
{
    static const char *const schemes[] = {"tcp://", "dns:///"};
    const struct rpcrt_channel_options patient = {.connect_timeout_ms = 3600000,
                                                  .resolve_ms = 3600000};
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    struct probe probe = {.n_poured = 0};
    struct silent silent;

    SERVER_OF(server,
              bed_serve(&probe, port_keep("tcp://127.0.0.8:0"), NULL, NULL));
    uint16_t port = port_number(rpcrt_server_address(server, 0));
    silent_open(&silent, 7, port);
    for (unsigned i = 0; i < 2; i++) {
        unsigned n_lookups = names_shop_lookups;
        const Probe__V1__EchoReply *reply;
        atomic_uint n_done = 0;
        char address[64];

        atomic_store(&names_shop, 1u << 7);
        (void)snprintf(address, sizeof address, "%sshop.test:%u", schemes[i],
                       port);
        CHANNEL(channel, address, &patient);
        CALL(call, channel);
        probe_echo_start(call, &request, bed_done, &n_done);
        while (names_shop_lookups < n_lookups + 2 && n_done == 0) {
            bed_sleep_ms(5);
        }
        atomic_store(&names_shop, 1u << 8);
        bed_await(&n_done, 1);
        expect_ok(call, probe_echo_take(call, &reply));
    }
    silent_close(&silent);
}

/* The channel is closed while the system still looks. */
Test(addresses, a_name_that_is_looked_up_for_long_holds_up_nobody,
     .timeout = 60)
{
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    expect_failure("tcp://slow.test:1", "still being looked up", "");
    expect_failure("grpc://slow.test:1", "still being looked up", "");
    cr_assert_eq(atomic_load(&names_running), 2u);
    atomic_store(&names_answered, 1);
    bed_await(&names_running, 0);
}
