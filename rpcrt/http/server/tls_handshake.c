/*
 * The steps of a client's TLS handshake, before a loop gets the connection.
 */
#include "http/server/tls_handshake.h"

#include "core/alloc.h"
#include "http/server/inbound.h"
#include "net/descriptor.h"
#include <string.h>

#define SCHEME "https://"

struct handshake {
    struct http_secure *secure;
    char address[RPCRT_ADDRESS_SIZE]; /* saved early: after a reset it can't be
                                         read */
};

static void
drop(struct rpcrt__handshaker *handshaker, int fd, void *state)
{
    struct handshake *handshake = state;

    if (handshake != NULL) {
        http_secure_free(handshake->secure);
        rpcrt__free(handshake);
    }
    rpcrt__handshaker_close(handshaker, fd);
}

/* Create the state of a handshake. On failure, returns NULL or a state whose
 * `secure` is NULL. */
static struct handshake *
begin(const struct http_listener *listener, int fd)
{
    struct handshake *handshake = rpcrt__alloc(sizeof *handshake);
    struct sockaddr_storage from = {.ss_family = AF_UNSPEC};
    socklen_t size = sizeof from;

    if (handshake != NULL) {
        *handshake = (struct handshake){
            http_secure_new(listener->tls, fd, NULL, NULL), "a client"};
        if (listener->adopted >= 0) {
            memcpy(handshake->address, listener->address, RPCRT_ADDRESS_SIZE);
        } else if (getpeername(fd, (struct sockaddr *)&from, &size) == 0) {
            (void)rpcrt__descriptor_tcp(&from, SCHEME, handshake->address);
        }
    }
    return handshake;
}

static void
report(const struct http_listener *listener, const struct handshake *handshake,
       const char *why)
{
    const struct http_port *port = listener->port;
    struct rpcrt__error error;

    (void)rpcrt__error_set(&error, RPCRT_UNAVAILABLE,
                           "%s: TLS handshake with %s failed: %s",
                           listener->address, handshake->address, why);
    port->events.on_warning(port->arg, error.text,
                            http_secure_has_left(handshake->secure)
                                ? RPCRT__CAUSE_PEER_LEFT
                                : RPCRT__CAUSE_HANDSHAKE);
}

static unsigned
advance(struct rpcrt__handshaker *handshaker, int fd, void **state)
{
    const struct http_listener *listener =
        RPCRT__ELEMENT(handshaker, struct http_listener, handshaker);
    struct handshake *handshake = *state != NULL ? *state : begin(listener, fd);
    char why[RPCRT_TEXT_SIZE];
    enum http_step step;

    if (handshake == NULL || handshake->secure == NULL) {
        drop(handshaker, fd, handshake);
        return 0;
    }
    *state = handshake;
    step = http_secure_handshake(handshake->secure, why);
    if (step == HTTP_WANT_READ || step == HTTP_WANT_WRITE) {
        return step == HTTP_WANT_WRITE ? EPOLLOUT : EPOLLIN;
    }
    if (step != HTTP_DONE) {
        report(listener, handshake, why);
        http_secure_free(handshake->secure);
        handshake->secure = NULL;
    }
    http_inbound_accept(listener, fd, handshake->address, handshake->secure);
    rpcrt__free(handshake);
    return 0;
}

void
http_handshaker_init(struct http_listener *listener,
                     struct rpcrt__patience patience)
{
    const struct rpcrt_http_options *options =
        &listener->port->settings->options;

    /* Keep the timeouts that the program has chosen. */
    patience.with_unix &=
        options->headers_timeout_ms == RPCRT_HTTP_HEADERS_TIMEOUT_MS &&
        options->idle_timeout_ms == RPCRT_HTTP_IDLE_TIMEOUT_MS &&
        options->stall_timeout_ms == RPCRT_HTTP_STALL_TIMEOUT_MS;
    listener->handshaker =
        (struct rpcrt__handshaker){.step = advance,
                                   .drop = drop,
                                   .scheme = SCHEME,
                                   .timeout_ms = options->headers_timeout_ms,
                                   .patience = patience};
}
