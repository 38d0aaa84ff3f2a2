/*
 * Hosts a daemon's actors on a separate server. The daemon's handlers call them
 * in-process, with a shared token that is kept in the store. Other processes of
 * the same service connect to the --peer-listen address, and authenticate with
 * the actor system's own secret.
 */
#ifndef SERVICES_COMMON_ACTORS_H
#define SERVICES_COMMON_ACTORS_H

#include "common/link.h"
#include "common/store.h"

#include <rpcrt/actor.h>

struct common_actors;

struct common_actors_options {
    const char *name;           /* the actor system's name in the store */
    struct common_store *store; /* holds the shared token */
    const struct common_link
        *kv;            /* How the actors themselves connect to the same store
                           as `store`. */
    const char *listen; /* The address for other processes of the service; NULL
                           if there are none. */
    const struct rpcrt_tls *tls; /* The certificates for listening and
                                    connecting to peers over tls+tcp://. */
    bool allows_plaintext;       /* to other machines, even without
                              --insecure-plaintext */
    uint32_t lease_ms;           /* see rpcrt_actors_options */
    /* Callback that registers the actor types. It gets `arg`. */
    enum rpcrt_code (*host)(void *arg, struct rpcrt_actors *actors);
    /* Callback that may add interceptors to the actors' channel to the store,
     * to count calls. Returns false if out of memory. May be NULL. */
    bool (*watch)(void *arg, struct rpcrt_channel *channel);
    void *arg;
    rpcrt_log_fn *log;
    void *log_arg;
};

/* The actor flags, for a daemon's flag table. `self` points to a struct with
 * the fields `listen`, `tls` and `lease_ms` (a uint64_t). */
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

/* Start hosting this process's share of the actors. Returns OK, or an error
 * such as INVALID_ARGUMENT, FAILED_PRECONDITION, UNAVAILABLE or
 * RESOURCE_EXHAUSTED, with a message in `ret_error`. */
enum rpcrt_code common_actors_start(const struct common_actors_options *options,
                                    struct common_error *ret_error,
                                    struct common_actors **ret_actors);

/* Hand the actors over to the other processes, and free `actors`, which may be
 * NULL. Call this after freeing every call from common_actors_call(), and
 * before closing the store. */
void common_actors_stop(struct common_actors *actors);

/* Return rpcrt_actors_store_replaced(), or false if `actors` is NULL. */
bool common_actors_store_replaced(const struct common_actors *actors);

/* Create a call to the actor named `key`, as a child of `ctx`, which may be
 * NULL. Returns OK, RESOURCE_EXHAUSTED, or INVALID_ARGUMENT if `key` isn't
 * valid as metadata. */
enum rpcrt_code common_actors_call(const struct common_actors *actors,
                                   struct rpcrt_ctx *ctx, const char *key,
                                   uint32_t timeout_ms,
                                   struct rpcrt_call **ret_call);

/* Fail `ctx` with the error of a call to an actor. For UNAVAILABLE, `text` may
 * reveal the store's address, so only the log gets it. Returns `code`. */
enum rpcrt_code common_actors_fail(struct rpcrt_ctx *ctx, enum rpcrt_code code,
                                   const char *text);

#endif
