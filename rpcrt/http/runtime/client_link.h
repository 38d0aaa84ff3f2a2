/*
 * The interface between a connection, in librpcrt, and the HTTP transport, in
 * librpcrt-http. That transport is direct: it gets calls and passes responses as
 * structs. client/link.h has the rules for its callbacks.
 */
#ifndef RPCRT_HTTP_RUNTIME_CLIENT_LINK_H
#define RPCRT_HTTP_RUNTIME_CLIENT_LINK_H

#include "client/link.h"
#include "wire/call.h"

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

struct rpcrt__direct_events {
    /* Report that the connection is lost. Called once, and only after a
     * successful dial. A reply in transit may be delivered concurrently, or
     * later. */
    void (*on_down)(void *arg, const struct rpcrt__error *why);
    /* Receive an event. This may run completion callbacks. */
    void (*on_response)(void *arg, const struct rpcrt__response *response);
    /* Call `run`, which may call on_response() any number of times, as one
     * batch. Completion callbacks run after `run` has returned. */
    void (*on_responses)(void *arg, void (*run)(void *run_arg), void *run_arg);
    /* Return the method of a call, or NULL if the call has
     * ended. Otherwise the method stays valid until unpin_method(), for which
     * rpcrt_call_free() waits. All links together may pin one at a time. */
    const struct rpcrt_method *(*pin_method)(void *arg, uint64_t call);
    void (*unpin_method)(void *arg);
};

struct rpcrt__direct_options {
    const char *address;
    const char *server_name; /* for TLS; NULL: the address's host */
    const char *authority;   /* NULL: the default */
    bool pass_cookies;
    /* The largest reply and metadata, and each stream's initial window, in bytes. */
    uint32_t reply_size_max;
    uint32_t metadata_size_max;
    uint32_t stream_window;
    const struct rpcrt_json_hooks *json_hooks; /* may be NULL */
    size_t arena_size_max; /* the channel's, for converting JSON */
    bool replace_zeros;    /* likewise */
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

struct rpcrt__direct_transport {
    struct rpcrt__client_transport base;
    /* Create a link, without any I/O. `identity` may be NULL. */
    enum rpcrt_code (*open)(const struct rpcrt__direct_options *options,
                            void *identity,
                            const struct rpcrt__direct_events *events,
                            void *arg, struct rpcrt__error *ret_error,
                            void **ret_link);
    /* call() starts a call. message() sends one whole stream message, or the
     * half-close if `piece` is NULL. window() lets the server's stream send more.
     * Each of these five returns false if out of memory. */
    bool (*call)(void *link, const struct rpcrt__client_call *call);
    bool (*message)(void *link, uint64_t call,
                    const struct rpcrt__piece *piece);
    bool (*window)(void *link, uint64_t call, uint32_t bytes);
    bool (*cancel)(void *link, uint64_t call);
    bool (*ping)(void *link);
};

#endif
