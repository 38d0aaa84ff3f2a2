/*
 * Serve gRPC, Connect and JSON on one HTTP port. See rpcrt/docs/http.md.
 */
#include "hello.server.h"
#include <rpcrt/http.h>
#include <rpcrt/reflection.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>

static enum rpcrt_code
greet(void *, struct rpcrt_ctx *ctx, const Hello__GreetRequest *request,
      Hello__GreetReply *reply)
{
    reply->text = rpcrt_ctx_format(ctx, "Hello, %s!", request->name);
    return reply->text != nullptr ? RPCRT_OK : rpcrt_ctx_no_memory(ctx);
}

int
main(void)
{
    static const struct hello_service service = {.greet = greet};
    struct rpcrt_server *server;

    if (rpcrt_server_new(nullptr, &server) != RPCRT_OK ||
        hello_serve(server, &service, nullptr) != RPCRT_OK ||
        rpcrt_reflection_serve(server) != RPCRT_OK || /* for rpcctl */
        rpcrt_http_enable(server, nullptr) != RPCRT_OK ||
        rpcrt_server_listen(server, "http://127.0.0.1:0", nullptr) !=
            RPCRT_OK) {
        fprintf(stderr, "http: %s\n", rpcrt_last_error());
        return 1;
    }
    puts(rpcrt_server_address(server, 0));
    fflush(stdout);
    return rpcrt_server_run(server);
}
