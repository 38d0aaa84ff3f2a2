/*
 * Three ways to identify a caller: `warden token`, `warden certificate` and
 * `warden user`. See rpcrt/docs/authentication.md.
 */
#include "hello.server.h"
#include <rpcrt/reflection.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static enum rpcrt_code
welcome(struct rpcrt_ctx *ctx, const char *name, Hello__GreetReply *reply)
{
    reply->text = rpcrt_ctx_format(ctx, "Welcome, %s!", name);
    return reply->text != NULL ? RPCRT_OK : rpcrt_ctx_no_memory(ctx);
}

/* Compares in constant time: a guess does not show how much of it was right. */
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
greet_token(void *self, struct rpcrt_ctx *ctx,
            const Hello__GreetRequest *request, Hello__GreetReply *reply)
{
    (void)self, (void)request;
    return welcome(ctx, rpcrt_ctx_identity(ctx), reply);
}

static bool
serve_tokens(struct rpcrt_server *server, char *secret)
{
    static const struct hello_service service = {.greet = greet_token};
    static const char *const open[] = {"/grpc.reflection.v1.ServerReflection/",
                                       NULL};
    static struct rpcrt_auth auth = {.fn = check_token, .open = open};
    struct rpcrt_server_interceptor interceptor;

    auth.arg = secret;
    interceptor = rpcrt_auth_server(&auth);
    return rpcrt_server_add_interceptor(server, &interceptor) == RPCRT_OK &&
           hello_serve(server, &service, NULL) == RPCRT_OK &&
           rpcrt_server_listen(server, "tcp://127.0.0.1:0", NULL) == RPCRT_OK;
}

static enum rpcrt_code
greet_certificate(void *self, struct rpcrt_ctx *ctx,
                  const Hello__GreetRequest *request, Hello__GreetReply *reply)
{
    const char *name = rpcrt_ctx_peer_name(ctx);

    (void)self, (void)request;
    if (name == NULL || strcmp(name, "billing") != 0) {
        return rpcrt_ctx_fail(ctx, RPCRT_PERMISSION_DENIED, "billing only");
    }
    return welcome(ctx, name, reply);
}

static bool
serve_certificates(struct rpcrt_server *server)
{
    static const struct hello_service service = {.greet = greet_certificate};
    const struct rpcrt_tls tls = {.cert_file = "warden.pem",
                                  .key_file = "warden.key",
                                  .ca_file = "ca.pem"};

    return hello_serve(server, &service, NULL) == RPCRT_OK &&
           rpcrt_server_listen(server, "tls+tcp://127.0.0.1:0", &tls) ==
               RPCRT_OK;
}

static enum rpcrt_code
greet_user(void *self, struct rpcrt_ctx *ctx,
           const Hello__GreetRequest *request, Hello__GreetReply *reply)
{
    struct rpcrt_peer_process peer;

    (void)self, (void)request;
    if (!rpcrt_ctx_peer_process(ctx, &peer) || peer.uid != getuid()) {
        return rpcrt_ctx_fail(ctx, RPCRT_PERMISSION_DENIED, "owner only");
    }
    return welcome(ctx, "owner", reply);
}

static bool
serve_users(struct rpcrt_server *server)
{
    static const struct hello_service service = {.greet = greet_user};

    return hello_serve(server, &service, NULL) == RPCRT_OK &&
           rpcrt_server_listen_ipc(server, "ipc://bearer_token.socket", 0660,
                                   NULL, NULL) == RPCRT_OK;
}

int
main(int argc, char **argv)
{
    const char *way = argc == 2 ? argv[1] : "";
    char *secret = getenv("WARDEN_TOKEN");
    bool tokens = strcmp(way, "token") == 0 && secret != NULL && *secret != 0;
    bool certificates = strcmp(way, "certificate") == 0;
    struct rpcrt_server *server = NULL;
    int failed = 1;

    if (!tokens && !certificates && strcmp(way, "user") != 0) {
        fputs("usage: [WARDEN_TOKEN=TOKEN] warden token|certificate|user\n",
              stderr);
        return 2;
    }
    if (rpcrt_server_new(NULL, &server) != RPCRT_OK ||
        rpcrt_reflection_serve(server) != RPCRT_OK ||
        !(tokens         ? serve_tokens(server, secret)
          : certificates ? serve_certificates(server)
                         : serve_users(server))) {
        fprintf(stderr, "bearer_token: %s\n", rpcrt_last_error());
    } else {
        puts(rpcrt_server_address(server, 0));
        fflush(stdout);
        failed = rpcrt_server_run(server);
    }
    rpcrt_server_free(server);
    return failed;
}
