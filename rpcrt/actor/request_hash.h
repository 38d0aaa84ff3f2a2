/*
 * The hashes by which a repeated request is recognised. They are stored, and
 * other versions compare them, so their values must never change.
 *
 * `request` hashes the members of the C structs. `portable_request` hashes
 * integers as 64 bits and submessages as their packed bytes, so it survives a
 * change such as int32 to int64, or a message to bytes. Neither survives an edit
 * that changes the request's values, their presence or their order.
 *
 * Both leave out sensitive fields, so that those can't be guessed from the store.
 */
#ifndef RPCRT_ACTOR_REQUEST_HASH_H
#define RPCRT_ACTOR_REQUEST_HASH_H

#include "actor/system.h"

/* Set both hashes of `request` in `identity`. They are 0 if it has unknown
 * fields, because a newer program would compute other hashes. Returns false if
 * out of memory. */
bool rpcrt__request_hash(const struct rpcrt__hash_key *key,
                         const struct rpcrt_file *file,
                         const ProtobufCMessage *request,
                         Rpcrt__Actor__V1__Identity *identity);

/* Return true if two calls may have the same request. */
bool rpcrt__request_matches(const Rpcrt__Actor__V1__Identity *a,
                            const Rpcrt__Actor__V1__Identity *b);

#endif
