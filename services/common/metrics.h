/*
 * Writes metrics in Prometheus's text format. metrics_page.c collects them for
 * the page /metrics.
 */
#ifndef SERVICES_COMMON_METRICS_H
#define SERVICES_COMMON_METRICS_H

#include <rpcrt/server.h>

struct common_daemon;

/* A growing buffer for the text of the /metrics page. */
struct common_metrics {
    char *text;
    size_t size;
    size_t capacity;
};

/* Append `text` to the page. `arg` is the struct common_metrics. */
void common_metrics_add(void *arg, const char *text, size_t size);
void common_metrics_print(struct common_metrics *page, const char *format, ...)
    RPCRT_PRINTF(2, 3);

/* A callback that adds a program's own metrics. It may run on any thread while
 * the program serves. */
typedef void common_metrics_fn(void *arg, struct common_metrics *page);

/* Add a gauge or a counter with a single value. `name` and `help` aren't
 * escaped. */
void common_gauge(struct common_metrics *page, const char *name,
                  const char *help, double value);
void common_counter(struct common_metrics *page, const char *name,
                    const char *help, double value);

/* Begin a metric of `type` "gauge", "counter" or "summary". Then add each value
 * with common_metric_value(), which escapes the label's `text`. */
void common_metric_begin(struct common_metrics *page, const char *name,
                         const char *type, const char *help);
void common_metric_value(struct common_metrics *page, const char *name,
                         const char *label, const char *text, double value);

/* Add the /metrics page. Call this before the server listens. Returns the
 * result of rpcrt_http_add_page(). */
enum rpcrt_code common_metrics_serve(struct common_daemon *daemon);

#endif
