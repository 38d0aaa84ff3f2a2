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
#include "wire/call.h"
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

struct rpcrt__handshakes;
struct rpcrt__msg;
struct rpcrt__server_calls;
struct rpcrt__share;

struct rpcrt__server_link_events {
    /* Report a new connection. `peer` is its number, which is above 0 and never
     * reused; transports other than nng set the highest bit. Return false to
     * reject the connection. Its messages may arrive before this returns. */
    bool (*on_peer)(void *arg, uint64_t peer,
                    const struct rpcrt__peer_info *info);
    /* Report that a connection has closed. One of its messages may still be
     * delivered afterwards. */
    void (*on_peer_gone)(void *arg, uint64_t peer);
    /* Receive a request. The callee owns `msg`, and holds `slot` until it calls
     * reply() or forget(). */
    void (*on_request)(void *arg, unsigned slot, uint64_t peer,
                       struct rpcrt__msg *msg);
    /* Report that the message passed to reply() was sent, or can't be, so the
     * slot can receive again. This may run inside reply(), so it must not take
     * a lock. */
    void (*on_sent)(void *sender, unsigned slot);
    /* Log a warning, such as a failed accept, or a failed TLS handshake with
     * its reason and peer. The cause of a failed handshake is HANDSHAKE or
     * PEER_LEFT. This may run inside open(), listen() or reply(). */
    void (*on_warning)(void *arg, const char *line,
                       enum rpcrt__error_cause cause);
    /* Report a connection that was closed at once. `why` names the exhausted
     * resource. */
    void (*on_rejected)(void *arg, const char *peer, const char *why);
    /* Report that there is no file descriptor for a new connection. Return true
     * if another connection is being closed to free one. May be NULL for
     * nng. */
    bool (*on_out_of_fds)(void *arg);
    /* The functions that a direct transport uses instead of on_request() and
     * on_sent(). */
    const struct rpcrt__server_calls *calls;
};

struct rpcrt__server_link_options {
    unsigned receiving_min; /* contexts kept ready to receive, as far as
                               `slots_max` allows */
    unsigned slots_max;     /* the limit on contexts */
    size_t message_size_max;
    /* The queue for TLS handshakes, which must outlive the link. If NULL, nng's
     * transport runs each handshake as its client arrives. */
    struct rpcrt__handshakes *handshakes;
    /* For a direct transport: the largest request, and each stream's initial
     * window, in bytes. */
    size_t request_size_max;
    uint32_t stream_window;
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
     * waits for. A direct transport keeps it up to date. */
    atomic_uint *n_arriving;
};

struct rpcrt__listening {
    char address[RPCRT_ADDRESS_SIZE]; /* the address to dial, with the actual
                                        port */
    void *handle; /* identifies the listener; valid as long as the link */
    bool ipv6;
};

/* -- direct transports ----------------------------------------------------- */

/* A direct transport passes calls to the server, instead of messages, and reads
 * their output. It has a session for each accepted peer, which only one thread
 * may use at a time. Only run() and leave() start calls running, but the
 * program's cancellation callbacks may run in the other functions too. */
struct rpcrt__metadata;
struct rpcrt__piece;
struct rpcrt__served;
struct rpcrt__session;
struct rpcrt_ctx;
struct rpcrt_method;

/* The next output of a served call, for a direct transport. Each part is
 * optional. */
struct rpcrt__call_output {
    const struct rpcrt__metadata *headers; /* response headers, or NULL */
    uint16_t http_status; /* with `headers`: a REST route's status, or 0 */
    bool flushes_headers; /* with `headers`: don't wait for the first reply */
    bool is_lossy;   /* a route's request may have lost data: log a warning */
    uint32_t window; /* more bytes that the client's stream may send */
    struct rpcrt__data data;    /* reply bytes; with `ends`, the call ends after
                                them */
    struct rpcrt__share *share; /* may hold `data`; may be NULL */
    /* The final status, valid if `data.ends` is set. Unless the server streams,
     * it is already known with the first data. */
    struct rpcrt__status status;
    /* Set by the transport: how many bytes of `data` it has consumed. If not
     * all, the call produces no more data until resume(). */
    uint32_t n_taken;

    struct rpcrt_ctx *ctx; /* private to the session, as is `piece` */
    struct rpcrt__piece *piece;
};

/* A call that is rejected before it opens. */
struct rpcrt__refusal {
    const struct rpcrt_method *method; /* NULL if it is unknown */
    const char *peer;
    const struct rpcrt__error *why;
    const char *call_id; /* the client's two headers, or NULL */
    const char *traceparent;
};

struct rpcrt__server_calls {
    /* Look up a method by its path, while the server is listening. Returns NULL
     * if there is no such method. */
    struct rpcrt__served *(*find)(void *arg, const char *path, size_t size,
                                  const struct rpcrt_method **ret_method);
    /* Get a peer's session, after on_peer(). Returns NULL if the peer no longer
     * has one, as in a shutdown. Release the session with leave() after
     * on_peer_gone(). `metadata_size_max` applies to the session's calls.
     * `serial` marks HTTP/1.1, which runs one call at a time, and can announce the
     * connection's end only in a response. */
    struct rpcrt__session *(*join)(void *arg, uint64_t peer,
                                   uint32_t metadata_size_max, bool serial);
    void (*leave)(struct rpcrt__session *session);
    /* Return true if the client's certificate was revoked after the handshake.
     * The server then rejects calls; the transport must reject requests for its
     * own pages. */
    bool (*is_revoked)(const struct rpcrt__session *session);
    /* Return true if the session's address is only for probes and metrics. The server
     * then runs only health checks; the transport must serve only operators' pages. */
    bool (*is_for_probes)(const struct rpcrt__session *session);
    /* Open a call, with an id that is new to the session and as much of its
     * request as has arrived. Returns an error, with a message in `ret_why`, if
     * the call is rejected. */
    enum rpcrt_code (*open)(struct rpcrt__session *session,
                            struct rpcrt__served *served,
                            const struct rpcrt__call_open *open,
                            struct rpcrt__error *ret_why);
    /* Report a call that the transport has rejected without open(). */
    void (*refused)(void *arg, const struct rpcrt__refusal *refusal);
    /* Pass on the next bytes of a request or a client stream. Returns false if
     * the connection must be closed. Like cancel() and resume(), this does
     * nothing for a call that has ended. */
    bool (*data)(struct rpcrt__session *session,
                 const struct rpcrt__data *data);
    /* Release a call that the transport has ended with this status. If the client
     * has, pass CANCELLED and NULL. */
    void (*cancel)(struct rpcrt__session *session, uint64_t call,
                   enum rpcrt_code code, const char *text);
    /* Return false if a message of `size` bytes must wait for room. `call` may
     * be the id that an unopened call will have; cancel() withdraws the request. Set
     * `reserves` unless the message is passed on at once. */
    bool (*ask)(struct rpcrt__session *session, uint64_t call, size_t size,
                bool reserves);
    /* Likewise, for a turn that one call has until its next message is passed on. */
    bool (*ask_for_turn)(struct rpcrt__session *session, uint64_t call);
    /* Return the next call whose message has room now, or 0. */
    uint64_t (*next_granted)(struct rpcrt__session *session);
    /* Say whether output waits for the connection as a whole. */
    void (*set_congested)(struct rpcrt__session *session, bool is_congested);
    void (*resume)(struct rpcrt__session *session, uint64_t call);
    /* Run the calls that were opened, and count the client as alive. `held` is
     * the number of bytes of unfinished requests that the transport is
     * buffering because it can't pass them on yet. */
    void (*run)(struct rpcrt__session *session, size_t held);
    /* Get the next output of any call. Returns false if there is none. Zero
     * `output` before the first call. Each later call consumes the previous
     * output, which stays valid until then, so keep calling until the result is
     * false. */
    bool (*next)(struct rpcrt__session *session,
                 struct rpcrt__call_output *output);
};

/* The reasons for which a server wakes a direct transport's connection. */
enum rpcrt__wake_flag {
    RPCRT__WAKE_OUTPUT = 1u << 0, /* calls have output */
    RPCRT__WAKE_PING = 1u << 1,   /* send a keepalive ping */
    RPCRT__WAKE_DRAIN = 1u << 2,  /* accept no new calls */
    RPCRT__WAKE_DROP = 1u << 3,   /* reject buffered unfinished requests, with
                                     the message below */
    RPCRT__WAKE_AGED = 1u << 4,   /* make the next response the last */
    RPCRT__WAKE_INPUT = 1u << 5   /* call next_granted() */
};
#define RPCRT__TOO_MUCH_UNFINISHED                                             \
    "unfinished requests hold more than the server keeps for them "            \
    "(session_bytes_max, server_calls_max, memory_bytes_max)"

/* -- transport tables ------------------------------------------------------ */

/* The table through which a server uses a transport, for addresses that begin
 * with one of `schemes`. Its functions correspond to the rpcrt__tls_identity
 * and rpcrt__server_link functions. */
struct rpcrt__server_transport {
    const char *const *schemes; /* such as "http://"; NULL-terminated; NULL for
                                   the native transport */
    enum rpcrt_code (*check)(const char *address, bool tls,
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
    int64_t (*identity_crl_ends_s)(void *identity);
    bool (*identity_revokes)(void *identity,
                             const struct rpcrt__serials *serials);
    enum rpcrt_code (*open)(void *context,
                            const struct rpcrt__server_link_options *options,
                            const struct rpcrt__server_link_events *events,
                            void *arg, struct rpcrt__error *ret_error,
                            void **ret_link);
    enum rpcrt_code (*listen)(void *link,
                              const struct rpcrt__listen_options *options,
                              struct rpcrt__error *ret_error,
                              struct rpcrt__listening *ret_listening);
    /* Return true if the program has marked `address` for operators. May be NULL. */
    bool (*is_admin)(void *context, const char *address);
    void (*unlisten)(void *link, void *handle);
    /* Give up the listeners that a draining server doesn't keep. Doesn't wait for
     * the transport's threads, and may be repeated. */
    void (*stop_accepting)(void *link);
    bool (*adopt)(void *link, void *handle, int fd);
    void (*reply)(void *link, uint64_t peer, unsigned slot,
                  struct rpcrt__msg *msg, void *sender);
    void (*forget)(void *link, uint64_t peer, unsigned slot);
    /* A direct transport has these two instead of reply() and forget(). wake()
     * makes a peer's connection act on `flag`. end() sends the status of a call
     * that has no other output. Both are called under the session's lock. */
    void (*wake)(void *link, uint64_t peer, enum rpcrt__wake_flag flag);
    void (*end)(void *link, uint64_t peer, const struct rpcrt__status *status);
    /* It also lets a worker send output itself, which saves a thread switch.
     * claim() takes the connection, under the session's lock, or returns NULL.
     * push() sends and releases it, without that lock. */
    void *(*claim)(void *link, uint64_t peer);
    void (*push)(void *conn);
    void (*disconnect)(void *link, uint64_t peer);
    void (*free)(void *link);
    /* Release `context`, after the server and its link, if any, are gone. */
    void (*close)(void *context);
    /* Return true if the calling thread is one that free() would wait for. May
     * be NULL. */
    bool (*is_own_thread)(void *link);
};

#endif
