/*
 * Finds a program's mistakes with memory in a turn, before they reach the store.
 * Each fails the turn.
 */
#ifndef RPCRT_ACTOR_MISTAKES_H
#define RPCRT_ACTOR_MISTAKES_H

#include "actor/turn.h"

/* Return true if a message that the turn sends can be packed. Otherwise set
 * `turn->mistake`, which calls the message `name`. */
bool rpcrt__turn_check(struct rpcrt_actor *turn,
                       const ProtobufCMessageDescriptor *type,
                       const ProtobufCMessage *message, const char *name);

/* Call the program's function `number`, and return its code. If the turn is to
 * commit, check its state, its `reply` unless that is NULL, and the values that it has
 * put. */
enum rpcrt_code rpcrt__turn_call_checked(struct rpcrt_actor *turn,
                                         uint32_t number,
                                         const ProtobufCMessage *body,
                                         ProtobufCMessage *reply);

#endif
