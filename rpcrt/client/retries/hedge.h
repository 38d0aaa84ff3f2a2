/*
 * Hedging: further attempts start after a delay, while the first is still
 * running. Each hedge is a separate call that shares the primary call's
 * request. The first attempt to succeed, or to fail with a fatal code, decides
 * the result, but a hedge's local failure doesn't while other attempts remain.
 * The primary call takes over the deciding attempt's memory, and the other
 * attempts are cancelled.
 */
#ifndef RPCRT_CLIENT_RETRIES_HEDGE_H
#define RPCRT_CLIENT_RETRIES_HEDGE_H

#include "client/retries/retry.h"

/* Return true if the call uses hedging. */
bool rpcrt__hedge_is_on(const struct rpcrt_call *call);

/* Handle the failure of the primary call's own attempt. Returns true if the
 * call continues, because a hedge is running or scheduled. [locked] */
bool rpcrt__hedge_continue(struct rpcrt_call *call, enum rpcrt_code code,
                           enum rpcrt_origin origin);

/* Start the next hedged attempt, if one is still allowed. [locked] */
void rpcrt__hedge_start(struct rpcrt_call *call, uint64_t now_ns,
                        struct rpcrt__delivery *delivery);

/* Cancel the remaining hedges of an ended call, before it is delivered. Call
 * this without the lock. */
void rpcrt__hedge_end(struct rpcrt_call *call);

#endif
