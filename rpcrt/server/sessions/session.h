/*
 * struct rpcrt__session: the server's state for one client connection, with its
 * open calls and pending output.
 *
 *   NEW -greeted-> UP
 *    |              |  protocol error, timeout, eviction or revocation
 *    +--------------+--> CLOSING
 *    |              |       |  connection closed, or server shut down
 *    +--------------+-------+--> DEAD
 *
 * A protocol (protocol.h) embeds the session in a struct of its own.
 *
 * The session is freed with its last reference. These hold one each:
 *
 *   the server's table   until the connection is closed
 *   each call            until its context is recycled
 *   server->delayed      while the session is in that list
 *   the protocol         while it sends a message, or has a connection
 *
 * "[session's lock]", and "[locked]" in the session*.c files, mean that the
 * caller holds session->lock.
 */
#ifndef RPCRT_SERVER_SESSIONS_SESSION_H
#define RPCRT_SERVER_SESSIONS_SESSION_H

#include "core/lock.h"
#include "core/observer.h"
#include "server/listening/certificate.h"
#include "server/calls/ctx.h"
#include "server/protocol.h"

enum rpcrt__session_state {
    RPCRT__SESSION_NEW, /* waiting for the client's greeting */
    RPCRT__SESSION_UP,
    RPCRT__SESSION_CLOSING, /* accepts no more calls; the connection is about to
                               be closed */
    RPCRT__SESSION_DEAD
};

/* A batch of work that reading has produced: calls whose request is complete,
 * and stream callbacks. rpcrt__session_run() runs it outside the session's
 * lock. */
struct rpcrt__ready {
    struct rpcrt__list blocking;  /* calls to pass to the executor */
    struct rpcrt__list immediate; /* calls to run on the thread that received
                                     them */
    struct rpcrt__list events;    /* stream callbacks to run on the receiving
                                     thread */
    unsigned n_immediate;
    struct rpcrt__intake intake;
    unsigned n_started;
};

void rpcrt__ready_init(struct rpcrt__ready *ready);

/* The most non-blocking calls that a protocol should read before it runs them.
 * The next batch then reuses their memory while it is still in the CPU
 * cache. */
#define RPCRT__READY_MAX 32u

struct rpcrt__session {
    struct rpcrt__idnode by_peer; /* in server->by_peer */
    struct rpcrt__list node;      /* in server->sessions */
    struct rpcrt__list certified; /* in server->certified or ->unchecked */
    struct rpcrt_server *server;
    struct rpcrt__port *port; /* the port that accepted the connection */
    const struct rpcrt__server_protocol *protocol;
    /* Half of session_bytes_max is taken, or somebody waits. Each reply reads this
     * before it locks, so keep it away from the members that each reply changes. */
    atomic_bool is_crowded;
    uint64_t peer;
    const char *address; /* the peer's address, stored after this struct */
    struct rpcrt__certificate *certificate; /* the client's certificate, or
                                               NULL */
    const char *peer_name; /* the certificate's common name, or NULL */
    struct rpcrt_peer_process process; /* valid if `process_known` */
    bool process_known;
    bool
        is_unguarded_admin; /* at an operators' address that anybody can reach */
    bool over_limit;   /* it got no quota, so its greeting will be rejected */
    atomic_uint quota; /* enum rpcrt__quota; [server's lock] */
    atomic_bool spare; /* the session's current or last quota is
                                  sessions_spare */
    atomic_bool authenticated; /* has had an authenticated call */
    atomic_bool revoked;       /* the client's certificate was revoked after the
                                  handshake */
    atomic_uint refs;
    struct rpcrt__budget_user budget;

    struct rpcrt__heapnode alarm; /* in server->alarms; [server->alarm_lock] */

    /* The `client` lists of rpcrt__lanes_add(), each under its queue's lock. */
    struct {
        struct rpcrt__list turn;
        struct rpcrt__list worker;
    } waits_for;

    pthread_mutex_t lock; /* guards all fields below */
    pthread_cond_t notified;
    enum rpcrt__session_state state;
    bool is_cut; /* the server is closing the connection, not the client */
    bool is_adopted_unix;
    uint32_t message_size_max;  /* largest reply that the client accepts, in
                                    bytes */
    uint32_t stream_window;     /* initial window of each stream to the client,
                                    in bytes */
    uint32_t metadata_size_max; /* for each call, in either direction */
    uint64_t read_ns;    /* cached time for the current batch of input; 0: the
                            clock hasn't been read yet */
    uint32_t request_ms; /* base time allowed for receiving a whole request */
    uint32_t slowest_bytes_ms; /* bytes of a request that extend `request_ms` by
                                  1 ms */
    struct rpcrt__idmap calls;
    struct rpcrt__list live; /* open calls, oldest first */
    size_t n_live;
    size_t bytes; /* bytes that calls count against session_bytes_max */
    struct rpcrt__room room;
    uint64_t n_moves; /* a logical clock that orders the streams' progress */
    struct rpcrt__list outbox;          /* calls that have output to send */
    struct rpcrt__list pending_cancels; /* calls whose cancel callback runs at
                                           the next tick */
    struct rpcrt__heap timers; /* the streams' timers (rpcrt_ctx_wake_in()) */
    uint64_t check_ns;   /* next check of deadlines, keepalive and stalls */
    uint64_t alarm_ns;   /* next tick: the earlier of `check_ns` and
                                  `timers`, rounded up */
    uint64_t close_ns;   /* in CLOSING: when to close the connection */
    uint64_t age_due_ns; /* when to ask the client to reconnect; once `aged`,
                            when to close the connection */
    bool aged;           /* the client has been asked to reconnect */
    /* Only a response can announce the connection's end, as in HTTP/1.1. So once
     * `aged`, wait for one. Eviction clears this. */
    bool ends_in_response;
    uint64_t opened_ns;
    uint64_t received_ns;
    uint64_t active_ns; /* last progress; read it with
                               rpcrt__session_active_ns() */
    size_t unfinished;  /* bytes held for partly received requests */
    size_t held;        /* the part of `unfinished` not yet passed to a call */
    size_t bodies; /* the part of `held` that counts against memory_bytes_max */
    uint64_t unfinished_ns; /* time up to which unfinished requests have kept
                               the minimum upload rate */
    uint64_t pinged_ns;     /* when the wait for a ping's response began; 0: not
                               waiting */
    uint64_t moved;         /* the connection's byte count at the last keepalive
                               check */
    bool send_delayed;      /* in server->delayed, which holds a reference */
    struct rpcrt__session *delayed_next;
};

/* Create the session for a new peer, with one reference. Returns NULL if out of
 * memory. */
struct rpcrt__session *rpcrt__session_new(struct rpcrt__port *port,
                                          uint64_t peer,
                                          const struct rpcrt__peer_info *info);
void rpcrt__session_ref(struct rpcrt__session *session);
void rpcrt__session_ref_many(struct rpcrt__session *session, unsigned n);
void rpcrt__session_unref(struct rpcrt__session *session);
void rpcrt__session_unref_many(struct rpcrt__session *session, unsigned n);

/* Submit the blocking calls in `ready` to the executor, run the rest on this
 * thread, and send their replies together. Set `more` if another batch follows,
 * so that small replies can wait for it. [no lock] */
void rpcrt__session_run(struct rpcrt__session *session,
                        struct rpcrt__ready *ready, bool more);

/* Mark the session as DEAD after its connection has closed, and release all
 * calls. Calls without an idempotency key are cancelled. */
void rpcrt__session_kill(struct rpcrt__session *session);

/* End all calls with the message `why`, accept no more, and close the
 * connection once the client has had time to read the message. `why` must be a
 * static string. The log gets `logged` instead. [no lock] */
void rpcrt__session_expel(struct rpcrt__session *session, const char *why,
                          const char *logged);

/* Expel the client if the listener's current revocation lists revoke its
 * certificate chain. [no lock] */
void rpcrt__session_check_revoked(struct rpcrt__session *session);

/* Check every session that has a client certificate for revocation. Call this
 * after reloading the TLS files. [no lock] */
void rpcrt__sessions_check_revoked(struct rpcrt_server *server);

/* Notify the client that the server is shutting down and accepts no new calls.
 * Takes the session's lock. Run `deferred` after you release your own locks. */
void rpcrt__session_goaway(struct rpcrt__session *session,
                           struct rpcrt__deferred *deferred);

/* Send the serialized reply of one call, and end the handler's ownership of it.
 * [no lock] */
void rpcrt__session_send_reply(struct rpcrt_ctx *ctx);

/* Send the serialized replies of a list of calls, linked by ctx->task.node,
 * grouped by session. Empties the list. [no lock] */
void rpcrt__session_send_all_replies(struct rpcrt__list *replies);

/* The same, as the `finish` of a worker's tasks. */
rpcrt__finish_fn rpcrt__session_finish_tasks;

/* Send the serialized replies of the calls in `replies` that belong to
 * `session`, and remove these calls from the list. Other pending output is sent
 * too. Set `more` if this thread is about to produce more replies: small
 * replies are then buffered as bytes, and their calls are released. [no
 * lock] */
void rpcrt__session_send_replies(struct rpcrt__session *session,
                                 struct rpcrt__list *replies, bool more);

/* Set a new session's first alarm, for its greeting, keepalive and age. */
void rpcrt__session_start_timers(struct rpcrt__session *session);

/* Give an aged session's last call the whole grace period. [session's lock] */
void rpcrt__session_restart_grace(struct rpcrt__session *session);

/* Ask the client to leave now, without waiting for its next call. [session's
 * lock] */
void rpcrt__session_retire(struct rpcrt__session *session);

/* Process the deadlines, stream timers and keepalives of all sessions whose
 * alarm is due. Returns the time of the next alarm. */
uint64_t rpcrt__sessions_tick(struct rpcrt_server *server, uint64_t now_ns);

/* Try again to send the delayed message of each session in server->delayed. A
 * message that isn't due yet is delayed again. */
void rpcrt__sessions_send_delayed(struct rpcrt_server *server);

/* -- shared by the session's files [session's lock] ------------------------ */

/* Have the timer send the pending output at `due_ns`, so that more of it can
 * share a message. */
void rpcrt__session_delay_send(struct rpcrt__session *session, uint64_t due_ns);

/* Send pending output, or have the connection's thread fetch it. */
static inline void
rpcrt__session_send(struct rpcrt__session *session,
                    struct rpcrt__deferred *deferred)
{
    RPCRT__HOLDS(&session->lock);
    session->protocol->send(session, deferred);
}

/* Return true if the call has output that can be sent now. */
bool rpcrt__ctx_has_output(const struct rpcrt_ctx *ctx);

/* Return the bytes of headers, messages and status that the call can send now,
 * without what the protocol adds to them. */
size_t rpcrt__ctx_output_size(const struct rpcrt_ctx *ctx);

/* Accept no more calls, and close the connection once the client has had time to
 * read the reason. */
void rpcrt__session_close_soon(struct rpcrt__session *session, const char *why);

/* Add the call to session->outbox if it has output that can be sent now, and
 * remove it otherwise. */
void rpcrt__session_refresh(struct rpcrt_ctx *ctx);

/* Schedule a check of the session's deadlines, keepalive and stalls for
 * `due_ns` or earlier. */
void rpcrt__session_wake(struct rpcrt__session *session, uint64_t due_ns);

/* Schedule a tick of the session, which fires its streams' timers, for `due_ns`
 * or earlier. The time is rounded up to a millisecond. */
void rpcrt__session_set_alarm(struct rpcrt__session *session, uint64_t due_ns);

/* Remove a dead session from the server's alarm heap. */
void rpcrt__session_stop_timers(struct rpcrt__session *session);

/* Return true if a session may run only health checks, because it would otherwise get
 * around the access control of the server's main address. */
static inline bool
rpcrt__session_is_for_probes(const struct rpcrt__session *session)
{
    return session->is_unguarded_admin &&
           atomic_load(&session->server->has_main_address);
}

/* Queue an error status for the call with the id `call`. Set `refused` if the call
 * wasn't executed. `is_busy` is as in rpcrt__error_busy(). This doesn't release the
 * context. Returns false if the status can't be queued; the session must then end. */
bool rpcrt__session_fail_call(struct rpcrt__session *session, uint64_t call,
                              bool refused, enum rpcrt_code code,
                              const char *text, bool is_busy);

/* -- calls, for any protocol [session's lock] ------------------------------ */

/* Return the open call with this id, or NULL if it was rejected or has
 * ended. */
struct rpcrt_ctx *rpcrt__session_find_call(const struct rpcrt__session *session,
                                           uint64_t id);

/* Open a call of the method `served`, which may be NULL only while the server
 * drains. Returns OK, or the code to reject the call with and a message in
 * `ret_why`. */
enum rpcrt_code rpcrt__session_open_call(struct rpcrt__session *session,
                                         struct rpcrt__served *served,
                                         const struct rpcrt__call_open *open,
                                         struct rpcrt__ready *ready,
                                         struct rpcrt__deferred *deferred,
                                         struct rpcrt__error *ret_why);

/* Set a call's or its stream's `*share` of session->bytes. */
static inline void
rpcrt__session_charge(struct rpcrt_ctx *ctx, size_t *share, size_t bytes)
{
    struct rpcrt__session *session = ctx->session;

    session->bytes += bytes - *share;
    *share = bytes;
    if (session->room.tick_ns != 0 ||
        session->bytes > session->server->options.session_bytes_max / 4) {
        rpcrt__room_count(ctx);
    }
    /* A released call has left the list before it returns its shares. */
    if (!ctx->released &&
        session->n_live + session->room.n_claims <= RPCRT__ROOM_WALK_MAX) {
        rpcrt__room_check(session);
    }
}

/* Count and report a call that rpcrt__session_open_call() or its caller has
 * rejected. */
void rpcrt__session_refused(const struct rpcrt__session *session,
                            const struct rpcrt__served *served,
                            const struct rpcrt__call_open *open,
                            const struct rpcrt__error *why);

static inline bool
rpcrt__session_is_crowded(const struct rpcrt__session *session)
{
    return atomic_load_explicit(&session->is_crowded, memory_order_relaxed);
}

/* Return true if `size` more bytes need none of room.c's bookkeeping. [locked] */
static inline bool
rpcrt__session_is_roomy(const struct rpcrt__session *session, size_t size)
{
    return session->room.tick_ns == 0 &&
           session->bytes + size <=
               session->server->options.session_bytes_max / 2;
}

/* Return true if eviction may end this call, and it hasn't moved since
 * session->n_moves was `n_moves`. */
bool rpcrt__stream_is_quiet(const struct rpcrt_ctx *ctx, uint64_t n_moves);

/* Return the session's limit, with its overdraft and its loan. */
static inline size_t
rpcrt__session_bytes_max(const struct rpcrt__session *session)
{
    return session->server->options.session_bytes_max +
           session->room.overdrawn + session->room.borrowed;
}

/* End a call because its messages fill session_bytes_max. */
void rpcrt__session_evict(struct rpcrt_ctx *ctx,
                          struct rpcrt__deferred *deferred);

/* The slow path of rpcrt__session_make_space(). */
bool rpcrt__streams_evict(struct rpcrt__session *session,
                          const struct rpcrt_ctx *asking, enum rpcrt__way way,
                          size_t more, struct rpcrt__deferred *deferred);

/* Return true if `more` bytes fit into session_bytes_max, if necessary after
 * ending stalled streams. Otherwise the call `asking` must fail; it is NULL for a
 * new call. Either way, send the session's output afterwards. */
static inline bool
rpcrt__session_make_space(struct rpcrt__session *session,
                          const struct rpcrt_ctx *asking, enum rpcrt__way way,
                          size_t more, struct rpcrt__deferred *deferred)
{
    return session->bytes + more <= rpcrt__session_bytes_max(session) ||
           rpcrt__streams_evict(session, asking, way, more, deferred);
}

/* Pass the next bytes of a request, or of a client's stream, to its call. If
 * this returns an error, the session must end. */
enum rpcrt_code rpcrt__session_data(struct rpcrt__session *session,
                                    const struct rpcrt__data *data,
                                    struct rpcrt__ready *ready,
                                    struct rpcrt__deferred *deferred,
                                    struct rpcrt__error *ret_error);

/* Release a call that its client or its transport has ended with `code`. `text` is
 * NULL if the client has. Does nothing if the call has ended. */
void rpcrt__session_cancel(struct rpcrt__session *session, uint64_t call,
                           enum rpcrt_code code, const char *text,
                           struct rpcrt__deferred *deferred);

/* Close the connection at once, and log `why`. Does nothing if the session is
 * closing already. */
void rpcrt__session_abort(struct rpcrt__session *session, const char *why);

#endif
