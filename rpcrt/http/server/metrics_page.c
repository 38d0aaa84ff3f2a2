/*
 * The page /metrics, for Prometheus.
 */
#include "http/server/http_port.h"

#include "http/format.h"
#include <rpcrt/metrics.h>

struct rpcrt_http_metrics {
    struct http_buffer text;
    bool failed; /* some text is missing */
};

void
rpcrt_http_metrics_write(void *page, const char *text, size_t size)
{
    struct rpcrt_http_metrics *to = page;

    to->failed = to->failed || !http_buffer_add(&to->text, text, size);
}

void
rpcrt_http_metrics_format(struct rpcrt_http_metrics *page, const char *format,
                          ...)
{
    va_list args;

    va_start(args, format);
    page->failed =
        page->failed || !http_add_formatted(&page->text, format, args);
    va_end(args);
}

static void
serve_metrics(void *arg, struct rpcrt_http_request *request)
{
    static const char failure[] = "The metrics could not be printed.\n";
    const struct http_settings *settings = arg;
    const struct rpcrt_http_metrics_options *options = &settings->metrics_page;
    struct rpcrt_http_metrics page = {};

    rpcrt_metrics_print(options->metrics != NULL ? options->metrics
                                                 : settings->own_metrics,
                        rpcrt_http_metrics_write, &page);
    rpcrt_metrics_print_workers(settings->server, rpcrt_http_metrics_write,
                                &page);
    if (options->append != NULL) {
        options->append(options->append_arg, &page);
    }
    if (!page.failed &&
        http_buffer_at(&page.text)[http_buffer_size(&page.text) - 1] != '\n') {
        rpcrt_http_metrics_write(&page, "\n", 1);
    }
    if (page.failed) {
        rpcrt_http_answer(request, 500, "text/plain", failure,
                          sizeof failure - 1);
    } else {
        rpcrt_http_answer(
            request, 200, "text/plain; version=0.0.4; charset=utf-8",
            http_buffer_at(&page.text), http_buffer_size(&page.text));
    }
    http_buffer_free(&page.text);
}

/* Give the server a set of metrics, which it frees with its settings. */
static enum rpcrt_code
count_calls(struct http_settings *settings)
{
    struct rpcrt_metrics *metrics;

    if (rpcrt_metrics_new(&metrics) != RPCRT_OK) {
        return http_settings_fail(RPCRT_RESOURCE_EXHAUSTED, "no memory");
    }
    const struct rpcrt_server_interceptor counter =
        rpcrt_metrics_server(metrics);
    const enum rpcrt_code code =
        rpcrt_server_add_interceptor(settings->server, &counter);

    if (code != RPCRT_OK) {
        rpcrt_metrics_free(metrics);
        return code;
    }
    settings->own_metrics = metrics;
    return RPCRT_OK;
}

enum rpcrt_code
rpcrt_http_add_metrics(struct rpcrt_server *server,
                       const struct rpcrt_http_metrics_options *options)
{
    static const struct rpcrt_http_metrics_options defaults;
    struct http_settings *settings = http_settings_find(server);
    enum rpcrt_code code = RPCRT_OK;

    if (settings == NULL || settings->opened) {
        return http_settings_fail(RPCRT_FAILED_PRECONDITION,
                                  "add /metrics after rpcrt_http_enable(), "
                                  "and before you listen");
    }
    options = options != NULL ? options : &defaults;
    if (options->metrics == NULL && settings->own_metrics == NULL) {
        code = count_calls(settings);
    }
    if (code == RPCRT_OK) {
        code = rpcrt_http_add_page(server, "/metrics",
                                   options->admin_only ? RPCRT_HTTP_ADMIN
                                                       : RPCRT_HTTP_LOCAL,
                                   serve_metrics, settings);
    }
    if (code == RPCRT_OK) {
        settings->metrics_page = *options;
    }
    return code;
}
