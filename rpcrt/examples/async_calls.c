/*
 * Make a thousand calls at once from a poll() loop. See rpcrt/docs/async.md.
 */
#include "hello.client.h"
#include <poll.h>
#include <rpcrt/rpcrt.h>
#include <stdio.h>

enum { CROWD = 1000 };

int
main(void)
{
    Hello__GreetRequest request = HELLO__GREET_REQUEST__INIT;
    const Hello__GreetReply *reply;
    struct rpcrt_channel *channel = nullptr;
    struct rpcrt_queue *queue = nullptr;
    struct rpcrt_call *call;
    struct pollfd loop = {.events = POLLIN};
    int i, greeted = 0;

    request.name = "everybody";
    if (rpcrt_channel_new("ipc://hello.socket", nullptr, &channel) !=
            RPCRT_OK ||
        rpcrt_queue_new(&queue) != RPCRT_OK ||
        rpcrt_queue_fd(queue, &loop.fd) != RPCRT_OK) {
        fprintf(stderr, "async_calls: %s\n", rpcrt_last_error());
        return 1;
    }
    for (i = 0; i < CROWD && rpcrt_call_new(channel, 5000, &call) == RPCRT_OK;
         i++) {
        hello_greet_start(call, &request, rpcrt_queue_done, queue);
    }
    while (rpcrt_queue_size(queue) > 0) {
        poll(&loop, 1, -1); /* and whatever else your loop waits for */
        while ((call = rpcrt_queue_next(queue)) != nullptr) {
            if (hello_greet_take(call, &reply) == RPCRT_OK) {
                greeted++;
            }
            rpcrt_call_free(call); /* or start it again */
        }
    }
    printf("%d greetings\n", greeted);
    rpcrt_queue_free(queue);
    rpcrt_channel_free(channel);
    return greeted != CROWD;
}
