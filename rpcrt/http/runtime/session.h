/*
 * HTTP's table for servers.
 */
#ifndef RPCRT_HTTP_RUNTIME_SESSION_H
#define RPCRT_HTTP_RUNTIME_SESSION_H

#include "server/protocol.h"

/* Its port's transport must be the `base` of a struct rpcrt__http_transport. */
extern const struct rpcrt__server_protocol rpcrt__http_server_protocol;

#endif
