/*
 * The page /metrics: collects the metrics of calls, server, process and
 * program.
 */
#include "common/certificates.h"
#include "common/daemon.h"
#include "common/process.h"
#include "common/reload.h"
#include "common/tracing.h"
#include "text/build.h"

#include <rpcrt/http.h>
#include <stdlib.h>

/* Add the server-wide metrics: reload status, workers, readiness and build. */
static void
print_server(const struct common_daemon *daemon, struct common_metrics *page)
{
    char failure[COMMON_ERROR_SIZE];
    char build[RPCRT__BUILD_SIZE];

    common_reload_failure(failure);
    common_gauge(
        page, "rpcrt_reload_failed",
        "1 if the last SIGHUP has changed nothing, as a file is wrong.",
        failure[0] != '\0');
    rpcrt_metrics_print_workers(daemon->server, common_metrics_add, page);
    common_gauge(page, "rpcrt_server_ready",
                 "1 while the server wants clients, as /readyz tells.",
                 atomic_load(&daemon->unready) ? 0 : 1);
    rpcrt__text_build(build);
    common_metric_begin(page, "rpcrt_build_info", "gauge",
                        "Always 1; the labels have version and build.");
    common_metrics_print(page,
                         "rpcrt_build_info{version=\"%s\",build=\"%s\"} 1\n",
                         rpcrt_version(), build);
}

static void
serve_metrics(void *arg, struct rpcrt_http_request *request)
{
    const struct common_daemon *daemon = arg;
    struct common_metrics page = {.text = NULL};

    rpcrt_metrics_print_grpc(daemon->metrics, common_metrics_add, &page);
    rpcrt_metrics_print(daemon->metrics, common_metrics_add, &page);
    print_server(daemon, &page);
    common_process_metrics(&page);
    common_certificates_metrics(&page);
    common_tracing_metrics(daemon, &page);
    if (daemon->add_metrics != NULL) {
        daemon->add_metrics(daemon->metrics_arg, &page);
    }
    rpcrt_http_answer(request, 200, "text/plain; version=0.0.4; charset=utf-8",
                      page.text, page.size);
    free(page.text);
}

enum rpcrt_code
common_metrics_serve(struct common_daemon *daemon)
{
    return rpcrt_http_add_page(daemon->server, "/metrics", RPCRT_HTTP_ADMIN,
                               serve_metrics, daemon);
}
