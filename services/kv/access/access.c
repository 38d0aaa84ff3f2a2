#include "kv/access/access.h"
#include "common/revocation.h"
#include "common/ids.h"
#include "common/client_limits.h"

#include <stdio.h>

/* -- the token file -------------------------------------------------------- */

static const char *
line_read(const struct common_token_line *line, void *ret_access)
{
    struct kvs_access *access = ret_access;

    if (line->n_words != 1 ||
        !kvs_namespace_name_ok(kvs_slice_text(line->words[0]))) {
        return "a namespace has 1 to 63 letters, digits, '-', '_' or '.'";
    }
    if (line->n_options == 1) {
        access->read_only = strcmp(line->options[0], "read-only") == 0;
        access->is_operator = strcmp(line->options[0], "operator") == 0;
    }
    if (line->n_options > 1 ||
        (line->n_options == 1 && !access->read_only && !access->is_operator)) {
        return "after the digits, expected only 'read-only' or 'operator', and "
               "'until=YYYY-MM-DD'";
    }
    (void)snprintf(access->space, sizeof(access->space), "%s", line->words[0]);
    return NULL;
}

enum rpcrt_code
kvs_tokens_load(const char *path, struct common_error *ret_error,
                struct common_tokens **ret_tokens)
{
    return common_tokens_load(path, line_read, sizeof(struct kvs_access),
                              ret_error, ret_tokens);
}

bool
kvs_tokens_find(struct common_tokens *tokens, struct kvs_slice token,
                struct kvs_access *ret_access)
{
    return common_tokens_find(tokens, (const char *)token.data, token.size,
                              common_now_ms() / 1000,
                              ret_access) == COMMON_TOKEN_KNOWN;
}

/* -- calls ----------------------------------------------------------------- */

enum rpcrt_code
kvs_call_set_namespace(struct rpcrt_call *call, struct kvs_slice space)
{
    enum rpcrt_code code =
        space.size == 0 ? RPCRT_OK
                        : rpcrt_call_set_metadata(call, KVS_NAMESPACE_METADATA,
                                                  space.data, space.size);

    if (code != RPCRT_OK) {
        rpcrt_call_free(call);
    }
    return code;
}

/* Return true if `method` belongs to the Kv or Lease service. The other
 * services that need a token are for operators. */
static bool
is_for_clients(const char *method)
{
    static const char kv[] = "/kv.v1.Kv/";
    static const char lease[] = "/kv.v1.Lease/";

    return strncmp(method, kv, sizeof(kv) - 1) == 0 ||
           strncmp(method, lease, sizeof(lease) - 1) == 0;
}

static enum rpcrt_code
token_check(void *arg, struct rpcrt_ctx *ctx, const char *token, size_t size,
            const void **ret_access)
{
    const struct kvs_auth *auth = arg;
    const struct kvs_slice slice = {(const uint8_t *)token, size};
    struct kvs_access access;
    enum rpcrt_code code;

    if (!kvs_tokens_find(auth->tokens, slice, &access)) {
        return rpcrt_ctx_fail(ctx, RPCRT_UNAUTHENTICATED,
                              "the token is unknown or has expired");
    }
    code = access.is_operator ? RPCRT_OK
           : is_for_clients(rpcrt_ctx_method(ctx))
               ? common_admit_non_operator(auth->tokens, ctx)
               : rpcrt_ctx_fail(ctx, RPCRT_PERMISSION_DENIED,
                                "this needs an operator's token");
    if (code != RPCRT_OK) {
        return code;
    }
    *ret_access = rpcrt_ctx_copy(ctx, &access, sizeof(access));
    return *ret_access == NULL ? rpcrt_ctx_no_memory(ctx) : RPCRT_OK;
}

enum rpcrt_code
kvs_auth_install(struct kvs_auth *auth, struct common_tokens *tokens,
                 struct rpcrt_server *server)
{
    struct rpcrt_server_interceptor interceptor =
        rpcrt_auth_server(&auth->auth);
    enum rpcrt_code code;

    *auth = (struct kvs_auth){
        .tokens = tokens,
        .auth = {.fn = token_check, .arg = auth, .open = common_open_methods}};
    if (tokens == NULL) {
        return RPCRT_OK;
    }
    code = rpcrt_server_add_interceptor(server, &interceptor);
    if (code == RPCRT_OK) {
        code = common_limit_anonymous_streams(server);
    }
    return code == RPCRT_OK ? common_revocation_watch(tokens, server) : code;
}

/* Choose the call's namespace: the token's, or one that an operator names in
 * metadata. Returns as kvs_auth_check() does. */
static enum rpcrt_code
space_choose(struct rpcrt_ctx *ctx, const struct kvs_access *access,
             struct kvs_slice *ret_space)
{
    size_t size = 0;
    const char *name = rpcrt_ctx_metadata(ctx, KVS_NAMESPACE_METADATA, &size);
    struct kvs_slice space = {(const uint8_t *)name, size};

    *ret_space = kvs_slice_text(access->space);
    if (name == NULL || kvs_slice_equal(space, *ret_space)) {
        return RPCRT_OK;
    }
    if (!access->is_operator) {
        return rpcrt_ctx_fail(ctx, RPCRT_PERMISSION_DENIED,
                              "only an operator's token may name another "
                              "namespace");
    }
    if (!kvs_namespace_name_ok(space)) {
        return rpcrt_ctx_fail(ctx, RPCRT_INVALID_ARGUMENT,
                              "%s is not a valid name for a namespace",
                              KVS_NAMESPACE_METADATA);
    }
    *ret_space = space;
    return RPCRT_OK;
}

bool
kvs_may_see_addresses(struct rpcrt_ctx *caller)
{
    const struct kvs_access *access =
        caller == NULL ? NULL : rpcrt_ctx_identity(caller);

    return access == NULL || access->is_operator;
}

enum rpcrt_code
kvs_auth_check(const struct kvs_auth *auth, struct rpcrt_ctx *ctx,
               enum kvs_right right, struct kvs_slice *ret_space)
{
    static const struct kvs_access unrestricted = {
        .space = KVS_NAMESPACE_DEFAULT, .is_operator = true};
    const struct kvs_access *access =
        auth->tokens == NULL ? &unrestricted : rpcrt_ctx_identity(ctx);

    if (right == KVS_MAY_CHANGE && access->read_only) {
        return rpcrt_ctx_fail(ctx, RPCRT_PERMISSION_DENIED,
                              "the token may only read");
    }
    return space_choose(ctx, access, ret_space);
}
