/*
 * A channel with several addresses, of which only one has a server: start
 * `server` first. See rpcrt/docs/addresses.md.
 */
#include "hello.client.h"
#include <rpcrt/rpcrt.h>
#include <stdio.h>

static enum rpcrt_code
open_channel(struct rpcrt_channel **ret_channel)
{
    struct rpcrt_channel_options options = {.balancing = RPCRT_PICK_FIRST};

    return rpcrt_channel_new("ipc://nobody.socket,ipc://hello.socket", &options,
                             ret_channel);
}

int
main(void)
{
    Hello__GreetRequest request = HELLO__GREET_REQUEST__INIT;
    const Hello__GreetReply *reply;
    struct rpcrt_endpoint_stats servers[2];
    struct rpcrt_channel_stats stats;
    struct rpcrt_channel *channel = nullptr;
    struct rpcrt_call *call = nullptr;
    size_t i, n;
    int failed;

    request.name = "Ada";
    if (open_channel(&channel) != RPCRT_OK ||
        rpcrt_call_new(channel, 5000, &call) != RPCRT_OK) {
        fprintf(stderr, "load_balancing: %s\n", rpcrt_last_error());
        return 1;
    }
    failed = hello_greet(call, &request, &reply) != RPCRT_OK;
    printf("%s: %s\n", failed ? "failed" : "served by",
           failed ? rpcrt_call_message(call) : rpcrt_call_peer(call));
    n = rpcrt_channel_get_stats(channel, &stats, servers, 2);
    for (i = 0; i < n; i++) {
        bool ready = servers[i].state == RPCRT_ENDPOINT_READY;

        printf("%s: calls=%d (%s)\n", servers[i].address, (int)servers[i].calls,
               ready ? "connected" : servers[i].error);
    }
    rpcrt_call_free(call);
    rpcrt_channel_free(channel);
    return failed;
}
