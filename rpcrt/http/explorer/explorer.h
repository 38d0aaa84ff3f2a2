/*
 * The explorer, the page at /rpc, as an extension of the HTTP server.
 */
#ifndef RPCRT_HTTP_EXPLORER_EXPLORER_H
#define RPCRT_HTTP_EXPLORER_EXPLORER_H

#include "http/server/exchange.h"

extern const struct http_extension http_explorer_extension;

/* Respond with a curl command for each method. Returns false if the connection
 * must close. */
bool http_curl_commands_serve(struct http_exchange *exchange);

/* Claim a request that opens the explorer's WebSocket, if that is enabled. */
http_claim_fn http_websocket_claim;

#endif
