/* Export a server's spans to the collector in OTEL_EXPORTER_OTLP_ENDPOINT. Free
 * the exporter after the server. */
#include <rpcrt/otlp.h>

struct rpcrt_otlp *
export_spans(struct rpcrt_server *server)
{
    static struct rpcrt_tracer tracer; /* must outlive the server */
    const struct rpcrt_otlp_options options = {.default_service = "notes"};
    struct rpcrt_server_interceptor interceptor;
    struct rpcrt_otlp *otlp;

    if (rpcrt_otlp_new("env", &options, &otlp) != RPCRT_OK) {
        return nullptr;
    }
    tracer = rpcrt_otlp_tracer(otlp);
    interceptor = rpcrt_tracer_server(&tracer);
    if (rpcrt_server_add_interceptor(server, &interceptor) != RPCRT_OK) {
        rpcrt_otlp_free(otlp);
        return nullptr;
    }
    return otlp;
}
