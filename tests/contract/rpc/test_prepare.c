/*
 * The channel option prepare_socket.
 */
#include "google/protobuf/any.pb-c.h"
#include "support/probe.h"

#include "support/port.h"
#include <rpcrt/http.h>

/* A loopback address that the kernel doesn't choose by itself. */
#define SOURCE "127.0.0.2"
#define SOURCE_NUMBER (INADDR_LOOPBACK + 1)

struct preparing {
    atomic_uint n_sockets;
    atomic_bool fails;
};

static int
prepare(void *arg, int fd, const struct sockaddr *peer, size_t peer_size)
{
    const struct sockaddr_in source = {.sin_family = AF_INET,
                                       .sin_addr.s_addr = htonl(SOURCE_NUMBER)};
    struct preparing *preparing = arg;
    struct sockaddr_storage other;
    socklen_t size = sizeof other;

    cr_assert_neq(getpeername(fd, (struct sockaddr *)&other, &size), 0,
                  "the socket is connected already");
    atomic_fetch_add(&preparing->n_sockets, 1);
    if (atomic_load(&preparing->fails)) {
        errno = ENODEV;
        return -1;
    }
    if (peer->sa_family == AF_UNIX) {
        return 0;
    }
    cr_assert_eq(peer_size, sizeof source);
    return bind(fd, (const struct sockaddr *)&source, sizeof source);
}

/* A server, and the address and options of a channel to it. */
struct site {
    struct probe probe;
    struct rpcrt_server *server;
    struct preparing preparing;
    struct rpcrt_tls tls;
    struct rpcrt_channel_options options;
    char address[160];
};

/* Listen at a loopback port if `scheme` ends in "://", or else at an abstract
 * socket whose name follows it. Channels get `dialed` in its place. */
static void
site_open(struct site *site, const char *scheme, const char *dialed)
{
    bool is_tcp = strstr(scheme, "abstract") == NULL;
    struct rpcrt_tls server_tls;
    char address[128];

    *site = (struct site){.options = {.tls = &site->tls,
                                      .tls_if_needed = true,
                                      .prepare_socket = prepare,
                                      .prepare_socket_arg = &site->preparing}};
    cr_assert_eq(setenv("BED_HTTP", "grpc", 1), 0);
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    bed_tls(&server_tls, &site->tls);
    (void)snprintf(address, sizeof address, "%s%s%ld", scheme,
                   is_tcp ? "127.0.0.1:" : "rpcrt-prepare-",
                   is_tcp ? 0L : (long)getpid());
    site->server =
        bed_serve(&site->probe, address,
                  rpcrt_address_uses_tls(address) ? &server_tls : NULL, NULL);
    (void)snprintf(site->address, sizeof site->address, "%s%s", dialed,
                   rpcrt_server_address(site->server, 0) + strlen(scheme));
}

static void
site_close(struct site *site)
{
    rpcrt_server_free(site->server);
}

/* Call, and return what the server takes for the client's address. */
static const char *
source_of(struct rpcrt_call *call)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__DescribeReply *reply;

    expect_ok(call, probe_describe(call, &request, &reply));
    return reply->peer;
}

static void
expect_failure(struct site *site, const char *reason)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    const char *message;

    CHANNEL(channel, site->address, &site->options);
    CALL(call, channel);
    expect_code(call, RPCRT_UNAVAILABLE, probe_echo(call, &request, &reply));
    message = rpcrt_call_message(call);
    cr_assert(strstr(message, site->address) != NULL &&
                  strstr(message, reason) != NULL,
              "%s", message);
}

static void
check(const char *scheme, const char *dialed)
{
    char failure[128];

    OPEN(site, site, scheme, dialed);
    CHANNEL(channel, site.address, &site.options);
    CALL(call, channel);
    if (getenv("BED_STOCK_NNG") != NULL && strcmp(scheme, dialed) == 0) {
        expect_failure(&site, "NNG=system");
        return;
    }
    cr_assert(strstr(source_of(call), SOURCE) != NULL ||
              strstr(scheme, "abstract") != NULL);
    cr_assert_eq(atomic_load(&site.preparing.n_sockets), 1);
    atomic_store(&site.preparing.fails, true);
    (void)snprintf(failure, sizeof failure, ": prepare_socket failed: %s",
                   strerror(ENODEV));
    expect_failure(&site, failure);
}

Test(prepare, gets_the_sockets_of_native_addresses, .timeout = 60)
{
    check("tcp://", "tcp://");
    check("tls+tcp://", "tls+tcp://");
    check("abstract://", "abstract://");
}

Test(prepare, gets_the_sockets_of_http_addresses, .timeout = 60)
{
    check("http://", "grpc://");
    check("https://", "grpcs://");
    check("http://", "connect://");
    check("unix-abstract:", "connect+h2+unix-abstract:");
}

/* Over HTTP/1.1, a call that runs beside another needs a second connection. */
static void
check_second(const char *scheme, const char *dialed)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;

    OPEN(site, site, scheme, dialed);
    CHANNEL(channel, site.address, &site.options);
    CALL(first, channel);
    CALL(second, channel);
    probe_hang_start(first, &request, NULL, NULL);
    bed_await(&site.probe.n_hanging, 1);
    cr_assert(strstr(source_of(second), SOURCE) != NULL ||
              strstr(scheme, "abstract") != NULL);
    cr_assert_eq(atomic_load(&site.preparing.n_sockets), 2);
}

Test(prepare, gets_further_connections_of_http_1, .timeout = 60)
{
    check_second("http://", "connect://");
    check_second("unix-abstract:", "connect+unix-abstract:");
}

/* A call that got no connection waits for that of a stream, which then goes away. */
Test(prepare, fails_a_waiting_call_when_the_last_connection_closes,
     .timeout = 60)
{
    static char unknown[] = "type.example/Unknown";
    Google__Protobuf__Any message = GOOGLE__PROTOBUF__ANY__INIT;
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const struct rpcrt_method sum = {.path = "/probe.v1.Probe/Sum",
                                     .request =
                                         &google__protobuf__any__descriptor,
                                     .reply = &probe__v1__sum_reply__descriptor,
                                     .flags = RPCRT_METHOD_CLIENT_STREAMING};
    atomic_uint n_done = 0;

    OPEN(site, site, "http://", "connect://");
    CHANNEL(channel, site.address, &site.options);
    CALL(stream, channel);
    CALL(waiting, channel);
    rpcrt_call_open(stream, &sum, NULL);
    bed_await(&site.probe.n_streaming, 1);
    atomic_store(&site.preparing.fails, true);
    probe_echo_start(waiting, &request, bed_done, &n_done);
    bed_await(&site.preparing.n_sockets, 2);
    message.type_url = unknown; /* JSON can't express it */
    (void)!rpcrt_call_send(stream, &message.base);
    bed_await(&n_done, 1);
    cr_assert_eq(rpcrt_call_code(waiting), RPCRT_UNAVAILABLE);
}
