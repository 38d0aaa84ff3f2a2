/*
 * Ejection (outlier detection): a server whose calls keep failing gets none for a
 * while, and then a trial call. That helps only if another server does better, so
 * a failure that all share, an "outage", readmits them all. Hold the channel's
 * lock for all of these functions.
 */
#ifndef RPCRT_CLIENT_BALANCING_EJECT_H
#define RPCRT_CLIENT_BALANCING_EJECT_H

#include "client/balancing/endpoint.h"

/* Return true if the endpoint isn't ejected, or is due for a trial call. */
bool rpcrt__eject_admits(const struct rpcrt__endpoint *endpoint,
                         uint64_t now_ns);

/* Make a call the trial of an ejected endpoint. */
void rpcrt__eject_begin_trial(struct rpcrt__endpoint *endpoint,
                              struct rpcrt_call *call);

/* Readmit an endpoint if the stream that got its first message is a trial. */
void rpcrt__eject_on_message(struct rpcrt__endpoint *endpoint,
                             const struct rpcrt_call *call);

/* Count the result of an attempt, which may eject or readmit endpoints. The call
 * must still be attached to its connection. */
void rpcrt__eject_on_result(struct rpcrt__endpoint *endpoint,
                            const struct rpcrt_call *call);

#endif
