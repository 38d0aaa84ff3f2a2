/* Raise the maximum message size to 16 MiB: the server's for requests, and the
 * channel's for replies. */
#include <rpcrt/rpcrt.h>

enum rpcrt_code
new_server(struct rpcrt_server **ret_server)
{
    struct rpcrt_server_options options = {.message_size_max = 16u << 20};

    return rpcrt_server_new(&options, ret_server);
}

enum rpcrt_code
new_channel(const char *address, struct rpcrt_channel **ret_channel)
{
    struct rpcrt_channel_options options = {.message_size_max = 16u << 20};

    return rpcrt_channel_new(address, &options, ret_channel);
}
