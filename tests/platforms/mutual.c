/*
 * Checks mutual TLS on a machine without criterion: the client's name, resumption, expiry and
 * revocation. machine.sh runs it in a folder with certificates. mbedTLS must be linked statically,
 * so that it calls the replacements below.
 */
#include "bench/echo.client.h"
#include "bench/echo.server.h"

/* No version has an accessor for the state of a handshake. */
#define MBEDTLS_ALLOW_PRIVATE_ACCESS
#include <mbedtls/ssl.h>
#include <netinet/in.h>
#include <rpcrt/rpcrt.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>

#define PATIENCE_S 60
#define ADDRESS "tls+tcp://127.0.0.1:0"

/* -- replaced functions ---------------------------------------------------- */

#define SYMBOL(name) __asm__(name) __attribute__((used))

/* Replace time() for both sizes of time_t, so that a certificate expires without a wait. */
long time_32(long *ret_now) SYMBOL("time");
int64_t time_64(int64_t *ret_now) SYMBOL("__time64");

typedef int step_fn(mbedtls_ssl_context *ssl);
step_fn real_step __asm__("__real_mbedtls_ssl_handshake_step");
step_fn counting_step SYMBOL("__wrap_mbedtls_ssl_handshake_step");

typedef const mbedtls_x509_crt *peer_fn(const mbedtls_ssl_context *ssl);
peer_fn real_peer __asm__("__real_mbedtls_ssl_get_peer_cert");
peer_fn hiding_peer SYMBOL("__wrap_mbedtls_ssl_get_peer_cert");

static atomic_int skipped_s;
static atomic_uint n_steps;
static atomic_uint n_full_steps; /* steps that a resumed handshake leaves out */
static atomic_bool hides_peer;

int64_t
time_64(int64_t *ret_now)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_REALTIME, &now);
    now.tv_sec += skipped_s;
    if (ret_now != NULL) {
        *ret_now = now.tv_sec;
    }
    return now.tv_sec;
}

long
time_32(long *ret_now)
{
    long now = (long)time_64(NULL);

    if (ret_now != NULL) {
        *ret_now = now;
    }
    return now;
}

int
counting_step(mbedtls_ssl_context *ssl)
{
    n_steps++;
    n_full_steps += ssl->state == MBEDTLS_SSL_SERVER_CERTIFICATE;
    return real_step(ssl);
}

/* Imitate an mbedTLS that was built without MBEDTLS_SSL_KEEP_PEER_CERTIFICATE. */
const mbedtls_x509_crt *
hiding_peer(const mbedtls_ssl_context *ssl)
{
    return hides_peer ? NULL : real_peer(ssl);
}

/* -- a server and its client ----------------------------------------------- */

static const struct rpcrt_tls mutual_server = {.ca_file = "ca.pem",
                                               .cert_file = "server.pem",
                                               .key_file = "server.key",
                                               .crl_file = "crl.pem"};
static const struct rpcrt_tls camera = {
    .ca_file = "ca.pem", .cert_file = "camera.pem", .key_file = "camera.key"};

static struct rpcrt_server *server;
static struct rpcrt_channel *channel;
static struct rpcrt_call *call;

static void
require(bool holds, const char *problem)
{
    if (!holds) {
        fprintf(stderr, "mutual: failed: %s\n", problem);
        _Exit(1);
    }
}

static void
require_ok(enum rpcrt_code code)
{
    require(code == RPCRT_OK, rpcrt_last_error());
}

static enum rpcrt_code
greet(void *self, struct rpcrt_ctx *ctx, const Bench__EchoRequest *request,
      Bench__EchoReply *reply)
{
    const char *name = rpcrt_ctx_peer_name(ctx);
    char *text =
        rpcrt_ctx_format(ctx, "hello %s", name != NULL ? name : "stranger");

    (void)self;
    (void)request;
    if (text == NULL) {
        return rpcrt_ctx_no_memory(ctx);
    }
    reply->payload = (ProtobufCBinaryData){strlen(text) + 1, (uint8_t *)text};
    return RPCRT_OK;
}

/* Make a call, and return the greeting or the error message. */
static const char *
ask(void)
{
    const Bench__EchoRequest request = BENCH__ECHO_REQUEST__INIT;
    const Bench__EchoReply *reply;

    return echo_worker(call, &request, &reply) == RPCRT_OK
               ? (const char *)reply->payload.data
               : rpcrt_call_message(call);
}

/* Call until the answer contains `text`, because the ends take a while to notice a change. */
static void
await(const char *text)
{
    const int64_t until_s = time_64(NULL) + PATIENCE_S;
    const char *answer;

    while (strstr(answer = ask(), text) == NULL) {
        require(time_64(NULL) < until_s, answer);
        (void)nanosleep(&(struct timespec){.tv_nsec = 10000000}, NULL);
    }
}

static void
connect_to(const struct rpcrt_tls *tls)
{
    const struct rpcrt_channel_options options = {.tls = &camera};

    require_ok(rpcrt_server_listen(server, ADDRESS, tls));
    require_ok(
        rpcrt_channel_new(rpcrt_server_address(server, 0), &options, &channel));
    require_ok(rpcrt_call_new(channel, PATIENCE_S * 1000, &call));
    await("hello");
}

/* Break the client's connection, as a network would. */
static void
disconnect(void)
{
    long port =
        strtol(strrchr(rpcrt_server_address(server, 0), ':') + 1, NULL, 10);

    for (int fd = 0; fd < 1024; fd++) {
        struct sockaddr_in peer = {0};
        socklen_t size = sizeof peer;

        if (getpeername(fd, (struct sockaddr *)&peer, &size) == 0 &&
            peer.sin_family == AF_INET && ntohs(peer.sin_port) == port) {
            (void)shutdown(fd, SHUT_RDWR);
            return;
        }
    }
    require(false, "the client has no connection");
}

static void
resume(void)
{
    n_steps = n_full_steps = 0;
    disconnect();
    await("hello");
    require(n_steps > 0 && n_full_steps == 0, "the session wasn't resumed");
}

/* -- checks ---------------------------------------------------------------- */

/* A handler sees the client's name, after a full handshake and after resumed ones. */
static void
check_name(void)
{
    connect_to(&mutual_server);
    require(strcmp(ask(), "hello camera") == 0, "the client has no name");
    resume();
    resume();
    require(strcmp(ask(), "hello camera") == 0, "resuming loses the name");
}

/* A session ends with the client's certificate, which lasts a day. The session begins shortly
 * before that, so that its own age is no reason. */
static void
check_expiry(void)
{
    skipped_s = (24 * 60 - 30) * 60;
    connect_to(&mutual_server);
    resume();
    skipped_s += 31 * 60;
    disconnect();
    await("expired");
}

/* A reload shuts out a connected client that has been revoked. */
static void
check_revocation(void)
{
    connect_to(&mutual_server);
    require(rename("revoked.pem", "crl.pem") == 0, "revoked.pem is missing");
    require_ok(rpcrt_server_reload_tls(server));
    await("revoked");
}

/* If mbedTLS hides the peer's certificate, only the settings that need it are rejected. */
static void
check_hidden_peer(void)
{
    struct rpcrt_tls tls = {.ca_file = "ca.pem",
                            .cert_file = "server.pem",
                            .key_file = "server.key"};
    const struct rpcrt_tls with_crl = {.ca_file = "ca.pem",
                                       .crl_file = "crl.pem"};
    const struct rpcrt_channel_options options = {.tls = &with_crl};
    struct rpcrt_channel *rejected;

    hides_peer = true;
    require(rpcrt_server_listen(server, ADDRESS, &tls) ==
                    RPCRT_FAILED_PRECONDITION &&
                strstr(rpcrt_last_error(), "ca_file needs") != NULL,
            "a server accepts ca_file");
    tls.ca_file = NULL;
    connect_to(&tls);
    require(rpcrt_channel_new(rpcrt_server_address(server, 0), &options,
                              &rejected) == RPCRT_FAILED_PRECONDITION &&
                strstr(rpcrt_last_error(), "crl_file needs") != NULL,
            "a client accepts crl_file");
}

int
main(int argc, char **argv)
{
    static const struct echo_service service = {.here = greet, .worker = greet};
    const char *check = argc == 2 ? argv[1] : "";

    require_ok(rpcrt_server_new(NULL, &server));
    require_ok(echo_serve(server, &service, NULL));
    if (strcmp(check, "name") == 0) {
        check_name();
    } else if (strcmp(check, "expiry") == 0) {
        check_expiry();
    } else if (strcmp(check, "revocation") == 0) {
        check_revocation();
    } else if (strcmp(check, "hidden-peer") == 0) {
        check_hidden_peer();
    } else {
        require(false, "usage: mutual name|expiry|revocation|hidden-peer");
    }
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    rpcrt_server_free(server);
    return 0;
}
