/*
 * The error for a thread that could not be started.
 */
#ifndef RPCRT_NET_THREADS_H
#define RPCRT_NET_THREADS_H

#include "core/error.h"

/* Set `ret_error` to report that a thread couldn't be started for `action` on
 * `address`, and return RESOURCE_EXHAUSTED. The message gives the stack size if
 * that was the cause. Otherwise it gives the process's thread count, which may
 * be near a limit. */
enum rpcrt_code rpcrt__thread_error(struct rpcrt__error *ret_error,
                                    const char *action, const char *address);

#endif
