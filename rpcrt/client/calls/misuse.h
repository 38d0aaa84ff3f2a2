/*
 * Reports misuse of a call: a function called out of order, or for the wrong
 * kind of method. Such a function only returns an error. The running use, or
 * the existing result, is unchanged.
 *
 * So the error is stored per thread, not in the call. The thread that made the
 * mistake sees it as the call's code and message, until a correct start or a
 * similar operation clears it, or the thread's next misuse of any call replaces
 * it.
 */
#ifndef RPCRT_CLIENT_CALLS_MISUSE_H
#define RPCRT_CLIENT_CALLS_MISUSE_H

#include "client/calls/call.h"
#include "core/thread.h"

/* Record a misuse of `call` for this thread, with a message. Returns
 * FAILED_PRECONDITION. */
enum rpcrt_code rpcrt__misuse(struct rpcrt_call *call, const char *format, ...)
    RPCRT_PRINTF(2, 3);

/* Return true, and record a misuse, if this process was forked from one that
 * used the library. */
bool rpcrt__misuse_forked(struct rpcrt_call *call);

/* Record as misuse an access to a stream that the call's next use has
 * cancelled. Returns FAILED_PRECONDITION. */
enum rpcrt_code rpcrt__misuse_cancelled_stream(struct rpcrt_call *call);

/* Record as misuse an attempt to start a call that is still in use. Returns
 * FAILED_PRECONDITION. */
enum rpcrt_code rpcrt__misuse_twice(struct rpcrt_call *call,
                                    const struct rpcrt_method *method);

/* Reject a non-blocking start of a call that is still in use. The error is
 * reported to `done`. If there is none, or it is rpcrt_queue_done(), the next
 * function that takes the call's result outside the channel's callbacks reports
 * it. */
void rpcrt__misuse_begin(struct rpcrt_call *call,
                         const struct rpcrt_method *method, rpcrt_done_fn *done,
                         void *arg);

/* Clear this thread's recorded misuse of `call`, after a correct operation.
 * Does nothing during the callback of the call's rejected start. */
void rpcrt__misuse_forget(struct rpcrt_call *call);

/* Return the message of this thread's last misuse if it concerns `call` and
 * hasn't been cleared, or else NULL. */
const char *rpcrt__misuse_text(const struct rpcrt_call *call);

/* Return true if the call's result may be taken; otherwise record the misuse.
 * `opened` selects an opened stream rather than a started call. For a started
 * call without a completion callback, this waits for its end if that is
 * safe. */
bool rpcrt__misuse_check(struct rpcrt_call *call, bool opened);

/* Return true if the call's result may be taken. This is rpcrt__misuse_check()
 * with an inline fast path. */
static inline bool
rpcrt__misuse_none(struct rpcrt_call *call, bool opened)
{
    return (!rpcrt__forked && !atomic_load(&call->misused) &&
            !atomic_load(&call->started_twice) && call->method != NULL &&
            rpcrt__is_opened(call) == opened &&
            (opened || atomic_load(&call->blocked) == RPCRT__OVER)) ||
           rpcrt__misuse_check(call, opened);
}

/* Return true, and record a misuse, if waiting for the call could deadlock:
 * this thread is in a callback of the call's channel, or is an HTTP thread that
 * the channel may need. */
bool rpcrt__misuse_wait(struct rpcrt_call *call);

/* Cancel a use that has no completion callback, and wait for it to end. This is
 * safe inside a callback. */
void rpcrt__call_abandon(struct rpcrt_call *call);

/* Run the pending completion callbacks of rejected starts: those of `call`, or
 * all of the channel's if it is NULL. [locked; unlocks meanwhile] */
void rpcrt__channel_complete_rejected(struct rpcrt_channel *channel,
                                      const struct rpcrt_call *call);

#endif
