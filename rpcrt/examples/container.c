/*
 * A server for a container: it takes its address from the command line, reports its
 * health, limits its memory, and exits before the container is killed.
 * See rpcrt/docs/running.md. This file is C11, because the image's gcc compiles it.
 */
#include "hello.server.h"
#include <rpcrt/health.h>
#include <rpcrt/http.h>
#include <rpcrt/reflection.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>

static enum rpcrt_code
greet(void *self, struct rpcrt_ctx *ctx, const Hello__GreetRequest *request,
      Hello__GreetReply *reply)
{
    (void)self;
    reply->text = rpcrt_ctx_format(ctx, "Hello, %s!", request->name);
    return reply->text != NULL ? RPCRT_OK : rpcrt_ctx_no_memory(ctx);
}

/* Keep the server within 512 MiB. */
static void
limit_memory(struct rpcrt_server_options *options,
             struct rpcrt_http_options *http)
{
    options->memory_bytes_max = 64 << 20;
    options->workers_max = 8;
    options->arena_size_max = 24 << 20;
    options->sessions_max = 32;
    http->streams_max = 100;
}

int
main(int argc, char **argv)
{
    static const struct hello_service service = {.greet = greet};
    struct rpcrt_server_options options = {
        .drain_delay_ms = 3000,   /* for load balancers to notice */
        .drain_timeout_ms = 6000, /* 9 s in all: Docker kills after 10 s */
        .log = rpcrt_log_stderr,
    };
    struct rpcrt_http_options http = {0};
    struct rpcrt_health *health = NULL;
    struct rpcrt_server *server = NULL;
    int failed = 1;

    if (argc != 2) {
        fputs("usage: container ADDRESS\n", stderr);
        return 2;
    }
    limit_memory(&options, &http);
    if (rpcrt_server_new(&options, &server) != RPCRT_OK ||
        hello_serve(server, &service, NULL) != RPCRT_OK ||
        rpcrt_health_new(&health) != RPCRT_OK ||
        rpcrt_health_serve(server, health) != RPCRT_OK ||
        rpcrt_reflection_serve(server) != RPCRT_OK ||
        rpcrt_http_enable(server, &http) != RPCRT_OK ||
        rpcrt_server_listen(server, argv[1], NULL) != RPCRT_OK) {
        fprintf(stderr, "container: %s\n", rpcrt_last_error());
    } else {
        puts(rpcrt_server_address(server, 0));
        fflush(stdout);
        failed = rpcrt_server_run(server);
    }
    rpcrt_server_free(server);
    rpcrt_health_free(health);
    return failed;
}
