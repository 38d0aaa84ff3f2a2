/*
 * Open connections after a reload: those with a revoked chain end, at either end, and all others
 * stay. Also a channel that follows the system's CAs.
 */
#define _GNU_SOURCE /* memmem() */
#include "rpcrt/http/ground.h"
#include "support/daemon.h"
#include "support/port.h"
#include "native/nng/link.h"
#include "native/wire/native.h"

#include <openssl/ssl.h>
#include <poll.h>
#include <rpcrt/interceptor.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#define CLIENT_REVOKED RPCRT__REVOKED("client")
#define SERVER_REVOKED RPCRT__REVOKED("server")

struct kind {
    const char *listen;
    const char *scheme; /* for a channel */
    bool openssl;       /* as the engine of tls+tcp:// */
};

static const struct kind kinds[] = {{"tls+tcp://127.0.0.1:0", "tls+tcp", false},
                                    {"tls+tcp://127.0.0.1:0", "tls+tcp", true},
                                    {"https://127.0.0.1:0", "connects", false},
                                    {"https://127.0.0.1:0", "grpcs", false}};
#define N_KINDS (sizeof kinds / sizeof kinds[0])
/* The last kind differs only in its calls. */
#define N_PORT_KINDS (N_KINDS - 1)
#define MBEDTLS (&kinds[0])
#define HTTPS (&kinds[2])

static struct probe probe;
static char folder[64];
static char ca_file[80];
static char crl_file[80];
static atomic_uint n_logged;        /* connections closed as revoked */
static atomic_uint n_logged_device; /* of these, with the device's name */

/* Replace a file with one or two files of certs.sh. */
static void
put(const char *path, const char *first, const char *second)
{
    const char *names[] = {first, second};
    char text[4000];
    char temporary[90];
    size_t size = 0;

    for (size_t i = 0; i < 2 && names[i] != NULL; i++) {
        FILE *in = fopen(bed_cert(names[i]), "r");

        cr_assert_not_null(in);
        size += fread(text + size, 1, sizeof text - 1 - size, in);
        (void)fclose(in);
    }
    text[size] = '\0';
    (void)snprintf(temporary, sizeof temporary, "%s.new", path);
    daemon_file_write(temporary, text);
    cr_assert_eq(rename(temporary, path), 0);
}

static void
begin(void)
{
    (void)signal(SIGPIPE, SIG_IGN); /* OpenSSL writes to closed sockets */
    daemon_folder_make(folder);
    (void)snprintf(ca_file, sizeof ca_file, "%s/ca.pem", folder);
    (void)snprintf(crl_file, sizeof crl_file, "%s/crl.pem", folder);
    cr_assert_eq(rpcrt_http_enable_clients(), RPCRT_OK);
}

static void
end(void)
{
    daemon_folder_remove(folder);
}

TestSuite(revoked, .init = begin, .fini = end, .timeout = 120);

/* Settings with a certificate of certs.sh, and the paths that they point to. */
struct files {
    struct rpcrt_tls tls;
    char paths[3][640];
};

static const struct rpcrt_tls *
files_of(struct files *files, const char *own)
{
    char name[64];

    (void)snprintf(files->paths[0], sizeof files->paths[0], "%s",
                   bed_cert("ca.pem"));
    for (size_t i = 1; i <= 2; i++) {
        (void)snprintf(name, sizeof name, i == 1 ? "%s.pem" : "%s.key", own);
        (void)snprintf(files->paths[i], sizeof files->paths[i], "%s",
                       bed_cert(name));
    }
    files->tls = (struct rpcrt_tls){.ca_file = files->paths[0],
                                    .cert_file = files->paths[1],
                                    .key_file = files->paths[2]};
    return &files->tls;
}

static void
take_line(void *arg, enum rpcrt_log_level level, const char *line)
{
    (void)arg;
    if (level == RPCRT_LOG_WARNING && strstr(line, "session cut") != NULL &&
        strstr(line, "://127.0.0.1:") != NULL &&
        strstr(line, "is revoked") != NULL) {
        n_logged_device += strstr(line, "(device-7)") != NULL;
        n_logged++;
    }
}

static void (*also_before_listening)(struct rpcrt_server *server);

static void
enable_http(struct rpcrt_server *server)
{
    const struct rpcrt_http_options options = {.explorer_websocket = true};

    cr_assert_eq(rpcrt_http_enable(server, &options), RPCRT_OK);
    if (also_before_listening != NULL) {
        also_before_listening(server);
    }
}

static struct rpcrt_server *
serve_with(const struct kind *kind, const struct rpcrt_tls *tls)
{
    const struct rpcrt_server_options options = {.log = take_line};

    n_logged = 0;
    n_logged_device = 0;
    probe.n_cancelled = 0;
    bed_use_openssl(kind->openssl);
    bed_before_listening = enable_http;
    return bed_serve(&probe, port_keep(kind->listen), tls, &options);
}

/* Start a server whose list revokes nothing yet. */
static struct rpcrt_server *
serve(const struct kind *kind)
{
    struct files files;

    put(ca_file, "ca.pem", NULL);
    put(crl_file, "test/crl-empty.pem", NULL);
    (void)files_of(&files, "server");
    files.tls.ca_file = ca_file;
    files.tls.crl_file = crl_file;
    return serve_with(kind, &files.tls);
}

/* Revoke test/device, and the intermediate CA of test/chain-client. */
static void
revoke_clients(struct rpcrt_server *server)
{
    put(crl_file, "test/crl.pem", NULL);
    cr_assert_eq(rpcrt_server_reload_tls(server), RPCRT_OK, "%s",
                 rpcrt_last_error());
}

static uint16_t
port_of(const struct rpcrt_server *server)
{
    return port_number(rpcrt_server_address(server, 0));
}

static struct rpcrt_channel *
dial_with(const struct kind *kind, uint16_t port, const struct rpcrt_tls *tls)
{
    const struct rpcrt_channel_options options = {.tls = tls};
    char address[100];

    (void)snprintf(address, sizeof address, "%s://127.0.0.1:%u", kind->scheme,
                   port);
    bed_use_openssl(kind->openssl);
    return bed_channel(address, &options);
}

static struct rpcrt_channel *
dial(const struct kind *kind, const struct rpcrt_server *server,
     const char *own)
{
    struct files files;

    return dial_with(kind, port_of(server), files_of(&files, own));
}

/* Exchange one message on an open Chat. */
static void
chat(struct rpcrt_call *call)
{
    const Probe__V1__Step step = PROBE__V1__STEP__INIT;
    const Probe__V1__EchoReply *reply;

    cr_assert(probe_chat_send(call, &step), "%s", rpcrt_call_message(call));
    cr_assert(probe_chat_next(call, &reply), "%s", rpcrt_call_message(call));
}

static void
open_chat(struct rpcrt_call *call)
{
    probe_chat_open(call);
    chat(call);
}

static void
expect_failed(struct rpcrt_call *call, const char *words)
{
    cr_assert_eq(rpcrt_call_wait(call, -1), RPCRT_OK);
    expect_code(call, RPCRT_UNAVAILABLE, rpcrt_call_code(call));
    cr_expect_not_null(strstr(rpcrt_call_message(call), words), "%s",
                       rpcrt_call_message(call));
}

static void
expect_chat_ended(struct rpcrt_call *call, const char *words)
{
    const Probe__V1__EchoReply *reply;

    cr_assert_not(probe_chat_next(call, &reply));
    expect_code(call, RPCRT_UNAVAILABLE, probe_chat_finish(call));
    cr_expect_not_null(strstr(rpcrt_call_message(call), words), "%s",
                       rpcrt_call_message(call));
}

/* -- a server and its channels --------------------------------------------- */

static void
check_revoked_clients(const struct kind *kind)
{
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;

    SERVER_OF(server, serve(kind));
    CHANNEL_OF(device, dial(kind, server, "test/device"));
    CHANNEL_OF(below_ca, dial(kind, server, "test/chain-client"));
    CHANNEL_OF(other, dial(kind, server, "client"));
    CALL(hanging, device);
    CALL(device_chat, device);
    CALL(below_ca_chat, below_ca);
    CALL(other_chat, other);

    probe_hang_start(hanging, &request, NULL, NULL);
    bed_await(&probe.n_hanging, 1);
    open_chat(device_chat);
    open_chat(below_ca_chat);
    open_chat(other_chat);
    revoke_clients(server);
    cr_assert_eq(n_logged, 2, "%s", kind->scheme);
    cr_expect_eq(n_logged_device, 1);
    expect_failed(hanging, CLIENT_REVOKED);
    bed_await(&probe.n_cancelled, 1);
    bed_await(&probe.n_hanging, 0);
    expect_chat_ended(device_chat, CLIENT_REVOKED);
    expect_chat_ended(below_ca_chat, CLIENT_REVOKED);
    chat(other_chat);
}

Test(revoked, clients_lose_their_calls_and_others_keep_theirs)
{
    for (size_t i = 0; i < N_KINDS; i++) {
        check_revoked_clients(&kinds[i]);
    }
}

static _Thread_local bool is_reloading;
static atomic_uint n_notified;
static atomic_bool notified_in_reload;

static void
note_cancel(void *arg)
{
    (void)arg;
    notified_in_reload = is_reloading;
    n_notified++;
}

static enum rpcrt_code
watch_cancel(void *arg, struct rpcrt_ctx *ctx)
{
    rpcrt_ctx_on_cancel(ctx, note_cancel, arg);
    return RPCRT_OK;
}

static void
add_watch(struct rpcrt_server *server)
{
    const struct rpcrt_server_interceptor watch = {.begin = watch_cancel};

    cr_assert_eq(rpcrt_server_add_interceptor(server, &watch), RPCRT_OK);
}

/* The thread that reloads may hold a lock that the callback takes. */
Test(revoked, a_reload_runs_no_cancel_callback_itself)
{
    Probe__V1__WaitRequest request = PROBE__V1__WAIT_REQUEST__INIT;

    also_before_listening = add_watch;
    SERVER_OF(server, serve(MBEDTLS));
    CHANNEL_OF(device, dial(MBEDTLS, server, "test/device"));
    CALL(call, device);

    request.ms = UINT32_MAX;
    probe_wait_start(call, &request, NULL, NULL);
    bed_await(&probe.n_waiting, 1);
    is_reloading = true;
    revoke_clients(server);
    bed_await(&n_notified, 1);
    cr_expect_not(notified_in_reload);
    probe.go_on = true;
}

/* The chain ends at the intermediate CA, but its revocation counts too. */
Test(revoked, a_trusted_intermediate_ca_counts)
{
    for (size_t i = 0; i < N_PORT_KINDS; i++) {
        SERVER_OF(server, serve(&kinds[i]));

        put(ca_file, "test/middle.pem", "ca.pem");
        cr_assert_eq(rpcrt_server_reload_tls(server), RPCRT_OK);
        CHANNEL_OF(channel, dial(&kinds[i], server, "test/chain-client"));
        CALL(call, channel);
        open_chat(call);
        revoke_clients(server);
        cr_assert_eq(n_logged, 1, "%s", kinds[i].scheme);
        expect_chat_ended(call, CLIENT_REVOKED);
    }
}

Test(revoked, a_client_stays_when_its_ca_is_only_removed)
{
    for (size_t i = 0; i < N_PORT_KINDS; i++) {
        struct files files;

        put(ca_file, "ca.pem", "test/other-ca.pem");
        put(crl_file, "test/crl.pem", NULL);
        (void)files_of(&files, "server");
        files.tls.ca_file = ca_file;
        files.tls.crl_file = crl_file;
        SERVER_OF(server, serve_with(&kinds[i], &files.tls));
        CHANNEL_OF(channel, dial(&kinds[i], server, "test/other-client"));
        CALL(call, channel);
        open_chat(call);
        put(ca_file, "ca.pem", NULL);
        cr_assert_eq(rpcrt_server_reload_tls(server), RPCRT_OK);
        cr_expect_eq(n_logged, 0);
        chat(call);
    }
}

/* Make a channel whose list revokes nothing yet. */
static struct rpcrt_channel *
dial_with_list(const struct kind *kind, uint16_t port)
{
    struct files files;

    put(crl_file, "test/crl-empty.pem", NULL);
    (void)files_of(&files, "client");
    files.tls.crl_file = crl_file;
    return dial_with(kind, port, &files.tls);
}

/* Revoke the intermediate CA of test/chain-server. */
static void
revoke_server(struct rpcrt_channel *channel)
{
    put(crl_file, "test/crl.pem", NULL);
    cr_assert_eq(rpcrt_channel_reload_tls(channel), RPCRT_OK, "%s",
                 rpcrt_last_error());
}

static void
check_revoked_server(const struct kind *kind)
{
    struct files files;

    SERVER_OF(bad, serve_with(kind, files_of(&files, "test/chain-server")));
    SERVER_OF(good, serve_with(kind, files_of(&files, "server")));
    CHANNEL_OF(to_bad, dial_with_list(kind, port_of(bad)));
    CHANNEL_OF(to_good, dial_with_list(kind, port_of(good)));
    CALL(bad_chat, to_bad);
    CALL(good_chat, to_good);

    open_chat(bad_chat);
    open_chat(good_chat);
    revoke_server(to_bad);
    revoke_server(to_good);
    expect_chat_ended(bad_chat, SERVER_REVOKED);
    chat(good_chat);
}

Test(revoked, a_channel_drops_only_a_revoked_server)
{
    for (size_t i = 0; i < N_KINDS; i++) {
        check_revoked_server(&kinds[i]);
    }
}

/* -- other clients, with OpenSSL ------------------------------------------- */

static void
free_ssl(SSL **ssl)
{
    (void)close(SSL_get_fd(*ssl));
    SSL_free(*ssl);
}

#define SSL_OF(name, made) CLOSED_BY(free_ssl) SSL *name = (made)

/* Put TLS on a socket, with a certificate of certs.sh. */
static SSL *
new_ssl(int fd, const char *own)
{
    SSL_CTX *context = SSL_CTX_new(TLS_method());
    struct files files;
    SSL *ssl;

    (void)files_of(&files, own);
    cr_assert_eq(
        SSL_CTX_use_certificate_chain_file(context, files.tls.cert_file), 1);
    cr_assert_eq(SSL_CTX_use_PrivateKey_file(context, files.tls.key_file,
                                             SSL_FILETYPE_PEM),
                 1);
    ssl = SSL_new(context);
    SSL_CTX_free(context);
    cr_assert_eq(SSL_set_fd(ssl, fd), 1);
    return ssl;
}

/* Connect by TCP, without a handshake. */
static SSL *
new_client(const struct rpcrt_server *server, const char *own)
{
    struct visitor visitor;

    visitor_come(&visitor, &(struct ground){.port = port_of(server)});
    return new_ssl(visitor.fd, own);
}

static void
say(SSL *ssl, const char *text)
{
    cr_assert_gt(SSL_write(ssl, text, (int)strlen(text)), 0);
}

/* Read until `words` have come. Returns false if the connection ends first. */
static bool
hears(SSL *ssl, const char *words)
{
    char bytes[4000];
    size_t size = 0;

    while (memmem(bytes, size, words, strlen(words)) == NULL) {
        int n = SSL_read(ssl, bytes + size, (int)(sizeof bytes - size));

        if (n <= 0) {
            return false;
        }
        size += (size_t)n;
    }
    return true;
}

static void
expect_end(SSL *ssl)
{
    char bytes[1000];

    while (SSL_read(ssl, bytes, sizeof bytes) > 0) {
    }
}

#define GET_PAGE "GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n"
#define POST(method)                                                           \
    "POST /probe.v1.Probe/" method " HTTP/1.1\r\nHost: localhost\r\n"          \
    "Content-Type: application/json\r\nContent-Length: 2\r\n\r\n{}"

static bool
is_native(const struct kind *kind)
{
    return strcmp(kind->scheme, "tls+tcp") == 0;
}

/* Send nng's greeting, as a client or as a server. Returns false if the peer has closed. */
static bool
greet(SSL *ssl, bool server)
{
    const uint8_t greeting[8] = {0, 'S', 'P', 0, 0, server ? 0x31 : 0x30};

    return SSL_write(ssl, greeting, sizeof greeting) == sizeof greeting;
}

/* Send a message without frames, behind nng's length and request id. */
static void
say_first_message(SSL *ssl)
{
    uint8_t bytes[12 + RPCRT__HEADER_SIZE] = {[7] = 4 + RPCRT__HEADER_SIZE,
                                              [8] = 0x80};

    (void)rpcrt__put_header(bytes + 12, &(struct rpcrt__header){.session = 1});
    cr_assert_eq(SSL_write(ssl, bytes, sizeof bytes), sizeof bytes);
}

/* Finish the handshake, and wait until the server has a session more. */
static void
come_in(SSL *ssl, const struct kind *kind, struct rpcrt_server *server)
{
    struct rpcrt_server_stats before;
    struct rpcrt_server_stats now;

    rpcrt_server_get_stats(server, &before);
    cr_assert_eq(SSL_connect(ssl), 1);
    if (is_native(kind)) {
        cr_assert(greet(ssl, false));
    } else {
        say(ssl, GET_PAGE);
    }
    cr_assert(hears(ssl, is_native(kind) ? "SP" : "HTTP/1.1 200"));
    do {
        bed_sleep_ms(1);
        rpcrt_server_get_stats(server, &now);
    } while (now.sessions_opened == before.sessions_opened);
}

Test(revoked, http_1_and_websockets_are_told_why)
{
    SERVER_OF(server, serve(HTTPS));
    SSL_OF(idle, new_client(server, "test/device"));
    SSL_OF(calling, new_client(server, "test/device"));
    SSL_OF(upgraded, new_client(server, "test/device"));

    come_in(idle, HTTPS, server);
    come_in(calling, HTTPS, server);
    come_in(upgraded, HTTPS, server);
    say(calling, POST("Hang"));
    say(upgraded, "GET /probe.v1.Probe/Chat HTTP/1.1\r\nHost: localhost\r\n"
                  "Origin: https://localhost\r\nConnection: Upgrade\r\n"
                  "Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
                  "Sec-WebSocket-Key: MDEyMzQ1Njc4OWFiY2RlZg==\r\n"
                  "Sec-WebSocket-Protocol: rpcrt.connect\r\n\r\n");
    cr_assert(hears(upgraded, "HTTP/1.1 101"));
    bed_await(&probe.n_hanging, 1);
    bed_await(&probe.n_streaming, 1);
    revoke_clients(server);
    cr_assert_eq(n_logged_device, 3);
    cr_expect(hears(calling, CLIENT_REVOKED));
    cr_expect(hears(upgraded, CLIENT_REVOKED));
    expect_end(idle);
    expect_end(calling);
    expect_end(upgraded);
}

/* HTTP/1.1 tells the server of a connection only with its first request. */
Test(revoked, a_connection_that_was_silent_gets_no_page_and_no_call)
{
    static const char *const requests[] = {GET_PAGE, POST("Echo")};

    for (size_t i = 0; i < 2; i++) {
        SERVER_OF(server, serve(HTTPS));
        SSL_OF(ssl, new_client(server, "test/device"));

        cr_assert_eq(SSL_connect(ssl), 1);
        revoke_clients(server);
        say(ssl, requests[i]);
        cr_assert_eq(SSL_peek(ssl, &(char){0}, 1), 1);
        cr_assert_eq(n_logged_device, 1);
        cr_expect(hears(ssl, CLIENT_REVOKED), "%s", requests[i]);
        expect_end(ssl);
    }
}

/* Send the first message of the handshake, and wait for the server's answer. */
static void
begin_handshake(SSL *ssl)
{
    struct pollfd answer = {.fd = SSL_get_fd(ssl), .events = POLLIN};
    BIO *from_server = SSL_get_rbio(ssl);

    cr_assert_eq(BIO_up_ref(from_server), 1);
    SSL_set0_rbio(ssl, BIO_new(BIO_s_mem()));
    cr_assert_eq(SSL_get_error(ssl, SSL_connect(ssl)), SSL_ERROR_WANT_READ);
    SSL_set0_rbio(ssl, from_server);
    cr_assert_eq(poll(&answer, 1, BED_TIMEOUT_MS), 1);
}

Test(revoked, a_clients_handshake_may_end_after_the_reload)
{
    for (size_t i = 0; i < N_PORT_KINDS; i++) {
        SERVER_OF(server, serve(&kinds[i]));
        SSL_OF(ssl, new_client(server, "test/device"));

        begin_handshake(ssl);
        revoke_clients(server);
        cr_assert_eq(SSL_connect(ssl), 1);
        if (is_native(&kinds[i])) {
            cr_assert(greet(ssl, false));
            say_first_message(ssl);
        } else {
            say(ssl, GET_PAGE);
        }
        cr_expect(hears(ssl, CLIENT_REVOKED), "%s", kinds[i].scheme);
        cr_assert_eq(n_logged_device, 1);
        expect_end(ssl);
    }
}

/* A resumed handshake has no certificates, and only the intermediate CA is revoked. */
static void
check_resumed(const struct kind *kind, int version)
{
    SERVER_OF(server, serve(kind));
    SSL_OF(first, new_client(server, "test/chain-client"));
    SSL_OF(resumed, new_client(server, "test/chain-client"));

    cr_assert_eq(SSL_set_max_proto_version(first, version), 1);
    cr_assert_eq(SSL_set_max_proto_version(resumed, version), 1);
    come_in(first, kind, server);
    cr_assert_eq(SSL_set_session(resumed, SSL_get_session(first)), 1);
    come_in(resumed, kind, server);
    cr_assert_eq(SSL_session_reused(resumed), 1, "%s", kind->scheme);
    revoke_clients(server);
    bed_await(&n_logged, 2);
    expect_end(resumed);
}

Test(revoked, resumed_sessions_remember_their_chain)
{
    check_resumed(HTTPS, TLS1_2_VERSION);
    check_resumed(HTTPS, TLS1_3_VERSION);
    check_resumed(MBEDTLS, TLS1_2_VERSION);
    check_resumed(MBEDTLS,
                  TLS1_3_VERSION); /* or TLS 1.2, before mbedTLS 3.6.1 */
}

/* -- other servers, with OpenSSL ------------------------------------------- */

static void
close_fd(const int *fd)
{
    (void)close(*fd);
}

static int
listen_on_loopback(uint16_t *ret_port)
{
    union {
        struct sockaddr any;
        struct sockaddr_in v4;
    } own = {.v4 = {.sin_family = AF_INET,
                    .sin_addr.s_addr = htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof own.v4;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    cr_assert_eq(bind(fd, &own.any, size), 0);
    cr_assert_eq(listen(fd, 4), 0);
    cr_assert_eq(getsockname(fd, &own.any, &size), 0);
    *ret_port = ntohs(own.v4.sin_port);
    return fd;
}

/* Accept a connection, and wait until the client has begun its handshake. */
static SSL *
accept_as(int listener, const char *own)
{
    struct pollfd hello = {.fd = accept(listener, NULL, NULL),
                           .events = POLLIN};

    cr_assert_eq(poll(&hello, 1, BED_TIMEOUT_MS), 1);
    return new_ssl(hello.fd, own);
}

Test(revoked, a_servers_handshake_may_end_after_the_reload)
{
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;

    for (size_t i = 0; i < N_PORT_KINDS; i++) {
        uint16_t port;
        CLOSED_BY(close_fd) int listener = listen_on_loopback(&port);
        CHANNEL_OF(channel, dial_with_list(&kinds[i], port));
        CALL(call, channel);

        probe_echo_start(call, &request, NULL, NULL);
        SSL_OF(ssl, accept_as(listener, "test/chain-server"));
        revoke_server(channel);
        /* The client may close before the server has sent its greeting, or TLS 1.3's tickets. */
        if (SSL_accept(ssl) == 1 && is_native(&kinds[i])) {
            (void)greet(ssl, true);
        }
        cr_assert_not(hears(ssl, "probe.v1.Probe"), "%s", kinds[i].scheme);
        expect_failed(call, SERVER_REVOKED);
    }
}

/* Behind a load balancer, the second connection reaches another server. */
Test(revoked, every_http_1_connection_of_a_channel_counts)
{
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    uint16_t port;

    CLOSED_BY(close_fd) int listener = listen_on_loopback(&port);
    CHANNEL_OF(channel, dial_with_list(HTTPS, port));
    CALL(first, channel);
    CALL(second, channel);

    probe_echo_start(first, &request, NULL, NULL);
    SSL_OF(good, accept_as(listener, "server"));
    cr_assert(SSL_accept(good) == 1 && hears(good, "POST"));
    probe_echo_start(second, &request, NULL, NULL);
    SSL_OF(bad, accept_as(listener, "test/chain-server"));
    cr_assert(SSL_accept(bad) == 1 && hears(bad, "POST"));
    revoke_server(channel);
    expect_failed(second, SERVER_REVOKED);
    expect_end(bad);
}

Test(revoked, a_further_http_1_handshake_may_end_after_the_reload)
{
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    uint16_t port;

    CLOSED_BY(close_fd) int listener = listen_on_loopback(&port);
    CHANNEL_OF(channel, dial_with_list(HTTPS, port));
    CALL(first, channel);
    CALL(second, channel);

    probe_echo_start(first, &request, NULL, NULL);
    SSL_OF(good, accept_as(listener, "server"));
    cr_assert(SSL_accept(good) == 1 && hears(good, "POST"));
    probe_echo_start(second, &request, NULL, NULL);
    SSL_OF(bad, accept_as(listener, "test/chain-server"));
    revoke_server(channel);
    cr_assert_not(SSL_accept(bad) == 1 && hears(bad, "POST"));
}

/* -- the system's CAs ------------------------------------------------------ */

/* Start a server on a port that is held, and make a call, which needs a new connection. */
static enum rpcrt_code
call_new_server(struct rpcrt_channel *channel, const char *address)
{
    const Probe__V1__EchoRequest request = PROBE__V1__ECHO_REQUEST__INIT;
    const Probe__V1__EchoReply *reply;
    struct rpcrt_endpoint_stats endpoint;
    struct rpcrt_channel_stats stats;
    struct files files;

    do {
        bed_sleep_ms(1);
        cr_assert_eq(rpcrt_channel_get_stats(channel, &stats, &endpoint, 1), 1);
    } while (endpoint.state != RPCRT_ENDPOINT_IDLE);
    (void)files_of(&files, "server");
    files.tls.ca_file = NULL;
    bed_before_listening = enable_http;
    SERVER_OF(server, bed_serve(&probe, address, &files.tls, NULL));
    CALL(call, channel);
    return probe_echo(call, &request, &reply);
}

Test(revoked, a_channel_follows_the_systems_cas)
{
    const struct rpcrt_tls system = {.ca_file = NULL};

    cr_assert_eq(setenv("SSL_CERT_FILE", ca_file, 1), 0);
    for (size_t i = 0; i < N_PORT_KINDS; i++) {
        const char *address = port_keep(kinds[i].listen);

        put(ca_file, "test/other-ca.pem", NULL);
        CHANNEL_OF(channel,
                   dial_with(&kinds[i], port_number(address), &system));
        cr_expect_eq(call_new_server(channel, address), RPCRT_UNAVAILABLE);
        put(ca_file, "test/other-ca.pem", "ca.pem");
        while (call_new_server(channel, address) != RPCRT_OK) {
            bed_sleep_ms(200);
        }
    }
}
