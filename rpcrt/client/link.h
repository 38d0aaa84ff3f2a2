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
#include "wire/call.h"
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

struct rpcrt__msg;
struct rpcrt__piece;
struct rpcrt__share;
struct rpcrt_json_hooks;
struct rpcrt_method;

/* How far a call has got on its way to the server. */
enum rpcrt__progress {
    RPCRT__PROGRESS_NONE,
    RPCRT__PROGRESS_QUEUED,   /* waiting because of the server's limit on
                                streams */
    RPCRT__PROGRESS_SENT,     /* no longer waiting for that limit */
    RPCRT__PROGRESS_ACCEPTED, /* the server has begun to respond to a client
                                stream */
    RPCRT__PROGRESS_KEPT, /* the graceful GOAWAY that follows lets it finish */
    RPCRT__PROGRESS_BARE_HEADERS /* response headers without metadata */
};

/* An event that a direct transport passes to a channel. It has one of: headers,
 * data, a status, a window update, progress or a GOAWAY. If all members are
 * zero, it only shows that the server is alive. */
struct rpcrt__response {
    /* The call's response headers. If their metadata exceeds its limits, only
     * `n_metadata` is set, to UINT16_MAX, which fails the call. */
    const struct rpcrt__headers *headers;
    const struct rpcrt__data *data;
    const struct rpcrt__status *status; /* ends the call */
    uint64_t call; /* the call that `window` or `progress` refers to */
    union {
        uint32_t window;
        /* With `goaway`: non-zero if the server sent a graceful GOAWAY, without
         * an error. */
        uint32_t orderly;
    };
    enum rpcrt__progress progress; /* how far `call` has got */
    /* If not NULL, the link accepts no new calls, and this is the reason. Calls
     * that the server didn't accept get their statuses in later events. */
    const char *goaway;
};

struct rpcrt__client_link_events {
    /* Receive the reply to the request on `slot`, which is now free. The callee
     * owns `msg`. */
    void (*on_reply)(void *arg, unsigned slot, struct rpcrt__msg *msg);
    /* Report that the connection is lost. Called once, and only after a
     * successful dial. A reply in transit may be delivered concurrently, or
     * later. */
    void (*on_down)(void *arg, const struct rpcrt__error *why);
    /* Receive an event from a direct transport, which calls this instead of
     * on_reply(). It may run completion callbacks. */
    void (*on_response)(void *arg, const struct rpcrt__response *response);
    /* Call `run`, which may call on_response() any number of times, as one
     * batch. Completion callbacks run after `run` has returned. */
    void (*on_responses)(void *arg, void (*run)(void *run_arg), void *run_arg);
    /* Return the method of a direct transport's call, or NULL if the call has
     * ended. Otherwise the method stays valid until unpin_method(), for which
     * rpcrt_call_free() waits. All links together may pin one at a time. */
    const struct rpcrt_method *(*pin_method)(void *arg, uint64_t call);
    void (*unpin_method)(void *arg);
};

struct rpcrt__client_link_options {
    const char *address;
    struct rpcrt__tls_identity *tls; /* NULL for plaintext; must outlive the
                                        link */
    const char *server_name;         /* for TLS; NULL: the address's host */
    const char *authority;           /* for HTTP; NULL: the default */
    bool pass_cookies;               /* for HTTP */
    struct rpcrt__dial_options dial;
    unsigned slots;
    size_t message_size_max;
    /* For a direct transport: the largest reply and metadata, and each stream's
     * initial window, in bytes. */
    uint32_t reply_size_max;
    uint32_t metadata_size_max;
    uint32_t stream_window;
    const struct rpcrt_json_hooks *json_hooks; /* may be NULL */
    size_t arena_size_max; /* the channel's, for converting JSON */
    bool replace_zeros;    /* likewise */
};

/* The channel's services for a direct transport. The `arg` of a client link
 * points to this struct. */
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

/* A call that a channel starts on a direct transport. Unless the client
 * streams, it includes the whole request. */
struct rpcrt__client_call {
    const struct rpcrt_method *method; /* valid in call(); see pin_method() */
    struct rpcrt__call_open open;
    struct rpcrt__share *share; /* holds the request, or is NULL */
    const uint8_t *extra; /* encoded metadata that precedes the call's own */
    uint32_t extra_size;
    bool polls; /* this thread will poll() next, for the link's only running
                   call */
};

/* The initial send window, in bytes, of each client stream on a direct
 * transport. */
#define RPCRT__CALL_WINDOW (64u << 10)

/* The table through which a channel uses a transport. Its functions correspond
 * to the rpcrt__tls_identity and rpcrt__client_link functions. An `identity` is
 * a result of identity_new(), or NULL. */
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
    enum rpcrt_code (*open)(const struct rpcrt__client_link_options *options,
                            void *identity,
                            const struct rpcrt__client_link_events *events,
                            void *arg, struct rpcrt__error *ret_error,
                            void **ret_link);
    enum rpcrt_code (*dial)(void *link, struct rpcrt__error *ret_error);
    /* Send a native message. `polls` means that this thread will call poll()
     * next, for the link's only running call. */
    void (*send)(void *link, unsigned slot, struct rpcrt__msg *msg, bool polls);
    /* A direct transport has these five instead of send(). call() starts a
     * call. message() sends one whole stream message, or the half-close if
     * `piece` is NULL. window() lets the server's stream send more. None of
     * them runs a callback on the caller's stack. Each returns false if out of
     * memory. */
    bool (*call)(void *link, const struct rpcrt__client_call *call);
    bool (*message)(void *link, uint64_t call,
                    const struct rpcrt__piece *piece);
    bool (*window)(void *link, uint64_t call, uint32_t bytes);
    bool (*cancel)(void *link, uint64_t call);
    bool (*ping)(void *link);
    /* Return true if a call with this metadata key must fail. May be NULL. */
    bool (*refuses_key)(const char *key);
    /* Do the link's I/O on the calling thread until something arrives, which
     * saves a thread switch. Callbacks run on this thread. Returns false if the
     * link's own threads have taken over. wake() or disconnect() interrupts it,
     * from any thread. NULL if the transport doesn't support polling. */
    bool (*poll)(void *link);
    void (*wake)(void *link);
    void (*disconnect)(void *link);
    uint64_t (*moved)(void *link);
    bool (*is_revoked)(void *link);
    void (*free)(void *link);
};

#endif
