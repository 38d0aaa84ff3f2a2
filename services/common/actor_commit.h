/*
 * Lets an actor write records in its turn: the expectations, puts and deletions
 * that were queued in a struct common_work (store.h) become part of the turn's
 * commit. Readers find these records like any others.
 */
#ifndef SERVICES_COMMON_ACTOR_COMMIT_H
#define SERVICES_COMMON_ACTOR_COMMIT_H

#include "common/store.h"
#include "kv/v1/kv.pb-c.h"

#include <rpcrt/actor.h>

/* Move the queued transaction out of `work` without sending it. `ret_change`
 * lives as long as the records that `work` has read. Returns OK, the error that
 * `work` has failed with, or ABORTED if `work` used cached records, in which
 * case common_work_try() runs again with fresh ones. */
enum rpcrt_code common_change_take(struct common_work *work,
                                   Kv__V1__TxnRequest *ret_change);

/* Add a copy of `change` to the commit of the actor's turn. The turn fails if
 * `change` has a kind of comparison or operation that common_change_take()
 * doesn't produce. */
void common_actor_commit(struct rpcrt_actor *actor,
                         const Kv__V1__TxnRequest *change);

#endif
