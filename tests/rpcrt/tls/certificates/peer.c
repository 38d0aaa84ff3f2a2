/*
 * A TLS proxy that serves one connection at a time, with blocking sockets.
 */
#include "rpcrt/tls/certificates/peer.h"

#include <arpa/inet.h>
#include <criterion/criterion.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const unsigned char h2[] = {2, 'h', '2'};

static struct sockaddr_in
loopback(unsigned port)
{
    return (struct sockaddr_in){.sin_family = AF_INET,
                                .sin_port = htons((uint16_t)port),
                                .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

static int
without_delay(int fd)
{
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    return fd;
}

/* Copy bytes both ways, until an end closes or the thread is stopped. */
static void
forward(const struct peer *peer, SSL *ssl, int plain)
{
    struct pollfd fds[] = {{.fd = SSL_get_fd(ssl), .events = POLLIN},
                           {.fd = plain, .events = POLLIN},
                           {.fd = peer->stop[0], .events = POLLIN}};
    char bytes[SSL3_RT_MAX_PLAIN_LENGTH];
    bool open = true;

    while (open && poll(fds, 3, -1) > 0 && fds[2].revents == 0) {
        int n;

        if (fds[0].revents != 0) {
            n = SSL_read(ssl, bytes, sizeof bytes);
            open = n > 0 ? write(plain, bytes, (size_t)n) == n
                         : SSL_get_error(ssl, n) == SSL_ERROR_WANT_READ;
        } else {
            n = (int)read(plain, bytes, sizeof bytes);
            open = n > 0 && SSL_write(ssl, bytes, n) == n;
        }
    }
}

static int
keep_session(SSL *ssl, SSL_SESSION *session)
{
    struct peer *peer = SSL_get_app_data(ssl);

    /* Keep a copy: OpenSSL spoils the original if the connection breaks. */
    SSL_SESSION_free(peer->session);
    peer->session = SSL_SESSION_dup(session);
    return 0;
}

static void
serve_connection(struct peer *peer, int accepted)
{
    struct sockaddr_in target = loopback(peer->target_port);
    int dialed = without_delay(socket(AF_INET, SOCK_STREAM, 0));
    bool is_server = peer->role == PEER_SERVER;
    SSL *ssl = SSL_new(peer->context);

    (void)SSL_set_app_data(ssl, peer);
    (void)SSL_set_fd(ssl, is_server ? accepted : dialed);
#if OPENSSL_VERSION_NUMBER < 0x30200000L
    /* This OpenSSL takes a ticket's age from time(), which the tests move, and
     * mbedTLS's TLS 1.3 ignores a ticket whose age is wrong. */
    (void)SSL_SESSION_set_time(peer->session, (long)time(NULL));
#endif
    if (!is_server) {
        (void)SSL_set_session(ssl, peer->session);
    }
    if (connect(dialed, (struct sockaddr *)&target, sizeof target) == 0 &&
        (is_server ? SSL_accept(ssl) : SSL_connect(ssl)) == 1) {
        peer->resumed = SSL_session_reused(ssl) == 1;
        /* Return from SSL_read() after a ticket, instead of blocking. */
        (void)SSL_clear_mode(ssl, SSL_MODE_AUTO_RETRY);
        forward(peer, ssl, is_server ? dialed : accepted);
        (void)SSL_shutdown(ssl);
    }
    SSL_free(ssl);
    ERR_clear_error();
    (void)close(dialed);
    (void)close(accepted);
    peer->n_closed++;
}

static void *
serve(void *arg)
{
    struct peer *peer = arg;
    struct pollfd fds[] = {{.fd = peer->listener, .events = POLLIN},
                           {.fd = peer->stop[0], .events = POLLIN}};

    while (poll(fds, 2, -1) > 0 && fds[1].revents == 0) {
        serve_connection(peer,
                         without_delay(accept(peer->listener, NULL, NULL)));
    }
    return NULL;
}

static void
start_thread(struct peer *peer)
{
    peer->n_closed = 0;
    cr_assert(pipe(peer->stop) == 0 &&
              pthread_create(&peer->thread, NULL, serve, peer) == 0);
}

static void
stop_thread(struct peer *peer)
{
    (void)close(peer->stop[1]);
    (void)pthread_join(peer->thread, NULL);
    (void)close(peer->stop[0]);
}

static int
choose_h2(SSL *ssl, const unsigned char **ret_name, unsigned char *ret_size,
          const unsigned char *offered, unsigned size, void *arg)
{
    (void)ssl, (void)offered, (void)size, (void)arg;
    *ret_name = h2 + 1;
    *ret_size = h2[0];
    return SSL_TLSEXT_ERR_OK;
}

static int
accept_any(int is_valid, X509_STORE_CTX *store)
{
    (void)is_valid, (void)store;
    return 1;
}

static SSL_CTX *
make_context(const struct peer *peer, const struct pki *pki)
{
    SSL_CTX *context = SSL_CTX_new(TLS_method());
    bool ok;

    SSL_CTX_set_security_level(context, 0);
    (void)SSL_CTX_set_mode(context, SSL_MODE_NO_AUTO_CHAIN);
    /* Undo the row's openssl.cnf, which is meant for the judge. */
    (void)SSL_CTX_set_min_proto_version(context, TLS1_VERSION);
    if (row_is(pki->row, "tls", "1.1")) {
        (void)SSL_CTX_set_max_proto_version(context, TLS1_1_VERSION);
    } else if (row_is(pki->row, "tls", "1.2")) {
        (void)SSL_CTX_set_max_proto_version(context, TLS1_2_VERSION);
    }
    if (row_is(pki->row, "own", "asked")) {
        SSL_CTX_set_verify(context, SSL_VERIFY_PEER, accept_any);
    }
    if (peer->role == PEER_CLIENT) {
        (void)SSL_CTX_set_session_cache_mode(
            context, SSL_SESS_CACHE_CLIENT | SSL_SESS_CACHE_NO_INTERNAL);
        SSL_CTX_sess_set_new_cb(context, keep_session);
    }
    if (peer->is_http) {
        SSL_CTX_set_alpn_select_cb(context, choose_h2, NULL);
        (void)SSL_CTX_set_alpn_protos(context, h2, sizeof h2);
    }
    ok = SSL_CTX_use_certificate(context, pki->sent[0]->x509) == 1 &&
         SSL_CTX_use_PrivateKey(context, pki->sent[0]->key) == 1;
    for (size_t i = 1; ok && i < pki->n_sent; i++) {
        ok = SSL_CTX_add1_chain_cert(context, pki->sent[i]->x509) == 1;
    }
    cr_assert(ok, "%s", ERR_error_string(ERR_get_error(), NULL));
    return context;
}

void
peer_open(struct peer *peer, const struct pki *pki, enum peer_role role,
          const char *target)
{
    struct sockaddr_in address = loopback(0);
    socklen_t size = sizeof address;

    *peer = (struct peer){
        .role = role,
        .target_port = (unsigned)strtoul(strrchr(target, ':') + 1, NULL, 10),
        .is_http = strncmp(target, "http", 4) == 0,
        .listener = socket(AF_INET, SOCK_STREAM, 0)};
    peer->context = make_context(peer, pki);
    cr_assert(bind(peer->listener, (struct sockaddr *)&address, size) == 0 &&
              listen(peer->listener, 8) == 0 &&
              getsockname(peer->listener, (struct sockaddr *)&address, &size) ==
                  0);
    peer->port = ntohs(address.sin_port);
    (void)signal(SIGPIPE, SIG_IGN);
    start_thread(peer);
}

void
peer_disconnect(struct peer *peer)
{
    stop_thread(peer);
    start_thread(peer);
}

void
peer_close(struct peer *peer)
{
    stop_thread(peer);
    (void)close(peer->listener);
    SSL_SESSION_free(peer->session);
    SSL_CTX_free(peer->context);
}
