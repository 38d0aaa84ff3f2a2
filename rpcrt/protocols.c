/*
 * Names the protocols' tables, so that client/ and server/ needn't know them.
 */
#include "http/runtime/session.h"
#include "native/server/port.h"
#include "server/protocol.h"

const struct rpcrt__server_protocols rpcrt__server_protocols = {
    .builtin = &rpcrt__native_server_protocol,
    .builtin_transport = &rpcrt__native_server_transport,
    .added = &rpcrt__http_server_protocol};
