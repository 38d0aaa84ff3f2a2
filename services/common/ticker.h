/*
 * A thread that runs a periodic task, such as recovery, expiry or cleanup.
 */
#ifndef SERVICES_COMMON_TICKER_H
#define SERVICES_COMMON_TICKER_H

#include "common/error.h"

#include <stdbool.h>
#include <stdint.h>

struct common_ticker;

/* The task, which runs on the ticker's thread. It returns true to run again at
 * once, or false to wait for the interval. */
typedef bool common_tick_fn(void *arg);

/* Start a ticker. `fn` runs at once, and then `every_ms` after each run ends.
 * Returns RESOURCE_EXHAUSTED if memory or a thread can't be allocated. */
enum rpcrt_code common_ticker_start(uint32_t every_ms, common_tick_fn *fn,
                                    void *arg, struct common_error *ret_error,
                                    struct common_ticker **ret_ticker);

/* Wait for the current run to end, then stop and free `ticker`, which may be
 * NULL. */
void common_ticker_stop(struct common_ticker *ticker);

#endif
