/*
 * A daemon's connection to another server: the channel, its token and its
 * certificates.
 */
#ifndef SERVICES_COMMON_PEER_H
#define SERVICES_COMMON_PEER_H

#include "common/error.h"
#include "common/reloadables.h"

#include <pthread.h>

#include <rpcrt/call.h>
#include <rpcrt/channel.h>

/* -- credentials ----------------------------------------------------------- */

struct common_credentials;

/* A long-lived call that is cancelled when the token changes. Its user owns
 * this struct, and initialises it to zero. */
struct common_stream {
    struct rpcrt_call *call;
    bool renewed; /* cancelled because the token changed */
    struct common_stream *next;
    struct common_stream **link;
};

/* Register `call` to be cancelled when the token changes. Call this before
 * opening the stream. */
void common_stream_begin(struct common_credentials *credentials,
                         struct common_stream *stream, struct rpcrt_call *call);
/* Unregister the stream, before its call is freed. Returns true if the call was
 * cancelled because the token changed. */
bool common_stream_end(struct common_credentials *credentials,
                       struct common_stream *stream);

/* The health service name that a kv server reports as NOT_SERVING while other
 * servers of its store would serve clients better. */
#define COMMON_FITNESS "fitness"

/* Channel options for a store with several addresses. Calls avoid a server that
 * is unfit, and the short keepalive soon gives up on one that is silent. */
#define COMMON_STORE_CHANNEL                                                   \
    .keepalive_ms = 1000, .keepalive_timeout_ms = 2000,                        \
    .service_config =                                                          \
        "{\"healthCheckConfig\":{\"serviceName\":\"" COMMON_FITNESS "\"}}"

struct common_peer {
    struct rpcrt_channel *channel; /* adds the token to every call */
    struct common_credentials *credentials;
};

/*
 * Read the token and create the channel, which connects on first use.
 *
 *  tls         used if rpcrt_address_uses_tls(); may be NULL. If it names no
 *              file, it is ignored, but is an error for tls+tcp://.
 *  token_file  a file whose first line is the token, or NULL; copied
 *  options     channel options without `tls`; NULL for the defaults
 *
 * Returns OK, or an error such as INVALID_ARGUMENT, FAILED_PRECONDITION or
 * RESOURCE_EXHAUSTED, with a message in `ret_error`.
 */
enum rpcrt_code common_peer_open(const char *address,
                                 const struct rpcrt_tls *tls,
                                 const char *token_file,
                                 const struct rpcrt_channel_options *options,
                                 struct common_error *ret_error,
                                 struct common_peer *ret_peer);

/* Like common_peer_open(), but `options->plaintext_here` alone decides whether
 * plain text is refused, for a link with its own flag. `options` is required. */
enum rpcrt_code common_peer_open_as_given(
    const char *address, const struct rpcrt_tls *tls, const char *token_file,
    const struct rpcrt_channel_options *options, struct common_error *ret_error,
    struct common_peer *ret_peer);

/* Free the channel and the credentials. Does nothing if `peer` is all zero. */
void common_peer_close(struct common_peer *peer);

/* Create a call on the peer's channel. Returns RESOURCE_EXHAUSTED if out of
 * memory. */
enum rpcrt_code common_peer_call(const struct common_peer *peer,
                                 uint32_t timeout_ms,
                                 struct rpcrt_call **ret_call);

/* A pool of idle calls. Each keeps its metadata and the memory of its last
 * reply. */
struct common_call_pool {
    pthread_mutex_t lock; /* the pool's owner initialises and destroys it */
    struct rpcrt_call *idle[64];
    unsigned n_idle;
};

/* Take an idle call from the pool, or create one with `timeout_ms`. Returns
 * NULL if out of memory. */
struct rpcrt_call *common_call_pool_get(struct common_call_pool *pool,
                                        const struct common_peer *peer,
                                        uint32_t timeout_ms);

/* Return a finished call to the pool, or free it if the pool is full. */
void common_call_pool_put(struct common_call_pool *pool,
                          struct rpcrt_call *call);

/* Free all idle calls. Call this before closing the peer. */
void common_call_pool_free(struct common_call_pool *pool);

#endif
