/*
 * The interface between a server and its transports. A link has all of one
 * transport's listeners and connections.
 *
 * Callbacks run on the library's few threads. They must not block, and may run
 * concurrently, even for one peer. Except where noted, a link's function never
 * runs a callback on the caller's stack, so it may be called under a lock that
 * the callback takes.
 */
#ifndef RPCRT_SERVER_LINK_H
#define RPCRT_SERVER_LINK_H

#include "core/error.h"
#include "net/patience.h"
#include "tls/identity.h"
#include "tls/peer.h"
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

struct rpcrt__handshakes;
struct rpcrt_method;

struct rpcrt__server_link_events {
    /* Report a new connection. `peer` is its number, which is above 0 and never
     * reused; added transports set the highest bit. Return false to reject the
     * connection. Its messages may arrive before this returns. */
    bool (*on_peer)(void *arg, uint64_t peer,
                    const struct rpcrt__peer_info *info);
    /* Report that a connection has closed. One of its messages may still be
     * delivered afterwards. */
    void (*on_peer_gone)(void *arg, uint64_t peer);
    /* Log a warning, such as a failed accept, or a failed TLS handshake with
     * its reason and peer. The cause of a failed handshake is HANDSHAKE or
     * PEER_LEFT. This may run inside open(), listen() or reply(). */
    void (*on_warning)(void *arg, const char *line,
                       enum rpcrt__error_cause cause);
    /* Report a connection that was closed at once. `why` names the exhausted
     * resource. */
    void (*on_rejected)(void *arg, const char *peer, const char *why);
    /* Report that there is no file descriptor for a new connection. Return true
     * if another connection is being closed to free one. */
    bool (*on_out_of_fds)(void *arg);
};

struct rpcrt__server_link_options {
    unsigned sessions_max; /* including spare and rejected ones */
    /* The queue for TLS handshakes, which must outlive the link. */
    struct rpcrt__handshakes *handshakes;
    size_t request_size_max;
    uint32_t stream_window; /* each stream's initial window, in bytes */
    /* The server's options, with their defaults filled in. */
    uint32_t keepalive_ms;
    uint32_t keepalive_timeout_ms;
    size_t memory_bytes_max; /* unless it is 0, keep buffers small */
};

struct rpcrt__socket_access;

struct rpcrt__listen_options {
    const char *address;
    void *identity; /* TLS certificates, or NULL; must outlive the link */
    /* The permissions for a socket file, or NULL to leave its mode to the
     * umask. No client can connect before the file has them. */
    const struct rpcrt__socket_access *access;
    /* A numeric host to bind, with `port`, instead of those in `address`. May
     * be NULL. */
    const char *host;
    unsigned port;
    bool v6_only; /* "[::]" leaves IPv4 to another listener */
    struct rpcrt__patience patience; /* for adopt:// */
    /* The server's listener, if is_admin() is true of its address; else NULL. */
    const struct rpcrt__listener *admin_listener;
    /* The server's count of connections that have no session yet, and that a drain
     * waits for. The link keeps it up to date. */
    atomic_uint *n_arriving;
};

struct rpcrt__listening {
    char address[RPCRT_ADDRESS_SIZE]; /* the address to dial, with the actual
                                        port */
    void *handle; /* identifies the listener; valid as long as the link */
    bool ipv6;
};

/* A call that is rejected before it opens. */
struct rpcrt__refusal {
    const struct rpcrt_method *method; /* NULL if it is unknown */
    const char *peer;
    const struct rpcrt__error *why;
    const char *call_id; /* the client's two headers, or NULL */
    const char *traceparent;
};

/* The error of a request that the protocol's drop_held() rejects. */
#define RPCRT__TOO_MUCH_UNFINISHED                                             \
    "unfinished requests hold more than the server keeps for them "            \
    "(session_bytes_max, server_calls_max, memory_bytes_max)"

/* -- transport tables ------------------------------------------------------ */

/* The table through which a server uses a transport: its addresses, TLS
 * identities, listeners and connections. Calls go through protocol.h, which also
 * opens the link. Every function must be set. */
struct rpcrt__server_transport {
    /* Prefixes such as "http://", NULL-terminated. A server's built-in transport
     * gets all addresses that no other claims. */
    const char *const *schemes;
    /* Check an address, without I/O. `tls` means that certificates were given. */
    enum rpcrt_code (*check)(const char *address, bool tls,
                             struct rpcrt__error *ret_error);

    /* These correspond to the functions of tls/identity.h. */
    enum rpcrt_code (*identity_new)(const struct rpcrt_tls *tls,
                                    struct rpcrt__error *ret_error,
                                    void **ret_identity);
    void (*identity_free)(void *identity);
    /* Create the `fresh` identity for identity_renew(). */
    enum rpcrt_code (*identity_reread)(void *identity,
                                       const struct rpcrt_tls *tls,
                                       struct rpcrt__error *ret_error,
                                       void **ret_fresh);
    void (*identity_renew)(void *identity, void *fresh);
    int64_t (*identity_crl_ends_s)(void *identity);
    bool (*identity_revokes)(void *identity,
                             const struct rpcrt__serials *serials);

    enum rpcrt_code (*listen)(void *link,
                              const struct rpcrt__listen_options *options,
                              struct rpcrt__error *ret_error,
                              struct rpcrt__listening *ret_listening);
    /* Return true if the program has marked `address` for operators. */
    bool (*is_admin)(void *context, const char *address);
    void (*unlisten)(void *link, void *handle);
    /* Give up the listeners that a draining server doesn't keep. Doesn't wait for
     * the transport's threads, and may be repeated. */
    void (*stop_accepting)(void *link);
    bool (*adopt)(void *link, void *handle, int fd);
    void (*disconnect)(void *link, uint64_t peer);

    /* Return true if the calling thread is one that free() would wait for. */
    bool (*is_own_thread)(void *link);
    void (*free)(void *link);
    /* Release `context`, after the server and its link, if any, are gone. */
    void (*close)(void *context);
};

#endif
