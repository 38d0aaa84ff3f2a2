/*
 * struct rpcrt_ctx: the server's state for one call.
 *
 * A context is taken from the server's pool when a call opens. It then has two
 * owners, which finish in either order:
 *
 *   the handler  sets `handled` when it has replied, or will never run
 *   the session  sets `released` when the reply has been sent, the call is
 *                cancelled, or the connection is lost
 *
 *            request complete            handler replies
 *   RECEIVING ---------------> HANDLING ---------------> SENDING
 *       |                         | cancelled, expired      | sent, or
 *       | cancelled, expired      v or connection lost      | cancelled,
 *       | or connection lost   RELEASED                     | expired or
 *       |                         | handler replies         | lost
 *       +-----------------------> FINISHED <----------------+
 *
 * No field holds these states. `handled` is clear in HANDLING and RELEASED, and
 * `released` is set in RELEASED and FINISHED. A finished context returns to the
 * pool when no callback or transport still uses it: see rpcrt__ctx_settle().
 *
 * session->lock guards both flags and the links into the session's lists.
 * dispatch.c runs the handler, ctx.c has the functions that handlers call,
 * ctx_drain.c tells the call of a drain, and ctx_end.c releases it.
 */
#ifndef RPCRT_SERVER_CALLS_CTX_H
#define RPCRT_SERVER_CALLS_CTX_H

#include "core/arena.h"
#include "core/parent.h"
#include "core/metadata.h"
#include "core/slots.h"
#include "core/timed_out.h"
#include "server/limits/room.h"
#include "server/server.h"
#include <rpcrt/trace.h>
#include <stdarg.h>

struct rpcrt__idempotency_entry;
struct rpcrt__session;
struct rpcrt__stream;

#define RPCRT__CALL_ID_SIZE 68u
#define RPCRT__CLIENT_LEFT "the client has cancelled the call, or is gone"

/* The state of a user callback. A context isn't recycled while one of its
 * callbacks is pending or running. */
enum rpcrt__callback_state {
    RPCRT__CALLBACK_IDLE,
    RPCRT__CALLBACK_PENDING,
    RPCRT__CALLBACK_RUNNING
};

/* A user callback: a call's cancel or drain callback, or a stream's writable or
 * event callback. */
struct rpcrt__callback {
    enum rpcrt__callback_state state;
    pthread_t thread; /* the thread that is running fn */
    /* Points to a flag on the stack of the thread that is running `fn`. The
     * flag is set if `fn` itself may have ended the call, so that the thread
     * leaves the context alone. */
    bool *abandoned;
    void (*fn)(void *arg);
    void *arg;
};

/* The state of the response headers. */
enum rpcrt__headers_state : uint8_t {
    RPCRT__HEADERS_OPEN, /* the handler may add more */
    RPCRT__HEADERS_DUE,  /* complete, and waiting to be sent */
    RPCRT__HEADERS_DONE  /* sent, or there were none */
};

/* How far a call's reply and status have come, in order. */
enum rpcrt__reply_stage : uint8_t {
    RPCRT__REPLY_PENDING, /* the handler may be writing them, without the lock */
    RPCRT__REPLY_CHARGED, /* ctx->charged counts the reply, not the request */
    RPCRT__REPLY_READY,   /* they may be sent */
    RPCRT__REPLY_STARTED  /* a part of the single reply has been sent */
};

/* Bits of ctx->steps. They can be set in any order, because another thread may
 * finish the call before the handler returns. */
enum rpcrt__step {
    RPCRT__STEP_REPLIED = 1, /* a thread has claimed the right to reply */
    RPCRT__STEP_INLINE = 2, /* the handler's thread called rpcrt_ctx_finish() */
    RPCRT__STEP_RETURNED = 4, /* the handler has returned */
    RPCRT__STEP_ORPHANED = 8  /* the call ended before the handler returned, so
                                 the handler's thread recycles the context */
};

/* The next four structs are cleared as a whole when a call opens, so zero must be
 * each member's initial value. */

/* The client's request. The session writes it before the handler starts. */
struct rpcrt__ctx_input {
    uint8_t *bytes; /* the serialized request, in the arena */
    uint32_t size;
    uint32_t got;              /* bytes received so far */
    ProtobufCMessage *message; /* the request, if unpacked for a prefetch */
    uint64_t started_ns;
    uint64_t complete_by_ns; /* deadline for receiving the whole request */
    uint16_t json;           /* enum rpcrt__json; 0: binary protobuf */
    uint8_t stamp_flags;     /* as in struct rpcrt__call_open */
    bool is_probe;           /* /healthz or /readyz has made the call */
    uint64_t stamp;          /* valid with RPCRT__STAMPED */
    const char *user_agent;  /* HTTP's, which isn't in ctx->metadata; or NULL */
    /* With RPCRT__JSON_ROUTE: the REST route's converter, and the one field of
     * the reply to send, or NULL. */
    const struct rpcrt__transcoder *transcoder;
    const ProtobufCFieldDescriptor *reply_field;
};

/* The call's progress through the queue, the interceptors and the handler. */
struct rpcrt__ctx_handling {
    ProtobufCMessage *reply;
    struct rpcrt__slot *slots; /* allocations of rpcrt_ctx_slot() */
    /* the idempotency cache's RUNNING entry that this call created, or NULL */
    struct rpcrt__idempotency_entry *key_entry;
    uint64_t queued_ns;        /* when it began to wait for the executor */
    unsigned n_intercepted;    /* interceptors whose end() must be called */
    enum rpcrt_code admission; /* the result of rpcrt__ctx_admit() */
    /* The code of the program's last rpcrt_ctx_fail(). The call fails with it
     * even if the program returns OK. */
    enum rpcrt_code stated;
    uint8_t build_code; /* the error of the builder that failed last, or OK */
    bool admission_checked; /* rpcrt__ctx_admit() has run */
    bool is_shed;           /* turns.c has rejected the call */
    bool is_rejected;       /* an interceptor has */
    bool refused;           /* report to the client that the call didn't run */
    bool is_sealed;         /* interceptors' end() is running */
    bool holds_events; /* a stream callback is due once the handler returns */
    bool has_woken_for_drain; /* a wait has returned since a drain began */
};

/* The origin, details and log text of ctx->result. Each new error clears them. */
struct rpcrt__ctx_failure {
    const char *log_text; /* logged instead of the error's text, or NULL */
    const uint8_t *details;
    size_t details_size;
    enum rpcrt_origin origin;
    /* rpcrt_ctx_copy_message() has set the error, which rpcrt_ctx_no_memory()
     * must not overwrite. */
    bool copy_failed;
};
static_assert(RPCRT_OK == 0 && RPCRT_ORIGIN_HANDLER == 0);

/* What the protocol sends, and how far it has come. */
struct rpcrt__ctx_output {
    uint8_t *bytes; /* the serialized single reply */
    uint32_t size;
    uint32_t sent;
    /* See wire/status.h. NULL: OK without trailers, or out of memory. */
    uint8_t *status;
    uint32_t status_size;
    uint16_t http_status; /* from rpcrt_ctx_set_http_status(), or 0 */
    enum rpcrt__reply_stage stage;
    enum rpcrt__headers_state headers_state;
    bool flushes_headers; /* rpcrt_ctx_send_headers() made the headers due */
    bool may_hold_worker; /* the finished reply may wait for room */
    bool is_paused;       /* the protocol accepts no more data for now */
};

struct rpcrt_ctx {
    struct rpcrt__parent parent; /* deadline and cancellation; must be first */

    /* -- as long as the context. The nodes are unlinked in the pool. -- */
    struct rpcrt__task task;   /* runs the handler; then links queued replies */
    struct rpcrt__list pooled; /* in server->pool, intake->spare or a list to
                                  recycle */
    /* in session->live until released, then in server->released_calls until
     * handled, and while orphaned */
    struct rpcrt__list live;
    struct rpcrt__list notify_node; /* in deferred->notify */
    struct rpcrt__list outbox;      /* in session->outbox */
    struct rpcrt__heapnode orphan;  /* in server->orphans */
    struct rpcrt__idnode by_id;     /* in session->calls until released */
    struct rpcrt_server *server;
    struct rpcrt__arena arena;

    /* -- until the next call, so that a late second reply is detected -- */
    struct rpcrt__served *served; /* the method and its handler */
    pthread_t handler;            /* the thread that runs the handler */
    atomic_uint steps;            /* enum rpcrt__step */

    /* -- one call -- */
    struct rpcrt__session *session; /* holds a reference */
    struct rpcrt__stream *stream;   /* NULL for a unary call */
    struct rpcrt__ctx_input input;
    struct rpcrt__ctx_handling handling;
    struct rpcrt__ctx_failure failure;
    struct rpcrt__ctx_output output;
    struct rpcrt__metadata metadata;       /* request headers */
    struct rpcrt__metadata headers;        /* response headers */
    struct rpcrt__metadata reply_metadata; /* response trailers */

    /* -- one call, but any thread may use them -- */
    /* From rpcrt_ctx_set_trace() and _set_caller(), or NULL. A logger may read
     * them while the handler runs. */
    _Atomic(const struct rpcrt_trace *) trace;
    _Atomic(const char *) caller;
    atomic_uint observed;       /* see chain.h */
    atomic_bool authenticated;  /* set by rpcrt_ctx_keep_place() */
    atomic_bool is_lossy;       /* a REST route's request may have lost data */
    atomic_bool ends_at_drain;  /* set by rpcrt_ctx_end_at_drain() */
    atomic_bool ended_by_drain; /* so a drain has cancelled it, unreleased */
    atomic_bool met_shutdown;   /* see rpcrt__ctx_met_shutdown() */

    /* -- who still uses the call: see rpcrt__ctx_settle(). [session's lock] -- */
    bool handled; /* the handler is done with it, or hasn't been scheduled */
    bool released;
    bool is_output_lent; /* the protocol reads the output without the lock */
    bool is_reporting;   /* a report waits for the ender */
    bool is_drain_announced; /* `on_drain` has been scheduled */
    struct rpcrt__callback on_cancel;
    struct rpcrt__callback on_drain;

    /* -- its shares of the limits, which it returns before it is recycled -- */
    struct rpcrt__turn turn;
    size_t charged; /* of session->bytes */
    struct rpcrt__stall stall;
    size_t unfinished; /* bytes received of an incomplete message, plus 1; 0: no
                          message is incomplete */
    atomic_size_t budgeted; /* bytes counted against memory_bytes_max */
    size_t arena_budgeted; /* the arena's part of them; its owner writes this */

    /* -- large or rarely used, and so never cleared as a whole -- */
    struct rpcrt__error result;        /* status code and error message */
    char call_id[RPCRT__CALL_ID_SIZE]; /* empty until first used */
    /* runs on_cancel on the program's own event loop (event_loop.c) */
    struct rpcrt__task on_cancel_task;
    struct rpcrt__task on_drain_task;
};

/* Return when the call times out: at its deadline, or earlier if the request
 * is still incomplete then. */
static inline uint64_t
rpcrt__ctx_due_ns(const struct rpcrt_ctx *ctx)
{
    return ctx->input.complete_by_ns < ctx->parent.deadline_ns
               ? ctx->input.complete_by_ns
               : ctx->parent.deadline_ns;
}

static inline bool
rpcrt__ctx_client_streams(const struct rpcrt_ctx *ctx)
{
    return (ctx->served->method->flags & RPCRT_METHOD_CLIENT_STREAMING) != 0;
}

static inline bool
rpcrt__ctx_server_streams(const struct rpcrt_ctx *ctx)
{
    return (ctx->served->method->flags & RPCRT_METHOD_SERVER_STREAMING) != 0;
}

static inline bool
rpcrt__ctx_streams(const struct rpcrt_ctx *ctx)
{
    return rpcrt__ctx_client_streams(ctx) || rpcrt__ctx_server_streams(ctx);
}

/* [session's lock] */
static inline bool
rpcrt__ctx_has_reached(const struct rpcrt_ctx *ctx,
                       enum rpcrt__reply_stage stage)
{
    return ctx->output.stage >= stage;
}

/* Return the bytes of the single reply that are ready to be sent. [session's lock] */
static inline size_t
rpcrt__ctx_reply_left(const struct rpcrt_ctx *ctx)
{
    return rpcrt__ctx_has_reached(ctx, RPCRT__REPLY_READY)
               ? ctx->output.size - ctx->output.sent
               : 0;
}

/* Set the call's error code and message, like rpcrt_ctx_fail() but with a
 * va_list. */
void rpcrt__ctx_fail(struct rpcrt_ctx *ctx, enum rpcrt_code code,
                     const char *format, va_list args) RPCRT_PRINTF(3, 0);

/* The call of this thread's last rpcrt_ctx_fail(). A message hook checks it, because
 * on a stream another thread may write `handling.stated`. */
extern _Thread_local const struct rpcrt_ctx *rpcrt__failed_here;

/* Set the error of a library function, from which the program may recover: the call
 * fails only if it returns `code`. Returns `code`. */
enum rpcrt_code rpcrt__ctx_error(struct rpcrt_ctx *ctx, enum rpcrt_code code,
                                 const char *format, ...) RPCRT_PRINTF(3, 4);

/* Do the same with the error of rpcrt_ctx_no_memory(). */
enum rpcrt_code rpcrt__ctx_out_of_memory(struct rpcrt_ctx *ctx);

/* Return the id of the call that contains `parent`. Child calls use this,
 * because they have no pointer to the context. */
const char *rpcrt__ctx_call_id(struct rpcrt__parent *parent);

/* Make a call id from the client's "call-id" header, which may be NULL. */
void rpcrt__call_id_make(const char *sent, char ret_id[RPCRT__CALL_ID_SIZE]);

/* Return what rpcrt_ctx_kind() does for a method with these flags. */
const char *rpcrt__kind_of(unsigned flags);

/* A batch of new calls. Contexts are taken from the pool and counted a batch at
 * a time, to save locking and atomic operations. */
struct rpcrt__intake {
    struct rpcrt__list spare; /* unused contexts, linked by ctx->pooled */
    unsigned n_taken;         /* contexts in use, but not yet counted */
};
void rpcrt__intake_init(struct rpcrt__intake *intake);

/* Take a context from the pool, or allocate one. Returns NULL if out of memory.
 * [session's lock] */
struct rpcrt_ctx *rpcrt__ctx_take(struct rpcrt__session *session,
                                  struct rpcrt__intake *intake);

/* Add the batch to server->n_calls and to the session's reference count, and
 * put unused contexts back. Call this before you drop the lock, or a call could
 * be released before it is counted. [session's lock] */
void rpcrt__intake_count(struct rpcrt__session *session,
                         struct rpcrt__intake *intake);

/* Free all contexts in the pool. */
void rpcrt__ctx_pool_free(struct rpcrt_server *server);

/* Give the call a shortened tracestate if the request's is too long to forward.
 * The request's metadata stays as it is. */
void rpcrt__ctx_shorten_trace(struct rpcrt_ctx *ctx);

/* Unpack the request and run the handler. Returns true if the reply is
 * serialized and the caller must send it. Returns false if it has been sent, or if
 * another thread will see to the call; ctx may then be gone.
 * [no lock] */
bool rpcrt__ctx_run(struct rpcrt_ctx *ctx);

/* Decide whether the handler may run: the call must not be cancelled, and every
 * interceptor must accept it. Later calls return the cached result. */
enum rpcrt_code rpcrt__ctx_admit(struct rpcrt_ctx *ctx);

/* Fail a call whose handler is about to block when no spare thread could be
 * started, because it would stall all other calls. Returns
 * RESOURCE_EXHAUSTED. */
enum rpcrt_code rpcrt__ctx_no_thread(struct rpcrt_ctx *ctx);

/* Run the call on an executor thread, and send its reply. This is the function
 * of ctx->task. */
void rpcrt__ctx_task(struct rpcrt__task *task);

/* Call rpcrt__ctx_enter() before the handler, and rpcrt__ctx_leave() after it.
 * rpcrt__ctx_leave() returns the code to reply with, or RPCRT_LATER if the
 * caller must not reply; `ctx` may then have been recycled. [no lock] */
void rpcrt__ctx_enter(struct rpcrt_ctx *ctx);
enum rpcrt_code rpcrt__ctx_leave(struct rpcrt_ctx *ctx, enum rpcrt_code code);

/* Claim the right to reply. Returns false if the call already has a reply. */
bool rpcrt__ctx_claim(struct rpcrt_ctx *ctx);

/* Serialize the reply and the status, and call rpcrt__ctx_complete().
 * [no lock] */
void rpcrt__ctx_serialize(struct rpcrt_ctx *ctx, enum rpcrt_code code);

/* Report a call whose reply is serialized to interceptors, the
 * budget and its queue. This doesn't send the reply. [no lock] */
void rpcrt__ctx_complete(struct rpcrt_ctx *ctx);

/* Work that arises under a session's lock but must run outside it, because it
 * calls user code or may free the session. Keep one on the stack, and pass it
 * to rpcrt__deferred_run() after you unlock. */
struct rpcrt__deferred {
    struct rpcrt__list recycle; /* finished calls, linked by ctx->pooled */
    struct rpcrt__list notify; /* cancelled calls, linked by ctx->notify_node */
};
void rpcrt__deferred_init(struct rpcrt__deferred *deferred);

/* Why a call ends without its reply, as its client sees it. */
struct rpcrt__cut {
    enum rpcrt_code code;
    const char *text;
    enum rpcrt__error_cause cause;
    bool is_lost; /* with its connection, so the client may retry */
};

/* End the session's ownership of the call. `cut` is NULL if its reply has been
 * sent. [session's lock] */
void rpcrt__ctx_release(struct rpcrt_ctx *ctx, const struct rpcrt__cut *cut,
                        struct rpcrt__deferred *deferred);

/* Release a call, and send its client an error. Returns false if that can't be
 * queued; the session must then end. [session's lock] */
RPCRT_MUST_CHECK bool rpcrt__ctx_abort(struct rpcrt_ctx *ctx,
                                       enum rpcrt_code code, const char *text,
                                       struct rpcrt__deferred *deferred);
/* The same, for an error that may have a cause. */
RPCRT_MUST_CHECK bool rpcrt__ctx_cut(struct rpcrt_ctx *ctx,
                                     const struct rpcrt__cut *cut,
                                     struct rpcrt__deferred *deferred);

/* Cancel a unary call for a drain. The session keeps it, and sends its reply. The timer
 * runs the cancel callback. [session's lock] */
void rpcrt__ctx_end_by_drain(struct rpcrt_ctx *ctx);

/* Tell a call that a drain has begun, and end it if it has asked for that.
 * [session's lock] */
void rpcrt__ctx_drain(struct rpcrt_ctx *ctx);

/* When a drain begins for a call, and when its waits fail; or RPCRT__NEVER. */
struct rpcrt__drain_times {
    uint64_t begin_ns;
    uint64_t waits_end_ns;
};

/* Return the times of a drain. On the event loop's thread, that includes one that the
 * running handler keeps from beginning. [any lock or none] */
struct rpcrt__drain_times rpcrt__drain_times(struct rpcrt_server *server);

/* Have the timer cancel the orphans that have asked to end at a drain. [any lock but
 * pool_lock, or none] */
void rpcrt__orphans_drain(struct rpcrt_server *server);

/* Cancel the orphans whose deadline has passed. With RPCRT__NEVER, cancel all,
 * and any later ones. Returns the time of the next check. [no lock] */
uint64_t rpcrt__orphans_tick(struct rpcrt_server *server, uint64_t now_ns,
                             struct rpcrt__deferred *deferred);

/* Add the call to `recycle` if both the handler and the session are done with
 * it, no callback or report is pending or running, and the transport isn't reading
 * its reply. [session's lock] */
void rpcrt__ctx_settle(struct rpcrt_ctx *ctx, struct rpcrt__list *recycle);

/* Note that the ender has reported the call. [no lock] */
void rpcrt__ctx_reported(struct rpcrt_ctx *ctx);

/* Note that the transport has stopped reading the reply from the call's memory.
 * [session's lock] */
void rpcrt__ctx_output_done(struct rpcrt_ctx *ctx,
                            struct rpcrt__deferred *deferred);

/* End the handler's ownership of the call. [session's lock] */
void rpcrt__ctx_handled(struct rpcrt_ctx *ctx,
                        struct rpcrt__deferred *deferred);

/* Accept no more response headers, and mark them as due if there are any, or an
 * HTTP status. [session's lock] */
void rpcrt__ctx_close_headers(struct rpcrt_ctx *ctx);

/* Wait until the callback isn't running on another thread. If this thread is
 * inside the callback, mark the callback as idle and abandoned instead.
 * [session's lock, dropped while waiting] */
void rpcrt__callback_await(struct rpcrt__session *session,
                           struct rpcrt__callback *callback);

/* Wait until none of the call's callbacks is running on another thread.
 * [session's lock, dropped while waiting] */
void rpcrt__ctx_await_callbacks(struct rpcrt_ctx *ctx);

/* Run a stream's writable or event callback. This is the function of
 * stream->callback_task. An event during the run queues the task again, behind
 * other tasks. */
void rpcrt__ctx_callback_task(struct rpcrt__task *task);

/* Run the cancel callbacks, or queue them if the server uses the program's
 * event loop, and recycle the finished calls. [no lock] */
void rpcrt__deferred_run(struct rpcrt__deferred *deferred);

#endif
