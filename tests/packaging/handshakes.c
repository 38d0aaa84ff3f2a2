/*
 * Makes TLS handshakes and calls on several threads at once, as client and as server. All threads
 * share the server, and each reloads its certificates at the end. Prints each failure.
 *   handshakes CA_FILE CERT_FILE KEY_FILE
 */
#include "bench/echo.client.h"
#include "bench/echo.server.h"

#include <pthread.h>
#include <rpcrt/rpcrt.h>
#include <stdatomic.h>
#include <stdio.h>

#define THREADS 8u
#define CONNECTIONS 3u /* per thread */
#define CALLS 20u      /* per connection */
#define TIMEOUT_MS 60000u

static struct rpcrt_tls tls;
static struct rpcrt_server *server;
static atomic_uint n_failures;

static void
fail(const char *why)
{
    fprintf(stderr, "handshakes: %s\n", why);
    atomic_fetch_add(&n_failures, 1);
}

static enum rpcrt_code
echo(void *self, struct rpcrt_ctx *ctx, const Bench__EchoRequest *request,
     Bench__EchoReply *reply)
{
    (void)self;
    (void)ctx;
    reply->payload = request->payload;
    return RPCRT_OK;
}

static void
make_calls(struct rpcrt_channel *channel)
{
    static uint8_t payload[4096];
    Bench__EchoRequest request = BENCH__ECHO_REQUEST__INIT;
    const Bench__EchoReply *reply;
    struct rpcrt_call *call;

    if (rpcrt_call_new(channel, TIMEOUT_MS, &call) != RPCRT_OK) {
        fail(rpcrt_last_error());
        return;
    }
    request.payload = (ProtobufCBinaryData){sizeof payload, payload};
    for (unsigned i = 0; i < CALLS; i++) {
        if (echo_here(call, &request, &reply) != RPCRT_OK) {
            fail(rpcrt_call_message(call));
            break;
        }
    }
    rpcrt_call_free(call);
}

static void *
connect_repeatedly(void *arg)
{
    const struct rpcrt_channel_options options = {.tls = &tls};

    for (unsigned i = 0; i < CONNECTIONS; i++) {
        struct rpcrt_channel *channel;

        if (rpcrt_channel_new(rpcrt_server_address(server, 0), &options,
                              &channel) != RPCRT_OK) {
            fail(rpcrt_last_error());
            continue;
        }
        make_calls(channel);
        rpcrt_channel_free(channel);
    }
    if (rpcrt_server_reload_tls(server) != RPCRT_OK) {
        fail(rpcrt_last_error());
    }
    return arg;
}

int
main(int argc, char **argv)
{
    static const struct echo_service service = {.here = echo, .worker = echo};
    pthread_t threads[THREADS];

    if (argc != 4) {
        fputs("usage: handshakes CA_FILE CERT_FILE KEY_FILE\n", stderr);
        return 2;
    }
    tls = (struct rpcrt_tls){
        .ca_file = argv[1], .cert_file = argv[2], .key_file = argv[3]};
    if (rpcrt_server_new(NULL, &server) != RPCRT_OK ||
        echo_serve(server, &service, NULL) != RPCRT_OK ||
        rpcrt_server_listen(server, "tls+tcp://127.0.0.1:0", &tls) !=
            RPCRT_OK) {
        fail(rpcrt_last_error());
        return 1;
    }
    for (unsigned i = 0; i < THREADS; i++) {
        if (pthread_create(&threads[i], NULL, connect_repeatedly, NULL) != 0) {
            fail("can't start a thread");
            return 1;
        }
    }
    for (unsigned i = 0; i < THREADS; i++) {
        (void)pthread_join(threads[i], NULL);
    }
    rpcrt_server_free(server);
    printf("handshakes: %u failures in %u connections\n",
           atomic_load(&n_failures), THREADS * CONNECTIONS);
    return atomic_load(&n_failures) != 0;
}
