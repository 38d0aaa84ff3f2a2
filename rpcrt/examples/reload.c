/*
 * Replace a channel while its calls run. See rpcrt/docs/async.md.
 */
#include "hello.client.h"
#include "hello.server.h"
#include <pthread.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct rpcrt_channel *channel; /* guarded by the lock */
static int n_cancelled;               /* likewise */

/* This server never replies, so the call still runs at the reload. */
static enum rpcrt_code
wait_forever(void *, struct rpcrt_ctx *ctx, const Hello__GreetRequest *,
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

static void
on_done(struct rpcrt_call *call, void *)
{
    pthread_mutex_lock(&lock);
    n_cancelled += rpcrt_call_code(call) == RPCRT_CANCELLED;
    pthread_mutex_unlock(&lock);
    rpcrt_call_free(call);
}

/* Start the call under the lock, so that no reload frees its channel first. */
static void
greet(void)
{
    Hello__GreetRequest request = HELLO__GREET_REQUEST__INIT;
    struct rpcrt_call *call;

    pthread_mutex_lock(&lock);
    if (rpcrt_call_new(channel, 600000, &call) == RPCRT_OK) {
        hello_greet_start(call, &request, on_done, nullptr);
    }
    pthread_mutex_unlock(&lock);
}

static enum rpcrt_code
reload(const char *address)
{
    struct rpcrt_channel *fresh, *old;
    enum rpcrt_code code = rpcrt_channel_new(address, nullptr, &fresh);

    if (code == RPCRT_OK) {
        pthread_mutex_lock(&lock);
        old = channel;
        channel = fresh;
        pthread_mutex_unlock(&lock);
        rpcrt_channel_free(old); /* its callbacks need the lock */
    }
    return code;
}

int
main(void)
{
    static const struct hello_service service = {.greet = wait_forever};
    struct rpcrt_server *server = nullptr;
    int failed = 1;

    if (rpcrt_server_new(nullptr, &server) == RPCRT_OK &&
        hello_serve(server, &service, nullptr) == RPCRT_OK &&
        rpcrt_server_listen(server, "inproc://old", nullptr) == RPCRT_OK &&
        reload("inproc://old") == RPCRT_OK) {
        greet();
        failed = reload("inproc://new") != RPCRT_OK;
    }
    if (failed) {
        fprintf(stderr, "reload: %s\n", rpcrt_last_error());
    } else {
        printf("%d call cancelled\n", n_cancelled);
    }
    rpcrt_channel_free(channel);
    rpcrt_server_free(server);
    return failed;
}
