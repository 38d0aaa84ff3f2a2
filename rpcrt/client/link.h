/*
 * The interface between a channel and its transports. A link is one connection.
 * It never resends or redials, so once it is down it stays down.
 *
 * Callbacks run on the library's few threads. They must not block, and may run
 * concurrently, even for one peer. Except where noted, a link's function never
 * runs a callback on the caller's stack, so it may be called under a lock that
 * the callback takes.
 */
#ifndef RPCRT_CLIENT_LINK_H
#define RPCRT_CLIENT_LINK_H

#include "core/error.h"
#include "net/dial.h"
#include "tls/identity.h"
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

/* The channel's services for a transport. The `arg` of a client link points to
 * this struct. */
struct rpcrt__channel_end {
    /* Report the server's ping policy. If `free` is true, it accepts pings at
     * any time, as rpcrt's servers do. If false, it has complained of too
     * many. */
    void (*on_pings)(struct rpcrt__channel_end *end, bool free);
    /* The function that opens TCP connections; see dial.h. */
    enum rpcrt_code (*dial)(const char *host, const char *port, int stop,
                            const struct rpcrt__dial_options *options,
                            struct rpcrt__error *ret_why, int *ret_fd);
    struct rpcrt__dial_options dial_options;
    /* The channel's options, with their defaults filled in. */
    uint32_t keepalive_ms;
    uint32_t keepalive_timeout_ms;
    uint32_t connect_timeout_ms;
    /* The program has supplied a Unix socket, and may have no other. So it isn't
     * closed merely because time has passed. */
    atomic_bool is_supplied_unix;
};

/* The functions that every transport has. Only the protocol (protocol.h) creates a
 * link, and sends on it. The functions correspond to the rpcrt__tls_identity and
 * rpcrt__client_link functions. An `identity` is a result of identity_new(). */
struct rpcrt__client_transport {
    enum rpcrt_code (*check)(const char *address, bool tls,
                             struct rpcrt__error *ret_error);
    /* A stricter check, for a channel that has only one address. May be NULL. */
    enum rpcrt_code (*check_host)(const char *address,
                                  struct rpcrt__error *ret_error);
    enum rpcrt_code (*identity_new)(const struct rpcrt_tls *tls,
                                    struct rpcrt__error *ret_error,
                                    void **ret_identity);
    void (*identity_free)(void *identity);
    /* Create the `fresh` identity for identity_renew(). If NULL, identity_new()
     * is used. */
    enum rpcrt_code (*identity_reread)(void *identity,
                                       const struct rpcrt_tls *tls,
                                       struct rpcrt__error *ret_error,
                                       void **ret_fresh);
    void (*identity_renew)(void *identity, void *fresh);
    enum rpcrt_code (*dial)(void *link, struct rpcrt__error *ret_error);
    /* Return true if a call with this metadata key must fail. May be NULL. */
    bool (*refuses_key)(const char *key);
    /* Do the link's I/O on the calling thread until something arrives, which
     * saves a thread switch. Callbacks run on this thread. Returns false if the
     * link's own threads have taken over. wake() or disconnect() interrupts it,
     * from any thread. */
    bool (*poll)(void *link);
    void (*wake)(void *link);
    void (*disconnect)(void *link);
    uint64_t (*moved)(void *link);
    bool (*is_revoked)(void *link);
    void (*free)(void *link);
};

#endif
