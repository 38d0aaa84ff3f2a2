/*
 * struct rpcrt__stream: the extra state of a streaming call. It queues messages
 * between the session and the handler, which may wait for them.
 *
 *   client --DATA--> in  --receive, take--> handler
 *   client <--DATA-- out <------reply------ handler
 *
 *   OPEN --error, interrupt or drain--> FAILED    `failure` is set
 *   OPEN or FAILED --handler finishes--> CLOSED   `in` is dropped
 *   any state --session releases call--> RELEASED `out` is dropped too
 *
 * `callback` runs on one thread at a time. An event while it is pending or
 * running sets `run_again`:
 *
 *   IDLE --event--> PENDING --task starts--> RUNNING --returns--> IDLE
 *
 * The context owns the stream, and frees it when it is recycled. The session's
 * lock guards the stream, and "[locked]" in stream*.c means that lock. The
 * arenas are exceptions: `arena` and `first` belong to the thread that calls
 * rpcrt_ctx_receive() or rpcrt_ctx_take(), and `reply` to the thread that calls
 * rpcrt_ctx_reply().
 */
#ifndef RPCRT_SERVER_CALLS_STREAM_H
#define RPCRT_SERVER_CALLS_STREAM_H

#include "server/calls/ctx.h"
#include "wire/flow.h"
#include "wire/protobuf/builder.h"
#include <rpcrt/stream.h>

struct rpcrt__ready;

/* An error code and message, like struct rpcrt__error, but without a fixed
 * buffer for the message. */
struct rpcrt__failure {
    enum rpcrt_code code;
    enum rpcrt__error_cause cause;
    const char *text;
    char *copy; /* the heap copy that `text` points to; NULL if `text` is a
                   constant */
};

struct rpcrt__stream {
    struct rpcrt_ctx *ctx;
    struct rpcrt__inflow in;
    struct rpcrt__outflow out;
    pthread_cond_t changed; /* signalled on new input, free output space or
                               failure */
    unsigned n_waiting;
    struct rpcrt__failure failure; /* why the handler can't continue; its code
                                      is OK until then */
    atomic_int interrupted;        /* the failure's code after
                                      rpcrt_ctx_interrupt(); else 0 */
    bool counted;                  /* counted in server->n_streams */
    atomic_bool has_events;        /* `event_fn` is set; needs no lock */
    bool asks_for_body;            /* an upload's first window update is due */
    bool is_channel_watch;         /* has RPCRT__CHANNEL_WATCH */
    struct rpcrt__arena arena;     /* holds the message that the handler is
                                  reading */
    union {
        /* If the server streams: the message that the handler is about to send. */
        struct rpcrt__arena reply;
        /* Otherwise: the first message, which the single reply may point into. */
        struct rpcrt__arena first;
    };
    struct rpcrt_builder
        builder; /* builds in `reply`, and outlives its resets */
    struct rpcrt__callback
        callback; /* the writable callback, or a wrapper that calls
                     `event_fn` */
    struct rpcrt__task callback_task; /* runs `callback` */
    rpcrt_ctx_event_fn *event_fn;     /* from rpcrt_ctx_on_event(), or NULL */
    void *event_arg;
    struct rpcrt__heapnode timer; /* in session->timers */
    bool run_again;      /* an event arrived while `callback` was pending or
                       running */
    bool awaits_message; /* rpcrt_ctx_take() found no message, so the next
                            message triggers an event */
    unsigned n_taken;    /* messages taken in the current run of the callback */
    size_t charged;      /* this stream's share of session->bytes */
    size_t arena_budgeted; /* the part of ctx->budgeted that is in `arena` */
    size_t first_budgeted; /* and in `first` */
    /* session->n_moves when a message last left `in` or `out`, or found it empty */
    uint64_t in_moved;
    uint64_t out_moved;
    size_t received; /* total bytes of the messages that the handler has
                            taken */
    size_t sent;
    size_t queued;     /* its share of session->room.queued */
    uint32_t promised; /* what is left of rpcrt_ctx_writable()'s last result */
    bool is_promised;  /* no reply has followed it */
    bool has_sent_large;
    bool
        is_guessed_large; /* it has been taken for one of its large neighbours */
    bool is_small;        /* it has replied since, and never a large message */
    uint32_t last_size;   /* of the latest reply */
    uint64_t n_received;  /* number of messages that the handler has taken */
    uint64_t n_sent;
};

/* Create ctx->stream if the call's method streams. Returns OK, or
 * RESOURCE_EXHAUSTED if out of memory. */
enum rpcrt_code rpcrt__stream_new(struct rpcrt_ctx *ctx);

/* Free a stream, which may be NULL. */
void rpcrt__stream_free(struct rpcrt__stream *stream);

/* -- [session's lock] ------------------------------------------------------ */

/* Add received data to a client's stream. Returns an error if the client broke
 * the protocol or a status can't be queued; the session must then end. A
 * message that exceeds a limit ends only this call. */
enum rpcrt_code rpcrt__stream_data(struct rpcrt__stream *stream,
                                   const struct rpcrt__data *data,
                                   struct rpcrt__ready *ready,
                                   struct rpcrt__deferred *deferred,
                                   struct rpcrt__error *ret_error);

/* Fail, cancel and release a call that has exceeded a limit. Returns false if the
 * status can't be queued; the session must then end. */
RPCRT_MUST_CHECK bool rpcrt__stream_abort(struct rpcrt__stream *stream,
                                          const struct rpcrt__error *why,
                                          struct rpcrt__deferred *deferred);

/* Add the `bytes` that the client has granted to the send window. If this returns an
 * error, the session must end. */
enum rpcrt_code rpcrt__stream_grant(struct rpcrt__stream *stream,
                                    uint32_t bytes,
                                    struct rpcrt__error *ret_error);

/* Update the byte counts after output has left the stream's queue, and notify
 * the handler if the stream has become writable. `writable` is the queue's free
 * space before the output left. */
void rpcrt__stream_drained(struct rpcrt__stream *stream, size_t writable);

/* Wake the handler, or schedule its callback, because it may send again. */
void rpcrt__stream_writable(struct rpcrt__stream *stream);

/* Wait until the stream may have changed. On the program's event loop, run
 * other handlers meanwhile. If the handler isn't allowed to wait, fail the
 * stream instead. [lock dropped while waiting] */
void rpcrt__stream_wait(struct rpcrt__stream *stream);

/* Wait until the stream is writable or has failed. */
static inline void
rpcrt__stream_await_writable(struct rpcrt__stream *stream)
{
    while (stream->failure.code == RPCRT_OK &&
           rpcrt__outflow_writable(&stream->out) == 0) {
        rpcrt__stream_wait(stream);
    }
}

/* Wait until the stream is writable, and its session has room for `size` bytes.
 * `reserves` is for rpcrt__room_ask(). */
void rpcrt__stream_await_room(struct rpcrt__stream *stream, size_t size,
                              bool reserves);

/* Close the stream after the handler has finished, and drop the client's unread
 * messages. */
void rpcrt__stream_close(struct rpcrt__stream *stream);

/* Fail the stream because the server is draining. */
void rpcrt__stream_drain(struct rpcrt__stream *stream);

/* Fail the stream because the session has released its call: drop all queued
 * messages, and wake the handler. */
void rpcrt__stream_release(struct rpcrt__stream *stream, bool is_timeout);

/* Schedule the stream's callback, whether it was set with rpcrt_ctx_on_writable()
 * or with rpcrt_ctx_on_event(). */
void rpcrt__stream_notify(struct rpcrt__stream *stream);
/* Schedule the stream's callback only if it was set with
 * rpcrt_ctx_on_event(). */
void rpcrt__stream_event(struct rpcrt__stream *stream);

/* Schedule the event callback if it is waiting for input, because a message or
 * the end of the stream has arrived. A non-blocking method's callback is added
 * to `ready`, unless the server uses the program's event loop. */
void rpcrt__stream_arrived(struct rpcrt__stream *stream,
                           struct rpcrt__ready *ready);

/* Return true if this thread is running the stream's callback. */
bool rpcrt__stream_is_in_callback(const struct rpcrt__stream *stream);

/* Schedule the event callbacks of the session's streams whose timers are
 * due. */
void rpcrt__streams_tick(struct rpcrt__session *session, uint64_t now_ns);

/* -- [no lock] ------------------------------------------------------------- */

/* Wait for room before a reply is packed, so that no packed copy waits too. */
void rpcrt__stream_await_unpacked(struct rpcrt_ctx *ctx,
                                  const ProtobufCMessage *message);

/* Start the first event callback after a handler has returned with
 * ctx->handling.holds_events set. If `continues` is false, the call has ended, and the
 * callback is removed instead. `ctx` may have been recycled afterwards. */
void rpcrt__stream_begin_events(struct rpcrt_ctx *ctx, bool continues);

/* Wait for an event callback that is running on another thread. Call this when
 * the call is being finished. */
void rpcrt__stream_end_events(struct rpcrt__stream *stream);

/* Set `ret_why` to the error for a server that already handles `n` streams
 * (streams_max), and warn the first time. Returns RESOURCE_EXHAUSTED. */
enum rpcrt_code rpcrt__streams_limit_error(struct rpcrt_server *server,
                                           uint32_t n,
                                           struct rpcrt__error *ret_why);

/* Set `ret_why` to the error for a stream that ends at session_bytes_max. Returns
 * RESOURCE_EXHAUSTED. */
enum rpcrt_code rpcrt__stream_bytes_error(const struct rpcrt_ctx *ctx,
                                          struct rpcrt__error *ret_why);

#endif
