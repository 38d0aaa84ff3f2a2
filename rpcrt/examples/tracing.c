/*
 * A server that traces its calls. It sends the spans to the OpenTelemetry
 * collector that its argument names, or logs them if there is none. See
 * rpcrt/docs/observability.md.
 */
#include "hello.server.h"
#include <rpcrt/otlp.h>
#include <rpcrt/reflection.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>

static enum rpcrt_code
greet(void *, struct rpcrt_ctx *ctx, const Hello__GreetRequest *request,
      Hello__GreetReply *reply)
{
    reply->text = rpcrt_ctx_format(ctx, "Hello, %s!", request->name);
    return reply->text != nullptr ? RPCRT_OK : rpcrt_ctx_no_memory(ctx);
}

static int
serve(struct rpcrt_tracer *tracer)
{
    static const struct hello_service service = {.greet = greet};
    struct rpcrt_server_interceptor tracing = rpcrt_tracer_server(tracer);
    struct rpcrt_server *server = nullptr;
    int failed = 1;

    if (rpcrt_server_new(nullptr, &server) != RPCRT_OK ||
        rpcrt_server_add_interceptor(server, &tracing) != RPCRT_OK ||
        hello_serve(server, &service, nullptr) != RPCRT_OK ||
        rpcrt_reflection_serve(server) != RPCRT_OK ||
        rpcrt_server_listen(server, "ipc://tracing.socket", nullptr) !=
            RPCRT_OK) {
        fprintf(stderr, "tracing: %s\n", rpcrt_last_error());
    } else {
        failed = rpcrt_server_run(server);
    }
    rpcrt_server_free(server);
    return failed;
}

static int
serve_and_log(void)
{
    struct rpcrt_logger logger = {.fn = rpcrt_log_stderr,
                                  .level = RPCRT_LOG_INFO};
    struct rpcrt_tracer tracer = {.fn = rpcrt_logger_span, .arg = &logger};

    return serve(&tracer);
}

static int
serve_and_export(const char *url)
{
    struct rpcrt_otlp_options options = {.default_service = "hello",
                                         .log = rpcrt_log_stderr};
    struct rpcrt_tracer tracer;
    struct rpcrt_otlp *otlp;
    int failed;

    if (rpcrt_otlp_new(url, &options, &otlp) != RPCRT_OK) {
        fprintf(stderr, "tracing: %s\n", rpcrt_last_error());
        return 1;
    }
    tracer = rpcrt_otlp_tracer(otlp);
    failed = serve(&tracer);
    rpcrt_otlp_free(otlp); /* sends the last spans */
    return failed;
}

int
main(int argc, char **argv)
{
    return argc > 1 ? serve_and_export(argv[1]) : serve_and_log();
}
