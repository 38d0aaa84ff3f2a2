/*
 * Writes the records of record.proto as part of an actor's turn. They are
 * stored beside the actor's state, so that handlers can read them without
 * calling the actor.
 */
#ifndef PETSTORE_ACTORS_RECORDS_H
#define PETSTORE_ACTORS_RECORDS_H

#include <rpcrt/actor.h>
#include <stdbool.h>

/* Write `record` under `key` when the turn commits, or delete the key if
 * `record` is NULL. */
void shop_record_put(struct rpcrt_actor *actor, const char *key,
                     const ProtobufCMessage *record);

/* Write `key` with an empty value if `present` is true, and otherwise delete
 * it. */
void shop_record_put_key(struct rpcrt_actor *actor, const char *key,
                         bool present);

#endif
