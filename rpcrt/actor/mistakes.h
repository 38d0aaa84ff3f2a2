/*
 * Finds a program's mistakes with memory in a turn, before they reach the store.
 * What would crash the process fails the turn. What works by luck gets a warning.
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
 * commit, check its state, `*reply` and the values that it has put. The state and
 * the reply may be replaced by copies. `*reply` is NULL if the function has none. */
enum rpcrt_code rpcrt__turn_call_checked(struct rpcrt_actor *turn,
                                         uint32_t number,
                                         const ProtobufCMessage *body,
                                         ProtobufCMessage **reply);

/* Warn that the leftovers (core/leftover.h) of function `number` have reached their bound. */
void rpcrt__turn_warn_of_overflow(struct rpcrt_actor *turn, uint32_t number,
                                  size_t size_max);

#endif
