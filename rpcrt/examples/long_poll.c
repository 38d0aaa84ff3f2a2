/*
 * Stop a worker that waits in a long poll. See rpcrt/docs/async.md.
 */
#include "hello.client.h"
#include "hello.server.h"
#include <pthread.h>
#include <rpcrt/rpcrt.h>
#include <stdatomic.h>
#include <stdio.h>

static atomic_bool stop;

/* This server has no work, so each poll lasts until its deadline. */
static enum rpcrt_code
await_work(void *, struct rpcrt_ctx *ctx, const Hello__GreetRequest *,
           Hello__GreetReply *)
{
    enum rpcrt_code code = RPCRT_OK;
    int left_ms = 600000;

    rpcrt_ctx_end_at_drain(ctx); /* or this wait would delay a shutdown */
    while (code == RPCRT_OK && left_ms > 0) {
        code = rpcrt_ctx_wait_ms(ctx, nullptr, nullptr, &left_ms);
    }
    return code;
}

static void *
work(void *call)
{
    Hello__GreetRequest request = HELLO__GREET_REQUEST__INIT;
    const Hello__GreetReply *reply;

    while (!stop) {
        hello_greet_start(call, &request, nullptr, nullptr);
        if (stop) { /* the other thread's cancel may have come too early */
            rpcrt_call_cancel(call);
        }
        if (hello_greet_take(call, &reply) == RPCRT_OK) {
            puts(reply->text);
        }
    }
    return nullptr;
}

int
main(void)
{
    static const struct hello_service service = {.greet = await_work};
    struct rpcrt_server *server = nullptr;
    struct rpcrt_channel *channel = nullptr;
    struct rpcrt_call *call = nullptr;
    pthread_t worker;
    int failed = 1;

    if (rpcrt_server_new(nullptr, &server) != RPCRT_OK ||
        hello_serve(server, &service, nullptr) != RPCRT_OK ||
        rpcrt_server_listen(server, "inproc://work", nullptr) != RPCRT_OK ||
        rpcrt_channel_new("inproc://work", nullptr, &channel) != RPCRT_OK ||
        rpcrt_call_new(channel, 600000, &call) != RPCRT_OK) {
        fprintf(stderr, "long_poll: %s\n", rpcrt_last_error());
    } else if (pthread_create(&worker, nullptr, work, call) == 0) {
        stop = true;
        rpcrt_call_cancel(call);
        pthread_join(worker, nullptr);
        failed = puts("stopped") < 0;
    }
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    rpcrt_server_free(server);
    return failed;
}
