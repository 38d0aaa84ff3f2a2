/*
 * rpcrt_http_enable(), which puts the HTTP server and its extensions together.
 */
#include "core/abi_compat.h"
#include "http/explorer/explorer.h"
#include "http/mcp/mcp.h"
#include "http/rest/rest.h"
#include <rpcrt/transport.h>

/* REST comes last, because a route's wildcards may match the others' paths. */
static const struct http_extension *const extensions[] = {
    &http_mcp_extension, &http_explorer_extension, &http_rest_extension};

enum rpcrt_code
rpcrt_http_enable_sized(struct rpcrt_server *server,
                        const struct rpcrt_http_options *options,
                        size_t options_size)
{
    struct rpcrt_http_options whole;

    http_host = rpcrt_transport_host(RPCRT__HOST_VERSION);
    if (http_host == NULL) {
        return RPCRT_FAILED_PRECONDITION;
    }
    http_server_host = rpcrt_transport_server_host(RPCRT__HOST_VERSION);
    if (!rpcrt__options_copy(&whole, sizeof whole, options, options_size) ||
        !RPCRT__IS_UNSET(whole.reserved)) {
        return http_settings_fail(RPCRT_INVALID_ARGUMENT,
                                  RPCRT__UNKNOWN_OPTION(rpcrt_http_options));
    }
    return http_server_enable(server, &whole, extensions,
                              sizeof extensions / sizeof extensions[0]);
}
