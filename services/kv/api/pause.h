/*
 * A guard that detects when the process has been paused, and then delays writes
 * for a moment.
 *
 * A server that resumes reads old requests before it learns that their clients
 * have given up, and perhaps written newer values elsewhere. The delay lets it
 * read the cancellations first. A busy machine looks like a pause too, so a
 * write is only ever delayed here, never rejected.
 */
#ifndef KV_API_PAUSE_H
#define KV_API_PAUSE_H

#include "common/error.h"

#include <stdbool.h>

struct kvs_pause;

struct kvs_held {
    void (*release)(struct kvs_held *held); /* performs the delayed write, on
                                               the guard's thread */
    struct kvs_held *next;
};

/* Start the guard's thread. Returns OK or RESOURCE_EXHAUSTED. */
enum rpcrt_code kvs_pause_start(struct common_error *ret_error,
                                struct kvs_pause **ret_pause);

/* Stop and free the guard, which may be NULL. All calls must have finished. */
void kvs_pause_stop(struct kvs_pause *pause);

/* Return true if writes must be delayed now because of a recent pause. Returns
 * false if `pause` is NULL. */
bool kvs_pause_is_recent(struct kvs_pause *pause);

/* Queue a write; queued writes are released in order. Returns false if the hold
 * has ended meanwhile. The caller must then perform the write itself, because
 * later writes would overtake a queued one. */
RPCRT_MUST_CHECK bool kvs_pause_hold(struct kvs_pause *pause,
                                     struct kvs_held *held);

#endif
