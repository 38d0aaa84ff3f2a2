/*
 * Holds back the calls that a thread starts while it takes a batch of calls out
 * of a completion queue, so that they share one message and one system call.
 *
 * A held call is launched like any other, and waits in its connection's
 * `sending` list. So it goes out with anything else that its channel sends.
 * Otherwise its thread sends it (core/held.h), or a timer does.
 */
#ifndef RPCRT_CLIENT_CALLS_HOLD_H
#define RPCRT_CLIENT_CALLS_HOLD_H

#include "client/calls/call.h"

/* How long a call is held at most. Tests raise it to rule the timer out. */
extern uint64_t rpcrt__hold_ns;

/* Hold a call that has just been launched. Returns false if the caller must
 * flush the channel instead. [locked] */
bool rpcrt__call_hold(struct rpcrt_call *call);

#endif
