/*
 * The internal side of a completion queue. A call joins the queue when it
 * starts, and rpcrt_queue_done() moves it to the ready list. It leaves when the
 * program takes it, uses it again or frees it. A stream stays in the running
 * list until it is removed, and each event also puts it in the ready list.
 *
 * A queue's lock guards its lists and its calls' `queue_state`. It may be
 * taken under a channel's lock, but not the other way round.
 */
#ifndef RPCRT_CLIENT_CALLS_QUEUE_H
#define RPCRT_CLIENT_CALLS_QUEUE_H

#include "core/list.h"
#include <rpcrt/queue.h>

/* Add a call that is about to start to the queue's running list. Returns true
 * if this thread is in the middle of a batch, so that the call may be held. A
 * batch is the calls that were ready when the first of them was taken. */
bool rpcrt__queue_join(struct rpcrt_queue *queue, struct rpcrt_call *call);

/* Do what rpcrt_queue_done() does for a list of undelivered calls, linked by
 * their `queue`, with one wake-up for all. */
void rpcrt__queue_deliver(struct rpcrt_queue *queue, struct rpcrt__list *calls);

/* Remove a call from its completion queue, if it is in one. A running call is
 * removed when it ends. */
void rpcrt__queue_leave(struct rpcrt_call *call);

/* Mark a stream as ready, if it is in a queue. The caller holds the channel's
 * lock. */
void rpcrt__queue_report_stream(struct rpcrt_call *call);

/* Remove a stream from its queue, if it is in one. */
void rpcrt__queue_remove_stream(struct rpcrt_call *call);

#endif
