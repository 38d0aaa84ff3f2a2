/*
 * A thread that keeps a copy of a store's status for /metrics. Reading the
 * status may wait for the disk, which a page's I/O thread must never do.
 */
#ifndef KV_API_SAMPLER_H
#define KV_API_SAMPLER_H

#include "common/log.h"
#include "kv/store/engine.h"

struct kvs_sampler;

/* Read the status of `engine`, and start the thread that reads it four times a
 * second. It warns in `log` when the store's files are deleted or moved.
 * Returns OK or RESOURCE_EXHAUSTED. */
enum rpcrt_code kvs_sampler_start(struct kvs_engine *engine,
                                  const struct common_log *log,
                                  struct common_error *ret_error,
                                  struct kvs_sampler **ret_sampler);

/* Stop and free a sampler, before closing its engine. Accepts NULL. */
void kvs_sampler_stop(struct kvs_sampler *sampler);

/* Copy the last status, without waiting for the disk. While the thread itself
 * waits, that time is added to `still_ms`. Returns false if the last read
 * failed. */
bool kvs_sampler_get(struct kvs_sampler *sampler,
                     struct kvs_status *ret_status);

#endif
