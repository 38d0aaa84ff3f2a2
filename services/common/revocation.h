/*
 * Ends a client's streams when its token is revoked, changed or expired. Also
 * keeps some capacity free for operators.
 */
#ifndef SERVICES_COMMON_REVOCATION_H
#define SERVICES_COMMON_REVOCATION_H

#include <pthread.h>
#include <rpcrt/server.h>

struct common_auth_stream;
struct common_tokens;

/* Capacity reserved for operators: the number of connections beyond the normal
 * limit, and the fraction (1/16) of the limit on calls in flight that other
 * clients' streams must leave free. */
#define COMMON_OPERATOR_SESSIONS 16u
#define COMMON_OPERATOR_CALLS_DIVISOR 16u

/* The list of open streams that were authenticated with a token. It is embedded
 * in struct common_tokens. [locked] in revocation.c means its lock. */
struct common_auth_streams {
    pthread_mutex_t lock;
    struct common_auth_stream *first;
    unsigned n;
};

/* Add an interceptor that tracks the server's authenticated streams. Call this
 * after adding rpcrt_auth_server(). `tokens` must outlive the server. Returns
 * the result of rpcrt_server_add_interceptor(). */
enum rpcrt_code common_revocation_watch(struct common_tokens *tokens,
                                        struct rpcrt_server *server);

/* End with UNAUTHENTICATED each stream whose token no longer grants the same
 * access at `now_s`, in seconds since 1970. Returns the number of streams
 * ended. */
unsigned common_revocation_check(struct common_tokens *tokens, int64_t now_s);

/* Check that a call from a client that isn't an operator doesn't use capacity
 * reserved for operators. Returns OK, or RESOURCE_EXHAUSTED with the message
 * set on `ctx`. */
enum rpcrt_code common_admit_non_operator(struct common_tokens *tokens,
                                          struct rpcrt_ctx *ctx);

/* Register `fn` to be called when the stream's token is revoked, or at once if
 * it already was. This is for handlers that return RPCRT_LATER. `fn` may run on
 * any thread, and must not finish the call, which would need a lock that is
 * held. Does nothing for a call without a token. */
void common_on_revoked(struct rpcrt_ctx *ctx, void (*fn)(void *arg), void *arg);

#endif
