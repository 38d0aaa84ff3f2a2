#include "common/tracing.h"

#include <rpcrt/channel.h>
#include <rpcrt/otlp.h>
#include <stdio.h>

int
common_tracing_begin(struct common_daemon *daemon)
{
    const struct rpcrt_otlp_options options = {.default_service =
                                                   daemon->log.program,
                                               .log = common_log_line,
                                               .log_arg = &daemon->log,
                                               .proxy = daemon->trace_proxy};
    char text[RPCRT_TEXT_SIZE + 16];
    enum rpcrt_code code;

    daemon->tracer =
        (struct rpcrt_tracer){.fn = common_log_span,
                              .arg = &daemon->log,
                              .sample_one_in = (uint32_t)daemon->trace_one_in};
    if (daemon->trace_to == NULL) {
        return daemon->trace_proxy == NULL
                   ? 0
                   : common_daemon_usage(daemon,
                                         "--trace-proxy needs --trace-to");
    }
    code = rpcrt_otlp_new(daemon->trace_to, &options, &daemon->otlp);
    if (code != RPCRT_OK) {
        (void)snprintf(text, sizeof(text), "--trace-to: %s",
                       rpcrt_last_error());
        return code == RPCRT_INVALID_ARGUMENT
                   ? common_daemon_usage(daemon, text)
                   : common_daemon_fail(daemon, text);
    }
    daemon->tracer = rpcrt_otlp_tracer(daemon->otlp);
    if (daemon->trace_one_in > 0) {
        daemon->tracer.sample_one_in = (uint32_t)daemon->trace_one_in;
    } else if (daemon->tracer.fn != NULL) {
        daemon->trace_one_in = daemon->tracer.sample_one_in;
    }
    return 0;
}

void
common_tracing_metrics(const struct common_daemon *daemon,
                       struct rpcrt_http_metrics *page)
{
    struct rpcrt_otlp_stats stats;

    if (daemon->otlp == NULL) {
        return;
    }
    rpcrt_otlp_get_stats(daemon->otlp, &stats);
    common_counter(page, "rpcrt_spans_sent_total",
                   "Spans that the collector of --trace-to accepted.",
                   (double)stats.sent);
    common_counter(page, "rpcrt_spans_dropped_total",
                   "Spans lost because the collector was slow, away or "
                   "rejected them.",
                   (double)stats.dropped);
}

void
common_tracing_end(struct common_daemon *daemon)
{
    rpcrt_otlp_free(daemon->otlp);
    daemon->otlp = NULL;
}
