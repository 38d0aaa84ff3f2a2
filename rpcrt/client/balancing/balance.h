/*
 * Load balancing: chooses the endpoint for each call, dials endpoints for
 * waiting calls, and builds the error when none can be reached. Hold the
 * channel's lock for all of these functions.
 */
#ifndef RPCRT_CLIENT_BALANCING_BALANCE_H
#define RPCRT_CLIENT_BALANCING_BALANCE_H

#include "client/balancing/endpoint.h"

/* Assign a call to a connection. If there is none, make the call wait for one,
 * or fail it. */
void rpcrt__channel_assign(struct rpcrt_call *call,
                           struct rpcrt__delivery *delivery);

/* Assign the waiting calls for which there is a connection now, and dial for
 * the rest. */
void rpcrt__channel_assign_waiting(struct rpcrt_channel *channel,
                                   struct rpcrt__delivery *delivery);

/* Attach the waiting calls that may be sent together with a new connection's
 * greeting. Only a channel with a single address does this. If the connection
 * fails to open, the calls go back to waiting. */
void rpcrt__channel_assign_early(struct rpcrt__connection *connection);

/* Dial the endpoints that need a connection. Returns when to check again. */
uint64_t rpcrt__channel_dial(struct rpcrt_channel *channel, uint64_t now_ns);

/* Handle a failed dial or resolution. If no other connection can be expected
 * soon, fail the waiting calls that aren't `wait_for_ready`. */
void rpcrt__channel_fail_waiting(struct rpcrt_channel *channel,
                                 struct rpcrt__delivery *delivery);

/* Set `ret_why` to the reason why the channel has no connection, and return
 * true. Returns false if it has one. */
bool rpcrt__channel_connect_error(const struct rpcrt_channel *channel,
                                  struct rpcrt__error *ret_why);

#endif
