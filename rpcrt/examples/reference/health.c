/* Report a server as not ready until its data is loaded. The table comes from
 * rpcrt_health_new(). */
#include <rpcrt/health.h>

enum rpcrt_code
before_listening(struct rpcrt_server *server, struct rpcrt_health *health)
{
    enum rpcrt_code code = rpcrt_health_serve(server, health);

    if (code != RPCRT_OK) {
        return code;
    }
    return rpcrt_health_set(health, "", RPCRT_HEALTH_NOT_SERVING);
}

enum rpcrt_code
after_loading(struct rpcrt_health *health)
{
    return rpcrt_health_set(health, "", RPCRT_HEALTH_SERVING);
}
