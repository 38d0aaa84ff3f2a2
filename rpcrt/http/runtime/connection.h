/*
 * The tables of HTTP's client side, for protocols.c. This folder is part of librpcrt,
 * so that a static runtime can use the shared librpcrt-http.
 */
#ifndef RPCRT_HTTP_RUNTIME_CONNECTION_H
#define RPCRT_HTTP_RUNTIME_CONNECTION_H

#include "client/protocol.h"
#include "http/runtime/client_link.h"

extern const struct rpcrt__client_protocol rpcrt__http_client_protocol;
/* The callbacks for a link, whose `arg` is its connection. */
extern const struct rpcrt__direct_events rpcrt__http_client_events;

/* The protocol's find_transport(). Loads and attaches librpcrt-http with dlopen() if
 * necessary, so that a program needn't link it. `address` is for the error message. */
enum rpcrt_code rpcrt__http_find_transport(
    const char *address, struct rpcrt__error *ret_error,
    const struct rpcrt__client_transport **ret_transport);

#endif
