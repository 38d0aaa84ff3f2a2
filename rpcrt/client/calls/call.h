/*
 * struct rpcrt_call: the program's settings, and the state of the current use.
 * A "use" is one RPC, from its start to its result. A call can be used again
 * and again. A member's place says how long it lives: `settings` outlive a use, and
 * `use` and `attempt` are each cleared as a whole when the next one begins.
 *
 *   IDLE --start--> WAITING --assigned--> SENDING <----> SENT
 *                      ^                     |             |
 *                      +--- retry, or the connection is ---+
 *                           lost before the call is written
 *
 * From any state, a result leads back to IDLE. The call is then delivered: its
 * completion callback runs, or its waiting thread wakes.
 *
 * The program owns the call, which holds a reference to its channel. Access to
 * the fields passes on like this:
 *
 *   before the launch        the program's thread
 *   while not IDLE           any thread that holds the channel's lock
 *   ended, until delivered   the delivering thread
 *   after the delivery       the program's thread
 *
 * [locked] means the channel's lock.
 */
#ifndef RPCRT_CLIENT_CALLS_CALL_H
#define RPCRT_CLIENT_CALLS_CALL_H

#include "client/channel.h"
#include "client/retries/retry.h"
#include "core/arena.h"
#include "core/idmap.h"
#include "core/leftover.h"
#include "core/parent.h"
#include "core/metadata.h"
#include "core/slots.h"
#include <rpcrt/gen.h>
#include <rpcrt/trace.h>
#include <semaphore.h>

enum rpcrt__call_state {
    RPCRT__CALL_IDLE,    /* not started, or ended */
    RPCRT__CALL_WAITING, /* waiting for a connection, or for its next attempt */
    RPCRT__CALL_SENDING, /* on a connection, with something to send */
    RPCRT__CALL_SENT
};

/*
 * The values of call->blocked: how the call's owner learns that a use has
 * ended. A new use must atomically replace OVER, so only one runs at a time.
 *
 *   with a completion:  OVER -> UNDELIVERED -> OVER
 *   without:            OVER -> AWAKE <-> ASLEEP or POLLS, then
 *                       -> OVER (through TAKING in rpcrt_call_unary())
 */
enum rpcrt__blocked {
    RPCRT__AWAKE,  /* no completion callback; no thread is waiting yet */
    RPCRT__ASLEEP, /* a thread is waiting on the semaphore `over` */
    RPCRT__POLLS,  /* the waiting thread is polling the connection (poll.h) */
    RPCRT__UNDELIVERED, /* the completion callback hasn't been called yet */
    RPCRT__TAKING,      /* ended; rpcrt_call_unary() is unpacking the reply */
    RPCRT__OVER
};

/* The state of a call within its completion queue. */
enum rpcrt__queue_state {
    RPCRT__QUEUE_RUNNING,
    RPCRT__QUEUE_LEAVING, /* still running, but must not be reported when it
                             ends */
    RPCRT__QUEUE_ENDED,
    RPCRT__QUEUE_STREAM /* stays in the queue when it is taken */
};

/* The function that began a use. */
enum rpcrt__use_kind : uint8_t {
    RPCRT__USE_STARTED, /* rpcrt_call_start() */
    RPCRT__USE_UNARY,   /* rpcrt_call_unary() */
    RPCRT__USE_OPENED   /* rpcrt_call_open() */
};

/* Whether a call waits for a server that can't be reached. */
enum rpcrt__wait : uint8_t {
    RPCRT__WAIT_AS_CONFIGURED, /* the service config decides */
    RPCRT__WAIT_YES,
    RPCRT__WAIT_NO
};

/* The program's settings for a call. The members that every use reads come first. */
struct rpcrt__call_settings {
    struct rpcrt__metadata metadata; /* request metadata, on the heap */
    uint32_t timeout_ms;
    enum rpcrt__wait wait; /* [locked] */
    bool retires_replies;  /* see rpcrt__call_retire_reply() */
    bool traced;           /* `trace` is set */
    bool trace_carried;    /* the runtime put the trace entries in `metadata` */
    bool call_id_inherited; /* "call-id" in `metadata` came from the parent */
    void *tag;
    rpcrt_done_fn *on_ready; /* for rpcrt_queue_dispatch_for(), or NULL */
    void *ready_arg;
    struct rpcrt_trace trace;
    char *trace_state;
};

/* The state of one use, which lasts until the next begins. It is cleared without the
 * lock, so it has nothing that another thread may touch between two uses. */
struct rpcrt__call_use {
    /* the method of a stream that this unary use cancelled, or NULL */
    const struct rpcrt_method *cancelled_stream;
    struct rpcrt__slot *slots;
    const char *note; /* a warning to append to the result's message, or NULL */
    ProtobufCMessage *reply_message;
    uint64_t started_ns; /* launch time; 0 before the launch */
    uint64_t ended_ns;
    uint64_t deadline_ns;
    uint64_t endpoint; /* number of the endpoint last used; 0 for none yet */
    uint64_t avoid;    /* number of an endpoint to use only as a last resort */

    uint8_t *out; /* the encoded metadata, then the packed request */
    struct rpcrt__share *out_share; /* holds `out`, or is NULL; no reference */
    uint32_t out_size;
    uint32_t out_metadata_size;
    uint16_t n_out_metadata;

    enum rpcrt__use_kind kind;
    uint8_t
        refusal; /* the code of the running interceptor's rpcrt_call_refuse() */
    unsigned n_intercepted; /* interceptors that have begun and not yet ended */
    enum rpcrt_origin origin;
    enum rpcrt_code parent_code; /* how the parent was cancelled, or OK */
    bool lacks_key; /* its idempotency key awaits the kernel's seed */
    bool may_have_run;
    bool had_slots; /* the previous use's slots are still to be discarded */
    bool may_hold;  /* may wait for others to be sent with (hold.h) */
    bool is_child;  /* attached to its parent */
    bool has_span;  /* the call's `span` is valid */
    bool ended_in_close; /* it ended while the channel was closing */
    bool is_refused;     /* it began in a delivery that `refuses_starts` */
};

/* How far the current attempt has got, which decides whether the call may run again.
 * It is cleared and copied as a whole, so zero must mean "not yet". */
struct rpcrt__attempt {
    uint8_t *reply; /* a single reply, as it arrives; in the call's `arena` */
    uint32_t reply_size;
    uint32_t reply_received;
    uint32_t out_sent;       /* bytes of the use's `out` that are written */
    uint32_t retry_after_ms; /* from Retry-After, or 0 */
    bool written;            /* at least partly written to the connection */
    bool is_held; /* its protocol or link holds it back: see hold_reason() */
    bool headers_received;
    bool bare_headers;  /* they had no metadata, which forbids no retry */
    bool reply_open;    /* the reply has begun to arrive */
    bool has_message;   /* a single reply is whole, but had no END */
    bool refused;       /* the server reported that it didn't execute it */
    bool unsent;        /* `refused`: it never left its link's queue */
    bool maybe_refused; /* a peer claimed that, without proof */
    bool mismatched;    /* no reply or a second one: the server streams */
    bool window_due;    /* has a single reply, but must grant a window */
};

static inline void
rpcrt__attempt_clear(struct rpcrt__attempt *attempt)
{
    *attempt = (struct rpcrt__attempt){.written = false};
}

struct rpcrt__call_stream;

/* Most fields that a unary call needs are contiguous, from the end of
 * `attempts` to the start of `result`. With many calls in flight, a call is no
 * longer in the CPU cache when its reply arrives, and each cache miss costs
 * more than the work itself. */
struct rpcrt_call {
    struct rpcrt__attempts attempts;

    struct rpcrt_channel *channel;
    struct rpcrt__idnode by_id; /* in connection->calls once written */
    const struct rpcrt_method *method;
    struct rpcrt__connection *connection;
    size_t reply_size_max;
    struct rpcrt__call_use use;
    struct rpcrt__attempt attempt;

    /* The next request may point into the result, so that is discarded only
     * when the request has been packed, into an arena of its own. */
    struct rpcrt__arena arena; /* holds the result */
    /* A request that fails may be sent again. So the reply or stream message that the
     * program took last moves here, until it takes a newer one. */
    struct rpcrt__arena previous;
    /* One of `request_arenas`. It holds the packed request, the slots and the
     * note. A use that had slots leaves it intact, and the next takes the other. */
    struct rpcrt__arena *request_arena;
    struct rpcrt__arena request_arenas[2];

    struct rpcrt__list live; /* in channel->calls */
    /* in channel->waiting, connection->sending or a delivery's list */
    struct rpcrt__list queue;
    struct rpcrt__delivery *delivery; /* the batch that will deliver this
                                         call */
    _Atomic(rpcrt_done_fn *) done;    /* the completion callback; NULL if a
                                         thread waits instead */
    void *done_arg;

    enum rpcrt__call_state state;
    atomic_int blocked; /* an enum rpcrt__blocked */
    /* The last use has ended, so `result` and `use.origin` are valid. */
    atomic_bool ended;
    atomic_bool misused; /* some thread has misused this call (misuse.h) */
    atomic_bool started_twice;
    atomic_bool cancelled;   /* cancelled before its launch, or by a signal
                              handler */
    atomic_bool lends_text;  /* the program has ever asked for a text in here */
    bool lends_reply;        /* it has taken the reply in `arena` */
    bool has_reply_metadata; /* reply metadata or details may be set, and need a
                                reset */
    bool streaming;          /* this use is a stream, and `stream` is set up */
    /* A thread that has yet to launch the call, polls for it, or waits in its
     * stream; or 0. */
    atomic_uintptr_t waiter;
    /* Being freed, so it must not start again. Another thread sets this, so keep it
     * apart from the flags above, which gcc may read with one load. */
    bool freeing;
    bool is_watch; /* a connection's health check (health.h) */

    uint16_t method_id;
    uint64_t method_session; /* the session in which `method_id` is valid; 0 for
                                none */
    uint64_t peer_endpoint;  /* number of the endpoint whose address is in
                                `peer` */
    struct rpcrt__tie tie;   /* to its parent */

    /* NULL if the call is in no queue, or is a stream */
    _Atomic(struct rpcrt_queue *) completion_queue;
    struct rpcrt__call_settings settings;
    struct rpcrt__error result;

    uint64_t attached_ns; /* when the attempt got its connection; only kept for
                             `eject_timeout_ms` */
    char peer[RPCRT_ADDRESS_SIZE];
    /* A copy of the method's path, to detect that a different method now has
     * the same address. */
    char path[RPCRT_METHOD_PATH_MAX + 1];
    /* the method's service config, or NULL; valid if `configured` */
    const struct rpcrt__config_method *config;
    bool configured;
    uint32_t request_size_max; /* limit for a request, or for each stream
                                  message */
    const uint8_t *details;
    size_t details_size;
    struct rpcrt__metadata reply_headers;
    struct rpcrt__metadata reply_metadata;
    /* The completion queue's lock guards these three. */
    struct rpcrt__list running_node;
    struct rpcrt__list ready_node;
    enum rpcrt__queue_state queue_state;
    /* The queue that reports this stream's events, or NULL. Written under the
     * channel's lock. */
    _Atomic(struct rpcrt_queue *) stream_queue;

    struct rpcrt__child child;
    struct rpcrt_trace span; /* this use's own span, if `use.has_span` */

    struct rpcrt__poller *poller;
    sem_t over;

    struct rpcrt__call_stream *stream; /* created by the first streaming use,
                                          then kept */
    rpcrt_event_fn *on_event;
    void *event_arg;
    struct rpcrt__list event_node; /* in channel->events */
    pthread_t event_thread;
    bool in_event; /* `event_thread` is running on_event() */
    bool event_again;

    struct rpcrt__leftover remains;   /* used once the call is freed */
    struct rpcrt__kept_replies *kept; /* only a test's call has them */
};

/* Take the blocks out of `previous`, so that the reply after next doesn't get the same
 * address. A stale pointer would then equal the new one, unseen by any checker. */
void rpcrt__call_retire_reply(struct rpcrt_call *call);

void rpcrt__kept_replies_free(struct rpcrt__kept_replies *kept);

/* Return the request arena that the current use doesn't use. */
static inline struct rpcrt__arena *
rpcrt__call_spare_arena(struct rpcrt_call *call)
{
    return &call->request_arenas[call->request_arena == call->request_arenas];
}

/* Return true if the call's method is client-streaming or bidirectional. */
static inline bool
rpcrt__sends_stream(const struct rpcrt_call *call)
{
    return (call->method->flags & RPCRT_METHOD_CLIENT_STREAMING) != 0;
}

/* Return true if the call's method is server-streaming or bidirectional. */
static inline bool
rpcrt__receives_stream(const struct rpcrt_call *call)
{
    return (call->method->flags & RPCRT_METHOD_SERVER_STREAMING) != 0;
}

static inline bool
rpcrt__is_stream(const struct rpcrt_call *call)
{
    return rpcrt__sends_stream(call) || rpcrt__receives_stream(call);
}

static inline bool
rpcrt__is_opened(const struct rpcrt_call *call)
{
    return call->use.kind == RPCRT__USE_OPENED;
}

/* Return true if a launched call waits for a server that can't be reached. [locked] */
static inline bool
rpcrt__waits_for_ready(const struct rpcrt_call *call)
{
    return call->settings.wait == RPCRT__WAIT_AS_CONFIGURED
               ? call->config != NULL && call->config->wait_for_ready
               : call->settings.wait == RPCRT__WAIT_YES;
}

/* Return true if the server's handler may have run in the attempt that is
 * ending with `origin`. [locked] */
static inline bool
rpcrt__call_may_run(const struct rpcrt_call *call, enum rpcrt_origin origin)
{
    return !call->attempt.refused &&
           (origin == RPCRT_ORIGIN_HANDLER ||
            (call->attempt.written &&
             call->attempt.out_sent == call->use.out_size));
}

/* Save a warning to append to the result's message, whatever the result is.
 * Only the first warning of a use is kept. [locked], unless the use hasn't been
 * launched. */
void rpcrt__call_note(struct rpcrt_call *call, const char *text);

/* Append a warning to the result's message now, and shorten a long message to make
 * room for it. [locked] */
void rpcrt__call_append(struct rpcrt_call *call, const char *note);

/* End the current attempt with `code`. The caller has already set the result's
 * message. Unless the call will be retried, end the use as
 * rpcrt__call_end_now() does. [locked] */
void rpcrt__call_end(struct rpcrt_call *call, enum rpcrt_code code,
                     enum rpcrt_origin origin,
                     struct rpcrt__delivery *delivery);

/* End the use without considering a retry: store the result, unlink the call,
 * and add it to `delivery`. [locked] */
void rpcrt__call_end_now(struct rpcrt_call *call, enum rpcrt_code code,
                         enum rpcrt_origin origin,
                         struct rpcrt__delivery *delivery);

/* Format the result's message, and call rpcrt__call_end(). [locked] */
void rpcrt__call_fail(struct rpcrt_call *call, enum rpcrt_code code,
                      enum rpcrt_origin origin,
                      struct rpcrt__delivery *delivery, const char *format, ...)
    RPCRT_PRINTF(5, 6);

/* End a call with CANCELLED because the program cancelled it. [locked] */
void rpcrt__call_fail_cancelled(struct rpcrt_call *call,
                                struct rpcrt__delivery *delivery);

/* Hand a started call to its channel, and start its timeout. A call that fails
 * at once is added to `delivery`. [locked; unlocks meanwhile if the call or its
 * channel is being freed] */
void rpcrt__call_launch(struct rpcrt_call *call, uint64_t now_ns,
                        struct rpcrt__delivery *delivery);

/* Deliver an ended call: run its completion callback, or wake its waiting
 * thread. The call may be freed by the time this returns. `delivery` may be
 * NULL if there is no callback. Its next calls may be delivered too, if they go
 * to the same completion queue. */
void rpcrt__call_deliver(struct rpcrt_call *call,
                         struct rpcrt__delivery *delivery);

/* Return true if the call's completion callback is still to be called, or is
 * running on another thread. [locked] */
bool rpcrt__call_in_delivery(const struct rpcrt_call *call);

/* Encode the metadata and pack `request` into `call->use.out`. `request` is NULL if
 * the client streams. An error is returned, and also stored as the call's
 * result. */
enum rpcrt_code rpcrt__call_serialize(struct rpcrt_call *call,
                                      const ProtobufCMessage *request);

/* Return the result code of an ended use. On success, unpack the reply if
 * necessary. */
enum rpcrt_code rpcrt__call_unpack(struct rpcrt_call *call);

/* Do the same, and lend the reply to the program in place of its previous one.
 * `ret_reply` may be NULL. */
enum rpcrt_code rpcrt__call_take(struct rpcrt_call *call,
                                 const ProtobufCMessage **ret_reply);

/* Wait until a use without a completion callback has ended, or until `end_ns`.
 * Returns true if no use is running. Returns false on timeout, or if another
 * thread is already waiting. */
bool rpcrt__call_wait_over(struct rpcrt_call *call, uint64_t end_ns);

#endif
