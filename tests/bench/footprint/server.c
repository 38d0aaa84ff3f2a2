/*
 * rpcrt's server for footprint.py. It prints its address, and serves until its
 * input ends. With FOOTPRINT_GRPC defined, it speaks gRPC's protocol.
 */
#include "bench/handlers.server.h"

#include <err.h>
#include <rpcrt/http.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>

static enum rpcrt_code
run(void *self, struct rpcrt_ctx *ctx, const Bench__Job *job, Bench__Job *reply)
{
    (void)self;
    (void)ctx;
    reply->compute_us = job->compute_us;
    return RPCRT_OK;
}

static void
check(enum rpcrt_code code)
{
    if (code != RPCRT_OK) {
        errx(1, "%s", rpcrt_last_error());
    }
}

int
main(void)
{
    static const struct bench_work_service service = {.run = run};
    struct rpcrt_server *server;

    check(rpcrt_server_new(NULL, &server));
    check(bench_work_serve(server, &service, NULL));
#ifdef FOOTPRINT_GRPC
    check(rpcrt_http_enable(server, NULL));
    check(rpcrt_server_listen(server, "http://127.0.0.1:0", NULL));
#else
    check(rpcrt_server_listen(server, "tcp://127.0.0.1:0", NULL));
#endif
    (void)puts(rpcrt_server_address(server, 0));
    (void)fflush(stdout);
    while (getchar() != EOF) {
    }
    rpcrt_server_free(server);
    return 0;
}
