/*
 * Accept only the client whose certificate has the name "billing".
 * See rpcrt/docs/tls.md.
 */
#include "hello.server.h"
#include <rpcrt/reflection.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <string.h>

static enum rpcrt_code
greet(void *, struct rpcrt_ctx *ctx, const Hello__GreetRequest *,
      Hello__GreetReply *reply)
{
    const char *name = rpcrt_ctx_peer_name(ctx);

    if (name == nullptr || strcmp(name, "billing") != 0) {
        return rpcrt_ctx_fail(ctx, RPCRT_PERMISSION_DENIED, "billing only");
    }
    reply->text = rpcrt_ctx_format(ctx, "Welcome, %s!", name);
    return reply->text != nullptr ? RPCRT_OK : rpcrt_ctx_no_memory(ctx);
}

static enum rpcrt_code
listen_tls(struct rpcrt_server *server)
{
    const struct rpcrt_tls tls = {.cert_file = "greeter.pem",
                                  .key_file = "greeter.key",
                                  .ca_file = "ca.pem"};

    return rpcrt_server_listen(server, "tls+tcp://127.0.0.1:0", &tls);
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
        listen_tls(server) != RPCRT_OK) {
        fprintf(stderr, "mutual_tls: %s\n", rpcrt_last_error());
    } else {
        puts(rpcrt_server_address(server, 0));
        fflush(stdout);
        failed = rpcrt_server_run(server);
    }
    rpcrt_server_free(server);
    return failed;
}
