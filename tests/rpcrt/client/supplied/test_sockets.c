/*
 * Connections that the program makes: a channel's connect_socket, and rpcrt_server_adopt().
 */
#include "rpcrt/client/supplied/ways.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

TestSuite(sockets, .timeout = 120);

/* -- a device and its centre ----------------------------------------------- */

#define DIALS_MAX 64u

struct device {
    struct probe probe;
    struct rpcrt_server *server;
    const char *address;
    char dialed[64];
    atomic_uint n_dials;
    atomic_int fds[DIALS_MAX]; /* its own descriptors of the adopted sockets */
};

static void
device_open(struct device *device, const struct way *way,
            const struct rpcrt_server_options *options)
{
    memset(device, 0, sizeof *device);
    device->address = way->adopting;
    device->server =
        bed_serve(&device->probe, way->adopting, server_tls, options);
    (void)snprintf(device->dialed, sizeof device->dialed,
                   "%s://kiosk.invalid:7", way->client);
}

static void
device_close(struct device *device)
{
    rpcrt_server_free(device->server);
    for (unsigned i = 0; i < device->n_dials; i++) {
        (void)close(device->fds[i]);
    }
}

#define DEVICE(...) OPEN(device, __VA_ARGS__)

static int
connect_device(void *arg, const char *host, const char *port, int stop_fd)
{
    struct device *device = arg;
    int ends[2];

    (void)stop_fd;
    if (strcmp(host, "kiosk.invalid") != 0 || strcmp(port, "7") != 0 ||
        device->n_dials >= DIALS_MAX - 1 ||
        socketpair(AF_UNIX, SOCK_STREAM, 0, ends) != 0) {
        return -1;
    }
    device->fds[device->n_dials++] = ends[0];
    if (rpcrt_server_adopt(device->server, device->address, ends[0]) !=
        RPCRT_OK) {
        (void)close(ends[1]);
        return -1;
    }
    return ends[1];
}

static struct rpcrt_channel *
channel_to(struct device *device, const struct rpcrt_tls *tls)
{
    return bed_channel(device->dialed, &(struct rpcrt_channel_options){
                                           .tls = tls,
                                           .connect_socket = connect_device,
                                           .connect_socket_arg = device});
}

static void
await_hangup(int fd)
{
    cr_assert_eq(poll(&(struct pollfd){.fd = fd}, 1, BED_TIMEOUT_MS), 1,
                 "the adopted socket isn't shut down");
}

/* -- calls ----------------------------------------------------------------- */

EACH_WAY(sockets, carry_calls_and_are_replaced)
{
    DEVICE(device, way, NULL);
    CHANNEL_OF(channel, channel_to(&device, client_tls));
    CALL(call, channel);

    bed_echo(call, 300000);
    cr_expect_str_eq(describe(call)->peer, way->adopting);
    cr_expect_str_eq(describe(call)->peer_name, way->tls ? "dev-client" : "");
    cr_expect_eq(device.n_dials, 1);

    cr_assert_eq(shutdown(device.fds[0], SHUT_RDWR), 0);
    while (device.n_dials <
           2) { /* The first calls may meet the old connection. */
        const Probe__V1__EchoReply *reply;

        (void)!probe_echo(
            call, &(Probe__V1__EchoRequest)PROBE__V1__ECHO_REQUEST__INIT,
            &reply);
    }
    bed_echo(call, 10);
}

static void *
drain(void *server)
{
    (void)!rpcrt_server_drain(server, BED_TIMEOUT_MS);
    return NULL;
}

/* Over HTTP/1.1, each needs its own connection. */
EACH_WAY(sockets, carry_concurrent_calls_through_a_drain)
{
    Probe__V1__WaitRequest waiting = PROBE__V1__WAIT_REQUEST__INIT;
    pthread_t thread;
    atomic_uint n_done = 0;

    waiting.ms = BED_TIMEOUT_MS;
    DEVICE(device, way, NULL);
    CHANNEL_OF(channel, channel_to(&device, client_tls));
    CALL_ARRAY(calls, 3);
    for (unsigned i = 0; i < 3; i++) {
        calls[i] = bed_call(channel, BED_TIMEOUT_MS);
        probe_wait_start(calls[i], &waiting, bed_done, &n_done);
    }
    bed_await(&device.probe.n_waiting, 3);
    cr_assert_eq(pthread_create(&thread, NULL, drain, device.server), 0);
    while (rpcrt_server_adopt(device.server, way->adopting, -1) !=
           RPCRT_FAILED_PRECONDITION) {
        bed_sleep_ms(1);
    }
    device.probe.go_on = true;
    (void)pthread_join(thread, NULL);
    bed_await(&n_done, 3);
    for (unsigned i = 0; i < 3; i++) {
        const Probe__V1__EchoReply *reply;

        expect_ok(calls[i], probe_wait_take(calls[i], &reply));
    }
}

EACH_WAY(sockets, hang_up_when_either_end_leaves)
{
    DEVICE(device, way, NULL);
    for (unsigned i = 0; i < 2; i++) {
        CHANNEL_OF(channel, channel_to(&device, client_tls));
        CALL(call, channel);

        bed_echo(call, 10);
        if (i == 1) {
            await_hangup(device.fds[0]);
            rpcrt_server_free(device.server);
            device.server = NULL;
            await_hangup(device.fds[1]);
        }
    }
}

/* -- limits and authentication --------------------------------------------- */

EACH_WAY(sockets, count_against_sessions_max)
{
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    atomic_uint n_done = 0;

    DEVICE(device, way, &(struct rpcrt_server_options){.sessions_max = 1});
    CHANNEL_OF(first, channel_to(&device, client_tls));
    CALL(hanging, first);
    probe_hang_start(hanging, &request, bed_done, &n_done);
    bed_await(&device.probe.n_hanging, 1);
    CHANNEL_OF(second, channel_to(&device, client_tls));
    CALL(call, second);
    cr_expect_neq(probe_echo(call, &request, &reply), RPCRT_OK);
    await_hangup(device.fds[1]);
    rpcrt_call_cancel(hanging);
    bed_await(&n_done, 1);
}

EACH_TLS_WAY(sockets, verify_both_ends)
{
    struct rpcrt_tls anonymous = {.ca_file = client_tls->ca_file,
                                  .server_name = "localhost"};
    struct rpcrt_tls by_address = *client_tls;

    by_address.server_name = NULL;
    DEVICE(device, way, NULL);
    CHANNEL_OF(first, channel_to(&device, &anonymous));
    CALL(rejected, first);
    (void)failure_of(rejected, RPCRT_UNAVAILABLE);
    await_hangup(device.fds[0]);
    CHANNEL_OF(second, channel_to(&device, &by_address));
    CALL(rejecting, second);
    expect_in(failure_of(rejecting, RPCRT_UNAVAILABLE), "certificate");
}

static enum rpcrt_code
require_local(void *arg, struct rpcrt_ctx *ctx)
{
    struct rpcrt_peer_process process;

    (void)arg;
    return rpcrt_ctx_peer_process(ctx, &process) && process.uid == getuid()
               ? RPCRT_OK
               : RPCRT_PERMISSION_DENIED;
}

static void
show_page(void *arg, struct rpcrt_http_request *request)
{
    (void)arg;
    rpcrt_http_answer(request, 200, "text/plain", "", 0);
}

static void
guard(struct rpcrt_server *server)
{
    static const struct rpcrt_server_interceptor interceptor = {
        .begin = require_local};

    cr_assert(rpcrt_http_enable(server, NULL) == RPCRT_OK &&
              rpcrt_server_add_interceptor(server, &interceptor) == RPCRT_OK &&
              rpcrt_http_add_page(server, "/private", RPCRT_HTTP_LOCAL,
                                  show_page, NULL) == RPCRT_OK);
}

Test(sockets, have_a_process_only_at_the_name_local)
{
    static const struct way ways[] = {
        {.client = "tcp", .adopting = "adopt://far"},
        {.client = "tcp", .adopting = "adopt://local"},
        {.client = "grpc", .adopting = "http+adopt://far"},
        {.client = "grpc", .adopting = "http+adopt://local"}};

    (void)way_begin(ways);
    bed_before_listening = guard;
    for (unsigned i = 0; i < 4; i++) {
        DEVICE(device, &ways[i], NULL);
        CHANNEL_OF(channel, channel_to(&device, NULL));
        CALL(call, channel);
        (void)failure_of(call, i % 2 == 1 ? RPCRT_OK : RPCRT_PERMISSION_DENIED);
    }
}

Test(sockets, get_local_pages_only_at_the_name_local)
{
    static const char request[] =
        "GET /private HTTP/1.1\r\nHost: localhost\r\n\r\n";

    bed_before_listening = guard;
    for (unsigned local = 0; local < 2; local++) {
        const char *address = local ? "http+adopt://local" : "http+adopt://far";
        struct probe probe = {.next = NULL};
        char status[sizeof "HTTP/1.1 200"] = "";
        int ends[2];

        SERVER_OF(server, bed_serve(&probe, address, NULL, NULL));
        loopback_pair(ends);
        cr_assert_eq(rpcrt_server_adopt(server, address, ends[0]), RPCRT_OK);
        (void)close(ends[0]);
        cr_assert_gt(send(ends[1], request, strlen(request), 0), 0);
        cr_assert_gt(recv(ends[1], status, sizeof status - 1, MSG_WAITALL), 0);
        cr_expect_str_eq(status, local ? "HTTP/1.1 200" : "HTTP/1.1 404");
        (void)close(ends[1]);
    }
}

/* -- failures -------------------------------------------------------------- */

static int
wait_for_stop(void *n_waiting, const char *host, const char *port, int stop_fd)
{
    (void)host, (void)port;
    atomic_fetch_add((atomic_uint *)n_waiting, 1);
    (void)poll(&(struct pollfd){.fd = stop_fd, .events = POLLIN}, 1, -1);
    atomic_fetch_sub((atomic_uint *)n_waiting, 1);
    errno = ENOLINK;
    return -1;
}

EACH_WAY(sockets, that_never_come_hold_up_no_deadline_or_close)
{
    atomic_uint n_waiting = 0;
    struct rpcrt_channel_options options = {.tls = client_tls,
                                            .connect_timeout_ms = 3600000,
                                            .connect_socket = wait_for_stop,
                                            .connect_socket_arg = &n_waiting};
    char address[64];

    (void)snprintf(address, sizeof address, "%s://kiosk.invalid:7",
                   way->client);
    {
        CHANNEL(channel, address, &options);
        CALL_OF(call, bed_call(channel, 50));
        (void)failure_of(call, RPCRT_DEADLINE_EXCEEDED);
        bed_await(&n_waiting, 1);
    }
    cr_expect_eq(n_waiting, 0);

    options.connect_timeout_ms = 20;
    CHANNEL(channel, address, &options);
    CALL(call, channel);
    expect_in(failure_of(call, RPCRT_UNAVAILABLE), address);
}

static int
connect_once(void *arg, const char *host, const char *port, int stop_fd)
{
    const struct device *device = arg;

    errno = ENOLINK;
    return device->n_dials == 0 ? connect_device(arg, host, port, stop_fd) : -1;
}

Test(sockets, that_fail_beside_a_busy_one_fail_their_call)
{
    static const struct way way = {.client = "connect",
                                   .adopting = "http+adopt://far"};
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    atomic_uint n_done = 0;

    DEVICE(device, way_begin(&way), NULL);
    CHANNEL(channel, device.dialed,
            &(struct rpcrt_channel_options){.connect_socket = connect_once,
                                            .connect_socket_arg = &device});
    CALL_OF(hanging, bed_call(channel, 3600000));
    probe_hang_start(hanging, &request, bed_done, &n_done);
    bed_await(&device.probe.n_hanging, 1);
    CALL(call, channel);
    expect_in(failure_of(call, RPCRT_UNAVAILABLE), "connect_socket failed");
    cr_expect_eq(n_done, 0);
    rpcrt_call_cancel(hanging);
    bed_await(&n_done, 1);
}

struct leaving {
    struct device *device;
    struct rpcrt_channel *channel;
    atomic_uint n_inside, n_freed;
    unsigned n_left_inside;
};

/* Supply one connection if there is a device, and be slow to give up on any other. */
static int
connect_slowly(void *arg, const char *host, const char *port, int stop_fd)
{
    struct leaving *leaving = arg;

    if (leaving->device != NULL && leaving->device->n_dials == 0) {
        return connect_device(leaving->device, host, port, stop_fd);
    }
    leaving->n_inside++;
    (void)poll(&(struct pollfd){.fd = stop_fd, .events = POLLIN}, 1, -1);
    bed_sleep_ms(100);
    leaving->n_inside--;
    return -1;
}

static void
free_channel(struct rpcrt_call *call, void *arg)
{
    struct leaving *leaving = arg;

    (void)call;
    rpcrt_channel_free(leaving->channel);
    leaving->n_left_inside = leaving->n_inside;
    leaving->n_freed++;
}

/* Over HTTP/1.1, the callback runs on the loop that dials the second connection. */
EACH_WAY(sockets, are_not_asked_for_after_a_callback_frees_the_channel)
{
    Probe__V1__WaitRequest request = PROBE__V1__WAIT_REQUEST__INIT;
    bool is_serial = strncmp(way->client, "connect", 7) == 0 && !way->tls;
    atomic_uint n_done = 0;

    DEVICE(device, way, NULL);
    struct leaving leaving = {.device = is_serial ? &device : NULL};

    leaving.channel = bed_channel(
        device.dialed,
        &(struct rpcrt_channel_options){.tls = client_tls,
                                        .connect_timeout_ms = 3600000,
                                        .connect_socket = connect_slowly,
                                        .connect_socket_arg = &leaving});
    request.ms = BED_TIMEOUT_MS;
    CALL(first, leaving.channel);
    CALL(second, leaving.channel);
    probe_wait_start(first, &request, free_channel, &leaving);
    bed_await(&device.probe.n_waiting, is_serial);
    probe_wait_start(second, &request, bed_done, &n_done);
    bed_await(&leaving.n_inside, 1);
    device.probe.go_on = true;
    if (!is_serial) {
        rpcrt_call_cancel(first);
    }
    bed_await(&leaving.n_freed, 1);
    bed_await(&n_done, 1);
    cr_expect_eq(leaving.n_left_inside, 0);
}

static int
open_file(void *arg, const char *host, const char *port, int stop_fd)
{
    (void)arg, (void)host, (void)port, (void)stop_fd;
    return open("/dev/null", O_RDWR);
}

static int
prepare_nothing(void *arg, int fd, const struct sockaddr *peer,
                size_t peer_size)
{
    (void)arg, (void)fd, (void)peer, (void)peer_size;
    return 0;
}

Test(sockets, mistakes_of_a_client_are_named)
{
    struct rpcrt_channel_options options = {.connect_socket = open_file};
    struct rpcrt_channel *made;

    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    CHANNEL(named, "tcp://kiosk.invalid:7", &options);
    CALL(first, named);
    expect_in(failure_of(first, RPCRT_UNAVAILABLE),
              "the descriptor from connect_socket");
    CHANNEL(hostless, "ipc:///nonexistent", &options);
    CALL(second, hostless);
    expect_in(failure_of(second, RPCRT_UNAVAILABLE), "a host and a port");

    options.plaintext_here = true;
    expect_error(rpcrt_channel_new("tcp://127.0.0.1:7", &options, &made),
                 RPCRT_INVALID_ARGUMENT, "plaintext_here");
    options.prepare_socket = prepare_nothing;
    expect_error(rpcrt_channel_new("tcp://127.0.0.1:7", &options, &made),
                 RPCRT_INVALID_ARGUMENT, "prepare_socket");
    expect_error(rpcrt_channel_new("adopt://far", NULL, &made),
                 RPCRT_INVALID_ARGUMENT, "connect_socket");
    cr_expect_eq(rpcrt_channel_new("http+adopt://far", NULL, &made),
                 RPCRT_INVALID_ARGUMENT);
}

Test(sockets, mistakes_of_a_server_are_named)
{
    struct probe probe = {.next = NULL};
    int unconnected = socket(AF_INET, SOCK_STREAM, 0);

    SERVER_OF(server, bed_serve(&probe, "adopt://far", NULL, NULL));
    expect_error(rpcrt_server_adopt(server, "adopt://near", unconnected),
                 RPCRT_INVALID_ARGUMENT, "listen on");
    expect_error(rpcrt_server_adopt(server, "adopt://far", unconnected),
                 RPCRT_INVALID_ARGUMENT, "descriptor");
    expect_error(rpcrt_server_adopt(server, "adopt://far", -1),
                 RPCRT_INVALID_ARGUMENT, "descriptor -1");
    (void)close(unconnected);
}
