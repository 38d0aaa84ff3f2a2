/* Spread calls over a list of servers, and notice a silent one soon. */
#include <rpcrt/channel.h>
#include <stdio.h>

struct rpcrt_channel *
open_replicas(const char *addresses)
{
    const struct rpcrt_channel_options options = {
        .balancing = RPCRT_ROUND_ROBIN,
        .keepalive_ms = RPCRT_KEEPALIVE_SOON,
    };
    struct rpcrt_channel *channel;

    if (rpcrt_channel_new(addresses, &options, &channel) != RPCRT_OK) {
        fprintf(stderr, "%s\n", rpcrt_last_error());
        return nullptr;
    }
    return channel;
}
