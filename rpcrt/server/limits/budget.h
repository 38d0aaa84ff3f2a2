/*
 * The memory budget, memory_bytes_max. rpcrt/server.h has the rules as users
 * see them. budget.c counts bytes and rejects calls, and budget_evict.c takes
 * memory back from slow clients.
 *
 * Call these functions only if the server has a budget.
 */
#ifndef RPCRT_SERVER_LIMITS_BUDGET_H
#define RPCRT_SERVER_LIMITS_BUDGET_H

#include "core/error.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct rpcrt__call_open;
struct rpcrt__deferred;
struct rpcrt__session;
struct rpcrt_ctx;
struct rpcrt_server;

/* The most bytes of a call that counts as small. */
#define RPCRT__BUDGET_SMALL (32u << 10)

/* The latest rejections, from which the timer decides what to evict. */
struct rpcrt__rejections {
    unsigned n_unlogged;
    size_t wanted;     /* bytes that the latest one asked for */
    uint64_t peer;     /* its connection */
    uint64_t last_ns;  /* its time; 0: none yet */
    uint64_t other_ns; /* the time of the latest on any other connection */
};

/* Embedded in struct rpcrt_server, and initialised to zero. The messages that
 * wait in streams count too: they are in server->stream_bytes. */
struct rpcrt__budget {
    atomic_size_t unary_bytes;     /* ctx->budgeted of all unary calls */
    atomic_size_t streaming_bytes; /* and of all other calls */
    atomic_size_t transport_bytes; /* messages that are being sent, and
                                      request bodies that have no call yet */
    atomic_size_t first_bytes;     /* the part of `streaming_bytes` that is in
                                  uploads' first messages */
    struct rpcrt__rejections rejections; /* [pool_lock] */
    uint64_t scan_ns; /* when the timer last looked for slow clients */
    uint64_t log_ns;  /* the earliest time of the timer's next warning */
};

/* Embedded in struct rpcrt__session, and initialised to zero. */
struct rpcrt__budget_user {
    atomic_size_t sending; /* the session's messages in `transport_bytes` */
    /* The client's progress at the last scan for slow clients. [session's lock] */
    uint64_t progress;
    uint64_t stalled_ns; /* since when `progress` is unchanged */
    uint64_t greedy_ns;  /* since when it holds over half the budget, or 0 */
};

/* -- counting [any lock or none] ------------------------------------------- */

/* Return the bytes that count against the budget. */
size_t rpcrt__budget_used(const struct rpcrt_server *server);

/* Change one part of a call's count from `before` to `after` bytes. */
void rpcrt__budget_change(struct rpcrt_ctx *ctx, size_t before, size_t after);

/* Count the present size of the call's arena, which this thread must own. */
void rpcrt__budget_count_arena(struct rpcrt_ctx *ctx);

/* Return all bytes of a call that is being recycled. */
void rpcrt__budget_release(struct rpcrt_ctx *ctx);

/* Count a message while the transport has it. `n_sending` is the number
 * of such messages, including the one that has been sent. */
void rpcrt__budget_sending(struct rpcrt__session *session, size_t size);
void rpcrt__budget_sent(struct rpcrt__session *session, unsigned n_sending);

/* -- checks: each returns OK, or RESOURCE_EXHAUSTED ------------------------ */

/* Reserve the whole request of a new call, so that requests that have partly
 * arrived never wait for each other. [session's lock] */
enum rpcrt_code rpcrt__budget_open(struct rpcrt_ctx *ctx,
                                   const struct rpcrt__call_open *open,
                                   struct rpcrt__error *ret_why);

/* Check that the call's handler may start. Replies and unpacked requests may
 * have filled the budget since the call opened. [no lock] */
enum rpcrt_code rpcrt__budget_check_start(struct rpcrt_ctx *ctx,
                                          struct rpcrt__error *ret_why);

/* Set the error for a message of `size` bytes that can never fit. */
enum rpcrt_code rpcrt__budget_too_large(const struct rpcrt_ctx *ctx,
                                        size_t size,
                                        struct rpcrt__error *ret_why);

/* -- the session and the timer --------------------------------------------- */

/* Count the change of a session's `bodies` from `before`, and have the
 * protocol reject them if they outgrow the budget. [session's lock] */
void rpcrt__budget_bodies(struct rpcrt__session *session, size_t before);

/* Return true if a new call of `size` bytes fits beside `used` bytes. */
bool rpcrt__budget_fits(const struct rpcrt_server *server, size_t used,
                        size_t size);

/* After recent rejections, log them and end the calls of slow clients. Returns
 * the time of the next tick. Run `deferred` after you unlock. [server's lock] */
uint64_t rpcrt__budget_tick(struct rpcrt_server *server, uint64_t now_ns,
                            struct rpcrt__deferred *deferred);

#endif
