/*
 * The entry points of the HTTP server that take no struct sizes. Each passes
 * the sizes that its callers were built with: see core/abi_compat.h.
 */
#define RPCRT_NO_INLINE
#include <rpcrt/http.h>

#include "core/abi_compat.h"

enum rpcrt_code
rpcrt_http_enable(struct rpcrt_server *server,
                  const struct rpcrt_http_options *options)
{
    return rpcrt_http_enable_sized(
        server, options,
        RPCRT__SIZE_UP_TO(struct rpcrt_http_options, held_bytes_max));
}

RPCRT__DECLARE_LIKE(rpcrt_http_enable, rpcrt_http_enable_v2);

enum rpcrt_code
rpcrt_http_enable_v2(struct rpcrt_server *server,
                     const struct rpcrt_http_options *options)
{
    return rpcrt_http_enable_sized(
        server, options,
        RPCRT__SIZE_UP_TO(struct rpcrt_http_options, reserved));
}

enum rpcrt_code
rpcrt_http_offer_tools(struct rpcrt_server *server,
                       const struct rpcrt_http_tools *options)
{
    return rpcrt_http_offer_tools_sized(
        server, options, RPCRT__SIZE_UP_TO(struct rpcrt_http_tools, read_only));
}

RPCRT__DECLARE_LIKE(rpcrt_http_offer_tools, rpcrt_http_offer_tools_v2);

enum rpcrt_code
rpcrt_http_offer_tools_v2(struct rpcrt_server *server,
                          const struct rpcrt_http_tools *options)
{
    return rpcrt_http_offer_tools_sized(
        server, options, RPCRT__SIZE_UP_TO(struct rpcrt_http_tools, reserved));
}
