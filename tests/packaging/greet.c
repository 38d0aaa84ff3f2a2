/*
 * Serves or calls the README's service at any kind of address. A project that
 * fetches rpcrt builds this file: see subproject.sh.
 *   greet serve ADDRESS [CERT KEY]   prints the address, and runs until SIGTERM
 *   greet call ADDRESS [CA]          prints the reply
 */
#include "hello.client.h"
#include "hello.server.h"

#include <rpcrt/reflection.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <string.h>
#ifndef WITHOUT_HTTP
#include <rpcrt/http.h>
#endif

#define TIMEOUT_MS 120000u

static enum rpcrt_code
greet(void *self, struct rpcrt_ctx *ctx, const GreetRequest *request,
      GreetReply *reply)
{
    (void)self;
    reply->text = rpcrt_ctx_format(ctx, "Hello, %s!", request->name);
    return reply->text != NULL ? RPCRT_OK : rpcrt_ctx_no_memory(ctx);
}

static int
fail(const char *message)
{
    fprintf(stderr, "greet: %s\n", message);
    return 1;
}

static int
serve(const char *address, const struct rpcrt_tls *tls)
{
    static const struct hello_service service = {.greet = greet};
    struct rpcrt_server *server;

    if (rpcrt_server_new(NULL, &server) != RPCRT_OK ||
        hello_serve(server, &service, NULL) != RPCRT_OK ||
        rpcrt_reflection_serve(server) != RPCRT_OK ||
#ifndef WITHOUT_HTTP
        rpcrt_http_enable(server, NULL) != RPCRT_OK ||
#endif
        rpcrt_server_listen(server, address, tls) != RPCRT_OK) {
        return fail(rpcrt_last_error());
    }
    puts(rpcrt_server_address(server, 0));
    fflush(stdout);
    return rpcrt_server_run(server);
}

static int
make_call(const char *address, const struct rpcrt_tls *tls)
{
    static char name[] = "Ada";
    const struct rpcrt_channel_options options = {.tls = tls};
    GreetRequest request = GREET_REQUEST__INIT;
    const GreetReply *reply;
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;

    request.name = name;
    if (
#ifndef WITHOUT_HTTP
        rpcrt_http_enable_clients() != RPCRT_OK ||
#endif
        rpcrt_channel_new(address, &options, &channel) != RPCRT_OK ||
        rpcrt_call_new(channel, TIMEOUT_MS, &call) != RPCRT_OK) {
        return fail(rpcrt_last_error());
    }
    if (hello_greet(call, &request, &reply) != RPCRT_OK) {
        return fail(rpcrt_call_message(call));
    }
    puts(reply->text);
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    return 0;
}

int
main(int argc, char **argv)
{
    struct rpcrt_tls tls = {0};

    if ((argc == 3 || argc == 5) && strcmp(argv[1], "serve") == 0) {
        if (argc == 3) {
            return serve(argv[2], NULL);
        }
        tls.cert_file = argv[3];
        tls.key_file = argv[4];
        return serve(argv[2], &tls);
    }
    if ((argc == 3 || argc == 4) && strcmp(argv[1], "call") == 0) {
        tls.ca_file = argv[3];
        return make_call(argv[2], argc == 4 ? &tls : NULL);
    }
    return fail("usage: greet serve ADDRESS [CERT KEY] | call ADDRESS [CA]");
}
