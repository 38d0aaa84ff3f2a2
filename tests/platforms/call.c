/*
 * Serves at an address, calls itself there, and prints the answer.
 *   call ADDRESS [CALLS]
 */
#include "bench/echo.client.h"
#include "bench/echo.server.h"
#include "google/protobuf/duration.pb-c.h"

#include <rpcrt/rpcrt.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>

#define TIMEOUT_MS 60000u

static enum rpcrt_code
echo(void *self, struct rpcrt_ctx *ctx, const Bench__EchoRequest *request,
     Bench__EchoReply *reply)
{
    (void)self;
    (void)ctx;
    reply->payload = request->payload;
    return RPCRT_OK;
}

/* protobuf's own types have an archive of their own. */
static bool
packs_a_second(void)
{
    Google__Protobuf__Duration second = GOOGLE__PROTOBUF__DURATION__INIT;

    second.seconds = 1;
    return google__protobuf__duration__get_packed_size(&second) == 2;
}

static enum rpcrt_code
make_calls(struct rpcrt_server *server, long n_calls)
{
    static uint8_t text[] = "hello";
    Bench__EchoRequest request = BENCH__ECHO_REQUEST__INIT;
    const Bench__EchoReply *reply;
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;
    enum rpcrt_code code =
        rpcrt_channel_new(rpcrt_server_address(server, 0), NULL, &channel);

    if (code != RPCRT_OK) {
        return code;
    }
    code = rpcrt_call_new(channel, TIMEOUT_MS, &call);
    if (code == RPCRT_OK) {
        request.payload.data = text;
        request.payload.len = sizeof text - 1;
        do {
            code = echo_worker(call, &request, &reply);
        } while (code == RPCRT_OK && --n_calls > 0);
        if (code == RPCRT_OK) {
            printf("%.*s\n", (int)reply->payload.len, reply->payload.data);
        } else {
            fprintf(stderr, "call: %s\n", rpcrt_call_message(call));
        }
        rpcrt_call_free(call);
    }
    rpcrt_channel_free(channel);
    return code;
}

int
main(int argc, char **argv)
{
    static const struct echo_service service = {.here = echo, .worker = echo};
    struct rpcrt_server *server;

    if (argc != 2 && argc != 3) {
        fputs("usage: call ADDRESS [CALLS]\n", stderr);
        return 2;
    }
    if (rpcrt_server_new(NULL, &server) != RPCRT_OK ||
        echo_serve(server, &service, NULL) != RPCRT_OK ||
        rpcrt_server_listen(server, argv[1], NULL) != RPCRT_OK) {
        fprintf(stderr, "call: %s\n", rpcrt_last_error());
        return 1;
    }
    if (make_calls(server, argc == 3 ? strtol(argv[2], NULL, 10) : 1) !=
            RPCRT_OK ||
        !packs_a_second()) {
        return 1;
    }
    rpcrt_server_free(server);
    return 0;
}
