/*
 * A drain waits for a connection that is still in its TLS handshake.
 */
#include "rpcrt/http/ground.h"

#include "core/clock.h"
#include "server/server.h"
#include <openssl/ssl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

/* Do the handshake on `fd`, and return true if a call then succeeds. */
static bool
is_served(int fd)
{
    static const char request[] =
        "POST /probe.v1.Probe/Echo HTTP/1.1\r\nHost: localhost\r\n"
        "content-type: application/json\r\ncontent-length: 2\r\n\r\n{}";
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    SSL *ssl = SSL_new(context);
    char answer[16] = "";

    cr_assert_eq(SSL_set_fd(ssl, fd), 1);
    if (SSL_connect(ssl) == 1 &&
        SSL_write(ssl, request, sizeof request - 1) > 0) {
        (void)SSL_read(ssl, answer, sizeof answer - 1);
    }
    SSL_free(ssl);
    SSL_CTX_free(context);
    return strncmp(answer, "HTTP/1.1 200", 12) == 0;
}

Test(http_drain_tls, serves_a_handshake_that_ends_after_it_began, .timeout = 60)
{
    struct rpcrt_tls tls;
    struct rpcrt_tls client;
    bool was_served = false;
    bool was_late = true;

    (void)signal(SIGPIPE, SIG_IGN);
    bed_tls(&tls, &client);
    tls.ca_file = NULL;
    while (was_late) { /* a busy machine can use up the second */
        uint64_t start_ns;
        pthread_t drain;

        GROUND(ground, NULL);
        cr_assert_eq(
            rpcrt_server_listen(ground.server, "https://127.0.0.1:0", &tls),
            RPCRT_OK, "%s", rpcrt_last_error());
        ground.port = (uint16_t)atoi(
            strrchr(rpcrt_server_address(ground.server, 1), ':') + 1);
        VISITOR(visitor, &ground);
        start_ns = rpcrt__now_ns();
        drain = ground_drain(&ground);
        while (!atomic_load(&ground.server->draining)) {
            bed_sleep_ms(1);
        }
        bed_sleep_ms(100);
        was_served = is_served(visitor.fd);
        was_late = !was_served && rpcrt__now_ns() > start_ns + 900 * RPCRT__MS;
        (void)pthread_join(drain, NULL);
        /* A handshake that stayed counted would delay every drain. */
        while (was_served && atomic_load(&ground.server->n_arriving) > 0) {
            bed_sleep_ms(1);
        }
    }
    cr_expect(was_served);
}
