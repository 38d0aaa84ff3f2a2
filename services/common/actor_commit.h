/*
 * Lets an actor write records in its turn: the expectations, puts and deletions
 * of a work (store.h) become part of the turn's commit. Readers find these
 * records like any others.
 */
#ifndef SERVICES_COMMON_ACTOR_COMMIT_H
#define SERVICES_COMMON_ACTOR_COMMIT_H

#include "common/store.h"
#include "kv/v1/kv.pb-c.h"

#include <rpcrt/actor.h>

/* Take the next commit out of a work. It lasts as long as the records that were read
 * there. OK; ABORTED while common_work_try() reads optimistically, which then reads anew;
 * or what the work has failed with. */
RPCRT_MUST_CHECK enum rpcrt_code
common_change_take(struct common_work *work, Kv__V1__TxnRequest *ret_change);

/* Have a turn make a change; it is copied. One that is none of common_change_take()
 * makes the turn fail. */
void common_actor_commit(struct rpcrt_actor *actor,
                         const Kv__V1__TxnRequest *change);

#endif
