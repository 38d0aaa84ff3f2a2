/*
 * A server's chain of interceptors, and the reports of how calls ended.
 *
 * The program's interceptors get the handler's result, when its reply is ready.
 * Observers (core/observer.h) get the outcome that the client saw, once,
 * at the first of these moments:
 *
 *   the reply is ready, and has nothing to wait for   rpcrt__report_returned()
 *   the session releases the call                     rpcrt__report_released()
 *   the server refuses to open the call               rpcrt__server_refused()
 *
 * The last two may come under a lock, on the timer's or a transport's thread. So
 * they only count there, and leave logs and spans to `server->ender`.
 */
#ifndef RPCRT_SERVER_CALLS_CHAIN_H
#define RPCRT_SERVER_CALLS_CHAIN_H

#include "core/error.h"
#include "core/observer.h"

#include <stdatomic.h>

struct rpcrt__cut;
struct rpcrt__refusal;

/* Mistakes of the program that are logged only once. */
enum rpcrt__logged {
    RPCRT__LOGGED_SECOND_REPLY = 1, /* a call was replied to twice */
    RPCRT__LOGGED_THREADS = 2,      /* no thread could be started for a blocking
                                  handler */
    RPCRT__LOGGED_LATE_TRAILER = 4,
    RPCRT__LOGGED_LATE_ERROR = 8,
    RPCRT__LOGGED_ZERO = 16,     /* a request had U+0000 in a string */
    RPCRT__LOGGED_LONG_WAIT = 32 /* a wait has used up its time in a drain */
};

struct rpcrt__chain_item {
    /* Its `observer` is NULL if it is the program's. */
    struct rpcrt_server_interceptor interceptor;
    rpcrt_status_fn *on_status;          /* or NULL */
    rpcrt_server_message_fn *on_message; /* or NULL */
};

/* Limits the log lines about refusals with one status code. [pool_lock] */
struct rpcrt__log_quota {
    uint64_t until_ns;
    unsigned n_logged;   /* before `until_ns` */
    unsigned n_left_out; /* since the last line */
};

/* The items are fixed once the server listens. */
struct rpcrt__server_chain {
    struct rpcrt__chain_item items[RPCRT_INTERCEPTORS_MAX];
    unsigned n_items;
    unsigned n_watching; /* leading items that have no begin() */
    bool has_observers;
    bool has_loggers;
    bool has_tracers;
    bool has_status_hooks;
    bool has_message_hooks;
    bool counts_messages;
    bool
        shows_call_ids; /* a logger, or the program's end(), gets the records */
    atomic_uint n_refusals; /* reports of refusals that wait for the ender */
    /* by code; that of RPCRT_OK is for handlers that fail too late */
    struct rpcrt__log_quota quotas[RPCRT_UNAUTHENTICATED + 1];
};

/* Bits of ctx->observed. Bit i below these says that observer i has begun. */
#define RPCRT__OBSERVED_END (1u << 30)    /* the outcome is decided */
#define RPCRT__OBSERVED_RETURN (1u << 31) /* the handler's result is ready */

/* -- chain.c [no lock] ----------------------------------------------------- */

/* Call each begin() in order, until one rejects the call. Returns OK, or the code
 * to reject it with. */
enum rpcrt_code rpcrt__chain_begin(struct rpcrt_ctx *ctx);

/* Show a message to the hooks of rpcrt_server_on_message(), until one refuses it.
 * Returns OK, or the code to fail the call with. */
enum rpcrt_code rpcrt__chain_message(struct rpcrt_ctx *ctx,
                                     const ProtobufCMessage *message,
                                     bool is_reply);

/* Let the hooks of rpcrt_server_on_status() change ctx->result. */
void rpcrt__chain_status(struct rpcrt_ctx *ctx);

/* Call each end() in reverse order. */
void rpcrt__chain_end(struct rpcrt_ctx *ctx);

/* Warn once that `function` was called from an end(), where it comes too late. */
void rpcrt__chain_warn_sealed(struct rpcrt_ctx *ctx, const char *function,
                              enum rpcrt__logged misuse);

/* -- report.c -------------------------------------------------------------- */

/* An outcome on its way to the observers. */
struct rpcrt__report {
    struct rpcrt_server *server;
    struct rpcrt__outcome outcome;
    unsigned begun;       /* bits of ctx->observed */
    unsigned n_observing; /* the items before one that rejected the call */
    bool logs;            /* loggers get it */
    char message[RPCRT_TEXT_SIZE]; /* room for the record's; must be last */
};

/* Return the record of a call, without its id. Without `has_result`, leave out
 * what the handler may be writing, and hold the session's lock. */
struct rpcrt_call_record rpcrt__record_of(struct rpcrt_ctx *ctx,
                                          bool has_result);

/* Keep what rpcrt__ctx_met_shutdown() needs of the handler's result. */
void rpcrt__report_note_result(struct rpcrt_ctx *ctx);

/* Note that the handler's result is ready. If that decides the outcome, fill in
 * `ret_report`; otherwise leave it alone. [no lock] */
void rpcrt__report_returned(struct rpcrt_ctx *ctx,
                            const struct rpcrt_call_record *record,
                            struct rpcrt__report *ret_report);

/* Pass a report to an item if it counts, or if it logs or traces. */
void rpcrt__report_count(struct rpcrt__report *report,
                         const struct rpcrt__chain_item *item);
void rpcrt__report_tell(struct rpcrt__report *report,
                        const struct rpcrt__chain_item *item);

/* Report the outcome of a call that is being released, unless that has been done.
 * [session's lock] */
void rpcrt__report_released(struct rpcrt_ctx *ctx,
                            const struct rpcrt__cut *cut);

/* Count a message of a stream. [session's lock] */
void rpcrt__report_message(struct rpcrt_ctx *ctx, bool is_reply);

/* Count and report a call that gets no context. The caller may hold a session's
 * lock. */
void rpcrt__server_refused(struct rpcrt_server *server,
                           const struct rpcrt__refusal *refusal);

#endif
