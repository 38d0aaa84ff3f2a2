/*
 * Logs successful calls that took long (--log-slow-ms). Failed calls are logged
 * anyway, and streams last as long as their client likes.
 */
#ifndef SERVICES_COMMON_LOG_SLOW_H
#define SERVICES_COMMON_LOG_SLOW_H

#include "common/log.h"

#include <rpcrt/interceptor.h>

struct common_slow {
    uint64_t ms; /* log what takes as long; 0: nothing */
    struct rpcrt_logger logger;
    struct rpcrt_server_interceptor line; /* writes it */
};

/* Log the calls of a server. The struct, with its time set, and the log stay where
 * they are. As common_log_calls(). */
RPCRT_MUST_CHECK enum rpcrt_code common_slow_log(struct common_slow *slow,
                                                 struct common_log *log,
                                                 struct rpcrt_server *server);

#endif
