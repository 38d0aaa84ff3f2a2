/*
 * What a connection asks of its protocol. native/client/ implements it for REQ/REP,
 * and http/runtime/connection.c for HTTP. The files of client/ know neither.
 *
 * Every function is set. The caller holds the channel's lock, except for
 * find_transport(), init(), fini() and skip_poll().
 */
#ifndef RPCRT_CLIENT_PROTOCOL_H
#define RPCRT_CLIENT_PROTOCOL_H

#include "core/error.h"

#include <stddef.h>
#include <stdint.h>

struct rpcrt__client_transport;
struct rpcrt__connection;
struct rpcrt_call;

/* A connection's data that is still on the network. */
struct rpcrt__transit {
    uint64_t n_bytes; /* sent and unanswered; a ping queues behind them */
    uint64_t gap_ns;  /* since when a reply has been missing; 0 if none is */
};

struct rpcrt__client_protocol {
    /* The size of its struct, which begins with the connection. */
    size_t connection_size;
    /* A server says which process it is. Otherwise a retry that relies on its
     * idempotency key must stay on its connection, and carry RPCRT_REPLAY_ONLY. */
    bool names_instance;
    /* Its I/O runs on a few threads that all channels share, so those must not wait
     * for its calls. They have `rpcrt__is_shared_thread` set. */
    bool needs_shared_threads;

    /* Implement rpcrt__transport_find(). Sets `*ret_transport` only with OK. */
    enum rpcrt_code (*find_transport)(
        const char *address, struct rpcrt__error *ret_error,
        const struct rpcrt__client_transport **ret_transport);

    /* Set `metadata_size_max` and create the link, without any I/O. `identity` is
     * from the transport's identity_new(), or NULL. */
    enum rpcrt_code (*init)(struct rpcrt__connection *connection,
                            void *identity, struct rpcrt__error *ret_error);
    /* The link has been freed. Must also accept a struct that is still zeroed. */
    void (*fini)(struct rpcrt__connection *connection);
    /* Learn the server's limits, and take a dialed connection from GREETING to UP.
     * It has failed if it is in another state afterwards. May unlock meanwhile. */
    void (*greet)(struct rpcrt__connection *connection);
    /* Send the pending ping, cancellations and calls, as far as possible now. */
    void (*send)(struct rpcrt__connection *connection);

    /* A call has been attached, and is in `sending`. The protocol may hold it back. */
    void (*add)(struct rpcrt__connection *connection, struct rpcrt_call *call);
    /* A call from add() is being detached. */
    void (*remove)(struct rpcrt__connection *connection,
                   struct rpcrt_call *call);
    /* Return the calls that add() holds back to `sending`. */
    void (*recall)(struct rpcrt__connection *connection);
    /* Return what the calls that are held back wait for, for an error message. */
    const char *(*hold_reason)(const struct rpcrt__connection *connection);
    /* A call's single reply is whole, but the call goes on. */
    void (*on_whole_reply)(struct rpcrt__connection *connection,
                           struct rpcrt_call *call);
    /* The server has completed a call, with a single reply of `size` bytes, or 0. */
    void (*on_completed)(struct rpcrt__connection *connection, size_t size);

    /* This thread has claimed the connection (poll.h), but has no need to poll. */
    void (*skip_poll)(const struct rpcrt__connection *connection);
    /* These two return zeros for what the protocol doesn't measure. */
    uint64_t (*round_trip_ns)(const struct rpcrt__connection *connection);
    struct rpcrt__transit (*transit)(
        const struct rpcrt__connection *connection);
};

/* -- the tables of rpcrt/protocols.c --------------------------------------- */

/* The number of protocols. Each has one transport. */
#define RPCRT__TRANSPORTS 2u

/* The first one gets every address whose scheme isn't listed. */
extern const struct rpcrt__client_protocol *const
    rpcrt__client_protocols[RPCRT__TRANSPORTS];

enum rpcrt__scheme_kind {
    RPCRT__SCHEME_PLAIN,
    RPCRT__SCHEME_TLS,
    /* A host name may end in the same text, so it counts only at the start of an
     * address. */
    RPCRT__SCHEME_UNIX
};

struct rpcrt__client_scheme {
    const char *prefix; /* NULL ends the list */
    /* An index into rpcrt__client_protocols. With a pointer, a static server that
     * calls rpcrt_address_uses_tls() would link the whole client. */
    unsigned protocol;
    enum rpcrt__scheme_kind kind;
};

extern const struct rpcrt__client_scheme rpcrt__client_schemes[];

#endif
