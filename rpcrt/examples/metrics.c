/*
 * Serve Prometheus metrics at /metrics. See rpcrt/docs/observability.md.
 */
#include "hello.server.h"
#include <rpcrt/http.h>
#include <rpcrt/metrics.h>
#include <rpcrt/reflection.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>
#include <stdlib.h>

static enum rpcrt_code
greet(void *, struct rpcrt_ctx *ctx, const Hello__GreetRequest *request,
      Hello__GreetReply *reply)
{
    reply->text = rpcrt_ctx_format(ctx, "Hello, %s!", request->name);
    return reply->text != nullptr ? RPCRT_OK : rpcrt_ctx_no_memory(ctx);
}

static struct rpcrt_metrics *metrics;

static void
text_write(void *file, const char *text, size_t size)
{
    fwrite(text, 1, size, file);
}

static void
metrics_page(void *server, struct rpcrt_http_request *request)
{
    char *text = nullptr;
    size_t size = 0;
    FILE *file = open_memstream(&text, &size);

    if (file != nullptr) {
        rpcrt_metrics_print(metrics, text_write, file);
        rpcrt_metrics_print_workers(server, text_write, file);
        if (fclose(file) == 0) {
            rpcrt_http_answer(request, 200, "text/plain; version=0.0.4", text,
                              size);
        }
        free(text);
    }
}

static enum rpcrt_code
add_metrics(struct rpcrt_server *server)
{
    struct rpcrt_server_interceptor counter = rpcrt_metrics_server(metrics);
    enum rpcrt_code code = rpcrt_server_add_interceptor(server, &counter);

    if (code != RPCRT_OK) {
        return code;
    }
    return rpcrt_http_add_page(server, "/metrics", RPCRT_HTTP_LOCAL,
                               metrics_page, server);
}

int
main(void)
{
    static const struct hello_service service = {.greet = greet};
    struct rpcrt_server *server = nullptr;
    int failed = 1;

    if (rpcrt_metrics_new(&metrics) != RPCRT_OK) {
        fprintf(stderr, "metrics: no memory\n");
        return 1;
    }
    if (rpcrt_server_new(nullptr, &server) != RPCRT_OK ||
        hello_serve(server, &service, nullptr) != RPCRT_OK ||
        rpcrt_reflection_serve(server) != RPCRT_OK ||
        rpcrt_http_enable(server, nullptr) != RPCRT_OK ||
        add_metrics(server) != RPCRT_OK ||
        rpcrt_server_listen(server, "http://127.0.0.1:0", nullptr) !=
            RPCRT_OK) {
        fprintf(stderr, "metrics: %s\n", rpcrt_last_error());
    } else {
        puts(rpcrt_server_address(server, 0));
        fflush(stdout);
        failed = rpcrt_server_run(server);
    }
    rpcrt_server_free(server);
    rpcrt_metrics_free(metrics);
    return failed;
}
