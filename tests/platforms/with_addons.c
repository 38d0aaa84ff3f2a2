#include "platforms/addons.h"

#include <rpcrt/http.h>
#include <rpcrt/reflection.h>

enum rpcrt_code
addons_serve(struct rpcrt_server *server)
{
    enum rpcrt_code code = rpcrt_reflection_serve(server);

    return code == RPCRT_OK ? rpcrt_http_enable(server, NULL) : code;
}

enum rpcrt_code
addons_enable_clients(void)
{
    return rpcrt_http_enable_clients();
}
