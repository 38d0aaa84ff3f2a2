/*
 * Make one planned call after another with a call object, and record the results.
 */
#ifndef TESTS_RANDOM_CALLS_SLOT_H
#define TESTS_RANDOM_CALLS_SLOT_H

#include "rpcrt/random-calls/history.h"

struct slot {
    struct rpcrt_call *call;
    /* A copy that is freed with the call, so that ASan sees any later use. */
    struct rpcrt_method *methods;
    const struct rpcrt_method *method;
    struct plan plan;
    Planned__Part request; /* unless the requests are a stream */
    unsigned n_sent, n_received;
    bool requests_ended;
    uint64_t interrupt_at_ns;
    atomic_bool busy; /* slot_prepare() sets it, and the client clears it */
};

/* Take the round's next call, and return its id. Return 0 if none is left. */
unsigned slot_next_id(bool only_unary);

/* Prepare call `id`. If the slot has no call object, create one on `channel`. */
void slot_prepare(struct slot *slot, struct rpcrt_channel *channel,
                  unsigned id);

void slot_open_stream(struct slot *slot);

/* Send the next request, or end the requests. */
void slot_send(struct slot *slot);

/* Receive and check a stream's next reply. Return false if there are no more. */
bool slot_receive(struct slot *slot);

/* Check and record the result of a blocking unary call. */
void slot_record(struct slot *slot, enum rpcrt_code code,
                 const ProtobufCMessage *reply);

/* Take, check and record the result of any other call. */
void slot_finish(struct slot *slot);

/* Return true once, when it is time to cancel, free or reuse the running call. */
bool slot_take_interruption(struct slot *slot);

/* Record that the client will never see the result of the running call, if there is one. */
void slot_abandon(struct slot *slot);

/* Free the call object. The slot can be prepared again. */
void slot_free_call(struct slot *slot);

#endif
