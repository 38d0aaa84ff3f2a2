/*
 * Accept only the Unix user who runs the server. See rpcrt/docs/authentication.md.
 */
#include "hello.server.h"
#include <rpcrt/reflection.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <unistd.h>

static enum rpcrt_code
greet(void *, struct rpcrt_ctx *ctx, const Hello__GreetRequest *,
      Hello__GreetReply *reply)
{
    struct rpcrt_peer_process peer;

    if (!rpcrt_ctx_peer_process(ctx, &peer) || peer.uid != getuid()) {
        return rpcrt_ctx_fail(ctx, RPCRT_PERMISSION_DENIED, "owner only");
    }
    reply->text = "Welcome, owner!";
    return RPCRT_OK;
}

int
main(void)
{
    static const struct hello_service service = {.greet = greet};
    struct rpcrt_server *server = nullptr;
    int failed = 1;

    if (rpcrt_server_new(nullptr, &server) != RPCRT_OK ||
        rpcrt_reflection_serve(server) != RPCRT_OK ||
        hello_serve(server, &service, nullptr) != RPCRT_OK ||
        rpcrt_server_listen_ipc(server, "ipc://unix_user.socket", 0660, nullptr,
                                nullptr) != RPCRT_OK) {
        fprintf(stderr, "unix_user: %s\n", rpcrt_last_error());
    } else {
        puts(rpcrt_server_address(server, 0));
        fflush(stdout);
        failed = rpcrt_server_run(server);
    }
    rpcrt_server_free(server);
    return failed;
}
