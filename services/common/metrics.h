/*
 * Writes metrics in Prometheus's text format. metrics_page.c collects them for
 * the page /metrics.
 */
#ifndef SERVICES_COMMON_METRICS_H
#define SERVICES_COMMON_METRICS_H

#include <rpcrt/http.h>

struct common_daemon;

/* Add a gauge or a counter with a single value. `name` and `help` aren't
 * escaped. */
void common_gauge(struct rpcrt_http_metrics *page, const char *name,
                  const char *help, double value);
void common_counter(struct rpcrt_http_metrics *page, const char *name,
                    const char *help, double value);

/* Begin a metric of `type` "gauge", "counter" or "summary". Then add each value
 * with common_metric_value(), which escapes the label's `text`. */
void common_metric_begin(struct rpcrt_http_metrics *page, const char *name,
                         const char *type, const char *help);
void common_metric_value(struct rpcrt_http_metrics *page, const char *name,
                         const char *label, const char *text, double value);

/* Add the /metrics page. Call this before the server listens. Returns the
 * result of rpcrt_http_add_metrics(). */
enum rpcrt_code common_metrics_serve(struct common_daemon *daemon);

#endif
