/*
 * The actors of a daemon, on a server of their own: its handlers reach them inside of
 * the process, and other processes of the same service at an address for that. Their
 * callers show a token that is in the store.
 */
#ifndef SERVICES_COMMON_ACTORS_H
#define SERVICES_COMMON_ACTORS_H

#include "common/link.h"
#include "common/store.h"

#include <rpcrt/actor.h>

struct common_actors;

struct common_actors_options {
    const char *name;           /* of the system, in the store */
    struct common_store *store; /* has the token */
    const struct common_link
        *kv;            /* the same store, for the actors themselves */
    const char *listen; /* for the other processes; NULL: there are none */
    const struct rpcrt_tls *tls; /* for tls+tcp:// there, of all of them */
    uint32_t lease_ms;           /* see rpcrt_actors_options */
    /* Add types to the system. */
    enum rpcrt_code (*host)(void *arg, struct rpcrt_actors *actors);
    /* Told of the channel to the store, to count its calls; may be NULL. */
    bool (*watch)(void *arg, struct rpcrt_channel *channel);
    void *arg;
    rpcrt_log_fn *log;
    void *log_arg;
};

/* Flags for the table of a daemon; `self` has listen, tls and lease_ms, which is an
 * uint64_t. */
#define COMMON_ACTORS_FLAGS(self)                                              \
    COMMON_TEXT_FLAG(                                                          \
        "peer-listen", "ADDRESS",                                              \
        "With actors: listen here for the other processes of this\n"           \
        "service (tcp://127.0.0.1:0).",                                        \
        &(self)->listen),                                                      \
        COMMON_PEER_TLS_FLAGS(&(self)->tls),                                   \
        COMMON_NUMBER_FLAG(                                                    \
            "peer-lease-ms",                                                   \
            "Take over the actors of a process that has been silent for N\n"   \
            "ms (10000).",                                                     \
            &(self)->lease_ms, 500, 3600000)

#define COMMON_PEER_TLS_FLAGS(tls)                                             \
    COMMON_TEXT_FLAG(                                                          \
        "peer-tls-ca", "FILE",                                                 \
        "With tls+tcp:// for --peer-listen: verify peers with these\n"         \
        "CA certificates (PEM).",                                              \
        &(tls)->ca_file),                                                      \
        COMMON_TEXT_FLAG("peer-tls-cert", "FILE",                              \
                         "Present this certificate to peers (PEM).",           \
                         &(tls)->cert_file),                                   \
        COMMON_TEXT_FLAG("peer-tls-key", "FILE",                               \
                         "Use this private key for that certificate (PEM).",   \
                         &(tls)->key_file),                                    \
        COMMON_TEXT_FLAG("peer-tls-crl", "FILE",                               \
                         "Reject the peers in this revocation list (PEM).",    \
                         &(tls)->crl_file)

/* Take a share of the actors. OK; INVALID_ARGUMENT, FAILED_PRECONDITION, UNAVAILABLE or
 * RESOURCE_EXHAUSTED, with a text. */
RPCRT_MUST_CHECK enum rpcrt_code
common_actors_start(const struct common_actors_options *options,
                    struct common_error *ret_error,
                    struct common_actors **ret_actors);

/* Hand them over to the other processes. After the last common_actors_call() was freed;
 * before the store is closed. NULL does nothing. */
void common_actors_stop(struct common_actors *actors);

/* A call to an actor, as part of the one that is served (ctx may be NULL).
 * RESOURCE_EXHAUSTED without memory. */
RPCRT_MUST_CHECK enum rpcrt_code
common_actors_call(const struct common_actors *actors, struct rpcrt_ctx *ctx,
                   const char *key, uint32_t timeout_ms,
                   struct rpcrt_call **ret_call);

/* Hand the failure of such a call to the caller of ctx. Where the store is that does not
 * answer the log alone is told. Returns the code. */
enum rpcrt_code common_actors_fail(struct rpcrt_ctx *ctx, enum rpcrt_code code,
                                   const char *text);

#endif
