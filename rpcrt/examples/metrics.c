/*
 * Serve Prometheus metrics at /metrics. See rpcrt/docs/observability.md.
 */
#include "hello.server.h"
#include <rpcrt/http.h>
#include <rpcrt/reflection.h>
#include <rpcrt/rpcrt.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

static atomic_size_t name_bytes;

static enum rpcrt_code
greet(void *, struct rpcrt_ctx *ctx, const Hello__GreetRequest *request,
      Hello__GreetReply *reply)
{
    name_bytes += strlen(request->name);
    reply->text = rpcrt_ctx_format(ctx, "Hello, %s!", request->name);
    return reply->text != nullptr ? RPCRT_OK : rpcrt_ctx_no_memory(ctx);
}

static void
append(void *, struct rpcrt_http_metrics *page)
{
    rpcrt_http_metrics_format(page,
                              "# HELP hello_name_bytes_total Names greeted.\n"
                              "# TYPE hello_name_bytes_total counter\n"
                              "hello_name_bytes_total %zu\n",
                              atomic_load(&name_bytes));
}

int
main(void)
{
    static const struct hello_service service = {.greet = greet};
    static const struct rpcrt_http_metrics_options metrics = {.append = append};
    struct rpcrt_server *server = nullptr;
    int failed = 1;

    if (rpcrt_server_new(nullptr, &server) != RPCRT_OK ||
        hello_serve(server, &service, nullptr) != RPCRT_OK ||
        rpcrt_reflection_serve(server) != RPCRT_OK ||
        rpcrt_http_enable(server, nullptr) != RPCRT_OK ||
        rpcrt_http_add_metrics(server, &metrics) != RPCRT_OK ||
        rpcrt_server_listen(server, "http://127.0.0.1:0", nullptr) !=
            RPCRT_OK) {
        fprintf(stderr, "metrics: %s\n", rpcrt_last_error());
    } else {
        puts(rpcrt_server_address(server, 0));
        fflush(stdout);
        failed = rpcrt_server_run(server);
    }
    rpcrt_server_free(server);
    return failed;
}
