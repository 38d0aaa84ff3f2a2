/*
 * Certificates as people have them, on tls+tcp:// and by HTTP: whoever signs them, of
 * whatever kind, and for whatever name.
 */
#include "rpcrt/http/host.h"

#include <openssl/ssl.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static void
enable(struct rpcrt_server *server)
{
    cr_assert_eq(rpcrt_http_enable(server, NULL), RPCRT_OK);
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
}

static struct rpcrt_tls
files(const char *ca, const char *cert, const char *key)
{
    return (struct rpcrt_tls){.ca_file = bed_cert(ca),
                              .cert_file = bed_cert(cert),
                              .key_file = bed_cert(key)};
}

/* A call goes through, from a client to a server that wants its certificate. */
static void
expect_call(const char *listen, const char *scheme,
            const struct rpcrt_tls *server_tls,
            const struct rpcrt_tls *client_tls)
{
    const struct rpcrt_channel_options options = {.tls = client_tls};
    struct probe probe = {.next = NULL};
    char address[128];

    bed_before_listening = enable;
    SERVER_OF(server, bed_serve(&probe, listen, server_tls, NULL));
    (void)snprintf(address, sizeof address, "%s%s", scheme,
                   strstr(rpcrt_server_address(server, 0), "://"));
    CHANNEL(channel, address, &options);
    CALL(call, channel);
    bed_echo(call, 10);
}

Test(authorities, an_intermediate_one_is_enough, .timeout = 60)
{
    const struct rpcrt_tls server = files(
        "test/middle.pem", "test/chain-server.pem", "test/chain-server.key");
    const struct rpcrt_tls client = files(
        "test/middle.pem", "test/chain-client.pem", "test/chain-client.key");

    expect_call("tls+tcp://127.0.0.1:0", "tls+tcp", &server, &client);
    expect_call("https://127.0.0.1:0", "grpcs", &server, &client);
    expect_call("https://127.0.0.1:0", "connects", &server, &client);
}

Test(authorities, names_may_end_with_a_dot, .timeout = 60)
{
    const struct rpcrt_tls server =
        files("ca.pem", "test/dns-server.pem", "test/dns-server.key");
    struct rpcrt_tls client = files("ca.pem", "client.pem", "client.key");

    client.server_name = "localhost.";
    expect_call("https://127.0.0.1:0", "grpcs", &server, &client);
    expect_call("https://127.0.0.1:0", "connects", &server, &client);
}

/* A link-local address needs its interface, which certificates don't know. */
Test(authorities, addresses_may_name_their_interface, .timeout = 60)
{
    const struct rpcrt_tls server = files("ca.pem", "server.pem", "server.key");
    struct rpcrt_tls client = files("ca.pem", "client.pem", "client.key");

    client.server_name = "::1%lo";
    expect_call("tls+tcp://127.0.0.1:0", "tls+tcp", &server, &client);
    expect_call("https://127.0.0.1:0", "grpcs", &server, &client);
}

/* In TLS 1.3 the client's end of the handshake is over before its certificate is looked
 * at. */
static const struct {
    const char *name; /* of the client's files; NULL: it has none */
    const char *why;
} refused[] = {
    {NULL, "client certificate, and none is configured"},
    {"test/other-client", "client's certificate: unknown CA"},
    {"test/expired-client", "client's certificate: certificate expired"}};
#define N_REFUSED (sizeof refused / sizeof refused[0])

static struct rpcrt_tls
files_of_refused(size_t i)
{
    char cert[64];
    char key[64];

    if (refused[i].name == NULL) {
        return (struct rpcrt_tls){.ca_file = bed_cert("ca.pem")};
    }
    (void)snprintf(cert, sizeof cert, "%s.pem", refused[i].name);
    (void)snprintf(key, sizeof key, "%s.key", refused[i].name);
    return files("ca.pem", cert, key);
}

static void
expect_refused(struct rpcrt_channel *channel, const char *why)
{
    Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    CALL(call, channel);

    cr_expect_eq(probe_echo(call, &request, &reply), RPCRT_UNAVAILABLE);
    cr_expect_not_null(strstr(rpcrt_call_message(call), why), "%s",
                       rpcrt_call_message(call));
}

Test(authorities, a_refused_client_learns_why, .timeout = 60)
{
    const struct rpcrt_tls server = files("ca.pem", "server.pem", "server.key");
    static const char *const schemes[] = {"grpcs", "connects"};
    struct probe probe = {.next = NULL};

    bed_before_listening = enable;
    SERVER_OF(at, bed_serve(&probe, "https://127.0.0.1:0", &server, NULL));
    for (size_t i = 0; i < 2 * N_REFUSED; i++) {
        struct rpcrt_tls tls = files_of_refused(i / 2);
        const struct rpcrt_channel_options options = {.tls = &tls};
        char address[128];

        (void)snprintf(address, sizeof address, "%s%s", schemes[i % 2],
                       strstr(rpcrt_server_address(at, 0), "://"));
        CHANNEL(channel, address, &options);
        expect_refused(channel, refused[i / 2].why);
        expect_refused(channel, refused[i / 2].why);
    }
}

/* A server without HTTP/2. */
static void *
refuse_all(void *arg)
{
    const struct host *host = arg;
    SSL_CTX *context = SSL_CTX_new(TLS_server_method());
    int fd;

    (void)SSL_CTX_use_certificate_chain_file(context, bed_cert("server.pem"));
    (void)SSL_CTX_use_PrivateKey_file(context, bed_cert("server.key"),
                                      SSL_FILETYPE_PEM);
    (void)SSL_CTX_load_verify_locations(context, bed_cert("ca.pem"), NULL);
    SSL_CTX_set_verify(context,
                       SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
    while ((fd = accept(host->fd, NULL, NULL)) >= 0) {
        SSL *ssl = SSL_new(context);

        (void)SSL_set_fd(ssl, fd);
        (void)SSL_accept(ssl);
        SSL_free(ssl);
        (void)close(fd);
    }
    SSL_CTX_free(context);
    return NULL;
}

Test(authorities, so_does_one_that_speaks_http_1, .timeout = 60)
{
    for (size_t i = 0; i < N_REFUSED; i++) {
        struct rpcrt_tls tls = files_of_refused(i);
        const struct rpcrt_channel_options options = {.tls = &tls};
        pthread_t thread;

        HOST_AS(host, "connects", &options);
        cr_assert_eq(pthread_create(&thread, NULL, refuse_all, &host), 0);
        expect_refused(host.channel, refused[i].why);
        expect_refused(host.channel, refused[i].why);
        (void)shutdown(host.fd, SHUT_RDWR);
        (void)pthread_join(thread, NULL);
    }
}

/* It could forge a line in a log. */
Test(authorities, a_client_whose_name_has_a_line_end_has_none, .timeout = 60)
{
    static const char *const addresses[] = {"tls+tcp://127.0.0.1:0",
                                            "https://127.0.0.1:0"};
    const struct rpcrt_tls server = files("ca.pem", "server.pem", "server.key");
    const struct rpcrt_tls client =
        files("ca.pem", "test/newline-client.pem", "test/newline-client.key");
    const struct rpcrt_channel_options options = {.tls = &client};

    bed_before_listening = enable;
    for (size_t i = 0; i < sizeof addresses / sizeof addresses[0]; i++) {
        Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
        const Probe__V1__DescribeReply *reply = NULL;
        struct probe probe = {.next = NULL};
        struct rpcrt_channel *channel;
        struct rpcrt_server *at =
            bed_serve(&probe, addresses[i], &server, NULL);
        struct rpcrt_call *call;

        cr_assert_eq(
            rpcrt_channel_new(rpcrt_server_address(at, 0), &options, &channel),
            RPCRT_OK, "%s", rpcrt_last_error());
        call = bed_call(channel, BED_TIMEOUT_MS);
        cr_assert_eq(probe_describe(call, &request, &reply), RPCRT_OK);
        cr_expect_str_eq(reply->peer_name, "", "%s", addresses[i]);
        rpcrt_call_free(call);
        rpcrt_channel_free(channel);
        rpcrt_server_free(at);
    }
}

Test(authorities, http_takes_ed25519, .timeout = 60)
{
    const struct rpcrt_tls server =
        files("test/ed25519-ca.pem", "test/ed25519-server.pem",
              "test/ed25519-server.key");
    const struct rpcrt_tls client =
        files("test/ed25519-ca.pem", "test/ed25519-client.pem",
              "test/ed25519-client.key");

    expect_call("https://127.0.0.1:0", "grpcs", &server, &client);
    expect_call("https://127.0.0.1:0", "connects", &server, &client);
    expect_call("https://127.0.0.1:0", "dns:///grpcs", &server, &client);
}

/* Where an address needs it, it is told before any call. */
Test(authorities, what_the_native_port_cant_read_is_told_at_the_start,
     .timeout = 60)
{
    const struct rpcrt_tls tls =
        files("test/ed25519-ca.pem", "test/ed25519-client.pem",
              "test/ed25519-client.key");
    const struct rpcrt_channel_options options = {.tls = &tls};
    static const char *const addresses[] = {
        "tls+tcp://127.0.0.1:1", "grpcs://127.0.0.1:1,tls+tcp://127.0.0.1:1",
        "dns:///localhost:1", "dns:///grpcs://localhost:1,dns:///localhost:1"};
    struct rpcrt_channel *channel;

    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
    for (size_t i = 0; i < sizeof addresses / sizeof addresses[0]; i++) {
        cr_expect_eq(rpcrt_channel_new(addresses[i], &options, &channel),
                     RPCRT_FAILED_PRECONDITION);
        cr_expect_not_null(strstr(rpcrt_last_error(), tls.ca_file), "%s",
                           rpcrt_last_error());
    }
}

Test(authorities, of_a_kind_that_cant_be_read_leave_the_others, .timeout = 60)
{
    const struct rpcrt_tls server =
        files("test/mixed-ca.pem", "server.pem", "server.key");
    const struct rpcrt_tls client =
        files("test/mixed-ca.pem", "client.pem", "client.key");

    expect_call("tls+tcp://127.0.0.1:0", "tls+tcp", &server, &client);
    expect_call("https://127.0.0.1:0", "grpcs", &server, &client);
}
