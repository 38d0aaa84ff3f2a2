/*
 * A server for a board with little memory. See rpcrt/docs/devices.md.
 */
#include "hello.server.h"
#include <rpcrt/rpcrt.h>
#include <stdio.h>

static enum rpcrt_code
greet(void *, struct rpcrt_ctx *ctx, const Hello__GreetRequest *request,
      Hello__GreetReply *reply)
{
    reply->text = rpcrt_ctx_format(ctx, "Hello, %s!", request->name);
    return reply->text != nullptr ? RPCRT_OK : rpcrt_ctx_no_memory(ctx);
}

static enum rpcrt_code
new_small_server(struct rpcrt_server **ret_server)
{
    const struct rpcrt_server_options options = {
        .memory_bytes_max = 8 << 20,
        .arena_size_max = 2 << 20,
        .sessions_max = 16,
        .streams_max = 16,
        .workers_max = 4,
    };

    rpcrt_set_stack_size(256 << 10); /* before any thread starts */
    return rpcrt_server_new(&options, ret_server);
}

int
main(void)
{
    static const struct hello_service service = {.greet = greet};
    struct rpcrt_server *server = nullptr;
    int failed = 1;

    if (new_small_server(&server) != RPCRT_OK ||
        hello_serve(server, &service, nullptr) != RPCRT_OK ||
        rpcrt_server_listen(server, "ipc://hello.socket", nullptr) !=
            RPCRT_OK) {
        fprintf(stderr, "device: %s\n", rpcrt_last_error());
    } else {
        failed = rpcrt_server_run(server);
    }
    rpcrt_server_free(server);
    return failed;
}
