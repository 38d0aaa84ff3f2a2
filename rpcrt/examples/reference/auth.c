/* Require a token for everything but health checks. The secret must outlive the
 * server. Clients add rpcrt_auth_client() to their channel. */
#include <rpcrt/auth.h>
#include <string.h>

static enum rpcrt_code
check_token(void *arg, struct rpcrt_ctx *ctx, const char *token, size_t size,
            const void **ret_identity)
{
    const char *secret = arg;
    size_t length = strlen(secret);
    int differs = size != length;

    for (size_t i = 0; i < size && i < length; i++) {
        differs |= token[i] ^ secret[i]; /* in constant time */
    }
    if (differs) {
        return rpcrt_ctx_fail(ctx, RPCRT_UNAUTHENTICATED, "unknown token");
    }
    *ret_identity = "editor"; /* for rpcrt_ctx_identity() */
    return RPCRT_OK;
}

enum rpcrt_code
require_token(struct rpcrt_server *server, char *secret)
{
    static const char *const open[] = {"/grpc.health.v1.Health/", nullptr};
    static struct rpcrt_auth auth = {.fn = check_token, .open = open};
    struct rpcrt_server_interceptor interceptor;

    auth.arg = secret;
    interceptor = rpcrt_auth_server(&auth);
    return rpcrt_server_add_interceptor(server, &interceptor);
}
