/*
 * A server with a certificate and a client that trusts it, in one program. See
 * rpcrt/docs/tls.md.
 */
#include "hello.client.h"
#include "hello.server.h"
#include <rpcrt/rpcrt.h>
#include <stdio.h>

static enum rpcrt_code
greet(void *, struct rpcrt_ctx *ctx, const Hello__GreetRequest *request,
      Hello__GreetReply *reply)
{
    reply->text =
        rpcrt_ctx_format(ctx, "%s, this is for you alone", request->name);
    return reply->text != nullptr ? RPCRT_OK : rpcrt_ctx_no_memory(ctx);
}

static enum rpcrt_code
listen_tls(struct rpcrt_server *server)
{
    const struct rpcrt_tls tls = {.cert_file = "own.pem",
                                  .key_file = "own.key"};

    return rpcrt_server_listen(server, "tls+tcp://127.0.0.1:0", &tls);
}

static enum rpcrt_code
open_channel(const char *address, struct rpcrt_channel **ret_channel)
{
    const struct rpcrt_tls tls = {.ca_file = "own.pem"};
    const struct rpcrt_channel_options options = {.tls = &tls};

    return rpcrt_channel_new(address, &options, ret_channel);
}

int
main(void)
{
    static const struct hello_service service = {.greet = greet};
    Hello__GreetRequest request = HELLO__GREET_REQUEST__INIT;
    const Hello__GreetReply *reply;
    struct rpcrt_server *server = nullptr;
    struct rpcrt_channel *channel = nullptr;
    struct rpcrt_call *call = nullptr;
    int failed = 1;

    request.name = "Ada";
    if (rpcrt_server_new(nullptr, &server) != RPCRT_OK ||
        hello_serve(server, &service, nullptr) != RPCRT_OK ||
        listen_tls(server) != RPCRT_OK ||
        open_channel(rpcrt_server_address(server, 0), &channel) != RPCRT_OK ||
        rpcrt_call_new(channel, 5000, &call) != RPCRT_OK) {
        fprintf(stderr, "tls: %s\n", rpcrt_last_error());
    } else if (hello_greet(call, &request, &reply) != RPCRT_OK) {
        fprintf(stderr, "tls: %s\n", rpcrt_call_message(call));
    } else {
        failed = puts(reply->text) < 0;
    }
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    rpcrt_server_free(server);
    return failed;
}
