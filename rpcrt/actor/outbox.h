/*
 * Sends the messages of this process's actors. Each pair of sender and receiver
 * has a lane, which delivers its messages in order, one at a time. So an
 * unreachable actor delays no other. Functions need the system's lock, unless
 * their comment says otherwise.
 *
 *   rpcrt__outbox_put()
 *      |
 *      v               due                   sent
 *   shard->timers ---------> lane->messages -----> lane->in_flight
 *   (only if delayed)              ^                 |        |
 *                                  +---- backoff ----+        v
 *                                                           freed
 *
 * A lane passes a gate before it calls a peer, or gives up a message.
 *
 * The outbox owns a message throughout, even while it is in a local mailbox. A
 * lane is freed with its last message.
 */
#ifndef RPCRT_ACTOR_OUTBOX_H
#define RPCRT_ACTOR_OUTBOX_H

#include "actor/commit.h"
#include "actor/system.h"

struct rpcrt__lane {
    struct rpcrt__list node; /* in its shard, unless it has moved */
    struct rpcrt__idnode by_hash;
    struct rpcrt_actors *actors;
    struct rpcrt__shard *shard; /* the sender's */
    struct rpcrt__list messages;
    struct rpcrt__message *in_flight; /* the message being delivered, or NULL */
    struct rpcrt__deadline deadline;  /* time of the next attempt */
    struct rpcrt__ticket ticket;
    struct rpcrt__streak failures; /* of deliveries to other processes */
    uint32_t backoff_ms;
    bool moved; /* this process has lost the sender's shard */
};

/* Take ownership of a message, and send it now or at its `due_ms`. */
void rpcrt__outbox_put(struct rpcrt_actors *actors,
                       struct rpcrt__message *message);

/* Send the due messages in order, until one of them finds no memory. */
void rpcrt__outbox_resume(struct rpcrt_actors *actors);

/* Return true if a client has caused the first or the last of a lane's queued
 * messages. The last counts because it waits for all the others. */
bool rpcrt__lane_is_urgent(const struct rpcrt__lane *lane);

/* Handle the end of a delivery attempt, whose result is in `message->delivery`.
 * The lane retries the message, rejects it, or frees it and sends the next. */
void rpcrt__lane_done(struct rpcrt_actors *actors,
                      struct rpcrt__message *message);

/* The result of a message that no local or peer actor consumed: an external
 * server's reply, or an error. */
struct rpcrt__send_result {
    enum rpcrt_code code;
    const char *reason;
    const char *text;
    bool may_have_run;
    ProtobufCBinaryData body; /* the packed reply */
};

/* Finish a lane's in-flight message with `result`. For an ask, the sender gets
 * the result as its reply. Any other message is removed from the store; if it
 * failed, it is logged and, if durable, kept as a dead letter. If out of
 * memory, the message is sent again, unless that could execute it twice. */
void rpcrt__lane_complete(struct rpcrt__lane *lane,
                          const struct rpcrt__send_result *result);

/* Drop the unsent messages of a shard's actors. The shard's next owner sends
 * the durable ones. */
void rpcrt__outbox_forget(struct rpcrt_actors *actors, unsigned number);

/* Add a write to `commit` that stores an undeliverable message and its error
 * under "aside/", for operators. Doesn't need the lock. */
void rpcrt__dead_letter_add(struct rpcrt__commit *commit,
                            const rpcrt__envelope *envelope, uint32_t code,
                            const char *text);

#endif
