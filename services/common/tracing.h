/*
 * Sends a daemon's spans to its log or, with --trace-to, to an OpenTelemetry
 * collector.
 */
#ifndef SERVICES_COMMON_TRACING_H
#define SERVICES_COMMON_TRACING_H

#include "common/daemon.h"

/* Set up `daemon->tracer` from the flags. Returns 0, or reports the error and
 * returns the exit code for main(). */
RPCRT_MUST_CHECK int common_tracing_begin(struct common_daemon *daemon);

/* Add the counters of sent and dropped spans to `page`, if spans go to a
 * collector. */
void common_tracing_metrics(const struct common_daemon *daemon,
                            struct rpcrt_http_metrics *page);

/* Send the remaining spans and free the exporter. Free the server and the
 * channels first. */
void common_tracing_end(struct common_daemon *daemon);

#endif
