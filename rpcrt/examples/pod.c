/*
 * A server for a Kubernetes pod: mutual TLS with files that renew themselves, a plain
 * address for probes and metrics, and a limit on memory. See rpcrt/docs/tls.md.
 * This file is C11, because an image's gcc compiles it.
 */
#include "hello.server.h"
#include <rpcrt/health.h>
#include <rpcrt/http.h>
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

static bool
listen_twice(struct rpcrt_server *server, const char *clients,
             const char *probes)
{
    const struct rpcrt_tls tls = {.cert_file = "greeter.pem",
                                  .key_file = "greeter.key",
                                  .ca_file = "ca.pem"};

    return rpcrt_server_listen(server, clients, &tls) == RPCRT_OK &&
           rpcrt_http_allow_local_pages(server, probes) == RPCRT_OK &&
           rpcrt_server_listen(server, probes, NULL) == RPCRT_OK;
}

int
main(int argc, char **argv)
{
    static const struct hello_service service = {.greet = greet};
    static const struct rpcrt_server_options options = {
        .log = rpcrt_log_stderr,
        .drain_delay_ms = 3000,      /* for the cluster to notice */
        .memory_bytes_max = 64 << 20 /* beyond it, clients are told to retry */
    };
    struct rpcrt_health *health = NULL;
    struct rpcrt_server *server = NULL;
    int failed = 1;

    if (argc != 3) {
        fputs("usage: pod https://HOST:PORT http://HOST:PORT\n", stderr);
        return 2;
    }
    if (rpcrt_server_new(&options, &server) != RPCRT_OK ||
        hello_serve(server, &service, NULL) != RPCRT_OK ||
        rpcrt_health_new(&health) != RPCRT_OK ||
        rpcrt_health_serve(server, health) != RPCRT_OK ||
        rpcrt_http_enable(server, NULL) != RPCRT_OK ||
        rpcrt_http_add_metrics(server, NULL) != RPCRT_OK ||
        !listen_twice(server, argv[1], argv[2])) {
        fprintf(stderr, "pod: %s\n", rpcrt_last_error());
    } else {
        printf("%s %s\n", rpcrt_server_address(server, 0),
               rpcrt_server_address(server, 1));
        fflush(stdout);
        failed = rpcrt_server_run(server);
    }
    rpcrt_server_free(server);
    rpcrt_health_free(health);
    return failed;
}
