#include "platforms/addons.h"

enum rpcrt_code
addons_serve(struct rpcrt_server *server)
{
    (void)server;
    return RPCRT_OK;
}

enum rpcrt_code
addons_enable_clients(void)
{
    return RPCRT_OK;
}
