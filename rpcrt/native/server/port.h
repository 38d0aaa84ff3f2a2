/*
 * The native protocol's tables for servers.
 */
#ifndef RPCRT_NATIVE_SERVER_PORT_H
#define RPCRT_NATIVE_SERVER_PORT_H

#include "server/protocol.h"

extern const struct rpcrt__server_protocol rpcrt__native_server_protocol;
extern const struct rpcrt__server_transport rpcrt__native_server_transport;

#endif
