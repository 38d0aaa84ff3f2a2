/*
 * Supplied and adopted connections that can't be replaced, and so must outlive waiting.
 */
#include "rpcrt/client/supplied/ways.h"

#include "client/channel.h"
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

TestSuite(waiting, .timeout = 120);

/* A server and a channel with one connection between them. */
struct pair {
    struct probe probe;
    struct rpcrt_server *server;
    struct rpcrt_channel *channel;
    int adopted;
    atomic_int supplied; /* -1 once the channel has it */
    /* The channel first gets so many sockets without a peer, from `closed`. */
    unsigned n_closed;
    int (*closed)(unsigned i);
};

static int
closed_unix(unsigned i)
{
    int ends[2];

    (void)i;
    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    (void)close(ends[0]);
    return ends[1];
}

static int
closed_tcp(unsigned i)
{
    int ends[2];

    (void)i;
    loopback_pair(ends);
    (void)close(ends[0]);
    (void)poll(&(struct pollfd){.fd = ends[1], .events = POLLIN}, 1, -1);
    return ends[1];
}

static int
supply(void *arg, const char *host, const char *port, int stop_fd)
{
    struct pair *pair = arg;

    (void)host, (void)port, (void)stop_fd;
    if (pair->n_closed > 0) {
        return pair->closed(--pair->n_closed);
    }
    errno = ENOTCONN;
    return atomic_exchange(&pair->supplied, -1);
}

static void
pair_open(struct pair *pair, const struct way *way, bool is_unix, bool may_wait)
{
    char address[64];
    int ends[2];

    if (is_unix) {
        cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    } else {
        loopback_pair(ends);
    }
    *pair = (struct pair){.adopted = ends[0],
                          .supplied = ends[1],
                          .closed = is_unix ? closed_unix : closed_tcp};
    pair->server =
        bed_serve(&pair->probe, way->adopting, way->tls ? server_tls : NULL,
                  &(struct rpcrt_server_options){.adopted_may_wait = may_wait});
    cr_assert_eq(rpcrt_server_adopt(pair->server, way->adopting, ends[0]),
                 RPCRT_OK);
    (void)snprintf(address, sizeof address, "%s://child.invalid:1",
                   way->client);
    pair->channel = bed_channel(
        address,
        &(struct rpcrt_channel_options){.tls = way->tls ? client_tls : NULL,
                                        .connect_socket = supply,
                                        .connect_socket_arg = pair});
}

static void
pair_close(struct pair *pair)
{
    rpcrt_channel_free(pair->channel);
    rpcrt_server_free(pair->server);
    (void)close(pair->adopted);
    if (pair->supplied >= 0) {
        (void)close(pair->supplied);
    }
}

static void
echo(const struct pair *pair)
{
    CALL(call, pair->channel);
    bed_echo(call, 10);
}

static struct rpcrt_http_options http;

static void
enable_http(struct rpcrt_server *server)
{
    cr_assert_eq(rpcrt_http_enable(server, &http), RPCRT_OK);
}

/* All ways share one wait of 10 s, which ends when the strangers have timed out. */
Test(waiting, is_allowed_for_unix_sockets_and_by_the_option)
{
    enum { N_WAYS = 5 };
    enum { UNUSED, IDLE, OPTED_IN, OPTED_IDLE, STRANGER, DRAINED, N_KINDS };
    static const struct way ways[N_WAYS] = {
        {.client = "tls+tcp", .adopting = "tls+adopt://far", .tls = true},
        {.client = "grpcs", .adopting = "https+adopt://far", .tls = true},
        {.client = "tcp", .adopting = "adopt://far"},
        {.client = "grpc", .adopting = "http+adopt://far"},
        {.client = "connect", .adopting = "http+adopt://far"}};
    static struct pair pairs[N_KINDS][N_WAYS];

    (void)way_begin(ways);
    bed_before_listening = enable_http;
    for (unsigned kind = 0; kind < N_KINDS; kind++) {
        http.idle_timeout_ms = kind == OPTED_IDLE ? 100 : 0;
        for (unsigned i = 0; i < N_WAYS; i++) {
            pair_open(&pairs[kind][i], &ways[i],
                      kind <= IDLE || kind == OPTED_IDLE,
                      kind > IDLE && kind != STRANGER);
            if (kind == IDLE || kind == OPTED_IDLE) {
                echo(&pairs[kind][i]);
            } else if (kind == DRAINED) {
                (void)rpcrt_server_drain(pairs[kind][i].server, 1);
            }
        }
    }
    for (unsigned kind = N_KINDS; kind-- > 0;) {
        for (unsigned i = 0; i < N_WAYS; i++) {
            if (kind >= STRANGER) {
                cr_assert_eq(
                    poll(&(struct pollfd){.fd = pairs[kind][i].adopted}, 1,
                         60000),
                    1, "%s", ways[i].client);
            } else {
                echo(&pairs[kind][i]);
            }
            pair_close(&pairs[kind][i]);
        }
    }
}

EACH_WAY(waiting, over_tcp_is_watched_by_keepalive)
{
    int is_on = 0;

    OPEN(pair, pair, way, false, true);
    cr_assert_eq(getsockopt(pair.adopted, SOL_SOCKET, SO_KEEPALIVE, &is_on,
                            &(socklen_t){sizeof is_on}),
                 0);
    cr_expect(is_on);
}

EACH_WAY(waiting, in_a_debugger_ends_only_a_tcp_connection)
{
    for (unsigned is_unix = 0; is_unix < 2; is_unix++) {
        OPEN(pair, pair, way, is_unix, false);
        echo(&pair);
        /* A timer that is long overdue shows that the process was frozen. */
        pthread_mutex_lock(&pair.channel->lock);
        pair.channel->wake_ns = 1;
        pthread_mutex_unlock(&pair.channel->lock);
        CALL(call, pair.channel);
        (void)failure_of(call, is_unix ? RPCRT_OK : RPCRT_UNAVAILABLE);
    }
}

EACH_WAY(waiting, leaves_closed_sockets_that_fail_no_call)
{
    OPEN(pair, pair, way, true, false);
    pair.n_closed = 5;
    echo(&pair);
}

static int backlog[100];

static int
from_backlog(unsigned i)
{
    return backlog[i];
}

Test(waiting, leaves_a_long_backlog_that_fails_no_call)
{
    const struct way way = {.client = "tcp", .adopting = "adopt://far"};

    OPEN(pair, pair, way_begin(&way), false, true);
    pair.closed = from_backlog;
    while (pair.n_closed < sizeof backlog / sizeof backlog[0]) {
        backlog[pair.n_closed++] = closed_tcp(0);
    }
    bed_sleep_ms(50); /* the kernel counts a socket's age in ticks */
    echo(&pair);
}

EACH_WAY(waiting, for_a_server_that_is_down_keeps_the_backoff)
{
    for (unsigned is_unix = 0; is_unix < 2; is_unix++) {
        OPEN(pair, pair, way, is_unix, false);
        pair.n_closed = 4000;
        CALL(call, pair.channel);
        (void)failure_of(call, RPCRT_UNAVAILABLE);
    }
}

Test(waiting, ends_at_a_chosen_connect_timeout_that_equals_the_default)
{
    struct pair pair = {0};
    const struct rpcrt_channel_options options = {
        .connect_timeout_ms = RPCRT_DEFAULT_CONNECT_TIMEOUT_MS,
        .connect_socket = supply,
        .connect_socket_arg = &pair};
    struct rpcrt_call *call;
    int ends[2];

    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    pair.adopted = ends[0]; /* no server reads it */
    pair.supplied = ends[1];
    pair.channel = bed_channel("tcp://child.invalid:1", &options);
    call = bed_call(pair.channel, 60000);
    (void)failure_of(call, RPCRT_UNAVAILABLE);
    rpcrt_call_free(call);
    pair_close(&pair);
}
