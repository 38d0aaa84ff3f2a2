/*
 * Logs slow successful unary calls (--log-slow-ms). Failed calls are logged
 * anyway, and streams last as long as their client likes.
 */
#ifndef SERVICES_COMMON_LOG_SLOW_H
#define SERVICES_COMMON_LOG_SLOW_H

#include "common/log.h"

#include <rpcrt/interceptor.h>

struct common_slow {
    uint64_t ms; /* log calls that take at least this long; 0: off */
    struct rpcrt_logger logger;
    struct rpcrt_server_interceptor line; /* writes the log line */
};

/* Add an interceptor that logs the server's slow calls. Set `slow->ms` first.
 * Neither `slow` nor `log` may move afterwards. Returns OK, or the error from
 * rpcrt_server_add_interceptor(). */
enum rpcrt_code common_slow_log(struct common_slow *slow,
                                struct common_log *log,
                                struct rpcrt_server *server);

#endif
