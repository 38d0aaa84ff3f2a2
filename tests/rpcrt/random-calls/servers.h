/*
 * Serve the calls of a round: with handlers that follow the plan, or with relays in front of them.
 */
#ifndef TESTS_RANDOM_CALLS_SERVERS_H
#define TESTS_RANDOM_CALLS_SERVERS_H

#include "rpcrt/random-calls/history.h"

/* The `self` of a server's handlers. */
struct service {
    bool doomed; /* the server will stop without a full drain */
    struct rpcrt_channel *backend; /* for relays */
    struct rpcrt_queue *queue;     /* has the calls to the backend */
    /* Unary handlers that run: of each method, on workers, and those that block. */
    atomic_uint n_running[N_KINDS], n_pooled, n_blocking;
};

/* -- servers.c ------------------------------------------------------------- */

void servers_start(void);

/* Return the address that clients use for a server. */
const char *servers_address(unsigned number);

/* Drain and free the servers. If the clients have left, check first that all gauges return to 0. */
void servers_stop(void);

rpcrt_log_fn servers_check_line;

/* -- handler.c ------------------------------------------------------------- */

rpcrt_glue_fn handler_serve;

/* Return the plan of an incoming call, and record whether its server is doomed. */
struct plan handler_identify(const struct service *service,
                             struct rpcrt_ctx *ctx);

/* Finish the deferred unary calls whose delay has passed. */
void handler_finish_due(void);

/* -- relay.c --------------------------------------------------------------- */

rpcrt_glue_fn relay_serve;

/* Advance up to `limit` relays whose calls are ready in `queue`. */
void relay_dispatch(struct rpcrt_queue *queue, unsigned limit);

#endif
