/*
 * Admission control: limits on connections and on unfinished requests, which
 * are those that have only partly arrived.
 *
 * When the server reaches a limit, it evicts the least useful connection or
 * drops its unfinished requests, so that one client can't lock the others out
 * (Slowloris). rpcrt/server.h has the rules as users see them.
 */
#ifndef RPCRT_SERVER_LIMITS_ADMISSION_H
#define RPCRT_SERVER_LIMITS_ADMISSION_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct rpcrt__deferred;
struct rpcrt__session;
struct rpcrt_ctx;
struct rpcrt_server;

/* The limit on draining sessions, and on sessions that exist only to be sent a
 * rejection. */
#define RPCRT__REJECTED_SESSIONS_MAX 64u

/* The limit that a session counts against. */
enum rpcrt__quota {
    RPCRT__QUOTA_NONE,     /* closed, or about to be rejected */
    RPCRT__QUOTA_REGULAR,  /* sessions_max */
    RPCRT__QUOTA_SPARE,    /* sessions_spare */
    RPCRT__QUOTA_DRAINING, /* evicted; the client was asked to leave */
    RPCRT__N_QUOTAS
};

/* Kinds of rate-limited log message. The first event is logged at once, and
 * those that follow are summed up every few seconds. */
enum rpcrt__shortage {
    RPCRT__REJECTED,
    RPCRT__EVICTED,
    RPCRT__DROPPED,
    RPCRT__N_SHORTAGES
};

/* Embedded in struct rpcrt_server, and initialised to zero. */
struct rpcrt__admission {
    atomic_bool has_tokens; /* the server authenticates its callers, or
                               sessions_spare is set */
    atomic_size_t unfinished_bytes;
    atomic_uint n_unfinished; /* calls with an unfinished request */
    /* Constant limits of unfinished_bytes. Above the first, stalled requests
     * are dropped; above the second, any. */
    size_t stalled_bytes_max;
    size_t unfinished_bytes_max;

    /* [server's lock] */
    unsigned n[RPCRT__N_QUOTAS];
    uint64_t close_ns; /* when evict() last ran; reset to 0 when any session has
                          closed */
    bool files_logged;
    struct {
        uint64_t due_ns; /* next summary; 0: no recent event */
        unsigned n;      /* events since the last message */
    } logged[RPCRT__N_SHORTAGES];
};

/* A value of session->active_ns that means "equal to session->received_ns". It
 * saves reading the clock for each call. */
#define RPCRT__ACTIVE_RECEIVED 0u

/* -- [server's lock] ------------------------------------------------------- */

/* Choose the quota for a new session, evicting another session if necessary.
 * Returns RPCRT__QUOTA_NONE if the new one must be rejected. */
enum rpcrt__quota rpcrt__admission_pick(struct rpcrt_server *server);

/* Move a session from its current quota to another. */
void rpcrt__admission_assign(struct rpcrt__session *session,
                             enum rpcrt__quota quota);

/* Evict a session because the process is out of file descriptors, unless an
 * evicted session is still closing. Returns true if a file descriptor should be
 * free soon. */
bool rpcrt__admission_free_fd(struct rpcrt_server *server);

/* Log an event, or count it for the next summary. */
void rpcrt__admission_log(struct rpcrt_server *server,
                          enum rpcrt__shortage kind, const char *peer,
                          const char *why);

/* Drop unfinished requests that exceed the limits, and log the summaries that
 * are due. Returns the time of the next tick. Run `deferred` after you
 * unlock. */
uint64_t rpcrt__admission_tick(struct rpcrt_server *server, uint64_t now_ns,
                               struct rpcrt__deferred *deferred);

/* -- [session's lock] ------------------------------------------------------ */

/* Record how many bytes of an unfinished message a call has received, plus 1.
 * Pass 0 when the message is complete or dropped. */
void rpcrt__ctx_set_unfinished(struct rpcrt_ctx *ctx, size_t bytes);

/* Record how many bytes a session has received but not yet passed to a call.
 * `bodies` of them are requests that the protocol can reject one by one. */
void rpcrt__session_set_held(struct rpcrt__session *session, size_t held,
                             size_t bodies);

/* Return when the client last made progress. Responses to the server's
 * keepalive pings don't count. */
uint64_t rpcrt__session_active_ns(struct rpcrt__session *session);

#endif
