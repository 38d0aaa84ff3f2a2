/*
 * The table of the native protocol's client side, for protocols.c.
 */
#ifndef RPCRT_NATIVE_CLIENT_PROTOCOL_H
#define RPCRT_NATIVE_CLIENT_PROTOCOL_H

#include "client/protocol.h"

extern const struct rpcrt__client_protocol rpcrt__native_client_protocol;

#endif
