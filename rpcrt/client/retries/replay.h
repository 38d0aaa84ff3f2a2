/*
 * The replay buffer of a client-streaming or bidirectional call. It keeps the messages
 * that have been sent, so that the call can start over if the server refuses it unseen.
 *
 * The buffer is released for good when the server has accepted the call, when it
 * exceeds RPCRT__REPLAY_BYTES, or after RPCRT__REPLAY_MS. The channel's lock guards it.
 */
#ifndef RPCRT_CLIENT_RETRIES_REPLAY_H
#define RPCRT_CLIENT_RETRIES_REPLAY_H

#include "wire/flow.h"

/* The size limit of a replay buffer. Each message counts as its size plus
 * RPCRT__MESSAGE_COST. */
#define RPCRT__REPLAY_BYTES (256u << 10)
/* The time limit of a replay buffer. A refusal arrives within one round trip.
 * Without a limit, an idle stream whose server stays silent would hold its
 * first messages for days. */
#define RPCRT__REPLAY_MS 10000u

struct rpcrt_call;

/* A stream's replay buffer. It is in use while the stream's outflow has
 * `retain_sent` set. */
struct rpcrt__replay {
    struct rpcrt__list pieces; /* fully sent messages, oldest first */
    uint32_t size;
    uint32_t due_s; /* when to release the pieces, on the monotonic clock */
};

/* Initialise an empty replay buffer. Call it after rpcrt__outflow_init(). */
void rpcrt__replay_begin(struct rpcrt_call *call);

/* Take ownership of a fully sent message, to keep it for replay. Releases the
 * whole buffer if that exceeds the size limit. [locked] */
void rpcrt__replay_keep(struct rpcrt_call *call, struct rpcrt__piece *piece);

/* Free the buffered messages, and stop keeping new ones. [locked] */
void rpcrt__replay_release(struct rpcrt_call *call);

/* Release the buffer if its time is up. Returns when to check again. [locked] */
uint64_t rpcrt__replay_tick(struct rpcrt_call *call, uint64_t now_ns);

/* Queue all messages again, and the half-close if there was one. Returns false, and
 * adds the reason to the call's error, if the buffer was released. [locked] */
RPCRT_MUST_CHECK bool rpcrt__replay_rewind(struct rpcrt_call *call);

/* Shrink a send queue that rpcrt__replay_rewind() has enlarged, by the amount
 * just sent. `writable` is the queue's free space before that send. */
void rpcrt__replay_shrink_queue(struct rpcrt__outflow *out, size_t writable);

#endif
