/*
 * The streaming state of a call: a flow for each direction, and condition
 * variables for waiting threads. The call owns it, creates it for its first
 * streaming use, and keeps it for later uses. The channel's lock guards all
 * fields but `arena`, which belongs to the receiving thread.
 */
#ifndef RPCRT_CLIENT_CALLS_STREAM_H
#define RPCRT_CLIENT_CALLS_STREAM_H

#include "client/connections/connection.h"
#include "client/retries/replay.h"
#include "wire/flow.h"

/* The room for messages that a server has granted, if its protocol has to ask. */
struct rpcrt__own_allowance {
    uint32_t left;
    bool has_asked;
};

struct rpcrt__call_stream {
    struct rpcrt__outflow out;
    struct rpcrt__replay replay;
    struct rpcrt__own_allowance allowance;
    struct rpcrt__inflow in;
    pthread_cond_t readable; /* signalled when x_next() may no longer block */
    pthread_cond_t writable; /* signalled when x_send() may no longer block */
    bool readable_due; /* `readable` must be signalled before the unlock */
    bool writable_due;
    bool dropping;             /* discard incoming messages */
    struct rpcrt__arena arena; /* holds the message that was received last */
    bool has_inherited;        /* `arena` has an earlier use's result instead */
    bool lends_message;        /* the program has the message in `arena` */
};

/* Set up the stream state for a new use. Returns false if out of memory. */
bool rpcrt__call_stream_begin(struct rpcrt_call *call);

/* If the program has the stream's last message, move it to `call->previous`. */
void rpcrt__call_stream_set_aside(struct rpcrt_call *call);

/* Move the previous use's result into the new stream's arena, so that the program can
 * send it on. It lasts until the stream's first message is read, or the next use. */
void rpcrt__call_stream_inherit(struct rpcrt_call *call);

/* Clean up after the previous use, if that was a stream. If the stream is still
 * running, cancel it and return its method. Otherwise return NULL. */
const struct rpcrt_method *rpcrt__call_stream_leave(struct rpcrt_call *call);

/* Free a call's stream state, if it has any. Memory that the program may point
 * into moves to `lent`. */
void rpcrt__call_stream_free(struct rpcrt_call *call,
                             struct rpcrt__arena *lent);

/* -- for the protocol [locked] --------------------------------------------- */

/* Return true if a stream has a message, a half-close or a window update ready
 * to send. */
bool rpcrt__call_stream_has_output(const struct rpcrt_call *call);

/* Update the stream after part of its send queue was written: keep a finished
 * message for replay, and wake a blocked sender. `writable` is the queue's free
 * space before the write, and `piece` was its head. Pass NULL for `piece`
 * unless the outflow has `retain_sent` set. */
void rpcrt__call_stream_drained(struct rpcrt_call *call,
                                struct rpcrt__piece *piece, size_t writable);

/* Put the call back on its connection's `sending` list, if its stream has
 * something to send. */
void rpcrt__call_stream_schedule(struct rpcrt_call *call);

/* Receive part of a stream message, and wake the reader once a whole message is
 * available. Returns the errors of rpcrt__inflow_data(). */
enum rpcrt_code rpcrt__call_stream_data(struct rpcrt_call *call,
                                        const struct rpcrt__data *data,
                                        struct rpcrt__error *ret_error);

/* Queue an event that wakes the stream's reader, because a message, the headers
 * or the end has arrived. */
void rpcrt__call_stream_wake(struct rpcrt_call *call);

/* Broadcast `readable` and `writable`, if they are marked as due. */
void rpcrt__call_stream_signal(struct rpcrt_call *call);

/* Close the stream at the end of a use, and wake its threads. Received messages
 * stay readable, unless the call ended locally, as by a cancellation or its
 * deadline. */
void rpcrt__call_stream_end(struct rpcrt_call *call);

#endif
