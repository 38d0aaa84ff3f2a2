/*
 * Metrics for Prometheus: interceptors that count calls and measure their
 * latency. They work for clients and servers, and count by method and status
 * code. The output is in the Prometheus text format. To serve it at /metrics,
 * rpcrt_http_add_metrics() is all that a server needs.
 */
#ifndef RPCRT_METRICS_H
#define RPCRT_METRICS_H

#include <rpcrt/interceptor.h>

RPCRT_BEGIN_DECLS

struct rpcrt_metrics;

/** Create a set of metrics. Any number of servers and channels may share it.
 * Returns OK or RESOURCE_EXHAUSTED. */
RPCRT_API enum rpcrt_code rpcrt_metrics_new(struct rpcrt_metrics **ret_metrics);

/** Free a set of metrics. Free the servers and channels that use it first. NULL
 * does nothing. */
RPCRT_API void rpcrt_metrics_free(struct rpcrt_metrics *metrics);

/** Return an interceptor that records the calls of a server or a channel. */
RPCRT_API struct rpcrt_server_interceptor
rpcrt_metrics_server(struct rpcrt_metrics *metrics);
RPCRT_API struct rpcrt_client_interceptor
rpcrt_metrics_client(struct rpcrt_metrics *metrics);

/** A callback that receives a piece of text, which is not zero-terminated. */
typedef void rpcrt_text_fn(void *arg, const char *text, size_t size);

/**
 * Print all metrics, line by line:
 *
 *   rpcrt_server_calls_running{method="/kv.v1.Kv/Put"} 1
 *   rpcrt_server_calls_total{method="/kv.v1.Kv/Put",code="OK"} 12
 *   rpcrt_server_call_seconds_bucket{method="/kv.v1.Kv/Put",le="0.000512"} 9
 *   rpcrt_server_queue_seconds_sum{method="/kv.v1.Kv/Put"} 0.000420
 *
 * The last is a histogram of rpcrt_ctx_queued_us(). A code's series appears with
 * its first calls, which Prometheus's rate() therefore misses. The services' alert
 * CallsFailing shows how to count them too.
 *
 * Any thread may call this, even while calls are running.
 */
RPCRT_API void rpcrt_metrics_print(struct rpcrt_metrics *metrics,
                                   rpcrt_text_fn *fn, void *arg);

/** Print the load on a server's workers, from rpcrt_server_get_stats():
 * rpcrt_server_workers_busy, _workers_max, _calls_queued, _calls_shed_total,
 * _methods_late, _room_waits_total and _loan_bytes. */
RPCRT_API void rpcrt_metrics_print_workers(struct rpcrt_server *server,
                                           rpcrt_text_fn *fn, void *arg);

/**
 * Print a server's metrics under the names that gRPC servers commonly use.
 * Existing gRPC dashboards then work. The transport is an extra label:
 *
 *   grpc_server_started_total, _handled_total, _msg_received_total and
 *   _msg_sent_total{grpc_type="unary",grpc_service="kv.v1.Kv",grpc_method="Put",
 *                   transport="http"}; _handled_total also has grpc_code="OK"
 *   grpc_server_handling_seconds: one histogram for all transports
 */
RPCRT_API void rpcrt_metrics_print_grpc(struct rpcrt_metrics *metrics,
                                        rpcrt_text_fn *fn, void *arg);

/**
 * Return a latency quantile of a method, in microseconds. The result may be up
 * to an eighth too high. It is 0 if there were no calls.
 *
 * server  true for calls served, false for calls made
 * share   the quantile, such as 0.5 for the median, or 0.99
 */
RPCRT_API uint64_t rpcrt_metrics_quantile_us(struct rpcrt_metrics *metrics,
                                             bool server, const char *method,
                                             double share);

RPCRT_END_DECLS

#endif
