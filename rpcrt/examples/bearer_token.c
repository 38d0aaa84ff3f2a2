/*
 * Accept only callers who send the token in $TOKEN. See rpcrt/docs/authentication.md.
 */
#include "hello.server.h"
#include <rpcrt/reflection.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Compare in constant time: a guess does not show how much of it was right. */
static bool
is_secret(const char *secret, const char *token, size_t size)
{
    volatile unsigned char differs = 0;

    if (size != strlen(secret)) {
        return false;
    }
    for (size_t i = 0; i < size; i++) {
        differs |= (unsigned char)(secret[i] ^ token[i]);
    }
    return differs == 0;
}

static enum rpcrt_code
check_token(void *secret, struct rpcrt_ctx *ctx, const char *token, size_t size,
            const void **ret_identity)
{
    if (!is_secret(secret, token, size)) {
        return rpcrt_ctx_fail(ctx, RPCRT_UNAUTHENTICATED, "unknown token");
    }
    *ret_identity = "Ada"; /* or your own struct user */
    return RPCRT_OK;
}

static enum rpcrt_code
require_token(struct rpcrt_server *server, char *secret)
{
    static const char *const open[] = {"/grpc.reflection.v1.ServerReflection/",
                                       nullptr};
    static struct rpcrt_auth auth = {.fn = check_token, .open = open};
    struct rpcrt_server_interceptor interceptor;

    auth.arg = secret;
    interceptor = rpcrt_auth_server(&auth);
    return rpcrt_server_add_interceptor(server, &interceptor);
}

static enum rpcrt_code
greet(void *, struct rpcrt_ctx *ctx, const Hello__GreetRequest *,
      Hello__GreetReply *reply)
{
    const char *name = rpcrt_ctx_identity(ctx);

    reply->text = rpcrt_ctx_format(ctx, "Welcome, %s!", name);
    return reply->text != nullptr ? RPCRT_OK : rpcrt_ctx_no_memory(ctx);
}

int
main(void)
{
    static const struct hello_service service = {.greet = greet};
    char *secret = getenv("TOKEN");
    struct rpcrt_server *server = nullptr;
    int failed = 1;

    if (secret == nullptr || secret[0] == '\0') {
        fputs("usage: TOKEN=SECRET bearer_token\n", stderr);
        return 2;
    }
    if (rpcrt_server_new(nullptr, &server) != RPCRT_OK ||
        rpcrt_reflection_serve(server) != RPCRT_OK ||
        hello_serve(server, &service, nullptr) != RPCRT_OK ||
        require_token(server, secret) != RPCRT_OK ||
        rpcrt_server_listen(server, "tcp://127.0.0.1:0", nullptr) != RPCRT_OK) {
        fprintf(stderr, "bearer_token: %s\n", rpcrt_last_error());
    } else {
        puts(rpcrt_server_address(server, 0));
        fflush(stdout);
        failed = rpcrt_server_run(server);
    }
    rpcrt_server_free(server);
    return failed;
}
