#include "common/metrics.h"

#define LABEL_SIZE 512u

void
common_metric_begin(struct rpcrt_http_metrics *page, const char *name,
                    const char *type, const char *help)
{
    rpcrt_http_metrics_format(page, "# HELP %s %s\n# TYPE %s %s\n", name, help,
                              name, type);
}

void
common_metric_value(struct rpcrt_http_metrics *page, const char *name,
                    const char *label, const char *text, double value)
{
    char escaped[LABEL_SIZE];
    size_t n = 0;

    for (; *text != '\0' && n + 2 < sizeof(escaped); text++) {
        if (*text == '\\' || *text == '"' || *text == '\n') {
            escaped[n++] = '\\';
        }
        escaped[n++] = *text == '\n' ? 'n' : *text;
    }
    rpcrt_http_metrics_format(page, "%s{%s=\"%.*s\"} %.15g\n", name, label,
                              (int)n, escaped, value);
}

void
common_gauge(struct rpcrt_http_metrics *page, const char *name,
             const char *help, double value)
{
    common_metric_begin(page, name, "gauge", help);
    rpcrt_http_metrics_format(page, "%s %.15g\n", name, value);
}

void
common_counter(struct rpcrt_http_metrics *page, const char *name,
               const char *help, double value)
{
    common_metric_begin(page, name, "counter", help);
    rpcrt_http_metrics_format(page, "%s %.15g\n", name, value);
}
