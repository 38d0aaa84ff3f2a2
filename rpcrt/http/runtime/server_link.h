/*
 * The interface between an HTTP server's two halves: its transport, in
 * librpcrt-http, and its sessions, in librpcrt (http/runtime/session.c).
 *
 * The transport passes calls to the server, and reads their output. It has a
 * session for each accepted peer, which only one thread may use at a time. Only
 * run() and leave() start calls running, but the program's cancellation callbacks
 * may run in the other functions too.
 */
#ifndef RPCRT_HTTP_RUNTIME_SERVER_LINK_H
#define RPCRT_HTTP_RUNTIME_SERVER_LINK_H

#include "server/link.h"
#include "wire/call.h"

struct rpcrt__http_session;
struct rpcrt__metadata;
struct rpcrt__piece;
struct rpcrt__served;
struct rpcrt__share;
struct rpcrt_ctx;

/* The next output of a served call. Each part is optional. */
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

/* The server's functions, which the transport calls. `arg` is the one that open() was given. */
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
    struct rpcrt__http_session *(*join)(void *arg, uint64_t peer,
                                        uint32_t metadata_size_max,
                                        bool serial);
    void (*leave)(struct rpcrt__http_session *session);
    /* Return true if the client's certificate was revoked after the handshake.
     * The server then rejects calls; the transport must reject requests for its
     * own pages. */
    bool (*is_revoked)(const struct rpcrt__http_session *session);
    /* Return true if the session's address is only for probes and metrics. The server
     * then runs only health checks; the transport must serve only operators' pages. */
    bool (*is_for_probes)(const struct rpcrt__http_session *session);
    /* Open a call, with an id that is new to the session and as much of its
     * request as has arrived. Returns an error, with a message in `ret_why`, if
     * the call is rejected. */
    enum rpcrt_code (*open)(struct rpcrt__http_session *session,
                            struct rpcrt__served *served,
                            const struct rpcrt__call_open *open,
                            struct rpcrt__error *ret_why);
    /* Report a call that the transport has rejected without open(). */
    void (*refused)(void *arg, const struct rpcrt__refusal *refusal);
    /* Pass on the next bytes of a request or a client stream. Returns false if
     * the connection must be closed. Like cancel() and resume(), this does
     * nothing for a call that has ended. */
    bool (*data)(struct rpcrt__http_session *session,
                 const struct rpcrt__data *data);
    /* Release a call that the transport has ended with this status. If the client
     * has, pass CANCELLED and NULL. */
    void (*cancel)(struct rpcrt__http_session *session, uint64_t call,
                   enum rpcrt_code code, const char *text);
    /* Return false if a message of `size` bytes must wait for room. `call` may
     * be the id that an unopened call will have; cancel() withdraws the request. Set
     * `reserves` unless the message is passed on at once. */
    bool (*ask)(struct rpcrt__http_session *session, uint64_t call, size_t size,
                bool reserves);
    /* Likewise, for a turn that one call has until its next message is passed on. */
    bool (*ask_for_turn)(struct rpcrt__http_session *session, uint64_t call);
    /* Return the next call whose message has room now, or 0. */
    uint64_t (*next_granted)(struct rpcrt__http_session *session);
    /* Say whether output waits for the connection as a whole. */
    void (*set_congested)(struct rpcrt__http_session *session,
                          bool is_congested);
    void (*resume)(struct rpcrt__http_session *session, uint64_t call);
    /* Run the calls that were opened, and count the client as alive. `held` is
     * the number of bytes of unfinished requests that the transport is
     * buffering because it can't pass them on yet. */
    void (*run)(struct rpcrt__http_session *session, size_t held);
    /* Get the next output of any call. Returns false if there is none. Zero
     * `output` before the first call. Each later call consumes the previous
     * output, which stays valid until then, so keep calling until the result is
     * false. */
    bool (*next)(struct rpcrt__http_session *session,
                 struct rpcrt__call_output *output);
};

/* The reasons for which a server wakes a connection. */
enum rpcrt__wake_flag {
    RPCRT__WAKE_NO_FLAG = 0,
    RPCRT__WAKE_OUTPUT = 1u << 0, /* calls have output */
    RPCRT__WAKE_PING = 1u << 1,   /* send a keepalive ping */
    RPCRT__WAKE_DRAIN = 1u << 2,  /* accept no new calls */
    RPCRT__WAKE_DROP = 1u << 3,   /* reject buffered unfinished requests */
    RPCRT__WAKE_AGED = 1u << 4,   /* make the next response the last */
    RPCRT__WAKE_INPUT = 1u << 5   /* call next_granted() */
};

/* The transport's functions, which the sessions call. */
struct rpcrt__http_transport {
    struct rpcrt__server_transport base;
    enum rpcrt_code (*open)(void *context,
                            const struct rpcrt__server_link_options *options,
                            const struct rpcrt__server_link_events *events,
                            const struct rpcrt__server_calls *calls, void *arg,
                            struct rpcrt__error *ret_error, void **ret_link);
    /* wake() makes a peer's connection act on `flag`. end() sends the status of a
     * call that has no other output. Both are called under the session's lock. */
    void (*wake)(void *link, uint64_t peer, enum rpcrt__wake_flag flag);
    void (*end)(void *link, uint64_t peer, const struct rpcrt__status *status);
    /* A worker may send output itself, which saves a thread switch. claim() takes
     * the connection, under the session's lock, or returns NULL. push() sends and
     * releases it, without that lock. */
    void *(*claim)(void *link, uint64_t peer);
    void (*push)(void *conn);
};

#endif
