/*
 * Access control: maps a caller's token to a namespace and rights. The server
 * has only the hashes of tokens, from a file with one token per line (see
 * common/tokens.h):
 *
 *   # NAMESPACE, the token's SHA-256 in hexadecimal, optionally "read-only"
 *   # or "operator", and optionally "until=2027-01-31", its last day (UTC)
 *   red  5e884898da28047151d0e56f8dc6292773603d0d6aabbdd62a11ef721d1542d8
 *
 * A namespace may have several tokens.
 */
#ifndef KV_ACCESS_ACCESS_H
#define KV_ACCESS_ACCESS_H

#include "common/tokens.h"
#include "kv/store/model.h"

#include <rpcrt/auth.h>
#include <rpcrt/server.h>

/* The rights of a token. */
struct kvs_access {
    char space[KVS_NAMESPACE_SIZE_MAX + 1];
    bool read_only;
    bool
        is_operator; /* may call the operator services, and use any namespace */
};

/* Load a token file. Returns as common_tokens_load() does. */
enum rpcrt_code kvs_tokens_load(const char *path,
                                struct common_error *ret_error,
                                struct common_tokens **ret_tokens);

/* Look up the rights of a token. Returns false if it is unknown or has expired.
 * All unknown tokens of equal length take the same time. */
bool kvs_tokens_find(struct common_tokens *tokens, struct kvs_slice token,
                     struct kvs_access *ret_access);

/* The namespace that callers get on a server without tokens. */
#define KVS_NAMESPACE_DEFAULT "default"

/* The metadata key with which an operator selects a namespace other than the
 * token's. */
#define KVS_NAMESPACE_METADATA "kv-namespace"

/* Select the namespace of an outgoing call; an empty `space` leaves the token's
 * own. On failure, frees the call and returns the error. */
enum rpcrt_code kvs_call_set_namespace(struct rpcrt_call *call,
                                       struct kvs_slice space);

enum kvs_right { KVS_MAY_READ, KVS_MAY_CHANGE };

struct kvs_auth {
    struct common_tokens *tokens; /* NULL: every caller may do everything */
    struct rpcrt_auth auth; /* the interceptor's state for checking `tokens` */
};

/*
 * Make a server check tokens before any handler runs, except for health and
 * reflection. Clients may call the Kv and Lease services, and operators all
 * services.
 *
 *  auth     initialised here; must outlive the server
 *  tokens   NULL makes every caller an operator
 *  Returns  OK, or the error from installing an interceptor.
 */
enum rpcrt_code kvs_auth_install(struct kvs_auth *auth,
                                 struct common_tokens *tokens,
                                 struct rpcrt_server *server);

/* Return true if error messages for `caller` may name other servers. That holds
 * for operators, for any caller of a server without tokens, and for NULL, which
 * means the server itself. */
bool kvs_may_see_addresses(struct rpcrt_ctx *caller);

/*
 * Check that the caller has `right`, and determine the call's namespace.
 *
 *  ret_space  the namespace's name, valid as long as the call
 *  Returns    OK; or PERMISSION_DENIED or INVALID_ARGUMENT, after setting the
 *             call's error message.
 */
enum rpcrt_code kvs_auth_check(const struct kvs_auth *auth,
                               struct rpcrt_ctx *ctx, enum kvs_right right,
                               struct kvs_slice *ret_space);

#endif
