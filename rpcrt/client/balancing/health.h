/*
 * Client-side health checking (gRFC A17). If the service config asks for it and
 * the channel has several servers, each connection runs a grpc.health.v1 Watch.
 *
 * The Watch is a call that its connection owns. It isn't in channel->calls, isn't
 * counted in `n_calls`, and is never delivered. So it keeps no connection open and
 * causes no pings. Hold the channel's lock for all of these functions.
 */
#ifndef RPCRT_CLIENT_BALANCING_HEALTH_H
#define RPCRT_CLIENT_BALANCING_HEALTH_H

#include "client/calls/call.h"

/* How long calls wait for a new connection, and then for its first status, before
 * they settle for an unhealthy or ejected server. */
#define RPCRT__HEALTH_WAIT_NS (1000 * RPCRT__MS)

enum rpcrt__health_state {
    RPCRT__HEALTHY,        /* serving, or not checked */
    RPCRT__HEALTH_PENDING, /* a new connection awaits its first status */
    RPCRT__UNHEALTHY
};

struct rpcrt__health {
    enum rpcrt__health_state state;
    unsigned n_failures;      /* Watch calls that ended since the last status */
    struct rpcrt_call *watch; /* NULL until needed; reused for each attempt */
    uint64_t started_ns;      /* when the last Watch began */
    /* When the next may begin; RPCRT__NEVER while one runs, or if the server
     * can't be checked. */
    uint64_t due_ns;
    bool reported_ill; /* the last status wasn't SERVING */
    bool crowded;      /* a call waits for the running Watch's stream */
};

static inline bool
rpcrt__health_is_on(const struct rpcrt_channel *channel)
{
    return channel->config != NULL && channel->config->health_service != NULL;
}

/* Begin to check a connection that has just come up. */
void rpcrt__health_begin(struct rpcrt__connection *connection);

/* Start a Watch if one is due, and end the wait for a late first status. Returns
 * when to check again. */
uint64_t rpcrt__health_tick(struct rpcrt__connection *connection,
                            uint64_t now_ns);

/* Apply the statuses that a connection's Watch has received. */
void rpcrt__health_read(struct rpcrt__connection *connection);

/* Handle the end of a Watch, in place of rpcrt__call_end(). */
void rpcrt__health_ended(struct rpcrt__connection *connection,
                         enum rpcrt_code code, enum rpcrt_origin origin);

/* Pause the Watch soon, because a call waits for an HTTP/2 stream. */
void rpcrt__health_on_queued(struct rpcrt__connection *connection);

/* Pause the Watch if it may be why a server refused `call` with
 * RESOURCE_EXHAUSTED. Returns true if it did. */
bool rpcrt__health_make_room(const struct rpcrt_call *call);

/* Cancel the Watch, if any, of a connection that is draining or dead. */
void rpcrt__health_stop(struct rpcrt__connection *connection);

#endif
