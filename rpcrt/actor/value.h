/*
 * Converts an actor's value between memory and the store. In memory, it is the
 * program's packed state followed by a packed State, and the boundary is known.
 * docs/actors.md describes the stored forms.
 */
#ifndef RPCRT_ACTOR_VALUE_H
#define RPCRT_ACTOR_VALUE_H

#include "core/arena.h"
#include <stdint.h>

struct rpcrt__actor_value {
    uint8_t *bytes; /* from rpcrt__alloc(); NULL if there is no value yet */
    size_t size;
    size_t state_size; /* the leading bytes that are the program's state */
};

/* Return the stored form of a value, whose State must have a stamp. The result
 * points into `value` or `arena`. Its data is NULL if out of memory. */
ProtobufCBinaryData
rpcrt__actor_value_write(const struct rpcrt__actor_value *value,
                         struct rpcrt__arena *arena);

/* Read a stored value whose state has the type `type`. `ended` says that the
 * turn which stored it ended the actor. A malformed value counts as a state, so
 * that the turn reports it. Returns false if out of memory. */
RPCRT_MUST_CHECK bool
rpcrt__actor_value_read(ProtobufCBinaryData stored,
                        const ProtobufCMessageDescriptor *type, bool ended,
                        struct rpcrt__actor_value *ret_value);

/* Return the stamp of a stored value, or 0 if it has none. */
uint64_t rpcrt__actor_value_stamp(ProtobufCBinaryData stored);

#endif
