/*
 * The metrics that a daemon appends to the page /metrics: those of its server,
 * process and program.
 */
#include "common/certificates.h"
#include "common/daemon.h"
#include "common/process.h"
#include "common/reload.h"
#include "common/tracing.h"
#include "text/build.h"

/* Add the server-wide metrics: reload status, readiness and build. */
static void
print_server(const struct common_daemon *daemon,
             struct rpcrt_http_metrics *page)
{
    char failure[COMMON_ERROR_SIZE];
    char build[RPCRT__BUILD_SIZE];

    common_reload_failure(failure);
    common_gauge(
        page, "rpcrt_reload_failed",
        "1 if the last SIGHUP has changed nothing, as a file is wrong.",
        failure[0] != '\0');
    common_gauge(page, "rpcrt_server_ready",
                 "1 while the server wants clients, as /readyz tells.",
                 atomic_load(&daemon->unready) ? 0 : 1);
    rpcrt__text_build(build);
    common_metric_begin(page, "rpcrt_build_info", "gauge",
                        "Always 1; the labels have version and build.");
    rpcrt_http_metrics_format(
        page, "rpcrt_build_info{version=\"%s\",build=\"%s\"} 1\n",
        rpcrt_version(), build);
}

static void
append(void *arg, struct rpcrt_http_metrics *page)
{
    const struct common_daemon *daemon = arg;

    rpcrt_metrics_print_grpc(daemon->metrics, rpcrt_http_metrics_write, page);
    print_server(daemon, page);
    common_process_metrics(page);
    common_certificates_metrics(page);
    common_tracing_metrics(daemon, page);
    if (daemon->add_metrics != NULL) {
        daemon->add_metrics(daemon->metrics_arg, page);
    }
}

enum rpcrt_code
common_metrics_serve(struct common_daemon *daemon)
{
    const struct rpcrt_http_metrics_options options = {.append = append,
                                                       .append_arg = daemon,
                                                       .metrics =
                                                           daemon->metrics,
                                                       .admin_only = true};

    return rpcrt_http_add_metrics(daemon->server, &options);
}
