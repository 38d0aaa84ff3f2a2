/*
 * rpcrt's client for footprint.py:  client ADDRESS
 * It makes one call, prints a line, and keeps its channel until its input ends.
 * With FOOTPRINT_GRPC defined, it also speaks gRPC's protocol.
 */
#include "bench/handlers.client.h"

#include <err.h>
#include <rpcrt/http.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>

#define TIMEOUT_MS 60000u

static void
check(enum rpcrt_code code)
{
    if (code != RPCRT_OK) {
        errx(1, "%s", rpcrt_last_error());
    }
}

int
main(int argc, char **argv)
{
    const Bench__Job job = BENCH__JOB__INIT;
    const Bench__Job *reply;
    struct rpcrt_channel *channel;
    struct rpcrt_call *call;

    if (argc != 2) {
        errx(2, "usage: client ADDRESS");
    }
#ifdef FOOTPRINT_GRPC
    check(rpcrt_http_enable_clients());
#endif
    check(rpcrt_channel_new(argv[1], NULL, &channel));
    check(rpcrt_call_new(channel, TIMEOUT_MS, &call));
    if (bench_work_run(call, &job, &reply) != RPCRT_OK) {
        errx(1, "%s", rpcrt_call_message(call));
    }
    rpcrt_call_free(call);
    (void)puts("answered");
    (void)fflush(stdout);
    while (getchar() != EOF) {
    }
    rpcrt_channel_free(channel);
    return 0;
}
