/* Let rpcctl list and call a server's methods. */
#include <rpcrt/reflection.h>

enum rpcrt_code
listen_with_reflection(struct rpcrt_server *server, const char *address)
{
    enum rpcrt_code code = rpcrt_reflection_serve(server);

    if (code != RPCRT_OK) {
        return code;
    }
    return rpcrt_server_listen(server, address, nullptr);
}
