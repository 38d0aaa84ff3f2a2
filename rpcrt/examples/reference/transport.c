/* Choose a transport with the address instead. For this one, librpcrt.so loads
 * librpcrt-http. A static program calls rpcrt_http_enable_clients() first. */
#include <rpcrt/channel.h>

enum rpcrt_code
open_grpc(struct rpcrt_channel **ret_channel)
{
    return rpcrt_channel_new("grpc://localhost:50051", nullptr, ret_channel);
}
